package io.hydrion.module.table.plan;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.module.table.Interpreter;
import io.hydrion.module.table.RandomPlans;
import io.hydrion.module.table.RandomTables;
import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.TableSnapshot;
import io.hydrion.module.table.cpu.CpuEngine;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.cpu.Result;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.time.Clock;
import java.math.BigDecimal;
import java.math.MathContext;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;

/**
 * Tests that the query engine and the reference interpreter return the same results for random
 * plans over random rows.
 */
public class PlanTest {
  private final int runCount = TestEffort.times(3);
  private static final int PLANS = 25;
  private static final ExecutorService EXECUTOR = Executors.newFixedThreadPool(2);

  @AfterAll
  static void stop() {
    EXECUTOR.shutdownNow();
  }

  @Test
  void limit_staysDirectlyAboveItsSort_whenTheKeyIsNotSelected() {
    Schema schema = Schema.builder().column("id", Type.I64).column("rank", Type.I64).build();
    Rows rows = new Rows(schema).add(1L, 20L).add(2L, 30L).add(3L, 10L);
    Plan scan = new Plan.Scan("t", Table.empty(schema).with(rows));
    Plan sorted = new Plan.Sort(scan, List.of(SortKey.descending(scan.column("rank"))));
    Plan top = new Plan.Limit(sorted, 0, 2);
    Plan plan = new Plan.Project(top, List.of(top.column("id")), List.of("id"));

    assertThat(Optimizer.optimize(plan).nodes())
        .filteredOn(Plan.Limit.class::isInstance)
        .singleElement()
        .satisfies(limit -> assertThat(limit.inputs().getFirst()).isInstanceOf(Plan.Sort.class));
    assertThat(rows(CpuEngine.execute(plan, Query.unlimited())))
        .containsExactly(List.of(2L), List.of(1L));
  }

  @Integration
  @Test
  void randomPlans_giveWhatTheInterpreterGives() {
    // Short test runs use fixed seeds, because unlucky ones could generate too few plans to
    // compare.
    long first = TestSeed.get();
    int compared = 0;
    for (int run = 0; run < runCount; run++) {
      compared += run(first + run);
    }
    assertThat(compared).isGreaterThan(runCount * PLANS / 4);
  }

  private static int run(long seed) {
    Random random = new Random(seed);
    RandomTables source = new RandomTables(random);
    Map<Table, List<List<Object>>> models = new HashMap<>();
    List<Table> tables = new ArrayList<>();
    int[] sizes = {0, 1, 40, 2047, 2048, 2049, 5000};
    for (int i = 0; i < 3; i++) {
      Table table = Table.empty(source.schema(2 + random.nextInt(5)));
      List<List<Object>> model = new ArrayList<>();
      for (int part = random.nextInt(3); part >= 0; part--) {
        table = source.fill(table, model, sizes[random.nextInt(sizes.length)]);
      }
      if (random.nextInt(10) == 0) {
        table = source.fill(table, model, RowGroup.ROWS + random.nextInt(3) - 1);
      }
      // Half of the time, use a copy of the table whose columns have been encoded.
      tables.add(random.nextBoolean() ? table : encoded(table));
      models.put(tables.getLast(), model);
    }
    RandomPlans plans = new RandomPlans(random, tables);
    Interpreter interpreter = new Interpreter(models);
    int compared = 0;
    for (int i = 0; i < PLANS; i++) {
      Plan plan = plans.plan(1 + random.nextInt(4));
      compared += compare(plan, interpreter, seed) ? 1 : 0;
    }
    return compared;
  }

  public static Table encoded(Table table) {
    TableSnapshot now = table.snapshot();
    List<RowGroup> groups =
        now.groups().stream().map(group -> group.encoded(now.schema())).toList();
    return Table.of(new TableSnapshot(now.schema(), groups));
  }

  private static boolean compare(Plan plan, Interpreter interpreter, long seed) {
    Plan optimized = Optimizer.optimize(plan);
    assertSharedOnce(optimized);
    assertSharedOnce(Optimizer.optimize(optimized));
    List<String> expected;
    try {
      expected = canonical(interpreter.run(plan));
    } catch (Interpreter.Refused refused) {
      return false;
    }
    Query query = new Query(EXECUTOR, 2, 4L << 30, Long.MAX_VALUE, Clock.system());
    List<String> actual;
    List<String> optimizedTwice;
    try {
      actual = canonical(rows(CpuEngine.execute(plan, query)));
      optimizedTwice = canonical(rows(CpuEngine.execute(optimized, query)));
    } catch (TableException | IndexOutOfBoundsException e) {
      throw new AssertionError("seed " + seed + "\n" + Explain.explain(plan), e);
    }
    assertThat(actual)
        .as("seed %d%n%s", seed, Explain.explain(plan))
        .isEqualTo(expected)
        .isEqualTo(optimizedTwice);
    return true;
  }

  /** Checks that each shared subplan has several uses, all with the same input object. */
  private static void assertSharedOnce(Plan optimized) {
    Map<Object, Plan> inputs = new HashMap<>();
    for (Plan node : optimized.nodes()) {
      if (node instanceof Plan.Shared shared) {
        assertThat(shared.input())
            .isSameAs(inputs.computeIfAbsent(shared.id(), id -> shared.input()));
      }
    }
    assertThat(Plan.Shared.uses(optimized).values()).doesNotContain(1);
  }

  public static List<List<Object>> rows(Result result) {
    List<List<Object>> rows = new ArrayList<>();
    for (Result.Page page : result.pages()) {
      for (int row = 0; row < page.size(); row++) {
        List<Object> values = new ArrayList<>();
        for (Vector column : page.columns()) {
          values.add(Interpreter.value(column.type(), column.get(row)));
        }
        rows.add(values);
      }
    }
    return rows;
  }

  /**
   * Converts rows to sorted strings for comparison, rounding floating-point numbers to their
   * reliable digits.
   */
  public static List<String> canonical(List<List<Object>> rows) {
    List<String> texts = new ArrayList<>();
    for (List<Object> row : rows) {
      StringBuilder text = new StringBuilder();
      for (Object value : row) {
        text.append(value instanceof Double d ? rounded(d) : value).append('|');
      }
      texts.add(text.toString());
    }
    texts.sort(Comparator.naturalOrder());
    return texts;
  }

  private static double rounded(double value) {
    return value == 0 || !Double.isFinite(value)
        ? value
        : BigDecimal.valueOf(value).round(new MathContext(9)).doubleValue();
  }
}
