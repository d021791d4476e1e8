package io.hydrion.store.policy;

import org.jspecify.annotations.Nullable;

/**
 * Remembers how often keys were used, also after they are gone. A key's hash selects a word, which
 * holds four fingerprints with their counts. A new key replaces the lowest count, so a scan does
 * not wipe out the others. Counts are halved in each period.
 *
 * <p>Threads use it without a lock. A race loses or garbles a count, which only costs a miss.
 */
final class FrequencySketch {
  static final int COUNT_MAX = 15;

  // Each long holds four entries, and in its top bits the aging period in which it was last
  // written.
  private static final int ENTRY_BITS = 15;
  private static final int ENTRY_MASK = (1 << ENTRY_BITS) - 1;
  private static final int PERIOD_SHIFT = 4 * ENTRY_BITS;
  private static final int PERIOD_MASK = 15;

  /** Pages are allocated when they are first written, so a large sketch causes no pause. */
  private static final int PAGE_WORDS = 4096;

  private final int words;
  private final long[] @Nullable [] pages;

  FrequencySketch(int words) {
    this.words = words;
    pages = new long[Math.ceilDiv(words, PAGE_WORDS)][];
  }

  int words() {
    return words;
  }

  /** Ages an access count by halving it once per elapsed period. */
  static int aged(int count, int periods) {
    return count >> Math.min(periods, Integer.SIZE - 1);
  }

  /** Returns a key's estimated access count, or 0 if the sketch does not know the key. */
  int get(int hash, int period) {
    int at = position(hash);
    long[] page = pages[at / PAGE_WORDS];
    long word = page == null ? 0 : page[at % PAGE_WORDS];
    for (int i = 0; i < 4; i++) {
      int entry = entry(word, i, period);
      if ((entry & ~COUNT_MAX) == fingerprint(hash)) {
        return entry & COUNT_MAX;
      }
    }
    return 0;
  }

  void put(int hash, int count, int period) {
    int at = position(hash);
    long[] page = pages[at / PAGE_WORDS];
    if (page == null) {
      page = new long[Math.min(PAGE_WORDS, words - at + at % PAGE_WORDS)];
      pages[at / PAGE_WORDS] = page;
    }
    long word = page[at % PAGE_WORDS];
    int replaced = 0;
    int lowest = COUNT_MAX;
    for (int i = 0; i < 4; i++) {
      int entry = entry(word, i, period);
      int worth = (entry & ~COUNT_MAX) == fingerprint(hash) ? -1 : entry & COUNT_MAX;
      if (worth <= lowest) {
        lowest = worth;
        replaced = i;
      }
    }
    // Put the new entry first in the sketch word. Ties for the lowest count replace the last entry,
    // which is then the oldest.
    long next = (long) period << PERIOD_SHIFT | fingerprint(hash) | count;
    for (int i = 1; i < 4; i++) {
      next |= (long) entry(word, i <= replaced ? i - 1 : i, period) << i * ENTRY_BITS;
    }
    page[at % PAGE_WORDS] = next;
  }

  private static int entry(long word, int index, int period) {
    int entry = (int) (word >>> index * ENTRY_BITS) & ENTRY_MASK;
    int periods = period - (int) (word >>> PERIOD_SHIFT) & PERIOD_MASK;
    return entry & ~COUNT_MAX | aged(entry & COUNT_MAX, periods);
  }

  private int position(int hash) {
    return (int) (Integer.toUnsignedLong(hash) * words >>> Integer.SIZE);
  }

  /** Derives the fingerprint from the hash's low bits. The table position uses the high bits. */
  private static int fingerprint(int hash) {
    return hash << 4 & ENTRY_MASK;
  }
}
