package io.hydrion.cluster;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.cluster.agent.ClusterAgent.Progress;
import io.hydrion.cluster.migration.SlotMigrations;
import io.hydrion.cluster.topology.MetadataQuorum;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.config.Config;
import io.hydrion.engine.EngineParts;
import io.hydrion.execution.session.Session;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestPorts;
import io.hydrion.util.io.Network;
import io.hydrion.util.io.SocketNetwork;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;

/** Tests that any replica that the cluster may consider in sync has all acknowledged writes. */
class ClusterInSyncTest extends TwoNodes {
  private static final int PRIMARY = 1;
  private static final int REPLICA = 3;

  private final AtomicInteger copiesWithoutMemory = new AtomicInteger();
  private int joined;

  /** The number of the node that is denied a lease, or 0 if every node has one. */
  private volatile int cutOff;

  /** A topology that the primary has received, but not applied. */
  private volatile Topology pending;

  private volatile boolean hasSpace = true;

  /**
   * A replica that is out of memory waits for this latch before it aborts its full sync, without
   * reading the data.
   */
  private volatile CountDownLatch stall = new CountDownLatch(0);

  @Override
  Config.Builder configure(Config.Builder config) {
    return config
        .set("cluster-node-timeout", "1")
        .set("min-replicas-sync-timeout", "20")
        .set("repl-diskless-sync-delay", "0")
        .set("enable-debug-command", "yes");
  }

  @Override
  MetadataQuorum quorum() {
    int node = ++joined;
    return (MetadataQuorum)
        Proxy.newProxyInstance(
            getClass().getClassLoader(),
            new Class<?>[] {MetadataQuorum.class},
            (self, method, args) ->
                switch (method.getName()) {
                  case "hasLease" -> node != cutOff;
                  case "topology" ->
                      node == PRIMARY && pending != null ? pending : authority.topology();
                  default -> method.invoke(authority, args);
                });
  }

  /**
   * Opens a replication link that simulates running out of memory at the start of a full sync,
   * unless {@link #hasSpace} is set.
   */
  private Network.Link link(String host, int port, int timeoutMillis) throws IOException {
    Network.Link link = new SocketNetwork().connect(host, port, timeoutMillis);
    StringBuilder received = new StringBuilder();
    return (Network.Link)
        Proxy.newProxyInstance(
            getClass().getClassLoader(),
            new Class<?>[] {Network.Link.class},
            (self, method, args) -> {
              if (hasSpace || !method.getName().equals("read")) {
                try {
                  return method.invoke(link, args);
                } catch (InvocationTargetException e) {
                  throw e.getCause();
                }
              } else if (received.toString().endsWith("REDIS")) {
                stall.await();
                copiesWithoutMemory.incrementAndGet();
                throw new NoMemoryException("no room for the copy");
              }
              int count = link.read((byte[]) args[0], (int) args[1], 1);
              received.append(new String((byte[]) args[0], (int) args[1], 1, ISO_8859_1));
              return count;
            });
  }

  /** Creates the replication progress report that a node would send to the cluster leader. */
  private static Progress report(Hydrion node) {
    return EngineParts.progress(TestServers.engine(node));
  }

  private Hydrion addReplica(Map<String, String> directives) throws IOException {
    assertThat(call(first, "SET b 1")).isEqualTo("OK");
    Hydrion replica = join(directives);
    TestServers.engine(replica).setNetwork(this::link);
    assertThat(call(replica, "CLUSTER REPLICATE " + id(first))).isEqualTo("OK");
    await().atMost(AWAIT_TIMEOUT).until(() -> !report(first).inSync().isEmpty());
    return replica;
  }

  private TopologyChange inSync(String... replicas) {
    return new TopologyChange.InSync(id(first), Set.of(replicas), 0);
  }

  @Test
  void events_waitForInSyncReplicas_althoughKeysDoNot() throws IOException {
    Hydrion replica = addReplica(Map.of());
    authority.propose(inSync(id(replica))).join();
    assertThat(call(replica, "CLIENT PAUSE 600000 WRITE")).isEqualTo("OK");

    assertThat(call(first, "EVENT.APPEND {b}orders paid")).startsWith("UNCONFIRMED");
    assertThat(call(first, "EVENT.READ {b}orders")).startsWith("UNCONFIRMED");
    assertThat(call(first, "GET b")).isEqualTo("1");

    call(replica, "CLIENT UNPAUSE");
    await().atMost(AWAIT_TIMEOUT).until(() -> call(first, "EVENT.READ {b}orders").contains("paid"));
  }

  @Test
  void asynchronousWrites_waitForAReplicaThatLags_untilItIsOutOfSync() {
    addSilentReplica(first);
    awaitReply(first, "SET b 1", "UNCONFIRMED");
    assertThat(call(first, "EVENT.APPEND {b}orders paid")).startsWith("UNCONFIRMED");
    assertThat(call(first, "GET b")).isEqualTo("1");

    authority.propose(inSync()).join();
    awaitReply(first, "SET b 2", "OK");
  }

  /**
   * A primary without a lease must not migrate slots. It may have restarted without keys that its
   * replicas still have, or whose loss must be reported.
   */
  @Test
  void primaryWithoutALease_givesNoSlotsAway() {
    cutOff = PRIMARY;

    startMove("b", first, second);

    SlotMigrations moves = requireNonNull(EngineParts.migrations(TestServers.engine(first)));
    await().atMost(AWAIT_TIMEOUT).until(() -> moves.failed() + moves.done() > 0);
    assertThat(authority.topology().owner(slot("b")).id()).isEqualTo(id(first));
  }

