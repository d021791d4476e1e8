package io.hydrion.module.table.format;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.Column;
import io.hydrion.module.table.RowGroup;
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

/** Makes row groups of a table from the typed columns of a file. */
final class RowAssembler implements AutoCloseable {
  /** Reads consecutive row ranges from one column of a file. */
  interface Values {
    void read(int start, int n, ColumnBuilder to);
  }

  private final Schema file;
  private final Budget memory;
  private final Consumer<Rows> to;
  private final Rows rows;
  private final int[] targets;
  private final int[] missing;
  private long rowsRead;

  RowAssembler(Schema file, Schema table, Budget memory, Consumer<Rows> to) {
    this.file = file;
    this.memory = memory.child();
    this.to = to;
    List<String> names = file.columns().stream().map(Column::name).toList();
    targets = names.stream().mapToInt(table::indexOf).toArray();
    missing = missing(table, names);
    rows = new Rows(table, this.memory);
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
      int n = Math.min(size - start, RowGroup.ROWS - rows.size());
      for (int i = 0; i < targets.length; i++) {
        read(i, readers.get(i), start, n);
      }
      for (int column : missing) {
        rows.appendDefault(column, n);
      }
      start += n;
      rowsRead += n;
      if (rows.size() == RowGroup.ROWS) {
        flush();
      }
    }
  }

  private void read(int i, Values values, int start, int n) {
    Type type = file.columns().get(i).type();
    ColumnBuilder target = rows.column(targets[i]);
    boolean isConverted = !type.equals(target.type()) && !values.equals(ArrowBatch.NULLS);
    ColumnBuilder read = isConverted ? new ColumnBuilder(type, memory) : target;
    int first = target.size();
    try {
      values.read(start, n, read);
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
    Vector added = target.view();
    if (!rows.schema().columns().get(targets[i]).nullable() && added.nulls() != null) {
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

  @Override
  public void close() {
    memory.releaseAll();
  }
}
