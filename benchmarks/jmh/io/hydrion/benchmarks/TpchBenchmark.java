package io.hydrion.benchmarks;

import io.hydrion.module.table.cpu.Result;
import io.hydrion.module.table.sql.Duck;
import io.hydrion.module.table.sql.Tpch;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.sql.SQLException;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;

/**
 * Runs the TPC-H queries in our engine and in DuckDB, with the same rows and one thread each, and
 * compares the results. {@code benchmarks/tables --tpch} runs this benchmark.
 */
public final class TpchBenchmark {
  private static final ThreadMXBean THREADS = ManagementFactory.getThreadMXBean();

  private TpchBenchmark() {}

  public static void main(String[] args) throws IOException, SQLException {
    int rounds = Integer.parseInt(args[1]);
    List<String> queries = Tpch.queries();
    double logs = 0;
    try (Duck duck = new Duck()) {
      Tpch.load(duck, Double.parseDouble(args[0]));
      System.out.println("| query | Hydrion, ms | DuckDB, ms | ratio of speed |");
      System.out.println("|---|---|---|---|");
      for (int query = 1; query <= queries.size(); query++) {
        logs += Math.log(compare(query, queries.get(query - 1), duck, rounds));
      }
    }
    System.out.printf(
        Locale.ROOT, "| geometric mean | | | %.2f |%n", Math.exp(logs / queries.size()));
  }

  private static double compare(int query, String sql, Duck duck, int rounds) throws SQLException {
    List<String> expected = duck.expected(sql);
    double[] ours = new double[rounds];
    double[] theirs = new double[rounds];
    // The first rounds warm up: they are not counted.
    for (int round = -2; round < rounds; round++) {
      long start = THREADS.getCurrentThreadCpuTime();
      Result result = duck.execute(sql);
      long middle = THREADS.getCurrentThreadCpuTime();
      int rows = duck.count(sql);
      long end = THREADS.getCurrentThreadCpuTime();
      List<String> actual = Duck.rows(result);
      if (!actual.equals(expected) || rows != expected.size()) {
        throw new IllegalStateException(
            "query " + query + ": " + head(actual) + " instead of " + head(expected));
      }
      if (round >= 0) {
        ours[round] = (middle - start) / 1e6;
        theirs[round] = (end - middle) / 1e6;
      }
    }
    Arrays.sort(ours);
    Arrays.sort(theirs);
    double ratio = theirs[rounds / 2] / ours[rounds / 2];
    System.out.printf(
        Locale.ROOT,
        "| %d | %.1f | %.1f | %.2f |%n",
        query,
        ours[rounds / 2],
        theirs[rounds / 2],
        ratio);
    return ratio;
  }

  private static String head(List<String> rows) {
    return rows.size() + " rows " + rows.subList(0, Math.min(3, rows.size()));
  }
}
