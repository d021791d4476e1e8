package io.hydrion.cluster;

import static io.hydrion.cluster.LocalQuorums.deliveredTopology;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;

class ClusterSeriesTest extends TwoNodes {
  private static final String ALL = "[[{a}d, [], [[0, 3]]], [{b}s, [], [[0, 4]]]]";

  private void create() {
    for (String command :
        List.of(
            "TS.CREATE {a}s",
            "TS.CREATE {a}d LABELS l v",
            "TS.CREATERULE {a}s {a}d AGGREGATION sum 10",
            "TS.MADD {a}s 1 1 {a}s 2 2",
            "TS.ADD {b}s 0 4 LABELS l v")) {
      assertThat(call(first, command)).matches("OK|[\\[\\d].*");
    }
  }

  @Test
  void keylessReads_spanTheShards_orFail() {
    create();
    assertThat(call(first, "TS.CREATERULE {a}s {b}s AGGREGATION sum 1")).startsWith("CROSSSLOT");
    assertThat(call(first, "TS.QUERYINDEX l=v")).isEqualTo("[{a}d, {b}s]");
    assertThat(call(second, "TS.MREVRANGE - + LATEST FILTER l=v")).isEqualTo(ALL);
    assertThat(call(first, "TS.MGET WITHLABELS FILTER l=v"))
        .isEqualTo("[[{a}d, [[l, v]], []], [{b}s, [[l, v]], [0, 4]]]");
    assertThat(call(first, "TS.MRANGE - + LATEST FILTER l=v GROUPBY l REDUCE avg"))
        .isEqualTo("[[l=v, [], [[0, 3.5]]]]");
    assertThat(call(first, "TS.MRANGE - + LATEST AGGREGATION max,countall 5 FILTER l=v"))
        .isEqualTo("[[{a}d, [], [[0, 3, 1]]], [{b}s, [], [[0, 4, 1]]]]");
    call(first, "TS.ADD {a}s 10 1");
    assertThat(call(first, "TABLE.LOAD b FROM SERIES l=v")).isEqualTo("2");
    for (Hydrion node : List.of(first, second)) {
      call(node, "ACL SETUSER u on nopass +@all ~{b}*");
    }
    try (Jedis client = direct(first)) {
      assertThat(call(client, "EVAL return(redis.call('TS.QUERYINDEX','l=v')) 0"))
          .contains("spans all shards");
      call(client, "HELLO 2 AUTH u x");
      assertThat(call(client, "TS.QUERYINDEX l=v")).isEqualTo("[{b}s]");
      assertThat(call(client, "TS.MGET FILTER l=v")).startsWith("NOPERM");
    }
    call(first, "CONFIG SET cluster-node-timeout 0"); // do not wait for a failover
    second.close();
    assertThat(call(first, "TS.QUERYINDEX l=v")).startsWith("CLUSTERDOWN");
  }

  @Test
  void slotThatMovesAsAWhole_keepsItsRules_andIsReadOnce() {
    create();
    startMove("a", second, first);
    await()
        .atMost(AWAIT_TIMEOUT)
        .pollInterval(Duration.ofNanos(1))
        .until(
            () -> {
              assertThat(call(first, "TS.MRANGE - + LATEST FILTER l=v")).isEqualTo(ALL);
              return deliveredTopology(authority).slots(id(first)).get(slot("a"));
            });
    assertThat(call(first, "TS.ADD {a}s 10 1")).isEqualTo("10");
    assertThat(call(second, "TS.MRANGE - + FILTER l=v")).isEqualTo(ALL);
  }

  @Test
  void slotThatSetSlotMoves_keepsItsRules_andIsReadOnce() {
    create();
    assertThat(call(first, "CLUSTER SETSLOT " + slot("a") + " NODE " + id(first))).isEqualTo("OK");
    assertThat(call(second, "TS.MRANGE - + LATEST FILTER l=v")).isEqualTo(ALL);
    awaitReply(first, "TS.ADD {a}s 987654321 1", "987654321");
    awaitReply(second, "TS.MRANGE - + FILTER l=v", ALL);
  }
}
