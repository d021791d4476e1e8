package io.hydrion.module.table.encoding;

import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Vector;
import org.jspecify.annotations.Nullable;

/** A bitmap of NULL rows, least significant bit first. It is empty if no row is NULL. */
final class NullBits {
  static final long[] NONE = {};

  private NullBits() {}

  static long[] of(Vector values) {
    boolean[] nulls = values.nulls();
    if (nulls == null) {
      return NONE;
    }
    long[] words = new long[(values.size() + 63) / 64];
    boolean any = false;
    for (int i = 0; i < values.size(); i++) {
      if (nulls[i]) {
        words[i >>> 6] |= 1L << i;
        any = true;
      }
    }
    return any ? words : NONE;
  }

  static boolean get(long[] words, int row) {
    return words.length > 0 && (words[row >>> 6] >>> row & 1) != 0;
  }

  static int count(long[] words) {
    int count = 0;
    for (long word : words) {
      count += Long.bitCount(word);
    }
    return count;
  }

  /** Returns the flags of some rows, counted from {@code from}, or null if there is no bitmap. */
  static boolean @Nullable [] gather(long[] words, int from, int[] rows, int n, Scratch scratch) {
    if (words.length == 0) {
      return null;
    }
    boolean[] flags = scratch.flags();
    for (int i = 0; i < n; i++) {
      flags[i] = get(words, from + rows[i]);
    }
    return flags;
  }

  /** Expands the bits, starting at a multiple of 64, to flags; returns null if none is set. */
  static boolean @Nullable [] read(long[] words, int from, int n, Scratch scratch) {
    if (words.length == 0) {
      return null;
    }
    int end = (from + n + 63) / 64;
    long any = 0;
    for (int w = from / 64; w < end; w++) {
      any |= words[w];
    }
    if (any == 0) {
      return null;
    }
    boolean[] flags = scratch.flags();
    for (int i = 0; i < n; i++) {
      flags[i] = (words[(from + i) >>> 6] >>> (from + i) & 1) != 0;
    }
    return flags;
  }
}
