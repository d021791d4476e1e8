package io.hydrion.benchmarks;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.table.Rows;
import io.hydrion.table.Schema;
import io.hydrion.table.Table;
import io.hydrion.table.cpu.CpuEngine;
import io.hydrion.table.cpu.Query;
import io.hydrion.table.data.Type;
import io.hydrion.table.format.ArrowWriter;
import io.hydrion.table.plan.Plan.Scan;
import io.hydrion.util.Bytes;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.Arrays;
import java.util.Locale;
import java.util.function.IntConsumer;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.commands.ProtocolCommand;

/**
 * Tables as a client sees them, by Jedis over a socket: how fast Arrow is loaded, and how long a
 * query for one row takes. {@code benchmarks/tables --server} runs it.
 */
public final class TableServerBenchmark {
  private static final int QUERIES = 20_000;

  private final int rows;
  private final Jedis client;

  private TableServerBenchmark(int rows, Jedis client) {
    this.rows = rows;
    this.client = client;
  }

  public static void main(String[] args) throws IOException {
    int rows = Integer.parseInt(args[0]);
    int rounds = Integer.parseInt(args[1]);
    try (Hydrion server = Hydrion.start(Config.builder().port(0).build());
        Jedis client = new Jedis("localhost", server.port(), 60_000)) {
      TableServerBenchmark benchmark = new TableServerBenchmark(rows, client);
      benchmark.load(rounds);
      benchmark.queries(rounds);
    }
  }

  private Object run(String command, byte[]... arguments) {
    ProtocolCommand raw = () -> Bytes.utf8(command);
    return client.sendCommand(raw, arguments);
  }

  private Object run(String line) {
    String[] words = line.split(" ");
    byte[][] arguments = Arrays.stream(words).skip(1).map(Bytes::utf8).toArray(byte[][]::new);
    return run(words[0], arguments);
  }

  /** Two columns of integers, one of floating-point numbers, and one of few different texts. */
  private byte[] arrow() throws IOException {
    Schema schema =
        Schema.builder()
            .column("id", Type.I64)
            .column("a", Type.I32)
            .column("b", Type.F64)
            .column("c", Type.TEXT)
            .build();
    Table table = new Table(schema);
    Rows all = new Rows(schema);
    for (long i = 0; i < rows; i++) {
      long x = i * 48271 % 2147483647;
      all.add(i, x % 100_000, x / 64.0, Bytes.utf8("text " + x % 1000));
    }
    table.insert(all);
    ByteArrayOutputStream stream = new ByteArrayOutputStream();
    ArrowWriter.write(CpuEngine.execute(new Scan("t", table), Query.unlimited()), stream);
    return stream.toByteArray();
  }

  private void load(int rounds) throws IOException {
    byte[] stream = arrow();
    double[] rates = new double[rounds];
    // The first rounds warm up: they are not counted.
    for (int round = -20; round < rounds; round++) {
      run("DEL t");
      long start = System.nanoTime();
      run("TABLE.LOAD", Bytes.utf8("t"), Bytes.utf8("FORMAT"), Bytes.utf8("ARROW"), stream);
      if (round >= 0) {
        rates[round] = (double) stream.length / (System.nanoTime() - start);
      }
    }
    Arrays.sort(rates);
    System.out.printf(
        Locale.ROOT,
        "load of Arrow, %d MB: %.2f GB/s (%.2f–%.2f)%n",
        stream.length / 1_000_000,
        rates[rounds / 2],
        rates[0],
        rates[rounds - 1]);
  }

  private void queries(int rounds) {
    run("TABLE.INDEX t id");
    run("SET key value");
    byte[][] sql = {
      Bytes.utf8("1"),
      Bytes.utf8("t"),
      Bytes.utf8("SELECT * FROM t WHERE id = ?"),
      Bytes.utf8("PARAMS"),
      Bytes.utf8("1"),
      Bytes.EMPTY
    };
    byte[][] stages = {Bytes.utf8("1"), Bytes.utf8("t"), Bytes.utf8("FILTER"), Bytes.EMPTY};
    for (int round = 0; round < rounds; round++) {
      measure("GET, for comparison", i -> run("GET", Bytes.utf8("key")));
      measure(
          "one row by index, SQL",
          i -> {
            sql[5] = Bytes.utf8("" + i * 7919L % rows);
            run("TABLE.SQL", sql);
          });
      measure(
          "one row by index, stages",
          i -> {
            stages[3] = Bytes.utf8("id = " + i * 7919L % rows);
            run("TABLE.QUERY", stages);
          });
    }
  }

  private static void measure(String name, IntConsumer query) {
    long[] times = new long[QUERIES];
    for (int i = 0; i < QUERIES; i++) {
      long start = System.nanoTime();
      query.accept(i);
      times[i] = System.nanoTime() - start;
    }
    Arrays.sort(times);
    System.out.printf(
        Locale.ROOT,
        "%s: median %.1f µs, 99 %% within %.1f µs%n",
        name,
        times[QUERIES / 2] / 1e3,
        times[QUERIES / 100 * 99] / 1e3);
  }
}
