package io.hydrion.cluster;

import static io.hydrion.cluster.LocalQuorums.deliveredTopology;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.RawSocket;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Pipeline;
import redis.clients.jedis.util.SafeEncoder;

/** Tests the table commands in a cluster. */
class ClusterTablesTest extends TwoNodes {
  private static final int HASHES = 9000;

  /** Creates enough hashes in the slot of "a" that reading them takes several pages. */
  @BeforeEach
  void fill() {
    try (Jedis client = connect(first)) {
      Pipeline pipeline = client.pipelined();
      for (int i = 0; i < HASHES; i++) {
        pipeline.hset((i < 1000 ? "h:" : "h:{a}") + i, "n", "" + i);
      }
      pipeline.sync();
    }
  }

  private static String sql(Hydrion server, String... arguments) {
    String[] command = ("TABLE.SQL|" + String.join("|", arguments)).split("\\|");
    return String.valueOf(CommandTest.run(server.client(), command));
  }

  @Test
  @Integration
  void load_readsAllNodes_whicheverIsAsked() {
    try (Jedis client = direct(first)) {
      assertThat(call(client, "TABLE.LOAD b FROM HASHES h:*")).isEqualTo("" + HASHES);
      assertThat(call(client, "TABLE.LOAD a FROM KEYS h:*")).startsWith("MOVED");
    }
    assertThat(call(first, "TABLE.LOAD a FROM KEYS h:*")).isEqualTo("" + HASHES);
    assertThat(sql(second, "1", "b", "SELECT COUNT(DISTINCT n) FROM b")).endsWith("[[9000]]]");

    call(first, "STORE.CREATE s");
    try (Jedis client = connect(first)) {
      List.of("SELECT s", "SET a 1", "SET b 1").forEach(command -> call(client, command));
      assertThat(call(client, "TABLE.LOAD {a}t FROM KEYS *")).isEqualTo("2");
    }
  }

  @Test
  @Integration
  void statements_runWhereTheirSlotIs() {
    assertThat(sql(first, "1", "a", "CREATE TABLE a AS SELECT 1 AS n")).isEqualTo("1");
    assertThat(sql(first, "2", "{a}2", "a", "CREATE TABLE \"{a}2\" AS TABLE a")).isEqualTo("1");
    assertThat(sql(first, "1", "a", "UPDATE a SET n = 2")).isEqualTo("1");
    assertThat(sql(first, "2", "b", "a", "CREATE TABLE b AS TABLE a")).startsWith("-CROSSSLOT");
    assertThat(sql(second, "1", "a", "TABLE a")).endsWith("[[2]]]");
  }

  @Test
  void load_hasTheCallersPermissionsOnAllNodes() {
    call(first, "ACL SETUSER u on nopass +@all ~a ~b ~h:?");
    awaitReply(second, "ACL USERS", "u]");
    try (Jedis client = connect(first)) {
      client.auth("u", "x");
      assertThat(call(client, "TABLE.LOAD a FROM HASHES h:*")).isEqualTo("10");
      assertThat(call(client, "TABLE.LOAD b FROM KEYS h:*")).isEqualTo("10");
    }
  }

