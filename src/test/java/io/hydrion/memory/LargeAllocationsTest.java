package io.hydrion.memory;

import static io.hydrion.testing.LargeAllocations.LARGE;
import static io.hydrion.testing.LargeAllocations.assertAllCheckForFreeHeap;
import static io.hydrion.testing.LargeAllocations.commands;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.testing.CommandTest;
import io.hydrion.testing.LargeAllocations;
import io.hydrion.testing.Nightly;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that commands on a single server check for free heap before large allocations; see {@link
 * LargeAllocations}.
 */
@Nightly
class LargeAllocationsTest extends CommandTest {
  static final String COMMANDS =
      """
      SET @ @; RANDOMKEY; SAVE; DEL @
      SET s @; APPEND s @; GETRANGE s 0 -1; SETRANGE s 1 @; GETEX s EX 999; SET s @ GET; MSET t @ u @
      COPY s v; RENAME v w; MOVE w 1; BITOP XOR d s t; DUMP s; GETDEL s; PFADD p @; SET @ 1; KEYS *; DEL @
      SET @ 1; KEYS.TREE 0; KEYS.TREE 0 TYPE @; DEL @
      HSET h @ @; HGETALL h; HRANDFIELD h -2 WITHVALUES; HSCAN h 0; HEXPIRE h 999 FIELDS 1 @
      HPERSIST h FIELDS 1 @; DUMP h; COPY h h2; HGETDEL h FIELDS 1 @
      RPUSH l @ @; LMOVE l l2 LEFT RIGHT; LINSERT l BEFORE @ @; LSET l 0 @; SORT l ALPHA STORE l3; LPOP l 2
      SADD a @; SUNION a b; SINTERSTORE c a a; SRANDMEMBER a -2; SSCAN a 0; SMOVE a b @; SPOP b; SPOP c 1
      ZADD z 1 @; ZUNION 1 z; ZINTERSTORE y 2 z z; ZRANGESTORE y z 0 -1; ZSCAN z 0; ZPOPMIN z
      GEOADD g 1 1 @; GEOSEARCH g FROMLONLAT 1 1 BYRADIUS 9 km; ARSET r 0 @; ARGET r 0
      XADD x * @ @; XGROUP CREATE x g 0; XREADGROUP GROUP g c STREAMS x >; XINFO STREAM x FULL; COPY x x2
      JSON.SET j $ {"s":"@","a":["@"]}; JSON.STRAPPEND j s "@"; JSON.ARRINDEX j a "@"; JSON.RESP j a
      JSON.GET j SPACE @ $[?(1<2)]; JSON.GET j $.a[?($.s=~'b')]; JSON.MGET j j a; JSON.ARRPOP j a; DUMP j
      JSON.MERGE j $ {"s":"@"}; JSON.MSET @ $ "@"; DEL @
      EVAL redis.call('set','k',ARGV[1])return(redis.call('get','k')) 0 @; ECHO @; PUBLISH c @
      EVENT.APPEND e @; EVENT.READ e; MULTI; SET m @; GET m; EXEC; DEBUG DIGEST; DEBUG RELOAD
      """;

  private static final List<String> QUERIES =
      List.of(
          "SELECT * FROM t ORDER BY s",
          "SELECT UPPER(s), LOWER(s), s || s, TRIM(s), REPLACE(s, 'a', 'b'), LEFT(s, -1) FROM t",
          "SELECT s, COUNT(*) FROM t GROUP BY s",
          "SELECT MIN(s), MAX(s), COUNT(DISTINCT s) FROM t",
          "SELECT a.s FROM t a JOIN t b ON a.s = b.s",
          "SELECT LAG(s) OVER (ORDER BY s), MAX(s) OVER () FROM t",
          "SELECT id FROM t WHERE s LIKE '%z%' OR s ILIKE '%Z_a'",
          "SELECT REGEXP_REPLACE(s, '^a', 'b'), REGEXP_EXTRACT(s, '.*'), SPLIT_PART(s, 'z', 1) FROM"
              + " t",
          "SELECT POSITION(s IN s), CONTAINS(s, s), TRY_CAST(s AS BIGINT) FROM t",
          "SELECT STRING_AGG(s, ',' ORDER BY s), QUANTILE_DISC(s, 0.5) FROM t",
          "SELECT FIRST_VALUE(s) OVER w, MIN(s) OVER w FROM t WINDOW w AS (ORDER BY s ROWS 1"
              + " PRECEDING)",
          "INSERT INTO t SELECT 4, MAX(s) FROM t",
          "UPDATE t SET s = s || 'x' WHERE id = 4",
          "DELETE FROM t WHERE id = 4",
          "SELECT (SELECT MAX(s) FROM t) FROM t");

