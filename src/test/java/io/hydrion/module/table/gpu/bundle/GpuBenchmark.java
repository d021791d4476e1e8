package io.hydrion.module.table.gpu.bundle;

import com.sun.management.OperatingSystemMXBean;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.sql.Tpch;
import io.trino.tpch.TextPool;
import io.trino.tpch.TpchTable;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.math.BigDecimal;
import java.math.MathContext;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Times TPC-H through a server on the GPU and on the CPU, and in DuckDB, and compares the answers.
 * {@code gpu/check} and {@code benchmarks/tables --tpch} run it. The arguments are the scale, the
 * engines, the seconds of the server's warm-up on each device, the folder for the report, and the
 * commit and the command that the report names.
 */
public final class GpuBenchmark {
  private static final int CORES = Runtime.getRuntime().availableProcessors();
  private static final int ROUNDS_MIN = 3;
  private static final int ROUNDS_MAX = 25;

  /** The different answers of one engine to one query that are kept for the comparison. */
  private static final int ANSWERS_MAX = 8;

  /** The engines, in the order in which their answers are trusted. */
  private enum Engine {
    DUCKDB,
    CPU,
    AUTO,
    GPU
  }

  /** The columns of the report, in the order in which they are measured. */
  private enum Series {
    AUTO_FIRST(Engine.AUTO, "AUTO, first"),
    GPU_FIRST(Engine.GPU, "GPU, first"),
    GPU(Engine.GPU, "GPU"),
    CPU(Engine.CPU, "CPU"),
    DUCKDB(Engine.DUCKDB, "DuckDB");

    final Engine engine;
    final String title;

    Series(Engine engine, String title) {
      this.engine = engine;
      this.title = title;
    }
  }

  /** One execution of a query: the time until the client had all rows, and the rows. */
  record Run(long ns, List<List<Object>> rows) {}

  /** A query, and what its executions have given. */
  private static final class Case {
    final int number;
    final String sql;
    final Map<Series, List<Long>> timesNs = new EnumMap<>(Series.class);
    final Map<Engine, Set<List<List<Object>>>> answers = new EnumMap<>(Engine.class);
    final Map<Engine, String> errors = new EnumMap<>(Engine.class);

    Case(int number, String sql) {
      this.number = number;
      this.sql = sql;
    }

    /** The median, or NaN if the query has failed. */
    double millis(Series series) {
      List<Long> sorted = timesNs.getOrDefault(series, List.of()).stream().sorted().toList();
      return sorted.isEmpty() ? Double.NaN : sorted.get(sorted.size() / 2) / 1e6;
    }

    Optional<List<List<Object>>> expected() {
      return answers.values().stream().flatMap(Set::stream).findFirst();
    }

    List<String> problems() {
      List<String> problems = new ArrayList<>();
      errors.forEach(
          (engine, error) -> problems.add("Q%s fails on %s: %s".formatted(number, engine, error)));
      answers.forEach(
          (engine, all) ->
              all.stream()
                  .flatMap(
                      rows ->
                          TpchAnswers.difference(number, rows, expected().orElseThrow()).stream())
                  .findFirst()
                  .ifPresent(
                      text ->
                          problems.add("Q%s differs on %s: %s".formatted(number, engine, text))));
      return problems;
    }
  }

  private final double scale;
  private final Set<Engine> engines = EnumSet.noneOf(Engine.class);
  private final double warmUpSeconds;
  private final Path out;
  private final String commit;
  private final String command;
  private final List<Case> cases = new ArrayList<>();
  private final Map<Series, Integer> rounds = new EnumMap<>(Series.class);
  private final long startNs = System.nanoTime();
  private TpchServer server;
  private TpchDuck duck;

  private GpuBenchmark(String[] args) throws IOException {
    scale = Double.parseDouble(args[0]);
    for (String name : args[1].split(",", -1)) {
      engines.add(Engine.valueOf(name.toUpperCase(Locale.ROOT)));
    }
    warmUpSeconds = Double.parseDouble(args[2]);
    out = Path.of(args[3]);
    commit = args[4];
    command = args[5];
    // The specification divides the fraction of query 11 by the scale, which it takes to be at
    // least 1.
    BigDecimal fraction =
        new BigDecimal(0.0001 / Math.max(1, scale), new MathContext(3)).stripTrailingZeros();
    for (String sql : Tpch.queries()) {
      cases.add(new Case(cases.size() + 1, sql.replace("0.0001", fraction.toPlainString())));
    }
  }

