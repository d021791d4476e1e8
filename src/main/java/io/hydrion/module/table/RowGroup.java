package io.hydrion.module.table;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.Casts;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Comparison;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.encoding.Segment;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * An immutable group of up to {@link #ROWS} rows. Deleting a row copies the deletion bitmap.
 *
 * @param firstRow the number of its first row; numbers are never reused
 * @param version the version of the schema that the rows were written in
 * @param columns the ids of the columns of that version
 * @param segments their values
 * @param deleted a bit for each row, or empty if none is deleted
 * @param live the number of rows that are not deleted
 */
public record RowGroup(
    long firstRow,
    int size,
    int version,
    List<Integer> columns,
    List<Segment> segments,
    long[] deleted,
    int live) {
  /**
   * The maximum number of rows in a row group: 30 batches. An array of this many longs is just
   * under half of a 1 MiB heap region, the size at which the garbage collector treats an object as
   * humongous.
   */
  public static final int ROWS = 30 * Scratch.ROWS;

  static final long[] NONE_DELETED = {};

  /** Reads a batch of a column's values, converted to the current schema. */
  public Vector read(Column column, int from, int n, Scratch scratch) {
    int at = find(column);
    if (at < 0) {
      return column.equals(Column.ROW_NUMBER)
          ? numbers(from, n, scratch)
          : initial(column, n, scratch);
    }
    return convert(column, version, segments.get(at).read(from, n, scratch), scratch);
  }

  /** Like {@link #read}, for some rows of the batch, which are in order and may repeat. */
  public Vector gather(Column column, int from, int[] rows, int n, Scratch scratch) {
    int at = find(column);
    return at < 0
        ? read(column, from, Math.min(Scratch.ROWS, size - from), scratch)
            .gather(rows, n, false, scratch)
        : convert(column, version, segments.get(at).gather(from, rows, n, scratch), scratch);
  }

  /** Reads a batch of several columns. */
  Vector[] read(List<Column> wanted, int from, int n, Scratch scratch) {
    Vector[] values = new Vector[wanted.size()];
    Arrays.setAll(values, i -> read(wanted.get(i), from, n, scratch));
    return values;
  }

  /** Returns all of a column's values, encoded and converted to the current schema. */
  public Segment segment(Column column) {
    if (has(column)) {
      return segments.get(find(column)).encoded(column.hasDictionary());
    }
    ColumnBuilder all = new ColumnBuilder(column.type(), Budget.NONE);
    Scratch scratch = new Scratch();
    for (int from = 0; from < size; from += Scratch.ROWS) {
      Scratch.Mark mark = scratch.mark();
      all.append(read(column, from, Math.min(Scratch.ROWS, size - from), scratch));
      scratch.release(mark);
    }
    return Segment.encode(all.view(), column.hasDictionary());
  }

  /** Whether the rows were written with a column, in its present type. */
  public boolean has(Column column) {
    return find(column) >= 0 && !isRetyped(column);
  }

  private Vector numbers(int from, int n, Scratch scratch) {
    long[] numbers = scratch.longs();
    for (int i = 0; i < n; i++) {
      numbers[i] = firstRow + from + i;
    }
    return Vector.ofLongs(Type.I64, n, numbers, null);
  }

  private static Vector initial(Column column, int n, Scratch scratch) {
    Vector one = Vector.of(column.typeIn(column.added()), column.initial());
    int[] first = scratch.ints();
    Arrays.fill(first, 0, n, 0);
    return convert(column, column.added(), one.gather(first, n, false, scratch), scratch);
  }

  /**
   * Applies the column's type changes to values. Live values were validated when the type changed;
   * deleted ones may become NULL. Stored rows keep their old type, so the results of these casts
   * are part of the table format.
   */
  private static Vector convert(Column column, int version, Vector values, Scratch scratch) {
    Vector now = values;
    for (Column.Retyped before : column.retyped()) {
      if (version < before.until()) {
        now = Casts.cast(now, column.typeIn(before.until()), Casts.OnError.NULL, scratch);
      }
    }
    return now;
  }

  private int find(Column column) {
    for (int i = 0; i < columns.size(); i++) {
      if (columns.get(i) == column.id()) {
        return i;
      }
    }
    return -1;
  }

  /** Whether any row may satisfy a comparison with a non-NULL value. */
  public boolean mayMatch(Column column, Comparison comparison, Object value) {
    int at = find(column);
    return at < 0 || isRetyped(column) || segments.get(at).mayMatch(comparison, value);
  }

  /** Whether the column had another type when the rows were written. */
  private boolean isRetyped(Column column) {
    List<Column.Retyped> retyped = column.retyped();
    return !retyped.isEmpty() && version < retyped.getLast().until();
  }

  /** The number after that of the last row. */
  long endRow() {
    return firstRow + size;
  }

  public boolean isDeleted(int row) {
    return deleted.length > 0 && (deleted[row >>> 6] >>> row & 1) != 0;
  }

  /**
   * Finds the zero-based positions of the live rows in a batch.
   *
   * @param from a multiple of {@link Scratch#ROWS}
   */
  public int live(int from, int n, int[] to) {
    int found = 0;
    for (int start = 0; start < n; start += 64) {
      long left = liveBits((from + start) >>> 6);
      if (n - start < 64) {
        left &= (1L << (n - start)) - 1;
      }
      for (; left != 0; left &= left - 1) {
        to[found++] = start + Long.numberOfTrailingZeros(left);
      }
    }
    return found;
  }

  /** Returns a bit for each live one of the 64 rows from {@code 64 * word} on. */
  long liveBits(int word) {
    long present = size - 64 * word < 64 ? (1L << size) - 1 : -1;
    return deleted.length == 0 ? present : present & ~deleted[word];
  }

  /** A copy of the group in which only the given rows remain. They must all be live. */
  RowGroup only(int[] rows, int n) {
    long[] marks = new long[(size + 63) / 64];
    Arrays.fill(marks, -1);
    for (int i = 0; i < n; i++) {
      marks[rows[i] >>> 6] &= ~(1L << rows[i]);
    }
    return new RowGroup(firstRow, size, version, columns, segments, marks, n);
  }

  /** Returns a copy of this row group with the given rows also marked as deleted. */
  RowGroup delete(int[] rows, int n) {
    long[] marks = deleted.length == 0 ? new long[(size + 63) / 64] : deleted.clone();
    int left = live;
    for (int i = 0; i < n; i++) {
      long bit = 1L << rows[i];
      left -= (marks[rows[i] >>> 6] & bit) == 0 ? 1 : 0;
      marks[rows[i] >>> 6] |= bit;
    }
    return new RowGroup(firstRow, size, version, columns, segments, marks, left);
  }

  public RowGroup withFirstRow(long row) {
    return new RowGroup(row, size, version, columns, segments, deleted, live);
  }

  /** Returns a copy of this row group in which all columns are encoded. */
  public RowGroup encoded(Schema schema) {
    List<Integer> dictionaries =
        schema.columns().stream().filter(Column::hasDictionary).map(Column::id).toList();
    List<Segment> encoded = new ArrayList<>();
    for (int i = 0; i < segments.size(); i++) {
      encoded.add(segments.get(i).encoded(dictionaries.contains(columns.get(i))));
    }
    return new RowGroup(firstRow, size, version, columns, encoded, deleted, live);
  }

  /** Returns a copy of this row group with a different deletion bitmap and live row count. */
  public RowGroup withDeleted(long[] marks, int left) {
    return new RowGroup(firstRow, size, version, columns, segments, marks, left);
  }

  public long memoryBytes() {
    long bytes = 8L * deleted.length;
    for (Segment segment : segments) {
      bytes += segment.memoryBytes();
    }
    return bytes;
  }

  /** Appends the value of one row to a column of the same type. */
  public void copy(Column column, int row, Scratch scratch, ColumnBuilder to) {
    int at = find(column);
    if (at >= 0 && !isRetyped(column)) {
      segments.get(at).copy(row, to);
      return;
    } else if (column.equals(Column.ROW_NUMBER)) {
      to.append(firstRow + row);
      return;
    }
    Scratch.Mark mark = scratch.mark();
    int batch = row / Scratch.ROWS * Scratch.ROWS;
    to.append(read(column, batch, Math.min(Scratch.ROWS, size - batch), scratch), row - batch, 1);
    scratch.release(mark);
  }
}
