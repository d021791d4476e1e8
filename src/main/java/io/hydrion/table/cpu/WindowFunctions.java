package io.hydrion.table.cpu;

import io.hydrion.table.aggregate.Accumulator;
import io.hydrion.table.data.ColumnBuilder;
import io.hydrion.table.data.Doubles;
import io.hydrion.table.data.Scratch;
import io.hydrion.table.data.TableException;
import io.hydrion.table.data.Type;
import io.hydrion.table.data.Vector;
import io.hydrion.table.encoding.OpenSegment;
import io.hydrion.table.plan.AggregateCall;
import io.hydrion.table.plan.Plan.Window;
import io.hydrion.table.plan.WindowCall;
import io.hydrion.table.plan.WindowCall.Frame;
import io.hydrion.table.plan.WindowCall.Neighbour;
import io.hydrion.table.plan.WindowCall.Rank;
import io.hydrion.table.plan.WindowCall.Running;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** Computes window functions over in-memory rows sorted by partition and then by order keys. */
final class WindowFunctions {
  /*
   * Rows that a frame can't tell apart are one group. An aggregate is computed for each group, as
   * for any other grouping; then each group accumulates those before it in its partition.
   */
  private final Window window;
  private final Query query;
  private final int size;

  /** The columns of the input, the arguments of the calls, the partition keys, the order keys. */
  private final Vector[] columns;

  /** For each row, the number of its partition and of its peer group. */
  private final int[] partitions;

  private final int[] peers;

  WindowFunctions(Window window, DataChunk rows, Query query) {
    this.window = window;
    this.query = query;
    size = rows.size();
    columns = rows.vectors();
    query.memory().take(8L * size);
    int keys = columns.length - window.order().size();
    partitions = number(keys - window.partition().size(), keys, new int[size]);
    peers = number(keys, columns.length, partitions);
  }

  /** Numbers the runs of rows that are equal in the given columns and in {@code within}. */
  private int[] number(int firstColumn, int endColumn, int[] within) {
    int[] numbers = new int[size];
    for (int row = 1; row < size; row++) {
      boolean isEqual = within[row] == within[row - 1];
      for (int i = firstColumn; i < endColumn && isEqual; i++) {
        isEqual = isEqual(columns[i], row - 1, row);
      }
      numbers[row] = numbers[row - 1] + (isEqual ? 0 : 1);
    }
    return numbers;
  }

  private static boolean isEqual(Vector values, int a, int b) {
    if (values.isNull(a) || values.isNull(b)) {
      return values.isNull(a) == values.isNull(b);
    }
    return switch (values.type().storage()) {
      case LONG -> values.longs()[a] == values.longs()[b];
      case DOUBLE -> Doubles.order(values.doubles()[a]) == Doubles.order(values.doubles()[b]);
      case BYTES -> values.pool().equal(values.entry(a), values.pool(), values.entry(b));
    };
  }

  /** The result columns. */
  Vector[] compute() {
    int width = window.input().fields().size();
    int argument = width;
    Vector[] all = Arrays.copyOf(columns, width + window.calls().size());
    for (WindowCall call : window.calls()) {
      query.check();
      all[width++] =
          switch (call) {
            case Rank rank -> rank(rank);
            case Neighbour row ->
                neighbour(columns[argument], row.distance(), columns[argument + 1]);
            case Running running ->
                aggregate(running, call.arguments().isEmpty() ? null : columns[argument]);
          };
      argument += call.arguments().size();
    }
    query.memory().free(8L * size);
    return all;
  }

  private ColumnBuilder column(Type type) {
    return new ColumnBuilder(type, query.memory());
  }

  private boolean isFirst(int row, int[] numbers) {
    return row == 0 || numbers[row] != numbers[row - 1];
  }

  private Vector rank(Rank rank) {
    ColumnBuilder to = column(Type.I64);
    int start = 0;
    int firstPeer = 0;
    for (int row = 0; row < size; row++) {
      start = isFirst(row, partitions) ? row : start;
      firstPeer = isFirst(row, peers) ? row : firstPeer;
      to.append(
          1L
              + switch (rank) {
                case ROW_NUMBER -> row - start;
                case RANK -> firstPeer - start;
                case DENSE_RANK -> peers[row] - peers[start];
              });
    }
    return to.view();
  }

