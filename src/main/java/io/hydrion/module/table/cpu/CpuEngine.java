package io.hydrion.module.table.cpu;

import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.expression.Batch;
import io.hydrion.module.table.expression.Evaluator;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.Input;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.expression.Rewriter;
import io.hydrion.module.table.plan.Estimates;
import io.hydrion.module.table.plan.Field;
import io.hydrion.module.table.plan.Optimizer;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.Plan.Aggregate;
import io.hydrion.module.table.plan.Plan.Distinct;
import io.hydrion.module.table.plan.Plan.Filter;
import io.hydrion.module.table.plan.Plan.Join;
import io.hydrion.module.table.plan.Plan.Limit;
import io.hydrion.module.table.plan.Plan.Project;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.module.table.plan.Plan.Sort;
import io.hydrion.module.table.plan.Plan.Union;
import io.hydrion.module.table.plan.Plan.Window;
import io.hydrion.module.table.plan.RowOrder;
import io.hydrion.module.table.plan.SemiJoinReduction;
import io.hydrion.module.table.plan.SortKey;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** Executes query plans on the CPU. */
public final class CpuEngine {
  /** Fewer groups than this are merged by a single thread. */
  private static final int PARALLEL_MERGE_MIN = 1 << 14;

  /**
   * A query that reads at most this many rows runs directly on the calling thread, even if that
   * thread also serves other clients.
   */
  private static final int INLINE_ROWS_MAX = 256;

  /** Rows that will be concatenated are collected in pieces of at least this many. */
  private static final int PIECE_ROWS = 64;

  private final Query query;
  private final Estimates estimates = new Estimates();

  /** The rows of the small sides of the semi-join reductions that are running. */
  private final IdentityHashMap<Plan, DataChunk> smallSides = new IdentityHashMap<>();

  /** The rows of each shared subplan by its id, from its first use until its last. */
  private final Map<Object, DataChunk> sharedRows = new HashMap<>();

  private final Map<Object, Integer> usesLeft;
  private final Plan root;
  private final boolean keepsOrder;

  /** How many threads the scan of a small table should keep busy. */
  private final int scanThreads;

  private CpuEngine(Plan root, Query query) {
    this.root = root;
    usesLeft = Plan.Shared.uses(root);
    keepsOrder = RowOrder.matters(root);
    this.query = keepsOrder ? query.onOneThread() : query;
    // A query on small tables alone is short anyway, and on one thread its result is repeatable.
    boolean isLarge =
        this.query.threads() > 1
            && root.nodes().stream()
                .anyMatch(
                    node -> node instanceof Scan scan && scan.table().liveRows() > RowGroup.ROWS);
    scanThreads = isLarge ? query.threads() : 1;
  }

  /**
   * Optimises a plan and computes its rows. Each table is seen as it is when its scan begins.
   *
   * @throws io.hydrion.module.table.data.TableException if a value does not fit its type, a limit
   *     is exceeded, or a schema has changed
   */
  public static Result execute(Plan plan, Query query) {
    Speculation speculation = new Speculation(Optimizer.optimize(plan));
    return speculation.run(query, () -> executeAsIs(speculation.plan(), query));
  }

  static Result executeAsIs(Plan plan, Query query) {
    return new CpuEngine(plan, query).collect().result();
  }

  /**
   * Computes a plan's rows like {@link #execute}, but only if it reads so few table rows, as with
   * an index lookup, that it takes microseconds; otherwise returns null.
   */
  public static @Nullable Result executeFew(Plan plan, Query query) {
    Plan optimized = Optimizer.optimize(plan);
    Plan below = optimized;
    while (below.inputs().size() == 1) {
      below = below.inputs().getFirst();
    }
    if (!(below instanceof Scan scan) || rowsToScan(scan) > INLINE_ROWS_MAX) {
      return null;
    }
    query.limitBatches(INLINE_ROWS_MAX);
    return executeAsIs(optimized, query);
  }

  /** How many rows a scan reads, after an index or the bounds of row groups have ruled some out. */
  public static long rowsToScan(Scan scan) {
    return new ScanSource(scan, 1).rows();
  }

  /** Returns false if the bounds of a row group rule out a scan's filter. */
  public static boolean mayMatch(Scan scan, RowGroup group) {
    return ScanSource.mayMatch(scan, group);
  }

