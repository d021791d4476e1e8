package io.hydrion.benchmarks;

import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.cpu.CpuEngine;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.cpu.Result;
import io.hydrion.module.table.data.Comparison;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.plan.AggregateCall;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.Plan.Aggregate;
import io.hydrion.module.table.plan.Plan.Filter;
import io.hydrion.module.table.plan.Plan.Join;
import io.hydrion.module.table.plan.Plan.JoinKind;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.module.table.plan.Plan.Sort;
import io.hydrion.module.table.plan.SortKey;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;

/**
 * Compares single operations of the table engine with DuckDB. Both use the same rows and one
 * thread, their rounds are interleaved, and their results must match. {@code benchmarks/tables}
 * runs this benchmark.
 */
public final class TableBenchmark {
  private static final int PART = 1_000_000;

  /**
   * Both engines run on the calling thread, so the benchmark measures that thread's CPU time, which
   * other processes do not disturb.
   */
  private static final ThreadMXBean THREADS = ManagementFactory.getThreadMXBean();

  private static final Schema FACTS =
      Schema.builder()
          .column("a", Type.I32)
          .column("b", Type.I32)
          .column("k16", Type.I32)
          .column("dense", Type.I32)
          .column("sparse", Type.I64)
          .build();
  private static final Schema DIMENSION =
      Schema.builder()
          .column("dense", Type.I32)
          .column("sparse", Type.I64)
          .column("v", Type.I32)
          .build();

  /**
   * The SQL that makes DuckDB generate the same rows as our engine. For row i, x is a pseudo-random
   * number below 2^31.
   */
  private static final String FACTS_SQL =
      "CREATE TABLE t AS SELECT (x %% 1000000)::INT a, (x %% 1000)::INT b, (x %% 16)::INT k16,"
          + " (x // 7 %% %2$d)::INT dense, (x // 7 %% %2$d) * 4294967311 sparse"
          + " FROM (SELECT i * 48271 %% 2147483647 x FROM range(%1$d) r(i))";

  private record Case(String name, Plan plan, String sql) {}

  private final int rows;
  private final int rounds;
  private final int keys;
  private Table facts = Table.empty(FACTS);
  private Table dimension = Table.empty(DIMENSION);

  private TableBenchmark(int rows, int rounds, int keys) {
    this.keys = keys;
    this.rows = rows;
    this.rounds = rounds;
  }

  public static void main(String[] args) throws SQLException {
    String wanted = args.length > 2 ? args[2] : "";
    int keys = args.length > 3 ? Integer.parseInt(args[3]) * 1_000_000 : 1_000_000;
    new TableBenchmark(Integer.parseInt(args[0]), Integer.parseInt(args[1]), keys).run(wanted);
  }

  private void fill() {
    for (int from = 0; from < rows; from += PART) {
      Rows part = new Rows(FACTS);
      for (long i = from; i < Math.min(rows, from + PART); i++) {
        long x = i * 48271 % 2147483647;
        long key = x / 7 % keys;
        part.column(0).append(x % 1_000_000);
        part.column(1).append(x % 1000);
        part.column(2).append(x % 16);
        part.column(3).append(key);
        part.column(4).append(key * 4294967311L);
      }
      facts = facts.with(part);
    }
    Rows all = new Rows(DIMENSION);
    for (long i = 0; i < keys; i++) {
      long key = i * 7919 % keys;
      all.add(key, key * 4294967311L, key % 100);
    }
    dimension = dimension.with(all);
  }

  private static Plan sum(Plan input, String column) {
    AggregateCall sum = AggregateCall.of(AggregateCall.Kind.SUM, input.column(column));
    return new Aggregate(input, List.of(), List.of(AggregateCall.count(), sum), List.of("n", "s"));
  }

  private static Plan groups(Plan input, String key) {
    AggregateCall sum = AggregateCall.of(AggregateCall.Kind.SUM, input.column("b"));
    return sum(
        new Aggregate(input, List.of(input.column(key)), List.of(sum), List.of(key, "s")), "s");
  }

