package io.hydrion.engine;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.cluster.TwoNodes;
import io.hydrion.command.info.MetricHistory;
import io.hydrion.config.Config;
import io.hydrion.protocol.RespReader;
import io.hydrion.protocol.RespWriter;
import io.hydrion.testing.Integration;
import io.hydrion.testing.ManualClock;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.FileDisk;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;

/** Tests the metric samples that INFO.HISTORY returns. */
class MetricHistoryTest {
  private final ManualClock clock = new ManualClock();
  private final Server server =
      Server.start(
          Config.builder().port(0).bind("127.0.0.1").build(),
          clock,
          Server.randomGenerator(),
          new FileDisk(),
          null);
  private final Jedis client = new Jedis("127.0.0.1", server.port(), 60_000);

  /** A separate metric history that only the test samples, not the server's timer. */
  private final MetricHistory history = new MetricHistory(server.engine().sources);

  @AfterEach
  void stop() {
    client.close();
    server.close();
  }

  private void sampleAfter(long millis) {
    clock.advanceMillis(millis);
    history.sample();
  }

  private List<Long> column(String name, long since) {
    RespWriter out = new RespWriter();
    history.writeTo(out, since);
    List<?> map = (List<?>) requireNonNull(new RespReader(out.bytes(), out.length()).next());
    int at =
        IntStream.range(0, map.size())
            .filter(i -> map.get(i) instanceof byte[] text && Bytes.string(text).equals(name))
            .findFirst()
            .orElseThrow();
    List<Long> values = new ArrayList<>();
    ((List<?>) map.get(at + 1)).forEach(value -> values.add((Long) value));
    return values;
  }

  @Test
  void samples_haveWhatHappenedInTheirInterval_despiteAReset() {
    client.set("a", "x".repeat(100_000));
    sampleAfter(2000);
    long since = clock.millis();
    client.mget("a", "a", "b");
    client.configResetStat();
    client.get("b");
    sampleAfter(2000);
    sampleAfter(3000);
    assertThat(column("millis", since)).containsExactly(2000L, 3000L);
    assertThat(column("commands", since)).containsExactly(3L, 0L);
    assertThat(column("hits", since)).containsExactly(2L, 0L);
    assertThat(column("misses", since)).containsExactly(2L, 0L);
    assertThat(column("keys", since)).containsExactly(1L, 1L);
    assertThat(column("memory_keys", since)).allMatch(bytes -> bytes > 100_000);
    assertThat(column("memory_charged", since)).allMatch(bytes -> bytes > 100_000);
    assertThat(column("p99_ns", since).getFirst()).isNotNull();
    assertThat(column("p99_ns", since).getLast()).isNull();
    assertThat(column("lag_bytes", since)).containsOnlyNulls();
  }

  @Test
  void monitoringCommands_areCountedApartFromTheLoad_butAsUsualElsewhere() {
    client.ping();
    sampleAfter(2000);
    long since = clock.millis();
    client.info();
    client.clientList();
    client.slowlogGet();
    sampleAfter(2000);
    client.eval("return redis.call('INFO')");
    sampleAfter(2000);
    assertThat(column("commands", since)).containsExactly(0L, 1L);
    assertThat(column("monitoring", since)).containsExactly(3L, 1L);
    assertThat(column("p99_ns", since).getFirst()).isNull();
    assertThat(client.info("commandstats")).contains("cmdstat_client|list:calls=1,");
  }

  @Test
  void anHourIsKept_andTimeNeverRunsBackwards() {
    for (int i = 0; i < 2000; i++) {
      sampleAfter(2000);
    }
    assertThat(column("time", 0)).hasSize(1800).endsWith(clock.millis());
    sampleAfter(-20_000);
    assertThat(column("time", 0)).hasSize(1790).isSorted().endsWith(clock.millis());
  }

  @Test
  @Integration
  void refusalForLackOfMemory_isAWarningForAMinute() {
    client.set("a", "x");
    client.configSet("maxmemory", "1");
    assertThat(TwoNodes.call(client, "SET b x")).startsWith("OOM");
    client.configSet("maxmemory", "0");
    await()
        .atMost(TwoNodes.AWAIT_TIMEOUT)
        .until(
            () -> {
              clock.advanceMillis(1); // samples with the same timestamp replace each other
              return TwoNodes.call(client, "INFO.WARNINGS").contains("commands-refused");
            });
    clock.advanceMillis(60_000);
    assertThat(TwoNodes.call(client, "INFO.WARNINGS")).doesNotContain("commands-refused");
  }

  @Test
  @Integration
  void server_samplesByItself() {
    await()
        .atMost(TwoNodes.AWAIT_TIMEOUT)
        .until(() -> TwoNodes.call(client, "INFO.HISTORY").contains("[" + clock.millis() + "]"));
    assertThat(TwoNodes.call(client, "INFO.HISTORY SINCE " + clock.millis()))
        .startsWith("[time, [], millis, [],");
  }
}
