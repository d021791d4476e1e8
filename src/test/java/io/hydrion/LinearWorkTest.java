package io.hydrion;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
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
    play("HSET large t " + "a,".repeat(600_000 / 32 + 1));
    assertThat(play("FT.SEARCH i0 * NOCONTENT")).contains("lacks the document 'large'");
    assertThat(play("FT.INFO i0")).contains("divided by 16 because its key is in many indexes");
  }

  @Test
  void documentWithACostlyFilter_failsQueriesUntilItIsGone() {
    play("FT.CREATE i FILTER !contains(@a,@b) SCHEMA t TAG");
    play("HSET cheap t x a " + "a".repeat(200_000) + " b b");
    play("HSET costly t x a " + "a".repeat(200_000) + " b " + "a".repeat(100_000) + "b");
    for (String query : new String[] {"FT.SEARCH i *", "FT.AGGREGATE i *", "FT.TAGVALS i t"}) {
      assertThat(play(query)).contains("lacks the document 'costly'", "The FILTER is too costly");
    }
    assertThat(play("FT.INFO i")).contains("The FILTER is too costly");
    play("DEL costly");
    assertThat(play("FT.SEARCH i * NOCONTENT")).isEqualTo("[1, cheap]");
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
