package io.hydrion.util.algorithm;

import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.LongBuffer;
import java.util.Arrays;

/** Counts, finds and combines bits in ranges of bytes. */
public final class Bits {
  /*
   * The JIT compiler uses vector instructions only in loops over arrays with one index. So strings
   * are counted and combined in copies, in pieces that fit in the processor's first cache.
   */
  private static final int PIECE_BYTES = 4096;

  /** The bitwise operations on two strings. */
  public enum Operator {
    AND,
    OR,
    XOR,
    AND_NOT
  }

  private Bits() {}

  /** Counts the bits that are set in a range of bytes. */
  public static long count(ByteBuffer a, int from, int to) {
    long count = 0;
    int i = from;
    if (to - from >= PIECE_BYTES) {
      LongBuffer words = a.slice(from, to - from).order(ByteOrder.nativeOrder()).asLongBuffer();
      long[] piece = new long[PIECE_BYTES / Long.BYTES];
      for (; to - i >= PIECE_BYTES; i += PIECE_BYTES) {
        words.get(piece);
        count += count(piece);
      }
    }
    for (; i + 8 <= to; i += 8) {
      count += Long.bitCount(Buffers.getLong(a, i));
    }
    for (; i < to; i++) {
      count += Integer.bitCount(Buffers.get(a, i) & 0xff);
    }
    return count;
  }

  private static int count(long[] words) {
    int count = 0;
    for (long word : words) {
      count += Long.bitCount(word);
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
    byte[] left = new byte[Math.min(len, PIECE_BYTES)];
    byte[] right = new byte[left.length];
    for (int at = 0, n; at < len; at += n) {
      n = Math.min(len - at, PIECE_BYTES);
      System.arraycopy(into, at, left, 0, n);
      Buffers.copy(with, off + at, right, 0, n);
      combine(operator, left, right, n);
      System.arraycopy(left, 0, into, at, n);
    }
    if (operator == Operator.AND) {
      Arrays.fill(into, len, into.length, (byte) 0);
    }
  }

  private static void combine(Operator operator, byte[] left, byte[] right, int n) {
    switch (operator) {
      case AND -> {
        for (int i = 0; i < n; i++) {
          left[i] &= right[i];
        }
      }
      case OR -> {
        for (int i = 0; i < n; i++) {
          left[i] |= right[i];
        }
      }
      case XOR -> {
        for (int i = 0; i < n; i++) {
          left[i] ^= right[i];
        }
      }
      case AND_NOT -> {
        for (int i = 0; i < n; i++) {
          left[i] &= (byte) ~right[i];
        }
      }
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
