package io.hydrion.store.policy;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.testing.StoreServers;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class LrmPolicyTest extends StoreServers {
  /**
   * Covers both read paths: GET and MGET take no locks, unless key misses must be published or
   * values are on disk.
   */
  @ParameterizedTest
  @ValueSource(strings = {"shards 4", "notify-keyspace-events Em", "tier-every-value disk"})
  void changes_renewAKey_andOtherCommandsDoNot(String directive) {
    HydrionClient client = start("server", "maxmemory-policy allkeys-lrm", directive).client();
    for (String write :
        List.of(
            "SET k 1",
            "SET k 2",
            "INCR k",
            "GETSET k 3",
            "SET k 4 GET",
            "MSET k 5 j 5",
            "APPEND k 0",
            "EXPIRE k 900")) {
      run(client, write);
      clock.advanceMillis(10_000);
      List.of(
              "GET k",
              "MGET k j",
              "STRLEN k",
              "TOUCH k",
              "BITOP NOT other k",
              "SET k 9 NX",
              "GETEX k",
              "LPUSH k wrong")
          .forEach(read -> run(client, read));
      assertThat(run(client, "OBJECT IDLETIME k")).as(write).isEqualTo(10L);
    }
  }

  @Test
  void changesOfAllTypes_renewAKey_alsoInANamedStore() {
    Hydrion server = start("server");
    check(server.client(), "STORE.CREATE s POLICY allkeys-lrm", 16L);
    HydrionClient client = in(server, "s");
    Map.of(
            "HSET k a 1",
            "HSET k b " + "v".repeat(9000),
            "RPUSH k a b",
            "LMOVE k k LEFT RIGHT",
            "SADD k a b",
            "SMOVE k other a",
            "ZADD k 1 a 2 b",
            "ZMPOP 1 k MIN",
            "XADD k * f v",
            "XGROUP CREATE k g 0",
            "JSON.SET k $ 1",
            "JSON.NUMINCRBY k $ 1",
            "SET old v",
            "RENAME old k",
            "SET k v",
            "SETBIT k 0 1")
        .forEach(
            (creation, change) -> {
              run(client, "DEL k");
              run(client, creation);
              clock.advanceMillis(10_000);
              run(client, change);
              assertThat(run(client, "OBJECT IDLETIME k")).as(change).isEqualTo(0L);
            });
  }

  @ParameterizedTest
  @CsvSource({"allkeys-lrm, 0", "volatile-lrm, 1"})
  void keyThatIsOnlyRead_isEvicted(String policy, long keptWithoutTtl) {
    HydrionClient client =
        start(
                "server",
                "maxmemory 10mb",
                "maxmemory-samples 64",
                "shards 1",
                "maxmemory-policy " + policy)
            .client();
    run(client, "SET lasting v");
    run(client, "SET read v EX 90000");
    run(client, "SET written 0 EX 90000");
    String value = "v".repeat(50_000);
    for (long i = 1; i <= 800; i++) {
      clock.advanceMillis(1000);
      run(client, "MGET read lasting");
      check(client, "INCR written", i);
      check(client, "SET k" + i + " " + value + " EX 90000", "OK");
    }
    check(client, "EXISTS read", 0L);
    check(client, "EXISTS lasting", keptWithoutTtl);
  }
}