  @Test
  @Integration
  void views_existOnAllNodes_andReadAllNodes() {
    for (String tag : List.of("a", "b")) {
      call(first, "EVENT.APPEND e{" + tag + "} x");
      call(first, "TS.ADD s{" + tag + "} 1000 1 LABELS l v");
    }
    assertThat(sql(first, "1", "a", "CREATE TABLE a AS SELECT 7 AS n")).isEqualTo("1");
    assertThat(sql(first, "0", "CREATE VIEW a AS SELECT 1")).contains("already a table");
    assertThat(sql(first, "0", "CREATE VIEW h AS SELECT * FROM hashes('h:*')")).isEqualTo("OK");
    assertThat(sql(first, "1", "a", "CREATE VIEW b AS SELECT __key FROM h JOIN a USING (n)"))
        .isEqualTo("OK");
    for (Hydrion node : List.of(first, second)) {
      assertThat(sql(node, "0", "SELECT COUNT(DISTINCT n) FROM h")).endsWith("[[9000]]]");
      assertThat(
              sql(
                  node,
                  "0",
                  "SELECT sum(n) FROM h WHERE __key IN ('h:1', 'h:2', 'h:3', 'h:4', 'h:*', 'a')"))
          .endsWith("[[10]]]");
      assertThat(sql(node, "1", "a", "TABLE b")).endsWith("[[h:7]]]");
      assertThat(sql(node, "0", "SELECT COUNT(*) FROM events('e*')")).endsWith("[[2]]]");
      assertThat(sql(node, "0", "SELECT COUNT(*) FROM events('e{a}')")).endsWith("[[1]]]");
      assertThat(sql(node, "0", "SELECT COUNT(l) FROM series('l=v') WHERE __time < '1971-01-01'"))
          .endsWith("[[2]]]");
    }
    assertThat(sql(second, "0", "DROP VIEW b")).isEqualTo("OK");
    assertThat(sql(first, "0", "DROP VIEW b")).contains("there is no view");

    call(second, "CLIENT PAUSE 600000 ALL");
    assertThat(sql(first, "0", "TABLE h", "TIMEOUT", "300")).contains("longer than its 300 ms");
    second.close();
    assertThat(sql(first, "0", "TABLE h")).startsWith("-CLUSTERDOWN");
    assertThat(sql(first, "0", "SELECT * FROM events('e*')")).startsWith("-");
  }

  @Test
  void catalog_listsTheReadableTablesOfAllNodes_orFails() {
    List.of("a", "b", "{a}2", "{b}2")
        .forEach(key -> call(first, "TABLE.CREATE " + key + " SCHEMA 1 n I64"));
    call(first, "ACL SETUSER u on nopass +@all ~?");
    awaitReply(second, "ACL USERS", "u]");
    String query = "SELECT table_name, data_type FROM information_schema.columns";
    try (Jedis client = direct(first)) { // a client of the proxy would wait for a failover
      Supplier<Object> columns =
          () ->
              SafeEncoder.encodeObject(client.sendCommand(() -> Bytes.of("TABLE.CATALOG"), query));
      client.auth("u", "x");
      assertThat(columns.get()).asString().contains("[[a, bigint], [b, bigint]]");
      second.close();
      assertThatThrownBy(columns::get).hasMessageStartingWith("CLUSTERDOWN");
    }
  }

  @Test
  void nodeThatIsDown_failsTheLoad() {
    second.close();
    assertThat(call(first, "TABLE.LOAD b FROM KEYS *")).startsWith("CLUSTERDOWN");
    assertThat(call(first, "EXISTS b")).isEqualTo("0");
  }

  @Test
  void page_hasAllKeysOfASlot_soThatItSplitsNoTransaction() {
    String page = call(second, "TABLE.SCAN " + slot("a") + " KEYS h:{a}*");
    assertThat(page).startsWith("[0, ");
    assertThat(page.split("h:\\{a}", -1)).hasSize(1 + HASHES - 1000);
  }

