package io.hydrion.module.table.data;

import static io.hydrion.memory.Heap.allocate;

import io.hydrion.memory.Budget;
import io.hydrion.memory.Heap;
import io.hydrion.memory.NoMemoryException;
import java.nio.ByteBuffer;
import java.nio.DoubleBuffer;
import java.nio.IntBuffer;
import java.nio.LongBuffer;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * An append-only column. Existing views never change: rows are only added after them, and arrays
 * that are too small are replaced rather than modified.
 */
public final class ColumnBuilder {
  /** The maximum array length is slightly below 2^31. */
  private static final int MAX = Integer.MAX_VALUE - 64;

  private static final int FIRST = 16;

  /** Up to this length, copying a string costs less than a mispredicted branch. */
  private static final int SHORT_BYTES_MAX = 64;

  private final Type type;
  private final Budget memory;
  private int size;
  private long[] longs = {};
  private double[] doubles = {};
  private byte[] bytes = {};
  private int[] offsets = {};
  private boolean @Nullable [] nulls;

  public ColumnBuilder(Type type, Budget memory) {
    this.type = type;
    this.memory = memory;
    if (type.storage() == Type.Storage.BYTES) {
      offsets = new int[FIRST];
    }
  }

  public Type type() {
    return type;
  }

  public int size() {
    return size;
  }

  public void append(long value) {
    if (size == longs.length) {
      reserve(1);
    }
    longs[size++] = value;
  }

  public void append(double value) {
    if (size == doubles.length) {
      reserve(1);
    }
    doubles[size++] = value;
  }

  public void append(byte[] from, int at, int length) {
    reserve(1);
    reserveBytes(length);
    int end = offsets[size];
    System.arraycopy(from, at, bytes, end, length);
    offsets[++size] = end + length;
  }

  /** Appends {@code n} strings that lie in one array. */
  public void append(byte[] from, int[] starts, int[] lengths, int n) {
    long total = 0;
    int longest = 0;
    for (int i = 0; i < n; i++) {
      total += lengths[i];
      longest = Math.max(longest, lengths[i]);
    }
    reserve(n);
    reserveBytes(total);
    int end = offsets[size];
    for (int i = 0; i < n; i++) {
      // If all copies are equally long, their branches are predicted. The next one overwrites the
      // excess.
      boolean isPadded =
          longest <= SHORT_BYTES_MAX
              && starts[i] <= from.length - longest
              && end <= bytes.length - longest;
      System.arraycopy(from, starts[i], bytes, end, isPadded ? longest : lengths[i]);
      end += lengths[i];
      offsets[size + i + 1] = end;
    }
    size += n;
  }

  /** Appends bytes to the column's last string. No view may include that string yet. */
  public void extendLast(byte[] from, int at, int length) {
    reserveBytes(length);
    System.arraycopy(from, at, bytes, offsets[size], length);
    offsets[size] += length;
  }

  public void appendNull() {
    reserve(1);
    markNull(size);
    if (type.storage() == Type.Storage.BYTES) {
      offsets[size + 1] = offsets[size];
    }
    size++;
  }

  /** Adds a value in the form that {@link Vector#get} returns. */
  public void appendValue(@Nullable Object value) {
    if (value == null) {
      appendNull();
    } else if (value instanceof Long number) {
      append((long) number);
    } else if (value instanceof Double number) {
      append((double) number);
    } else {
      byte[] string = (byte[]) value;
      append(string, 0, string.length);
    }
  }

  /** Appends all rows of a vector with the same storage type. */
  public void append(Vector from) {
    append(from, 0, from.size());
  }

  /** Appends the rows of other columns, and releases those. The arrays grow only once. */
  public void takeAll(List<ColumnBuilder> others) {
    long rows = 0;
    long length = 0;
    for (ColumnBuilder other : others) {
      rows += other.size;
      length += other.offsets.length == 0 ? 0 : other.offsets[other.size];
    }
    reserve((int) Math.min(rows, Integer.MAX_VALUE));
    if (length > 0) {
      reserveBytes(length);
    }
    for (ColumnBuilder other : others) {
      append(other.view());
      other.release();
    }
  }

  /** Adds a range of a vector's rows. */
  public void append(Vector from, int start, int n) {
    reserve(n);
    boolean[] missing = from.nulls();
    if (missing != null) {
      for (int i = 0; i < n; i++) {
        if (missing[start + i]) {
          markNull(size + i);
        }
      }
    }
    switch (type.storage()) {
      case LONG -> System.arraycopy(from.longs(), start, longs, size, n);
      case DOUBLE -> System.arraycopy(from.doubles(), start, doubles, size, n);
      case BYTES -> appendStrings(from, start, n);
    }
    size += n;
  }

  /**
   * Appends {@code n} longs from a buffer to this column, beginning at buffer index {@code start}.
   */
  public void append(LongBuffer from, int start, int n) {
    reserve(n);
    from.get(start, longs, size, n);
    size += n;
  }

  /**
   * Appends {@code n} ints from a buffer to this column, beginning at buffer index {@code start}.
   */
  public void append(IntBuffer from, int start, int n) {
    reserve(n);
    for (int i = 0; i < n; i++) {
      longs[size + i] = from.get(start + i);
    }
    size += n;
  }

