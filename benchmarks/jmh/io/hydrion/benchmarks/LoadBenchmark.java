package io.hydrion.benchmarks;

import io.hydrion.module.table.sql.Tpch;
import io.hydrion.util.Bytes;
import io.trino.tpch.LineItem;
import io.trino.tpch.TpchTable;
import java.io.IOException;
import java.io.Writer;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.ToDoubleFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import redis.clients.jedis.Jedis;

/**
 * Loads TPC-H's lineitem from Parquet and CSV, by {@code hydrion table load}, by TABLE.LOAD and in
 * DuckDB, each on all cores, and compares the tables. Another client sends PING meanwhile. {@code
 * benchmarks/tables --load} runs this benchmark, on Linux.
 *
 * <p>The variable HYDRION_COMMAND replaces {@code ./hydrion}, and LOAD_FILES names a folder that
 * keeps the generated files for further runs.
 */
public final class LoadBenchmark {
  /** TABLE.LOAD takes up to 512 MB, so it gets files of at most this many rows, one by one. */
  private static final long PART_ROWS = 2_000_000;

  private static final String CHECK =
      """
      SELECT count(*), sum(l_orderkey), sum(l_partkey * l_linenumber),
        sum(CAST(round(l_extendedprice * 100) AS BIGINT)), sum(CAST(round(l_tax * 100) AS BIGINT)),
        min(l_shipdate), max(l_receiptdate), sum(length(l_comment)), sum(length(l_shipinstruct)),
        count(DISTINCT l_shipmode) FROM t\
      """;

  private final List<String> hydrion =
      List.of(System.getenv().getOrDefault("HYDRION_COMMAND", "./hydrion").split(" "));

  private final long rows;
  private final int rounds;
  private final Path folder;
  private final Statement duck;
  private final int port;
  private final Process server;

  private interface Load {
    void run() throws Exception;
  }

  /** The median of the rounds: elapsed and CPU seconds, and the slowest PING in milliseconds. */
  private record Cost(double seconds, double cpuSeconds, double pingMillis) {}

