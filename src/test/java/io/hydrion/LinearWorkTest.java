package io.hydrion;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.engine.Engine;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestClient;
import io.hydrion.util.time.Clock;
import org.junit.jupiter.api.Test;

/**
 * Tests the limits that keep a command's work under a shard lock proportional to the size of its
 * input.
 */
class LinearWorkTest extends CommandTest {
  private String play(String command) {
    return String.valueOf(run(command.split(" ")));
  }

  @Test
  void key_isInAtMost32Indexes() {
    for (int i = 0; i < 31; i++) {
      assertThat(play("FT.CREATE a" + i + " PREFIX 2 a: a:b: SCHEMA t TAG")).isEqualTo("OK");
    }
    assertThat(play("FT.CREATE inner PREFIX 1 a:b:c SCHEMA t TAG")).isEqualTo("OK");
    assertThat(play("FT.CREATE beside PREFIX 1 a:c SCHEMA t TAG")).isEqualTo("OK");
    for (String prefix : new String[] {"", "PREFIX 1 a ", "PREFIX 2 b a:b:cd "}) {
      assertThat(play("FT.CREATE more " + prefix + "SCHEMA t TAG")).contains("at most 32 indexes");
    }
    assertThat(play("FT.CREATE more PREFIX 1 b SCHEMA t TAG")).isEqualTo("OK");
  }

  @Integration
  @Test
  void indexesOfAKey_shareTheLimitOfTerms() {
    for (int i = 0; i < 32; i++) {
      play("FT.CREATE i" + i + " SCHEMA t TAG");
    }
    play("HSET fits t " + "a,".repeat(600_000 / 32));
    assertThat(play("FT.SEARCH i0 * NOCONTENT")).isEqualTo("[1, fits]");
    assertThat(play("HSET large t " + "a,".repeat(600_000 / 32 + 1)))
        .contains("divided by 16 because its key is in many indexes");
    assertThat(play("FT.SEARCH i0 * NOCONTENT")).isEqualTo("[1, fits]");
  }

  @Test
  void costlyDocumentThatPrecedesItsIndex_failsQueriesUntilItIsGone() {
    play("HSET cheap t x a " + "a".repeat(200_000) + " b b");
    play("HSET costly t x a " + "a".repeat(200_000) + " b " + "a".repeat(100_000) + "b");
    play("FT.CREATE i FILTER !contains(@a,@b) SCHEMA t TAG");
    for (String query : new String[] {"FT.SEARCH i *", "FT.AGGREGATE i *", "FT.TAGVALS i t"}) {
      assertThat(play(query)).contains("lacks the document 'costly'", "The FILTER is too costly");
    }
    assertThat(play("FT.INFO i")).contains("The FILTER is too costly");
    assertThat(play("HSET costly t y")).isEqualTo("0");
    play("DEL costly");
    assertThat(play("FT.SEARCH i * NOCONTENT")).isEqualTo("[1, cheap]");
  }

  private static String document(String a, String b) {
    return "{\"a\":\"%s\",\"b\":\"%s\"}".formatted(a, b);
  }

  @Test
  void documentThatItsIndexCannotTake_isRefused_whicheverCommandWritesIt() {
    String filter = " PREFIX 1 d: FILTER !contains(@a,@b) SCHEMA ";
    play("FT.CREATE h" + filter + "t TAG");
    play("FT.CREATE j ON JSON" + filter + "$.a AS a TAG NOINDEX $.b AS b TAG NOINDEX");
    String a = "a".repeat(200_000);
    String b = "a".repeat(100_000) + "b";
    String json = document(a, b);
    play("HSET d:hash a " + a + " b b");
    play("HSET d:half a " + a);
    play("HSET hash a " + a + " b " + b);
    play("JSON.SET d:json $ " + document(a, "b"));
    play("JSON.SET json $ " + json);
    play("HIMPORT PREPARE both a b");
    for (String command :
        new String[] {
          "HSET d:new a " + a + " b " + b,
          "HSET d:hash b " + b,
          "HSETNX d:half b " + b,
          "HSETEX d:hash EX 100 FIELDS 1 b " + b,
          "HIMPORT SET d:new both " + a + " " + b,
          "RENAME hash d:new",
          "COPY json d:new",
          "JSON.SET d:new $ " + json,
          "JSON.MERGE d:json $.b \"" + b + "\"",
          "JSON.MSET d:small $ {} d:new $ " + json
        }) {
      assertThat(play(command))
          .as(command.substring(0, 14))
          .contains("cannot take this document", "FILTER is too costly");
    }
    assertThat(play("EXISTS d:new d:small")).isEqualTo("0");
    assertThat(play("HGET d:hash b")).isEqualTo("b");
    assertThat(play("FT.SEARCH h * NOCONTENT")).contains("d:hash");
    assertThat(play("FT.SEARCH j * NOCONTENT")).isEqualTo("[1, d:json]");
  }