  /**
   * Appends {@code n} doubles from a buffer to this column, beginning at buffer index {@code
   * start}.
   */
  public void append(DoubleBuffer from, int start, int n) {
    reserve(n);
    from.get(start, doubles, size, n);
    size += n;
  }

  /**
   * Adds a range of adjacent strings: string {@code i} lies between bounds {@code i} and {@code i +
   * 1}.
   *
   * @throws TableException if the bounds decrease or lie outside of the buffer
   */
  public void append(ByteBuffer from, IntBuffer bounds, int start, int n) {
    reserve(n);
    int first = bounds.get(start);
    int last = first;
    int shift = offsets[size] - first;
    bounds.get(start + 1, offsets, size + 1, n);
    for (int i = size + 1; i <= size + n; i++) {
      TableException.checkFormat(offsets[i] >= last, "strings overlap");
      last = offsets[i];
      offsets[i] = last + shift;
    }
    TableException.checkFormat(
        first >= 0 && last <= from.limit(), "a string lies outside of its buffer");
    reserveBytes(last - first);
    from.get(first, bytes, offsets[size], last - first);
    size += n;
  }

  private void appendAdjacent(StringPool from, int start, int n) {
    int length = from.start(start + n) - from.start(start);
    reserveBytes(length);
    System.arraycopy(from.bytes(), from.start(start), bytes, offsets[size], length);
    int shift = offsets[size] - from.start(start);
    for (int i = 1; i <= n; i++) {
      offsets[size + i] = from.start(start + i) + shift;
    }
  }

  private void appendStrings(Vector from, int start, int n) {
    if (from.entries() == null && from.nulls() == null) {
      appendAdjacent(from.pool(), start, n);
      return;
    }
    StringPool pool = from.pool();
    long total = 0;
    for (int i = start; i < start + n; i++) {
      total += from.isNull(i) ? 0 : pool.length(from.entry(i));
    }
    reserveBytes(total);
    int end = offsets[size];
    for (int i = 0; i < n; i++) {
      if (!from.isNull(start + i)) {
        int entry = from.entry(start + i);
        int length = pool.length(entry);
        System.arraycopy(pool.bytes(), pool.start(entry), bytes, end, length);
        end += length;
      }
      offsets[size + i + 1] = end;
    }
  }

  /** Returns a view of the rows appended so far, without copying. */
  public Vector view() {
    return switch (type.storage()) {
      case LONG -> Vector.ofLongs(type, size, longs, nulls);
      case DOUBLE -> Vector.ofDoubles(type, size, doubles, nulls);
      case BYTES -> Vector.ofStrings(type, size, new StringPool(bytes, offsets, size), null, nulls);
    };
  }

  /** Removes all rows and reuses the arrays, so earlier views become invalid. */
  public void clear() {
    memory.release(nulls == null ? 0 : nulls.length);
    nulls = null;
    size = 0;
  }

  /** The memory used by the arrays. */
  public long memoryBytes() {
    return 8L * longs.length
        + 8L * doubles.length
        + bytes.length
        + 4L * offsets.length
        + (nulls == null ? 0 : nulls.length);
  }

  /** Releases the accounted memory; the column must not be used any more. */
  public void release() {
    memory.release(memoryBytes());
  }

  private void markNull(int row) {
    boolean[] marks = nulls;
    if (marks == null || marks.length <= row) {
      int capacity = capacity();
      memory.reserve(capacity - (marks == null ? 0 : marks.length));
      marks = marks == null ? new boolean[capacity] : Arrays.copyOf(marks, capacity);
      nulls = marks;
    }
    marks[row] = true;
  }

  private int capacity() {
    return switch (type.storage()) {
      case LONG -> longs.length;
      case DOUBLE -> doubles.length;
      case BYTES -> offsets.length;
    };
  }

  /** Reserves space for more rows. */
  public void reserve(int rows) {
    boolean strings = type.storage() == Type.Storage.BYTES;
    long needed = (long) size + rows + (strings ? 1 : 0);
    int old = capacity();
    if (needed > old) {
      int grown = grow(old, needed);
      long width = strings ? Integer.BYTES : Long.BYTES;
      memory.reserve((grown - old) * width);
      switch (type.storage()) {
        case LONG -> longs = allocate(grown * width, () -> Arrays.copyOf(longs, grown));
        case DOUBLE -> doubles = allocate(grown * width, () -> Arrays.copyOf(doubles, grown));
        case BYTES -> offsets = allocate(grown * width, () -> Arrays.copyOf(offsets, grown));
      }
    }
    if (nulls != null && nulls.length < capacity()) {
      memory.reserve(capacity() - nulls.length);
      nulls = Arrays.copyOf(nulls, capacity());
    }
  }

  private void reserveBytes(long more) {
    long needed = offsets[size] + more;
    if (needed > bytes.length) {
      int grown = grow(bytes.length, needed);
      // Charge the budget before copying, because the copy's heap check may trigger a garbage
      // collection.
      memory.reserve(grown - bytes.length);
      bytes = Heap.copy(bytes, 0, grown);
    }
  }

  private static int grow(int old, long needed) {
    if (needed > MAX) {
      throw NoMemoryException.forWork(
          "a column of a query can't hold more than 2 GiB of text or 2^31 rows");
    }
    return (int) Math.min(MAX, Math.max(FIRST, Math.max(needed, old + (old >> 1) + 1L)));
  }
}
