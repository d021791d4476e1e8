package io.hydrion.module.table.aggregate;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.Doubles;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.StringPool;
import io.hydrion.module.table.data.StringTable;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A set of single- or multi-column keys, which assigns them dense IDs from 0 in insertion order.
 * Each column's values get IDs, which are then combined pairwise, so any key can be looked up using
 * longs. Not thread-safe; other threads can use a {@link #finder} once all keys have been added.
 */
public final class KeyTable {
  private final Part[] parts;

  /** Table {@code i} assigns IDs to the pairs (ID of columns 0 to i, ID of column i + 1). */
  private final LongTable[] pairs;

  public KeyTable(List<Type> types, Budget memory) {
    parts = types.stream().map(type -> new Part(type, memory)).toArray(Part[]::new);
    pairs = new LongTable[Math.max(0, parts.length - 1)];
    Arrays.setAll(pairs, i -> new LongTable(memory));
  }

  private KeyTable(Part[] parts, LongTable[] pairs) {
    this.parts = parts;
    this.pairs = pairs;
  }

  /** Returns a view of this key table that another thread can use for lookups. */
  public KeyTable finder() {
    return new KeyTable(Arrays.stream(parts).map(Part::finder).toArray(Part[]::new), pairs);
  }

  public int size() {
    return pairs.length == 0 ? parts[0].size() : pairs[pairs.length - 1].size();
  }

  /**
   * Looks up the ID of each key, assigning new IDs to new keys. NULL is treated as an ordinary
   * value.
   */
  public void add(Vector[] keys, int n, Scratch scratch, int[] numbers) {
    number(keys, n, scratch, numbers, true);
  }

  /**
   * Finds the rows with which {@link #add} has added keys, and returns their count.
   *
   * @param sizeBefore the table's size before that call
   */
  public static int selectNew(int[] numbers, int n, int sizeBefore, int[] rows) {
    int count = 0;
    for (int i = 0; i < n; i++) {
      // New keys get consecutive IDs in row order, so a row is new exactly if it has the next ID.
      rows[count] = i;
      count += numbers[i] == sizeBefore + count ? 1 : 0;
    }
    return count;
  }

  /** Looks up the IDs of keys; -1 means that a key is absent or contains a NULL. */
  public void find(Vector[] keys, int n, Scratch scratch, int[] numbers) {
    number(keys, n, scratch, numbers, false);
  }

  private void number(Vector[] keys, int n, Scratch scratch, int[] numbers, boolean add) {
    parts[0].number(keys[0], n, scratch, numbers, add);
    int[] next = pairs.length == 0 ? numbers : scratch.ints();
    long[] both = pairs.length == 0 ? new long[0] : scratch.longs();
    for (int part = 1; part < parts.length; part++) {
      parts[part].number(keys[part], n, scratch, next, add);
      pair(numbers, next, n, both);
      if (add) {
        pairs[part - 1].add(both, n, numbers);
      } else {
        pairs[part - 1].find(both, n, numbers);
      }
    }
  }

  /**
   * Maps pairs of IDs to distinct longs, and small pairs to small ones, which need no hashing
   * (Szudzik's pairing function). If either ID is -1, so is the result.
   */
  private static void pair(int[] first, int[] second, int n, long[] to) {
    for (int i = 0; i < n; i++) {
      long a = first[i];
      long b = second[i];
      long isLess = (a - b) >> 63;
      long larger = a + ((b - a) & isLess);
      to[i] = (larger * larger + a + (b & ~isLess)) | ((a | b) >> 63);
    }
  }

  public void release() {
    for (Part part : parts) {
      part.longs.release();
      part.strings.release();
    }
    for (LongTable pair : pairs) {
      pair.release();
    }
  }

  /** Assigns IDs to the distinct values of one key column. */
  private static final class Part {
    /**
     * The maximum size of a string pool whose lookup results are cached. Larger pools are not
     * treated as dictionaries.
     */
    private static final int MEMO_MAX = 1 << 16;

    private final Type type;
    private final LongTable longs;
    private final StringTable strings;

    /**
     * The ID assigned to NULL, or -1 if there is none yet. Values added after NULL get an ID one
     * higher than in the underlying hash table.
     */
    private int nullNumber = -1;

    /**
     * Caches the ID plus one of each string in the most recently seen string pool. 0 means not
     * cached.
     */
    private int[] memo = {};

    private @Nullable StringPool pool;

    Part(Type type, Budget memory) {
      this(type, new LongTable(memory), new StringTable(memory), -1);
    }

    private Part(Type type, LongTable longs, StringTable strings, int nullNumber) {
      this.type = type;
      this.longs = longs;
      this.strings = strings;
      this.nullNumber = nullNumber;
    }

    Part finder() {
      return new Part(type, longs, strings, nullNumber);
    }

    int size() {
      int known = type.storage() == Type.Storage.BYTES ? strings.size() : longs.size();
      return nullNumber < 0 ? known : known + 1;
    }

    void number(Vector keys, int n, Scratch scratch, int[] numbers, boolean add) {
      boolean[] nulls = keys.nulls();
      if (nulls == null) {
        numberKnown(keys, n, scratch, numbers, add);
        return;
      }
      int[] rows = scratch.ints();
      int known = 0;
      int firstNull = -1;
      for (int i = 0; i < n; i++) {
        rows[known] = i;
        firstNull = nulls[i] && firstNull < 0 ? i : firstNull;
        known += nulls[i] ? 0 : 1;
      }
      int[] found = scratch.ints();
      if (add && firstNull >= 0 && nullNumber < 0) {
        // IDs are assigned in row order, so handle the values before the first NULL first.
        numberKnown(keys.gather(rows, firstNull, false, scratch), firstNull, scratch, found, true);
        nullNumber = size();
      }
      numberKnown(keys.gather(rows, known, false, scratch), known, scratch, found, add);
      Arrays.fill(numbers, 0, n, add ? nullNumber : -1);
      for (int i = 0; i < known; i++) {
        numbers[rows[i]] = found[i];
      }
    }

    private void numberKnown(Vector keys, int n, Scratch scratch, int[] numbers, boolean add) {
      if (type.storage() == Type.Storage.BYTES) {
        numberStrings(keys.first(n).keys(Budget.NONE), n, numbers, add);
      } else if (add) {
        longs.add(Doubles.order(keys, scratch), n, numbers);
      } else {
        longs.find(Doubles.order(keys, scratch), n, numbers);
      }
      if (nullNumber >= 0) {
        for (int i = 0; i < n; i++) {
          numbers[i] += numbers[i] >= nullNumber ? 1 : 0;
        }
      }
    }

    private void numberStrings(Vector keys, int n, int[] numbers, boolean add) {
      StringPool from = keys.pool();
      int[] entries = keys.entries();
      boolean remember = from.size() <= MEMO_MAX && entries != null;
      if (remember && from != pool) {
        pool = from;
        memo = memo.length > from.size() ? memo : new int[from.size() + 1];
        Arrays.fill(memo, 0, from.size() + 1, 0);
      }
      int first = entries != null && remember ? recall(memo, entries, n, numbers) : 0;
      for (int i = first; i < n; i++) {
        int entry = keys.entry(i);
        if (remember && memo[entry] > 0) {
          numbers[i] = memo[entry] - 1;
          continue;
        }
        numbers[i] = add ? strings.add(from, entry) : strings.find(from, entry);
        if (remember) {
          memo[entry] = numbers[i] + 1;
        }
      }
    }

    /** Copies the cached IDs, and returns the first row that has none. */
    private static int recall(int[] memo, int[] entries, int n, int[] numbers) {
      int i = 0;
      for (; i < n && memo[entries[i]] > 0; i++) {
        numbers[i] = memo[entries[i]] - 1;
      }
      return i;
    }
  }
}
