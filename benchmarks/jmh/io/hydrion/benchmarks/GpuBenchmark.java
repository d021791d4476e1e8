package io.hydrion.benchmarks;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.cpu.Result;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.gpu.GpuEngine;
import io.hydrion.module.table.gpu.GpuEngine.Choice;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.module.table.sql.Sql;
import io.hydrion.util.time.Clock;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/**
 * Compares end-to-end query speed on the GPU and on all CPU cores, using the same rows. The columns
 * stay in GPU memory after the first round. {@code gpu/check} runs this benchmark.
 */
public final class GpuBenchmark {
  private static final int PART = 1_000_000;
  private static final int THREADS = Runtime.getRuntime().availableProcessors();

  private Table facts =
      Table.empty(
          Schema.builder()
              .column("a", Type.I32)
              .column("b", Type.I32)
              .column("k", Type.I32)
              .column("id", Type.I32)
              .build());
  private Table dimension =
      Table.empty(Schema.builder().column("id", Type.I32).column("v", Type.I32).build());
  private final int rows;

  private GpuBenchmark(int rows) {
    this.rows = rows;
    for (long from = 0; from < rows; from += PART) {
      Rows part = new Rows(facts.schema());
      for (long i = from; i < Math.min(rows, from + PART); i++) {
        long x = i * 48271 % 2147483647;
        part.column(0).append(x % PART);
        part.column(1).append(x % 1000);
        part.column(2).append(x % 16);
        part.column(3).append(x / 7 % PART);
      }
      facts = facts.with(part);
    }
    Rows all = new Rows(dimension.schema());
    for (long i = 0; i < PART; i++) {
      all.add(i, i % 100);
    }
    dimension = dimension.with(all);
  }

  private Map<String, Plan> cases() {
    Map<String, Plan> cases = new LinkedHashMap<>();
    cases.put("filter half, sum", plan("SELECT SUM(b) FROM t WHERE a < 500000"));
    cases.put("group by, 16 groups", plan("SELECT k, SUM(b) FROM t GROUP BY k ORDER BY k"));
    cases.put(
        "group by, 1 M groups",
        plan("SELECT COUNT(*), MAX(s) FROM (SELECT SUM(b) AS s FROM t GROUP BY id)"));
    cases.put("join, 1 M keys", plan("SELECT SUM(v) FROM t JOIN d ON t.id = d.id"));
    cases.put("first 100 of a sort", plan("SELECT a, id FROM t ORDER BY a DESC, id LIMIT 100"));
    cases.put("whole sort", plan("SELECT a FROM t ORDER BY a"));
    return cases;
  }

  private Plan plan(String sql) {
    return Sql.plan(
        sql, List.of(new Scan("t", facts), new Scan("d", dimension)), List.of(), 0, new Budget());
  }

  public static void main(String[] args) {
    GpuBenchmark benchmark = new GpuBenchmark(Integer.parseInt(args[0]));
    try (GpuEngine engine = new GpuEngine(Clock.system());
        ExecutorService executor = Executors.newFixedThreadPool(THREADS)) {
      System.out.println("| case | GPU, M rows/s | CPU, M rows/s | ratio |");
      System.out.println("|---|---|---|---|");
      benchmark
          .cases()
          .forEach(
              (name, plan) ->
                  benchmark.compare(name, plan, engine, executor, Integer.parseInt(args[1])));
    }
  }

  private void compare(
      String name, Plan plan, GpuEngine engine, ExecutorService executor, int rounds) {
    Choice[] choices = {Choice.GPU, Choice.CPU};
    double[][] speeds = new double[2][rounds];
    // The first rounds warm up: they are not counted.
    for (int round = -3; round < rounds; round++) {
      long[] answers = new long[2];
      for (int i = 0; i < 2; i++) {
        Query query = new Query(executor, THREADS, Long.MAX_VALUE, Long.MAX_VALUE, Clock.system());
        long start = System.nanoTime();
        Result result = engine.execute(plan, query, choices[i]);
        double seconds = (System.nanoTime() - start) / 1e9;
        answers[i] = digest(result);
        speeds[i][Math.max(0, round)] = rows / seconds / 1e6;
      }
      if (answers[0] != answers[1]) {
        throw new IllegalStateException("other answers for " + name);
      }
    }
    double gpu = median(speeds[0]);
    double cpu = median(speeds[1]);
    System.out.printf(Locale.ROOT, "| %s | %.0f | %.0f | %.1f |%n", name, gpu, cpu, gpu / cpu);
  }

  private static long digest(Result result) {
    long digest = result.rows();
    for (Result.Page page : result.pages()) {
      for (int row = 0; row < page.size(); row++) {
        for (var column : page.columns()) {
          digest = digest * 31 + column.longs()[row];
        }
      }
    }
    return digest;
  }

  private static double median(double[] values) {
    Arrays.sort(values);
    return values[values.length / 2];
  }
}
