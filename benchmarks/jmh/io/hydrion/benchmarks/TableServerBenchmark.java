package io.hydrion.benchmarks;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.cpu.CpuEngine;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.encoding.Longs;
import io.hydrion.module.table.encoding.Packer;
import io.hydrion.module.table.format.ArrowWriter;
import io.hydrion.module.table.format.ByteSource;
import io.hydrion.module.table.format.Codec;
import io.hydrion.module.table.format.LoadOptions;
import io.hydrion.module.table.format.TableFile;
import io.hydrion.module.table.format.TableLog;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.util.Bytes;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.LongBuffer;
import java.util.Arrays;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntConsumer;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.commands.ProtocolCommand;

/**
 * Benchmarks tables through Jedis over a socket: loading Arrow data, single-row queries, the
 * latency of other clients while queries run, and codecs. {@code benchmarks/tables --server} runs
 * it.
 */
public final class TableServerBenchmark {
  private static final int QUERIES = 20_000;
  private static final int CODEC_BYTES = 8_000_000;
  private static final long WARM_UP_NANOS = 2_000_000_000;
  private static final long PAUSE_NANOS = 100_000;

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
      benchmark.bystander(server.port(), rounds);
      benchmark.codecs(rounds);
      benchmark.packing(rounds);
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

  /**
   * Returns Arrow data with two integer columns, a floating-point column and a low-cardinality text
   * column.
   */
  private byte[] arrow() throws IOException {
    Schema schema =
        Schema.builder()
            .column("id", Type.I64)
            .column("a", Type.I32)
            .column("b", Type.F64)
            .column("c", Type.TEXT)
            .build();
    Table table = Table.empty(schema);
    Rows all = new Rows(schema);
    for (long i = 0; i < rows; i++) {
      long x = i * 48271 % 2147483647;
      all.add(i, x % 100_000, x / 64.0, Bytes.utf8("text " + x % 1000));
    }
    table = table.with(all);
    ByteArrayOutputStream stream = new ByteArrayOutputStream();
    ArrowWriter.write(CpuEngine.execute(new Scan("t", table), Query.unlimited()), stream);
    return stream.toByteArray();
  }

  private void load(int rounds) throws IOException {
    byte[] stream = arrow();
    byte[][] load = {
      Bytes.utf8("t"), Bytes.utf8("FORMAT"), Bytes.utf8("ARROW"), stream, Bytes.utf8("REPLACE")
    };
    rate("SET, for comparison", stream.length, rounds, () -> run("SET", Bytes.utf8("key"), stream));
    rate("load of Arrow", stream.length, rounds, () -> run("TABLE.LOAD", load));
    rate(
        "load of Arrow, without the server",
        stream.length,
        rounds,
        () -> {
          TableLog.Insertion insertion = new TableLog.Insertion(Query.unlimited());
          TableFile file =
              TableFile.open(ByteSource.of(stream), LoadOptions.NONE, Query.unlimited());
          file.read(file.schema(), insertion::add);
          insertion.finish();
        });
  }

  /** ECHO moves the same bytes and computes nothing, which shows what a faster codec could gain. */
  private void codecs(int rounds) throws IOException {
    byte[] data = Arrays.copyOf(arrow(), CODEC_BYTES);
    rate("ECHO, for comparison", data.length, rounds, () -> run("ECHO", data));
    for (Codec codec : Codec.values()) {
      byte[] name = Bytes.utf8(codec.name());
      byte[] encoded = (byte[]) run("CODEC.ENCODE", name, data);
      rate("encode " + codec, data.length, rounds, () -> run("CODEC.ENCODE", name, data));
      rate("decode " + codec, data.length, rounds, () -> run("CODEC.DECODE", name, encoded));
    }
  }