  @TempDir Path directory;

  @Override
  protected String[] directives() {
    return new String[] {
      "dir " + directory,
      "appendonly yes",
      "appendfsync no",
      "auto-aof-rewrite-percentage 0",
      "notify-keyspace-events KEA"
    };
  }

  @Test
  void commands_checkForFreeHeap() throws IOException {
    assertAllCheckForFreeHeap(directory, () -> commands(COMMANDS).forEach(this::succeed));
  }

  @Test
  void defragmentationOfAValueWithALongName_checksForFreeHeap() throws IOException {
    List<String> fields = IntStream.range(0, 40_000).mapToObj("%060d"::formatted).toList();
    succeed(Stream.concat(Stream.of("SADD", LARGE), fields.stream()).toArray(String[]::new));
    String[] removal =
        Stream.concat(
                Stream.of("SREM", LARGE), fields.stream().filter(field -> !field.endsWith("0")))
            .toArray(String[]::new);
    Runnable use =
        () -> {
          succeed(removal);
          succeed("MEMORY", "PURGE");
          await()
              .atMost(Duration.ofSeconds(60))
              .until(() -> !succeed("INFO", "stats").contains("active_defrag_hits:0"));
        };
    assertThat(assertAllCheckForFreeHeap(directory, use))
        .anyMatch(frame -> frame.contains("PartitionDefrag"));
  }

  @Test
  void sketches_checkForFreeHeap() throws IOException {
    String uses =
        """
        BF.RESERVE b 0.01 3000000; BF.ADD b @; BF.MEXISTS b @; BF.SCANDUMP b 1; BF.LOADCHUNK b 4000000 @
        CF.RESERVE c 4000000; CF.ADD c @; CF.DEL c @; CMS.INITBYDIM m 1000000 1; CMS.INCRBY m @ 1
        CMS.MERGE m 1 m; TOPK.RESERVE k 1; TOPK.ADD k @; TOPK.LIST k; DUMP k; DUMP b; COPY b b2
        CL.THROTTLE @ 1 1 1; DEL @; DEBUG DIGEST; DEBUG RELOAD; TOPK.RESERVE w 800000; COPY w w2
        TDIGEST.CREATE t COMPRESSION 100000000; TDIGEST.ADD t 1 2 3 4
        """
            + "TDIGEST.MERGE t 9 t t t t t t t t t; ".repeat(5)
            + "COPY t t2";
    assertAllCheckForFreeHeap(directory, () -> commands(uses).forEach(this::succeed));
  }

  @Test
  void vectorSets_checkForFreeHeap() throws IOException {
    String uses =
        """
        VADD v VALUES 1 1 @ SETATTR @; VSETATTR v @ @; VGETATTR v @; VSIM v ELE @ WITHATTRIBS FILTER .a
        VEMB v @; VLINKS v @; VRANDMEMBER v -2; DUMP v; COPY v w; DEBUG DIGEST; DEBUG RELOAD; VREM v @
        """
            + "VADD r REDUCE 1024 VALUES 1024 "
            + "1 ".repeat(1024)
            + "e; DUMP r; DEBUG RELOAD";
    assertAllCheckForFreeHeap(directory, () -> commands(uses).forEach(this::succeed));
  }

