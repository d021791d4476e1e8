package io.hydrion.module.vectorset.command;

import static io.hydrion.testing.RandomVectorSets.KEYS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.persistence.rdb.encoding.Crc64;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.RandomVectorSets;
import io.hydrion.testing.RealRedis;
import io.hydrion.testing.StoreServers;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestPorts;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/**
 * Tests that vector sets survive append logs, snapshots, DUMP, replication and transfer to Redis.
 */
class VectorSetCopiesTest extends StoreServers {
  private static final String DIGESTS = "DEBUG DIGEST-VALUE " + String.join(" ", KEYS);

  private final RandomVectorSets commands = new RandomVectorSets(TestSeed.get());

  private static void awaitInfo(HydrionClient client, String... fields) {
    await().untilAsserted(() -> assertThat((String) run(client, "INFO")).contains(fields));
  }

  private static List<Object> dumps(HydrionClient client) {
    return KEYS.stream().map(key -> run(client, "DUMP " + key)).toList();
  }

  @Test
  void logAndReplica_getTheSameGraph() {
    Hydrion primary = start("a", "appendonly yes");
    Hydrion replica = start("b", "replicaof 127.0.0.1 " + primary.port());
    awaitSync(primary, replica);
    commands.run(primary.client(), 800);
    awaitSync(primary, replica);
    List<Object> dumps = dumps(primary.client());
    assertThat(dumps(replica.client())).isEqualTo(dumps);
    primary.close();
    assertThat(dumps(start("a", "appendonly yes").client())).isEqualTo(dumps);
  }

  @Test
  void reload_keepsTheLinks_andCopiesGoTheirOwnWay() {
    HydrionClient client = start("a").client();
    commands.run(client, 800);
    String key = KEYS.getFirst();
    String links = "VLINKS " + key + " " + run(client, "VRANDMEMBER " + key);
    List<?> neighbours = (List<?>) ((List<?>) run(client, links)).getLast();
    Object digests = run(client, DIGESTS);
    check(client, "DEBUG RELOAD", "OK");
    check(client, DIGESTS, digests);
    assertThat(((List<?>) ((List<?>) run(client, links)).getLast()).toArray())
        .containsExactlyInAnyOrder(neighbours.toArray());
    KEYS.forEach(each -> check(client, "COPY " + each + " " + each + " DB 1", 1L));
    commands.run(client, 200);
    assertThat(run(client, DIGESTS)).isNotEqualTo(digests);
    check(client, "SWAPDB 0 1", "OK");
    check(client, DIGESTS, digests);
    commands.run(client, 200);
  }

  @Test
  void snapshot_hasALargeSetAsAtItsBeginning() {
    HydrionClient client = start("a", "rdb-key-save-delay 20000").client();
    commands.run(client, 400);
    KEYS.forEach(
        key ->
            run(
                client,
                "VSETATTR %s %s %s"
                    .formatted(key, run(client, "VRANDMEMBER " + key), "x".repeat(600_000))));
    Object digests = run(client, DIGESTS);
    run(client, "BGSAVE");
    commands.run(client, 600);
    awaitInfo(client, "rdb_bgsave_in_progress:0");
    check(client, "DEBUG RELOAD NOSAVE", "OK");
    check(client, DIGESTS, digests);
  }

  @Test
  void damagedDumps_areRefused_orGiveASetThatWorks() {
    HydrionClient client = start("a", "rdbcompression no").client();
    commands.run(client, 60);
    Random random = new Random(TestSeed.get());
    int refused = 0;
    for (int i = 0; i < TestEffort.times(400); i++) {
      byte[] payload = Bytes.of((String) run(client, "DUMP " + KEYS.get(i % KEYS.size())));
      payload[10 + random.nextInt(payload.length - 20)] =
          (byte) random.nextInt(random.nextBoolean() ? 20 : 256);
      Bytes.putLong(payload, payload.length - 8, Crc64.update(0, payload, 0, payload.length - 8));
      Object reply = CommandTest.run(client, "RESTORE", "v", "0", Bytes.string(payload), "REPLACE");
      if (!"OK".equals(reply)) {
        assertThat(reply).isEqualTo("-ERR Bad data format");
        refused++;
        continue;
      }
      List<?> names = (List<?>) run(client, "VRANDMEMBER v 1000");
      for (Object name : names) {
        assertThat(CommandTest.run(client, "VEMB", "v", (String) name)).isInstanceOf(List.class);
        assertThat(CommandTest.run(client, "VSIM", "v", "ELE", (String) name, "WITHSCORES"))
            .isInstanceOf(List.class);
        assertThat(CommandTest.run(client, "VREM", "v", (String) name)).isEqualTo(1L);
      }
    }
    assertThat(refused).isBetween(1, TestEffort.times(400) - 1);
  }

  @Test
  void snapshotOfRedis_opens() throws IOException {
    try (InputStream in = getClass().getResourceAsStream("/sketch/modules-8.0.6.rdb")) {
      Files.copy(in, Files.createDirectory(directory.resolve("a")).resolve("dump.rdb"));
    }
    HydrionClient client = start("a", "save 3600 1", "rdb-skip-unknown-types yes").client();
    check(client, "VSIM vs VALUES 2 3 1", List.of("e2", "e1"));
    assertThat(run(client, "VLINKS vs e1")).asString().contains("e2");
  }

  @Test
  @Integration
  void redis_readsOurSets_andWeReadItsOwn() throws Exception {
    HydrionClient client = start("a", "save 3600 1").client();
    commands.run(client, 3000);
    check(client, "SAVE", "OK");
    int port = TestPorts.free();
    Path files = Files.createDirectory(directory.resolve("b"));
    Files.copy(directory.resolve("a/dump.rdb"), files.resolve("dump.rdb"));
    try (RealRedis redis = RealRedis.start(files, port, "--port", "" + port, "--save", "")) {
      for (int i = 0; i < 1000; i++) {
        String command = commands.next();
        assertThat(redis.call(command.split(" "))).containsExactly("" + run(client, command));
      }
      assertMostFindThemselves(client, search -> redis.call(search.split(" ")));
      assertThat(redis.call("SAVE")).containsExactly("OK");
    }
    HydrionClient reader = start("b", "save 3600 1").client();
    check(reader, DIGESTS, run(client, DIGESTS));
    assertMostFindThemselves(client, search -> (List<?>) run(reader, search));
  }

  private interface Searcher {
    List<?> call(String search) throws IOException;
  }

  /**
   * Asserts that searching for a stored vector usually finds it. This would fail if the HNSW links
   * from the other server had been lost.
   */
  private static void assertMostFindThemselves(HydrionClient client, Searcher searcher)
      throws IOException {
    for (String key : KEYS) {
      int found = 0;
      for (Object name : (List<?>) run(client, "VRANDMEMBER " + key + " 100")) {
        found += searcher.call("VSIM " + key + " ELE " + name + " EF 30").contains(name) ? 1 : 0;
      }
      assertThat(found).as(key).isGreaterThan(80);
    }
  }
}
