package io.hydrion.memory;

import static io.hydrion.testing.LargeAllocations.LARGE;
import static io.hydrion.testing.LargeAllocations.assertAllCheckForFreeHeap;
import static io.hydrion.testing.LargeAllocations.commands;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.protocol.RespWriter;
import io.hydrion.testing.LargeAllocations;
import io.hydrion.testing.Nightly;
import io.hydrion.testing.RawSocket;
import io.hydrion.testing.StoreServers;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that replication, loading and the disk tier check for free heap before large allocations;
 * see {@link LargeAllocations}.
 */
@Nightly
class LargeTransfersTest extends StoreServers {
  private static final String VALUES =
      """
      SET s @; SET @ @; HSET h @ @; HEXPIRE h 999 FIELDS 1 @; RPUSH l @ @; SADD a @; ZADD z 1 @; ARSET r 0 @
      XADD x * @ @; XGROUP CREATE x @ 0; XREADGROUP GROUP @ @ STREAMS x >
      """;

  private static void succeed(Hydrion server, String commands) {
    try (RawSocket client = new RawSocket(server.port())) {
      for (String[] command : commands(commands)) {
        assertThat(client.call(command)).doesNotStartWith("-").isNotEqualTo(RawSocket.CLOSED);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void awaitTicking(Callable<Boolean> condition) {
    await()
        .atMost(Duration.ofSeconds(60))
        .until(
            () -> {
              clock.advanceMillis(50);
              return condition.call();
            });
  }

  private static String digest(Hydrion server) {
    return String.valueOf(run(server.client(), "DEBUG DIGEST"));
  }

  @Test
  void replicas_checkForFreeHeap() throws IOException {
    Hydrion primary = start("primary", "repl-backlog-size 16mb");
    Hydrion replica = start("replica", "appendonly yes", "appendfsync no");
    succeed(primary, VALUES + "EVENT.APPEND e @");
    assertAllCheckForFreeHeap(
        directory,
        () -> {
          succeed(replica, "REPLICAOF 127.0.0.1 " + primary.port());
          awaitSync(primary, replica);
          succeed(primary, "FLUSHALL\n" + VALUES + "PUBLISH c @; MULTI; SET m @; APPEND m @; EXEC");
          awaitSync(primary, replica);
          succeed(primary, "CLIENT KILL TYPE replica; SET s @; EVENT.APPEND e @");
          awaitTicking(
              () ->
                  String.valueOf(run(primary.client(), "INFO stats"))
                      .contains("sync_partial_ok:1"));
          awaitSync(primary, replica);
        });
    assertThat(digest(replica)).isEqualTo(digest(primary));
  }

  @Test
  void unconfirmedReply_checksForFreeHeap() throws IOException {
    Hydrion primary = start("primary", "min-replicas-sync-timeout 1");
    try (RawSocket blocked = new RawSocket(primary.port());
        RawSocket pushing = new RawSocket(primary.port())) {
      blocked.call("CONFIG", "SET", "min-replicas-sync", "1");
      blocked.send("BLPOP", "l", "0");
      awaitTicking(
          () ->
              String.valueOf(run(primary.client(), "INFO clients")).contains("blocked_clients:1"));
      String[] reply = {null};
      assertAllCheckForFreeHeap(
          directory,
          () -> {
            pushing.send("RPUSH", "l", LARGE);
            awaitTicking(() -> (reply[0] = blocked.reply(0)) != null);
          });
      assertThat(reply[0]).startsWith("-UNCONFIRMED");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"yes", "no"})
  void rewritingAndLoading_checkForFreeHeap(String preamble) throws IOException {
    Hydrion server =
        start(
            "server",
            "appendonly yes",
            "appendfsync no",
            "aof-use-rdb-preamble " + preamble,
            "auto-aof-rewrite-percentage 0");
    succeed(server, VALUES);
    String digest = digest(server);
    assertAllCheckForFreeHeap(
        directory,
        () -> {
          succeed(server, "DEBUG LOADAOF; BGREWRITEAOF");
          awaitTicking(
              () ->
                  String.valueOf(run(server.client(), "INFO persistence"))
                      .contains("aof_rewrite_in_progress:0"));
          succeed(server, "DEBUG LOADAOF");
        });
    assertThat(digest(server)).isEqualTo(digest);
  }

  @ParameterizedTest
  @ValueSource(strings = {"none", "lz4", "zstd", "brotli"})
  void diskTier_checksForFreeHeap(String codec) throws IOException {
    Hydrion server = start("server");
    succeed(server, "STORE.CREATE d MAXMEMORY 16mb ENGINE disk COMPRESSION " + codec);
    String values = "SELECT d; SET s @; HSET h @ v; RPUSH l @; XADD x * f @\n";
    assertAllCheckForFreeHeap(
        directory,
        () -> {
          succeed(server, values + "STORE.ALTER d MAXMEMORY 1");
          clock.advanceMillis(2000); // large values stay in memory for a second after use
          awaitTicking(() -> number(server, "d", "keys_on_disk") == 4);
          succeed(
              server,
              "SAVE; STORE.ALTER d MAXMEMORY 64mb; SELECT d; GET s; HLEN h; LLEN l; XLEN x");
        });
    check(in(server, "d"), "STRLEN s", (long) LARGE.length());
  }

  @Test
  void logWithAChangeThatFindsNoMemory_isNotLoaded() throws IOException {
    start("server", "appendonly yes").close();
    Path log = directory.resolve("server/appendonlydir/appendonly.aof.1.incr.aof");
    Files.write(
        log,
        RespWriter.command("DEBUG", "ERROR", "OOM no room for the rows"),
        StandardOpenOption.TRUNCATE_EXISTING);
    assertThatThrownBy(() -> start("server", "appendonly yes"))
        .hasStackTraceContaining("Out of memory");
  }
}
