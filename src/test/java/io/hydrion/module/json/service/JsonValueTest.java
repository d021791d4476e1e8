package io.hydrion.module.json.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.persistence.rdb.RdbWriter;
import io.hydrion.persistence.rdb.encoding.RdbOutput;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.StoreServers;
import io.hydrion.util.Bytes;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests JSON documents with persistence, replication and tables, and at their limits. */
class JsonValueTest extends StoreServers {
  private static final String COSTLY = "too costly";

  private static final String CHANGES =
      """
      JSON.MSET d $.a[7].n 0.1 e $ [true,[1]]; JSON.NUMINCRBY d $.a[5:9].n 0.2; JSON.NUMMULTBY d a[9].n -1
      JSON.STRAPPEND d $.a[?(@.n==3)].s "x"; JSON.TOGGLE e [0]; JSON.ARRAPPEND d a 1 2; JSON.ARRPOP d a 99
      JSON.ARRINSERT d a 50 {}; JSON.ARRTRIM d a 1 -1; JSON.MERGE d $ {"m":{"x":1}}; JSON.CLEAR e $[1]
      JSON.DEL d $.a[20]; COPY d f; JSON.FORGET f; JSON.NUMPOWBY d m.x 0.5\
      """;

  private static String array(int size, String element) {
    return "[" + String.join(",", Collections.nCopies(size, element)) + "]";
  }

  private static void succeed(HydrionClient client, String commands) {
    for (String command : commands.split("; |\n", 0)) {
      assertThat(String.valueOf(run(client, command))).doesNotMatch("-[A-Z].*");
    }
  }

  private static void fail(HydrionClient client, String command, String reason) {
    Object digest = run(client, "DEBUG DIGEST");
    assertThat(run(client, command)).asString().startsWith("-").contains(reason);
    check(client, "DEBUG DIGEST", digest);
  }

  /**
   * Creates a JSON document large enough that a snapshot saves it without holding the shard lock.
   */
  private static void fill(HydrionClient client) {
    succeed(
        client,
        "JSON.SET d $ {\"a\":" + array(2000, "{\"n\":1,\"s\":\"" + "s".repeat(300) + "\"}") + "}");
  }