  /** The slot of "a" is on the second node, and its filler takes several steps to read. */
  @ParameterizedTest
  @Integration
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      value = {
        "0 | SELECT (SELECT SUM(n) FROM hashes('x*')) + (SELECT SUM(n) FROM hashes('y*'))",
        "0 | SELECT SUM(n) FROM hashes('[xy]*') WHERE __key IN ('x{a}0', 'y{a}0')",
        "60000 | SELECT SUM(n) FROM hashes('[xy]*')"
      })
  void queryThatReadsASlotInSeveralSteps_seesTransactionsWhole_orFails(int filler, String query)
      throws Exception {
    String fill = "for i = 1, ARGV[1] do redis.call('SET', '{a}' .. i, i) end";
    second.client().call("EVAL", fill, "1", "a", "" + filler);
    String transfer =
        "for i = 0, 9 do redis.call('HINCRBY', 'x{a}' .. i, 'n', i + 1)"
            + " redis.call('HINCRBY', 'y{a}' .. i, 'n', -i - 1) end";
    second.client().call("EVAL", transfer, "1", "a");
    assertThat(sql(first, "0", query)).endsWith("[[0]]]");

    AtomicBoolean isOver = new AtomicBoolean();
    HydrionClient writer = second.newClient();
    Thread writes =
        Thread.ofPlatform()
            .start(
                () -> {
                  while (!isOver.get()) {
                    writer.call("EVAL", transfer, "1", "a");
                  }
                });
    try {
      for (int i = 0; i < 10; i++) {
        assertThat(sql(i % 2 == 0 ? first : second, "0", query))
            .matches(".*\\[\\[0]]]|-TRYAGAIN Transactions.*");
      }
      // Transactions in other keys, or in a slot that is read in one step, do no harm.
      assertThat(sql(first, "0", "SELECT COUNT(*) FROM hashes('h:1*') a, hashes('h:2') b"))
          .endsWith("[[111]]]");
      if (filler == 0) {
        assertThat(sql(first, "0", "SELECT SUM(n) FROM hashes('[xy]*')")).endsWith("[[0]]]");
      }
    } finally {
      isOver.set(true);
      writes.join();
    }
  }

  @Test
  @Integration
  void cursorOfASlotThatHasMoved_isRefused() {
    // Only a slot with this many keys takes several pages.
    second
        .client()
        .call("EVAL", "for i = 1, 40000 do redis.call('SET', '{a}' .. i, i) end", "1", "a");
    String page = call(second, "TABLE.SCAN " + slot("a") + " KEYS *");
    String cursor = page.substring(1, page.indexOf(','));
    long ofOtherSeed = Long.parseLong(cursor) ^ (1L << 20);
    assertThat(call(second, "TABLE.SCAN " + ofOtherSeed + " KEYS *")).startsWith("TRYAGAIN");
    call(second, "CLUSTER SETSLOT " + slot("a") + " MIGRATING " + id(first));
    assertThat(call(second, "TABLE.SCAN " + cursor + " KEYS *")).startsWith("TRYAGAIN");
    assertThat(call(first, "TABLE.LOAD b FROM KEYS {b}*")).isEqualTo("0");
  }

  @Test
  @Integration
  void slotThatMovesAsAWhole_givesAllRowsOnce_orAnError() {
    List<Hydrion> owners = List.of(second, first);
    for (int i = 0; i < 5; i++) {
      Hydrion from = owners.get(i % 2);
      Hydrion to = owners.get((i + 1) % 2);
      await().atMost(AWAIT_TIMEOUT).untilAsserted(() -> startMove("a", from, to));
      await()
          .atMost(AWAIT_TIMEOUT)
          .pollInterval(Duration.ofNanos(1))
          .until(
              () -> {
                String reply = call(first, "TABLE.LOAD b FROM KEYS h:* REPLACE");
                assertThat(reply).matches(HASHES + "|TRYAGAIN.*");
                return deliveredTopology(authority).slots(id(to)).get(slot("a"));
              });
    }
    awaitReply(first, "TABLE.LOAD b FROM KEYS h:* REPLACE", "" + HASHES);
  }

  @Test
  void load_blocksNobody_andIsCancelled() throws IOException {
    call(second, "CLIENT PAUSE 600000 ALL");
    try (RawSocket socket = new RawSocket(first.port())) {
      socket.send("TABLE.LOAD b FROM KEYS *".split(" "));
      awaitReply(first, "TABLE.QUERIES", "running");
      assertThat(call(first, "SET {b}other 1")).isEqualTo("OK");
      assertThat(call(first, "TABLE.KILL 1")).isEqualTo("1");
      assertThat(socket.reply(60_000)).startsWith("-ERR the query was cancelled");
      socket.send("TABLE.LOAD b FROM KEYS *".split(" "));
      awaitReply(first, "TABLE.QUERIES", "id, 2");
    }
    // As a write, it outlives its client.
    assertThat(call(first, "TABLE.KILL 2")).isEqualTo("1");
    awaitReply(first, "TABLE.QUERIES", "[]");
    assertThat(call(first, "EXISTS b")).isEqualTo("0");
  }
}
