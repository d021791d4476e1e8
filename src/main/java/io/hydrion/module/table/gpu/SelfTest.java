package io.hydrion.module.table.gpu;

import static io.hydrion.module.table.expression.Expressions.and;
import static io.hydrion.module.table.expression.Expressions.call;
import static io.hydrion.module.table.expression.Expressions.cast;
import static io.hydrion.module.table.expression.Expressions.choose;
import static io.hydrion.module.table.expression.Expressions.compare;
import static io.hydrion.module.table.expression.Expressions.equal;
import static io.hydrion.module.table.expression.Expressions.isNull;
import static io.hydrion.module.table.expression.Expressions.literal;
import static io.hydrion.module.table.expression.Expressions.not;
import static io.hydrion.module.table.expression.Expressions.or;
import static io.hydrion.module.table.expression.Function.ABS;
import static io.hydrion.module.table.expression.Function.ADD;
import static io.hydrion.module.table.expression.Function.CEIL;
import static io.hydrion.module.table.expression.Function.DIVIDE;
import static io.hydrion.module.table.expression.Function.FLOOR;
import static io.hydrion.module.table.expression.Function.LENGTH;
import static io.hydrion.module.table.expression.Function.LIKE;
import static io.hydrion.module.table.expression.Function.MODULO;
import static io.hydrion.module.table.expression.Function.MULTIPLY;
import static io.hydrion.module.table.expression.Function.NEGATE;
import static io.hydrion.module.table.expression.Function.QUOTIENT;
import static io.hydrion.module.table.expression.Function.ROUND_EVEN;
import static io.hydrion.module.table.expression.Function.SINGLE_ROW;
import static io.hydrion.module.table.expression.Function.SQRT;
import static io.hydrion.module.table.expression.Function.SUBSTRING;
import static io.hydrion.module.table.expression.Function.SUBTRACT;
import static io.hydrion.module.table.expression.Function.UPPER;
import static io.hydrion.module.table.expression.Function.WEEK;

import io.hydrion.memory.BudgetException;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.cpu.CpuEngine;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.cpu.Result;
import io.hydrion.module.table.data.Comparison;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.encoding.Longs;
import io.hydrion.module.table.encoding.Packer;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.Branch;
import io.hydrion.module.table.gpu.DeviceException.Kind;
import io.hydrion.module.table.plan.AggregateCall;
import io.hydrion.module.table.plan.Estimates;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.Plan.Aggregate;
import io.hydrion.module.table.plan.Plan.Filter;
import io.hydrion.module.table.plan.Plan.JoinKind;
import io.hydrion.module.table.plan.Plan.Project;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.module.table.plan.Plan.Sort;
import io.hydrion.module.table.plan.SortKey;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/**
 * Tests the GPU by comparing the results of each kind of kernel with the CPU's. The test data is
 * large enough for many thread blocks to take several tiles each, so that threads contend for the
 * same accumulators, slots and counters.
 */
public final class SelfTest {
  /** The launches are as large as for this many multiprocessors. More would need more rows. */
  private static final int PROCESSORS = 1;

  /** The sizes of the test table's row groups. Their last tiles are only partly filled. */
  private static final int[] GROUP_ROWS = {17_001, 16_003};

  private static final int ROWS = IntStream.of(GROUP_ROWS).sum();
  private static final int WORDS = 50;
  private static final String REPORT =
      "; please report this with the names of the GPU and its driver";

  /** The schema of the test table, whose columns together have every width. */
  private static final Schema SCHEMA =
      Schema.builder()
          .column("id", Type.I64)
          .nullable("few", Type.I64)
          .column("some", Type.I64)
          .column("many", Type.I64)
          .nullable("wide", Type.I64)
          .nullable("d", Type.F64)
          .column("f", Type.F32)
          .column("time", Type.TIMESTAMP)
          .nullable("word", Type.TEXT)
          .nullable("text", Type.TEXT)
          .build();

  private final Gpu gpu;
  private final Query query;
  private final Consumer<String> passed;
  private final Random random = new Random(1);

  private SelfTest(Gpu gpu, Query query, Consumer<String> passed) {
    this.gpu = gpu;
    this.query = query.with(query.budget().child());
    this.passed = passed;
  }

  /**
   * Tests this machine's first GPU, passing each line of the report to the consumer. Returns
   * whether the GPU is usable.
   */
  public static boolean check(Consumer<String> report) {
    try (Gpu gpu = Gpu.open(HostMemory.UNLIMITED)) {
      Device device = gpu.device;
      long freeMb = device.freeBytes() >> 20;
      report.accept(
          device.name() + ", " + device.processors() + " processors, " + freeMb + " MB free");
      run(gpu, Query.unlimited(), name -> report.accept("ok: " + name));
      report.accept("The GPU has passed its self-test.");
      return true;
    } catch (DeviceException e) {
      report.accept("No GPU can be used: " + e.getMessage());
      return false;
    }
  }