  public static void main(String[] args) throws Exception {
    System.exit(new GpuBenchmark(args).run() ? 0 : 1);
  }

  /** Returns whether all queries have succeeded, with the same answers. */
  private boolean run() throws Exception {
    duck = engines.contains(Engine.DUCKDB) ? new TpchDuck() : null;
    try (TpchServer started = new TpchServer(out.resolve("server.log"))) {
      server = started;
      // This takes seconds on one core, while the server starts.
      var _ = TextPool.getDefaultTextPool().get();
      server.awaitStart();
      progress("started");
      load();
      progress("loaded");
      for (Series series : Series.values()) {
        if (engines.contains(series.engine)) {
          measure(series);
          // A run that meets its time limit leaves the report as far as it has come.
          Files.writeString(out.resolve("tpch.md"), report());
          progress(series.title + ": " + format(sum(series)) + " ms");
        }
      }
      System.out.print(report());
    }
    return cases.stream().allMatch(query -> query.problems().isEmpty());
  }

  private static double secondsSince(long ns) {
    return (System.nanoTime() - ns) / 1e9;
  }

  private void progress(String text) {
    System.out.printf(Locale.ROOT, "%5.1f s  %s%n", secondsSince(startNs), text);
  }

  /** Each core generates a part and appends it, so a table's parts are only roughly in order. */
  private void load() throws Exception {
    List<Callable<Void>> tasks = new ArrayList<>();
    for (TpchTable<?> table : TpchTable.getTables()) {
      server.create(table.getTableName(), Tpch.schema(table));
      if (duck != null) {
        duck.create(table.getTableName(), Tpch.schema(table));
      }
      for (int part = 1; part <= Tpch.parts(table, scale); part++) {
        tasks.add(loading(table, part));
      }
    }
    try (ExecutorService threads = Executors.newFixedThreadPool(CORES)) {
      for (Future<Void> task : threads.invokeAll(tasks)) {
        task.get();
      }
    }
    // The first statement loads the planner, which is not part of any query's time.
    server.run("SELECT r_name, count(*) FROM region GROUP BY r_name ORDER BY r_name", "CPU");
  }

  private Callable<Void> loading(TpchTable<?> table, int part) {
    return () -> {
      Rows rows = Tpch.rows(table, scale, part, Tpch.parts(table, scale));
      server.append(table.getTableName(), rows);
      if (duck != null) {
        duck.append(table.getTableName(), rows);
      }
      return null;
    };
  }

  private void measure(Series series) throws IOException {
    switch (series) {
      case AUTO_FIRST, GPU_FIRST -> repeat(series, 1, 1, 0);
      case DUCKDB -> repeat(series, ROUNDS_MIN, ROUNDS_MAX, warmUpSeconds / 2);
      case CPU -> warmUpAndRepeat(series);
      case GPU -> {
        warmUpAndRepeat(series);
        StringBuilder plans = new StringBuilder();
        cases.forEach(
            query ->
                plans.append("# Q%s\n%s\n\n".formatted(query.number, server.analyze(query.sql))));
        Files.writeString(out.resolve("plans.txt"), plans + server.info("gpu") + "\n");
      }
    }
  }

  private void warmUpAndRepeat(Series series) {
    repeat(series, 0, Integer.MAX_VALUE, warmUpSeconds);
    repeat(series, ROUNDS_MIN, ROUNDS_MAX, warmUpSeconds / 2);
  }

  /**
   * Runs all queries in turn, for some seconds but within the given numbers of rounds. The times
   * replace those that the series had.
   */
  private void repeat(Series series, int roundsMin, int roundsMax, double seconds) {
    cases.forEach(query -> query.timesNs.put(series, new ArrayList<>()));
    long start = System.nanoTime();
    int round = 0;
    for (; round < roundsMin || (round < roundsMax && secondsSince(start) < seconds); round++) {
      cases.forEach(query -> execute(query, series));
    }
    rounds.put(series, round);
  }