  @Test
  void search_checksForFreeHeap() throws IOException {
    String uses =
        """
        FT.CREATE i SCHEMA t TEXT n NUMERIC; HSET h t word n 1 other @; FT.SEARCH i word; FT.MGET i h
        FT.AGGREGATE i * LOAD *; FT.AGGREGATE i * LOAD 1 other; DEBUG RELOAD; FT.DROPINDEX i DD
        """;
    assertAllCheckForFreeHeap(directory, () -> commands(uses).forEach(this::succeed));
  }

  @Test
  void timeSeries_checkForFreeHeap() throws IOException {
    String uses =
        """
        TS.ADD s 0 1 LABELS l v; TS.ADD s 300000 2; TS.RANGE s - + AGGREGATION sum 1 EMPTY
        TS.MRANGE - + AGGREGATION sum 1 EMPTY FILTER l=v GROUPBY l REDUCE p50; DUMP s; DEBUG RELOAD
        """;
    assertAllCheckForFreeHeap(directory, () -> commands(uses).forEach(this::succeed));
  }

  @Test
  void tables_checkForFreeHeap() throws IOException {
    assertAllCheckForFreeHeap(directory, this::useTables);
  }

  private void useTables() {

    succeed("TABLE.CREATE", "t", "SCHEMA", "2", "id", "I64", "s", "TEXT");
    succeed("TABLE.LOAD", "t", "FORMAT", "CSV", "id,s\n1,\"\"\"" + LARGE + "\"\n2,b" + LARGE);
    succeed("TABLE.INSERT", "t", "ROWS", "1", "3", LARGE);
    succeed("TABLE.ALTER", "t", "ADD", "d", "TEXT", "DEFAULT", LARGE);
    succeed("TABLE.ALTER", "t", "DROP", "d");
    succeed("TABLE.INDEX", "t", "s");
    QUERIES.forEach(query -> succeed("TABLE.SQL", "1", "t", query));
    succeed("TABLE.SQL", "1", "t", "SELECT id FROM t WHERE s = ?", "PARAMS", "1", LARGE);
    for (String number : List.of("BIGINT", "DOUBLE", "DECIMAL(9, 2)")) {
      assertThat(castTo(number)).contains("is not a valid");
    }
    for (String time : List.of("DATE", "TIMESTAMP")) {
      assertThat(castTo(time)).contains("the text is too long");
    }
    succeed(
        "TABLE.LOAD", "u", "FORMAT", "ARROW", succeed("TABLE.QUERY", "1", "t", "FORMAT", "ARROW"));
    succeed("TABLE.LOAD", "v", succeed("TABLE.QUERY", "1", "t", "FORMAT", "CSV"));
    succeed("TABLE.SQL", "1", "v", "INSERT INTO v VALUES (5, ?)", "PARAMS", "1", LARGE);
    succeed("TABLE.SQL", "2", "w", "v", "CREATE TABLE w AS TABLE v");
    succeed("HSET", "h" + LARGE, "field", LARGE);
    succeed("TABLE.LOAD", "hashes", "FROM", "HASHES", "*");
    succeed("JSON.SET", "j", "$", "{\"s\":\"" + LARGE + "\",\"a\":[\"" + LARGE + "\"]}");
    succeed("TABLE.LOAD", "documents", "FROM", "JSON", "*");
    succeed("TABLE.LOAD", "keys", "FROM", "KEYS", "*");
    succeed("TABLE.SQL", "1", "t", "INTO", "u", "SELECT * FROM t");
    succeed("TABLE.UPDATE", "t", "SET", "1", "id", "id + 1");
    succeed("TABLE.DELETE", "t", "WHERE", "id = 2");
    succeed("RESTORE", "u", "0", succeed("DUMP", "t"), "REPLACE");
    succeed("TABLE.OPTIMIZE", "t");
    succeed("DEBUG", "DIGEST");
    succeed("DEBUG", "LOADAOF");
  }

  private String castTo(String type) {
    return String.valueOf(run("TABLE.SQL", "1", "t", "SELECT CAST(s AS " + type + ") FROM t"));
  }

  private String succeed(String... command) {
    Object reply = run(command);
    String text = reply instanceof String string ? string : "";
    assertThat(text).doesNotStartWith("-");
    return text;
  }
}
