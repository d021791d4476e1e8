package io.hydrion.module.table.gpu;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.fail;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.hydrion.memory.Budget;
import io.hydrion.memory.BudgetException;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.Interpreter;
import io.hydrion.module.table.RandomPlans;
import io.hydrion.module.table.RandomTables;
import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.TableSnapshot;
import io.hydrion.module.table.TableTest;
import io.hydrion.module.table.cpu.CpuEngine;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.cpu.Result;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.format.TableLog;
import io.hydrion.module.table.gpu.GpuEngine.Choice;
import io.hydrion.module.table.plan.AggregateCall;
import io.hydrion.module.table.plan.AggregateCall.Kind;
import io.hydrion.module.table.plan.Explain;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.Plan.Aggregate;
import io.hydrion.module.table.plan.Plan.Filter;
import io.hydrion.module.table.plan.Plan.JoinKind;
import io.hydrion.module.table.plan.Plan.Limit;
import io.hydrion.module.table.plan.Plan.Project;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.module.table.plan.Plan.Sort;
import io.hydrion.module.table.plan.PlanTest;
import io.hydrion.module.table.plan.SortKey;
import io.hydrion.module.table.sql.ExpressionParser;
import io.hydrion.module.table.sql.Sql;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import io.hydrion.util.time.Clock;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.function.LongUnaryOperator;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that GPU kernels compute the same results as the reference interpreter. */
@Tag("gpu")
class GpuEngineTest {
  private final int runCount = TestEffort.times(6);
  private static final int PLANS = 25;

  private static GpuEngine engine;

  @BeforeAll
  static void start() {
    CudaDriver.install();
    engine = new GpuEngine(Clock.system());
  }

  @AfterAll
  static void stop() {
    if (engine != null) {
      engine.close();
    }
  }

  /** A fault that the interpreter finds must not pass for a query that the GPU refuses. */
  @AfterEach
  void checkDevice() {
    if (CudaDriver.isInterpreted()) {
      CudaDriver.set("memory", CudaDriver.MEMORY_BYTES);
      assertThat(engine.status().state())
          .as("%s; %s", engine.status().reason(), CudaDriver.finding())
          .isNotEqualTo(GpuStatus.State.FAILED);
    }
  }

  // ---- each GPU algorithm, with sizes around its limits

  private static final Schema NUMBERS =
      Schema.builder()
          .nullable("k", Type.I64)
          .nullable("x", Type.I64)
          .nullable("d", Type.F64)
          .column("id", Type.I64)
          .build();

  private static Table numbers(int rows, LongUnaryOperator key) {
    Random random = new Random(rows);
    Table table = Table.empty(NUMBERS);
    Rows all = new Rows(NUMBERS);
    for (long i = 0; i < rows; i++) {
      Object x = random.nextInt(7) == 0 ? null : (Object) (random.nextLong() >> 44);
      Object d = random.nextInt(7) == 0 ? null : (Object) (random.nextInt(1000) / 4.0);
      Object k = i % 11 == 5 ? null : (Object) key.applyAsLong(i);
      all.add(k, x, d, i);
    }
    table = table.with(all);
    return table;
  }

  private static Plan groups(Plan input, String... keys) {
    List<AggregateCall> calls = new ArrayList<>(List.of(AggregateCall.count()));
    for (AggregateCall.Kind kind : List.of(Kind.COUNT, Kind.SUM, Kind.MIN, Kind.MAX, Kind.AVG)) {
      calls.add(AggregateCall.of(kind, input.column("x")));
      calls.add(AggregateCall.of(kind, input.column("d")));
    }
    List<Expression> by = new ArrayList<>();
    List<String> names = new ArrayList<>();
    for (String key : keys) {
      by.add(input.column(key));
      names.add(key);
    }
    for (int i = 0; i < calls.size(); i++) {
      names.add("a" + i);
    }
    return new Aggregate(input, by, calls, names);
  }

  private static void assertSame(Plan plan) {
    Result expected = CpuEngine.execute(plan, Query.unlimited());
    Result actual = engine.execute(plan, Query.unlimited(), Choice.GPU);
    assertThat(actual.fields()).isEqualTo(expected.fields());
    assertThat(PlanTest.canonical(PlanTest.rows(actual)))
        .isEqualTo(PlanTest.canonical(PlanTest.rows(expected)));
  }

  /**
   * With 9 aggregate cells per group, 455 groups fit into the GPU's shared memory, including the
   * group for NULL.
   */
  @ParameterizedTest
  @ValueSource(ints = {1, 4, 5, 84, 85, 453, 454, 455, 4094, 4095, 4096})
  void groups(int groups) {
    assertSame(groups(new Scan("t", numbers(9000, i -> i % groups - 3)), "k"));
  }

  @Test
  void groups_withSkewedKeys() {
    assertSame(groups(new Scan("t", numbers(9000, i -> i % 100 == 0 ? i : 7)), "k"));
  }

