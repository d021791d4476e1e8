package io.hydrion.module.table.cpu;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.aggregate.Accumulator;
import io.hydrion.module.table.aggregate.KeyHash;
import io.hydrion.module.table.aggregate.KeyTable;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.encoding.OpenSegment;
import io.hydrion.module.table.expression.Batch;
import io.hydrion.module.table.expression.Evaluator;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.plan.AggregateCall;
import io.hydrion.module.table.plan.Field;
import io.hydrion.module.table.plan.Plan.Aggregate;
import java.util.List;

/** The groups that one worker has found, with their aggregates. */
final class Groups implements Stage {
  private final Aggregate plan;
  private final QueryWorker worker;
  private final Evaluator[] keys;
  private final Evaluator[][] arguments;
  private final Accumulator[] accumulators;
  private final KeyTable table;
  private final List<ColumnBuilder> keyValues;

  Groups(Aggregate plan, QueryWorker worker) {
    this.plan = plan;
    this.worker = worker;
    Budget memory = worker.query.budget();
    keys = plan.keys().stream().map(Evaluator::of).toArray(Evaluator[]::new);
    arguments = new Evaluator[plan.calls().size()][];
    accumulators = new Accumulator[arguments.length];
    for (int i = 0; i < arguments.length; i++) {
      AggregateCall call = plan.calls().get(i);
      arguments[i] = Accumulator.inputs(call).stream().map(Evaluator::of).toArray(Evaluator[]::new);
      accumulators[i] = SortingAccumulator.of(call, worker.query);
    }
    List<Type> types = plan.keys().stream().map(Expression::type).toList();
    table = new KeyTable(types.isEmpty() ? List.of(Type.I64) : types, memory);
    keyValues = types.stream().map(type -> new ColumnBuilder(type, memory)).toList();
  }

  /** The number of groups. The single group of a global aggregate exists even without rows. */
  int size() {
    return keys.length == 0 ? 1 : table.size();
  }

  @Override
  public void accept(Batch batch) {
    Scratch scratch = batch.scratch();
    int[] groups = keys.length == 0 ? null : number(evaluate(keys, batch), batch.size(), scratch);
    for (int i = 0; i < accumulators.length; i++) {
      accumulators[i].add(List.of(evaluate(arguments[i], batch)), groups, batch.size(), size());
    }
  }

  private static Vector[] evaluate(Evaluator[] all, Batch batch) {
    Vector[] values = new Vector[all.length];
    for (int i = 0; i < all.length; i++) {
      values[i] = all[i].evaluate(batch);
    }
    return values;
  }

  /** Returns the group ID for each row's key, and stores the keys of new groups. */
  private int[] number(Vector[] values, int n, Scratch scratch) {
    int[] groups = scratch.ints();
    int next = table.size();
    table.add(values, n, scratch, groups);
    if (table.size() > next) {
      int[] fresh = scratch.ints();
      int count = KeyTable.selectNew(groups, n, next, fresh);
      for (int i = 0; i < values.length; i++) {
        keyValues.get(i).append(values[i].gather(fresh, count, false, scratch));
      }
    }
    return groups;
  }

  /**
   * Merges in those groups of another worker whose keys fall in the given partition. Several
   * threads may read the other worker's groups concurrently.
   */
  void merge(Groups other, int part, int parts) {
    Scratch scratch = worker.scratch;
    Budget memory = worker.query.budget();
    int size = other.size();
    memory.reserve(4L * size);
    // Maps the other worker's group IDs to this worker's. Without GROUP BY keys, there is only
    // group 0.
    int[] groups = new int[size];
    List<OpenSegment> theirs =
        other.keyValues.stream().map(column -> new OpenSegment(column.view(), 0)).toList();
    for (int from = 0; from < size && keys.length > 0; from += Scratch.ROWS) {
      worker.query.check();
      Scratch.Mark mark = scratch.mark();
      int n = Math.min(Scratch.ROWS, size - from);
      Vector[] values = new Vector[keys.length];
      for (int i = 0; i < values.length; i++) {
        values[i] = theirs.get(i).read(from, n, scratch);
      }
      Batch all = Batch.of(n, values, scratch);
      int[] rows = scratch.ints();
      int count = KeyHash.select(values, n, part, parts, rows);
      Batch own = all.select(rows, count);
      for (int i = 0; i < values.length; i++) {
        values[i] = own.column(i);
      }
      int[] numbers = number(values, count, scratch);
      System.arraycopy(all.spread(rows, numbers, count), 0, groups, from, n);
      scratch.release(mark);
    }
    for (int i = 0; i < accumulators.length; i++) {
      accumulators[i].merge(other.accumulators[i], groups, size());
    }
    memory.release(4L * size);
  }

  /** Returns the aggregation's rows. This object must not be used afterwards. */
  ChunkSource finish() {
    List<Field> fields = plan.fields();
    Budget memory = worker.query.budget();
    int size = size();
    Vector[] columns = new Vector[fields.size()];
    for (int i = 0; i < keys.length; i++) {
      columns[i] = keyValues.get(i).view();
    }
    table.release();
    for (int i = 0; i < accumulators.length; i++) {
      ColumnBuilder results = new ColumnBuilder(fields.get(keys.length + i).type(), memory);
      results.reserve(size);
      accumulators[i].finish(size, results);
      accumulators[i].release();
      columns[keys.length + i] = results.view();
    }
    return new ChunkSource(columns, size);
  }

  void release() {
    table.release();
    keyValues.forEach(ColumnBuilder::release);
    for (Accumulator accumulator : accumulators) {
      accumulator.release();
    }
  }
}
