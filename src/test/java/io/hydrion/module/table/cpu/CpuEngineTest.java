package io.hydrion.module.table.cpu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.memory.BudgetException;
import io.hydrion.memory.BudgetException.Reason;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.plan.AggregateCall;
import io.hydrion.module.table.plan.Estimates;
import io.hydrion.module.table.plan.Explain;
import io.hydrion.module.table.plan.Optimizer;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.Plan.Aggregate;
import io.hydrion.module.table.plan.Plan.Distinct;
import io.hydrion.module.table.plan.Plan.Filter;
import io.hydrion.module.table.plan.Plan.Join;
import io.hydrion.module.table.plan.Plan.JoinKind;
import io.hydrion.module.table.plan.Plan.Limit;
import io.hydrion.module.table.plan.Plan.Project;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.module.table.plan.Plan.Sort;
import io.hydrion.module.table.plan.PlanTest;
import io.hydrion.module.table.plan.SortKey;
import io.hydrion.module.table.sql.ExpressionParser;
import io.hydrion.testing.Integration;
import io.hydrion.util.time.Clock;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class CpuEngineTest {
  private static final Schema SCHEMA =
      Schema.builder().column("id", Type.I64).column("part", Type.I64).build();

  private static Table TABLE = Table.empty(SCHEMA);

  @BeforeAll
  static void fill() {
    Rows rows = new Rows(SCHEMA);
    for (long i = 0; i < 3L * RowGroup.ROWS; i++) {
      rows.add(i, i % 10);
    }
    TABLE = TABLE.with(rows);
  }

  private static Plan scan() {
    return new Scan("t", TABLE);
  }

  private static Plan where(Plan plan, String condition) {
    return new Filter(plan, ExpressionParser.parse(condition, plan::column));
  }

  private static Expression parse(String condition) {
    return ExpressionParser.parse(condition, scan()::column);
  }

  private static Reason reasonOf(Plan plan, Query query) {
    try {
      CpuEngine.execute(plan, query);
      throw new AssertionError("the query did not fail");
    } catch (BudgetException e) {
      return e.reason();
    }
  }

  private static Query query(long memory, long timeoutNanos, Clock clock) {
    return new Query(Runnable::run, 1, memory, timeoutNanos, clock);
  }

  @Test
  void forEach_runsEachTaskOnce_andRethrowsAFailure() {
    try (ExecutorService helpers = Executors.newFixedThreadPool(2)) {
      Query query = new Query(helpers, 3, 1 << 20, Long.MAX_VALUE, Clock.system());
      List<Integer> done = Collections.synchronizedList(new ArrayList<>());
      query.forEach(0, done::add);
      query.forEach(5, done::add);
      assertThat(done).containsExactlyInAnyOrder(0, 1, 2, 3, 4);
      assertThatThrownBy(() -> query.forEach(5, task -> Objects.checkIndex(task, 4)))
          .isInstanceOf(IndexOutOfBoundsException.class);
    }
  }

  @Test
  void queryBeyondItsMemory_fails() {
    List<Plan> plans =
        List.of(
            scan(),
            new Filter(
                scan(),
                Expressions.and(
                    Expressions.and(Collections.nCopies(500, parse("id + id >= id"))),
                    parse("id < part"))),
            new Distinct(scan()),
            where(scan(), "length(replace('" + "x".repeat(2000) + "', 'x', cast(id AS TEXT))) < 0"),
            new Sort(scan(), List.of(SortKey.ascending(scan().column("id")))),
            Join.on(scan(), scan(), JoinKind.ANTI, List.of("id"), List.of("id")));
    for (Plan plan : plans) {
      assertThatThrownBy(
              () -> CpuEngine.execute(plan, query(1 << 20, Long.MAX_VALUE, Clock.system())))
          .isInstanceOf(NoMemoryException.class);
    }
  }

  @Test
  void sharedRows_areReleasedAfterTheirLastUse() {
    List<Plan> adjacent = new ArrayList<>();
    List<Plan> apart = new ArrayList<>();
    for (int i = 0; i < 40; i++) {
      Plan shared = new Plan.RandomColumn(scan()).share();
      Collections.addAll(adjacent, shared, shared);
      apart.addFirst(shared);
      apart.addLast(shared);
    }
    long memory = 20 * 3L * RowGroup.ROWS * Double.BYTES;
    Plan fits = where(new Plan.Union(adjacent), "random < 0");
    assertThat(CpuEngine.execute(count(fits), query(memory, Long.MAX_VALUE, Clock.system())).rows())
        .isOne();
    Plan tooLarge = where(new Plan.Union(apart), "random < 0");
    assertThatThrownBy(
            () -> CpuEngine.execute(count(tooLarge), query(memory, Long.MAX_VALUE, Clock.system())))
        .isInstanceOf(NoMemoryException.class);
  }

  private static Plan count(Plan plan) {
    return new Aggregate(plan, List.of(), List.of(AggregateCall.count()), List.of("n"));
  }

  @Test
  void endlessQuery_stopsInTime() {
    AtomicLong now = new AtomicLong();
    Clock clock =
        new Clock() {
          @Override
          public long millis() {
            return nanos() / 1_000_000;
          }

          @Override
          public long micros() {
            return nanos() / 1000;
          }

          @Override
          public long nanos() {
            return now.addAndGet(1_000_000);
          }
        };
    Plan pairs = new Join(scan(), scan(), JoinKind.INNER, List.of(), List.of(), Expressions.TRUE);
    Plan count = new Aggregate(pairs, List.of(), List.of(AggregateCall.count()), List.of("n"));
    assertThat(reasonOf(count, query(1L << 30, 150_000_000, clock))).isEqualTo(Reason.TIMEOUT);
  }

  @Test
  @Timeout(60)
  @Integration
  void conditionThatWouldDoubleWithEachProjection_stays() {
    Plan plan = scan();
    for (int i = 0; i < 60; i++) {
      plan =
          new Project(
              plan, List.of(ExpressionParser.parse("id - id", plan::column)), List.of("id"));
    }
    plan = new Limit(where(plan, "id = 0"), 0, 5);
    assertThat(CpuEngine.execute(plan, Query.unlimited()).rows()).isEqualTo(5);
  }

  @Test
  void cancelledQuery_fails() {
    Query query = query(1L << 30, Long.MAX_VALUE, Clock.system());
    query.budget().cancel();
    assertThat(reasonOf(scan(), query)).isEqualTo(Reason.CANCELLED);
  }

  @Test
  void busyExecutor_leavesTheWorkToTheCaller() {
    Query query =
        new Query(
            task -> {
              throw new RejectedExecutionException();
            },
            8,
            Long.MAX_VALUE,
            Long.MAX_VALUE,
            Clock.system());
    assertThat(CpuEngine.execute(scan(), query).rows()).isEqualTo(3L * RowGroup.ROWS);
  }

  @Test
  void limit_takesTheFirstRows() {
    assertThat(PlanTest.rows(CpuEngine.execute(new Limit(scan(), 2, 3), Query.unlimited())))
        .containsExactly(List.of(2L, 2L), List.of(3L, 3L), List.of(4L, 4L));
    Plan last = new Sort(scan(), List.of(SortKey.descending(scan().column("id"))));
    long rows = 3L * RowGroup.ROWS;
    assertThat(PlanTest.rows(CpuEngine.execute(new Limit(last, 1, 1), Query.unlimited())))
        .containsExactly(List.of(rows - 2, (rows - 2) % 10));
  }

  @Test
  void limitOfASort_isTheStartOfTheWholeOrder_withNullsAndTies() {
    Schema schema =
        Schema.builder()
            .column("id", Type.I64)
            .nullable("firstAreNull", Type.I64)
            .nullable("lastAreNull", Type.F64)
            .build();
    Rows rows = new Rows(schema);
    int size = 2 * Scratch.ROWS + 100;
    for (long i = 0; i < size; i++) {
      long key = i * 37 % 101;
      rows.add(i, i < Scratch.ROWS ? null : key, i < size - 5 ? (Double) (key / 2.0) : null);
    }
    Plan scan = new Scan("t", Table.empty(schema).with(rows));
    for (int i = 0; i < 8; i++) {
      Expression first = scan.column(i < 4 ? "firstAreNull" : "lastAreNull");
      SortKey key = new SortKey(first, (i & 1) != 0, (i & 2) != 0);
      Plan sorted = new Sort(scan, List.of(key, SortKey.descending(scan.column("id"))));
      assertThat(PlanTest.rows(CpuEngine.execute(new Limit(sorted, 3, 50), Query.unlimited())))
          .isEqualTo(PlanTest.rows(CpuEngine.execute(sorted, Query.unlimited())).subList(3, 53));
    }
  }

  @Test
  void joinWithKeysThatFillARange_findsEachRow_whateverTheirOrder() {
    Schema schema = Schema.builder().column("key", Type.I64).nullable("twice", Type.I64).build();
    int size = 100_003; // a prime size makes the loop visit each key exactly once
    for (int missing = 0; missing < 2; missing++) {
      Table dimension = Table.empty(schema);
      Rows rows = new Rows(schema);
      for (long i = missing; i < size; i++) {
        long key = i * 7919 % size;
        rows.add(key - 50, key % 5 == 0 ? null : 2 * key);
      }
      dimension = dimension.with(rows);
      Plan build = new Scan("d", dimension);
      Plan probe = new Filter(scan(), Expressions.TRUE);
      Plan joined = Join.on(probe, build, JoinKind.LEFT, List.of("id"), List.of("key"));
      long found = 0;
      for (Result.Page page : CpuEngine.execute(joined, Query.unlimited()).pages()) {
        for (int row = 0; row < page.size(); row++) {
          long id = page.columns().get(0).longs()[row];
          boolean exists = id + 50 < size && (missing == 0 || id + 50 != 0);
          found += exists ? 1 : 0;
          assertThat(page.columns().get(2).get(row)).isEqualTo(exists ? (Object) id : null);
          assertThat(page.columns().get(3).get(row))
              .isEqualTo(exists && (id + 50) % 5 != 0 ? (Object) (2 * (id + 50)) : null);
        }
      }
      assertThat(found).isEqualTo(size - 50);
    }
  }

  @Test
  void leftJoinWithASmallLeftSide_hasTheRowsOfTheUsualOne() {
    Schema schema = Schema.builder().nullable("key", Type.I64).column("n", Type.I64).build();
    for (Long last : Arrays.asList(-1L, null)) {
      Rows rows = new Rows(schema);
      for (long i = 0; i < 5000; i++) {
        rows.add(i % 3000, i);
      }
      rows.add(last, 0L);
      Plan left = new Scan("l", Table.empty(schema).with(rows));
      Plan both = new Join(left, scan(), JoinKind.LEFT, List.of(), List.of(), Expressions.TRUE);
      Expression on = ExpressionParser.parse("key + 0 = id / 64 AND n % 12 = part", both::column);
      Join join =
          (Join)
              Optimizer.optimize(new Join(left, scan(), JoinKind.LEFT, List.of(), List.of(), on));
      assertThat(SwappedJoin.isWorthwhile(join, new Estimates())).isTrue();
      // Only a consumer that takes its rows in any order, such as a sort, allows the swap.
      Plan sorted = new Sort(join, join.columns().stream().map(SortKey::ascending).toList());
      assertThat(counts(sorted)).isEqualTo(counts(join));
    }
  }

  private static Map<List<Object>, Long> counts(Plan plan) {
    return PlanTest.rows(CpuEngine.execute(plan, Query.unlimited())).stream()
        .collect(Collectors.groupingBy(row -> row, Collectors.counting()));
  }

  @Test
  void joinKeysAtTheEndsOfTheirType_matchOnlyThemselves() {
    long min = Long.MIN_VALUE;
    long max = Long.MAX_VALUE;
    Plan probe = keys("a", min, min + 1, -1, 0, 63, 64, max - 64, max - 1, max);
    for (long[] keys : new long[][] {{min, min + 1}, {max - 64, max}, {min, max}, {0, 63}}) {
      Plan join = Join.on(probe, keys("b", keys), JoinKind.SEMI, List.of("a"), List.of("b"));
      assertThat(PlanTest.rows(CpuEngine.execute(join, Query.unlimited())))
          .containsExactly(List.of(keys[0]), List.of(keys[1]));
    }
  }

  @Test
  void twoBoundsOfAColumn_holdOverTheWholeRangeOfItsType() {
    long far = Long.MAX_VALUE - 1;
    Plan all = keys("a", Long.MIN_VALUE, -far, -1, 0, 1, far, Long.MAX_VALUE);
    Map.of(
            "a > -1 AND a < 1",
            1,
            "a >= -1 AND a <= 1",
            3,
            "a > 0 AND a < 0",
            0,
            "a < 1 AND a <= 5",
            4,
            "a = 1 AND a >= 0",
            1,
            "a >= -%s AND a < %s".formatted(far, far),
            4)
        .forEach(
            (condition, count) ->
                assertThat(counts(where(all, condition))).as(condition).hasSize(count));
  }

  private static Plan keys(String name, long... values) {
    Rows rows = new Rows(Schema.builder().column(name, Type.I64).build());
    Arrays.stream(values).forEach(rows.column(0)::append);
    return new Scan(name, Table.empty(rows.schema()).with(rows));
  }

  @Test
  void sumOutOfRange_isAnError() {
    Plan large = new Project(scan(), List.of(Expressions.literal(1L << 60)), List.of("x"));
    AggregateCall sum = AggregateCall.of(AggregateCall.Kind.SUM, large.column(0));
    Plan plan = new Aggregate(large, List.of(), List.of(sum), List.of("s"));
    assertThatThrownBy(() -> CpuEngine.execute(plan, Query.unlimited()))
        .hasMessage("SUM of I64 is out of range for I64");
  }

  @Test
  void optimizedPlan_filtersWhereRowsComeFrom() {
    Plan names = new Project(scan(), scan().columns(), List.of("other", "kind"));
    Plan both = new Join(scan(), names, JoinKind.INNER, List.of(), List.of(), Expressions.TRUE);
    Plan plan =
        new Aggregate(
            where(both, "id = other AND part = 3 AND kind < 1 + 1"),
            List.of(both.column("kind")),
            List.of(AggregateCall.count()),
            List.of("kind", "n"));
    assertThat(Explain.explain(Optimizer.optimize(plan)))
        .isEqualTo(
            """
            Aggregate COUNT(*) AS n by kind (about 10 rows)
              Project kind (about 3732 rows)
                Join INNER on other = id (about 3732 rows)
                  Project id AS other, part AS kind (about 36900 rows)
                    Scan t where part < 2 (about 36900 rows)
                  Project id (about 18450 rows)
                    Scan t where part = 3 (about 18450 rows)
            """);
  }

  @Test
  void smallSideOfAJoin_filtersTheLargeOne() {
    Plan groups =
        new Plan.Aggregate(scan(), List.of(scan().column("id")), List.of(), List.of("id"));
    for (JoinKind kind : JoinKind.values()) {
      Plan join = Join.on(where(scan(), "id < 5"), groups, kind, List.of("id"), List.of("id"));
      assertThat(CpuEngine.execute(join, query(1 << 20, Long.MAX_VALUE, Clock.system())).rows())
          .isEqualTo(kind == JoinKind.ANTI ? 0 : 5);
    }
  }

  /** Without join reordering, the first join would produce 3.4 billion rows. */
  @Test
  void joinOnFewValues_isNotComputedFirst() {
    Plan b = new Plan.Project(scan(), scan().columns(), List.of("b", "bPart"));
    Plan c = new Plan.Project(scan(), scan().columns(), List.of("c", "cPart"));
    Plan pairs = Join.on(scan(), b, JoinKind.INNER, List.of("part"), List.of("bPart"));
    Plan all = Join.on(pairs, c, JoinKind.INNER, List.of("id", "b"), List.of("c", "c"));
    assertThat(Explain.explain(Optimizer.optimize(all))).doesNotContainPattern("about [0-9]{7}");
    assertThat(CpuEngine.execute(all, Query.unlimited()).rows()).isEqualTo(3L * RowGroup.ROWS);
  }

  @Test
  void nestedFunctions_computeTheirArgumentOnce() {
    for (String call : List.of("ABS(ABS(", "DAY(DATE '2024-01-01' + (")) {
      Plan plan = where(scan(), "id < 5 AND " + call.repeat(30) + "id" + "))".repeat(30) + " >= 0");
      assertThat(CpuEngine.execute(plan, query(16 << 20, Long.MAX_VALUE, Clock.system())).rows())
          .isEqualTo(5);
    }
  }
}
