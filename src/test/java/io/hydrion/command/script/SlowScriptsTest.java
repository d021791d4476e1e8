package io.hydrion.command.script;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.engine.Engine;
import io.hydrion.engine.EngineParts;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.RawSocket;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.SplittableRandom;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests how a long-running script affects other clients on the same I/O thread. */
class SlowScriptsTest {
  private static final int WAIT_MILLIS = 20_000;
  private static final String ENDLESS = "while true do end";
  private static final String KILLED = "Script killed by user with SCRIPT KILL";

  @TempDir Path directory;

  private final ManualClock clock = new ManualClock();
  private Hydrion server;
  private RawSocket slow;
  private RawSocket other;

  @BeforeEach
  void start() throws IOException {
    server =
        Hydrion.start(
            KeptServers.config(directory, "io-threads", "1", "busy-reply-threshold", "100"),
            clock,
            new SplittableRandom(1));
    slow = new RawSocket(server.port());
    other = new RawSocket(server.port());
  }

  @AfterEach
  void stop() throws IOException {
    slow.close();
    other.close();
    server.close();
  }

  /** Advances the clock until the running script makes the server reply BUSY to other clients. */
  private void awaitBusy() {
    await()
        .atMost(Duration.ofMillis(WAIT_MILLIS))
        .until(
            () -> {
              clock.advanceMillis(200);
              return other.call("PING").startsWith("-BUSY Redis is busy running a script.");
            });
  }

  private void awaitIdle() {
    await()
        .atMost(Duration.ofMillis(WAIT_MILLIS))
        .until(() -> other.call("PING").equals("+PONG\r\n"));
  }

  @Test
  void script_thatRunsForLong_hasOthersRefusedUntilItIsKilled() throws IOException {
    slow.send("EVAL", ENDLESS, "0");
    awaitBusy();
    assertThat(other.call("GET", "a")).startsWith("-BUSY");
    assertThat(other.call("FUNCTION", "KILL")).startsWith("-BUSY");
    assertThat(other.call("SCRIPT", "KILL")).isEqualTo("+OK\r\n");
    assertThat(slow.reply(WAIT_MILLIS))
        .isEqualTo(
            "-ERR "
                + KILLED
                + "... script: 694a5fe1ddb97a4c6a1bf299d9537c7d3d0f84e7,"
                + " on @user_script:1.\r\n");
    awaitIdle();
    assertThat(other.call("SCRIPT", "KILL")).startsWith("-NOTBUSY");
    assertThat(slow.call("EVAL", "return 1", "0")).isEqualTo(":1\r\n");
  }

  @Test
  void script_thatCatchesErrors_isKilledNevertheless() throws IOException {
    slow.send("EVAL", "while true do pcall(function() while true do end end) end", "0");
    awaitBusy();
    assertThat(other.call("SCRIPT", "KILL")).isEqualTo("+OK\r\n");
    assertThat(slow.reply(WAIT_MILLIS)).contains(KILLED);
  }

  @Test
  @Integration
  void script_thatHasWritten_endsOnlyWithTheServer() throws IOException {
    slow.send("EVAL", "redis.call('set', KEYS[1], 1) " + ENDLESS, "1", "a");
    awaitBusy();
    assertThat(other.call("SCRIPT", "KILL")).startsWith("-UNKILLABLE");
    server.close();
    assertThat(slow.reply(WAIT_MILLIS)).isNotNull();
  }

  @Test
  void function_thatRunsForLong_isShownAndKilled() throws IOException {
    String library = "#!lua name=lib\nredis.register_function('f', function() " + ENDLESS + " end)";
    assertThat(other.call("FUNCTION", "LOAD", library)).isEqualTo("$3\r\nlib\r\n");
    slow.send("FCALL", "f", "0", "word");
    awaitBusy();
    assertThat(other.call("FUNCTION", "STATS"))
        .contains("running_script", "\r\nname\r\n$1\r\nf\r\n", "\r\nword\r\n", "duration_ms");
    assertThat(other.call("SCRIPT", "KILL")).startsWith("-BUSY");
    assertThat(other.call("FUNCTION", "KILL")).isEqualTo("+OK\r\n");
    assertThat(slow.reply(WAIT_MILLIS))
        .isEqualTo("-ERR " + KILLED + "... script: f, on @user_function:2.\r\n");
  }

  @Test
  void script_inATransaction_isKilledAndTheOthersRun() throws IOException {
    slow.call("MULTI");
    slow.call("EVAL", ENDLESS, "0");
    slow.call("SET", "a", "1");
    slow.send("EXEC");
    awaitBusy();
    assertThat(other.call("SCRIPT", "KILL")).isEqualTo("+OK\r\n");
    assertThat(slow.reply(WAIT_MILLIS)).startsWith("*2\r\n-ERR").endsWith("+OK\r\n");
  }

