package io.hydrion.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;

class ClusterScanTest extends TwoNodes {
  private final List<String> found = new ArrayList<>();

  /** Calls CLUSTERSCAN once, adds the keys to {@code found}, and returns the next cursor. */
  private String step(Jedis client, String cursor, String options) {
    return step(client, "CLUSTERSCAN " + cursor + " " + options);
  }

  private String step(Jedis client, String command) {
    String reply = call(client, command);
    assertThat(reply).startsWith("[");
    List<String> words = List.of(reply.substring(1).split("[\\[\\], ]+"));
    found.addAll(words.subList(1, words.size()));
    return words.getFirst();
  }

  private List<String> scan(Jedis client, String from, String options) {
    String cursor = from;
    do {
      cursor = step(client, cursor, options);
    } while (!cursor.equals("0"));
    List<String> all = List.copyOf(found);
    found.clear();
    return all;
  }

  private static List<String> fill(Jedis client, String prefix) {
    List<String> keys = IntStream.range(0, 100).mapToObj(i -> prefix + i).toList();
    keys.forEach(key -> client.set(key, "v"));
    return keys;
  }

  @Test
  void keysOfAllNodes_areFoundOnce_andFiltered() {
    try (Jedis client = connect(first)) {
      List<String> spread = fill(client, "k");
      List<String> tagged = fill(client, "{a}");
      client.sadd("set", "m");
      assertThat(scan(client, "0", "")).hasSize(201).doesNotHaveDuplicates();
      assertThat(scan(client, "0", "MATCH k* COUNT 1000")).hasSameElementsAs(spread);
      assertThat(scan(client, "0", "MATCH {a}*")).hasSameElementsAs(tagged);
      assertThat(scan(client, "0", "SLOT " + slot("a"))).hasSameElementsAs(tagged);
      assertThat(scan(client, "0", "SLOT 1 MATCH {a}*")).isEmpty();
      assertThat(scan(client, "0", "TYPE set")).containsExactly("set");
    }
  }

  @Test
  void slotThatMovesDuringTheScan_losesNoKey() {
    try (Jedis client = connect(first);
        Jedis direct = direct(first)) {
      List<String> keys = fill(client, "{b}");
      String cursor = step(direct, "0-{b}-0", "COUNT 30");
      assertThat(found).hasSizeBetween(1, 99);
      startMove("b", first, second);
      await()
          .atMost(AWAIT_TIMEOUT)
          .until(() -> call(direct, "CLUSTERSCAN " + cursor).startsWith("MOVED " + slot("b")));
      assertThat(scan(client, cursor, "")).hasSameElementsAs(keys);
    }
  }

  @Test
  void transactionsAndScripts_mayScan() {
    try (Jedis client = direct(first)) {
      client.set("b", "v");
      call(client, "MULTI");
      call(client, "CLUSTERSCAN 0-{b}-0");
      assertThat(call(client, "EXEC")).endsWith("[b]]]");
      assertThat(call(client, "EVAL return(redis.call('clusterscan','0-{b}-0')) 0"))
          .endsWith("[b]]");
    }
  }

  @Test
  void wrongCalls_getValkeysErrors() {
    Map.of(
            "5",
            "Invalid cursor",
            "0-{a}-x",
            "Invalid cursor",
            "0 SLOT 16384",
            "Invalid or out of range slot",
            "0 SLOT 1 SLOT 2",
            "SLOT option can only be specified once",
            "0-{a}-0 SLOT 1",
            "Cursor slot mismatch with SLOT argument",
            "0 COUNT 0",
            "syntax error")
        .forEach(
            (arguments, error) ->
                assertThat(call(first, "CLUSTERSCAN " + arguments)).isEqualTo("ERR " + error));
    try (Hydrion single = Hydrion.start()) {
      assertThat(call(single, "CLUSTERSCAN 0")).endsWith("cluster support disabled");
    }
  }

  @Test
  void scansOfTheProxyPort_findKeysOfAllNodes_withCursorsThatLuaPrintsExactly() {
    try (Jedis client = connect(first)) {
      List<String> keys = new ArrayList<>(fill(client, "{a}"));
      keys.addAll(fill(client, "{b}"));
      keys.forEach(key -> call(client, "BLESS SET " + key + " NO-EVICT"));
      client.set("plain", "v");
      for (String command : List.of("SCAN %s MATCH {*", "BLESS SCAN %s NO-EVICT COUNT 10")) {
        String cursor = "0";
        do {
          cursor = step(client, command.formatted(cursor));
          assertThat(Long.parseLong(cursor)).isLessThan(1L << 44);
        } while (!cursor.equals("0"));
        assertThat(found).hasSameElementsAs(keys);
        found.clear();
      }
    }
  }

  @Test
  void blessing_movesWithItsSlot() {
    try (Jedis client = connect(first);
        Jedis direct = direct(first)) {
      client.set("b", "v");
      call(client, "BLESS SET b NO-EVICT");
      startMove("b", first, second);
      await().atMost(AWAIT_TIMEOUT).until(() -> call(direct, "GET b").startsWith("MOVED "));
      assertThat(call(client, "BLESS GET b")).isEqualTo("[NO-EVICT]");
    }
  }
}