  private void execute(Case query, Series series) {
    Engine engine = series.engine;
    if (query.errors.containsKey(engine)) {
      return;
    }
    try {
      Run run =
          engine == Engine.DUCKDB ? duck.run(query.sql) : server.run(query.sql, engine.name());
      query.timesNs.get(series).add(run.ns);
      Set<List<List<Object>>> answers =
          query.answers.computeIfAbsent(engine, _ -> new LinkedHashSet<>());
      // Once enough are kept, only an answer that really differs from the first one is added.
      if (answers.size() < ANSWERS_MAX
          || (answers.size() == ANSWERS_MAX
              && TpchAnswers.difference(query.number, run.rows, answers.iterator().next())
                  .isPresent())) {
        answers.add(run.rows);
      }
    } catch (SQLException | RuntimeException e) {
      query.errors.put(engine, e.getMessage());
      progress("Q%s fails on %s: %s".formatted(query.number, engine, e.getMessage()));
    }
  }

  private double sum(Series series) {
    return cases.stream().mapToDouble(query -> query.millis(series)).sum();
  }

  private double geometricMean(Series series) {
    return Math.exp(
        cases.stream().mapToDouble(query -> Math.log(query.millis(series))).sum() / cases.size());
  }

  private static String format(double millis) {
    return Double.isNaN(millis) ? "failed" : String.format(Locale.ROOT, "%,.2f", millis);
  }

  private String report() throws IOException, SQLException {
    Set<Series> columns = rounds.keySet();
    StringBuilder text = new StringBuilder();
    text.append(
        "# TPC-H at scale %s\n\n"
            .formatted(BigDecimal.valueOf(scale).stripTrailingZeros().toPlainString()));
    text.append(
        "Milliseconds until the client has all rows. A first run follows the columns to its left on"
            + " the same server.\n");
    text.append(
        "The other columns are medians. DuckDB runs in the client's process, with its tables in"
            + " memory.\n\n");
    text.append(line("query | rows", columns.stream().map(series -> series.title)));
    text.append(line("--- | ---:", columns.stream().map(_ -> "---:")));
    for (Case query : cases) {
      String head =
          query.number + " | " + query.expected().map(rows -> "" + rows.size()).orElse("");
      text.append(line(head, columns.stream().map(series -> format(query.millis(series)))));
    }
    text.append(line("sum | ", columns.stream().map(series -> format(sum(series)))));
    text.append(
        line("geometric mean | ", columns.stream().map(series -> format(geometricMean(series)))));
    text.append(line("rounds | ", rounds.values().stream().map(String::valueOf)));
    List<String> problems = cases.stream().flatMap(query -> query.problems().stream()).toList();
    List<Engine> compared =
        columns.stream().map(series -> series.engine).sorted().distinct().toList();
    text.append(
        "\nAnswers are compared with those of %s: %s.\n"
            .formatted(
                compared.getFirst(), problems.isEmpty() ? "all agree" : "**there are problems**"));
    problems.forEach(problem -> text.append("- ").append(problem).append('\n'));
    return text + "\n" + setting();
  }

  private static String line(String head, Stream<String> cells) {
    return cells.collect(Collectors.joining(" | ", "| " + head + " | ", " |\n"));
  }

  private String setting() throws IOException, SQLException {
    OperatingSystemMXBean system = ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class);
    Path driver = Path.of("/proc/driver/nvidia/version");
    return """
    - Machine: %s, %s cores, %s GiB, Linux %s
    - GPU: %s; driver %s
    - Hydrion %s on Java %s%s
    - Command: `%s%s`
    """
        .formatted(
            find(Files.readString(Path.of("/proc/cpuinfo")), "model name\\s*: (.*)"),
            CORES,
            system.getTotalMemorySize() >> 30,
            system.getVersion(),
            find(server.info("gpu"), "gpu_name:(.+)"),
            find(Files.exists(driver) ? Files.readString(driver) : "", " (\\d{3}\\.[\\d.]+) "),
            commit,
            Runtime.version(),
            duck == null ? "" : "; DuckDB " + duck.version(),
            Optional.ofNullable(System.getenv("HYDRION_JAVA_OPTS"))
                .map("HYDRION_JAVA_OPTS='%s' "::formatted)
                .orElse(""),
            command);
  }

  private static String find(String text, String regex) {
    return Pattern.compile(regex)
        .matcher(text)
        .results()
        .map(match -> match.group(1))
        .findFirst()
        .orElse("unknown");
  }
}