  /**
   * As in Redis, the clock is frozen for a script until it has run long enough to make the server
   * reply BUSY.
   */
  @Test
  void script_thatWaitsForATime_ends() throws IOException {
    String now = "local function now() return tonumber(redis.call('time')[1]) end ";
    slow.send("EVAL", now + "local s = now() while now() - s < 3 do end return 'later'", "0");
    awaitBusy();
    clock.advanceMillis(3_000);
    assertThat(slow.reply(WAIT_MILLIS)).isEqualTo("$5\r\nlater\r\n");
  }

  @Test
  void script_whoseClientHasGone_canBeKilled() throws IOException {
    slow.send("EVAL", ENDLESS, "0");
    awaitBusy();
    slow.close();
    assertThat(other.call("SCRIPT", "KILL")).isEqualTo("+OK\r\n");
    awaitIdle();
  }

  @Test
  void script_thatWouldReturnAfterCatchingTheKill_isKilled() throws IOException {
    slow.send("EVAL", "pcall(function() " + ENDLESS + " end)", "0");
    awaitBusy();
    assertThat(other.call("SCRIPT", "KILL")).isEqualTo("+OK\r\n");
    assertThat(slow.reply(WAIT_MILLIS)).contains(KILLED);
  }

  @Test
  void shutdown_whileBusy_needsNosave() throws IOException {
    slow.send("EVAL", ENDLESS, "0");
    awaitBusy();
    assertThat(other.call("SHUTDOWN")).startsWith("-BUSY Redis is busy running a script.");
  }

  @Test
  @Integration
  void script_cutShortByClose_leavesNothingInTheLog() throws IOException {
    other.call("CONFIG", "SET", "appendonly", "yes");
    await().until(() -> other.call("INFO", "persistence").contains("aof_rewrite_in_progress:0"));
    other.call("SET", "a", "before");
    slow.send("EVAL", "redis.call('set', KEYS[1], 'half') " + ENDLESS, "1", "a");
    awaitBusy();
    server.close();
    try (Hydrion again = Hydrion.start(KeptServers.config(directory, "appendonly", "yes"))) {
      assertThat(again.client().get("a")).isEqualTo("before");
    }
  }

  @Test
  @Integration
  void script_cutShortByClose_isNotInALaterRewrite() throws IOException {
    other.call("CONFIG", "SET", "appendonly", "yes");
    await().until(() -> other.call("INFO", "persistence").contains("aof_rewrite_in_progress:0"));
    other.call("SET", "a", "before");
    slow.send("EVAL", "redis.call('set', KEYS[1], 'half') " + ENDLESS, "1", "a");
    awaitBusy();
    Engine engine = TestServers.engine(server);
    EngineParts.scripts(engine).close();
    assertThat(EngineParts.aofRewriter(engine).rewriteInBackground()).isTrue();
    await().until(() -> !EngineParts.snapshots(engine).isBusy());
    server.close();
    try (Hydrion again = Hydrion.start(KeptServers.config(directory, "appendonly", "yes"))) {
      assertThat(again.client().get("a")).isEqualTo("before");
    }
  }

  @Test
  void function_resumingTheCoroutineOfAnEarlierCall_findsItDead() throws IOException {
    other.call(
        "FUNCTION",
        "LOAD",
        "#!lua name=lib\nlocal c redis.register_function('f', function()"
            + " c = c or coroutine.wrap(function() coroutine.yield(1) end) return c() end)");
    assertThat(other.call("FCALL", "f", "0")).isEqualTo(":1\r\n");
    assertThat(other.call("FCALL", "f", "0")).contains("cannot resume dead coroutine");
  }

  @Test
  @Integration
  void script_withAnEndlessReply_losesItsClientOnly() throws IOException {
    String script =
        "redis.call('set', 'a', 1) local t = {} for i = 1, 60 do t = {t, t} end return t";
    slow.send("EVAL", script, "0");
    await()
        .atMost(Duration.ofMillis(WAIT_MILLIS))
        .until(() -> other.call("EXISTS", "a").equals(":1\r\n"));
  }

  @Test
  void script_withAHugeError_hasItCut() throws IOException {
    assertThat(other.call("EVAL", "return #redis.error_reply(('a '):rep(1e6)).err", "0"))
        .isEqualTo(":" + 32 * 1024 + "\r\n");
  }

  @Test
  @Integration
  void script_withAnEndlessReplyOnItsOwnThread_getsAnError() throws IOException {
    slow.send("EVAL", "local t, n = {}, 0 while n < 60 do t, n = {t, t}, n + 1 end return t", "0");
    assertThat(slow.reply(WAIT_MILLIS)).startsWith("-OOM the script has run");
  }
}
