package io.hydrion.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.engine.EngineParts;
import io.hydrion.util.Slots;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Protocol;
import redis.clients.jedis.resps.ScanResult;

/** Tests CLUSTER SETSLOT, and the slots that it has left half moved in earlier builds. */
class ClusterSetSlotTest extends TwoNodes {
  private static final String SET_SLOT = "CLUSTER SETSLOT 3300 ";

  @Test
  void stepsOfRedisCli_moveTheWholeSlotAtMigrating_andLeaveNothingOpen() {
    call(first, "SET b 1");
    call(first, "EVENT.APPEND {b}events placed");
    assertThat(call(second, SET_SLOT + "IMPORTING " + id(first))).isEqualTo("OK");
    assertThat(call(second, "CLUSTER NODES")).doesNotContain("[");
    assertThat(call(first, "SET {b}new 2")).isEqualTo("OK");

    assertThat(call(first, SET_SLOT + "MIGRATING " + id(second))).isEqualTo("OK");

    assertThat(call(first, "CLUSTER COUNTKEYSINSLOT 3300")).isEqualTo("0");
    try (Jedis client = direct(second)) {
      assertThat(call(client, "MGET b {b}new")).isEqualTo("[1, 2]");
      assertThat(call(client, "EVENT.READ {b}events")).contains("placed");
    }
    assertThat(call(second, SET_SLOT + "IMPORTING " + id(first))).isEqualTo("OK");
    assertThat(call(first, SET_SLOT + "MIGRATING " + id(second))).isEqualTo("OK");
    for (Hydrion node : List.of(second, first)) {
      assertThat(call(node, SET_SLOT + "NODE " + id(second))).isEqualTo("OK");
      assertThat(call(node, SET_SLOT + "STABLE")).isEqualTo("OK");
    }
    assertThat(call(first, "CLUSTER MOVES")).contains("moves_done:1", "moves_failed:0");
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2})
  void node_movesTheKeys_whicheverNodeGetsIt(int receiver) throws IOException {
    call(first, "SET b 1");
    Hydrion node = List.of(first, second, join()).get(receiver);
    assertThat(call(node, SET_SLOT + "NODE " + id(second))).isEqualTo("OK");
    try (Jedis client = direct(second)) {
      assertThat(call(client, "GET b")).isEqualTo("1");
    }
  }

  @Test
  void moveThatFails_isAnError_andLeavesTheKeys() {
    call(first, "SETRANGE b 3000000 x");
    call(first, "SETRANGE {b}2 3000000 x");
    callDirect(second, "CONFIG SET maxmemory 1mb");
    assertThat(call(first, SET_SLOT + "MIGRATING " + id(second))).contains("failed", "maxmemory");
    assertThat(call(first, "EXISTS b {b}2")).isEqualTo("2");
  }

  @Test
  void slotOfARunningNode_isNotClaimed_byANodeThatHasFoundItFree() {
    call(first, "SET b 1");

    assertThat(EngineParts.migrations(TestServers.engine(second)).claim(Slots.only(slot("b"))))
        .endsWith("is already busy");

    assertThat(call(first, "GET b")).isEqualTo("1");
  }

  @Test
  void scanOfAHash_startsOver_atTheCursorOfAnotherPrimary() {
    try (Jedis client = direct(first)) {
      client.eval("for i = 1, 2000 do redis.call('hset', KEYS[1], i, i) end", 1, "b");
      ScanResult<Map.Entry<String, String>> start = client.hscan("b", "0");
      // Servers in tests share their hash seed, so the other one's mark is made up.
      String foreign = Long.toString(Long.parseLong(start.getCursor()) + (1L << 30));

      assertThat(client.hscan("b", start.getCursor()).getResult())
          .doesNotContainAnyElementsOf(start.getResult());
      assertThat(client.hscan("b", foreign).getResult()).isEqualTo(start.getResult());
    }
  }

  @Test
  void move_inATransaction_isRefused() {
    try (Jedis client = direct(first)) {
      call(client, "MULTI");
      call(client, SET_SLOT + "NODE " + id(second));
      assertThat(client.sendCommand(Protocol.Command.EXEC).toString()).contains("transaction");
    }
    assertThat(authority.topology().slots(id(first)).get(3300)).isTrue();
  }

  @Test
  void slotOfAFailedNode_isTakenWithoutItsKeys() throws IOException {
    Hydrion third = join();
    authority.propose(new TopologyChange.Failed(id(first), true)).join();
    LocalQuorums.deliveredTopology(authority);
    assertThat(call(third, SET_SLOT + "NODE " + id(second))).isEqualTo("OK");
    assertThat(authority.topology().slots(id(second)).get(3300)).isTrue();
  }

  @Test
  void primaryThatGivesItsLastSlotAway_followsItsNewOwner() throws IOException {
    Hydrion third = join();
    assertThat(call(third, SET_SLOT + "NODE " + id(third))).isEqualTo("OK");
    assertThat(call(third, SET_SLOT + "MIGRATING " + id(second))).isEqualTo("OK");
    assertThat(call(third, "ROLE")).startsWith("[master");
    assertThat(call(third, SET_SLOT + "NODE " + id(second))).isEqualTo("OK");
    awaitReply(third, "ROLE", "slave", "" + second.port());
  }

  @Test
  void splitSlot_isServedAgain_onceItsOwnerHasAllKeys() {
    call(first, "STORE.CREATE s");
    Runnable resume = stopTimers(second);
    try (Jedis target = direct(second);
        Jedis owner = direct(first)) {
      assign("b", second);
      List.of("SET {b}both stale", "SET {b}moved 1 EX 1000", "SELECT s", "RPUSH {b}list x y")
          .forEach(command -> call(target, command));
      assign("b", first);
      call(owner, "MSET {b}both seen {b}stayed 2");
      authority.propose(new TopologyChange.Split(3300, id(second))).join();
      LocalQuorums.deliveredTopology(authority);
      assertThat(call(owner, "INCR {b}moved")).startsWith("TRYAGAIN");
      assertThat(call(first, SET_SLOT + "NODE " + id(second))).contains("on two nodes");

      resume.run();

      awaitReply(second, "CLUSTER COUNTKEYSINSLOT 3300", "0");
      assertThat(call(owner, "MGET {b}both {b}moved {b}stayed")).isEqualTo("[seen, 1, 2]");
      assertThat(owner.ttl("{b}moved")).isBetween(1L, 1000L);
      call(owner, "SELECT s");
      assertThat(call(owner, "LRANGE {b}list 0 -1")).isEqualTo("[x, y]");
    } finally {
      resume.run();
    }
  }
}
