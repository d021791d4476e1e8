package io.hydrion.store.zset;

import io.hydrion.util.Blocks;
import java.nio.ByteBuffer;

/**
 * Encodes doubles in as few bytes as possible, and maps them to unsigned integers with the same
 * order.
 */
final class Score {
  /*
   * A score is encoded as a tag byte and optional data:
   * 0 to 0xef: the tag itself is the score
   * 0xf0 + n: a signed little-endian integer of n bytes (1 to 7) follows
   * 0xf8: the 8 bytes of a double follow
   * 0xf9: the upper 4 bytes of a double follow, and its lower 4 are 0
   */
  static final int BYTES_MAX = 9;

  private static final int TAGS = 0xf0;
  private static final int WHOLE_BYTES_MAX = 7;
  private static final int FULL = 0xf8;
  private static final int UPPER = 0xf9;
  private static final int UPPER_BYTES = 4;

  private Score() {}

  private static boolean isWhole(double score, long whole) {
    return whole == score && (whole != 0 || Double.doubleToRawLongBits(score) == 0);
  }

  /** The encoded size of an integer score, excluding its tag byte. */
  private static int wholeBytes(long whole) {
    return whole >= 0 && whole < TAGS
        ? 0
        : Long.SIZE + 8 - Long.numberOfLeadingZeros(whole ^ whole >> 63) >>> 3;
  }

  /** The number of bytes that {@link #put} writes for a score. */
  static int size(double score) {
    long whole = (long) score;
    if (isWhole(score, whole)) {
      int n = wholeBytes(whole);
      if (n <= WHOLE_BYTES_MAX) {
        return 1 + n;
      }
    }
    return (int) Double.doubleToRawLongBits(score) == 0 ? 1 + UPPER_BYTES : BYTES_MAX;
  }

  /** The size in bytes of the encoded score at a buffer position. */
  static int sizeAt(ByteBuffer a, int at) {
    int tag = Blocks.get(a, at) & 0xff;
    return tag < TAGS ? 1 : tag == UPPER ? 1 + UPPER_BYTES : tag - TAGS + 1;
  }

  /** Writes a score, and returns the position after it. */
  static int put(ByteBuffer a, int at, double score) {
    long whole = (long) score;
    if (isWhole(score, whole)) {
      int n = wholeBytes(whole);
      if (n == 0) {
        Blocks.put(a, at, (byte) whole);
        return at + 1;
      }
      if (n <= WHOLE_BYTES_MAX) {
        Blocks.put(a, at, (byte) (TAGS + n));
        long rest = whole;
        for (int i = at + 1; i <= at + n; i++) {
          Blocks.put(a, i, (byte) rest);
          rest >>= 8;
        }
        return at + 1 + n;
      }
    }
    long bits = Double.doubleToRawLongBits(score);
    if ((int) bits == 0) {
      Blocks.put(a, at, (byte) UPPER);
      Blocks.putInt(a, at + 1, (int) (bits >>> 32));
      return at + 1 + UPPER_BYTES;
    }
    Blocks.put(a, at, (byte) FULL);
    Blocks.putLong(a, at + 1, bits);
    return at + BYTES_MAX;
  }

  static double get(ByteBuffer a, int at) {
    int tag = Blocks.get(a, at) & 0xff;
    if (tag < TAGS) {
      return tag;
    }
    if (tag == FULL) {
      return Double.longBitsToDouble(Blocks.getLong(a, at + 1));
    }
    if (tag == UPPER) {
      return Double.longBitsToDouble((long) Blocks.getInt(a, at + 1) << 32);
    }
    int n = tag - TAGS;
    if (at + 9 <= a.capacity()) {
      int unused = Long.SIZE - (n << 3);
      return Blocks.getLong(a, at + 1) << unused >> unused;
    }
    long whole = Blocks.get(a, at + n);
    for (int i = at + n - 1; i > at; i--) {
      whole = whole << 8 | Blocks.get(a, i) & 0xff;
    }
    return whole;
  }

  /** Bits that, as unsigned integers, sort like the scores; 0 and -0 are the same. */
  static long order(double score) {
    long bits = Double.doubleToRawLongBits(score + 0.0); // adding 0.0 normalizes -0.0 to 0.0
    return bits ^ (bits >> 63 | Long.MIN_VALUE);
  }

  /** Converts sortable bits back to a score, reversing {@link #order}. */
  static double ofOrder(long order) {
    return Double.longBitsToDouble(order ^ (~order >> 63 | Long.MIN_VALUE));
  }
}
