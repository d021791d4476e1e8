package io.hydrion.module.table.aggregate;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.encoding.OpenSegment;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.Input;
import io.hydrion.module.table.plan.AggregateCall;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Implements DISTINCT aggregates by passing each distinct value of a group to the inner accumulator
 * once. Values are stored with their groups, so that accumulators can be merged.
 */
final class DistinctAccumulator extends Accumulator {
  private static final int[] ONE_GROUP = new int[Scratch.ROWS];

  private final Accumulator inner;
  private final KeyTable seen;
  private final ColumnBuilder groups;
  private final ColumnBuilder values;
  private final Scratch scratch = new Scratch();

  DistinctAccumulator(AggregateCall call, Budget memory) {
    Expression argument = Objects.requireNonNull(call.argument());
    inner = of(AggregateCall.of(call.kind(), new Input(0, argument.type())), memory);
    seen = new KeyTable(List.of(Type.I64, argument.type()), memory);
    groups = new ColumnBuilder(Type.I64, memory);
    values = new ColumnBuilder(argument.type(), memory);
  }

  @Override
  public void add(List<Vector> arguments, int @Nullable [] of, int n, int known) {
    Vector all = arguments.getFirst();
    Scratch.Mark mark = scratch.mark();
    int[] groupOfEach = of == null ? ONE_GROUP : of;
    int[] numbers = scratch.ints();
    int sizeBefore = seen.size();
    seen.add(new Vector[] {Vector.ofInts(groupOfEach, n, scratch), all}, n, scratch, numbers);
    int[] fresh = scratch.ints();
    int count = KeyTable.selectNew(numbers, n, sizeBefore, fresh);
    int[] freshGroups = scratch.ints();
    Vector.gather(groupOfEach, fresh, count, freshGroups);
    groups.append(Vector.ofInts(freshGroups, count, scratch));
    Vector firsts = all.gather(fresh, count, false, scratch);
    values.append(firsts);
    inner.add(List.of(firsts), freshGroups, count, known);
    scratch.release(mark);
  }

  @Override
  public void merge(Accumulator other, int[] of, int known) {
    DistinctAccumulator more = (DistinctAccumulator) other;
    OpenSegment theirs = new OpenSegment(more.values.view(), 0);
    long[] theirGroups = more.groups.view().longs();
    Scratch batches = new Scratch();
    for (int start = 0; start < theirs.size(); start += Scratch.ROWS) {
      Scratch.Mark mark = batches.mark();
      int size = Math.min(Scratch.ROWS, theirs.size() - start);
      int[] rows = batches.ints();
      int[] mapped = batches.ints();
      int count = select(theirGroups, start, size, of, rows, mapped);
      if (count > 0) {
        Vector batch = theirs.read(start, size, batches).gather(rows, count, false, batches);
        add(List.of(batch), mapped, count, known);
      }
      batches.release(mark);
    }
  }

  /** Finds the values whose groups are merged, and the groups that they get. Returns the count. */
  private static int select(long[] theirGroups, int start, int n, int[] of, int[] rows, int[] to) {
    int count = 0;
    for (int i = 0; i < n; i++) {
      to[count] = of[(int) theirGroups[start + i]];
      rows[count] = i;
      count += to[count] >= 0 ? 1 : 0;
    }
    return count;
  }

  @Override
  public void finish(int known, ColumnBuilder to) {
    inner.finish(known, to);
  }

  @Override
  public void release() {
    inner.release();
    seen.release();
    groups.release();
    values.release();
  }
}
