package io.hydrion.module.sketch;

import io.hydrion.store.object.ObjectValue;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** The base class of the probabilistic data types. They are mutated in place. */
public abstract class Sketch implements ObjectValue {
  /*
   * A filter cannot be rebuilt without its items, so its hashes and bit positions must be Redis's.
   * That rules out Guava, DataSketches and Dunning's t-digest. A snapshot copies a changing sketch
   * whole: its writes are random, so copying by page would soon copy all pages.
   */

  /** The estimated heap size of a sketch in bytes, excluding its arrays. */
  static final int OVERHEAD = 112;

  Sketch() {}

  /** Returns a deep copy. The caller has checked that there is enough memory. */
  abstract Sketch duplicate();

  @Override
  public final ObjectValue copy() {
    return Quota.ofBytes(Long.MAX_VALUE).allocate(0, bytes(), this::duplicate);
  }

  @Override
  public final boolean isCopiedByRestore() {
    return true;
  }

  @Override
  public final long captureBytes() {
    return bytes();
  }

  /**
   * Validates serialized data, throwing an IOException that names {@code what} if the condition is
   * false.
   */
  static void check(boolean holds, String what) throws IOException {
    if (!holds) {
      throw new IOException("wrong " + what);
    }
  }

  /** Checks that a deserialized number lies within inclusive bounds. */
  static int within(long number, int min, int max, String what) throws IOException {
    check(number >= min && number <= max, what);
    return (int) number;
  }

  /** Multiplies two sizes, saturating at {@link PagedBytes#LENGTH_MAX}. */
  static long product(long a, long b) {
    return a > PagedBytes.LENGTH_MAX / b ? PagedBytes.LENGTH_MAX : a * b;
  }

  static ByteBuffer littleEndian(int length) {
    return ByteBuffer.allocate(length).order(ByteOrder.LITTLE_ENDIAN);
  }
}
