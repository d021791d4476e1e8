package io.hydrion.cluster;

import static io.hydrion.cluster.TwoNodes.call;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.cluster.topology.LocalQuorum;
import io.hydrion.cluster.topology.MetadataQuorum;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.config.Config;
import io.hydrion.protocol.Errors;
import java.lang.reflect.Proxy;
import java.util.BitSet;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Protocol;

/**
 * Tests commands that arrive just after a node's lease has expired, or after the node has given up
 * its lease to shut down.
 */
class ClusterGracePeriodTest {
  /** The number of further calls for which the fake {@code isInGracePeriod} returns true. */
  private final AtomicInteger questionsLeft = new AtomicInteger();

  private final LocalQuorum local = new LocalQuorum();
  private volatile boolean isRenewed = true;
  private volatile boolean isStopping;
  @AutoClose private Hydrion node;
  @AutoClose private Jedis client;

  @BeforeEach
  void start() {
    Object quorum =
        Proxy.newProxyInstance(
            getClass().getClassLoader(),
            new Class<?>[] {MetadataQuorum.class},
            (self, method, args) ->
                switch (method.getName()) {
                  case "hasLease" -> questionsLeft.get() <= 0 && isRenewed;
                  case "isInGracePeriod" -> questionsLeft.getAndDecrement() > 0;
                  case "isStartingOrStopping" -> isStopping;
                  default -> method.invoke(local, args);
                });
    node = start((MetadataQuorum) quorum);
    client = TwoNodes.direct(node);
    call(client, "CLUSTER ADDSLOTSRANGE 0 16383");
  }

  private static Hydrion start(MetadataQuorum quorum) {
    Config.Builder config = Config.builder().port(0).bind("127.0.0.1");
    return TestServers.start(
        TestServers.withProxyPort(config).set("cluster-enabled", "yes").build(), quorum);
  }

  private String callWithoutLease(String command) {
    questionsLeft.set(3);
    String reply = call(client, command);
    assertThat(questionsLeft).as("questions left at the reply " + reply).hasValueLessThan(1);
    return reply;
  }

  @ParameterizedTest
  @CsvSource({"INCR a", "'EVAL return(redis.call(\"incr\",KEYS[1])) 1 a'"})
  void command_waitsForTheLease_andRunsOnce(String command) {
    assertThat(callWithoutLease(command)).isEqualTo("1");
  }

  /** After a restart, a node's slot map is empty until the cluster leader has responded. */
  @Test
  void command_waitsForTheLease_alsoIfTheSlotMapIsEmpty() {
    call(client, "CLUSTER FLUSHSLOTS");
    assertThat(callWithoutLease("INCR a")).isEqualTo(Errors.SLOT_NOT_SERVED);
  }

  @Test
  void transaction_waitsForTheLease() {
    call(client, "MULTI");
    assertThat(callWithoutLease("INCR a")).isEqualTo("QUEUED");
    assertThat(callWithoutLease("EXEC")).isEqualTo("[1]");
  }

  @Test
  void command_doesNotRun_unlessTheLeaseIsRenewed() {
    isRenewed = false;
    assertThat(callWithoutLease("INCR a")).isEqualTo(Errors.CLUSTER_DOWN);
    isRenewed = true;
    assertThat(call(client, "EXISTS a")).isEqualTo("0");
  }

  @Test
  void nodeThatStops_redirectsAndForwards_butServesNoSlotOfItsOwn() {
    try (Hydrion successor = start(local);
        Jedis blocked = TwoNodes.direct(node)) {
      blocked.getConnection().sendCommand(Protocol.Command.BLPOP, "a", "0");
      blocked.getConnection().getMany(0);
      TwoNodes.awaitReply(node, "INFO clients", "blocked_clients:1");
      BitSet moved = new BitSet();
      moved.set(TwoNodes.slot("a"));
      isStopping = true;
      isRenewed = false;

      local.propose(new TopologyChange.Assign(moved, TwoNodes.id(successor), true)).join();

      assertThatThrownBy(blocked.getConnection()::getOne).hasMessageStartingWith("MOVED");
      assertThat(call(client, "INCR a")).startsWith("MOVED");
      assertThat(call(node, "INCR a")).as("on the proxy port").isEqualTo("1");
      assertThat(call(client, "INCR b")).isEqualTo(Errors.CLUSTER_DOWN);
      isStopping = false;
      assertThat(call(client, "INCR a"))
          .as("when cut off, as in Redis")
          .isEqualTo(Errors.CLUSTER_DOWN);
    }
  }

  /** A node that is cut off gets no new topology, which would otherwise end these waits. */
  @ParameterizedTest
  @CsvSource({"false, b, CLUSTERDOWN", "true, b, CLUSTERDOWN", "true, a, INDOUBT"})
  void blockedClient_getsAnError_whenItsNodeIsCutOff(boolean isProxied, String key, String code) {
    call(client, "CONFIG SET cluster-node-timeout 1");
    try (Hydrion other = start(local);
        Jedis blocked = isProxied ? TwoNodes.connect(node) : TwoNodes.direct(node)) {
      BitSet moved = new BitSet();
      moved.set(TwoNodes.slot("a"));
      local.propose(new TopologyChange.Assign(moved, TwoNodes.id(other), true)).join();
      blocked.getConnection().sendCommand(Protocol.Command.BLPOP, key, "15");
      blocked.getConnection().getMany(0);
      TwoNodes.awaitReply(key.equals("a") ? other : node, "INFO clients", "blocked_clients:1");

      isRenewed = false;

      assertThatThrownBy(blocked.getConnection()::getOne).hasMessageStartingWith(code);
    }
  }
}
