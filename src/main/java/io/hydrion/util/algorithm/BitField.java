package io.hydrion.util.algorithm;

import io.hydrion.util.Buffers;
import java.nio.ByteBuffer;

/**
 * Integers of 1 to 64 bits at any position in a string of bits, which starts with the highest bit
 * of the first byte, and the handling of overflow.
 */
public final class BitField {
  /** What to do with a value that does not fit. */
  public enum Overflow {
    WRAP,
    SATURATE,
    FAIL
  }

  private BitField() {}

  /** Reads an unsigned integer; bits beyond the {@code len} bytes from {@code off} on are zeros. */
  public static long get(ByteBuffer a, int off, int len, long bitOffset, int bits) {
    long first = bitOffset >>> 3;
    int shift = (int) bitOffset & 7;
    if (first >= len) {
      return 0;
    }
    int at = off + (int) first;
    int left = len - (int) first;
    long high;
    long ninth;
    if (left > 8) {
      high = Long.reverseBytes(Buffers.getLong(a, at));
      ninth = Buffers.get(a, at + 8) & 0xff;
    } else {
      high = 0;
      for (int i = 0; i < left; i++) {
        high |= (Buffers.get(a, at + i) & 0xffL) << (56 - 8 * i);
      }
      ninth = 0;
    }
    return (high << shift | ninth >>> (8 - shift)) >>> (64 - bits);
  }

  /** Extends the sign of an integer from its highest bit. */
  public static long signed(long value, int bits) {
    return value << (64 - bits) >> (64 - bits);
  }

  /** Writes the lowest bits of a value; all affected bytes must exist. */
  public static void set(ByteBuffer a, int off, long bitOffset, int bits, long value) {
    int at = off + (int) (bitOffset >>> 3);
    int from = (int) bitOffset & 7;
    for (int left = bits; left > 0; at++) {
      int n = Math.min(8 - from, left);
      int shift = 8 - from - n;
      int mask = (1 << n) - 1;
      left -= n;
      Buffers.put(
          a,
          at,
          (byte)
              (Buffers.get(a, at) & ~(mask << shift) | ((int) (value >>> left) & mask) << shift));
      from = 0;
    }
  }

  /**
   * Whether value + increment overflows this many bits, by Redis's rules: setting a value means
   * adding 0 to it, so the value itself may be out of range.
   *
   * @return 0 when it fits, 1 when it is too large, -1 when it is too small
   */
  public static int overflow(boolean signed, long value, long increment, int bits) {
    long max = max(signed, bits);
    if (!signed) {
      if (Long.compareUnsigned(value, max) > 0 || (increment > 0 && increment > max - value)) {
        return 1;
      }
      return increment < 0 && increment < -value ? -1 : 0;
    }
    long min = -max - 1;
    // The distances from the value to the field's maximum and minimum may overflow if the value is
    // out of range. That is intended, so that BITFIELD replies as in Redis.
    long headroom = max - value;
    long headroomBelow = min - value;
    boolean narrow = bits != 64;
    if (value > max
        || (narrow && increment > headroom)
        || (value >= 0 && increment > 0 && increment > headroom)) {
      return 1;
    }
    return value < min
            || (narrow && increment < headroomBelow)
            || (value < 0 && increment < 0 && increment < headroomBelow)
        ? -1
        : 0;
  }

  /** The result of value + increment, given the result of {@link #overflow}. */
  public static long result(
      boolean signed, long value, long increment, int bits, Overflow mode, int overflow) {
    long sum = value + increment;
    if (overflow == 0 || mode == Overflow.FAIL) {
      return sum;
    }
    if (mode == Overflow.SATURATE) {
      long max = max(signed, bits);
      return overflow > 0 ? max : signed ? -max - 1 : 0;
    }
    return signed ? signed(sum, bits) : sum & max(false, bits);
  }

  private static long max(boolean signed, int bits) {
    long unsigned = -1L >>> (64 - bits);
    return signed ? unsigned >>> 1 : unsigned;
  }
}
