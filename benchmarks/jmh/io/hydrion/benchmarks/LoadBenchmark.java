package io.hydrion.benchmarks;

import io.hydrion.module.table.sql.Tpch;
import io.hydrion.util.Bytes;
import io.trino.tpch.LineItem;
import io.trino.tpch.TpchTable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.Writer;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.Collections;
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
  /**
   * A larger file repeats this many rows. TABLE.LOAD takes up to 512 MB, so it gets the file with
   * those rows several times. That file also warms up each way of loading.
   */
  private static final long PART_ROWS = 2_000_000;

  /** A round begins when the processes have used less than a tenth of a core for this long. */
  private static final int IDLE_MILLIS = 300;

  private static final int IDLE_WAITS_MAX = 1000;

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
  private final long partRows;
  private final int rounds;
  private final Path folder;
  private final Statement duck;
  private final int port;
  private final Process server;

  private interface Load {
    void run(long rows) throws Exception;
  }

  /** Elapsed and CPU seconds, and the slowest PING in milliseconds. */
  private record Cost(double seconds, double cpuSeconds, double pingMillis) {}

  private LoadBenchmark(long rows, int rounds, Path folder, Statement duck) throws IOException {
    this.rows = rows;
    partRows = Math.min(rows, PART_ROWS);
    if (rows % partRows != 0) {
      throw new IllegalArgumentException("more rows must be a multiple of " + PART_ROWS);
    }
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

  private Path file(long size, String format) {
    return folder.resolve("lineitem-0-" + size + "." + format);
  }

  private void generate() throws IOException, SQLException {
    if (!Files.exists(file(partRows, "csv"))) {
      generatePart();
    }
    if (!Files.exists(file(rows, "csv"))) {
      String part = "'" + file(partRows, "parquet") + "'";
      write(
          rows,
          "FROM read_parquet(%s)".formatted(Collections.nCopies((int) (rows / partRows), part)));
    }
  }

  private void generatePart() throws IOException, SQLException {
    Path text = folder.resolve("lineitem.tbl");
    try (Writer out = Files.newBufferedWriter(text)) {
      Iterator<LineItem> items =
          TpchTable.LINE_ITEM.createGenerator(partRows / 5.9e6 + 0.01, 1, 1).iterator();
      for (long row = 0; row < partRows; row++) {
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
    write(partRows, "FROM t");
    duck.execute("DROP TABLE t");
  }

  private void write(long size, String query) throws SQLException {
    for (String format : List.of("parquet", "csv")) {
      duck.execute("COPY (%s) TO '%s'".formatted(query, file(size, format)));
    }
  }

  /** The three ways take turns, so that changes in the machine's speed affect them alike. */
  private void compare(String format) throws Exception {
    Load duckDb = size -> duck.execute("CREATE TABLE t AS FROM '" + file(size, format) + "'");
    Load command =
        size -> {
          for (long sent = 0; sent < size; sent += partRows) {
            send(file(partRows, format));
          }
        };
    Load tool =
        size -> {
          if (start("table", "load", "-p", "" + port, "" + file(size, format), "t").waitFor()
              != 0) {
            throw new IllegalStateException(Files.readString(folder.resolve("table.log")));
          }
        };
    List<Cost> theirs = new ArrayList<>();
    List<Cost> byCommand = new ArrayList<>();
    List<Cost> byTool = new ArrayList<>();
    try (Jedis client = connect()) {
      for (int round = 0; round <= rounds; round++) {
        long size = round == 0 ? partRows : rows;
        theirs.add(measure(duckDb, size, client));
        String expected = round == rounds ? duckAnswer() : "";
        duck.execute("DROP TABLE t");
        byCommand.add(measure(command, size, client));
        checkAndDelete(client, expected);
        byTool.add(measure(tool, size, client));
        checkAndDelete(client, expected);
      }
    }
    print(format, "DuckDB", theirs, theirs);
    print(format, "TABLE.LOAD", byCommand, theirs);
    print(format, "hydrion table load", byTool, theirs);
  }

  private String duckAnswer() throws SQLException {
    List<String> values = new ArrayList<>();
    try (ResultSet answer = duck.executeQuery(CHECK)) {
      answer.next();
      for (int i = 1; i <= answer.getMetaData().getColumnCount(); i++) {
        values.add(answer.getString(i));
      }
    }
    return String.join(",", values);
  }

  /** Runs TABLE.LOAD without reading the file into memory, which Jedis would need. */
  private void send(Path file) throws IOException {
    try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port);
        InputStream in = Files.newInputStream(file)) {
      socket.setTcpNoDelay(true);
      OutputStream out = socket.getOutputStream();
      out.write(Bytes.of("*3\r\n$10\r\nTABLE.LOAD\r\n$1\r\nt\r\n$" + Files.size(file) + "\r\n"));
      byte[] buffer = new byte[256 << 10];
      for (int n = in.read(buffer); n >= 0; n = in.read(buffer)) {
        out.write(buffer, 0, n);
      }
      out.write(Bytes.of("\r\nQUIT\r\n"));
      String reply = Bytes.string(socket.getInputStream().readAllBytes());
      if (!reply.matches("(?s)[:*].*")) {
        throw new IOException(reply);
      }
    }
  }

  /** Compares the table with DuckDB's, unless the expected answer is empty. */
  private static void checkAndDelete(Jedis client, String expected) {
    if (!expected.isEmpty()) {
      byte[] csv =
          (byte[])
              client.sendCommand(
                  () -> Bytes.of("TABLE.SQL"),
                  "1",
                  "t",
                  CHECK,
                  "FORMAT",
                  "CSV",
                  "TIMEOUT",
                  "600000");
      String actual = Bytes.string(csv).lines().toList().getLast();
      if (!actual.equals(expected)) {
        throw new IllegalStateException(actual + " instead of " + expected);
      }
    }
    client.del("t");
  }

  private Jedis connect() throws IOException, InterruptedException {
    for (int attempts = 1200; attempts > 0 && server.isAlive(); attempts--) {
      Jedis client = new Jedis("127.0.0.1", port); // connects at its first command
      try {
        client.dbSize();
        client.getConnection().setSoTimeout(600_000);
        return client;
      } catch (redis.clients.jedis.exceptions.JedisException e) {
        client.close();
        Thread.sleep(100);
      }
    }
    throw new IllegalStateException(Files.readString(folder.resolve("server.log")));
  }

  private Cost measure(Load load, long size, Jedis other) throws Exception {
    awaitIdle();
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
      load.run(size);
    }
    return new Cost(
        (System.nanoTime() - start) / 1e9, cpuSeconds() - cpu, pingNanosMax.get() / 1e6);
  }

  /** Waits while the server warms itself up after its start, or collects the last table. */
  private void awaitIdle() throws IOException, InterruptedException {
    for (int waits = IDLE_WAITS_MAX; waits > 0; waits--) {
      double before = cpuSeconds();
      Thread.sleep(IDLE_MILLIS);
      if (cpuSeconds() - before < IDLE_MILLIS / 1e4) {
        return;
      }
    }
    throw new IllegalStateException("the server stays busy");
  }

  /** Leaves out the first round, which warms up. */
  private static double median(List<Cost> costs, ToDoubleFunction<Cost> figure) {
    return costs.stream().skip(1).mapToDouble(figure).sorted().toArray()[(costs.size() - 1) / 2];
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

  private static void print(String format, String by, List<Cost> costs, List<Cost> theirs) {
    System.out.printf(
        Locale.ROOT,
        "| %s | %s | %.2f | %.2f | %.2f | %.0f |%n",
        format,
        by,
        median(costs, Cost::seconds),
        median(costs, Cost::seconds) / median(theirs, Cost::seconds),
        median(costs, Cost::cpuSeconds),
        median(costs, Cost::pingMillis));
    System.err.println(
        "seconds of the warm-up and the rounds: "
            + costs.stream().map(cost -> (float) cost.seconds).toList());
  }
}
