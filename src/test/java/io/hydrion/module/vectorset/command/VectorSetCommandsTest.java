package io.hydrion.module.vectorset.command;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.TestServers;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.RandomVectorSets;
import io.hydrion.testing.RawSocket;
import io.hydrion.testing.RecordedSession;
import io.hydrion.testing.StoreServers;
import io.hydrion.testing.TestClient;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests the behavior of vector sets that the recorded command transcript cannot cover. */
class VectorSetCommandsTest extends StoreServers {
  private final RandomVectorSets random = new RandomVectorSets(TestSeed.get());

  private void fill(HydrionClient client, int count) {
    for (int i = 0; i < count; i++) {
      check(client, "VADD v %s e%d EF 32 SETATTR {\"n\":%d}".formatted(random.vector(), i, i), 1L);
    }
  }

  private static List<Object> list(HydrionClient client, String command) {
    return new ArrayList<>((List<?>) run(client, command));
  }

  @Test
  void filter_failsOnAnAttributeThatIsTooLongToRead() {
    HydrionClient client = start("a").client();
    check(
        client, "VADD v VALUES 1 1 e SETATTR {\"n\":1,\"x\":\"" + "x".repeat(1 << 20) + "\"}", 1L);
    assertThat(run(client, "VSIM v ELE e FILTER .n==1")).asString().contains("more than 1 MB");
  }

  @Test
  void recordedSession_isAnsweredAsByRedis() throws IOException {
    HydrionClient client = start("a").client();
    assertThat(RecordedSession.differences("vectorset", words -> CommandTest.run(client, words)))
        .isEmpty();
  }

  @Test
  void searches_keepTheirRecall_underAnyFilter_andMemoryFollowsTheSize() {
    HydrionClient client = start("a").client();
    fill(client, 1500);
    for (String filter : List.of("1", ".n%2==0", ".n%50==0", ".n==7")) {
      int hits = 0;
      int wanted = 0;
      for (int i = 0; i < 20; i++) {
        String search = "VSIM v " + random.vector() + " EF 20 FILTER " + filter;
        List<Object> truth = list(client, search + " TRUTH");
        hits += (int) list(client, search).stream().filter(truth::contains).count();
        wanted += truth.size();
      }
      assertThat(hits).as(filter).isGreaterThan(wanted * 9 / 10);
    }
    assertThat(list(client, "VSIM v ELE e1 COUNT 500 FILTER 1 FILTER-EF 2")).hasSizeLessThan(100);
    long full = (Long) run(client, "MEMORY USAGE v");
    for (int i = 3; i < 1500; i++) {
      check(client, "VREM v e" + i, 1L);
    }
    assertThat(full).isBetween(1500 * 300L, 1500 * 400L);
    assertThat((Long) run(client, "MEMORY USAGE v")).isLessThan(2000);
    assertThat(list(client, "VSIM v ELE e1")).containsExactlyInAnyOrder("e0", "e1", "e2");
    check(client, "DEL v", 1L);
    fill(client, 3);
    assertThat((Long) run(client, "MEMORY USAGE v")).isLessThan(1200);
  }

  @Test
  void operatorIn_findsAPartOfAString() {
    HydrionClient client = start("a").client();
    check(client, "VADD v VALUES 1 1 e SETATTR {\"s\":\"aabaaabac\"}", 1L);
    for (String part : List.of("", "aaab", "abac", "aabac", "aabaaabac")) {
      check(client, "VSIM v ELE e FILTER '" + part + "'in.s", List.of("e"));
    }
    for (String part : List.of("aaaa", "aabab", "A", "aabaaabacc")) {
      check(client, "VSIM v ELE e FILTER '" + part + "'in.s", List.of());
    }
  }

