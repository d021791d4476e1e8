package io.hydrion.module.sketch;

import io.hydrion.store.object.ObjectValue;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** What the probabilistic values have in common. They change in place. */
public abstract class Sketch implements ObjectValue {
  /** About what a value takes besides its arrays. */
  static final int OVERHEAD = 112;

  Sketch() {}

  /** A deep copy, for which there is space. */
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

  /** Checks something about a payload. */
  static void check(boolean holds, String what) throws IOException {
    if (!holds) {
      throw new IOException("wrong " + what);
    }
  }

  /** Checks that a number of a payload lies within inclusive bounds. */
  static int within(long number, int min, int max, String what) throws IOException {
    check(number >= min && number <= max, what);
    return (int) number;
  }

  /** The product of two sizes; {@link PagedBytes#LENGTH_MAX} if that is less. */
  static long product(long a, long b) {
    return a > PagedBytes.LENGTH_MAX / b ? PagedBytes.LENGTH_MAX : a * b;
  }

  static ByteBuffer littleEndian(int length) {
    return ByteBuffer.allocate(length).order(ByteOrder.LITTLE_ENDIAN);
  }
}
