package io.hydrion.execution;

import static io.hydrion.testing.CommandTest.run;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.testing.Integration;
import io.hydrion.testing.ManualClock;
import io.hydrion.util.time.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Tests that the costly commands of a transaction or script share {@code atomic-query-timeout}.
 * Each reading of the clock takes two milliseconds here, so one costly command uses up the limit.
 */
class AtomicTimeLimitTest {
  private static final String TIMEOUT = "TIMEOUT the queries of a transaction or script";
  private static final String REGEX = "(a?){200}b";
  private static final String DOCUMENT = "JSON.SET k $ [{\"t\":\"" + "a".repeat(1000) + "\"}]";
  private static final String FILTER = "$[?(@.t=~\"" + REGEX + "\")]";

  private final Hydrion server =
      Hydrion.start(
          Config.builder()
              .port(0)
              .bind("127.0.0.1")
              .set("io-threads", "1")
              .set("enable-debug-command", "yes")
              .set("atomic-query-timeout", "1")
              .set("busy-reply-threshold", "0")
              .build(),
          new TickingClock(),
          new SplittableRandom(1));

  private static final class TickingClock implements Clock {
    private final ManualClock still = new ManualClock();
    private final AtomicLong nanos = new AtomicLong();

    @Override
    public long millis() {
      return still.millis();
    }

    @Override
    public long micros() {
      return still.micros();
    }

    @Override
    public long nanos() {
      return nanos.addAndGet(2_000_000);
    }

    @Override
    public void park(long duration) {
      still.park(duration);
    }
  }

  /** A costly command, and the commands that prepare its key. */
  record Case(String command, List<String> setup) {
    Case(String command, String... setup) {
      this(command, List.of(setup));
    }

    @Override
    public String toString() {
      return command.substring(0, Math.min(40, command.length()));
    }
  }

  static Stream<Case> cases() {
    String vectors = "for i=1,300 do redis.call('vadd','k','values',2,i,i%7,i,'m',128,'ef',1) end";
    String samples = "for i=1,9000 do redis.call('ts.add','k',2*i,1) end";
    String words = "for i=1,9000 do redis.call('ft.sugadd','k','w'..i,1) end";
    List<String> series = new ArrayList<>(List.of("TS.CREATE k DUPLICATE_POLICY SUM"));
    for (int i = 0; i < 8; i++) {
      series.add("TS.CREATE rule" + i);
      series.add("TS.CREATERULE k rule" + i + " AGGREGATION sum 100000");
    }
    series.add(samples);
    return Stream.of(
        new Case("JSON.GET k " + FILTER, DOCUMENT),
        new Case("JSON.DEL k " + FILTER, DOCUMENT),
        new Case("JSON.GET k $..*..*..*", "JSON.SET k $ " + "[".repeat(40) + "]".repeat(40)),
        new Case("ARGREP k - + RE " + REGEX, "ARSET k 0 " + "a".repeat(1000)),
        new Case("ARGREP k - + GLOB *" + "a".repeat(200) + "b", "ARSET k 0 " + "a".repeat(10_000)),
        new Case("CMS.INCRBY k a 1 b 1", "CMS.INITBYDIM k 1 200000"),
        new Case("CMS.MERGE k 1 k", "CMS.INITBYDIM k 200000 1"),
        new Case("TOPK.INCRBY k a 100000", "TOPK.RESERVE k 1"),
        new Case("TOPK.QUERY k" + " a".repeat(100), "TOPK.RESERVE k 100000"),
        new Case(
            "CF.INSERT k ITEMS a",
            "CF.RESERVE k 4 MAXITERATIONS 65535",
            "CF.INSERT k ITEMS" + " a".repeat(8)),
        new Case("CF.COMPACT k", "CF.RESERVE k 200000 BUCKETSIZE 1", "CF.INSERT k ITEMS a a a a a"),
        new Case("TS.ADD k 3 1", series),
        new Case("TS.MADD k 3 1 k 5 1", series),
        new Case("VADD k VALUES 2 1 2 new M 128 EF 1000", vectors),
        new Case("VREM k 7", vectors),
        new Case("FT.SUGGET k w1 FUZZY MAX 9000", words));
  }

  @AfterEach
  void stop() {
    server.close();
  }

  private String play(String command) {
    String[] words =
        command.startsWith("for ") ? new String[] {"EVAL", command, "0"} : command.split(" ");
    return String.valueOf(run(server.client(), words));
  }

  private List<?> transaction(List<String> commands) {
    try (var client = server.newClient()) {
      run(client, "MULTI");
      commands.forEach(command -> run(client, command.split(" ")));
      return (List<?>) run(client, "EXEC");
    }
  }

  @ParameterizedTest
  @MethodSource("cases")
  @Integration
  void costlyCommand_failsWithoutAChange_onlyInATransactionOrScript(Case each) {
    play("CONFIG SET atomic-query-timeout 2000000000");
    each.setup.forEach(command -> assertThat(play(command)).doesNotStartWith("-"));
    play("CONFIG SET atomic-query-timeout 1");
    String digest = play("DEBUG DIGEST");

    assertThat(transaction(List.of(each.command, each.command)))
        .allSatisfy(reply -> assertThat(reply).asString().contains(TIMEOUT));
    assertThat(play("EVAL return{redis.pcall(unpack(ARGV))} 0 " + each.command)).contains(TIMEOUT);

    assertThat(play("DEBUG DIGEST")).isEqualTo(digest);
    assertThat(play(each.command)).doesNotStartWith("-").doesNotContain(TIMEOUT);
  }

  @Test
  void costlyCommands_shareTheLimit_andTheNextTransactionHasItsOwn() {
    play(DOCUMENT);
    play("CONFIG SET atomic-query-timeout 2000");
    for (int i = 0; i < 2; i++) {
      List<?> replies =
          transaction(Stream.generate(() -> "JSON.GET k " + FILTER).limit(40).toList());
      assertThat(replies.getFirst()).isEqualTo("[]");
      assertThat(replies.getLast()).asString().contains(TIMEOUT);
    }
  }

  @Test
  void cheapCommands_runEvenWhenTheLimitIsUsedUp() {
    play(DOCUMENT);
    List<?> replies =
        transaction(
            List.of(
                "JSON.GET k " + FILTER,
                "JSON.SET large $ [" + "{\"a\":1,\"b\":2},".repeat(20_000) + "1]",
                "JSON.NUMINCRBY large $[7].a 1",
                "JSON.GET k $[?(@.t=~\"^a\")]",
                "BF.MADD bloom" + " item".repeat(20_000),
                "CF.ADD cuckoo a",
                "TS.ADD series 2 1",
                "TS.ADD series 1 1",
                "VADD vectors VALUES 2 1 2 a",
                "VREM vectors a",
                "SET plain 1"));
    assertThat(replies.getFirst()).asString().contains(TIMEOUT);
    assertThat(replies.subList(1, replies.size())).asString().doesNotContain("TIMEOUT", "ERR");
  }
}
