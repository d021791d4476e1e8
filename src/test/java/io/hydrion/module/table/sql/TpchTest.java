package io.hydrion.module.table.sql;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.Column;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.TableSnapshot;
import io.hydrion.module.table.plan.Explain;
import io.hydrion.module.table.plan.Optimizer;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.module.table.plan.RowOrder;
import io.hydrion.testing.Integration;
import java.io.IOException;
import java.sql.SQLException;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Compares the results of the TPC-H queries with those of DuckDB on the same rows. */
@Integration
class TpchTest {
  private static final double SCALE = Double.parseDouble(System.getProperty("tpch.scale", "0.01"));

  private static Duck duck;

  @BeforeAll
  static void load() throws IOException, SQLException {
    duck = new Duck();
    Tpch.load(duck, SCALE);
  }

  @AfterAll
  static void close() throws SQLException {
    duck.close();
  }

  static List<String> queries() throws IOException {
    return Tpch.queries();
  }

  @Test
  void queries_mayUseSeveralThreads() throws IOException {
    List<Scan> scans = Tpch.scans(0.001);
    assertThat(queries())
        .noneMatch(sql -> RowOrder.matters(Sql.plan(sql, scans, List.of(), 0, new Budget())));
  }

  @Test
  void query15_computesItsRevenueOnce() throws IOException {
    Plan plan = Sql.plan(queries().get(14), Tpch.scans(0.001), List.of(), 0, new Budget());
    assertThat(Explain.explain(Optimizer.optimize(plan))).containsOnlyOnce("Scan lineitem");
  }

  @Test
  void varcharColumns_getThePlansOfTextColumns() throws IOException {
    List<Scan> texts = Tpch.scans(0.001);
    List<Scan> varchars = texts.stream().map(TpchTest::withVarchars).toList();
    for (String sql : queries()) {
      assertThat(explain(sql, varchars)).isEqualTo(explain(sql, texts));
    }
  }

  private static Scan withVarchars(Scan scan) {
    Schema.Builder schema = Schema.builder();
    for (Column column : scan.schema().columns()) {
      schema.add(column.name(), column.type(), false, false, column.type().isString() ? 200 : 0);
    }
    return new Scan(
        scan.name(), Table.of(new TableSnapshot(schema.build(), scan.table().snapshot().groups())));
  }

  private static String explain(String sql, List<Scan> scans) {
    return Explain.explain(Optimizer.optimize(Sql.plan(sql, scans, List.of(), 0, new Budget())));
  }

  @ParameterizedTest
  @MethodSource("queries")
  void query_givesTheAnswerOfDuckDb(String sql) throws SQLException {
    List<String> actual = duck.actual(sql);
    List<String> expected = duck.expected(sql);
    assertThat(expected).isNotEmpty();
    assertThat(actual).isEqualTo(expected);
  }
}
