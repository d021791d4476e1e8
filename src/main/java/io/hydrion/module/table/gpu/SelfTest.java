package io.hydrion.module.table.gpu;

import static io.hydrion.module.table.expression.Expressions.and;
import static io.hydrion.module.table.expression.Expressions.call;
import static io.hydrion.module.table.expression.Expressions.choose;
import static io.hydrion.module.table.expression.Expressions.compare;
import static io.hydrion.module.table.expression.Expressions.equal;
import static io.hydrion.module.table.expression.Expressions.isNull;
import static io.hydrion.module.table.expression.Expressions.literal;
import static io.hydrion.module.table.expression.Expressions.not;
import static io.hydrion.module.table.expression.Expressions.or;
import static io.hydrion.module.table.expression.Function.ABS;
import static io.hydrion.module.table.expression.Function.ADD;
import static io.hydrion.module.table.expression.Function.DIVIDE;
import static io.hydrion.module.table.expression.Function.MODULO;
import static io.hydrion.module.table.expression.Function.MULTIPLY;
import static io.hydrion.module.table.expression.Function.NEGATE;
import static io.hydrion.module.table.expression.Function.QUOTIENT;
import static io.hydrion.module.table.expression.Function.ROUND_EVEN;
import static io.hydrion.module.table.expression.Function.SUBTRACT;
import static io.hydrion.module.table.expression.Function.UPPER;

import io.hydrion.memory.Budget;
import io.hydrion.memory.BudgetException;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.cpu.CpuEngine;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.cpu.Result;
import io.hydrion.module.table.data.Comparison;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.encoding.Longs;
import io.hydrion.module.table.encoding.Packer;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.Branch;
import io.hydrion.module.table.gpu.DeviceException.Kind;
import io.hydrion.module.table.plan.AggregateCall;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.Plan.Aggregate;
import io.hydrion.module.table.plan.Plan.Filter;
import io.hydrion.module.table.plan.Plan.JoinKind;
import io.hydrion.module.table.plan.Plan.Project;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.module.table.plan.Plan.Sort;
import io.hydrion.module.table.plan.SortKey;
import io.hydrion.util.Bytes;
import io.hydrion.util.time.Clock;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/**
 * Tests the GPU by comparing each kernel's results with the CPU's. The test data is large enough
 * for many thread blocks to process several row batches each, so that threads contend for the same
 * accumulators, hash slots and counters.
 */
public final class SelfTest {
  /**
   * The maximum number of GPU multiprocessors that the self-test uses. Exercising more would take
   * more rows, time and heap.
   */
  private static final int PROCESSORS_MAX = 4;

  private static final int TILES_PER_BLOCK = 2;
  private static final int WORDS = 50;
  private static final String REPORT =
      "; please report this with the names of the GPU and its driver";

  /** The schema of the test table, whose columns together cover every encoding. */
  private static final Schema SCHEMA =
      Schema.builder()
          .column("id", Type.I64)
          .nullable("few", Type.I64)
          .column("some", Type.I64)
          .column("many", Type.I64)
          .column("medium", Type.I64)
          .nullable("wide", Type.I64)
          .column("run", Type.I64)
          .column("sparse", Type.I64)
          .nullable("d", Type.F64)
          .column("f", Type.F32)
          .nullable("word", Type.TEXT)
          .build();

  private final Launcher launcher;
  private final Budget heap;
  private final Query query;
  private final Consumer<String> passed;
  private final int rows;
  private final Random random = new Random(1);

  private SelfTest(Device device, Budget heap, Consumer<String> passed) {
    this.heap = heap;
    this.passed = passed;
    query = new Query(Runnable::run, 1, heap.child(), Clock.system());
    launcher = new Launcher(device, new DeviceMemory(device), query);
    // Subtract a few rows, so that the last batch is only partly filled.
    rows = TILES_PER_BLOCK * device.blocks(Integer.MAX_VALUE) * Scratch.ROWS - 77;
  }

