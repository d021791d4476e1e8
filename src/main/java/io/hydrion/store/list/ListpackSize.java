package io.hydrion.store.list;

import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;

/** Computes the size of Redis's listpacks, which determines when Redis begins a new one. */
public final class ListpackSize {
  /**
   * The fixed overhead of a listpack: the size and element count in its header, and the end byte.
   */
  public static final int FRAME = 7;

  private ListpackSize() {}

  /** The size of a string as a listpack element, which may be encoded as an integer. */
  public static int element(ByteBuffer a, int off, int length) {
    if (length <= Bytes.LONG_TEXT_MAX && Buffers.isLong(a, off, length)) {
      return integer(Buffers.parseLong(a, off, length));
    }
    int n = length + (length < 64 ? 1 : length < 4096 ? 2 : 5);
    return n + (n <= 127 ? 1 : n < 16383 ? 2 : n < 2097151 ? 3 : n < 268435455 ? 4 : 5);
  }

  public static int integer(long n) {
    if (n >= 0 && n <= 127) {
      return 2;
    }
    if (n >= -4096 && n <= 4095) {
      return 3;
    }
    if (n == (short) n) {
      return 4;
    }
    if (n << 40 >> 40 == n) {
      return 5;
    }
    return n == (int) n ? 6 : 10;
  }
}