  private static void awaitIdle(HydrionClient client) {
    await()
        .untilAsserted(
            () ->
                assertThat((String) run(client, "INFO persistence"))
                    .contains(
                        "aof_rewrite_in_progress:0",
                        "aof_rewrite_scheduled:0",
                        "rdb_bgsave_in_progress:0"));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "log-format aof",
        "log-format wal",
        "aof-use-rdb-preamble no",
        "tier-every-value disk"
      })
  @Integration
  void changesAroundARewrite_surviveARestart(String directive) {
    Object digest;
    try (Hydrion server = start("a", "appendonly yes", directive)) {
      fill(server.client());
      succeed(server.client(), "EXPIRE d 1000; BGREWRITEAOF; " + CHANGES);
      awaitIdle(server.client());
      succeed(server.client(), CHANGES);
      digest = run(server.client(), "DEBUG DIGEST");
    }
    HydrionClient client = start("a", "appendonly yes", directive).client();
    check(client, "DEBUG DIGEST", digest);
    check(client, "TTL d", 1000L);
    succeed(client, "JSON.TOGGLE e [0]");
    assertThat(run(client, "DEBUG DIGEST")).isNotEqualTo(digest);
  }

  @Test
  void snapshot_hasNoLaterChange() {
    HydrionClient client = start("a", "rdb-key-save-delay 50000").client();
    fill(client);
    succeed(client, "JSON.SET e $ 1");
    Object digest = run(client, "DEBUG DIGEST");
    succeed(client, "BGSAVE; " + CHANGES);
    awaitIdle(client);
    succeed(client, "DEBUG RELOAD NOSAVE");
    check(client, "DEBUG DIGEST", digest);
  }

  @Test
  void replica_followsChangesDuringAndAfterItsFullSync() {
    Hydrion primary = start("primary");
    fill(primary.client());
    Hydrion replica = start("replica", "replicaof 127.0.0.1 " + primary.port());
    for (int i = 0; i < 2; i++) {
      succeed(primary.client(), CHANGES);
      awaitSync(primary, replica);
      check(replica.client(), "DEBUG DIGEST", run(primary.client(), "DEBUG DIGEST"));
    }
  }

  @Test
  void popWithAFormatOfResp3_isReplayed() {
    HydrionClient client = start("a", "appendonly yes").client();
    succeed(client, "JSON.SET d $ [1,2]");
    CommandTest.run(
        client,
        "EVAL",
        "redis.setresp(3) redis.call('JSON.ARRPOP', 'd', 'FORMAT', 'EXPAND')",
        "1",
        "d");
    succeed(client, "DEBUG LOADAOF");
    check(client, "JSON.GET d", "[1]");
  }

  private static String payload(int version, String content) {
    RdbOutput payload = new RdbOutput(false);
    payload.u8(7);
    payload.length(0x45e25238df912c00L | version); // the module type ID of ReJSON-RL
    payload.length(5);
    payload.string(Bytes.of(content), 0, content.length());
    payload.length(0);
    RdbWriter.endPayload(payload, RdbWriter.VERSION);
    return Bytes.string(payload.array(), 0, payload.size());
  }

  @Test
  void payloads_areReadAsTextOrCbor_andWrittenAsText() {
    HydrionClient client = start("a").client();
    for (String valid : List.of(payload(3, "{ \"a\": 1 }"), payload(4, "\241aa\1"))) {
      assertThat(CommandTest.run(client, "RESTORE", "d", "0", valid, "REPLACE")).isEqualTo("OK");
      check(client, "DUMP d", payload(3, "{\"a\":1}"));
    }
    for (String invalid :
        List.of(
            payload(3, "{"),
            payload(3, "[".repeat(9999)),
            payload(4, "{}"),
            payload(0, "1"),
            payload(5, "1"))) {
      assertThat(CommandTest.run(client, "RESTORE", "e", "0", invalid))
          .asString()
          .startsWith("-ERR")
          .doesNotContain("internal");
    }
  }

  @Test
  void depth_isBounded_howeverADocumentGrows() {
    HydrionClient client = start("a").client();
    String inner = "$..c";
    fail(client, "JSON.SET d $ " + nested(129, ""), "recursion limit");
    succeed(client, "JSON.SET d $ " + nested(127, "{\"a\":0}"));
    succeed(client, "JSON.SET d $..a " + nested(127, "{\"b\":0}"));
    succeed(client, "JSON.SET d $..b " + nested(125, "{\"c\":[{},[]]}"));
    for (String command :
        List.of(
            "SET d @[0] [[]]",
            "MERGE d @[0] {\"a\":{}}",
            "ARRAPPEND d @[1] []",
            "ARRINSERT d @[1] 0 {}")) {
      fail(client, "JSON." + command.replace("@", inner), "recursion limit");
    }
    succeed(client, "JSON.ARRAPPEND d $..c[1] 1; DEBUG RELOAD");
    check(client, "JSON.GET d $..c", "[[{},[1]]]");
  }

  private static String nested(int depth, String content) {
    return "[".repeat(depth) + content + "]".repeat(depth);
  }

  @Test
  @Integration
  void amplification_isRefused() {
    HydrionClient client = start("a").client();
    String large = "x".repeat(200_000);
    succeed(client, "JSON.SET deep $ " + "[".repeat(100) + '"' + large + '"' + "]".repeat(100));
    succeed(client, "JSON.SET wide $ " + array(10_000, "[]"));
    fail(client, "JSON.GET deep $..*..*", "512 MB");
    fail(client, "JSON.DEL deep $..*..*..*..*..*..*.x", COSTLY);
    fail(client, "JSON.TYPE deep $" + "[0,0]".repeat(60) + ".x", COSTLY);
    fail(client, "JSON.GET wide $[?($[?($.x)])]", COSTLY);
    fail(client, "JSON.GET wide INDENT " + large, COSTLY);
    fail(client, "JSON.MGET " + "deep ".repeat(1000) + "$", COSTLY);
    fail(client, "JSON.GET deep $..[?(@=~'(x*){200}y')]", COSTLY);
    fail(client, "JSON.ARRAPPEND wide $[*] \"" + large + '"', "512 MB");
    fail(client, "JSON.GET wide $[?" + "(".repeat(9999), "nested too deeply");
    fail(client, "JSON.GET wide $" + ".a".repeat(9999), "too many steps");
    fail(client, "JSON.GET wide " + large, "path is longer");
  }

  @Test
  @Integration
  void documents_countTowardsMaxmemory_andNoneEmptiesTheCache() {
    HydrionClient client = start("a", "maxmemory 6mb", "maxmemory-policy allkeys-lru").client();
    fill(client);
    assertThat((Long) run(client, "MEMORY USAGE d")).isBetween(630_000L, 700_000L);
    fail(client, "JSON.SET d $.a[*].s \"" + "x".repeat(5000) + '"', OOM);
    for (int i = 0; i < 20; i++) {
      succeed(client, "JSON.SET d" + i + " $ \"" + "x".repeat(600_000) + '"');
    }
    assertThat((Long) run(client, "DBSIZE")).isBetween(3L, 10L);

    succeed(client, "FLUSHALL");
    fill(client);
    succeed(client, "CONFIG SET maxmemory-policy noeviction maxmemory 1");
    fail(client, "JSON.ARRAPPEND d a 1", OOM);
    succeed(client, "JSON.ARRTRIM d a 0 0");
    assertThat((Long) run(client, "MEMORY USAGE d")).isLessThan(600);
  }

  @Test
  void documentThatOutgrowsItsStore_isRefused_andEvictsNothing() {
    HydrionClient client = start("a").newClient();
    String append = "JSON.ARRAPPEND d $ \"" + "x".repeat(1_200_000) + '"';
    succeed(
        client, "STORE.CREATE s MAXMEMORY 2mb; SELECT s; SET other x; JSON.SET d $ []; " + append);
    fail(client, append, "larger than the MAXMEMORY");
    check(client, "DBSIZE", 2L);
  }

  @Test
  void acl_hasACategory_andKnowsAllKeys() {
    HydrionClient client = start("a").newClient();
    succeed(
        client,
        "ACL SETUSER u on nopass +@json ~a; AUTH u x; JSON.MSET a $ 1; JSON.MGET a $; JSON.DEBUG"
            + " MEMORY a");
    for (String command :
        List.of("GET a", "JSON.MSET a $ 1 b $ 1", "JSON.MGET a b $", "JSON.DEBUG MEMORY b")) {
      assertThat(run(client, command)).asString().startsWith("-NOPERM");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"memory", "disk"})
  void table_getsARowForEachObject(String engine) {
    HydrionClient client = start("a", "tier-every-value " + engine).newClient();
    succeed(
        client,
        """
        JSON.SET u:1 $ {"n":1,"at":{"town":"a\\"b"},"tags":[1],"ok":true}; JSON.SET u:2 $ {"n":2.5,"at":null}
        JSON.SET u:3 $ [1]; HSET u:4 n 1; JSON.SET other $ {}\
        """);
    check(client, "TABLE.LOAD t FROM JSON u:*", 2L);
    check(
        client,
        "TABLE.QUERY 1 t SORTBY 1 n FORMAT CSV",
        "__key,at.town,n,ok,tags\nu:1,\"a\"\"b\",1.0,true,[1]\nu:2,,2.5,,\n");

    succeed(client, "TABLE.CREATE v SCHEMA 2 at TEXT at.town TEXT; TABLE.LOAD v FROM JSON u:1");
    assertThat(run(client, "TABLE.QUERY 1 v"))
        .asString()
        .endsWith("[[{\"town\":\"a\\\"b\"}, a\"b]]]");

    succeed(client, "ACL SETUSER u on nopass +@all ~t ~u:2; AUTH u x");
    check(client, "TABLE.LOAD t FROM JSON * REPLACE", 1L);
  }
}