  /**
   * Tests this machine's first GPU, passing each line of the report to the consumer. Returns
   * whether the GPU is usable.
   */
  public static boolean check(Consumer<String> report) {
    try (Device device = Driver.open()) {
      long freeMb = device.freeBytes() >> 20;
      report.accept(
          device.name() + ", " + device.processors() + " processors, " + freeMb + " MB free");
      run(device, Budget.NONE, name -> report.accept("ok: " + name));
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
   * @throws TableException if the heap is full
   */
  static void run(Device device, Budget heap, Consumer<String> passed) throws DeviceException {
    device.limitProcessors(PROCESSORS_MAX);
    SelfTest test = new SelfTest(device, heap, passed);
    try (DeviceMemory.Scope scope = test.launcher.memory()::clear) {
      test.checkAll();
    } finally {
      device.limitProcessors(Integer.MAX_VALUE);
    }
  }

  private void checkAll() throws DeviceException {
    Plan table = new Scan("t", table());
    check("one group, in registers", gpu -> groups(table, List.of()));
    check("groups in shared memory", gpu -> groups(table, List.of("few")));
    check("groups in an array", gpu -> groups(table, List.of("few", "some")));
    check("groups in a hash table", gpu -> groups(table, List.of("many")));
    check("a hash table that grows", gpu -> growth(table));
    check("a sort", gpu -> sort(below(table, "some", 25), Long.MAX_VALUE));
    check("the first rows of a sort", gpu -> sort(table, 10));
    check("a filter and a projection", gpu -> projection(below(table, "some", 50)));
    check("a join by dense keys", gpu -> groups(join(table, "some"), List.of("few")));
    check("a join by hashed keys", gpu -> groups(join(table, "many"), List.of("few")));
    check("bit packing", gpu -> packing(false));
    check("delta coding", gpu -> packing(true));
  }

  private void check(String name, Launcher.Task<Boolean> check) throws DeviceException {
    String failure;
    try {
      failure = launcher.run(check) ? "" : "the results differ from the CPU's" + REPORT;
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
    for (int first = 0; first < rows; first += RowGroup.ROWS) {
      Rows group = new Rows(SCHEMA, query.budget());
      for (long id = first; id < Math.min(rows, first + RowGroup.ROWS); id++) {
        group.add(
            id,
            id % 7 == 0 ? null : (Object) random.nextLong(5),
            random.nextLong(250),
            random.nextLong(rows / 4) * 10_007,
            random.nextLong(60_000),
            id % 11 == 0 ? null : (Object) (random.nextLong() >> 12),
            id / 1000,
            random.nextLong(WORDS) << 30,
            id % 13 == 0 ? null : (Object) (random.nextInt(100_000) / 4.0),
            random.nextInt(100_000) / 4.0,
            id % 17 == 0 ? null : Bytes.utf8("w" + random.nextInt(WORDS)));
      }
      table = table.with(group);
      query.budget().releaseAll();
    }
    heap.reserve(table.memoryBytes());
    Table.Successor next = table.next();
    next.delete(new long[] {3, 64, rows - 1}, 3);
    return next.finish();
  }

  /**
   * Returns the test expressions. Together with the grouping and join tests, they cover every
   * kernel operation. They are not parsed, because SQL is an optional dependency.
   */
  private static List<Expression> expressions(Plan input) {
    Expression few = input.column("few");
    Expression some = input.column("some");
    Expression wide = input.column("wide");
    Expression d = input.column("d");
    Expression f = input.column("f");
    Expression condition =
        or(
            isNull(few),
            and(compare(Comparison.LESS, d, f), not(equal(input.column("sparse"), literal(0)))));
    List<Expression> all = new ArrayList<>();
    all.add(call(SUBTRACT, call(MULTIPLY, input.column("id"), literal(3)), input.column("run")));
    all.add(call(SUBTRACT, call(MULTIPLY, d, f), call(DIVIDE, some, call(ADD, d, literal(1)))));
    all.add(choose(List.of(new Branch(condition, wide)), input.column("many")));
    all.add(call(UPPER, input.column("word")));
    all.add(call(MODULO, call(ABS, call(NEGATE, wide)), call(ADD, few, literal(2))));
    all.add(call(QUOTIENT, wide, call(SUBTRACT, few, literal(7))));
    all.add(call(ROUND_EVEN, call(ABS, call(NEGATE, d))));
    for (Comparison comparison : Comparison.values()) {
      all.add(compare(comparison, d, literal(9999.5)));
    }
    return all;
  }

  private static Plan below(Plan input, String column, long limit) {
    return new Filter(input, compare(Comparison.LESS, input.column(column), literal(limit)));
  }

  /** Builds the test join, whose build side has several rows for some keys. */
  private static Plan join(Plan table, String key) {
    Plan some = below(table, "id", 2000);
    Plan right =
        new Project(some, List.of(some.column(key), some.column("f")), List.of("key", "f"));
    List<String> kept = List.of("few", key, "wide");
    Plan every = below(table, "medium", 6000);
    Plan left = new Project(every, kept.stream().<Expression>map(every::column).toList(), kept);
    return Plan.Join.on(left, right, JoinKind.LEFT, List.of(key), List.of("key"));
  }

  // ---- checks

  private Pipeline pipeline(Plan plan) throws UnsupportedException {
    return new Pipeline(plan, this::onCpu, query.budget());
  }

  private Result onCpu(Plan plan) {
    return CpuEngine.execute(plan, query);
  }

  private boolean groups(Plan input, List<String> names)
      throws DeviceException, UnsupportedException {
    List<AggregateCall> calls =
        List.of(
            AggregateCall.count(),
            AggregateCall.of(AggregateCall.Kind.AVG, input.column("f")),
            AggregateCall.of(AggregateCall.Kind.SUM, input.column("wide")),
            AggregateCall.of(AggregateCall.Kind.MIN, input.column("wide")),
            AggregateCall.of(AggregateCall.Kind.MAX, input.column("f")));
    List<Expression> keys = names.stream().<Expression>map(input::column).toList();
    Aggregate plan = new Aggregate(input, keys, calls, unnamed(keys.size() + calls.size()));
    Plan groups = new Scan("groups", new Aggregation(plan, pipeline(input)).run(launcher));
    List<SortKey> order = plan.columns().stream().map(SortKey::ascending).toList();
    return areEqual(onCpu(new Sort(groups, order)), onCpu(new Sort(plan, order)));
  }

  /** Checks that a table keeps its groups when it grows, as it does between launches. */
  private boolean growth(Plan input) throws DeviceException, UnsupportedException {
    Pass pass = new Pass("claimKeys", pipeline(input));
    PtxCode code = pass.loop.body;
    PtxCode.Register key =
        pass.program.number(call(ADD, input.column("some"), literal(1))).register();
    code.emit("red.global.add.u64", PtxCode.at(GroupTable.claim(pass.kernel, code, key, 2), 8), 1);
    GroupTable table = new GroupTable(launcher, 2);
    table.reserve(Scratch.ROWS, pass.kernel);
    pass.run(launcher);
    table.reserve(2 * Scratch.ROWS, pass.kernel);
    Records groups = table.gather();
    long[] words = groups.download(launcher, 0, (int) groups.size());
    long counted = IntStream.range(0, words.length / 2).mapToLong(i -> words[2 * i + 1]).sum();
    return counted == pipeline(input).rows();
  }

  private boolean sort(Plan input, long count) throws DeviceException, UnsupportedException {
    Plan narrow = new Project(input, List.of(input.column("d"), input.column("id")), unnamed(2));
    Sort plan = new Sort(narrow, narrow.columns().stream().map(SortKey::descending).toList());
    SortedRows sorted = new SortedRows(plan, pipeline(narrow));
    // A missing bound would not change the rows, but every such query would sort its whole table.
    if (count < Long.MAX_VALUE && sorted.bound(launcher, count)[0] == -1) {
      return false;
    }
    int[] numbers = sorted.run(launcher, 0, count);
    return areEqual(onCpu(sorted.fetch(numbers, query)), onCpu(new Plan.Limit(plan, 0, count)));
  }

  private boolean projection(Plan input) throws DeviceException, UnsupportedException {
    List<Expression> columns = expressions(input);
    Plan plan = new Project(input, columns, unnamed(columns.size()));
    return areEqual(new Projection(plan, pipeline(plan)).run(launcher), onCpu(plan));
  }

  /** Checks that the CPU and the GPU can each unpack the integers that the other has packed. */
  private boolean packing(boolean isDelta) throws DeviceException, UnsupportedException {
    query.budget().reserve(4L * Long.BYTES * rows);
    long[] values = random.longs(rows, 5, 1L << 37).toArray();
    Packing packing = new Packing(launcher, isDelta, 7);
    Longs ofCpu = Packer.CPU.pack(values.clone(), isDelta, 7);
    return Arrays.equals(Packer.CPU.unpack(packing.pack(values), isDelta, 7), values)
        && Arrays.equals(packing.unpack(ofCpu), values);
  }

  private static List<String> unnamed(int columns) {
    return Collections.nCopies(columns, "");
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
