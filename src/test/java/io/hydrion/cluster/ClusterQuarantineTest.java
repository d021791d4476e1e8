package io.hydrion.cluster;

import static io.hydrion.cluster.Runbook.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.config.Config;
import io.hydrion.testing.Integration;
import io.hydrion.util.io.EncryptionKeys;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;

/**
 * Tests that a node writes a quarantine file whenever it drops data that no other node is known to
 * have.
 */
class ClusterQuarantineTest extends TwoNodes {
  @Override
  Config.Builder configure(Config.Builder config) {
    return config.set("repl-diskless-sync-delay", "0").set("cluster-proxy-port", "0");
  }

  private static Path home(Hydrion node) {
    return TestServers.settings(node).resolve("quarantine");
  }

  private static List<Path> files(Hydrion node) throws IOException {
    if (!Files.isDirectory(home(node))) {
      return List.of();
    }
    try (Stream<Path> files = Files.list(home(node))) {
      return files.sorted().toList();
    }
  }

  private Hydrion replicaOf(Hydrion primary, Map<String, String> directives) throws IOException {
    Hydrion replica = join(directives);
    assertThat(call(replica, "CLUSTER REPLICATE " + id(primary))).isEqualTo("OK");
    awaitReply(replica, "INFO replication", "master_link_status:up");
    return replica;
  }

  /** Promotes a replica that has not applied the given commands of its primary. */
  private void failOverWithout(Hydrion primary, Hydrion replica, String... commands) {
    assertThat(call(replica, "CLIENT PAUSE 1000000 WRITE")).isEqualTo("OK");
    for (String command : commands) {
      assertThat(call(primary, command)).doesNotContain("ERR", "MOVED");
    }
    authority.propose(new TopologyChange.Promote(id(replica), true, 0)).join();
    assertThat(call(replica, "CLIENT UNPAUSE")).isEqualTo("OK");
  }

  private static void awaitSync(Hydrion replica) {
    awaitReply(replica, "INFO replication", "master_link_status:up");
  }

  /** Leaves a key of the first node behind in a slot that the second one owns. */
  private BitSet strand(String value) {
    BitSet slots = new BitSet();
    slots.set(slot("b"));
    authority.propose(new TopologyChange.Assign(slots, id(first), true)).join();
    assertThat(call(first, "SET b " + value)).isEqualTo("OK");
    authority.propose(new TopologyChange.Assign(slots, id(second), true)).join();
    return slots;
  }

  /**
   * Makes the first node delete a leftover key in a slot that it no longer owns, as after a crash
   * during a migration.
   */
  private void sweep(String value) {
    authority.propose(new TopologyChange.Receive(strand(value), id(first))).join();
    awaitSwept();
  }