  @Test
  void longSearch_leavesItsThread_andAnswersForItsBeginning() {
    Hydrion server = start("a");
    fill(server.client(), 100);
    String filter = ".n<3" + " ".repeat(50_000);
    String[] search = {"VSIM", "v", "ELE", "e0", "TRUTH", "FILTER", filter};
    TestClient client = new TestClient(TestServers.engine(server));
    assertThat(client.call(search)).isEqualTo(TestClient.BLOCKED);
    check(server.client(), "VREM v e1", 1L);
    assertThat(Set.copyOf((List<?>) client.awaitReply())).isEqualTo(Set.of("e0", "e1", "e2"));
    client.call("MULTI");
    client.call(search);
    assertThat(client.call("EXEC")).isEqualTo(TestClient.BLOCKED);
    assertThat(client.awaitReply()).isEqualTo(List.of(List.of("e0", "e2")));
  }

  @Test
  void infoLinksAndRandomMembers_describeTheSet() {
    HydrionClient client = start("a").client();
    check(client, "VADD v REDUCE 2 VALUES 3 1 0 0 a NOQUANT M 8 SETATTR x", 1L);
    check(client, "VADD v REDUCE 2 VALUES 3 0 1 0 b NOQUANT M 8", 1L);
    assertThat(run(client, "VINFO v"))
        .asString()
        .startsWith("[quant-type, f32, hnsw-m, 8, vector-dim, 2, projection-input-dim, 3, size, 2,")
        .contains("attributes-count, 1,")
        .endsWith("hnsw-max-node-uid, 2]");
    assertThat(list(client, "VLINKS v a WITHSCORES").getLast()).isEqualTo(List.of("b", "0.5"));
    check(client, "DEL v", 1L);
    fill(client, 5);
    Set<Object> drawn = new HashSet<>();
    for (int i = 0; i < 100; i++) {
      assertThat(list(client, "VRANDMEMBER v 4")).hasSize(4).doesNotHaveDuplicates();
      drawn.addAll(list(client, "VRANDMEMBER v 2"));
    }
    assertThat(drawn).hasSize(5);
  }

  @Test
  void excesses_areRefused_andChangeNothing() {
    HydrionClient client = start("a", "maxmemory 3mb").client();
    String blob = "abcd".repeat(4096);
    check(
        client,
        "VADD v FP32 " + blob.repeat(17) + " e",
        "-ERR a vector may have at most 65536 dimensions");
    check(
        client,
        "VADD v REDUCE 1025 FP32 " + blob + " e",
        "-ERR REDUCE times the vector's dimensions may be at most 4194304");
    check(client, "VADD v REDUCE 1024 FP32 " + blob + " e", OOM);
    check(client, "VADD v FP32 \u00ff\u00ff\u00ff\u00ff e", "-ERR invalid vector specification");
    check(client, "EXISTS v", 0L);
    check(client, "VADD v VALUES 2 3e38 -3e38 huge", 1L);
    check(client, "VADD v VALUES 2 1e-40 1e-40 tiny", 1L);
    check(client, "VSIM v VALUES 2 1 1", List.of("tiny", "huge"));
    check(client, "VSETATTR v tiny " + "x".repeat(4 << 20), OOM);
    check(
        client,
        "VSIM v ELE tiny FILTER " + "(".repeat(100_000),
        "-ERR FILTER expression has more than 500 operators");
    check(client, "VSIM v ELE tiny FILTER " + "1+".repeat(500) + "1", List.of());
    assertThat(run(client, "VRANDMEMBER v -9223372036854775808")).asString().startsWith("-OOM");
  }

  @Test
  void randomFilters_giveAnAnswerOrASyntaxError() {
    HydrionClient client = start("a").client();
    check(client, "VADD v VALUES 1 1 e SETATTR {\"a\":[1,\"x\",null],\"n\":2,\"s\":\"3\"}", 1L);
    String[] tokens =
        ".a .n .s . 1 -2.5e3 'x' \" \\ [ ] , ( ) in not ! and || == < ** % / - + é".split(" ");
    Random dice = new Random(TestSeed.get());
    for (int i = 0; i < TestEffort.times(3000); i++) {
      StringBuilder filter = new StringBuilder();
      dice.ints(1 + dice.nextInt(7), 0, tokens.length).forEach(t -> filter.append(tokens[t]));
      assertThat(run(client, "VSIM v ELE e FILTER " + filter))
          .asString()
          .matches("\\[e?]|-ERR syntax error in FILTER expression near: .*");
    }
  }

