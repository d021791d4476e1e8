package io.hydrion.module.table.format;

import io.hydrion.module.table.Column;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.data.Casts;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.encoding.OpenSegment;
import java.util.BitSet;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Makes row groups of a table from the typed columns of a file. */
final class RowAssembler {
  /** Reads consecutive row ranges from one column of a file. */
  interface Values {
    void read(int start, int n, ColumnBuilder to);

    /**
     * Like {@link #read}, but may return the values as codes of a dictionary instead.
     *
     * @param arrays returns an array of at least the given length for the codes
     */
    default @Nullable Vector readCoded(
        int start, int n, ColumnBuilder to, IntFunction<int[]> arrays) {
      read(start, n, to);
      return null;
    }
  }

  private final TableFile source;
  private final Schema file;
  private final Consumer<Rows> to;
  private final Rows rows;
  private final int groupRows;
  private final int[] targets;
  private final int[] missing;
  private long rowsRead;

  /**
   * @param file the columns that are read
   * @param rowsBefore the number of the file's rows before the first one that is added
   * @param groupRows the size of the row groups, except the last
   */
  RowAssembler(
      TableFile source, Schema file, long rowsBefore, int groupRows, Rows rows, Consumer<Rows> to) {
    this.source = source;
    this.file = file;
    this.groupRows = groupRows;
    this.rows = rows;
    this.to = to;
    rowsRead = rowsBefore;
    List<String> names = file.columns().stream().map(Column::name).toList();
    targets = names.stream().mapToInt(rows.schema()::indexOf).toArray();
    missing = missing(rows.schema(), names);
  }

  /** The columns of a table that a file lacks, which must be nullable or have a default. */
  static int[] missing(Schema table, List<String> names) {
    BitSet missing = new BitSet();
    missing.set(0, table.columns().size());
    names.forEach(name -> missing.clear(table.indexOf(name)));
    int[] columns = missing.stream().toArray();
    for (int i : columns) {
      Column column = table.columns().get(i);
      if (!column.nullable() && column.defaultValue() == null) {
        throw SqlState.NOT_NULL_VIOLATION.error(
            "column '%s' can't be NULL, and the file lacks it", column.name());
      }
    }
    return columns;
  }

  /** Adds rows, with a reader for each column of the file. */
  void add(List<? extends Values> readers, int size) {
    for (int start = 0; start < size; ) {
      int n = Math.min(size - start, groupRows - rows.size());
      int first = start;
      IntConsumer read = i -> read(i, readers.get(i), first, n);
      if (n > Scratch.ROWS) {
        source.forEach(targets.length, read);
      } else {
        IntStream.range(0, targets.length).forEach(read);
      }
      for (int column : missing) {
        rows.appendDefault(column, n);
      }
      start += n;
      rowsRead += n;
      if (rows.size() == groupRows) {
        flush();
      }
    }
  }

  private void read(int i, Values values, int start, int n) {
    Type type = file.columns().get(i).type();
    ColumnBuilder target = rows.column(targets[i]);
    boolean isConverted = !type.equals(target.type()) && !values.equals(ArrowBatch.NULLS);
    ColumnBuilder read = isConverted ? new ColumnBuilder(type, source.query.budget()) : target;
    int first = target.size();
    Column column = rows.schema().columns().get(targets[i]);
    try {
      if (isConverted || first > 0 || column.maxLength() > 0) {
        values.read(start, n, read);
      } else {
        Vector coded = values.readCoded(start, n, read, length -> rows.codes(targets[i], length));
        if (coded != null) {
          rows.borrow(targets[i], coded);
        }
      }
    } catch (TableException e) {
      throw located(e, i, read.size() - (isConverted ? 0 : first));
    }
    if (isConverted) {
      try {
        convert(read, target);
      } catch (TableException e) {
        throw located(e, i, target.size() - first);
      }
      read.release();
    }
    Vector added = rows.vector(targets[i]);
    if (!column.nullable() && added.nulls() != null) {
      for (int row = 0; row < n; row++) {
        if (added.isNull(first + row)) {
          throw located(SqlState.NOT_NULL_VIOLATION.error("the column can't be NULL"), i, row);
        }
      }
    }
  }

  private TableException located(TableException e, int column, int row) {
    return e.reason() == TableException.Reason.VALUE
        ? e.withMessage(
            "row %d, column %d (%s): %s",
            rowsRead + row + 1,
            column + 1,
            file.columns().get(column).name(),
            String.valueOf(e.getMessage()))
        : e;
  }

  /**
   * Casts all values of one column into another. On failure, the target holds all values before the
   * invalid one.
   */
  private static void convert(ColumnBuilder from, ColumnBuilder to) {
    if (!Casts.exists(from.type(), to.type())) {
      throw TableException.value("%s can't be converted to %s", from.type(), to.type());
    }
    OpenSegment all = new OpenSegment(from.view(), 0);
    Scratch scratch = new Scratch();
    int step = Scratch.ROWS;
    for (int start = 0; start < all.size(); ) {
      Scratch.Mark mark = scratch.mark();
      try {
        Vector batch = all.read(start, Math.min(step, all.size() - start), scratch);
        to.append(Casts.cast(batch, to.type(), Casts.OnError.FAIL, scratch));
        start += step;
      } catch (TableException e) {
        if (step == 1 || e.reason() != TableException.Reason.VALUE) {
          throw e;
        }
        step = 1;
      }
      scratch.release(mark);
    }
  }

  /** Passes any buffered rows to the consumer, even if they do not fill a row group. */
  void flush() {
    if (rows.size() > 0) {
      to.accept(rows);
      rows.clear();
    }
  }
}