  @Test
  void groups_withKeysThatAreHashed() {
    assertSame(groups(new Scan("t", numbers(9000, i -> i % 3000 * 1_000_003)), "k", "id"));
  }

  /** With little memory, there are many launches, between which the hash table grows. */
  @Test
  void groups_thatOutgrowTheirTable() {
    assumeTrue(CudaDriver.isInterpreted(), "the interpreter can have less memory");
    Plan plan = sql("SELECT k, COUNT(*) FROM t GROUP BY k", numbers(70_000, i -> i * 1_000_003));
    assertSame(pinned(1)); // lets the GPU's self-test run first
    CudaDriver.set("memory", 16 << 20);
    long launches = CudaDriver.count("launches");
    assertSame(plan);
    assertThat(CudaDriver.count("launches") - launches).isGreaterThan(5);
  }

  static Plan sql(String text, Table table) {
    return Sql.plan(text, List.of(new Scan("t", table)), List.of(), 0, new Budget());
  }

  /** Returns a table with each pair of some numbers at the limits of their types. */
  private static Table extremes() {
    Schema schema =
        Schema.builder()
            .column("id", Type.I64)
            .nullable("d", Type.F64)
            .nullable("e", Type.F64)
            .nullable("any", Type.I64)
            .nullable("n", Type.I64)
            .build();
    double infinity = Double.POSITIVE_INFINITY;
    Double[] doubles = {2.5, 0.0, 1.0, -1e300, null, Double.NaN, infinity, -infinity, 5e-324};
    Long[] longs = {Long.MIN_VALUE, Long.MAX_VALUE, 0L, null, -7L, 7L, 20L, -20L, 1L << 40};
    Rows rows = new Rows(schema);
    for (int i = 0; i < 81; i++) {
      rows.add((long) i, doubles[i % 9], doubles[i / 9], longs[i % 9], longs[2 + i % 7]);
    }
    return Table.empty(schema).with(rows);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "SELECT id FROM t ORDER BY d, id",
        "SELECT id FROM t ORDER BY d DESC NULLS LAST, e NULLS FIRST",
        "SELECT id FROM t ORDER BY \"any\" DESC, e * 2, id LIMIT 20 OFFSET 3",
        "SELECT d, COUNT(*), MIN(e), MAX(\"any\") FROM t GROUP BY d ORDER BY d",
        "SELECT COUNT(*), SUM(u.id) FROM t JOIN t u ON t.d = u.e",
        "SELECT id FROM t WHERE id % 7 = 0",
        "SELECT n % 7, n % -7, n % (2 * id - 81), \"any\" % 3, -n, ABS(n), -d, ABS(d) FROM t",
        "SELECT n / 7, n / -7, n / (2 * id - 81), n / NULLIF(id, 0), n * 0.5 % 0.3 FROM t",
        "SELECT id / 0.3, id * 0.1 / 0.1, id * 0.01 / (id + 0.5) + 1, ROUND(d), ROUND(-e) FROM t",
        "SELECT SUM(id / 4.0), AVG(id * 0.1), MAX(id / 7.0) FROM t WHERE id / 8.0 < 9.5",
        "SELECT CASE WHEN n <> 0 THEN id / n WHEN id = 0 THEN 0 ELSE 100 / id END FROM t",
        "SELECT CASE WHEN n = 0 THEN 0 WHEN id / n > 1 THEN 1 END FROM t",
        "SELECT n % 3, COUNT(*) FROM t GROUP BY 1 ORDER BY 1",
        "SELECT d < e, d = e, d > 1, d >= 1, d <> 1, d < 1, d <= 1, d = 1 FROM t"
      })
  void numbers_atTheLimitsOfTheirTypes(String text) {
    assertSameOrder(sql(text, extremes()));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "id % n",
        "id / n",
        "id / (d * 2)",
        "id / (n * 0.0001)",
        "CASE WHEN n > 0 THEN id / n END + id / n"
      })
  void divisionByZero_isLeftToTheCpu(String quotient) {
    String text = "SELECT MAX(" + quotient + ") FROM t";
    assertThatThrownBy(() -> engine.execute(sql(text, extremes()), Query.unlimited(), Choice.GPU))
        .hasMessage("DEVICE GPU: a division by zero");
    assertThatThrownBy(() -> CpuEngine.execute(sql(text, extremes()), Query.unlimited()))
        .hasMessage("division by zero");
    assertSame(sql(text + " WHERE n <> 0 AND d <> 0", extremes()));
  }

  /** Each row group has another encoding, and only some have NULLs. */
  @Test
  void columns_withSeveralEncodings() {
    long[] ranges = {1, 9, 200, 60_000, 1 << 19, 1 << 30, 1L << 35, 1L << 45};
    Random random = new Random(TestSeed.get());
    List<Table> parts = new ArrayList<>();
    for (long range : ranges) {
      Table part = numbers(3000, i -> range == 1 ? i / 300 : random.nextLong(range) - range / 3);
      parts.add(range == 9 ? numbers(5, i -> i << 30) : part);
    }
    Table table = withRowGroups(parts);
    assertSameOrder(sql("SELECT k, x, d FROM t WHERE x > 0", table));
    assertSameOrder(sql("SELECT k, x, d FROM t ORDER BY k, x, d LIMIT 10", table));
  }

  /** Returns a table with one row group for each part. Inserting small parts would merge them. */
  private static Table withRowGroups(List<Table> parts) {
    List<RowGroup> groups =
        parts.stream().map(part -> PlanTest.encoded(part).snapshot().groups().getFirst()).toList();
    Table table = Table.of(new TableSnapshot(NUMBERS, groups));
    assertThat(table.snapshot().groups()).hasSameSizeAs(parts);
    return table;
  }

  // ---- bounds on kernels, launches and memory

  @Test
  void kernels_haveNothingOfAQuerysText_andAreSharedBetweenItsConstants()
      throws UnsupportedException {
    List<String> texts = new ArrayList<>();
    for (String word : List.of("plain", "x; trap; //\n}")) {
      Schema schema = Schema.builder().column(word, Type.TEXT).column("n", Type.I64).build();
      Rows rows = new Rows(schema);
      rows.add(Bytes.utf8(word), 1L);
      Plan scan = new Scan(word, Table.empty(schema).with(rows));
      Expression condition =
          Expressions.and(
              Expressions.equal(scan.column(0), Expressions.literal(word)),
              Expressions.equal(scan.column(1), Expressions.literal(word.length())));
      Pipeline pipeline =
          new Pipeline(new Filter(scan, condition), plan -> fail("there is no join"), new Budget());
      texts.add(new Pass("test", pipeline).kernel.text());
    }
    assertThat(texts.getLast()).isEqualTo(texts.getFirst()).doesNotContain("trap");
    assertThatThrownBy(() -> new Kernel("test").start.emit("mov.b64", "trap"))
        .isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void kernels_areCompiledOnce_andOnlySoManyAreKept() throws DeviceException {
    assumeTrue(CudaDriver.isInterpreted(), "the interpreter counts");
    long modules = CudaDriver.count("modules");
    long compilations = CudaDriver.count("compilations");
    try (Device device = Driver.open()) {
      for (int i = 0; i < 2 * (Device.KERNELS_MAX + 5); i++) {
        Kernel kernel = new Kernel("test");
        kernel.start.b64("add.s64", kernel.constant(i), i / 2);
        device.launch(kernel, 1);
      }
      assertThat(CudaDriver.count("compilations") - compilations).isEqualTo(Device.KERNELS_MAX + 5);
      assertThat(CudaDriver.count("modules") - modules).isEqualTo(Device.KERNELS_MAX);
    }
    assertThat(CudaDriver.count("modules")).isEqualTo(modules);
  }

  @Test
  void kernels_thatWouldBeTooLong_areRefused() {
    String list = LongStream.range(0, 600).mapToObj(i -> "" + 3 * i).collect(joining(", "));
    Plan plan = count(new Scan("t", numbers(10, i -> i)), "x IN (" + list + ")");
    assertThat(engine.explain(plan, Query.unlimited(), Choice.GPU))
        .isEqualTo("CPU: more than 4000 instructions or 512 constants");
  }

  /** {@code .ci/nightly gpu} gives these kernels to ptxas: see {@link PtxCode#opaque}. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "SELECT id FROM t WHERE x NOT IN (1, 2, NULL)",
        "SELECT id FROM t WHERE NOT (x > x OR x = x)",
        "SELECT id FROM t WHERE x + x IS NULL AND x * x IS NOT NULL",
        "SELECT k, COUNT(*) FROM t WHERE x NOT IN (1, 2, NULL) GROUP BY k",
        "SELECT k, COUNT(x * x) FROM t WHERE x + x IS NULL GROUP BY k"
      })
  void conditions_thatNoRowCanMeet(String text) {
    assertSame(sql(text, numbers(300, i -> i % 7)));
  }

  /** As one expression, the first would have 2^40 parts, and the second would be 4,000 deep. */
  @Test
  void nestedProjections_thatWouldBeTooLargeTogether_areRefused() {
    for (String step : List.of("(k + k) % 7", "ABS(-".repeat(50) + "k" + ")".repeat(50))) {
      Plan plan = new Scan("t", numbers(10, i -> i));
      for (int i = 0; i < 40; i++) {
        plan = new Project(plan, List.of(ExpressionParser.parse(step, plan::column)), List.of("k"));
      }
      assertThat(engine.explain(plan, Query.unlimited(), Choice.GPU))
          .isEqualTo("CPU: nested expressions of more than 250 parts");
    }
  }

  /** Few rows have matches, but each row could have 1,000. So a launch has at most 33,554 rows. */
  @Test
  void query_isCancelledBetweenLaunches() {
    assumeTrue(CudaDriver.isInterpreted(), "the interpreter counts");
    Plan plan =
        groups(join(new Scan("t", numbers(100_000, i -> i)), JoinKind.INNER, "k", 1100, i -> 1));
    assertSame(pinned(1)); // lets the GPU's self-test run first
    long start = CudaDriver.count("launches");
    assertSame(plan);
    long before = CudaDriver.count("launches");
    assertThat(before - start).isEqualTo(4);
    Query query = Query.unlimited();
    query
        .budget()
        .setSupervisor(
            () -> {
              if (CudaDriver.count("launches") > before) {
                query.budget().cancel();
              }
            });
    assertThatThrownBy(() -> engine.execute(plan, query, Choice.GPU))
        .isInstanceOf(BudgetException.class);
    assertThat(CudaDriver.count("launches") - before).isOne();
    assertThat(CudaDriver.count("usedBytes")).isEqualTo(engine.status().columnBytes());
  }

  @Test
  void tableLargerThanTheDevice_isScannedInParts() {
    assumeTrue(CudaDriver.isInterpreted(), "the interpreter can have less memory");
    List<Table> groups = new ArrayList<>();
    for (int i = 0; i < 32; i++) {
      groups.add(numbers(10_000 + i, k -> k % 9 << 40));
    }
    Table.Successor parts = withRowGroups(groups).next();
    parts.pin(true);
    Table table = parts.finish();
    assertSame(pinned(1)); // lets the GPU's self-test run first
    CudaDriver.set("memory", table.memoryBytes() / 2);
    for (String text :
        List.of(
            "SELECT SUM(k), SUM(x), SUM(d), SUM(id) FROM t",
            "SELECT k, SUM(x), SUM(d), SUM(id) FROM t GROUP BY k ORDER BY k",
            "SELECT * FROM t WHERE x % 100 = 0",
            "SELECT * FROM t WHERE d + k > 0 ORDER BY x, id LIMIT 10")) {
      assertSameOrder(sql(text, table));
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2047, 2048, 2049, RowGroup.ROWS - 1, RowGroup.ROWS, RowGroup.ROWS + 1})
  void rows(int rows) {
    Plan scan = new Scan("t", numbers(rows, i -> i));
    assertSame(groups(new Filter(scan, ExpressionParser.parse("x > 0", scan::column))));
  }

  @Test
  void deletedRows_areLeftOut() {
    Table table = numbers(RowGroup.ROWS + 5000, i -> i % 10);
    Plan scan = new Scan("t", table);
    table = TableTest.change(table, ExpressionParser.parse("x < 100", scan::column), null);
    assertSame(groups(new Scan("t", table), "k"));
  }

  @ParameterizedTest
  @EnumSource(JoinKind.class)
  void joins(JoinKind kind) {
    Plan left = new Scan("t", numbers(5000, i -> i % 700));
    Plan right = new Scan("u", numbers(500, i -> i * 2));
    right =
        new Project(
            right, List.of(right.column("id"), right.column("x")), List.of("other", "value"));
    Plan join = Plan.Join.on(left, right, kind, List.of("k"), List.of("other"));
    assertSame(groups(join, "k"));
    if (kind == JoinKind.INNER || kind == JoinKind.LEFT) {
      List<AggregateCall> sum = List.of(AggregateCall.of(Kind.SUM, join.column("value")));
      assertSame(new Aggregate(join, List.of(), sum, List.of("s")));
    }
  }

  private static Plan join(Plan left, JoinKind kind, String key, int rows, LongUnaryOperator keys) {
    Plan all = new Scan("u", numbers(rows, keys));
    String name = "k" + left.fields().size();
    Plan right = new Project(all, List.of(all.column("k"), all.column("x")), List.of(name, "v"));
    return Plan.Join.on(left, right, kind, List.of(key), List.of(name));
  }

  private static Plan filter(Plan input, String condition) {
    return new Filter(input, ExpressionParser.parse(condition, input::column));
  }

  @ParameterizedTest
  @EnumSource(JoinKind.class)
  void joins_withSeveralMatches(JoinKind kind) {
    Plan left = new Scan("t", numbers(3000, i -> i % 70));
    Plan join = join(left, kind, "k", 200, i -> i * i % 97);
    assertSame(groups(join, "k"));
    assertSame(join);
    Plan twice = join(filter(join, "x > 0"), JoinKind.LEFT, "k", 100, i -> i / 3);
    assertSame(twice);
    if (kind == JoinKind.LEFT) {
      assertSame(join(filter(join, "v > x"), JoinKind.INNER, "k4", 100, i -> i / 3));
    }
  }

  @ParameterizedTest
  @EnumSource(JoinKind.class)
  void joins_withKeysThatAreHashed(JoinKind kind) {
    Plan left = new Scan("t", numbers(3000, i -> i * 1_000_003));
    assertSame(join(left, kind, "k", 2200, i -> i % 1900 * 1_000_003));
  }

  /**
   * The sum of the input rows fits into 64 bits, but overflows once the join has repeated each row
   * for all its matches.
   */
  @Test
  void joins_withSeveralMatches_doNotOverflowSums() {
    Plan left = new Scan("t", numbers(2, i -> 1));
    Plan join = join(left, JoinKind.INNER, "k", 100, i -> 1);
    Expression large = ExpressionParser.parse("k * 1152921504606846976", join::column);
    assertSame(
        new Aggregate(join, List.of(), List.of(AggregateCall.of(Kind.AVG, large)), List.of("a")));
  }

  @Test
  void joins_withTooManyMatches_areLeftToTheCpu() {
    Plan left = new Scan("t", numbers(3000, i -> i % 7));
    Plan join = join(left, JoinKind.LEFT, "k", 2200, i -> 1);
    assertThatThrownBy(() -> engine.execute(groups(join), Query.unlimited(), Choice.GPU))
        .hasMessage("DEVICE GPU: joins that may find 2000 matches for a row");
    assertSame(groups(join(left, JoinKind.SEMI, "k", 2200, i -> 1)));
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2049, RowGroup.ROWS + 1})
  void filtersAndProjections_keepTheOrderOfTheTable(int rows) {
    Plan some = filter(new Scan("t", numbers(rows, i -> i % 50)), "x > 0 OR k IS NULL");
    assertSameOrder(some);
    assertSameOrder(new Limit(some, 5, 100));
    // For the last two expressions, the GPU runs only the filter.
    for (String text : List.of("x * 2 + k", "d / (k + 1)", "CAST(k AS TEXT)", "SQRT(d)")) {
      Expression value = ExpressionParser.parse(text, some::column);
      Plan plan = new Project(some, List.of(value, some.column("id")), List.of("v", "id"));
      assertSameOrder(plan);
      assertThat(engine.explain(plan, Query.unlimited(), Choice.GPU))
          .endsWith(text.matches("[A-Z].*") ? "): filter of t" : "): rows of t");
    }
  }

  @Test
  void auto_filtersOnTheDevice_unlessTheCpuReadsLess() {
    Plan scan = pinnedScan(50_000);
    assertThat(engine.explain(filter(scan, "x > 0"), Query.unlimited(), Choice.AUTO))
        .endsWith("): rows of p");
    for (Plan plan :
        List.of(scan, filter(scan, "id < 0"), new Limit(filter(scan, "x > 0"), 0, 1))) {
      assertThat(engine.explain(plan, Query.unlimited(), Choice.AUTO)).startsWith("CPU: ");
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "SELECT SUM(x) FROM t WHERE k = 777",
        "SELECT id, COUNT(*) FROM t WHERE k IN (777, 999999) GROUP BY id",
        "SELECT x FROM t WHERE k = 777 ORDER BY x LIMIT 3",
        "SELECT x FROM t WHERE k = 777"
      })
  void auto_leavesALookupByAnIndexToTheCpu(String text) {
    Table.Successor indexed = ((Scan) pinnedScan(numbers(5000, i -> i))).table().next();
    indexed.define(NUMBERS, Set.of(NUMBERS.columns().getFirst().id()));
    Plan plan = sql(text, indexed.finish());
    assertThat(engine.explain(plan, Query.unlimited(), Choice.AUTO))
        .isEqualTo("CPU: it reads only 1 of the rows of t");
    assertSame(plan);
  }

  @Test
  void auto_needsNoMoreHeapThanTheCpu() {
    Plan join = join(pinnedScan(100), JoinKind.LEFT, "k", 20_000, i -> i);
    assertSame(join); // lets the GPU's self-test run first
    long before = engine.status().fallbacks().get(GpuStatus.Cause.MEMORY);
    long least = 1 << 16;
    while (!fits(join, least, Choice.CPU)) {
      least += least / 50;
    }
    for (long bytes = least; bytes < 2 * least; bytes += least / 10) {
      assertThat(fits(join, bytes, Choice.AUTO)).as("%d bytes", bytes).isTrue();
    }
    assertThat(engine.status().fallbacks().get(GpuStatus.Cause.MEMORY)).isGreaterThan(before);
  }

  private static boolean fits(Plan plan, long bytes, Choice choice) {
    try {
      Query query = new Query(Runnable::run, 1, bytes, Long.MAX_VALUE, Clock.system());
      return engine.execute(plan, query, choice).rows() > 0;
    } catch (NoMemoryException e) {
      return false;
    }
  }

  @Test
  void columns_areUploadedInBatches_andFreedWhenLittleOfOneIsLeft() throws DeviceException {
    assumeTrue(CudaDriver.isInterpreted(), "the interpreter counts");
    long copies = CudaDriver.count("uploads");
    long used = CudaDriver.count("usedBytes");
    List<Object> arrays =
        LongStream.range(0, 1000)
            .<Object>mapToObj(i -> LongStream.range(i, i + 1001).toArray())
            .toList();
    CudaDriver.set(
        "memory", used + (10 << 20)); // three quarters of the arrays fit in the GPU cache
    try (Device device = Driver.open()) {
      DeviceMemory memory = new DeviceMemory(device);
      memory.beginQuery();
      IdentityHashMap<Object, Long> addresses = memory.load(arrays, false, () -> {});
      assertThat(CudaDriver.count("uploads") - copies).isEqualTo(2);
      for (Object array : arrays) {
        long[] copy = new long[1001];
        device.download(Objects.requireNonNull(addresses.get(array)), copy);
        assertThat(copy).isEqualTo(array);
      }
      memory.endQuery();
      assertThat(CudaDriver.count("usedBytes") - used)
          .isEqualTo(memory.columnBytes())
          .isLessThanOrEqualTo(Device.BATCH_BYTES);
      memory.clear();
      assertThat(CudaDriver.count("usedBytes")).isEqualTo(used);
    } finally {
      CudaDriver.set("memory", CudaDriver.MEMORY_BYTES);
    }
  }

  @Test
  void firstRowsOfASort() {
    for (int rows : new int[] {1, 2049, 40_000}) {
      Plan scan = new Scan("t", numbers(rows, i -> i % 50));
      for (int way = 0; way < 4; way++) {
        boolean descending = way % 2 == 1;
        boolean nullsFirst = way / 2 == 1;
        List<SortKey> keys =
            List.of(
                new SortKey(scan.column("k"), descending, nullsFirst),
                new SortKey(scan.column("x"), !descending, nullsFirst),
                new SortKey(scan.column("id"), descending, false));
        assertSameOrder(new Limit(new Sort(scan, keys), 3, 2000));
      }
    }
  }

  private static void assertSameOrder(Plan plan) {
    assertThat(PlanTest.rows(engine.execute(plan, Query.unlimited(), Choice.GPU)))
        .isEqualTo(PlanTest.rows(CpuEngine.execute(plan, Query.unlimited())));
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2047, 2048, 2049, RowGroup.ROWS + 1})
  void wholeSort(int rows) {
    Plan scan = new Scan("t", numbers(rows, i -> i % 50));
    assertSameOrder(sorted(scan));
  }

  private static Plan sorted(Plan input) {
    return new Sort(
        input,
        List.of(
            new SortKey(input.column("k"), true, false), SortKey.ascending(input.column("id"))));
  }

  @Test
  void sort_skipsDeletedAndFilteredRows() {
    Table table = numbers(2 * RowGroup.ROWS + 5000, i -> i % 10);
    Plan scan = new Scan("t", table);
    table = TableTest.change(table, ExpressionParser.parse("x < 100", scan::column), null);
    scan = new Scan("t", table);
    Plan sort =
        sorted(new Filter(scan, ExpressionParser.parse("id < 3000 OR id > 125000", scan::column)));
    assertSameOrder(sort);
    assertSameOrder(new Limit(sort, 1001, Long.MAX_VALUE));
    assertSameOrder(new Limit(sort, Long.MAX_VALUE, 1));
    assertThat(engine.explain(sort, Query.unlimited(), Choice.GPU)).endsWith("): sort of t");
  }

  @ParameterizedTest
  @ValueSource(ints = {10, RowGroup.ROWS + 10})
  void distinctTexts_areOnTheDeviceOnlyWithADictionary(int rows) {
    Schema schema =
        Schema.builder().add("coded", Type.TEXT, false, true).column("plain", Type.TEXT).build();
    Rows all = new Rows(schema);
    for (int i = 0; i < rows; i++) {
      all.add(Bytes.utf8("a" + i), Bytes.utf8("a" + i));
    }
    byte[] head = TableLog.definition(new TableLog.Definition(schema));
    byte[] part = TableLog.insertion(all);

    Plan scan = new Scan("t", TableLog.read(List.of(head, part), () -> {}));
    assertSame(count(scan, "coded LIKE '%7'"));
    assertThat(engine.explain(count(scan, "plain LIKE '%7'"), Query.unlimited(), Choice.GPU))
        .contains("hardly repeat");
  }

  private static Plan count(Plan input, String condition) {
    return new Aggregate(
        filter(input, condition), List.of(), List.of(AggregateCall.count()), List.of("n"));
  }

  @Test
  void sumsBeyond64Bits_areRight() {
    Table table = Table.empty(Schema.builder().column("x", Type.I64).build());
    Rows rows = new Rows(table.schema());
    for (int i = 0; i < 3000; i++) {
      rows.add(i % 2 == 0 ? Long.MAX_VALUE - i : Long.MIN_VALUE + 3L * i);
    }
    table = table.with(rows);
    Plan scan = new Scan("t", table);
    List<AggregateCall> sum = List.of(AggregateCall.of(Kind.SUM, scan.column("x")));
    assertSame(new Aggregate(scan, List.of(), sum, List.of("s")));
    Plan positive = new Filter(scan, ExpressionParser.parse("x > 0", scan::column));
    List<AggregateCall> average = List.of(AggregateCall.of(Kind.AVG, scan.column("x")));
    assertSame(new Aggregate(positive, List.of(), average, List.of("s")));
    assertThatThrownBy(
            () ->
                engine.execute(
                    new Aggregate(positive, List.of(), sum, List.of("s")),
                    Query.unlimited(),
                    Choice.AUTO))
        .hasMessage("SUM of I64 is out of range for I64");
  }

  // ---- choosing between GPU and CPU

  @Test
  void largeTables_areOnTheDevice() {
    Plan plan = groups(new Scan("t", numbers(1_000_000, i -> i % 3)), "k");
    assertThat(engine.explain(plan, Query.unlimited(), Choice.AUTO)).endsWith("): groups of t");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "SPLIT_PART(s, '-', 2)",
        "POSITION('1' IN s) + STRLEN(s)",
        "REGEXP_REPLACE(s, '(1+)', '<\\1>', 'g')",
        "REGEXP_LIKE(s, '^1') OR s LIKE RIGHT(s, 1) || '%'",
        "TRY_CAST(RIGHT(s, 2) AS INT)",
        "TRY_CAST(k AS DECIMAL(2, 1))",
        "born + INTERVAL '1 month 2 hours'",
        "LAST_DAY(born + 7)",
        "born - DATE '2000-01-01'",
        "EXTRACT(WEEK FROM born) + DATE_DIFF('month', born, CURRENT_DATE)",
        "NOW() - born > INTERVAL 10 DAY"
      })
  void functionsOfSql(String key) {
    Schema schema =
        Schema.builder()
            .nullable("k", Type.I64)
            .nullable("s", Type.TEXT)
            .nullable("born", Type.DATE)
            .build();
    Rows rows = new Rows(schema);
    for (long i = 0; i < 500; i++) {
      rows.add(i % 30, Bytes.utf8(i % 3 + "-" + i % 20), i % 90 - 45);
    }
    rows.add(null, null, null);
    List<Scan> table = List.of(new Scan("t", Table.empty(schema).with(rows)));
    String sql = "SELECT " + key + ", COUNT(*) FROM t GROUP BY 1";
    assertSame(Sql.plan(sql, table, List.of(), 0, new Budget()));
  }

  @Test
  void statistics_stayOnTheCpu() {
    Plan scan = new Scan("t", numbers(100, i -> i));
    for (AggregateCall call :
        List.of(
            AggregateCall.of(Kind.VAR_POP, scan.column("d")),
            new AggregateCall(
                Kind.PERCENTILE_DISC,
                scan.column("x"),
                null,
                false,
                Expressions.literal(0.5),
                List.of()))) {
      Plan plan = new Aggregate(scan, List.of(), List.of(call), List.of("a"));
      assertThat(engine.explain(plan, Query.unlimited(), Choice.GPU))
          .startsWith("CPU")
          .contains(call.kind().name());
    }
  }

  @Test
  void smallTables_stayOnTheCpu() {
    Plan plan = groups(new Scan("t", numbers(100, i -> i)), "k");
    assertThat(engine.explain(plan, Query.unlimited(), Choice.AUTO))
        .isEqualTo("CPU: no table has 1000000 rows");
    assertThat(engine.explain(plan, Query.unlimited(), Choice.GPU))
        .matches("GPU \\(.+\\): groups of t");
  }

  static Plan pinned(int rows) {
    return groups(pinnedScan(rows), "k");
  }

  private static Plan pinnedScan(int rows) {
    return pinnedScan(numbers(rows, i -> i % 3));
  }

  private static Plan pinnedScan(Table table) {
    Table.Successor version = Table.empty(NUMBERS).next();
    version.pin(true);
    for (RowGroup group : table.snapshot().groups()) {
      version.insert(group.size(), group.segments());
    }
    return new Scan("p", version.finish());
  }

  @Test
  void pinnedTables_areOnTheDevice_howeverSmall() {
    Plan plan = pinned(100);
    assertThat(engine.explain(plan, Query.unlimited(), Choice.AUTO))
        .matches("GPU \\(.+\\): groups of p");
    assertSame(plan);
  }

  @Test
  void deviceWithoutMemory_isUsedAgainWhenThereIsSome() {
    assumeTrue(CudaDriver.isInterpreted(), "the interpreter can have less memory");
    Plan plan = pinned(50_000);
    assertSame(pinned(1)); // lets the GPU's self-test run first
    CudaDriver.set("memory", 100_000);
    assertThatThrownBy(() -> engine.execute(plan, Query.unlimited(), Choice.GPU))
        .hasMessage("DEVICE GPU: cuMemAlloc failed: the device is out of memory");
    assertThat(engine.execute(plan, Query.unlimited(), Choice.AUTO).rows()).isEqualTo(4);
    assertThat(engine.explain(plan, Query.unlimited(), Choice.AUTO))
        .contains("ran out of device memory");
    CudaDriver.set("memory", CudaDriver.MEMORY_BYTES);
    assertSame(plan);
    assertThat(engine.explain(plan, Query.unlimited(), Choice.AUTO))
        .isEqualTo("GPU (interpreter): groups of p");
  }

  // ---- random query plans

  @Test
  void randomPlans_giveWhatTheInterpreterGives() {
    // Short test runs use fixed seeds, because unlucky ones could generate too few plans to
    // compare.
    long first = TestSeed.get();
    int compared = 0;
    Map<String, Integer> refused = new HashMap<>();
    for (int run = 0; run < runCount; run++) {
      compared += run(first + run, refused);
    }
    assertThat(compared).as("%s", refused).isGreaterThan(runCount * PLANS / 5);
  }

  private static int run(long seed, Map<String, Integer> refused) {
    Random random = new Random(seed);
    RandomTables source = new RandomTables(random);
    Map<Table, List<List<Object>>> models = new HashMap<>();
    List<Table> tables = new ArrayList<>();
    int[] sizes = {0, 1, 40, 2047, 2048, 2049, 5000};
    for (int i = 0; i < 3; i++) {
      Table table = Table.empty(source.schema(2 + random.nextInt(5)));
      List<List<Object>> model = new ArrayList<>();
      table = source.fill(table, model, sizes[random.nextInt(sizes.length)]);
      tables.add(random.nextBoolean() ? table : PlanTest.encoded(table));
      models.put(tables.getLast(), model);
    }
    RandomPlans plans = new RandomPlans(random, tables);
    Interpreter interpreter = new Interpreter(models);
    int compared = 0;
    for (int i = 0; i < PLANS; i++) {
      Plan plan =
          switch (random.nextInt(4)) {
            case 0 -> plans.aggregate(onePass(plans, random));
            case 1 -> onePass(plans, random);
            default -> plans.plan(1 + random.nextInt(4));
          };
      compared += compare(plan, interpreter, seed, refused) ? 1 : 0;
    }
    return compared;
  }

  /** Generates a random plan that is a chain of filters and joins. */
  private static Plan onePass(RandomPlans plans, Random random) {
    Plan plan = plans.plan(0);
    for (int step = random.nextInt(4); step > 0; step--) {
      Plan other = plans.plan(0);
      Expression key = plan.column(random.nextInt(plan.fields().size()));
      List<Expression> keys =
          other.columns().stream()
              .filter(c -> c.type().equals(key.type()) && c.type().storage() != Type.Storage.BYTES)
              .toList();
      if (keys.isEmpty() || random.nextBoolean()) {
        plan = new Filter(plan, plans.condition(plan, 2));
      } else {
        AggregateCall any = AggregateCall.of(Kind.MAX, other.column(0));
        Plan unique =
            new Aggregate(other, List.of(keys.getFirst()), List.of(any), List.of("u", "v"));
        JoinKind kind = JoinKind.values()[random.nextInt(4)];
        plan =
            random.nextBoolean()
                ? new Plan.Join(
                    plan, unique, kind, List.of(key), List.of(unique.column(0)), Expressions.TRUE)
                : new Plan.Join(
                    plan, other, kind, List.of(key), keys.subList(0, 1), Expressions.TRUE);
      }
    }
    return plan;
  }

  private static boolean compare(
      Plan plan, Interpreter interpreter, long seed, Map<String, Integer> refused) {
    List<String> expected;
    try {
      expected = PlanTest.canonical(interpreter.run(plan));
    } catch (Interpreter.Refused tooLarge) {
      return false;
    }
    List<String> actual;
    try {
      actual =
          PlanTest.canonical(PlanTest.rows(engine.execute(plan, Query.unlimited(), Choice.GPU)));
    } catch (TableException e) {
      if (e.getMessage().startsWith("DEVICE GPU: ")) {
        refused.merge(e.getMessage().substring(12), 1, Integer::sum);
        return false;
      }
      // The engines may evaluate an expression for a row whose value the interpreter never needs.
      assertThatThrownBy(
              () -> CpuEngine.execute(plan, Query.unlimited()),
              "seed %d: %s%n%s",
              seed,
              e,
              Explain.explain(plan))
          .hasMessage("division by zero")
          .hasMessage(e.getMessage());
      return false;
    }
    assertThat(actual).as("seed %d%n%s", seed, Explain.explain(plan)).isEqualTo(expected);
    return true;
  }
}
