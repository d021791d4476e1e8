package io.hydrion.module.table.encoding;

import io.hydrion.module.table.data.Scratch;

/**
 * Offsets from a base, bit-packed in blocks of {@link Scratch#ROWS}. A block is a matrix of 16 by
 * 128 values; each of its 128 columns is packed into words of its own, and the words of one row are
 * adjacent. So one shift and one mask decode 128 adjacent values, which suits vector units and
 * warps (the idea of FastLanes, VLDB 2023). Each offset has a multiple of 4 bits, so that a column
 * fills whole words.
 */
public record Packed(int size, long base, int bits, long[] words) implements Longs {
  static final int BITS_STEP = 4;
  private static final int LANE_BITS = 7;
  static final int LANES = 1 << LANE_BITS;

  static Packed of(long[] values, int n, long base, int bits) {
    long[] words = new long[words(n, bits)];
    for (int from = 0; from < n; from += LANES) {
      int bit = (from % Scratch.ROWS) / LANES * bits;
      int word = word(from, bit, bits);
      int shift = bit & 63;
      int lanes = Math.min(LANES, n - from);
      for (int i = 0; i < lanes; i++) {
        words[word + i] |= (values[from + i] - base) << shift;
      }
      if (shift + bits > 64) {
        for (int i = 0; i < lanes; i++) {
          words[word + LANES + i] |= (values[from + i] - base) >>> (64 - shift);
        }
      }
    }
    return new Packed(n, base, bits, words);
  }

  /**
   * Returns the bit width needed to pack values between two bounds as offsets from the lower one.
   */
  public static int bits(long low, long high) {
    int needed = Long.SIZE - Long.numberOfLeadingZeros((high - low) | 1);
    return Math.ceilDiv(needed, BITS_STEP) * BITS_STEP;
  }

  /** Returns the number of 64-bit words needed to pack {@code n} values. */
  public static int words(int n, int bits) {
    return (n + Scratch.ROWS - 1) / Scratch.ROWS * blockWords(bits);
  }

  private static int blockWords(int bits) {
    return Scratch.ROWS / Long.SIZE * bits;
  }

  private static int word(int i, int bit, int bits) {
    return i / Scratch.ROWS * blockWords(bits) + (bit >>> 6) * LANES + i % LANES;
  }

  @Override
  public void read(int from, int n, long[] to) {
    int block = from / Scratch.ROWS * blockWords(bits);
    long mask = -1L >>> (64 - bits);
    int rows = (n + LANES - 1) / LANES;
    for (int row = 0; row < rows; row++) {
      int bit = row * bits;
      int word = block + (bit >>> 6) * LANES;
      int shift = bit & 63;
      if (shift + bits <= 64) {
        unpack(words, word, shift, mask, base, to, row * LANES);
      } else {
        unpackSplit(words, word, shift, mask, base, to, row * LANES);
      }
    }
  }

  private static void unpack(
      long[] words, int word, int shift, long mask, long base, long[] to, int at) {
    for (int i = 0; i < LANES; i++) {
      to[at + i] = ((words[word + i] >>> shift) & mask) + base;
    }
  }

  private static void unpackSplit(
      long[] words, int word, int shift, long mask, long base, long[] to, int at) {
    for (int i = 0; i < LANES; i++) {
      long low = words[word + i] >>> shift;
      to[at + i] = ((low | words[word + LANES + i] << (64 - shift)) & mask) + base;
    }
  }

  @Override
  public void gather(int from, int[] rows, int n, long[] to) {
    int block = from / Scratch.ROWS * blockWords(bits);
    for (int i = 0; i < n; i++) {
      to[i] = get(block, rows[i]);
    }
  }

  @Override
  public long get(int i) {
    return get(i / Scratch.ROWS * blockWords(bits), i % Scratch.ROWS);
  }

  /** Returns a row's value, given the first word of its block and its position there. */
  private long get(int block, int row) {
    int bit = (row >>> LANE_BITS) * bits;
    int word = block + (bit >>> 6) * LANES + (row & (LANES - 1));
    int shift = bit & 63;
    long value = words[word] >>> shift;
    if (shift + bits > 64) {
      value |= words[word + LANES] << (64 - shift);
    }
    return (value & -1L >>> (64 - bits)) + base;
  }

  @Override
  public long memoryBytes() {
    return 8L * words.length;
  }
}