  private List<Case> cases() {
    Plan t = new Scan("t", facts);
    Plan d = new Scan("d", dimension);
    Expression half =
        Expressions.compare(Comparison.LESS, t.column("a"), Expressions.literal(500_000));
    int millions = keys / 1_000_000;
    String grouped = "SELECT count(*), sum(s) FROM (SELECT sum(b) s FROM t GROUP BY %s)";
    String joined = "SELECT count(*), sum(v) FROM t JOIN d USING (%s)";
    return List.of(
        new Case(
            "filter half, sum",
            sum(new Filter(t, half), "b"),
            "SELECT count(*), sum(b) FROM t WHERE a < 500000"),
        new Case("group by, 16 groups", groups(t, "k16"), String.format(grouped, "k16")),
        new Case(
            "group by, " + millions + " M groups",
            groups(t, "dense"),
            String.format(grouped, "dense")),
        new Case(
            "group by, " + millions + " M wide keys",
            groups(t, "sparse"),
            String.format(grouped, "sparse")),
        new Case(
            "join, " + millions + " M dense keys",
            sum(Join.on(t, d, JoinKind.INNER, List.of("dense"), List.of("dense")), "v"),
            String.format(joined, "dense")),
        new Case(
            "join, " + millions + " M wide keys",
            sum(Join.on(t, d, JoinKind.INNER, List.of("sparse"), List.of("sparse")), "v"),
            String.format(joined, "sparse")),
        new Case(
            "sort i32",
            new Sort(
                new Plan.Project(t, List.of(t.column("a")), List.of("a")),
                List.of(SortKey.ascending(t.column("a")))),
            "CREATE OR REPLACE TEMP TABLE sorted AS SELECT a FROM t ORDER BY a"));
  }

  private void run(String wanted) throws SQLException {
    fill();
    try (Connection connection = DriverManager.getConnection("jdbc:duckdb:");
        Statement duck = connection.createStatement()) {
      duck.execute("SET threads = 1");
      duck.execute(String.format(Locale.ROOT, FACTS_SQL, rows, keys));
      duck.execute(
          "CREATE TABLE d AS SELECT k::INT dense, k * 4294967311 sparse, (k % 100)::INT v"
              + " FROM (SELECT i * 7919 %% %1$d k FROM range(%1$d) r(i))".formatted(keys));
      System.out.println("| case | Hydrion, M rows/s | DuckDB, M rows/s | ratio | its range |");
      System.out.println("|---|---|---|---|---|");
      for (Case one : cases()) {
        if (one.name.contains(wanted)) {
          compare(one, duck);
        }
      }
    }
  }

  private void compare(Case one, Statement duck) throws SQLException {
    double[] ours = new double[rounds];
    double[] theirs = new double[rounds];
    double[] ratios = new double[rounds];
    // The first rounds warm up: they are not counted.
    for (int round = -5; round < rounds; round++) {
      long start = THREADS.getCurrentThreadCpuTime();
      Result result = CpuEngine.execute(one.plan, Query.unlimited());
      long middle = THREADS.getCurrentThreadCpuTime();
      boolean same = check(duck.execute(one.sql), duck, result);
      long end = THREADS.getCurrentThreadCpuTime();
      if (!same) {
        throw new IllegalStateException("other answers for " + one.name);
      }
      if (round >= 0) {
        ours[round] = rows * 1e3 / (middle - start);
        theirs[round] = rows * 1e3 / (end - middle);
        ratios[round] = ours[round] / theirs[round];
      }
    }
    System.out.printf(
        Locale.ROOT,
        "| %s | %.1f | %.1f | %.2f | %.2f–%.2f |%n",
        one.name,
        median(ours),
        median(theirs),
        median(ratios),
        ratios[0],
        ratios[rounds - 1]);
  }

  private boolean check(boolean hasRows, Statement duck, Result result) throws SQLException {
    if (!hasRows) {
      return result.rows() == rows;
    }
    try (ResultSet answer = duck.getResultSet()) {
      answer.next();
      Result.Page page = result.pages().getFirst();
      return answer.getLong(1) == page.columns().get(0).longs()[0]
          && answer.getLong(2) == page.columns().get(1).longs()[0];
    }
  }

  private static double median(double[] values) {
    Arrays.sort(values);
    return values[values.length / 2];
  }
}
