package io.hydrion.module.table.cpu;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.Column;
import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.TableSnapshot;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Comparison;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.expression.Batch;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.Compare;
import io.hydrion.module.table.expression.Expression.In;
import io.hydrion.module.table.expression.Expression.Input;
import io.hydrion.module.table.expression.Expression.Literal;
import io.hydrion.module.table.expression.Rewriter;
import io.hydrion.module.table.plan.Plan.Scan;
import java.util.ArrayList;
import java.util.List;

/**
 * Scans the row groups of a table snapshot, skipping those whose minimum and maximum rule out the
 * filter. If the filter asks for values of an indexed column, only the rows that the index returns
 * are read. An extra column after the table's own holds each row's number.
 */
final class ScanSource implements PipelineSource {
  /** Up to one row in this many, decoding single rows is faster than decoding their batch. */
  private static final int GATHERED_SHARE = 4;

  /** Row groups are divided until each thread has about this many morsels. */
  private static final int MORSELS_PER_THREAD = 4;

  private static final int MORSEL_ROWS_MIN = 4 * Scratch.ROWS;

  private final List<Column> columns;
  private final List<RowGroup> groups = new ArrayList<>();

  private final List<Morsel> morsels = new ArrayList<>();

  private record Morsel(RowGroup group, int from, int to) {}

  ScanSource(Scan scan, int threads) {
    TableSnapshot snapshot = snapshot(scan);
    columns = scan.schema().columns();
    for (RowGroup group : snapshot.groups()) {
      if (mayMatch(scan, group)) {
        groups.add(group);
      }
    }
    long share = threads == 1 ? RowGroup.ROWS : rows() / threads / MORSELS_PER_THREAD;
    for (RowGroup group : groups) {
      // A group of a few live rows, as from an index, is not worth a second thread.
      int parts = (int) Math.max(1, group.live() / Math.max(MORSEL_ROWS_MIN, share));
      int step = Math.ceilDiv(group.size(), parts * Scratch.ROWS) * Scratch.ROWS;
      for (int from = 0; from < group.size(); from += step) {
        morsels.add(new Morsel(group, from, Math.min(group.size(), from + step)));
      }
    }
  }

  private static TableSnapshot snapshot(Scan scan) {
    for (Expression term : Rewriter.terms(scan.filter())) {
      List<Literal> wanted = List.of();
      Expression value = term;
      if (term instanceof Compare c
          && c.comparison() == Comparison.EQUAL
          && c.right() instanceof Literal one) {
        wanted = List.of(one);
        value = c.left();
      } else if (term instanceof In in) {
        wanted = in.list();
        value = in.value();
      }
      if (value instanceof Input input && !wanted.isEmpty()) {
        ColumnBuilder values = new ColumnBuilder(input.type(), Budget.NONE);
        wanted.forEach(one -> values.appendValue(one.value()));
        Column column = scan.schema().columns().get(input.column());
        TableSnapshot found = scan.table().find(column, values.view());
        if (found != null) {
          return found;
        }
      }
    }
    return scan.table().snapshot();
  }

  static boolean mayMatch(Scan scan, RowGroup group) {
    List<Column> columns = scan.schema().columns();
    for (Expression term : Rewriter.terms(scan.filter())) {
      if (term instanceof Compare c
          && c.left() instanceof Input input
          && c.right() instanceof Literal literal
          && (literal.value() == null
              || !group.mayMatch(columns.get(input.column()), c.comparison(), literal.value()))) {
        return false;
      }
      if (term instanceof In in && in.value() instanceof Input input) {
        Column column = columns.get(input.column());
        if (in.list().stream()
            .noneMatch(
                one ->
                    one.value() != null && group.mayMatch(column, Comparison.EQUAL, one.value()))) {
          return false;
        }
      }
    }
    return true;
  }

  /** The number of rows to scan. */
  long rows() {
    long rows = 0;
    for (RowGroup group : groups) {
      rows += group.live();
    }
    return rows;
  }

  @Override
  public int morsels() {
    return morsels.size();
  }

  @Override
  public void run(int morsel, QueryWorker worker, Stage to) {
    Morsel part = morsels.get(morsel);
    RowGroup group = part.group;
    if (worker.query.batchRows() < Scratch.ROWS) {
      runFew(group, worker, to);
      return;
    }
    for (int from = part.from; from < part.to; from += Scratch.ROWS) {
      worker.query.check();
      Scratch.Mark mark = worker.scratch.mark();
      int start = from;
      int n = Math.min(Scratch.ROWS, group.size() - from);
      Batch all =
          new Batch(n, columns.size() + 1, worker.scratch) {
            @Override
            protected Vector load(int column) {
              Column read = column == columns.size() ? Column.ROW_NUMBER : columns.get(column);
              return group.read(read, start, n, scratch());
            }

            @Override
            protected Vector load(int column, int[] rows, int count) {
              return count > n / GATHERED_SHARE || column == columns.size()
                  ? super.load(column, rows, count)
                  : group.gather(columns.get(column), start, rows, count, scratch());
            }
          };
      if (group.live() == group.size()) {
        to.accept(all);
      } else {
        int[] rows = worker.scratch.ints();
        int live = group.live(from, n, rows);
        if (live > 0) {
          to.accept(all.select(rows, live));
        }
      }
      worker.scratch.release(mark);
    }
  }

  /** Reads rows individually instead of reading the batches that contain them. */
  private void runFew(RowGroup group, QueryWorker worker, Stage to) {
    int[] rows = new int[group.live()];
    int[] live = worker.scratch.ints();
    int found = 0;
    for (int from = 0; from < group.size(); from += Scratch.ROWS) {
      int n = group.live(from, Math.min(Scratch.ROWS, group.size() - from), live);
      for (int i = 0; i < n; i++) {
        rows[found++] = from + live[i];
      }
    }
    Scratch whole = new Scratch(worker.query.budget());
    to.accept(
        new Batch(found, columns.size(), worker.scratch) {
          @Override
          protected Vector load(int column) {
            Column read = columns.get(column);
            ColumnBuilder values = new ColumnBuilder(read.type(), worker.query.budget());
            for (int row : rows) {
              group.copy(read, row, whole, values);
            }
            return values.view();
          }
        });
  }
}
