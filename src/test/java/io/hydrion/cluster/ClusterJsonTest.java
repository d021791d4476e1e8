package io.hydrion.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;

/** Tests JSON documents in a cluster. */
class ClusterJsonTest extends TwoNodes {
  @Test
  void documents_areReachedFromAnyNode_andMoveWithTheirSlot() {
    String set = "JSON.MSET a $ {\"n\":1} b $ {\"n\":2} a $.n 3";
    assertThat(call(first, set)).startsWith("CROSSSLOT");
    call(first, "CONFIG SET cluster-split-commands yes");
    assertThat(call(first, set)).isEqualTo("OK");
    assertThat(call(first, "JSON.MGET b {a}none a b $.n")).isEqualTo("[[2], null, [3], [2]]");
    assertThat(call(first, "JSON.MGET a b $[")).startsWith("ERR invalid path");
    assertThat(call(first, "TABLE.LOAD t FROM JSON *")).isEqualTo("2");

    startMove("a", second, first);
    int n = 3;
    try (Jedis proxy = connect(first);
        Jedis owner = direct(first)) {
      while (n < 50) {
        assertThat(call(proxy, "JSON.NUMINCRBY a n 1")).isEqualTo("" + ++n);
      }
      await().atMost(AWAIT_TIMEOUT).until(() -> call(owner, "JSON.GET a n").equals("50"));
      assertThat(call(owner, "JSON.MGET a b n")).startsWith("CROSSSLOT");
    }
  }
}