  private Collector collect() {
    Collector collector =
        new Collector(root.fields(), query.budget(), Long.MAX_VALUE, Scratch.ROWS);
    run(root, collector, () -> true);
    // A use never runs if it is below LIMIT 0 or a condition that is never true.
    sharedRows.values().forEach(DataChunk::release);
    return collector;
  }

  /** Executes a plan, and passes its rows to each worker thread's next pipeline stage. */
  private void run(Plan plan, Stage.Factory to, MorselScheduler.Demand demand) {
    DataChunk rows = smallSides.get(plan);
    if (rows != null) {
      MorselScheduler.run(query, new ChunkSource(rows.vectors(), rows.size()), to, demand);
      return;
    }
    switch (plan) {
      case Scan scan -> {
        PipelineSource source = new ScanSource(scan, scanThreads);
        MorselScheduler.run(
            query, source, worker -> filter(scan.filter(), to.create(worker)), demand);
      }
      case Plan.ForeignScan scan ->
          MorselScheduler.run(query, new ForeignSource(scan, demand), to, demand);
      case Filter filter when Rewriter.isNeverTrue(filter.condition()) -> {}
      case Filter filter ->
          run(filter.input(), worker -> filter(filter.condition(), to.create(worker)), demand);
      case Project project ->
          run(project.input(), worker -> project(project.expressions(), to.create(worker)), demand);
      case Join join -> join(join, to, demand);
      case Aggregate aggregate -> aggregate(aggregate, to, demand);
      case Distinct distinct -> {
        List<String> names = distinct.fields().stream().map(Field::name).toList();
        Plan input = distinct.input();
        run(new Aggregate(input, input.columns(), List.of(), names), to, demand);
      }
      case Plan.RandomColumn random -> {
        int width = random.input().fields().size();
        run(random.input(), worker -> appendRandom(width, to.create(worker)), demand);
      }
      case Plan.Shared shared -> shared(shared, to, demand);
      case Union union -> union.inputs().forEach(input -> run(input, to, demand));
      case Window window -> window(window, to, demand);
      case Sort sort -> sort(sort, 0, Long.MAX_VALUE, to, demand);
      case Limit limit when limit.count() == 0 -> {}
      case Limit limit when limit.input() instanceof Sort sort ->
          sort(sort, limit.offset(), limit.count(), to, demand);
      case Limit limit -> limit(limit, to, demand);
    }
  }

  static Stage filter(Expression condition, Stage next) {
    if (condition.equals(Expressions.TRUE)) {
      return next;
    }
    Evaluator evaluator = Evaluator.of(condition);
    return batch -> {
      int[] rows = batch.scratch().ints();
      int n = evaluator.select(batch, rows);
      if (n > 0) {
        next.accept(batch.select(rows, n));
      }
    };
  }

  static Stage project(List<Expression> expressions, Stage next) {
    Evaluator[] columns = expressions.stream().map(Evaluator::of).toArray(Evaluator[]::new);
    return batch ->
        next.accept(
            new Batch(batch.size(), columns.length, batch.scratch()) {
              @Override
              protected Vector load(int column) {
                return columns[column].evaluate(batch);
              }

              @Override
              protected Vector load(int column, int[] rows, int n) {
                return expressions.get(column) instanceof Input input
                    ? batch.gather(input.column(), rows, n)
                    : super.load(column, rows, n);
              }
            });
  }

  private void shared(Plan.Shared shared, Stage.Factory to, MorselScheduler.Demand demand) {
    DataChunk rows = sharedRows.get(shared.id());
    if (rows == null) {
      rows = materialize(shared.input(), () -> true);
      sharedRows.put(shared.id(), rows);
    }
    MorselScheduler.run(query, new ChunkSource(rows.vectors(), rows.size()), to, demand);
    int left = usesLeft.merge(shared.id(), -1, Integer::sum);
    assert left >= 0;
    if (left == 0) {
      sharedRows.remove(shared.id());
      rows.release();
    }
  }

  private Stage appendRandom(int width, Stage next) {
    RandomGenerator random = query.newRandom();
    return batch -> {
      double[] values = batch.scratch().doubles();
      for (int row = 0; row < batch.size(); row++) {
        values[row] = random.nextDouble();
      }
      next.accept(
          new Batch(batch.size(), width + 1, batch.scratch()) {
            @Override
            protected Vector load(int column) {
              return column < width
                  ? batch.column(column)
                  : Vector.ofDoubles(Type.F64, size(), values, null);
            }
          });
    };
  }

