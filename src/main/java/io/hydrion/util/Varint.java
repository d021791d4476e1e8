package io.hydrion.util;

import java.nio.ByteBuffer;

/**
 * Variable-length encoding of lengths: seven bits per byte, lowest first, with the top bit set in
 * all but the last byte. Values are never negative and take at most five bytes.
 */
public final class Varint {
  private Varint() {}

  /** How many bytes a number takes. */
  public static int size(long n) {
    return n < 1 << 7 ? 1 : n < 1 << 14 ? 2 : n < 1 << 21 ? 3 : n < 1 << 28 ? 4 : 5;
  }

  /** Writes a number, and returns the position after it. */
  public static int put(ByteBuffer a, int at, long n) {
    int i = at;
    long rest = n;
    while (rest >= 1 << 7) {
      Buffers.put(a, i++, (byte) (rest | 0x80));
      rest >>>= 7;
    }
    Buffers.put(a, i++, (byte) rest);
    return i;
  }

  /** The number at a position; {@link #size} returns how many bytes it took. */
  public static long get(ByteBuffer a, int at) {
    int first = Blocks.get(a, at);
    return first >= 0 ? first : getLonger(a, at, first);
  }

  private static long getLonger(ByteBuffer a, int at, int first) {
    int b = first;
    long n = b & 0x7f;
    int i = at + 1;
    for (int shift = 7; ; shift += 7) {
      b = Buffers.get(a, i++);
      n |= (long) (b & 0x7f) << shift;
      if (b >= 0) {
        return n;
      }
    }
  }

  /** Maps numbers near 0, of either sign, to small unsigned ones. */
  public static long zigzag(long n) {
    return n << 1 ^ n >> 63;
  }

  public static long unzigzag(long n) {
    return n >>> 1 ^ -(n & 1);
  }
}
