package io.hydrion.command.info;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.testing.StoreServers;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** INFO.WARNINGS names a problem while it lasts. */
class WarningsTest extends StoreServers {
  /** Returns the severity and ID of each warning in INFO.WARNINGS. */
  private static List<String> warnings(HydrionClient client) {
    return ((List<?>) requireNonNull(run(client, "INFO.WARNINGS")))
        .stream().map(each -> (List<?>) each).map(each -> each.get(3) + " " + each.get(1)).toList();
  }

  private static void awaitWarnings(HydrionClient client, String... expected) {
    await()
        .atMost(Duration.ofSeconds(60))
        .untilAsserted(() -> assertThat(warnings(client)).containsExactly(expected));
  }

  @Test
  void memory_thatFillsUp_andTheWorstComesFirst() {
    HydrionClient client = start("server", "maxmemory 10mb").client();
    assertThat(warnings(client)).isEmpty();
    run(client, "DEBUG POPULATE 8500 k 1000");
    assertThat(warnings(client)).containsExactly("warning memory-near-limit");
    run(client, "CONFIG SET maxmemory-policy allkeys-lru");
    assertThat(warnings(client)).isEmpty();
    run(client, "CONFIG SET maxmemory-policy noeviction maxmemory 6mb maxclients 1");
    assertThat(warnings(client))
        .containsExactly("critical memory-full", "warning clients-near-limit");
    assertThat(run(client, "MEMORY DOCTOR")).asString().contains("refused. Delete keys");
  }

  @Test
  void replicaBeyondMaxmemory_refusesNothingYet() {
    Hydrion primary = start("primary");
    run(primary.client(), "DEBUG POPULATE 8500 k 1000");
    Hydrion replica = start("replica", "maxmemory 6mb", "replicaof 127.0.0.1 " + primary.port());
    awaitWarnings(replica.client(), "warning memory-near-limit");
  }

  @Test
  void evictedClient_isRemembered() {
    Hydrion server = start("server");
    run(server.client(), "CLIENT NO-EVICT ON");
    run(server.newClient(), "WATCH " + "k".repeat(300_000));
    run(server.client(), "CONFIG SET maxmemory-clients 200kb");
    awaitWarnings(server.client(), "warning clients-evicted");
  }

  @Test
  void fullStore_isNamedOnlyToItsUsers() {
    Hydrion server = start("server");
    run(server.client(), "STORE.CREATE secret POLICY noeviction");
    run(in(server, "secret"), "DEBUG POPULATE 2000 k 1000");
    check(server.client(), "STORE.ALTER secret MAXMEMORY 1mb", "OK");
    assertThat(warnings(server.client())).containsExactly("critical store-full");
    run(server.client(), "ACL SETUSER u on nopass +@all db=0");
    HydrionClient user = server.newClient();
    check(user, "AUTH u x", "OK");
    assertThat(warnings(user)).isEmpty();
  }

  @Test
  void failedSave_lastsUntilOneWorks() throws IOException {
    HydrionClient client = start("server", "save 3600 1").client();
    var obstacle = Files.createDirectories(directory.resolve("server/dump.rdb/x"));
    run(client, "BGSAVE");
    awaitWarnings(client, "critical save-failed");
    assertThat(run(client, "INFO.WARNINGS")).asString().contains("writes are refused");
    run(client, "CONFIG SET stop-writes-on-bgsave-error no");
    assertThat(run(client, "INFO.WARNINGS")).asString().doesNotContain("writes are refused");
    Files.delete(obstacle);
    Files.delete(requireNonNull(obstacle.getParent()));
    run(client, "BGSAVE SCHEDULE");
    awaitWarnings(client);
  }

  @Test
  void replication_thatLacksAPeer() {
    Hydrion primary = start("primary", "min-replicas-to-write 1");
    assertThat(warnings(primary.client())).containsExactly("critical replicas-missing");
    Hydrion replica = start("replica", "replicaof 127.0.0.1 " + primary.port());
    awaitWarnings(primary.client());
    awaitWarnings(replica.client());
    primary.close();
    awaitWarnings(replica.client(), "critical primary-down");
  }
}