  /**
   * Runs the GPU self-test, and throws if it fails.
   *
   * @param passed receives the name of each check that passes
   * @throws NoMemoryException if the heap is full
   */
  static void run(Gpu gpu, Query query, Consumer<String> passed) throws DeviceException {
    gpu.limitProcessors(PROCESSORS);
    SelfTest test = new SelfTest(gpu, query, passed);
    Table table = test.table();
    query.budget().reserve(table.memoryBytes());
    test.checkAll(new Scan("t", table));
    gpu.limitProcessors(Integer.MAX_VALUE);
    gpu.columns.clear();
  }

  private void checkAll(Plan table) throws DeviceException {
    Plan some = below(table, "some", 12);
    check("one group, in registers", groups(table));
    check("groups in shared memory", groups(table, "few"));
    check("groups in a hash table", groups(below(table, "some", 60), "many"));
    check("groups with wide keys", groups(some, "text", "wide"));
    check("a variance, texts and distinct values", statistics(some));
    check("the first rows of a sort", new Plan.Limit(sort(table, "d"), 0, 10));
    check("a sort of texts", sort(some, "text"));
    check("a filter and a projection", projection(some));
    check("a join by dense keys", groups(join(table, "some"), "few"));
    check("a join by hashed keys", groups(join(table, "many"), "few"));
    check("bit packing", run -> packing(run, false));
    check("delta coding", run -> packing(run, true));
  }

  private void check(String name, Plan plan) throws DeviceException {
    check(name, run -> agrees(run, plan));
  }

  private void check(String name, SharedDevice.Task<Boolean> check) throws DeviceException {
    String failure;
    try (Execution run = new Execution(gpu, query)) {
      failure = check.run(run) ? "" : "the results differ from the CPU's" + REPORT;
    } catch (DeviceException e) {
      throw new DeviceException(e.kind(), failed(name, e.getMessage()));
    } catch (NoMemoryException | BudgetException e) {
      throw e;
    } catch (UnsupportedException | RuntimeException e) {
      failure = "the results make no sense: " + e + REPORT;
    } finally {
      query.budget().releaseAll();
    }
    if (!failure.isEmpty()) {
      throw new DeviceException(Kind.FAILURE, failed(name, failure));
    }
    passed.accept(name);
  }

  private static String failed(String name, String why) {
    return "the self-test has failed at " + name + ": " + why;
  }

  // ---- test data

  /**
   * Generates the test table. Its floating-point values are multiples of 0.25, so their sums are
   * exact in any order.
   */
  private Table table() {
    Table table = Table.empty(SCHEMA);
    long id = 0;
    for (int size : GROUP_ROWS) {
      Rows group = new Rows(SCHEMA, query.budget());
      for (; group.size() < size; id++) {
        group.add(
            id,
            id % 7 == 0 ? null : (Object) random.nextLong(3),
            random.nextLong(250),
            random.nextLong(ROWS / 4) * 10_007,
            id % 11 == 0 ? null : (Object) (random.nextLong() >> 12),
            id % 13 == 0 ? null : (Object) (random.nextInt(100_000) / 4.0),
            random.nextInt(100_000) / 4.0,
            random.nextLong() >> 12,
            id % 17 == 0 ? null : Bytes.utf8("w" + random.nextInt(WORDS)),
            id % 19 == 0 ? null : Bytes.utf8("tëxt " + random.nextInt(2 * ROWS)));
      }
      table = table.with(group);
      query.budget().releaseAll();
    }
    Table.Successor next = table.next();
    next.delete(new long[] {3, 64, ROWS - 1}, 3);
    return next.finish();
  }

  // ---- plans. They are not parsed, because SQL is an optional dependency.

  /** Together with the other checks, these expressions cover every instruction of kernels. */
  private static Plan projection(Plan input) {
    Expression few = input.column("few");
    Expression some = input.column("some");
    Expression wide = input.column("wide");
    Expression d = input.column("d");
    Expression f = input.column("f");
    Expression text = input.column("text");
    Expression condition =
        or(isNull(few), and(compare(Comparison.LESS, d, f), not(equal(some, literal(0)))));
    List<Expression> all = new ArrayList<>();
    all.add(call(SUBTRACT, call(MULTIPLY, input.column("id"), literal(3)), some));
    all.add(call(SUBTRACT, call(MULTIPLY, d, f), call(DIVIDE, some, call(ADD, d, literal(1)))));
    all.add(choose(List.of(new Branch(condition, wide)), input.column("many")));
    all.add(call(MODULO, call(ABS, call(NEGATE, wide)), call(ADD, few, literal(2))));
    all.add(call(QUOTIENT, wide, call(SUBTRACT, few, literal(7))));
    all.add(call(SINGLE_ROW, call(MODULO, few, literal(2))));
    all.add(call(ADD, call(ROUND_EVEN, call(ABS, call(NEGATE, d))), call(FLOOR, call(SQRT, f))));
    all.add(cast(call(CEIL, d), Type.I32));
    all.add(cast(cast(wide, Type.decimal(Type.MAX_PRECISION, 2)), Type.F64));
    all.add(cast(wide, Type.F32));
    all.add(call(WEEK, input.column("time")));
    all.add(call(UPPER, input.column("word")));
    all.add(call(LIKE, text, literal("t_x%12%")));
    all.add(call(SUBSTRING, text, literal(2), call(QUOTIENT, call(LENGTH, text), literal(2))));
    for (Comparison comparison : Comparison.values()) {
      all.add(compare(comparison, d, literal(9999.5)));
    }
    return new Project(input, all, unnamed(all.size()));
  }

