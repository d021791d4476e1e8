package io.hydrion.module.timeseries.command;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.SplittableRandom;
import java.util.TreeMap;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Compares random time series commands with plain lists of samples, bit for bit and across
 * restarts.
 */
@Integration
class SeriesModelTest extends SeriesServers {
  private static final List<String> AGGREGATORS =
      List.of("sum", "avg", "min", "max", "range", "count", "first", "last", "p50");
  private static final List<String> POLICIES =
      List.of("block", "first", "last", "min", "max", "sum");
  private static final int BUCKET = 70;
  private static final int ALIGNMENT = 13;
  private static final int RETENTION = 900;

  private final SplittableRandom random = new SplittableRandom(TestSeed.get());

  /**
   * The expected samples of each time series. "ruled" has a compaction rule for each aggregator,
   * and "kept" has a retention period.
   */
  private final Map<String, NavigableMap<Long, Double>> model =
      Map.of("ruled", new TreeMap<>(), "kept", new TreeMap<>());

  private HydrionClient client;

  @ParameterizedTest
  @ValueSource(strings = {"log-format wal", "aof-use-rdb-preamble no"})
  void series_matchTheModel(String format) {
    Hydrion server = start("a", "appendonly yes", "appendfsync no", format);
    client = server.client();
    script(client, "TS.CREATE ruled; TS.CREATE kept RETENTION " + RETENTION);
    for (String name : AGGREGATORS) {
      script(client, "TS.CREATE " + name);
      script(
          client,
          "TS.CREATERULE ruled %s AGGREGATION %1$s %d %d".formatted(name, BUCKET, ALIGNMENT));
    }
    for (int round = 0; round < TestEffort.times(3); round++) {
      for (int i = 0; i < 1200; i++) {
        change(random.nextInt(4) == 0 ? "kept" : "ruled");
        if (i == 600) {
          script(client, "BGREWRITEAOF");
        } else if (i % 40 == 0) {
          query(random.nextBoolean() ? "kept" : "ruled");
        }
      }
      awaitInfo(client, "aof_rewrite_in_progress:0", "aof_rewrite_scheduled:0");
      Object digest = digest(client);
      server.close();
      clock.advanceMillis(5000);
      server = start("a", "appendonly yes", "appendfsync no", format, "ts-retention-policy 1");
      client = server.client();
      assertThat(digest(client)).isEqualTo(digest);
      model.forEach((key, samples) -> assertReply("TS.RANGE " + key + " - +", samples));
      for (String name : AGGREGATORS) {
        NavigableMap<Long, Double> buckets = aggregate(model.get("ruled"), name, BUCKET, ALIGNMENT);
        assertReply("TS.RANGE " + name + " - + LATEST", buckets);
        buckets.pollLastEntry();
        assertReply("TS.RANGE " + name + " - +", buckets);
      }
    }
  }

  private void change(String key) {
    NavigableMap<Long, Double> samples = model.get(key);
    long last = samples.isEmpty() ? 0 : samples.lastKey();
    long near = Math.max(0, last - random.nextLong(1L << random.nextInt(12)));
    double value =
        random.nextInt(8) == 0 ? random.nextGaussian() : random.nextInt(-999, 999) / 100.0;
    int choice = random.nextInt(100);
    if (choice < 2) {
      long to = near + random.nextLong(150);
      Map<Long, Double> range = samples.subMap(near, true, to, true);
      check(client, "TS.DEL %s %d %d".formatted(key, near, to), (long) range.size());
      range.clear();
    } else if (choice < 15) {
      long time = last + random.nextInt(2);
      check(client, "TS.INCRBY %s %s TIMESTAMP %d".formatted(key, value, time), time);
      samples.put(time, samples.getOrDefault(last, 0.0) + value);
    } else {
      add(key, choice < 35 ? near : last + 1 + random.nextInt(12), value, last);
    }
    if (key.equals("kept") && !samples.isEmpty()) {
      samples.headMap(samples.lastKey() - RETENTION).clear();
    }
  }

  private void add(String key, long time, double value, long last) {
    NavigableMap<Long, Double> samples = model.get(key);
    String policy = POLICIES.get(random.nextInt(POLICIES.size()));
    Object reply =
        run(client, "TS.ADD %s %d %s ON_DUPLICATE %s".formatted(key, time, value, policy));
    if ((key.equals("kept") && time < last - RETENTION)
        || (policy.equals("block") && samples.containsKey(time))) {
      assertThat(reply).asString().startsWith("-ERR TSDB");
      return;
    }
    assertThat(reply).isEqualTo(time);
    samples.merge(
        time,
        value,
        (old, next) ->
            switch (policy) {
              case "first" -> old;
              case "min" -> Math.min(old, next);
              case "max" -> Math.max(old, next);
              case "sum" -> old + next;
              default -> next;
            });
  }

  private void query(String key) {
    NavigableMap<Long, Double> samples = model.get(key);
    long from = random.nextLong(samples.isEmpty() ? 1 : samples.lastKey() + 1);
    long to = from + random.nextLong(3000);
    NavigableMap<Long, Double> range = samples.subMap(from, true, to, true);
    assertReply("TS.REVRANGE %s %d %d".formatted(key, from, to), range.descendingMap());
    String name = AGGREGATORS.get(random.nextInt(AGGREGATORS.size()));
    int duration = random.nextInt(1, 500);
    assertReply(
        "TS.RANGE %s %d %d ALIGN start AGGREGATION %s %d".formatted(key, from, to, name, duration),
        aggregate(range, name, duration, from));
  }

  private static NavigableMap<Long, Double> aggregate(
      Map<Long, Double> samples, String name, long duration, long alignment) {
    Map<Long, List<Double>> buckets = new TreeMap<>();
    samples.forEach(
        (time, value) ->
            buckets
                .computeIfAbsent(
                    Math.max(0, time - Math.floorMod(time - alignment, duration)),
                    any -> new ArrayList<>())
                .add(value));
    NavigableMap<Long, Double> result = new TreeMap<>();
    buckets.forEach((time, values) -> result.put(time, aggregate(values, name)));
    return result;
  }

  private static double aggregate(List<Double> values, String name) {
    List<Double> sorted = values.stream().sorted().toList();
    double sum = values.stream().reduce(0.0, Double::sum);
    double below = sorted.get((sorted.size() - 1) / 2);
    return switch (name) {
      case "sum" -> sum;
      case "avg" -> sum / values.size();
      case "min" -> sorted.getFirst();
      case "max" -> sorted.getLast();
      case "range" -> sorted.getLast() - sorted.getFirst();
      case "count" -> values.size();
      case "first" -> values.getFirst();
      case "last" -> values.getLast();
      default -> below + (sorted.get(sorted.size() / 2) - below) / 2;
    };
  }

  private void assertReply(String command, Map<Long, Double> expected) {
    List<Map.Entry<Object, Double>> samples =
        ((List<?>) run(client, command))
            .stream()
                .map(sample -> (List<?>) sample)
                .map(
                    pair ->
                        Map.<Object, Double>entry(
                            pair.get(0), Double.valueOf((String) pair.get(1))))
                .toList();
    assertThat(samples).as(command).isEqualTo(List.copyOf(expected.entrySet()));
  }
}