  private Vector neighbour(Vector values, long distance, Vector otherwise) {
    ColumnBuilder to = column(values.type());
    for (int row = 0; row < size; row++) {
      long other = Math.abs(distance) >= size ? -1 : row + distance;
      boolean isThere = other >= 0 && other < size && partitions[(int) other] == partitions[row];
      to.append(isThere ? values : otherwise, isThere ? (int) other : row, 1);
    }
    return to.view();
  }

  private Vector aggregate(Running running, @Nullable Vector values) {
    boolean isWhole = running.frame() == Frame.PARTITION;
    int[] groups = isWhole ? partitions : peers;
    if (running.frame() == Frame.ROW) {
      groups = new int[size];
      Arrays.setAll(groups, row -> row);
    }
    Vector ofGroups = group(running.call(), values, groups);
    if (!isWhole) {
      boolean isBest =
          running.call().kind() == AggregateCall.Kind.MIN
              || running.call().kind() == AggregateCall.Kind.MAX;
      ofGroups =
          isBest
              ? best(ofGroups, groups, running.call().kind() == AggregateCall.Kind.MAX)
              : sum(ofGroups, groups);
    }
    ColumnBuilder to = column(running.type());
    for (int row = 0; row < size; row++) {
      to.append(ofGroups, groups[row], 1);
    }
    return to.view();
  }

  private Vector group(AggregateCall call, @Nullable Vector values, int[] groups) {
    Accumulator accumulator = Accumulator.of(call, query.memory());
    Scratch scratch = new Scratch(query.memory());
    int known = 0;
    for (int from = 0; from < size; from += Scratch.ROWS) {
      query.check();
      Scratch.Mark mark = scratch.mark();
      int n = Math.min(Scratch.ROWS, size - from);
      int[] part = scratch.ints();
      System.arraycopy(groups, from, part, 0, n);
      known = part[n - 1] + 1;
      accumulator.add(
          values == null ? null : new OpenSegment(values, 0).read(from, n, scratch),
          part,
          n,
          known);
      scratch.release(mark);
    }
    ColumnBuilder to = column(call.type());
    accumulator.finish(known, to);
    accumulator.release();
    return to.view();
  }

  /** The running minimum or maximum for each group within its partition. */
  private Vector best(Vector values, int[] groups, boolean isMax) {
    ColumnBuilder to = column(values.type());
    int best = 0;
    for (int row = 0; row < size; row++) {
      int group = groups[row];
      if (isFirst(row, groups)) {
        boolean isBetter =
            isFirst(row, partitions)
                || values.isNull(best)
                || (!values.isNull(group) && compare(values, group, best) > 0 == isMax);
        best = isBetter ? group : best;
        to.append(values, best, 1);
      }
    }
    return to.view();
  }

  private static int compare(Vector values, int a, int b) {
    return switch (values.type().storage()) {
      case LONG -> Long.compare(values.longs()[a], values.longs()[b]);
      case DOUBLE ->
          Long.compare(Doubles.order(values.doubles()[a]), Doubles.order(values.doubles()[b]));
      case BYTES -> values.pool().compare(values.entry(a), values.pool(), values.entry(b));
    };
  }

  /** The running sum for each group within its partition; NULL before the first value. */
  private Vector sum(Vector values, int[] groups) {
    Type type = values.type();
    ColumnBuilder to = column(type);
    boolean hasAny = false;
    long sum = 0;
    double real = 0;
    for (int row = 0; row < size; row++) {
      if (!isFirst(row, groups)) {
        continue;
      }
      if (isFirst(row, partitions)) {
        hasAny = false;
        sum = 0;
        real = 0;
      }
      int group = groups[row];
      if (!values.isNull(group)) {
        hasAny = true;
        if (type.isFloat()) {
          real += values.doubles()[group];
        } else {
          sum = add(sum, values.longs()[group], type);
        }
      }
      if (!hasAny) {
        to.appendNull();
      } else if (type.isFloat()) {
        to.append(real);
      } else {
        to.append(sum);
      }
    }
    return to.view();
  }

  private static long add(long a, long b, Type type) {
    long sum = a + b;
    if (((a ^ sum) & (b ^ sum)) < 0 || !type.holds(sum)) {
      throw TableException.value("a running SUM is out of range for %s", type);
    }
    return sum;
  }
}