  @Test
  void replication_goesOn_whileEveryEventLoopOfThePrimarysClientsIsBusy() throws Exception {
    Hydrion replica = addReplica(Map.of());
    CompletableFuture<Void> end = new CompletableFuture<>();
    List<Jedis> clients = Stream.generate(() -> direct(first)).limit(8).toList();
    clients.forEach(Jedis::ping);
    try (Jedis reader = direct(replica)) {
      TestServers.engine(first).context().sessions().all().stream()
          .filter(session -> session.peer() == Session.Peer.CLIENT)
          .forEach(session -> session.output().execute(end::join));

      first.store().set("b".getBytes(ISO_8859_1), "2".getBytes(ISO_8859_1));

      reader.readonly();
      await().atMost(AWAIT_TIMEOUT).until(() -> "2".equals(reader.get("b")));
    } finally {
      end.complete(null);
      clients.forEach(Jedis::close);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void primary_waitsForAReplicaThatItHasReportedInSync_untilItKnowsTheOutcome(boolean hasLease)
      throws Exception {
    Hydrion replica = addReplica(Map.of());
    if (hasLease) {
      pending = authority.topology().with(inSync(id(replica)));
    } else {
      cutOff = PRIMARY;
    }
    replica.close();
    awaitReply(first, "INFO replication", "connected_slaves:0");
    assertThat(report(first).inSync()).isEmpty();
    pending = null;
    cutOff = 0;

    try (Jedis client = direct(first)) {
      call(client, "CLIENT ACKS IN-SYNC");
      assertThat(call(client, "SET b 2")).startsWith("UNCONFIRMED");
      assertThat(report(first).inSync()).isEmpty();
      assertThat(call(client, "SET b 3")).isEqualTo("OK");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"noeviction", "allkeys-lru"})
  @Integration
  void replicaWithoutMemoryForACopy_keepsItsKeysWhileItMayBeInSync_andIsSuspectWithoutThem(
      String policy) throws Exception {
    Hydrion replica = addReplica(Map.of("maxmemory", "100mb", "maxmemory-policy", policy));
    authority.propose(inSync(id(replica))).join();
    hasSpace = false;
    call(first, "DEBUG CHANGE-REPL-ID");
    call(first, "CLIENT KILL TYPE replica");
    awaitFailedFullSync();
    assertThat(replica.store().size()).as("in sync").isOne();

    cutOff = REPLICA;
    authority.propose(inSync()).join();
    awaitFailedFullSync();
    assertThat(replica.store().size()).as("without a lease").isOne();
    assertThat(report(replica).isSuspect()).isFalse();

    cutOff = 0;
    await().atMost(AWAIT_TIMEOUT).until(() -> !report(replica).hasKeys());
    assertThat(report(replica).isSuspect()).isTrue();

    hasSpace = true;
    awaitReply(replica, "INFO replication", "master_link_status:up");
    assertThat(replica.store().size()).isOne();
    assertThat(report(replica).isSuspect()).isFalse();
  }

  @Test
  void wipedReplica_isNotReportedInSyncForItsSuccessorAtItsAddress() throws Exception {
    Map<String, String> address = Map.of("port", Integer.toString(TestPorts.free()));
    Hydrion old = addReplica(address);
    String oldId = id(old);
    authority.propose(inSync(oldId)).join();
    old.close();
    awaitReply(first, "INFO replication", "connected_slaves:0");

    Hydrion wiped = addReplica(address);

    assertThat(report(first).inSync()).containsExactly(id(wiped)).doesNotContain(oldId);
  }

  /**
   * A replica that changes its cluster shard still has its old RDB snapshot. After a restart, the
   * offset in that snapshot could make it look more up to date than all nodes of its new cluster
   * shard.
   */
  @Test
  void replicaOfAnotherShard_isSuspect_untilItHasReplacedItsSnapshot() throws Exception {
    Hydrion replica = addReplica(Map.of());
    assertThat(call(replica, "SAVE")).isEqualTo("OK");
    assertThat(call(second, "SET a new-shard")).isEqualTo("OK");

    assertThat(call(replica, "CLUSTER REPLICATE " + id(second))).isEqualTo("OK");

    await().atMost(AWAIT_TIMEOUT).until(() -> !report(second).inSync().isEmpty());
    await().atMost(AWAIT_TIMEOUT).until(() -> !report(replica).isSuspect());
    assertThat(TestServers.settings(replica).resolve("dump.rdb"))
        .content(ISO_8859_1)
        .contains("new-shard");
  }

  /**
   * Writes made before the first replica connects leave the replication offset at 0, so an empty
   * new replica has the same offset as its primary.
   */
  @Test
  void replicaThatHasNotLoadedItsCopy_isNotInSync() throws Exception {
    hasSpace = false;
    stall = new CountDownLatch(1);
    assertThat(call(first, "SET b 1")).isEqualTo("OK");
    Hydrion replica = join();
    TestServers.engine(replica).setNetwork(this::link);
    try {
      assertThat(call(replica, "CLUSTER REPLICATE " + id(first))).isEqualTo("OK");
      awaitReply(first, "INFO replication", "state=online");

      for (int i = 0; i < 3; i++) { // a replica counts as in sync only after two progress reports
        assertThat(report(first).inSync()).isEmpty();
      }
    } finally {
      stall.countDown();
    }
  }

  /**
   * Waits for a full sync to fail for lack of memory. The start of a second attempt shows that the
   * replica has handled the first failure.
   */
  private void awaitFailedFullSync() {
    int before = copiesWithoutMemory.get();
    await().atMost(AWAIT_TIMEOUT).until(() -> copiesWithoutMemory.get() >= before + 2);
  }
}