  /**
   * Measures bit packing, the part of the DELTA codec that a GPU could take over, and compares it
   * with the memory copies that using the GPU would require.
   */
  private void packing(int rounds) {
    long[] times = new long[CODEC_BYTES / Long.BYTES];
    Arrays.setAll(times, i -> 1_700_000_000_000L + 1000L * i + i * 48271L % 997);
    ByteBuffer bytes = ByteBuffer.allocate(CODEC_BYTES).order(ByteOrder.LITTLE_ENDIAN);
    bytes.asLongBuffer().put(times);
    byte[] name = Bytes.utf8("DELTA");
    byte[] encoded = (byte[]) run("CODEC.ENCODE", name, bytes.array());
    rate("encode timestamps", CODEC_BYTES, rounds, () -> run("CODEC.ENCODE", name, bytes.array()));
    rate("decode timestamps", CODEC_BYTES, rounds, () -> run("CODEC.DECODE", name, encoded));
    Longs packed = Packer.CPU.pack(times.clone(), true, times[0]);
    rate("pack alone", CODEC_BYTES, rounds, () -> Packer.CPU.pack(times.clone(), true, times[0]));
    rate("unpack alone", CODEC_BYTES, rounds, () -> Packer.CPU.unpack(packed, true, times[0]));
    LongBuffer stage =
        ByteBuffer.allocateDirect(CODEC_BYTES).order(ByteOrder.nativeOrder()).asLongBuffer();
    rate("copy off the heap", CODEC_BYTES, rounds, () -> stage.put(0, times.clone()));
    rate("copy to the heap", CODEC_BYTES, rounds, () -> stage.get(0, new long[times.length]));
  }

  private static void rate(String name, int bytes, int rounds, Runnable task) {
    long warm = System.nanoTime() + WARM_UP_NANOS;
    while (System.nanoTime() < warm) {
      task.run();
    }
    double[] rates = new double[rounds];
    for (int round = 0; round < rounds; round++) {
      long start = System.nanoTime();
      task.run();
      rates[round] = (double) bytes / (System.nanoTime() - start);
    }
    Arrays.sort(rates);
    System.out.printf(
        Locale.ROOT,
        "%s, %d MB: %.2f GB/s (%.2f–%.2f)%n",
        name,
        bytes / 1_000_000,
        rates[rounds / 2],
        rates[0],
        rates[rounds - 1]);
  }

  /**
   * Measures the latency of GET on a key in the table's shard, with and without a second client
   * that queries the table nonstop.
   */
  private void bystander(int port, int rounds) {
    run("SET {t}key value");
    for (int round = 0; round < rounds; round++) {
      pacedGets("GET alone");
      AtomicBoolean isDone = new AtomicBoolean();
      CompletableFuture<Integer> queries =
          CompletableFuture.supplyAsync(() -> queryUntil(isDone, port));
      pacedGets("GET beside queries");
      isDone.set(true);
      System.out.println("queries meanwhile: " + queries.join());
    }
  }

  private static int queryUntil(AtomicBoolean isDone, int port) {
    try (Jedis analyst = new Jedis("localhost", port, 60_000)) {
      int queries = 0;
      for (; !isDone.get(); queries++) {
        analyst.sendCommand(
            () -> Bytes.utf8("TABLE.SQL"),
            "1",
            "t",
            "SELECT c, SUM(b) s FROM t WHERE a < 50000 GROUP BY c ORDER BY s LIMIT 10");
      }
      return queries;
    }
  }

  /** The pauses keep the client from occupying a core, and spread the requests over time. */
  private void pacedGets(String name) {
    long[] times = new long[QUERIES / 2];
    for (int i = 0; i < times.length; i++) {
      LockSupport.parkNanos(PAUSE_NANOS);
      long start = System.nanoTime();
      client.get("{t}key");
      times[i] = System.nanoTime() - start;
    }
    report(name, times);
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
    report(name, times);
  }

  private static void report(String name, long[] times) {
    Arrays.sort(times);
    System.out.printf(
        Locale.ROOT,
        "%s: median %.1f µs, p99 %.1f µs, p99.9 %.1f µs%n",
        name,
        times[times.length / 2] / 1e3,
        times[times.length / 100 * 99] / 1e3,
        times[times.length / 1000 * 999] / 1e3);
  }
}
