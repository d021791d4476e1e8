package io.hydrion.command;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.engine.Engine;
import io.hydrion.memory.SlabAllocator;
import io.hydrion.testing.Integration;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.TestClient;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that a command or transaction applies whole or not at all, however little is free. */
@Integration
class WholeWritesTest {
  private static final int ELEMENTS = 2_000;
  private static final long MB = 1 << 20;

  /**
   * In each line, the words in angle brackets are repeated, # stands for their number, and @ for
   * 1,000 bytes.
   */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "GEOADD k 1 1 a; GEOADD k <1 1 m#>",
        "ZADD k 1 a; ZADD k <1 m#>",
        "SADD k a; SADD k <m#>",
        "HSET k a 1; HSET k <m# v>",
        "HSET k a 1; HSETEX k EX 9 FIELDS 2000 <m# v>",
        "HSET k <m# v>; HEXPIRE k 9 FIELDS 2000 <m#>",
        "HSET k <m# v>; HDEL k <m#>",
        "ZADD k <# m#>; ZREM k <m#>",
        "RPUSH k a; RPUSH k <m#>",
        "SET k a; MSET <k# v>",
        "SET k a; MSETEX 2000 <k# v> EX 9",
        "PFADD k a; PFADD k <m#>",
        "ARSET k 0 a; ARMSET k <#00 v>",
        "ARMSET k <#00 v #01 vvvvvvvvvvvvvvvvvvvv#>; ARDEL k <#01>",
        "ARSET k 1 <vvvvvvvvvvvvvvvvvvvv#>; ARDEL k <#>",
        "XGROUP CREATE k g 0 MKSTREAM; XADD k # f v; XCLAIM k g c 0 <#> FORCE",
        "XGROUP CREATE k g 0 MKSTREAM; XADD k # f v; XNACK k g FAIL IDS 2000 <#> FORCE",
        "SADD k <m#>; SUNIONSTORE l k k k k k k k k k k",
        "ZADD k <# m#>; ZUNIONSTORE l 2 k k",
        "RPUSH k <#>; SORT k DESC STORE k",
        "SET k a; RPUSH l <@>",
        "SET k a; MSET <k# @>",
        "RPUSH k <@>; COPY k l"
      })
  void command_appliesWholeOrNotAtAll(String script) {
    List<String> lines = List.of(script.split("; "));
    check(lines.subList(0, lines.size() - 1), List.of(lines.getLast()));
  }

  /** A line with a # but no angle brackets is repeated. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "SET k# @",
        "RPUSH l @; HSET h # @",
        "SET k# v; EXPIRE k# 9",
        "INCR a; SETRANGE l 1500000 x; SETRANGE m 1500000 x; SETRANGE n 1500000 x; INCR b",
        "INCR a; SELECT 1; SETBIT k 24000000 1; SELECT 0; INCR b",
        "INCR a; BITFIELD l SET u8 24000000 1; INCR b",
        "INCR a; SETRANGE l 900000 x; COPY l m; COPY l n; BITOP OR o l m; INCR b",
        "INCR a; SETRANGE l 1800000 x; SETRANGE l 2600000 x; INCR b",
        "INCR a; SETRANGE k 2620000 x; APPEND k @@@; INCR b",
        "INCR a; COPY k l; COPY k m; COPY k n; INCR b",
        "INCR a; COPY k l DB 1; SELECT 1; COPY l m; COPY l n; COPY l o; SELECT 0; INCR b"
      })
  void transaction_appliesWholeOrNotAtAll(String script) {
    check(List.of("SETRANGE k 1500000 x"), List.of(("MULTI; " + script + "; EXEC").split("; ")));
  }

  @Test
  void transaction_needsNoMemoryForWhatAStringHasAlready() {
    try (Engine engine = TestClient.newEngine(new ManualClock())) {
      TestClient client = new TestClient(engine);
      client.inline("SELECT 1\nSETRANGE k 9000000 x\nSELECT 0\n");
      leaveFree(engine, 3 * MB);
      assertThat(client.inline("MULTI\nSELECT 1\nSETBIT k 64000000 1\nEXEC\n").getLast())
          .isEqualTo(List.of("OK", 0L));
    }
  }

  @Test
  void claimWhoseRecordCannotFit_isRefusedBeforeAnyChange() {
    try (Engine engine = TestClient.newEngine(new ManualClock())) {
      TestClient client = new TestClient(engine);
      client.session.decoder().setAuthenticated(true);
      run(client, "XGROUP CREATE k g 0 MKSTREAM");
      run(client, "XADD k # f v");
      engine.context().journal().add((a, off, len, offset) -> {});
      leaveFree(engine, 6 * MB);
      assertThat(call(client, "XCLAIM k g @@@@@ 0 <#> FORCE JUSTID")).startsWith("-OOM");
      assertThat(client.call("XPENDING", "k", "g", "-", "+", "1")).isEqualTo(List.of());
    }
  }

  @Test
  void writesThatMaxmemoryAllows_endWhenTheMachineIsFull_butDeletionsDoNot() {
    try (Engine engine = TestClient.newEngine(new ManualClock())) {
      TestClient client = new TestClient(engine);
      run(client, "SET k# v");
      SlabAllocator slabs = leaveFree(engine, 4 * MB);
      Object reply = "OK";
      for (int i = 1; i <= ELEMENTS && "OK".equals(reply); i++) {
        reply = client.call("RENAME", "k" + i, i + "k".repeat(100_000));
      }
      assertThat(String.valueOf(reply)).startsWith("-OOM");
      assertThat(slabs.availableBytes()).isPositive();
      assertThat(client.call("DEL", "k" + ELEMENTS)).isEqualTo(1L);
    }
  }

  /** Runs the lines with less and less free memory. Only deletions are never refused. */
  private static void check(List<String> setUp, List<String> lines) {
    String whole = "";
    int refusals = 0;
    for (long free : new long[] {64 * MB, 6 * MB, 3 * MB, 2 * MB + 1, 1000}) {
      try (Engine engine = TestClient.newEngine(new ManualClock())) {
        TestClient client = new TestClient(engine);
        client.session.decoder().setAuthenticated(true); // or long commands are refused
        setUp.forEach(line -> run(client, line));
        String before = data(client);
        leaveFree(engine, free);
        String reply = "";
        for (String line : lines) {
          reply = call(client, line);
        }
        leaveFree(engine, 64 * MB);
        whole = whole.isEmpty() ? data(client) : whole;
        boolean isRefused = reply.startsWith("-");
        refusals += isRefused ? 1 : 0;
        assertThat(reply.contains("OOM")).as("%d free: %s", free, reply).isEqualTo(isRefused);
        assertThat(data(client)).as("%d free", free).isEqualTo(isRefused ? before : whole);
        assertThat(whole).isNotEqualTo(before);
      }
    }
    boolean onlyDeletes = lines.getFirst().matches("\\w+(DEL|REM) .*");
    assertThat(refusals == 0).isEqualTo(onlyDeletes);
  }

  private static SlabAllocator leaveFree(Engine engine, long bytes) {
    SlabAllocator slabs = engine.context().keyspace().slabs();
    long limit = slabs.activeBytes() + bytes;
    slabs.setLimit(() -> limit);
    slabs.decay(0);
    return slabs;
  }

  private static void run(TestClient client, String line) {
    assertThat(call(client, line)).doesNotStartWith("-");
  }

  /** Runs a line once, or for each number if it has a # without angle brackets. */
  private static String call(TestClient client, String line) {
    boolean repeats = line.contains("#") && !line.contains("<");
    Object reply = null;
    for (int i = 1; i <= (repeats ? ELEMENTS : 1); i++) {
      reply = client.call(expand(repeats ? line.replace("#", "" + i) : line));
    }
    return String.valueOf(reply);
  }

  private static String[] expand(String line) {
    List<String> parts = new ArrayList<>(List.of(line.split("[<>]", -1)));
    if (parts.size() > 1) {
      String repeated = parts.remove(1);
      for (int i = 1; i <= ELEMENTS; i++) {
        parts.add(i, repeated.replace("#", "" + i));
      }
    }
    return String.join(" ", parts).replace("@", "v".repeat(1000)).trim().split(" +");
  }

  private static String data(TestClient client) {
    return client.call("DBSIZE") + " " + client.inline("DUMP k\nDUMP l\nDUMP h\n").hashCode();
  }
}
