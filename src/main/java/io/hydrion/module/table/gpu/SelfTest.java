package io.hydrion.module.table.gpu;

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
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.encoding.Longs;
import io.hydrion.module.table.encoding.Packer;
import io.hydrion.module.table.expression.Expression;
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
import io.hydrion.module.table.sql.ExpressionParser;
import io.hydrion.util.Bytes;
import io.hydrion.util.time.Clock;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.function.Consumer;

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
  private static final int PROCESSORS_MAX = 8;

  private static final int TILES_PER_BLOCK = 2;
  private static final int WORDS = 50;

  /** The schema of the test table, whose columns together cover every encoding. */
  private static final Schema SCHEMA =
      Schema.builder()
          .column("id", Type.I64)
          .nullable("few", Type.I64)
          .column("several", Type.I64)
          .column("many", Type.I64)
          .column("medium", Type.I64)
          .nullable("wide", Type.I64)
          .column("run", Type.I64)
          .column("sparse", Type.I64)
          .nullable("d", Type.F64)
          .column("f", Type.F32)
          .nullable("word", Type.TEXT)
          .build();

  /**
   * The test expressions. Together with the grouping and join tests, they cover every kernel
   * operation.
   */
  private static final String[] EXPRESSIONS = {
    "id * 3 - run + medium",
    "d * 2 + f - several * d / 7",
    "CASE WHEN few IS NULL OR (d <= f AND NOT sparse = 0) THEN wide ELSE many END",
    "UPPER(word)"
  };

  private interface Check {
    boolean passes() throws DeviceException, UnsupportedException;
  }

  private final Device device;
  private final DeviceMemory memory;
  private final Budget heap;
  private final Query query;
  private final Consumer<String> passed;
  private final int rows;
  private final Random random = new Random(1);

  private SelfTest(Device device, Budget heap, Consumer<String> passed) throws DeviceException {
    this.device = device;
    this.heap = heap;
    this.passed = passed;
    memory = new DeviceMemory(device);
    query = new Query(Runnable::run, 1, heap.child(), Clock.system());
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
    try {
      test.checkAll();
    } finally {
      device.limitProcessors(Integer.MAX_VALUE);
      test.memory.clear();
    }
  }

  private void checkAll() throws DeviceException {
    Plan table = new Scan("t", table());
    check("few groups, combined in warps", () -> groups(table, "few"));
    check("groups in shared memory", () -> groups(table, "several"));
    check("groups in a hash table", () -> groups(table, "many"));
    check("a sort", () -> sort(filter(table, "word LIKE '%1%' OR several < 200")));
    check("a filter and a projection", () -> projection(filter(table, "several > 50")));
    check("a join with several matches", () -> groups(join(table), "few"));
    check("bit packing", () -> packing(false));
    check("delta coding", () -> packing(true));
  }

  private void check(String name, Check check) throws DeviceException {
    String failure;
    try {
      failure = check.passes() ? "" : "the results differ from the CPU's";
      memory.endQuery();
    } catch (DeviceException e) {
      throw new DeviceException(e.kind(), failed(name, e.getMessage()));
    } catch (NoMemoryException | BudgetException e) {
      throw e;
    } catch (UnsupportedException | RuntimeException e) {
      failure = "the results make no sense: " + e;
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

  private static Expression parse(Plan input, String text) {
    return ExpressionParser.parse(text, input::column);
  }

  private static Plan filter(Plan input, String condition) {
    return new Filter(input, parse(input, condition));
  }

  /** Builds the test join, whose build side has eight rows per key on average. */
  private static Plan join(Plan table) {
    Plan some = filter(table, "id < 2000");
    Plan right =
        new Project(some, List.of(some.column("several"), some.column("f")), List.of("key", "f"));
    List<String> kept = List.of("few", "several", "wide");
    Plan every = filter(table, "medium < 6000");
    Plan left = new Project(every, kept.stream().map(name -> parse(every, name)).toList(), kept);
    return Plan.Join.on(left, right, JoinKind.LEFT, List.of("several"), List.of("key"));
  }

  // ---- checks

  private Pipeline pipeline(Plan plan) throws UnsupportedException {
    return Pipeline.of(plan, this::onCpu, query.budget());
  }

  private Result onCpu(Plan plan) {
    return CpuEngine.execute(plan, query);
  }

  private boolean groups(Plan input, String key) throws DeviceException, UnsupportedException {
    List<AggregateCall> calls =
        List.of(
            AggregateCall.count(),
            AggregateCall.of(AggregateCall.Kind.AVG, input.column("f")),
            AggregateCall.of(AggregateCall.Kind.SUM, input.column("wide")),
            AggregateCall.of(AggregateCall.Kind.MIN, input.column("wide")),
            AggregateCall.of(AggregateCall.Kind.MAX, input.column("f")));
    Aggregate plan = new Aggregate(input, List.of(input.column(key)), calls, unnamed(6));
    Plan groups =
        new Scan("groups", new Aggregation(plan, pipeline(input)).run(device, memory, query));
    List<SortKey> byKey = List.of(SortKey.ascending(plan.column(0)));
    return areEqual(onCpu(new Sort(groups, byKey)), onCpu(new Sort(plan, byKey)));
  }

  private boolean sort(Plan input) throws DeviceException, UnsupportedException {
    Plan narrow = new Project(input, List.of(input.column("few"), input.column("id")), unnamed(2));
    Sort plan =
        new Sort(
            narrow,
            List.of(SortKey.descending(narrow.column(0)), SortKey.descending(narrow.column(1))));
    SortedRows sorted = new SortedRows(plan, pipeline(narrow));
    int[] numbers = sorted.run(device, memory, 0, Long.MAX_VALUE, query);
    return areEqual(onCpu(sorted.fetch(numbers, query)), onCpu(plan));
  }

  private boolean projection(Plan input) throws DeviceException, UnsupportedException {
    List<Expression> columns = new ArrayList<>();
    for (String text : EXPRESSIONS) {
      columns.add(parse(input, text));
    }
    Plan plan = new Project(input, columns, unnamed(columns.size()));
    return areEqual(new Projection(plan, pipeline(plan)).run(device, memory, query), onCpu(plan));
  }

  /** Checks that the CPU and the GPU can each unpack the integers that the other has packed. */
  private boolean packing(boolean isDelta) throws DeviceException {
    query.budget().reserve(4L * Long.BYTES * rows);
    long[] values = random.longs(rows, 5, 1L << 37).toArray();
    Packing packing = new Packing(device, memory, isDelta, 7);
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