  private LoadBenchmark(long rows, int rounds, Path folder, Statement duck) throws IOException {
    this.rows = rows;
    this.rounds = rounds;
    this.folder = folder;
    this.duck = duck;
    try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      port = free.getLocalPort();
    }
    server =
        start(
            "server",
            "--port",
            "" + port,
            "--dir",
            folder.toString(),
            "--save",
            "",
            "--appendonly",
            "no");
  }

  public static void main(String[] args) throws Exception {
    String kept = System.getenv("LOAD_FILES");
    Path folder = kept == null ? Files.createTempDirectory("hydrion-load") : Path.of(kept);
    try (Connection connection = DriverManager.getConnection("jdbc:duckdb:");
        Statement duck = connection.createStatement()) {
      LoadBenchmark benchmark =
          new LoadBenchmark(
              Long.parseLong(args[0]),
              Integer.parseInt(args[1]),
              Files.createDirectories(folder),
              duck);
      try {
        benchmark.generate();
        System.out.println(
            "| file | loaded by | seconds | times DuckDB's | CPU seconds | slowest PING, ms |");
        System.out.println("|---|---|---|---|---|---|");
        benchmark.compare("parquet");
        benchmark.compare("csv");
      } finally {
        benchmark.server.destroy();
        benchmark.server.waitFor();
      }
    } finally {
      if (kept == null) {
        try (Stream<Path> files = Files.walk(folder)) {
          files.sorted(Comparator.reverseOrder()).forEach(file -> file.toFile().delete());
        }
      }
    }
  }

  private Process start(String... arguments) throws IOException {
    return new ProcessBuilder(Stream.concat(hydrion.stream(), Stream.of(arguments)).toList())
        .redirectErrorStream(true)
        .redirectOutput(folder.resolve(arguments[0] + ".log").toFile())
        .start();
  }

  /** Returns the file that has a range of the rows. */
  private Path file(long from, long to, String format) {
    return folder.resolve("lineitem-" + from + "-" + to + "." + format);
  }

  private void generate() throws IOException, SQLException {
    if (Files.exists(file(0, rows, "csv"))) {
      return;
    }
    Path text = folder.resolve("lineitem.tbl");
    try (Writer out = Files.newBufferedWriter(text)) {
      Iterator<LineItem> items =
          TpchTable.LINE_ITEM.createGenerator(rows / 5.9e6 + 0.01, 1, 1).iterator();
      for (long row = 0; row < rows; row++) {
        out.write(items.next().toLine().replaceFirst("\\|$", "\n"));
      }
    }
    String columns =
        Tpch.schema(TpchTable.LINE_ITEM).columns().stream()
            .map(column -> column.name() + " " + column.type())
            .collect(Collectors.joining(", "))
            .replace("I64", "BIGINT")
            .replace("I32", "INTEGER");
    duck.execute("CREATE TABLE t (" + columns + ")");
    duck.execute("COPY t FROM '" + text + "' (FORMAT csv, DELIMITER '|', HEADER false)");
    Files.delete(text);
    for (String format : List.of("parquet", "csv")) {
      for (long from = 0; rows > PART_ROWS && from < rows; from += PART_ROWS) {
        write(from, Math.min(rows, from + PART_ROWS), format);
      }
      write(0, rows, format);
    }
    duck.execute("DROP TABLE t");
  }

  private void write(long from, long to, String format) throws SQLException {
    duck.execute(
        "COPY (FROM t WHERE rowid >= %s AND rowid < %s) TO '%s'"
            .formatted(from, to, file(from, to, format)));
  }

  private void compare(String format) throws Exception {
    Path whole = file(0, rows, format);
    Cost theirs =
        measure(
            () -> duck.execute("DROP TABLE IF EXISTS t"),
            () -> duck.execute("CREATE TABLE t AS FROM '" + whole + "'"));
    List<String> expected = new ArrayList<>();
    try (ResultSet answer = duck.executeQuery(CHECK)) {
      answer.next();
      for (int i = 1; i <= answer.getMetaData().getColumnCount(); i++) {
        expected.add(answer.getString(i));
      }
    }
    duck.execute("DROP TABLE t");
    print(format, "DuckDB", theirs, theirs);
    try (Jedis client = connect()) {
      Load command =
          () -> {
            for (long from = 0; from < rows; from += PART_ROWS) {
              byte[] part =
                  Files.readAllBytes(file(from, Math.min(rows, from + PART_ROWS), format));
              client.sendCommand(() -> Bytes.of("TABLE.LOAD"), Bytes.of("t"), part);
            }
          };
      print(format, "TABLE.LOAD", measure(() -> client.del("t"), command), theirs);
      check(client, expected);
      Load tool =
          () -> {
            if (start("table", "load", "-p", "" + port, whole.toString(), "t").waitFor() != 0) {
              throw new IllegalStateException(Files.readString(folder.resolve("table.log")));
            }
          };
      print(format, "hydrion table load", measure(() -> client.del("t"), tool), theirs);
      check(client, expected);
      client.del("t");
    }
  }

  private static void check(Jedis client, List<String> expected) {
    byte[] csv =
        (byte[])
            client.sendCommand(
                () -> Bytes.of("TABLE.SQL"), "1", "t", CHECK, "FORMAT", "CSV", "TIMEOUT", "600000");
    String actual = Bytes.string(csv).lines().toList().getLast();
    if (!actual.equals(String.join(",", expected))) {
      throw new IllegalStateException(actual + " instead of " + expected);
    }
  }

  private Jedis connect() throws IOException, InterruptedException {
    for (int attempts = 1200; attempts > 0 && server.isAlive(); attempts--) {
      Jedis client = new Jedis("127.0.0.1", port, 600_000);
      try {
        client.dbSize();
        return client;
      } catch (redis.clients.jedis.exceptions.JedisException e) {
        client.close();
        Thread.sleep(100);
      }
    }
    throw new IllegalStateException(Files.readString(folder.resolve("server.log")));
  }

  /** Runs a load once to warm up, and then for each round. */
  private Cost measure(Load clear, Load load) throws Exception {
    List<Cost> costs = new ArrayList<>();
    try (Jedis other = connect()) {
      for (int round = -1; round < rounds; round++) {
        clear.run();
        AtomicLong pingNanosMax = new AtomicLong();
        double cpu = cpuSeconds();
        long start = System.nanoTime();
        ScheduledExecutorService pings = Executors.newSingleThreadScheduledExecutor();
        try (pings) {
          Runnable ping =
              () -> {
                long sent = System.nanoTime();
                other.ping();
                pingNanosMax.accumulateAndGet(System.nanoTime() - sent, Math::max);
              };
          var unused = pings.scheduleWithFixedDelay(ping, 0, 10, TimeUnit.MILLISECONDS);
          load.run();
        }
        costs.add(
            new Cost(
                (System.nanoTime() - start) / 1e9, cpuSeconds() - cpu, pingNanosMax.get() / 1e6));
      }
    }
    costs.removeFirst();
    return new Cost(
        median(costs, Cost::seconds),
        median(costs, Cost::cpuSeconds),
        median(costs, Cost::pingMillis));
  }

  private static double median(List<Cost> costs, ToDoubleFunction<Cost> figure) {
    return costs.stream().mapToDouble(figure).sorted().toArray()[costs.size() / 2];
  }

  /** Returns the CPU time of this process, the tools that it has run, and the server. */
  private double cpuSeconds() throws IOException {
    long ticks = 0;
    for (long pid : new long[] {ProcessHandle.current().pid(), server.pid()}) {
      String[] fields =
          Files.readString(Path.of("/proc/" + pid + "/stat")).split("\\) ")[1].split(" ");
      ticks += Stream.of(fields).skip(11).limit(4).mapToLong(Long::parseLong).sum();
    }
    return ticks / 100.0;
  }

  private static void print(String format, String by, Cost cost, Cost theirs) {
    System.out.printf(
        Locale.ROOT,
        "| %s | %s | %.2f | %.2f | %.2f | %.0f |%n",
        format,
        by,
        cost.seconds,
        cost.seconds / theirs.seconds,
        cost.cpuSeconds,
        cost.pingMillis);
  }
}