  @Test
  @Integration
  void costlyGlobPattern_isAnErrorRatherThanAMismatch() {
    String name = "c".repeat(5_000) + "a";
    String pattern = "*[" + "b".repeat(3_000) + "a]";
    play("HSET " + name + " " + name + " 1");
    play("SADD set " + name);
    for (String command :
        new String[] {
          "KEYS ", "SCAN 0 COUNT 100000 MATCH ", "HSCAN " + name + " 0 MATCH ", "SSCAN set 0 MATCH "
        }) {
      assertThat(play(command + pattern)).contains("the pattern is too costly");
    }
  }

  @Test
  void subscribedPattern_isRefused_orMatchesAChannelOfAnyLength() {
    Engine engine = TestClient.newEngine(Clock.system());
    try (engine) {
      TestClient subscriber = new TestClient(engine);
      TestClient publisher = new TestClient(engine);
      String channel = "c".repeat(50_000) + "a";
      String costly = "*[" + "b".repeat(254) + "a]";
      assertThat(subscriber.call("PSUBSCRIBE", "*", costly)).asString().contains("too costly");
      assertThat(publisher.call("PUBSUB", "NUMPAT")).isEqualTo(0L);

      subscriber.call("PSUBSCRIBE", costly.replaceFirst("b", ""), "c".repeat(1000) + "*");
      assertThat(publisher.call("PUBLISH", channel, "x")).isEqualTo(2L);
      subscriber.call("SUBSCRIBE", channel);
      assertThat(publisher.call("PUBSUB", "CHANNELS", costly)).asString().contains("too costly");

      publisher.call("ACL", "SETUSER", "u", "+get", "~" + costly);
      assertThat(publisher.call("ACL", "DRYRUN", "u", "GET", channel)).isEqualTo("OK");
    }
  }

  @Test
  void percentile_isNeverComputedFromAPartOfItsBucket() {
    play("TS.CREATE source RETENTION 100");
    play("TS.CREATE median");
    assertThat(play("TS.CREATERULE source median AGGREGATION p50 101")).contains("one bucket");
    assertThat(play("TS.CREATERULE source median AGGREGATION p50 100")).isEqualTo("OK");
    assertThat(play("TS.ALTER source RETENTION 99")).contains("one bucket");

    play("TS.MADD source 10 1 source 20 1 source 90 1 source 150 5");
    assertThat(play("TS.ADD source 60 9")).contains("older than retention");
    assertThat(play("TS.ADD source 110 5")).isEqualTo("110");
    assertThat(play("TS.RANGE median - +")).isEqualTo("[[0, 1]]");
  }

  @Test
  void series_hasAtMost64Rules_and16Percentiles() {
    play("TS.CREATE source");
    for (int i = 0; i <= 64; i++) {
      play("TS.CREATE rule" + i);
      String create = "TS.CREATERULE source rule" + i + " AGGREGATION ";
      if (i == 16) {
        assertThat(play(create + "p50 10")).endsWith("at most 16 rules with a percentile");
      }
      assertThat(play(create + (i < 16 ? "p50 10" : "max 10")))
          .endsWith(i < 64 ? "OK" : "at most 64 rules");
    }
  }

  @Test
  @Integration
  void lateSample_isRefused_ifManyRulesWouldReadALargeBucket() {
    play("TS.CREATE source");
    for (int i = 0; i < 64; i++) {
      play("TS.CREATE rule" + i);
      play("TS.CREATERULE source rule" + i + " AGGREGATION sum 100000");
    }
    run("EVAL", "for i = 1, 40000 do redis.call('ts.add', 'source', 2 * i, 1) end", "0");
    assertThat(play("TS.ADD source 3 1")).contains("too many samples again");
    assertThat(play("TS.DEL source 2 2")).contains("too many samples again");
    assertThat(play("TS.RANGE source 0 3")).isEqualTo("[[2, 1]]");
    for (int i = 4; i < 64; i++) {
      play("TS.DELETERULE source rule" + i);
    }
    assertThat(play("TS.ADD source 3 1")).isEqualTo("3");
  }

  @Test
  void cuckooFilter_growsByAtMost128TablesInOneCommand() {
    assertThat(play("CF.INSERT f ITEMS" + " a".repeat(1000)))
        .endsWith("Maximum expansions reached]");
  }
}