  private void awaitSwept() {
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> call(first, "CLUSTER COUNTKEYSINSLOT 3300").equals("0"));
  }

  @Test
  void formerPrimary_keepsTheWritesThatItsSuccessorLacks_andTheyCanBeImported() throws Exception {
    call(first, "SET b old");
    call(first, "EVENT.APPEND {b}s shared");
    Hydrion replica = replicaOf(first, Map.of());
    failOverWithout(
        first,
        replica,
        "SET b new",
        "RPUSH {b}list x y",
        "HSETEX {b}hash EX 100000 FIELDS 1 f v",
        "SET {b}brief v EX 100000",
        "EVENT.APPEND {b}s lost TYPE t EVENT too METADATA m");
    awaitSync(first);
    call(replica, "EVENT.APPEND {b}s later");
    assertThat(files(first)).singleElement().asString().endsWith("-full-sync.rdb");
    Path file = files(first).getFirst();
    assertThat(run(second, "hydrion cluster status"))
        .contains(first.port() + " has quarantined data");

    assertThat(run(second, "hydrion cluster reimport FILE", file))
        .contains("restored: 3.", "has them: 1.", "sent: 2.", "exit 0");
    assertThat(call(replica, "GET b")).isEqualTo("old");
    assertThat(call(replica, "LRANGE {b}list 0 -1")).isEqualTo("[x, y]");
    assertThat(call(replica, "TTL {b}brief")).matches("\\d{5,6}");
    assertThat(call(replica, "HTTL {b}hash FIELDS 1 f")).matches("\\[\\d{5,6}]");

    call(replica, "RPUSH {b}list z");
    assertThat(
            run(second, "hydrion cluster reimport FILE --replace --match PATTERN", file, "*[bs]"))
        .contains("restored: 1.", "sent: 2.");
    assertThat(call(replica, "GET b")).isEqualTo("new");
    assertThat(call(replica, "LLEN {b}list")).isEqualTo("3");
    assertThat(call(replica, "EVENT.READ {b}s"))
        .containsSubsequence("shared", "later", "lost", "metadata, m, data, too")
        .containsOnlyOnce("lost")
        .containsOnlyOnce("shared");
  }

  @Test
  void eventsThatWereDeletedOrHadExpired_areNotImported() throws Exception {
    call(first, "EVENT.APPEND {b}gone shared");
    Hydrion replica = replicaOf(first, Map.of());
    failOverWithout(
        first,
        replica,
        "EVENT.APPEND {b}again secret",
        "EVENT.DELETE {b}again",
        "EVENT.APPEND {b}again fresh",
        "EVENT.APPEND {b}brief stale EVENT recent",
        "EVENT.RETAIN {b}brief MAXCOUNT 1");
    awaitSync(first);

    assertThat(run(second, "hydrion cluster reimport FILE", files(first).getFirst()))
        .endsWith("exit 0");

    assertThat(call(replica, "EVENT.READ {b}again")).contains("fresh").doesNotContain("secret");
    assertThat(call(replica, "EVENT.READ {b}brief")).contains("recent").doesNotContain("stale");
  }

  @Test
  void eventsThatHaveMovedToAnotherNode_areNotImportedAgain() throws Exception {
    call(second, "EVENT.APPEND {a}other x");
    call(first, "EVENT.APPEND {b}kept paid");
    call(first, "EVENT.APPEND {b}brief stale EVENT recent");
    call(first, "EVENT.APPEND {f}own lost");
    startMove("b", first, second);
    awaitReply(first, "CLUSTER MOVES", "slots_leaving:0", "done:1");
    call(second, "EVENT.RETAIN {b}brief MAXCOUNT 1");
    BitSet all = new BitSet();
    all.set(0, 16_384);
    authority.propose(new TopologyChange.Assign(all, id(second), true)).join();
    authority.propose(new TopologyChange.Replicate(id(first), id(second))).join();
    awaitSync(first);

    assertThat(run(second, "hydrion cluster reimport FILE", files(first).getFirst()))
        .endsWith("exit 0");

    assertThat(call(second, "EVENT.READ {f}own")).containsOnlyOnce("lost");
    assertThat(call(second, "EVENT.READ {b}kept")).containsOnlyOnce("paid");
    assertThat(call(second, "EVENT.INFO {b}brief")).contains("next-version, 2");
  }

  @Test
  void functions_areImportedLikeKeys() throws Exception {
    Hydrion replica = replicaOf(first, Map.of());
    loadFunction(first, "shared", 2);
    loadFunction(first, "lost", 3);
    assertThat(call(replica, "CLIENT PAUSE 1000000 WRITE")).isEqualTo("OK");
    failOverWithout(first, replica, "SET b 1");
    awaitSync(first);
    Path file = files(first).getFirst();
    assertThat(call(second, "FUNCTION FLUSH")).isEqualTo("OK");
    loadFunction(second, "shared", 1);

    run(second, "hydrion cluster reimport FILE --replace --match PATTERN", file, "b");
    assertThat(call(replica, "FCALL lost 1 b")).contains("not found");

    assertThat(run(second, "hydrion cluster reimport FILE", file)).endsWith("exit 0");
    assertThat(call(replica, "FCALL lost 1 b")).isEqualTo("3");
    assertThat(call(second, "FCALL lost 1 a")).isEqualTo("3");
    assertThat(call(replica, "FCALL shared 1 b")).isEqualTo("1");

    run(second, "hydrion cluster reimport FILE --replace --match PATTERN", file, "*");
    assertThat(call(replica, "FCALL shared 1 b")).isEqualTo("2");
  }

  @Test
  void nodeWithOnlyTheClustersFunctions_quarantinesNothing() throws Exception {
    Hydrion node = join(Map.of());
    loadFunction(node, "f", 1);
    assertThat(call(node, "CLUSTER REPLICATE " + id(first))).isEqualTo("OK");
    awaitSync(node);
    assertThat(files(node)).isEmpty();
  }

  private static void loadFunction(Hydrion node, String name, int result) {
    try (Jedis client = direct(node)) {
      client.functionLoadReplace(
          "#!lua name=%s\nredis.register_function('%1$s', function() return %d end)"
              .formatted(name, result));
    }
  }

  @Test
  @Integration
  void replicaThatIsOnlyBehind_quarantinesNothing() throws Exception {
    call(first, "SET b 1");
    call(first, "EVENT.APPEND {b}s shared");
    Hydrion replica = replicaOf(first, Map.of());
    assertThat(call(replica, "CLIENT PAUSE 1000000 WRITE")).isEqualTo("OK");
    call(first, "SET b " + "2".repeat(1 << 20)); // too large for the paused replica to read ahead
    assertThat(callDirect(first, "CONFIG SET repl-timeout 1")).isEqualTo("OK");
    assertThat(call(first, "DISK.PURGE")).isEqualTo("OK"); // empties the replication backlog
    callDirect(first, "CONFIG SET repl-timeout 60");
    call(replica, "CLIENT KILL TYPE master");
    assertThat(call(replica, "CLIENT UNPAUSE")).isEqualTo("OK");

    awaitReply(first, "INFO stats", "sync_full:2");
    awaitSync(replica);
    assertThat(files(replica)).isEmpty();
  }

  @Test
  @Integration
  void nodeThatCannotWriteTheFile_keepsItsData_untilItIsGivenUp() throws Exception {
    Hydrion replica = replicaOf(first, Map.of());
    Files.createFile(home(first)); // a file blocks the creation of the quarantine directory
    failOverWithout(first, replica, "SET b 1");

    awaitReply(first, "CLUSTER INFO", "cannot quarantine it", "cluster-quarantine-seconds 0");
    assertThat(run(second, "hydrion cluster status"))
        .contains(first.port() + " has data that no other node may have");
    assertThat(call(first, "CLUSTER COUNTKEYSINSLOT 3300")).isEqualTo("1");
    assertThat(call(first, "CLUSTER RESET")).contains("cannot be quarantined");

    assertThat(run(first, "redis-cli config set cluster-quarantine-seconds 0")).isEqualTo("OK");
    awaitSync(first);
    awaitSwept();
    assertThat(call(first, "CLUSTER PROBLEMS")).contains(" in cluster-quarantine-seconds.");
    assertThat(run(first, "redis-cli config unset cluster-quarantine-seconds")).isEqualTo("OK");
    assertThat(call(first, "CLUSTER INFO")).doesNotContain("cluster_problem");
  }

  @Test
  void file_isEncrypted_andGoesWithAPurge() throws Exception {
    Path key = directory.resolve("key");
    EncryptionKeys.generate(key);
    Hydrion node = replicaOf(first, Map.of("encryption-key-file", key.toString()));
    assertThat(call(node, "CLUSTER FAILOVER")).isEqualTo("OK");
    awaitSync(first);
    failOverWithout(node, first, "SET b top-secret");
    awaitSync(node);
    Path file = files(node).getFirst();

    assertThat(file).content(StandardCharsets.ISO_8859_1).doesNotContain("top-secret");
    assertThat(run(first, "hydrion cluster reimport FILE", file)).contains("--key-file", "exit 1");
    assertThat(run(first, "hydrion cluster reimport FILE --key-file KEY", file, key))
        .endsWith("exit 0");
    assertThat(call(first, "GET b")).isEqualTo("top-secret");

    assertThat(call(node, "DISK.PURGE")).isEqualTo("OK");
    assertThat(files(node)).isEmpty();
  }

  @Test
  void leftoverKeys_areQuarantined_andADamagedFileIsRefused() throws Exception {
    sweep("only");
    Path file = files(first).getFirst();
    byte[] bytes = Files.readAllBytes(file);
    bytes[bytes.length - 1] ^= 1;
    Path damaged = Files.write(directory.resolve("damaged"), bytes);

    assertThat(run(first, "hydrion cluster reimport FILE", damaged))
        .contains("cannot be read", "restored: 0.", "exit 1");
    assertThat(run(first, "hydrion cluster reimport FILE", file)).endsWith("exit 0");
    assertThat(call(second, "GET b")).isEqualTo("only");
  }

  @Test
  void keysInTheWayOfAMove_areQuarantined_butNotThoseThatHaveMoved() throws Exception {
    strand("only");
    call(second, "SET b other");

    startMove("b", second, first);
    awaitReply(second, "CLUSTER MOVES", "slots_leaving:0", "done:1");

    assertThat(call(first, "GET b")).isEqualTo("other");
    assertThat(files(first)).singleElement().asString().endsWith("-leftover-keys.rdb");
    assertThat(files(first).getFirst()).content(StandardCharsets.ISO_8859_1).contains("only");
    assertThat(files(second)).isEmpty();
  }

  @Test
  void eventsInTheWayOfAMove_areQuarantined_butNotThoseThatHaveMoved() throws Exception {
    call(first, "EVENT.APPEND {b}s only");
    strand("only");

    startMove("b", second, first);
    awaitReply(second, "CLUSTER MOVES", "slots_leaving:0", "done:1");
    assertThat(call(first, "EVENT.READ {b}s")).doesNotContain("only");
    assertThat(run(first, "hydrion cluster reimport FILE", eventFiles(first).getFirst()))
        .contains("Events sent: 1.");

    startMove("b", first, second);
    awaitReply(first, "CLUSTER MOVES", "slots_leaving:0", "done:1");
    startMove("b", second, first);
    awaitReply(second, "CLUSTER MOVES", "slots_leaving:0", "done:2");
    assertThat(call(first, "EVENT.READ {b}s")).containsOnlyOnce("only");
    assertThat(eventFiles(first)).hasSize(1);
  }

  @Test
  void slotThatIsTakenBackWithoutItsData_showsNoDeletedEvents() throws Exception {
    call(first, "EVENT.APPEND {b}s deleted");
    startMove("b", first, second);
    awaitReply(first, "CLUSTER MOVES", "slots_leaving:0", "done:1");
    call(second, "EVENT.DELETE {b}s");
    assertThat(call(second, "CLUSTER DELSLOTS " + slot("b"))).isEqualTo("OK");

    assertThat(call(first, "CLUSTER SETSLOT " + slot("b") + " NODE " + id(first))).isEqualTo("OK");

    assertThat(call(first, "EVENT.READ {b}s")).isEqualTo("[]");
    assertThat(eventFiles(first)).hasSize(1);
  }

  private List<Path> eventFiles(Hydrion node) throws Exception {
    return files(node).stream().filter(file -> file.toString().endsWith("-events.rdb")).toList();
  }

  @Test
  void primaryWithEvents_isResetOnlyOnceItHasGivenThemUp() throws Exception {
    call(first, "EVENT.APPEND {b}s precious");
    assertThat(call(first, "CLUSTER RESET")).contains("containing events");
    assertThat(call(first, "EVENT.READ {b}s")).contains("precious");

    assertThat(call(first, "CLUSTER FLUSHSLOTS")).isEqualTo("OK");
    assertThat(call(first, "CLUSTER RESET")).isEqualTo("OK");
    assertThat(eventFiles(first).getFirst())
        .content(StandardCharsets.ISO_8859_1)
        .contains("precious");
  }

  @Test
  void nodeThatIsReset_showsNoEventsThatHaveMovedAway() throws Exception {
    call(first, "EVENT.APPEND {b}s deleted");
    startMove("b", first, second);
    awaitReply(first, "CLUSTER MOVES", "slots_leaving:0", "done:1");
    call(second, "EVENT.DELETE {b}s");

    assertThat(call(first, "CLUSTER RESET")).isEqualTo("OK");
    call(second, "CLUSTER DELSLOTS " + slot("b"));
    awaitReply(first, "CLUSTER ADDSLOTS " + slot("b"), "OK");

    call(first, "CONFIG SET cluster-require-full-coverage no");
    awaitReply(first, "EVENT.READ {b}s", "[]");
    assertThat(eventFiles(first)).hasSize(1);
  }

  @Test
  void replicaOfAFailedPrimary_quarantinesItsKeysWhenItIsReset() throws Exception {
    call(first, "SET b 1");
    Hydrion replica = replicaOf(first, Map.of());
    authority.propose(new TopologyChange.Failed(id(first), true)).join();

    assertThat(call(replica, "CLUSTER RESET")).isEqualTo("OK");

    assertThat(replica.store().size()).isZero();
    assertThat(files(replica)).singleElement().asString().endsWith("-reset.rdb");
  }

  @Test
  @Integration
  void files_areBoundedByAgeAndSize_exceptForTheLargestAndRenamedOnes() throws Exception {
    Files.createDirectory(home(first));
    Files.write(home(first).resolve("20000101-000000-000-reset.rdb"), new byte[1]);
    Path renamed = Files.write(home(first).resolve("keep.rdb"), new byte[1]);
    callDirect(first, "CONFIG SET cluster-quarantine-size 1000 rdbcompression no");
    sweep("x".repeat(5000));
    Path large = files(first).getFirst();
    sweep("small");
    assertThat(files(first)).hasSize(3).contains(large, renamed);
    assertThat(large).content(StandardCharsets.ISO_8859_1).contains("xxxx");

    sweep("y".repeat(5000));

    assertThat(files(first)).hasSize(3).contains(renamed).doesNotContain(large);
  }

  @Test
  void everyCommandOfThePageOnDisasters_isRunByATest() throws IOException {
    StringBuilder tests = new StringBuilder();
    try (Stream<Path> files = Files.list(Path.of("src/test/java/io/hydrion/cluster"))) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        tests.append(Files.readString(file));
      }
    }
    assertThat(Runbook.commands())
        .isNotEmpty()
        .allMatch(command -> tests.indexOf('"' + command + '"') >= 0);
  }
}
