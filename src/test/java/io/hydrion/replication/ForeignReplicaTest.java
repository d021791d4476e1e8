package io.hydrion.replication;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.testing.Integration;
import io.hydrion.testing.Program;
import io.hydrion.testing.RealRedis;
import io.hydrion.testing.StoreServers;
import io.hydrion.testing.TestPorts;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that non-Hydrion replicas get an RDB format that they can load, or else the operator gets a
 * warning.
 */
class ForeignReplicaTest extends StoreServers {
  private static final String EXPIRY = "4000000000000";

  /**
   * A value that takes 16,383 bytes in a listpack, including its header. At this size, the encoded
   * length may have an extra byte.
   */
  private static final String BORDERLINE = "v".repeat(16_378);

  private static final String WARNING = "replica-sync-failed";

  private static String sync(FakeReplica replica, String options) throws IOException {
    replica.send(("REPLCONF listening-port 7 " + options).split(" "));
    assertThat(replica.line()).isEqualTo("+OK");
    replica.send("PSYNC", "?", "-1");
    assertThat(replica.line()).startsWith("+FULLRESYNC");
    return replica.copy();
  }

  private static void awaitWarning(Hydrion server, boolean isExpected) {
    await()
        .atMost(Duration.ofSeconds(60))
        .until(
            () ->
                String.valueOf(run(server.client(), "INFO.WARNINGS")).contains(WARNING)
                    == isExpected);
  }

  @Test
  void format_followsTheReplica() throws IOException {
    Hydrion primary = start("primary");
    check(primary.client(), "HSETEX h PXAT " + EXPIRY + " FIELDS 1 f v", 1L);
    Map<String, String> headers =
        Map.of(
            "version 9.0.0",
            "VALKEY080",
            "version 10.1.0",
            "VALKEY080",
            "version 8.1.0",
            "REDIS0012",
            "capa psync2",
            "REDIS0012",
            "capa events version 9.1.2",
            "REDIS0012");
    for (Map.Entry<String, String> each : headers.entrySet()) {
      try (FakeReplica replica = new FakeReplica(primary.port())) {
        assertThat(sync(replica, each.getKey())).as(each.getKey()).startsWith(each.getValue());
      }
    }
  }

  @Test
  void replicaThatLeavesWithoutConfirming_isReported_untilItSucceeds() throws IOException {
    Hydrion primary = start("primary");
    try (FakeReplica replica = new FakeReplica(primary.port())) {
      sync(replica, "capa psync2");
    }
    awaitWarning(primary, true);
    try (FakeReplica replica = new FakeReplica(primary.port())) {
      sync(replica, "capa psync2");
      await()
          .until(
              () ->
                  String.valueOf(run(primary.client(), "INFO replication"))
                      .contains("state=online"));
      replica.acknowledge("0");
      awaitWarning(primary, false);
    }
  }

  @Test
  void listpacks_arePadded_onlyForOlderServers() throws IOException {
    Hydrion primary = start("primary", "rdbcompression no");
    check(primary.client(), "XADD stream 1-1 f " + BORDERLINE, "1-1");
    for (String version : List.of("8.1.0", "9.0.0", "9.1.0")) {
      try (FakeReplica replica = new FakeReplica(primary.port())) {
        assertThat(sync(replica, "version " + version))
            .contains(BORDERLINE + (version.equals("9.1.0") ? "\177" : "\0"));
      }
    }
    run(primary.client(), "ARSET array 0 v");
    check(primary.client(), "DEBUG RELOAD", "OK");
    assertThat(Bytes.string(Files.readAllBytes(directory.resolve("primary/dump.rdb"))))
        .contains(BORDERLINE + "\177");
  }

  @ParameterizedTest
  @CsvSource({"8.1.0, true", "9.1.0, false"})
  void dataThatAConnectedValkeyDrops_isReported(String version, boolean lacksFieldExpiry)
      throws IOException {
    Hydrion primary = start("primary");
    HydrionClient client = primary.client();
    try (FakeReplica replica = new FakeReplica(primary.port())) {
      sync(replica, "version " + version);
      run(client, "HSETEX h EX 900 FIELDS 1 f v");
      assertThat(String.valueOf(run(client, "INFO.WARNINGS")).contains("with a TTL"))
          .isEqualTo(lacksFieldExpiry);
      run(client, "ARSET array 0 v");
      assertThat(run(client, "INFO.WARNINGS")).asString().contains("replica-lacks-type", "arrays");
      run(client, "DEL h array");
      run(client, "JSON.SET json $ 1");
      assertThat(run(client, "INFO.WARNINGS")).asString().contains("replica-lacks-type", "JSON");
      run(client, "DEL json");
      assertThat(run(client, "INFO.WARNINGS")).asString().doesNotContain("replica-lacks-type");
    }
  }

  @Test
  void replicaThatStaysAway_isForgotten() throws IOException {
    Hydrion primary = start("primary");
    try (FakeReplica replica = new FakeReplica(primary.port())) {
      sync(replica, "capa psync2");
    }
    awaitWarning(primary, true);
    clock.advanceMillis(600_001);
    assertThat(run(primary.client(), "INFO.WARNINGS")).asString().doesNotContain(WARNING);
  }

  @Test
  void restoreFromRedis810_needsNoChecksum() {
    HydrionClient client = start("server").client();
    check(client, "RESTORE h 0 \37\1\1\1f\1v\17\0" + "\0".repeat(8), "OK");
    check(client, "HGET h f", "v");
    check(
        client,
        "RESTORE g 0 \37\1\1\1f\1v\17\0" + "\1".repeat(8),
        "-ERR DUMP payload version or checksum are wrong");
  }

  @Integration
  @ParameterizedTest
  @ValueSource(strings = {"shards 4", "tier-every-value disk"})
  void valkey_loadsExpiringFields_butNoArray(String directive) throws Exception {
    Hydrion primary = start("primary", directive);
    HydrionClient client = primary.client();
    for (int i = 0; i < 300; i++) {
      check(client, "HSET large f" + i + " " + "v".repeat(4000), 1L);
    }
    check(client, "HSET small f0 v f1 v", 2L);
    check(client, "HSET later f0 v f1 v", 2L);
    run(client, "HPEXPIREAT small " + EXPIRY + " FIELDS 1 f0");
    run(client, "HPEXPIREAT large " + EXPIRY + " FIELDS 1 f0");
    check(client, "XADD stream 1-1 f " + BORDERLINE, "1-1");
    run(client, "ARSET array 0 v");
    int port = TestPorts.free();
    try (RealRedis valkey =
        RealRedis.startProgram(Program.VALKEY_SERVER, directory, port, "--port", "" + port)) {
      valkey.call("REPLICAOF", "127.0.0.1", "" + primary.port());
      awaitWarning(primary, true);
      check(client, "DEL array", 1L);
      awaitWarning(primary, false);
      check(client, "HSETEX later PXAT " + EXPIRY + " FIELDS 1 f0 w", 1L);
      await().until(() -> valkey.call("HGET", "later", "f0").contains("w"));
      assertThat(valkey.call("XRANGE", "stream", "-", "+")).contains(BORDERLINE);
      for (String key : List.of("small", "large", "later")) {
        assertThat(valkey.call("HPEXPIRETIME", key, "FIELDS", "2", "f0", "f1"))
            .containsExactly(EXPIRY, "-1");
      }
    }
  }
}
