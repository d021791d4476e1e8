package io.hydrion.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;

/**
 * A race between clients that fill their client-side caches and clients that write. After each
 * round, no cache may remain stale.
 */
public final class CacheRace {
  public static final List<String> KEYS = IntStream.range(0, 12).mapToObj(i -> "k" + i).toList();

  private CacheRace() {}

  /**
   * Runs the race between caching clients and writers.
   *
   * @param disturbance runs concurrently with each round, and receives the round's number
   */
  public static void run(int readPort, int writePort, int rounds, IntConsumer disturbance)
      throws Exception {
    long seed = TestSeed.get();
    Random random = new Random(seed);
    try (CachingClient first = new CachingClient(readPort, "");
        CachingClient second = new CachingClient(readPort, "OPTOUT NOLOOP");
        CachingClient third = new CachingClient(readPort, "BCAST PREFIX k");
        TestSocket writer = new TestSocket(writePort);
        TestSocket otherWriter = new TestSocket(writePort);
        ExecutorService threads = Executors.newCachedThreadPool()) {
      List<CachingClient> readers = List.of(first, second, third);
      int checked = 0;
      for (int i = 0; i < TestEffort.times(rounds); i++) {
        int round = i;
        List<Callable<Object>> tasks = new ArrayList<>();
        for (CachingClient reader : readers) {
          Random own = new Random(random.nextLong());
          tasks.add(() -> read(reader, own));
        }
        for (TestSocket socket : List.of(writer, otherWriter)) {
          Random own = new Random(random.nextLong());
          tasks.add(() -> write(socket, own));
        }
        tasks.add(Executors.callable(() -> disturbance.accept(round)));
        for (Future<Object> task : threads.invokeAll(tasks)) {
          task.get();
        }
        for (CachingClient reader : readers) {
          await("seed " + seed + ", round " + round)
              .pollInSameThread()
              .pollDelay(Duration.ZERO)
              .pollInterval(Duration.ofMillis(2))
              .atMost(Duration.ofSeconds(30))
              .untilAsserted(() -> assertFresh(reader, writer));
          checked += reader.cache.size();
        }
      }
      assertThat(checked).as("cached values, seed %d", seed).isPositive();
    }
  }

  private static Object read(CachingClient reader, Random random) throws IOException {
    for (int i = 0; i < 4; i++) {
      reader.fill(KEYS, random);
    }
    return reader;
  }

  private static Object write(TestSocket writer, Random random) throws IOException {
    for (int i = 0; i < 12; i++) {
      String key = KEYS.get(random.nextInt(KEYS.size()));
      String value = "v" + random.nextInt();
      switch (random.nextInt(8)) {
        case 0 -> writer.call("DEL", key);
        case 1 -> writer.call("SET", key, value, "PX", "1");
        default -> writer.call("SET", key, value);
      }
    }
    return writer;
  }

  private static void assertFresh(CachingClient reader, TestSocket truth) throws IOException {
    reader.takeInvalidated();
    for (var entry : reader.cache.entrySet()) {
      assertThat(entry.getValue()).as(entry.getKey()).isEqualTo(truth.call("GET", entry.getKey()));
    }
  }
}
