package io.hydrion.util.algorithm;

import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.LongBuffer;
import java.util.Arrays;

/** Counts, finds and combines bits in ranges of bytes. */
public final class Bits {
  /** The bitwise operations on two strings. */
  public enum Operator {
    AND(0, 0, -1),
    OR(-1, -1, -1),
    XOR(-1, -1, 0),
    AND_NOT(-1, 0, -1);

    // Masks that select the terms of the algebraic normal form, so that no loop has a branch.
    private final long left;
    private final long right;
    private final long both;

    Operator(long left, long right, long both) {
      this.left = left;
      this.right = right;
      this.both = both;
    }

    private long apply(long x, long y) {
      return (x & left) ^ (y & right) ^ (x & y & both);
    }
  }

  private Bits() {}

  /** The whole words of a range. A loop over this view has its bounds checked only once. */
  private static LongBuffer words(ByteBuffer a, int off, int len) {
    return a.slice(off, len).order(ByteOrder.LITTLE_ENDIAN).asLongBuffer();
  }

  /** Counts the bits that are set in a range of bytes. */
  public static long count(ByteBuffer a, int from, int to) {
    LongBuffer words = words(a, from, to - from);
    long count = 0;
    for (int i = 0, n = words.limit(); i < n; i++) {
      count += Long.bitCount(words.get(i));
    }
    for (int i = from + 8 * words.limit(); i < to; i++) {
      count += Integer.bitCount(Buffers.get(a, i) & 0xff);
    }
    return count;
  }

  /** Counts the bits that are set in an inclusive range of bits, counted from byte {@code off}. */
  public static long countBits(ByteBuffer a, int off, long first, long last) {
    int head = off + (int) (first >>> 3);
    int tail = off + (int) (last >>> 3);
    int headMask = 0xff >>> (first & 7);
    int tailMask = 0xff << (7 - (last & 7));
    if (head == tail) {
      return Integer.bitCount(Buffers.get(a, head) & headMask & tailMask & 0xff);
    }
    return Integer.bitCount(Buffers.get(a, head) & headMask)
        + count(a, head + 1, tail)
        + Integer.bitCount(Buffers.get(a, tail) & tailMask & 0xff);
  }

  /**
   * Finds the first bit with a value in an inclusive range of bits, counted from byte {@code off};
   * -1 when there is none.
   */
  public static long find(ByteBuffer a, int off, long first, long last, boolean one) {
    int flip = one ? 0 : 0xff;
    int at = off + (int) (first >>> 3);
    int tail = off + (int) (last >>> 3);
    int found = (Buffers.get(a, at) ^ flip) & 0xff >>> (first & 7);
    if (found == 0 && at < tail) {
      at = skip(a, at + 1, tail, one);
      found = (Buffers.get(a, at) ^ flip) & 0xff;
    }
    if (found == 0) {
      return -1;
    }
    long position = ((long) (at - off) << 3) + Integer.numberOfLeadingZeros(found) - 24;
    return position <= last ? position : -1;
  }

  /** The first byte of a range that contains a bit with the value, or the range's end. */
  private static int skip(ByteBuffer a, int from, int end, boolean one) {
    long none = one ? 0 : -1;
    int i = from;
    for (; i + 8 <= end; i += 8) {
      long word = Buffers.getLong(a, i) ^ none;
      if (word != 0) {
        return i + (Long.numberOfTrailingZeros(word) >>> 3);
      }
    }
    while (i < end && Buffers.get(a, i) == (byte) none) {
      i++;
    }
    return i;
  }

  /** Inverts all bits of the first {@code len} bytes. */
  public static void invert(byte[] a, int len) {
    int i = 0;
    for (; i + 8 <= len; i += 8) {
      Bytes.putLong(a, i, ~Bytes.getLong(a, i));
    }
    for (; i < len; i++) {
      a[i] = (byte) ~a[i];
    }
  }

  /** Combines all of {@code into} with a range, which is padded with zeros if it is shorter. */
  public static void combine(Operator operator, byte[] into, ByteBuffer with, int off, int len) {
    LongBuffer words = words(with, off, len);
    for (int i = 0, n = words.limit(); i < n; i++) {
      Bytes.putLong(into, 8 * i, operator.apply(Bytes.getLong(into, 8 * i), words.get(i)));
    }
    for (int i = len & -8; i < len; i++) {
      into[i] = (byte) operator.apply(into[i], Buffers.get(with, off + i));
    }
    if (operator == Operator.AND) {
      Arrays.fill(into, len, into.length, (byte) 0);
    }
  }

  /**
   * Adds a string to two accumulators: {@code once} has the bits set in an odd number of strings,
   * {@code again} those set in more than one.
   */
  public static void countOnce(byte[] once, byte[] again, ByteBuffer with, int off, int len) {
    int i = 0;
    for (; i + 8 <= len; i += 8) {
      long both = Bytes.getLong(once, i) & Buffers.getLong(with, off + i);
      Bytes.putLong(again, i, Bytes.getLong(again, i) | both);
    }
    for (; i < len; i++) {
      again[i] |= (byte) (once[i] & Buffers.get(with, off + i));
    }
    combine(Operator.XOR, once, with, off, len);
  }
}
