package io.hydrion.module.table.cpu;

import io.hydrion.module.table.aggregate.Accumulator;
import io.hydrion.module.table.aggregate.NumericSums;
import io.hydrion.module.table.aggregate.Variance;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Decimals;
import io.hydrion.module.table.data.Doubles;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.plan.AggregateCall;
import io.hydrion.module.table.plan.AggregateCall.Kind;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Computes an aggregate of each row's window frame. Aggregates whose parts can be combined use a
 * segment tree (Leis et al., VLDB 2015); the others are computed for each frame on its own.
 *
 * <p>Subtracting the rows that leave a frame would fail for MIN and MAX, and one large
 * floating-point number would spoil all later sums.
 */
final class FrameAggregates {
  /** Window frames are batched into one accumulator until they total this many rows. */
  private static final int ACCUMULATED_MIN = 1 << 16;

  private final AggregateCall call;
  private final List<Vector> arguments;

  /** The values of the aggregate's first argument, or null for COUNT(*). */
  private final @Nullable Vector values;

  private final int[] starts;
  private final int[] ends;
  private final int size;
  private final Query query;

  /**
   * Prepares a window aggregate.
   *
   * @param arguments a vector for each of {@link AggregateCall#arguments}
   * @param starts the first row of each row's frame
   * @param ends the exclusive end of each row's frame
   */
  FrameAggregates(
      AggregateCall call, List<Vector> arguments, int[] starts, int[] ends, Query query) {
    this.call = call;
    this.arguments = arguments;
    values = arguments.isEmpty() ? null : arguments.getFirst();
    this.starts = starts;
    this.ends = ends;
    this.query = query;
    size = starts.length;
  }

  /**
   * Computes the window aggregate for every row.
   *
   * @param isMoving false if every frame begins at the start of its partition
   */
  Vector compute(boolean isMoving) {
    ColumnBuilder to = new ColumnBuilder(call.type(), query.budget());
    int nodes = isMoving ? size : 1;
    States states = call.distinct() ? null : states(nodes);
    if (states == null) {
      for (int row = 0; row < size; ) {
        row = accumulate(row, to);
      }
    } else {
      combine(states, nodes, to);
      states.release();
    }
    return to.view();
  }

  private @Nullable States states(int nodes) {
    return switch (call.kind()) {
      case COUNT, MIN, MAX -> new Totals(nodes);
      case SUM, AVG -> call.type().isNumeric() ? new ExactSums(nodes) : new Totals(nodes);
      case VAR_SAMP, VAR_POP -> call.type().isNumeric() ? new ExactSums(nodes) : new Moments(nodes);
      case SINGLE,
          PERCENTILE_CONT,
          PERCENTILE_DISC,
          MODE,
          STRING_AGG,
          ARG_MIN,
          ARG_MAX,
          COVAR_SAMP,
          COVAR_POP,
          CORR,
          REGR_SLOPE,
          REGR_INTERCEPT,
          REGR_R2 ->
          null;
    };
  }

  // ---- aggregating each window frame separately

  private boolean isRepeated(int row) {
    return starts[row] == starts[row - 1] && ends[row] == ends[row - 1];
  }

  /**
   * Aggregates the window frames of a batch of rows starting at {@code first}, and returns the
   * first unprocessed row.
   */
  private int accumulate(int first, ColumnBuilder to) {
    Accumulator accumulator = SortingAccumulator.of(call, query);
    Scratch scratch = new Scratch(query.budget());
    int[] rows = scratch.ints();
    int[] groups = scratch.ints();
    int n = 0;
    int known = 0;
    int end = first;
    for (long added = 0; end < size && (added < ACCUMULATED_MIN || isRepeated(end)); end++) {
      if (starts[end] < ends[end] && (end == first || !isRepeated(end))) {
        known++;
        added += ends[end] - starts[end];
        for (int row = starts[end]; row < ends[end]; row++) {
          rows[n] = row;
          groups[n++] = known - 1;
          if (n == Scratch.ROWS) {
            add(accumulator, rows, groups, n, scratch);
            n = 0;
          }
        }
      }
    }
    if (n > 0) {
      add(accumulator, rows, groups, n, scratch);
    }
    ColumnBuilder results = new ColumnBuilder(call.type(), query.budget());
    accumulator.finish(known, results);
    accumulator.release();
    Vector ofGroups = results.view();
    int group = -1;
    for (int row = first; row < end; row++) {
      if (starts[row] < ends[row]) {
        group += row == first || !isRepeated(row) ? 1 : 0;
        to.append(ofGroups, group, 1);
      } else {
        to.appendValue(call.kind() == Kind.COUNT ? (Object) 0L : null);
      }
    }
    results.release();
    return end;
  }

  private void add(Accumulator accumulator, int[] rows, int[] groups, int n, Scratch scratch) {
    query.check();
    Scratch.Mark mark = scratch.mark();
    accumulator.add(
        arguments.stream().map(all -> all.gather(rows, n, false, scratch)).toList(),
        groups,
        n,
        groups[n - 1] + 1);
    scratch.release(mark);
  }

  private Vector values() {
    return Objects.requireNonNull(values);
  }

  // ---- the segment tree

  /**
   * The partial aggregates of a segment tree. Node 0 accumulates the current window frame. Node i
   * combines nodes 2i and 2i + 1, and leaf {@code size + i} represents row i.
   */
  private interface States {
    void clearFrame();

    /** Adds a row's non-NULL value to a node's partial aggregate. */
    void add(int node, int row);

    void merge(int node, int other);

    void finishFrame(ColumnBuilder to);

    void release();
  }

