package io.hydrion.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.cluster.topology.NodeInfo;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.config.Config;
import io.hydrion.testing.Integration;
import io.hydrion.util.Version;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;

/** Tests that the cluster status on any node reports each problem and how to fix it. */
class ClusterStatusTest extends TwoNodes {
  @Override
  Config.Builder configure(Config.Builder config) {
    return config.set("cluster-node-timeout", "100").set("cluster-split-commands", "yes");
  }

  private static String status(Hydrion node) {
    return Runbook.run(node, "hydrion cluster status");
  }

  private static void awaitStatus(Hydrion node, String... patterns) {
    await()
        .atMost(AWAIT_TIMEOUT)
        .untilAsserted(
            () -> {
              String status = status(node);
              List.of(patterns).forEach(pattern -> assertThat(status).containsPattern(pattern));
            });
  }

  private void awaitNoProblem() {
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> !call(second, "CLUSTER INFO").contains("cluster_problem"));
  }

  private static String address(Hydrion node) {
    return "127.0.0.1:" + node.port();
  }

  private void failSecondAndServeTheRest() {
    call(first, "CONFIG SET cluster-require-full-coverage no");
    authority.propose(new TopologyChange.Failed(id(second), true)).join();
  }

  @Test
  void commit_isNamedByInfo_andForEachNode() {
    String commit = Version.commit();
    assertThat(commit).matches(Files.exists(Path.of(".git")) ? "[0-9a-f]{8,}(-dirty)?" : "unknown");
    assertThat(call(first, "INFO server")).contains("hydrion_commit:" + commit + "\r\n");
    for (Hydrion node : List.of(first, second)) {
      assertThat(status(first)).containsPattern(commit + " +" + address(node));
    }
  }

  @Test
  void slotsThatAreDown_areNotCalledServed_althoughOthersAre() {
    failSecondAndServeTheRest();
    assertThat(status(first)).contains("8192 slots are down.").endsWith("exit 1");
  }

  @Test
  void nodeThatHasLostItsDirectory_isFailed_althoughItsAddressAnswers() {
    String old = "f".repeat(40);
    NodeInfo info = authority.topology().node(id(second)).info();
    authority.propose(new TopologyChange.Join(old, info)).join();
    authority.propose(new TopologyChange.Failed(old, true)).join();
    assertThat(status(first)).containsPattern("ffffffff +\\S+ +primary +failed");
  }

  @Test
  void writesThatSpanNodes_changeNothing_whileAShardIsDown() {
    call(first, "SET b 1");
    call(first, "CONFIG SET cluster-node-timeout 0"); // do not wait for a failover
    failSecondAndServeTheRest();
    second.close();

    for (String write : List.of("FLUSHALL", "FLUSHDB", "DEL a b", "UNLINK b a", "MSET a 2 b 2")) {
      assertThat(call(first, write)).as(write).startsWith("CLUSTERDOWN");
      assertThat(call(first, "GET b")).as(write).isEqualTo("1");
    }
    assertThat(call(first, "DEL b c")).as("both on the first node").isEqualTo("1");
  }

  @Test
  void replicaWithoutALink_isNotInSync_andSaysWhy() throws IOException {
    Hydrion replica = join();
    call(replica, "CLUSTER REPLICATE " + id(first));
    awaitReply(replica, "INFO replication", "master_link_status:up");
    assertThat(status(second)).containsPattern("replica +not in sync");
    authority.propose(new TopologyChange.InSync(id(first), Set.of(id(replica)), 0)).join();
    assertThat(status(second)).containsPattern("replica +ok +0 +\\d+ B");

    authority.propose(new TopologyChange.InSync(id(first), Set.of(), 0)).join();
    String primary = address(first);
    first.close();
    awaitStatus(
        second,
        "replica +not in sync +0\\R",
        address(replica) + " cannot follow its primary " + primary + ".*refused");

    call(replica, "CLUSTER REPLICATE " + id(second));
    awaitNoProblem();
  }

  @Test
  void moveThatFails_isNamed_untilItIsRepeated() {
    call(first, "SET b 1");
    call(second, "SET a 1");
    callDirect(second, "CONFIG SET maxmemory 1");
    startMove("b", first, second);
    awaitStatus(
        second,
        address(first) + " could not move slot 3300 to " + address(second) + ".*above maxmemory",
        "repeat CLUSTER MIGRATESLOTS");
    assertThat(call(first, "CLUSTER INFO")).contains("above maxmemory");

    callDirect(second, "CONFIG SET maxmemory 0");
    startMove("b", first, second);
    awaitNoProblem();
  }

  @Test
  void moveBack_waitsUntilTheFormerOwnerHasCleanedUp() {
    call(first, "SET b 1");
    String target = id(second);
    AtomicBoolean isFirst = new AtomicBoolean(true);
    authority.onChange(
        topology -> { // runs on the first migration's thread, and so keeps it from finishing
          if (topology.slots(target).get(slot("b")) && isFirst.getAndSet(false)) {
            startMove("b", second, first);
            await()
                .atMost(AWAIT_TIMEOUT)
                .until(
                    () ->
                        call(second, "CLUSTER MOVES")
                            .matches("(?s).*(slots_leaving:1|moves_failed:1).*"));
          }
        });
    startMove("b", first, second);

    awaitReply(second, "CLUSTER MOVES", "moves_done:1", "moves_failed:0");
    assertThat(call(first, "CLUSTER COUNTKEYSINSLOT 3300")).isEqualTo("1");
  }

  @Test
  @Integration
  void leave_isShown_andEndsWithAnError_whenItsMovesKeepFailing() {
    call(first, "SET k596 1"); // this key is in slot 0, which migrates first
    call(second, "SET a 1");
    callDirect(second, "CONFIG SET maxmemory 1");
    CompletableFuture<String> reply =
        CompletableFuture.supplyAsync(
            () -> call(first, "CLUSTER LEAVE"), Thread::startVirtualThread);

    awaitStatus(second, address(first) + " +primary +leaving", "could not move.*above maxmemory");
    assertThat(reply.join()).startsWith("ERR").contains("above maxmemory");
    assertThat(status(second)).containsPattern(address(first) + " +primary +ok +8192");
  }

  @Test
  void importMode_isNamed_onceNoImportRuns() {
    try (Jedis importer = direct(first)) {
      call(importer, "CONFIG SET import-mode yes");
      call(importer, "CLIENT IMPORT-SOURCE ON");
      assertThat(status(second)).doesNotContain("import-mode");
    }
    awaitStatus(second, address(first) + " .*CONFIG SET import-mode no");
    call(first, "CONFIG SET import-mode no");
    awaitNoProblem();
  }
}
