package io.hydrion.module.table.encoding;

import io.hydrion.memory.Budget;
import io.hydrion.memory.Heap;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Comparison;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.StringPool;
import io.hydrion.module.table.data.StringTable;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.util.Bytes;
import it.unimi.dsi.fastutil.HashCommon;
import java.util.Arrays;
import java.util.SplittableRandom;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/**
 * Text and byte strings. They are dictionary-encoded if they repeat, and otherwise stored in row
 * order without codes.
 *
 * @param codes each row's index in the pool, or empty if row {@code i} is string {@code i}
 * @param low the index in the pool of the smallest string, or -1 when all rows are NULL
 * @param high that of the largest
 */
record StringSegment(
    Type type, int size, StringPool pool, Longs codes, long[] nulls, int low, int high)
    implements Segment {
  static final Longs NO_CODES = new Longs.Plain(new long[0]);

  private static final int SAMPLED_ROWS_MIN = 4 * Scratch.ROWS;
  private static final int SAMPLED_REPEATS_MAX = 20;
  private static final int CACHE_SLOTS = 1024;

  static StringSegment of(
      Vector from, long[] nulls, boolean needsDictionary, IntFunction<long[]> work) {
    int n = from.size();
    if (needsDictionary || mayRepeat(from)) {
      long[] codes = work.apply(n);
      StringPool dictionary =
          dictionary(from, nulls, needsDictionary ? n : dictionaryMax(n), codes);
      if (dictionary != null) {
        Longs encoded =
            n == 0 ? NO_CODES : Longs.encode(codes, n, 0, Math.max(0, dictionary.size() - 1));
        return of(from.type(), dictionary.trimmed(), encoded, nulls, n);
      }
    }
    return of(from.type(), exact(from), NO_CODES, nulls, n);
  }

  /**
   * Returns false if a random sample has so few equal strings that no dictionary would pay. If half
   * of the rows were repeats, about 60 pairs in the sample would be equal, or more.
   */
  private static boolean mayRepeat(Vector from) {
    int n = from.size();
    if (n < SAMPLED_ROWS_MIN || from.entries() != null) {
      return true;
    }
    // A fixed seed gives the same encoding on each server. The gaps have a geometric distribution.
    SplittableRandom random = new SplittableRandom(0);
    double gap = Math.sqrt(n / 120.0) - 0.5;
    StringTable distinct = new StringTable(Budget.NONE);
    int sampled = 0;
    for (int row = 0; row < n; row += 1 + (int) (gap * random.nextExponential())) {
      if (!from.isNull(row)) {
        distinct.add(from.pool(), row);
      }
      if (++sampled - distinct.size() > SAMPLED_REPEATS_MAX) {
        return true;
      }
    }
    return false;
  }

  /**
   * Returns the largest worthwhile dictionary size. Unless the column requires a dictionary, it
   * must eliminate at least half of the strings.
   */
  static int dictionaryMax(int rows) {
    return rows / 2 + 1;
  }

  /**
   * Builds a dictionary of the distinct strings and fills in each row's code. Returns null if there
   * are more than {@code stringsMax}.
   */
  private static @Nullable StringPool dictionary(
      Vector from, long[] nulls, int stringsMax, long[] codes) {
    StringTable distinct = new StringTable(Budget.NONE);
    StringPool pool = from.pool();
    int n = from.size();
    // A direct-mapped cache of codes saves most hashing. Strings from a dictionary are known by
    // their entry, and short ones by their bytes. The key 0 stands for any other.
    boolean isCoded = from.entries() != null && pool.size() <= 4L * n;
    int slots = isCoded ? pool.size() + 1 : Math.min(CACHE_SLOTS, Integer.highestOneBit(n | 1));
    long[] keys = new long[isCoded ? 0 : slots];
    int[] known = new int[slots]; // each code plus one
    int last = 0;
    for (int i = 0; i < n; i++) {
      if (!NullBits.get(nulls, i)) {
        int entry = from.entry(i);
        long key = isCoded ? 0 : shortKey(pool, entry);
        int slot = isCoded ? entry : (int) HashCommon.mix(key) & (slots - 1);
        last = isCoded || (key != 0 && keys[slot] == key) ? known[slot] - 1 : -1;
        if (last < 0) {
          last = distinct.add(pool, entry);
          if (distinct.size() > stringsMax) {
            return null;
          } else if (!isCoded) {
            keys[slot] = key;
          }
          known[slot] = last + 1;
        }
      }
      codes[i] = last;
    }
    return distinct.pool();
  }

  /** Returns a number that only equal strings share, or 0 for one of more than seven bytes. */
  private static long shortKey(StringPool pool, int entry) {
    int length = pool.length(entry);
    return length < Long.BYTES ? prefix(pool, entry) | (length + 1L) << 56 : 0;
  }

  /**
   * Creates a string segment and finds its smallest and largest strings. The dictionary codes must
   * already be validated.
   */
  static StringSegment of(Type type, StringPool pool, Longs codes, long[] nulls, int size) {
    boolean coded = codes.size() > 0;
    TableException.checkFormat(
        coded || pool.size() == size, "a column has too few or too many strings");
    int lowest = -1;
    int highest = -1;
    long lowPrefix = Long.MAX_VALUE;
    long highPrefix = Long.MIN_VALUE;
    for (int i = 0; i < pool.size(); i++) {
      long prefix = prefix(pool, i);
      if ((prefix <= lowPrefix || prefix >= highPrefix) && (coded || !NullBits.get(nulls, i))) {
        lowest = lowest < 0 || pool.compare(i, pool, lowest) < 0 ? i : lowest;
        highest = highest < 0 || pool.compare(i, pool, highest) > 0 ? i : highest;
        lowPrefix = Math.min(lowPrefix, prefix);
        highPrefix = Math.max(highPrefix, prefix);
      }
    }
    return new StringSegment(type, size, pool, codes, nulls, lowest, highest);
  }

  /** Returns the first seven bytes of a string as a number, which never reverses their order. */
  private static long prefix(StringPool pool, int entry) {
    int start = pool.start(entry);
    int length = pool.length(entry);
    long word =
        start + Long.BYTES <= pool.bytes().length
            ? Bytes.getLong(pool.bytes(), start)
            : Bytes.getLong(Arrays.copyOfRange(pool.bytes(), start, start + Long.BYTES), 0);
    return Long.reverseBytes(word & ~(-1L << (Byte.SIZE * Math.min(length, 7)))) >>> Byte.SIZE;
  }

  /** Copies the strings of all rows into arrays without spare capacity. */
  private static StringPool exact(Vector from) {
    StringPool pool = from.pool();
    int n = from.size();
    if (from.entries() == null && from.nulls() == null && n > 0 && pool.start(0) == 0) {
      return new StringPool(
          Heap.copy(pool.bytes(), 0, pool.start(n)), Arrays.copyOf(pool.offsets(), n + 1), n);
    }
    ColumnBuilder copy = new ColumnBuilder(from.type(), Budget.NONE);
    copy.append(from);
    return copy.view().pool().trimmed();
  }

  @Override
  public Vector read(int from, int n, Scratch scratch) {
    int[] entries = scratch.ints();
    if (codes.size() == 0) {
      for (int i = 0; i < n; i++) {
        entries[i] = from + i;
      }
    } else {
      long[] wide = scratch.longs();
      codes.read(from, n, wide);
      narrow(wide, n, entries);
    }
    return Vector.ofStrings(type, n, pool, entries, NullBits.read(nulls, from, n, scratch));
  }

  @Override
  public Vector gather(int from, int[] rows, int n, Scratch scratch) {
    int[] entries = scratch.ints();
    if (codes.size() == 0) {
      for (int i = 0; i < n; i++) {
        entries[i] = from + rows[i];
      }
    } else {
      long[] wide = scratch.longs();
      codes.gather(from, rows, n, wide);
      narrow(wide, n, entries);
    }
    return Vector.ofStrings(type, n, pool, entries, NullBits.gather(nulls, from, rows, n, scratch));
  }

  private static void narrow(long[] codes, int n, int[] to) {
    for (int i = 0; i < n; i++) {
      to[i] = (int) codes[i];
    }
  }

  private boolean isNull(int row) {
    return NullBits.get(nulls, row);
  }

  @Override
  public @Nullable Object get(int row) {
    return isNull(row) ? null : pool.get(entry(row));
  }

  private int entry(int row) {
    return codes.size() == 0 ? row : (int) codes.get(row);
  }

  @Override
  public void copy(int row, ColumnBuilder to) {
    if (isNull(row)) {
      to.appendNull();
    } else {
      int entry = entry(row);
      to.append(pool.bytes(), pool.start(entry), pool.length(entry));
    }
  }

  @Override
  public boolean hasNulls() {
    return NullBits.count(nulls) > 0;
  }

  @Override
  public boolean mayMatch(Comparison comparison, Object value) {
    Vector wanted = Vector.ofStrings(type, 1, StringPool.of((byte[]) value), null, null);
    Vector all = Vector.ofStrings(type, pool.size(), pool, null, null);
    return low >= 0
        && comparison.mayHold(all.compare(low, wanted, 0), all.compare(high, wanted, 0));
  }

  @Override
  public long memoryBytes() {
    return pool.memoryBytes() + codes.memoryBytes() + 8L * nulls.length;
  }
}
