package io.hydrion.module.timeseries.command;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.TestServers;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.RawSocket;
import io.hydrion.testing.RecordedSession;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SeriesCommandsTest extends SeriesServers {
  @Test
  void replies_matchThoseRecordedFromRedis() throws IOException {
    HydrionClient client = start("a").client();
    assertThat(RecordedSession.differences("timeseries", words -> CommandTest.run(client, words)))
        .isEmpty();
  }

  @Test
  void label_thatIsRepeated_isFoundByEachValue() {
    script(
        start("a").client(),
        """
        TS.CREATE a LABELS tag x tag y tag y site s
        TS.CREATE b LABELS tag x site s
        TS.QUERYINDEX tag=y => [a]
        TS.QUERYINDEX tag=x tag=y => [a]
        TS.QUERYINDEX tag=(y,z) site=s => [a]
        TS.QUERYINDEX tag=y tag=z => []
        TS.QUERYINDEX tag=(x,y) tag=(y,x,z) tag=y => [a]
        TS.QUERYINDEX tag=(x,y) => [a, b]
        TS.QUERYINDEX site=s tag!=y => [b]
        TS.ALTER a LABELS tag x
        TS.QUERYINDEX tag=y => []
        """);
  }

  @Test
  void label_thatIsNamedLikeAnOption_isOnlyALabel() {
    HydrionClient client = start("a").client();
    script(
        client,
        """
        TS.CREATE a LABELS retention 30 encoding utf8 mode ignore chunk_size 1 duplicate_policy x
        TS.ALTER a LABELS retention 30; TS.MADD a 1000 1 a 2000 2
        TS.DEL a - + => 2
        TS.INCRBY b 1 LABELS timestamp 5
        TS.DEL b 5 5 => 0
        TS.ADD c 1 1 retention 30 LABELS on_duplicate last
        TS.ADD c 1 2 LABELS on_duplicate last => -ERR TSDB: Error at upsert…
        TS.ADD c 1 2 LABELS a b ON_DUPLICATE last => 1
        TS.ADD c 100 1
        TS.DEL c - + => 1
        """);
  }

  @Test
  void badInput_getsItsError_andChangesNothing() {
    HydrionClient client = start("a").client();
    script(
        client,
        """
        SET text 1; TS.ADD s 100 1 RETENTION 50 LABELS a b; TS.CREATE d; TS.CREATE e
        TS.CREATERULE s d AGGREGATION sum 10
        """);
    Object digest = digest(client);
    script(
        client,
        """
        TS.CREATE s => -ERR TSDB: key already exists
        TS.CREATE n RETENTION x => -ERR TSDB: Couldn't parse RETENTION
        TS.CREATE n CHUNK_SIZE 50 => -ERR TSDB: CHUNK_SIZE value must be…
        TS.CREATE n ENCODING zip => -ERR TSDB: unknown ENCODING parameter
        TS.CREATE n IGNORE 1 -1 => -ERR TSDB: IGNORE arguments cannot be negative
        TS.ADD n 1 1 LABELS a b,c => -ERR TSDB: Couldn't parse LABELS
        TS.ALTER s LABELS c d DUPLICATE_POLICY x => -ERR TSDB: Unknown DUPLICATE_POLICY
        TS.ALTER n => -ERR TSDB: the key does not exist
        TS.ADD s 101 inf => -ERR TSDB: invalid value
        TS.ADD s 101 1. => -ERR TSDB: invalid value
        TS.ADD s 101 0x1 => -ERR TSDB: invalid value
        TS.ADD s -1 1 => -ERR TSDB: invalid timestamp, must be a nonnegative integer
        TS.ADD s 49 1 => -ERR TSDB: Timestamp is older than retention
        TS.ADD s 100 2 => -ERR TSDB: Error at upsert…
        TS.ADD text 1 1 => -ERR TSDB: the key is not a TSDB key
        TS.MADD n 1 1 s x 1 => [-ERR TSDB: the key is not a TSDB key, -ERR TSDB: invalid timestamp]
        TS.MADD s 101 1 s => -ERR wrong number of arguments for 'ts.madd' command
        TS.INCRBY s 1 TIMESTAMP 99 => -TSDB: timestamp must be equal to or higher…
        TS.INCRBY s 1 TIMESTAMP => -ERR TSDB: invalid timestamp
        TS.DEL s 0 100 => -ERR TSDB: When a series has compactions…
        TS.CREATERULE s s AGGREGATION sum 1 => -ERR TSDB: the source key and destination key…
        TS.CREATERULE d e AGGREGATION sum 1 => -ERR TSDB: the source key already has a source rule
        TS.CREATERULE e s AGGREGATION sum 1 => -ERR TSDB: the destination key already has a dst rule
        TS.CREATERULE e d AGGREGATION sum 1 => -ERR TSDB: the destination key already has a src rule
        TS.CREATERULE s e AGGREGATION p101 1 => -ERR TSDB: Unknown aggregation type
        TS.DELETERULE s e => -ERR TSDB: compaction rule does not exist
        TS.GET text => -WRONGTYPE…
        TS.RANGE s + + => -ERR TSDB: wrong fromTimestamp
        TS.RANGE s - + COUNT 0 => -ERR TSDB: Invalid COUNT value
        TS.RANGE s - + AGGREGATION sum 0 => -ERR TSDB: bucketDuration must be greater than zero
        TS.RANGE s - + ALIGN - AGGREGATION sum 1 => -ERR TSDB: start alignment can only…
        TS.MRANGE - + COUNT 1 => -ERR TSDB: missing FILTER argument
        TS.MRANGE - + FILTER a=b GROUPBY a REDUCE twa => -ERR TSDB: Invalid reducer type
        TS.MGET FILTER a!=b => -ERR TSDB: please provide at least one matcher
        TS.QUERYINDEX a=(b,) => -ERR TSDB: failed parsing labels
        """);
    assertThat(digest(client)).isEqualTo(digest);
  }

  @Test
  void aggregations_fillAndWeigh() {
    script(
        start("a").client(),
        """
        TS.CREATE s LABELS g x; TS.MADD s 10 10 s 12 30 s 14 20 s 40 46; TS.ADD t 10 0.5 LABELS g x
        TS.RANGE s - + AGGREGATION max 10 EMPTY => [[10, 30], [20, NaN], [30, NaN], [40, 46]]
        TS.RANGE s - + COUNT 2 AGGREGATION last 10 EMPTY BUCKETTIMESTAMP ~ => [[15, 20], [25, 20]]
        TS.REVRANGE s - + AGGREGATION count 10 EMPTY => [[40, 1], [30, 0], [20, 0], [10, 3]]
        TS.RANGE s - + AGGREGATION twa 10 EMPTY => [[10, 22.8], [20, 31], [30, 41], [40, 46]]
        TS.REVRANGE s 16 18 AGGREGATION twa 10 EMPTY => [[10, 23]]
        TS.RANGE s - + FILTER_BY_TS 40 12 13 FILTER_BY_VALUE 0 40 => [[12, 30]]
        TS.RANGE s - + AGGREGATION p50 100 => [[0, 25]]
        TS.RANGE s - + AGGREGATION P100 100 => [[0, 46]]
        TS.RANGE s - 14 AGGREGATION p12.5 100 => [[0, 12.5]]
        TS.MRANGE - 12 FILTER g=x GROUPBY g REDUCE p50 => [[g=x, [], [[10, 5.25], [12, 30]]]]
        TS.MREVRANGE - 14 AGGREGATION last 10 FILTER g=x GROUPBY g REDUCE max => [[g=x, [], [[10, 20]]]]
        TS.MGET SELECTED_LABELS h g FILTER g=x g!=y h= => [[s, [[h, null], [g, x]], [40, 46]], [t, [[h, null], [g, x]], [10, 5E-1]]]
        TS.ADD far 0 1.7976931348623157e308; TS.ADD far 9223372036854775807 1.7976931348623157e308
        TS.RANGE far 1 + ALIGN 1 AGGREGATION avg 9223372036854775807 BUCKETTIMESTAMP + => [[9223372036854775807, 1.7976931348623157E308]]
        TS.RANGE far - + AGGREGATION sum 1 EMPTY => -OOM…
        TS.REVRANGE far - + COUNT 2 AGGREGATION count 1 EMPTY => [[9223372036854775807, 1], [9223372036854775806, 0]]
        """);
  }

  @Test
  void options_comeFromTheDirectives_andIgnoreDropsSamples() {
    HydrionClient client =
        start("a", "ts-duplicate-policy last", "ts-retention-policy 10").client();
    script(
        client,
        """
        TS.ADD s 100 1 IGNORE 5 0.5; TS.ADD s 105 1.5 => 100; TS.ADD s 106 1.5 => 106
        TS.ADD s 106 1.5 ON_DUPLICATE sum; TS.DECRBY s 1 TIMESTAMP 111; TS.ALTER s RETENTION 0
        TS.RANGE s - + => [[106, 3], [111, 2]]
        """);
    assertThat(field(client, "s", "totalSamples")).isEqualTo("2");
  }

  @Test
  void resp3_hasMapsAndDoubles() throws IOException {
    Hydrion server = start("a");
    script(server.client(), "TS.ADD s 1 0.5 LABELS a b; TS.CREATE d");
    script(server.client(), "TS.CREATERULE s d AGGREGATION std.p 10 3");
    try (RawSocket socket = new RawSocket(server.port())) {
      assertThat(socket.call("TS.GET", "s")).isEqualTo("*2\r\n:1\r\n+5E-1\r\n");
      socket.call("HELLO", "3");
      Map<String, String> replies =
          Map.of(
              "TS.QUERYINDEX a=b", "~1 $1 s ",
              "TS.MGET WITHLABELS FILTER a=b", "%1 $1 s *2 %1 $1 a $1 b *2 :1 ,0.5 ",
              "TS.MRANGE - + AGGREGATION sum 5 FILTER a=b",
                  "%1 $1 s *3 %0 %1 $11 aggregators *1 $3 sum *1 *2 :0 ,0.5 ",
              "TS.MRANGE 2 + FILTER a=b GROUPBY a REDUCE max",
                  "%1 $3 a=b *4 %0 %1 $8 reducers *1 $3 max %1 $7 sources *1 $1 s *0 ",
              "TS.INFO s", "+sourceKey _ +rules %1 $1 d *3 :10 +STD.P :3 ");
      for (Map.Entry<String, String> each : replies.entrySet()) {
        assertThat(socket.call(each.getKey().split(" ", -1)).replace("\r\n", " "))
            .contains(each.getValue());
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"tier-every-value memory", "tier-every-value disk"})
  void rules_followTheirKeys(String directive) {
    HydrionClient client = start("a", directive).client();
    script(
        client,
        """
        TS.CREATE a; TS.CREATE b LABELS l v; TS.CREATERULE a b AGGREGATION sum 10; TS.MADD a 1 1 a 2 2
        RENAME a c; RENAME b d; TS.ADD c 10 4; TS.RANGE d - + LATEST => [[0, 3], [10, 4]]
        TS.MGET LATEST FILTER l=v => [[d, [], [10, 4]]]; TS.MGET FILTER l=v => [[d, [], [0, 3]]]
        COPY c copy; TS.ADD copy 20 1; TS.GET d => [0, 3]
        MOVE d 1; TS.ADD c 20 5; MOVE c 1; SELECT 1; TS.ADD c 30 6; TS.RANGE d - + => [[0, 3], [20, 5]]
        DEL d; TS.CREATE d; TS.ADD c 40 1; TS.GET d LATEST => []
        TS.CREATERULE c d AGGREGATION p50 10; TS.MADD c 41 3 c 42 8 c 50 0; TS.GET d => [40, 3]
        """);
    assertThat(field(client, "c", "rules")).isEqualTo("[[d, 10, P50, 0]]");
    assertThat(field(client, "d", "sourceKey")).isEqualTo("c");
    script(client, "PEXPIRE c 1");
    clock.advanceMillis(2);
    assertThat(field(client, "d", "sourceKey")).isEqualTo("null");
    script(client, "TS.CREATE c; TS.CREATERULE d c AGGREGATION max 10; RENAME d c; TS.ADD c 99 1");
    assertThat(field(client, "c", "rules")).isEqualTo("[]");
  }

  @Test
  void destinationInAnotherShard_isLocked_watchedAndPublished() throws IOException {
    Hydrion server = start("a", "shards 64", "notify-keyspace-events Kd");
    HydrionClient client = server.client();
    script(client, "TS.CREATE a; TS.CREATE b; TS.CREATERULE a b AGGREGATION sum 10; TS.ADD a 1 1");
    HydrionClient watcher = server.newClient();
    script(watcher, "WATCH b");
    try (RawSocket listener = new RawSocket(server.port())) {
      listener.call("PSUBSCRIBE", "*");
      script(client, "MULTI; TS.ADD a 10 2; EXEC => [10]");
      assertThat(listener.reply(60_000)).contains("__:b", "ts.add:dest");
      assertThat(listener.reply(60_000)).contains("__:a", "ts.add");
    }
    script(watcher, "MULTI; EXEC => null");
    script(
        client,
        """
        EVAL redis.call('TS.ADD',KEYS[1],20,3) 1 a => null
        EVAL return(redis.call('TS.GET',KEYS[1],'LATEST')) 1 b => [20, 3]
        MULTI; RENAME a c; TS.INCRBY c 1 TIMESTAMP 30; EXEC => [OK, 30]
        TS.RANGE b - + => [[0, 1], [10, 2], [20, 3]]
        """);
  }

  @Test
  void rulesInOppositeDirections_loseNothing_underSeveralThreads() throws Exception {
    Hydrion server = start("a", "shards 64");
    int count = 400;
    try (ExecutorService threads = Executors.newFixedThreadPool(2)) {
      List<Future<?>> writers = new ArrayList<>();
      for (String keys : List.of("{a}s {b}d", "{b}s {a}d")) {
        String[] key = keys.split(" ", -1);
        HydrionClient client = server.newClient();
        script(client, "TS.CREATE " + key[0] + "; TS.CREATE " + key[1] + " LABELS l v");
        script(client, "TS.CREATERULE " + keys + " AGGREGATION sum 1");
        List<String> forms =
            List.of(
                "TS.ADD @ # 1",
                "MULTI; TS.ADD @ # 1; EXEC",
                "TS.MADD @ # 1; TS.MGET LATEST FILTER l=v");
        writers.add(
            threads.submit(
                () -> {
                  for (int i = 0; i <= count; i++) {
                    script(client, forms.get(i % 3).replace("@", key[0]).replace("#", "" + i));
                  }
                }));
      }
      for (Future<?> writer : writers) {
        writer.get();
      }
    }
    script(
        server.client(),
        "TS.MRANGE - + AGGREGATION sum 9999 FILTER l=v GROUPBY l REDUCE min => [[l=v, [], [[0,"
            + " 400]]]]");
  }

  @Test
  void index_followsTheKeys_andGivesItsMemoryBack() {
    Hydrion server = start("a");
    HydrionClient client = server.client();
    script(client, "SET plain 1; TS.QUERYINDEX l=v => []");
    assertThat(TestServers.engine(server).context().keyListeners().isActive()).isFalse();
    script(
        client,
        """
        TS.ADD a 1 1 LABELS l v; TS.INCRBY b 1 LABELS l v; TS.CREATE c; TS.ALTER c LABELS l v
        COPY a d; RENAME b e; TS.QUERYINDEX l=v => [a, c, d, e]
        SET a 1; DEL c; MOVE d 1; TS.QUERYINDEX l=v => [e]; SWAPDB 0 1; TS.QUERYINDEX l=v => [d]
        DEBUG RELOAD; SELECT 1; MULTI; TS.CREATE f LABELS l v; TS.QUERYINDEX l=v; EXEC => [OK, [e, f]]
        EVAL return(redis.call('TS.QUERYINDEX','l=v')) 0 => [e, f]
        DEBUG SET-ACTIVE-EXPIRE 0; PEXPIRE e 1
        """);
    clock.advanceMillis(2);
    script(client, "TS.QUERYINDEX l=v => [f]; FLUSHDB; TS.QUERYINDEX l=v => []; SELECT 0");
    assertThat(indexBytes(server)).isPositive();
    script(client, "TS.ALTER d LABELS");
    assertThat(indexBytes(server)).isZero();
  }

  @Test
  void keylessReads_showNoKeyThatTheUserMayNotRead() {
    script(
        start("a").client(),
        """
        TS.ADD open 1 1 LABELS l v o y; TS.ADD secret 1 2 LABELS l v; TS.CREATE sink
        TS.CREATERULE open sink AGGREGATION sum 1
        ACL SETUSER u on nopass +@timeseries +eval +table.load ~open ~t %W~secret; AUTH u x
        TS.QUERYINDEX l=v => [open]; TS.MGET FILTER o=y => [[open, [], [1, 1]]]
        TS.MGET FILTER l=v => -NOPERM TSDB: current user doesn't have read permission…
        TS.MRANGE - + FILTER l=v GROUPBY l REDUCE sum => -NOPERM…
        EVAL return(redis.call('TS.MGET','FILTER','l=v')) 0 => -NOPERM…
        TABLE.LOAD t FROM SERIES l=v => -NOPERM…
        TS.DELETERULE open sink => -NOPERM…
        TS.MADD open 2 1 open 3 1; AUTH default x; TS.GET sink => [2, 1]
        """);
  }

  @Test
  void destination_countsAsUsed_whenItsRuleWrites() {
    HydrionClient client = start("a", "maxmemory-policy allkeys-lru").client();
    script(client, "TS.ADD s 1 1; TS.CREATE d; TS.CREATERULE s d AGGREGATION last 1; TS.ADD s 2 2");
    clock.advanceMillis(60_000);
    script(client, "OBJECT IDLETIME d => 60; TS.ADD s 3 3; OBJECT IDLETIME d => 0");
  }

  @Test
  void restoreAndMove_ofASeriesWithARule_needBothKeys() {
    Hydrion source = start("a");
    Hydrion target = start("b");
    String pair = "TS.CREATE secret; TS.CREATE pub; TS.CREATERULE secret pub AGGREGATION last 1";
    script(source.client(), pair);
    script(target.client(), pair + "; DEL pub; ACL SETUSER u on nopass +@all ~pub*");
    String migrate = "MIGRATE 127.0.0.1 " + target.port() + " pub 0 60000";
    assertThat(run(source.client(), migrate + " AUTH2 u x"))
        .asString()
        .contains("NOPERM The value links");
    assertThat(run(source.client(), migrate)).isEqualTo("OK");
    script(target.client(), "AUTH u x; MOVE pub 1 => -NOPERM The value links…");
  }

  @Test
  void longRange_isReadBesideTheLocks_withinWorkMemory() {
    HydrionClient client = start("a", "work-memory 16mb").client();
    fill(client, "s", 20_000);
    assertThat((List<?>) run(client, "TS.REVRANGE s - +")).hasSize(20_000);
    script(
        client,
        """
        TS.RANGE s - + AGGREGATION sum 100000 => [[0, 20000]]
        TS.ADD s 100000000 1; TS.RANGE s - + AGGREGATION sum 1 EMPTY => -OOM…
        MULTI; TS.RANGE s - + AGGREGATION sum 1 EMPTY; EXEC => [-OOM…
        TS.ALTER s RETENTION 10
        """);
    assertThat(Long.parseLong(field(client, "s", "memoryUsage"))).isLessThan(1000);
  }

  @Test
  void samples_becomeRowsOfATable() {
    HydrionClient client = start("a").client();
    script(
        client,
        """
        TS.ADD a 1500 0.25 LABELS kind heat floor 2; TS.ADD a 86400000 1e300; TS.ADD b 0 -1 LABELS kind heat
        TABLE.LOAD t FROM SERIES kind=none => 0; EXISTS t => 0
        TABLE.LOAD t FROM SERIES kind=heat => 3; TABLE.LOAD t FROM SERIES kind=heat floor= => 1
        TABLE.LOAD t FROM SERIES kind=heat REPLACE => 3
        TABLE.LOAD t FROM SERIES kind!=heat => -ERR TSDB: please provide at least one matcher
        TS.ADD c 9223372036854775807 1 LABELS kind far; TABLE.LOAD t FROM SERIES kind=far => -…
        """);
    assertThat(run(client, "TABLE.QUERY 1 t SORTBY 1 __time").toString())
        .startsWith("[[__key, __time, __value, floor, kind], [TEXT, TIMESTAMPTZ, F64, I")
        .contains("[a, 1970-01-01 00:00:01.5", "0.25, 2, heat]", "null, heat]");
  }
}