  private void join(Join join, Stage.Factory to, MorselScheduler.Demand demand) {
    SemiJoinReduction reduction =
        smallSides.containsKey(join.right()) ? null : SemiJoinReduction.of(join, estimates);
    if (reduction == null) {
      hashJoin(join, to, demand);
      return;
    }
    DataChunk rows = materialize(reduction.small(), MorselScheduler.Demand.UNORDERED);
    smallSides.put(reduction.small(), rows);
    hashJoin(reduction.join(), to, demand);
    smallSides.remove(reduction.small());
    rows.release();
  }

  private void hashJoin(Join join, Stage.Factory to, MorselScheduler.Demand demand) {
    boolean mayReorder = !keepsOrder && demand.equals(MorselScheduler.Demand.UNORDERED);
    if (mayReorder && SwappedJoin.isWorthwhile(join, estimates)) {
      Keyed left = withKeys(join.left(), join.leftKeys());
      BuildSide build = new BuildSide(materialize(left.plan, demand), left.keys, query);
      SwappedJoin swapped = new SwappedJoin(join, build, query, to);
      run(join.right(), swapped, demand);
      swapped.finish();
      return;
    }
    // A NULL join key matches nothing.
    List<Expression> known =
        join.rightKeys().stream().map(key -> Expressions.not(Expressions.isNull(key))).toList();
    Keyed right = withKeys(new Filter(join.right(), Expressions.and(known)), join.rightKeys());
    DataChunk all = materialize(right.plan, MorselScheduler.Demand.UNORDERED);
    if (mayReorder && PartitionedJoin.isWorthwhile(right.keys, all)) {
      PartitionedJoin partitioned =
          new PartitionedJoin(join, right.plan.fields(), right.keys.getFirst(), all, query, to);
      run(join.left(), partitioned, demand);
      partitioned.finish();
      return;
    }
    BuildSide build = new BuildSide(all, right.keys, query);
    run(join.left(), worker -> new Probe(join, build, query, to.create(worker)), demand);
    build.release();
  }

  /** The input of a join, with its keys among its columns. */
  private record Keyed(Plan plan, List<Input> keys) {}

  /** Appends those keys to a plan's columns that are none of them yet. */
  private static Keyed withKeys(Plan plan, List<Expression> keys) {
    List<Expression> columns = new ArrayList<>(plan.columns());
    List<Input> places = new ArrayList<>();
    for (Expression key : keys) {
      if (!columns.contains(key)) {
        columns.add(key);
      }
      places.add(new Input(columns.indexOf(key), key.type()));
    }
    return new Keyed(new Project(plan, columns, Collections.nCopies(columns.size(), "")), places);
  }

  /** Runs a plan and collects all its rows in memory, in the order of their morsels. */
  private DataChunk materialize(Plan plan, MorselScheduler.Demand demand) {
    List<Field> fields = plan.fields();
    Collector collector = new Collector(fields, query.budget(), Long.MAX_VALUE, PIECE_ROWS);
    run(plan, collector, demand);
    return DataChunk.concat(collector.chunks(), fields, query.budget());
  }

  private void aggregate(Aggregate aggregate, Stage.Factory to, MorselScheduler.Demand demand) {
    ConcurrentLinkedQueue<Groups> all = new ConcurrentLinkedQueue<>();
    run(
        aggregate.input(),
        worker -> {
          Groups groups = new Groups(aggregate, worker);
          all.add(groups);
          return groups;
        },
        MorselScheduler.Demand.UNORDERED);
    if (all.isEmpty()) {
      all.add(new Groups(aggregate, new QueryWorker(query)));
    }
    for (ChunkSource rows :
        all.size() == 1 ? List.of(all.remove().finish()) : merge(aggregate, all)) {
      MorselScheduler.run(query, rows, to, demand);
    }
  }

