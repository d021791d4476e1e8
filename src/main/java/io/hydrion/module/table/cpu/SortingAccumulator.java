package io.hydrion.module.table.cpu;

import io.hydrion.module.table.aggregate.Accumulator;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.StringPool;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.plan.AggregateCall;
import io.hydrion.module.table.plan.SortKey;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Percentiles, MODE and STRING_AGG, which keep all values, and sort them at the end. */
final class SortingAccumulator extends Accumulator {
  private final AggregateCall call;
  private final Query query;
  private final ColumnBuilder groups;

  /**
   * The column of aggregated values, none of which is NULL, followed by the columns of their ORDER
   * BY keys.
   */
  private final List<ColumnBuilder> columns = new ArrayList<>();

  private SortingAccumulator(AggregateCall call, Query query) {
    this.call = call;
    this.query = query;
    groups = new ColumnBuilder(Type.I64, query.budget());
    call.arguments().forEach(e -> columns.add(new ColumnBuilder(e.type(), query.budget())));
  }

  /**
   * Creates the appropriate accumulator for any aggregate call, whether or not it needs sorting.
   */
  static Accumulator of(AggregateCall call, Query query) {
    if (!call.kind().sorts()) {
      return Accumulator.of(call, query.budget());
    }
    return NumberPercentile.computes(call)
        ? new NumberPercentile(call, query)
        : new SortingAccumulator(call, query);
  }

  @Override
  public void add(List<Vector> arguments, int @Nullable [] of, int n, int known) {
    for (int row = 0; row < n; row++) {
      if (!arguments.getFirst().isNull(row)) {
        add(arguments, row, of == null ? 0 : of[row]);
      }
    }
  }

  private void add(List<Vector> arguments, int row, long group) {
    groups.append(group);
    for (int i = 0; i < columns.size(); i++) {
      columns.get(i).append(arguments.get(i), row, 1);
    }
  }

  @Override
  public void merge(Accumulator other, int[] of, int known) {
    SortingAccumulator more = (SortingAccumulator) other;
    List<Vector> theirs = more.columns.stream().map(ColumnBuilder::view).toList();
    long[] theirGroups = more.groups.view().longs();
    for (int row = 0; row < more.groups.size(); row++) {
      if (row % Scratch.ROWS == 0) {
        query.check();
      }
      int group = of[(int) theirGroups[row]];
      if (group >= 0) {
        add(theirs, row, group);
      }
    }
  }

  @Override
  public void finish(int known, ColumnBuilder to) {
    Vector values = columns.getFirst().view();
    long[] of = groups.view().longs();
    int[] rows = sort();
    int at = 0;
    for (int group = 0; group < known; group++) {
      if (group % Scratch.ROWS == 0) {
        query.check();
      }
      // Move this group's rows to the front of the array, dropping duplicates for DISTINCT.
      int n = 0;
      for (; at < rows.length && of[rows[at]] == group; at++) {
        if (n == 0 || !call.distinct() || values.compare(rows[at], values, rows[n - 1]) != 0) {
          rows[n++] = rows[at];
        }
      }
      if (n == 0) {
        to.appendNull();
      } else if (call.kind() == AggregateCall.Kind.STRING_AGG) {
        join(values, rows, n, to);
      } else if (call.kind() == AggregateCall.Kind.MODE) {
        to.append(values, mode(values, rows, n), 1);
      } else {
        NumberPercentile.Place place = NumberPercentile.Place.of(call, n);
        if (place.share() == 0) {
          to.append(values, rows[place.rank()], 1);
        } else {
          to.append(
              place.between(
                  values.doubles()[rows[place.rank()]], values.doubles()[rows[place.rank() + 1]]));
        }
      }
    }
    query.budget().release(4L * rows.length);
  }

  /**
   * Sorts the rows by group, and then by the aggregate's order. Without ORDER BY or DISTINCT,
   * STRING_AGG keeps its values in arrival order.
   */
  private int[] sort() {
    List<SortKey> by =
        new ArrayList<>(List.of(SortKey.ascending(new Expression.Input(0, Type.I64))));
    List<Vector> keys = new ArrayList<>(List.of(groups.view()));
    by.addAll(call.order());
    columns.stream().skip(1).forEach(column -> keys.add(column.view()));
    if (call.order().isEmpty()
        && (call.distinct() || call.kind() != AggregateCall.Kind.STRING_AGG)) {
      by.add(SortKey.ascending(call.required()));
      keys.add(columns.getFirst().view());
    }
    return RadixSorter.sort(keys.toArray(Vector[]::new), by, groups.size(), query);
  }

  private void join(Vector values, int[] rows, int n, ColumnBuilder to) {
    byte[] separator =
        (byte[]) Objects.requireNonNull(Objects.requireNonNull(call.parameter()).value());
    StringPool pool = values.pool();
    to.appendValue(new byte[0]);
    for (int i = 0; i < n; i++) {
      to.extendLast(separator, 0, i == 0 ? 0 : separator.length);
      to.extendLast(pool.bytes(), pool.start(rows[i]), pool.length(rows[i]));
    }
  }

  /**
   * Returns a row with the most frequent value among sorted rows. On a tie, the first such value
   * wins.
   */
  private static int mode(Vector values, int[] rows, int n) {
    int best = 0;
    int longest = 0;
    for (int start = 0, end = 0; start < n; start = end) {
      while (end < n && values.compare(rows[end], values, rows[start]) == 0) {
        end++;
      }
      if (end - start > longest) {
        longest = end - start;
        best = start;
      }
    }
    return rows[best];
  }

  @Override
  public void release() {
    groups.release();
    columns.forEach(ColumnBuilder::release);
  }
}