  private static Plan below(Plan input, String column, long limit) {
    return new Filter(input, compare(Comparison.LESS, input.column(column), literal(limit)));
  }

  private static Plan select(Plan input, List<String> columns, List<String> names) {
    return new Project(input, columns.stream().<Expression>map(input::column).toList(), names);
  }

  /** Builds a join whose build side has several rows for some keys. */
  private static Plan join(Plan table, String key) {
    Plan right = select(below(table, "id", 1000), List.of(key, "f"), List.of("key", "f"));
    List<String> kept = List.of("few", key, "wide");
    Plan left = select(below(table, "some", 25), kept, kept);
    return Plan.Join.on(left, right, JoinKind.LEFT, List.of(key), List.of("key"));
  }

  private static Plan groups(Plan input, String... keys) {
    return aggregate(
        input,
        List.of(keys),
        AggregateCall.of(AggregateCall.Kind.AVG, input.column("f")),
        AggregateCall.of(AggregateCall.Kind.SUM, input.column("wide")),
        AggregateCall.of(AggregateCall.Kind.MAX, input.column("f")));
  }

  /** The variance is rounded, because the CPU computes it in another way. */
  private static Plan statistics(Plan input) {
    Plan groups =
        aggregate(
            input,
            List.of("word"),
            AggregateCall.of(AggregateCall.Kind.VAR_POP, input.column("d")),
            AggregateCall.of(AggregateCall.Kind.MIN, input.column("text")),
            new AggregateCall(AggregateCall.Kind.COUNT, input.column("some"), true));
    List<Expression> columns = groups.columns();
    columns.set(1, call(FLOOR, columns.get(1)));
    return new Project(groups, columns, unnamed(columns.size()));
  }

  private static Plan aggregate(Plan input, List<String> names, AggregateCall... calls) {
    List<Expression> keys = names.stream().<Expression>map(input::column).toList();
    return new Aggregate(input, keys, List.of(calls), unnamed(keys.size() + calls.length));
  }

  private static Plan sort(Plan input, String key) {
    Plan narrow = select(input, List.of(key, "id"), unnamed(2));
    return new Sort(narrow, narrow.columns().stream().map(SortKey::descending).toList());
  }

  private static List<String> unnamed(int columns) {
    return Collections.nCopies(columns, "");
  }

  // ---- checks

  private boolean agrees(Execution run, Plan plan) throws DeviceException, UnsupportedException {
    PlanCompiler.Host none =
        (rows, reason) -> {
          throw reason;
        };
    ResultRows compiled =
        PlanCompiler.compile(plan, none, new Estimates(), new DevicePlan(query.budget(), true));
    Plan actual = ResultTable.scan(new PlanRunner(run, compiled).execute(false));
    boolean isGrouped = plan.nodes().stream().anyMatch(Aggregate.class::isInstance);
    return areEqual(onCpu(actual, isGrouped), onCpu(plan, isGrouped));
  }

  private Result onCpu(Plan plan, boolean sorts) {
    List<SortKey> order = plan.columns().stream().map(SortKey::ascending).toList();
    return CpuEngine.execute(sorts ? new Sort(plan, order) : plan, query);
  }

  /** Checks that the CPU and the GPU can each unpack the integers that the other has packed. */
  private boolean packing(Execution run, boolean isDelta) throws DeviceException {
    query.budget().reserve(4L * Long.BYTES * ROWS);
    long[] values = random.longs(ROWS, 5, 1L << 37).toArray();
    Packing packing = new Packing(run, isDelta, 7);
    Longs ofCpu = Packer.CPU.pack(values.clone(), isDelta, 7);
    Longs ofGpu = packing.pack(values);
    return ofGpu.memoryBytes() == ofCpu.memoryBytes()
        && Arrays.equals(Packer.CPU.unpack(ofGpu, isDelta, 7), values)
        && Arrays.equals(packing.unpack(ofCpu), values);
  }

  private static boolean areEqual(Result actual, Result expected) {
    boolean areEqual = actual.rows() == expected.rows();
    for (long from = 0; areEqual && from < expected.rows(); from += Scratch.ROWS) {
      List<Vector> left = actual.slice(from, Scratch.ROWS).pages().getFirst().columns();
      List<Vector> right = expected.slice(from, Scratch.ROWS).pages().getFirst().columns();
      for (int i = 0; i < right.size(); i++) {
        for (int row = 0; row < right.get(i).size(); row++) {
          areEqual &= Objects.deepEquals(left.get(i).get(row), right.get(i).get(row));
        }
      }
    }
    return areEqual;
  }
}