  /** Merges the groups of all workers. Large sets are partitioned and merged in parallel. */
  private List<ChunkSource> merge(Aggregate aggregate, Collection<Groups> all) {
    long total = 0;
    for (Groups groups : all) {
      total += groups.size();
    }
    int parts = total < PARALLEL_MERGE_MIN ? 1 : query.threads();
    Groups[] merged = new Groups[parts];
    PipelineSource source =
        new PipelineSource() {
          @Override
          public int morsels() {
            return parts;
          }

          @Override
          public void run(int morsel, QueryWorker worker, Stage to) {
            merged[morsel] = new Groups(aggregate, worker);
            all.forEach(groups -> merged[morsel].merge(groups, morsel, parts));
          }
        };
    MorselScheduler.run(query, source, worker -> batch -> {}, () -> true);
    all.forEach(Groups::release);
    ChunkSource[] rows = new ChunkSource[parts];
    query.forEach(parts, part -> rows[part] = merged[part].finish());
    return List.of(rows);
  }

  /**
   * Materialized rows, with their sort keys as trailing columns, and the permutation that sorts
   * them.
   */
  private record Sorted(DataChunk rows, int[] order) {}

  /** Sorts the rows of a plan; null when there are none. */
  private @Nullable Sorted sort(Plan plan, List<SortKey> by, long wanted) {
    ConcurrentLinkedQueue<SortBuffer> all = new ConcurrentLinkedQueue<>();
    run(
        plan,
        worker -> {
          SortBuffer rows = new SortBuffer(plan.fields(), by, wanted, worker);
          all.add(rows);
          return rows;
        },
        MorselScheduler.Demand.UNORDERED);
    if (all.isEmpty()) {
      return null;
    }
    List<Field> fields = all.element().fields();
    DataChunk rows =
        DataChunk.concat(all.stream().map(SortBuffer::rows).toList(), fields, query.budget());
    return new Sorted(rows, SortBuffer.order(rows.vectors(), rows.size(), by, query));
  }

  private void sort(
      Sort sort, long offset, long count, Stage.Factory to, MorselScheduler.Demand demand) {
    long wanted = count > Long.MAX_VALUE - offset ? Long.MAX_VALUE : offset + count;
    Sorted sorted = sort(sort.input(), sort.keys(), wanted);
    if (sorted == null) {
      return;
    }
    DataChunk rows = sorted.rows;
    PipelineSource source =
        new OrderedSource(
            Arrays.copyOf(rows.vectors(), sort.fields().size()),
            sorted.order,
            (int) Math.min(offset, rows.size()),
            (int) Math.min(wanted, rows.size()));
    MorselScheduler.run(query, source, to, demand);
    query.budget().release(4L * sorted.order.length);
    rows.release();
  }

  private void window(Window window, Stage.Factory to, MorselScheduler.Demand demand) {
    Plan input = window.input();
    List<Expression> columns = new ArrayList<>(input.columns());
    window.calls().forEach(call -> columns.addAll(call.arguments()));
    List<SortKey> by = new ArrayList<>();
    window.partition().forEach(key -> by.add(SortKey.ascending(key)));
    by.addAll(window.order());
    List<String> names = Collections.nCopies(columns.size(), "");
    Sorted sorted = sort(new Project(input, columns, names), by, Long.MAX_VALUE);
    if (sorted == null) {
      return;
    }
    DataChunk rows = sorted.rows;
    rows.arrange(sorted.order, columns.size() + by.size(), query.budget());
    query.budget().release(4L * sorted.order.length);
    Vector[] all = new WindowFunctions(window, rows, query).compute();
    MorselScheduler.run(query, new ChunkSource(all, rows.size()), to, demand);
    rows.release();
  }

  private void limit(Limit limit, Stage.Factory to, MorselScheduler.Demand demand) {
    long offset = limit.offset();
    long wanted = limit.count() > Long.MAX_VALUE - offset ? Long.MAX_VALUE : offset + limit.count();
    Collector collector = new Collector(limit.fields(), query.budget(), wanted, PIECE_ROWS);
    run(limit.input(), collector, collector::needsMore);
    DataChunk rows = DataChunk.concat(collector.chunks(), limit.fields(), query.budget());
    int from = (int) Math.min(offset, rows.size());
    int end = (int) Math.min(wanted, rows.size());
    int[] order = new int[end];
    Arrays.setAll(order, i -> i);
    MorselScheduler.run(query, new OrderedSource(rows.vectors(), order, from, end), to, demand);
    rows.release();
  }
}