  @Test
  void everyChange_failsAWatch_andIsPublished() throws IOException {
    Hydrion server = start("a", "notify-keyspace-events Kdg");
    HydrionClient client = server.client();
    try (RawSocket listener = new RawSocket(server.port());
        RawSocket watcher = new RawSocket(server.port())) {
      listener.call("PSUBSCRIBE", "*");
      for (String change : List.of("vadd v VALUES 1 1 e", "vsetattr v e x", "vrem v e")) {
        watcher.call("WATCH", "v");
        check(client, change, 1L);
        watcher.call("MULTI");
        assertThat(watcher.call("EXEC")).isEqualTo("*-1\r\n");
        assertThat(listener.reply(10_000)).contains("__:v", change.split(" ")[0]);
      }
      assertThat(listener.reply(10_000)).contains("__:v", "del");
    }
  }

  @Test
  void scriptsAclsAndExpiry_treatItLikeAnyValue() throws IOException {
    Hydrion server = start("a");
    HydrionClient client = server.client();
    String script =
        "redis.call('VADD',KEYS[1],'VALUES',1,1,'e')return(redis.call('VSIM',KEYS[1],'ELE','e'))";
    check(client, "EVAL " + script + " 1 v", List.of("e"));
    check(client, "ACL SETUSER reader on nopass %R~v +@read", "OK");
    check(client, "ACL DRYRUN reader VSIM v ELE e", "OK");
    assertThat(run(client, "ACL DRYRUN reader VREM v e")).asString().contains("no permissions");
    assertThat(run(client, "ACL DRYRUN reader VCARD w")).asString().contains("no permissions");
    check(client, "PEXPIRE v 1000", 1L);
    check(client, "RENAME v w", "OK");
    check(client, "VADD w VALUES 1 2 f", 1L);
    clock.advanceMillis(1001);
    check(client, "VCARD w", 0L);
  }

  @Test
  void range_listsNamesInOrder_alsoOfCopies() {
    HydrionClient client = start("a").client();
    fill(client, 11);
    check(client, "VRANGE v - + 3", List.of("e0", "e1", "e10"));
    check(client, "VRANGE v (e10 [e3 -1", List.of("e2", "e3"));
    check(client, "VRANGE v - + 0", List.of());
    check(client, "VRANGE none - +", List.of());
    check(client, "COPY v w", 1L);
    check(client, "VREM v e8", 1L);
    check(client, "VSETATTR v e7 x", 1L);
    check(client, "VADD v " + random.vector() + " e9", 0L);
    check(client, "VRANGE v [e7 +", List.of("e7", "e9"));
    check(client, "VRANGE w [e7 (e9", List.of("e7", "e8"));
    check(client, "DEBUG RELOAD", "OK");
    check(client, "VRANGE v [e7 +", List.of("e7", "e9"));

    check(client, "VRANGE v e1 +", "-ERR invalid start range format");
    check(client, "VRANGE v [ +", "-ERR invalid start range format");
    check(client, "VRANGE v - e1", "-ERR invalid end range format");
    check(
        client, "VRANGE v + -", "-ERR '-' can only be used as first argument, '+' only as second");
    check(client, "VRANGE v - + x", "-ERR invalid COUNT value");
    check(client, "SET text 1", "OK");
    assertThat(run(client, "VRANGE text - +")).asString().startsWith("-WRONGTYPE");
    assertThat(run(client, "VRANGE v - + 1 2")).asString().startsWith("-ERR wrong number");
  }
}