  private void combine(States states, int nodes, ColumnBuilder to) {
    for (int node = nodes - 1; node > 0; node--) {
      include(states, node, 2L * node);
      include(states, node, 2L * node + 1);
    }
    Scratch work = new Scratch(query.budget(), 1, query::check);
    for (int row = 0; row < size; row++) {
      // If the window frame only extends the previous row's frame, keep the accumulated state and
      // add the new rows.
      boolean hasGrown = row > 0 && starts[row] == starts[row - 1] && ends[row] >= ends[row - 1];
      if (!hasGrown) {
        states.clearFrame();
      }
      long from = (long) size + (hasGrown ? ends[row - 1] : starts[row]);
      long end = (long) size + ends[row];
      work.spend(nodes > 1 ? Long.SIZE : 1 + end - from);
      while (from < end) {
        if (nodes == 1 || from % 2 == 1) {
          include(states, 0, from++);
        } else if (end % 2 == 1) {
          include(states, 0, --end);
        } else {
          from /= 2;
          end /= 2;
        }
      }
      states.finishFrame(to);
    }
  }

  private void include(States states, int node, long part) {
    if (part < size) {
      states.merge(node, (int) part);
    } else if (values == null || !values.isNull((int) (part - size))) {
      states.add(node, (int) (part - size));
    }
  }

  /** The segment tree states for COUNT, SUM, AVG, MIN and MAX. */
  private final class Totals implements States {
    private static final int NODE_BYTES = 16;

    private final Type type = values == null ? Type.I64 : values.type();
    private final boolean isSum = call.kind() == Kind.SUM || call.kind() == Kind.AVG;
    private final int[] counts;

    /**
     * The value per tree node: an integer sum, the bits of a double sum, or the row index of the
     * minimum or maximum.
     */
    private final long[] totals;

    /**
     * The overflow carries of each partial sum, tracked so that only a whole frame's final sum can
     * be out of range.
     */
    private final int[] carries;

    Totals(int nodes) {
      query.budget().reserve((long) NODE_BYTES * nodes);
      counts = new int[nodes];
      totals = new long[nodes];
      carries = new int[nodes];
    }

    @Override
    public void clearFrame() {
      counts[0] = 0;
      totals[0] = 0;
      carries[0] = 0;
    }

    @Override
    public void add(int node, int row) {
      long total = row;
      if (isSum) {
        total =
            type.isFloat()
                ? Double.doubleToRawLongBits(values().doubles()[row])
                : values().longs()[row];
      }
      include(node, 1, total);
    }

    @Override
    public void merge(int node, int other) {
      if (counts[other] > 0) {
        carries[node] += carries[other];
        include(node, counts[other], totals[other]);
      }
    }

    private void include(int node, int count, long total) {
      long old = totals[node];
      if (counts[node] == 0 || call.kind() == Kind.COUNT) {
        totals[node] = total;
      } else if (!isSum) {
        int order = values().compare((int) total, values(), (int) old);
        totals[node] = (call.kind() == Kind.MAX ? order > 0 : order < 0) ? total : old;
      } else if (type.isFloat()) {
        double x = Double.longBitsToDouble(old);
        double y = Double.longBitsToDouble(total);
        totals[node] = Double.doubleToRawLongBits(Doubles.checked(x + y, x, y));
      } else {
        long sum = old + total;
        carries[node] += ((old ^ sum) & (total ^ sum)) >= 0 ? 0 : sum < 0 ? 1 : -1;
        totals[node] = sum;
      }
      counts[node] += count;
    }

    @Override
    public void finishFrame(ColumnBuilder to) {
      if (call.kind() == Kind.COUNT) {
        to.append((long) counts[0]);
      } else if (counts[0] == 0) {
        to.appendNull();
      } else if (!isSum) {
        to.append(values(), (int) totals[0], 1);
      } else if (type.isFloat()) {
        to.append(Double.longBitsToDouble(totals[0]) / (call.kind() == Kind.AVG ? counts[0] : 1));
      } else if (call.kind() == Kind.AVG) {
        to.append((carries[0] * 0x1p64 + totals[0]) / counts[0] / Decimals.power(type.scale()));
      } else if (carries[0] == 0 && call.type().holds(totals[0])) {
        to.append(totals[0]);
      } else {
        throw SqlState.NUMERIC_VALUE_OUT_OF_RANGE.error(
            "the SUM of a frame is out of range for %s", call.type());
      }
    }

    @Override
    public void release() {
      query.budget().release((long) NODE_BYTES * counts.length);
    }
  }

  private final class Moments implements States {
    private final Variance nodes = new Variance(call.kind() == Kind.VAR_SAMP, query.budget());

    Moments(int count) {
      nodes.reserve(count);
    }

    @Override
    public void clearFrame() {
      nodes.clear(0);
    }

    @Override
    public void add(int node, int row) {
      nodes.add(node, values().doubles()[row]);
    }

    @Override
    public void merge(int node, int other) {
      nodes.merge(node, nodes, other);
    }

    @Override
    public void finishFrame(ColumnBuilder to) {
      nodes.finish(1, to);
    }

    @Override
    public void release() {
      nodes.release();
    }
  }

  private final class ExactSums implements States {
    private final NumericSums nodes = new NumericSums(call.kind(), query.budget());

    ExactSums(int count) {
      nodes.reserve(count);
    }

    @Override
    public void clearFrame() {
      nodes.clear(0);
    }

    @Override
    public void add(int node, int row) {
      nodes.add(node, values(), row);
    }

    @Override
    public void merge(int node, int other) {
      nodes.merge(node, nodes, other);
    }

    @Override
    public void finishFrame(ColumnBuilder to) {
      nodes.finish(1, to);
    }

    @Override
    public void release() {
      nodes.release();
    }
  }
}
