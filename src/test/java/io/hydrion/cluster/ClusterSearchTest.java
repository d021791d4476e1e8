package io.hydrion.cluster;

import static io.hydrion.cluster.LocalQuorums.deliveredTopology;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.SearchModel;
import io.hydrion.testing.TestSeed;
import io.hydrion.testing.TestSocket;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;

class ClusterSearchTest extends TwoNodes {
  @Override
  Config.Builder configure(Config.Builder config) {
    return config.set("search-timeout", "0");
  }

  /** Creates a search model without key expiry, because the cluster's nodes use a real clock. */
  private static SearchModel model(Hydrion node) {
    return new SearchModel(
        TestSeed.get(),
        false,
        96,
        words ->
            words[0].contains("EXPIRE") || words[0].equals("SET")
                ? null
                : CommandTest.run(node.client(), words));
  }

  private SearchModel filled() {
    SearchModel model = model(first);
    model.write(100);
    model.createIndex();
    model.write(200);
    return model;
  }

  @Test
  void queriesOnAnyNode_coverAllShards() throws IOException {
    filled().check(20);
    model(second).check(20);
    Hydrion late = join();
    awaitReply(late, "FT._LIST", "idx");
    model(late).check(5);
    String count = call(first, "FT.SEARCH idx * LIMIT 0 0").replaceAll("\\D", "");
    assertThat(call(second, "FT.INFO idx")).contains("num_docs, " + count + ",");
    assertThat(call(second, "FT.PROFILE idx SEARCH QUERY * LIMIT 0 0"))
        .startsWith("[[" + count + "], [Shards");
    List<?> page =
        (List<?>)
            CommandTest.run(
                first.client(), "FT.AGGREGATE idx * LOAD 1 @__key WITHCURSOR COUNT 1".split(" "));
    assertThat(
            call(first, "FT.CURSOR READ idx " + requireNonNull(page).getLast() + " COUNT 1000")
                .split("__key", -1))
        .hasSize(Integer.parseInt(count));
    assertThat(call(first, "FT.HYBRID idx SEARCH * VSIM @v aaa>aaa>aaa> COMBINE RRF 2 WINDOW 99"))
        .startsWith("[total_results, " + count + ",");
  }

  @Test
  void sortedAggregation_countsTheRowsThatShardsLeaveOut() {
    assertThat(call(first, "FT.CREATE i SCHEMA n NUMERIC")).isEqualTo("OK");
    for (int i = 0; i < 100; i++) {
      CommandTest.run(first.client(), "HSET", "d:" + i, "n", "" + i, "title", "t" + i);
    }
    assertThat(call(second, "FT.AGGREGATE i * LOAD 1 @title SORTBY 2 @n DESC LIMIT 1 2"))
        .isEqualTo("[100, [title, t98, n, 98], [title, t97, n, 97]]");
  }

  @Test
  void spellCheck_addsUpAllShards_andSharesDictionaries() {
    assertThat(call(first, "FT.CREATE i SCHEMA t TEXT")).isEqualTo("OK");
    assertThat(call(first, "FT.DICTADD i carp cars")).isEqualTo("2");
    assertThat(call(second, "FT.DICTDEL i cars none")).isEqualTo("1");
    for (int i = 0; i < 16; i++) {
      call(first, "HSET d:" + i + " t " + (i == 0 ? "card" : "cart"));
    }
    for (Hydrion node : List.of(first, second)) {
      assertThat(call(node, "FT.SPELLCHECK i card|carx TERMS INCLUDE i"))
          .isEqualTo("[[TERM, carx, [[0.9375, cart], [0.0625, card], [0, carp]]]]");
    }
  }

  @Test
  void definitions_areShared_andOutliveAFlush() {
    filled();
    assertThat(call(second, "FT.CREATE idx SCHEMA a TAG")).isEqualTo("Index already exists");
    assertThat(call(second, "FT.ALIASADD other idx")).isEqualTo("OK");
    assertThat(call(first, "FLUSHALL")).isEqualTo("OK");
    assertThat(call(first, "FT.SEARCH other *")).isEqualTo("[0]");
    assertThat(call(first, "FT.DROPINDEX idx")).isEqualTo("OK");
    assertThat(call(second, "FT.SEARCH idx *")).isEqualTo("No such index idx: no such index");
  }

  @Test
  void dropWithDocuments_deletesThemOnAllShards() {
    assertThat(call(first, "FT.CREATE idx PREFIX 1 d: SCHEMA a TAG")).isEqualTo("OK");
    for (int i = 0; i < 700; i++) {
      CommandTest.run(first.client(), "HSET", "d:" + i, "a", "x");
    }
    call(first, "HSET other a x");
    assertThat(call(second, "FT.DROPINDEX idx DD")).isEqualTo("OK");
    assertThat(call(first, "KEYS *")).isEqualTo("[other]");
    assertThat(call(first, "FT._LIST")).isEqualTo("[]");
  }

  @Test
  void dropWithDocuments_keepsAKeyThatStopsBeingADocumentMeanwhile() throws IOException {
    assertThat(call(first, "FT.CREATE idx SCHEMA a TAG")).isEqualTo("OK");
    call(first, "HSET a a x");
    try (TestSocket writer = new TestSocket(second.port());
        TestSocket dropper = new TestSocket(first.port())) {
      call(second, "CLIENT PAUSE 600000 WRITE");
      writer.send(new String[] {"SET", "a", "kept"});
      awaitReply(second, "INFO clients", "blocked_clients:1");
      dropper.send(new String[] {"FT.DROPINDEX", "idx", "DD"});
      awaitReply(second, "INFO clients", "blocked_clients:2");
      call(second, "CLIENT UNPAUSE");

      assertThat(String.valueOf(writer.read())).contains("OK");
      assertThat(String.valueOf(dropper.read())).contains("OK");
    }
    assertThat(call(second, "GET a")).isEqualTo("kept");
  }

  @Test
  void slotsThatMoveAsAWhole_areCoveredOnce() {
    SearchModel model = filled();
    for (String key : List.of("a", "d", "e")) {
      startMove(key, second, first);
      await()
          .atMost(AWAIT_TIMEOUT)
          .pollInterval(Duration.ofMillis(1))
          .until(
              () -> {
                model.write(3);
                model.check(3);
                return deliveredTopology(authority).slots(id(first)).get(slot(key));
              });
    }
    model.check(5);
  }

  @Test
  void shardThatIsDown_failsTheQuery() {
    filled();
    call(first, "CONFIG SET cluster-node-timeout 0"); // do not wait for a failover
    second.close();
    assertThat(call(first, "FT.SEARCH idx *")).matches("(CLUSTERDOWN|TRYAGAIN) .*");
  }

  @Test
  void otherShards_checkTheUser_andTransactionsAreRefused() {
    filled();
    try (Jedis client = connect(first)) {
      call(client, "MULTI");
      call(client, "FT.SEARCH idx *");
      assertThat(call(client, "EXEC")).contains("spans all shards");
      assertThat(call(client, "ACL SETUSER u on nopass ~d:* +@all")).isEqualTo("OK");
      assertThat(call(client, "AUTH u x")).isEqualTo("OK");
      assertThat(call(client, "FT.SEARCH idx * LIMIT 0 0")).matches("\\[\\d+]");
      assertThat(call(client, "FT.SEARCH idx * _part 1 0 x")).startsWith("Unknown argument");
    }
  }
}
