package io.hydrion.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.cli.Main;
import io.hydrion.config.Config;
import io.hydrion.testing.Integration;
import io.hydrion.testing.NeedsPosix;
import io.hydrion.testing.Program;
import io.hydrion.testing.RawSocket;
import io.hydrion.testing.TestGroup;
import io.hydrion.testing.TestPorts;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;

/** Plants a pause, a slow script, a hot key and a large key, and looks for them from each node. */
class FindingWhatIsSlowTest extends TwoNodes {
  /** Takes longer than the default of slowlog-log-slower-than. */
  private static final String SLOW_SCRIPT = "redis.call('GET', KEYS[1]) for i = 1, 2e7 do end";

  private static final String STALL = "event-loop-stall +hydrion-io\\S+ ran the command debug";

  @Override
  Config.Builder configure(Config.Builder config) {
    return config
        .set("latency-pause-threshold", "100")
        .set("enable-debug-command", "yes")
        .set("repl-diskless-sync-delay", "0");
  }

  private static Jedis connect(int port) {
    return new Jedis("127.0.0.1", port, 60_000);
  }

  /** Plants the slow script and the large key, as the user "shop". */
  private static void plant(Jedis client) {
    call(client, "ACL SETUSER shop on nopass +@all ~* &*");
    client.auth("shop", "x");
    Map<String, String> fields = new HashMap<>();
    List<String> strings = new ArrayList<>();
    for (int i = 0; i < 2000; i++) {
      fields.put("field" + i, "value");
      strings.addAll(List.of("{b}" + i, "x".repeat(114)));
    }
    client.mset(strings.toArray(String[]::new));
    client.hset("{a}large", fields);
    client.eval(SLOW_SCRIPT, 1, "a");
  }

  /** Asks for a report while a client reads the hot key, and checks it. */
  private static String assertFound(Jedis reader, int port, String pause) {
    CompletableFuture<String> report =
        CompletableFuture.supplyAsync(
            () -> {
              try (Jedis client = connect(port)) {
                return call(client, "INFO.SLOW COUNT 100");
              }
            });
    for (int i = 0; !report.isDone(); i++) {
      reader.get(i % 4 == 3 ? "{b}" + i : "{a}hot");
      LockSupport.parkNanos(1_000_000);
    }
    assertThat(report.join())
        .containsPattern(pause)
        .containsPattern(" ms +shop .* EVAL redis.call.* 1 a\n")
        .containsPattern("# Users\n(.+\n)*.*shop ")
        .containsPattern("# Hot keys\n.*\n.* \\{a}hot\n")
        .containsPattern("# Largest keys\n.*\n.* hash +0 +\\{a}large\n")
        .doesNotContain("# Notes");
    // On a busy machine, any command may be among the slow ones.
    assertThat(report.join().substring(report.join().indexOf("# Hot keys")))
        .containsOnlyOnce("{a}hot")
        .containsOnlyOnce("{a}large");
    return report.join();
  }

  private static void stall(Hydrion node) {
    try (Jedis client = direct(node)) {
      // A pause of the test's own process may hide a stall.
      await()
          .atMost(AWAIT_TIMEOUT)
          .until(
              () ->
                  call(client, "DEBUG SLEEP 0.4").equals("OK")
                      && call(client, "LATENCY DOCTOR").contains("command debug"));
    }
  }

  @Test
  @Integration
  void shardedCluster() throws IOException {
    Hydrion replica = join();
    call(replica, "CLUSTER REPLICATE " + id(second));
    awaitReply(replica, "INFO replication", "master_link_status:up");
    stall(replica);
    try (Jedis client = connect(first)) { // so that the commands for "a" are forwarded
      plant(client);
      for (int port :
          List.of(first.port(), second.port(), replica.port(), TestServers.proxyPort(replica))) {
        assertThat(assertFound(client, port, ":" + replica.port() + " .* " + STALL))
            .containsPattern(":" + second.port() + " .*hot\n");
      }
    }
  }

  @Test
  @Integration
  void replicationGroup() throws IOException {
    try (TestGroup group =
            new TestGroup(
                directory, "latency-pause-threshold", "100", "enable-debug-command", "yes");
        Jedis client = connect(group.proxyPort)) {
      stall(group.first);
      plant(client);
      for (int port :
          List.of(group.first.port(), group.second.port(), group.witness.port(), group.proxyPort)) {
        assertFound(client, port, ":" + group.first.port() + " .* " + STALL);
      }
    }
  }

  @Test
  @Integration
  @NeedsPosix
  void singleServer_withDefaultSettings_thatWasStopped() throws Exception {
    int port = TestPorts.free();
    Path out = directory.resolve("out");
    Process process =
        new ProcessBuilder(
                ProcessHandle.current().info().command().orElse("java"),
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "-Xmx256m",
                "-cp",
                System.getProperty("java.class.path"),
                Main.class.getName(),
                "server",
                "--port",
                "" + port,
                "--bind",
                "127.0.0.1",
                "--http-port",
                "0",
                "--warm-up",
                "no")
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(out.toFile())
            .start();
    try {
      await().atMost(AWAIT_TIMEOUT).until(() -> Files.readString(out).contains("Ready to accept"));
      try (Jedis client = connect(port)) {
        plant(client);
        assertThat(Program.KILL.command("-STOP", "" + process.pid()).start().waitFor()).isZero();
        Thread.sleep(1500);
        assertThat(Program.KILL.command("-CONT", "" + process.pid()).start().waitFor()).isZero();
        await().until(() -> Files.readString(out).contains("Clients had to wait"));
        assertFound(client, port, "\\d{4}\\.0 ms +process-pause +the process was stopped");
        assertThat(call(client, "LATENCY DOCTOR")).contains("process-pause", "SIGSTOP");
      }
    } finally {
      process.destroyForcibly().waitFor();
    }
  }

  @Test
  @Integration
  void commandOfTheHttpPort_thatStallsItsLoop_isRecorded() throws IOException {
    Hydrion node = join(Map.of("http-port", "" + TestPorts.free()));
    try (HttpClient http = HttpClient.newHttpClient()) {
      var request =
          HttpRequest.newBuilder(
                  URI.create("http://127.0.0.1:" + node.httpPort() + "/debug/sleep/0.4"))
              .POST(HttpRequest.BodyPublishers.noBody())
              .build();
      await()
          .atMost(AWAIT_TIMEOUT)
          .untilAsserted(
              () -> {
                assertThat(http.send(request, HttpResponse.BodyHandlers.ofString()).body())
                    .contains("OK");
                assertThat(call(first, "INFO.SLOW PAUSES"))
                    .containsPattern("vert.x\\S+ ran the command debug");
              });
    }
  }

  @Test
  void forwardedCommands_countOnce_forTheirUsers() {
    call(first, "ACL SETUSER full on nopass +@all ~* &*");
    call(first, "ACL SETUSER limited on nopass +get +info.slow ~a");
    try (Jedis client = connect(first)) {
      client.auth("full", "x");
      call(client, "HSET a f v");
      call(client, "INCR a");
      client.auth("limited", "x");
      call(client, "GET a");
      call(client, "GET a");
      assertThat(call(client, "INFO.SLOW")).contains("limited").doesNotContain("full");
    }
    awaitReply(second, "INFO.SLOW USERS ROWS", first.port() + ", user, full, commands, 3,");
    assertThat(call(second, "INFO.SLOW USERS ROWS LOCAL"))
        .containsPattern("user, full, commands, 0, [^]]*errors, 1]")
        .containsPattern("user, limited, commands, 0, [^]]*errors, 2]")
        .doesNotContain("cluster node");
  }

  @Test
  void hotkeys_onAProxyPort_coverAllPrimaries() throws IOException {
    Hydrion replica = join();
    call(replica, "CLUSTER REPLICATE " + id(second));
    assertThat(call(replica, "HOTKEYS GET")).isEqualTo("null");
    assertThat(call(replica, "HOTKEYS START METRICS 1 NET COUNT 2")).isEqualTo("OK");
    assertThat(call(first, "HOTKEYS START METRICS 1 NET")).contains("already in progress");
    List.of("SET a 1", "SET a 1", "SET b 1", "GET c").forEach(command -> call(first, command));
    assertThat(call(second, "HOTKEYS STOP")).isEqualTo("OK");
    assertThat(call(replica, "HOTKEYS GET"))
        .startsWith("[[tracking-active, 0, sample-ratio, 1,")
        .endsWith("total-net-bytes, 121, by-net-bytes, [a, 64, b, 32]]]");
    try (Jedis client = direct(first)) {
      assertThat(call(client, "HOTKEYS GET")).contains("[b, 32").doesNotContain("[a, ");
    }
    assertThat(call(replica, "HOTKEYS RESET")).isEqualTo("OK");
    assertThat(call(first, "HOTKEYS STOP") + call(first, "HOTKEYS GET")).isEqualTo("nullnull");
  }

  @Test
  void nodeThatIsDown_isANote_alsoInResp3() throws IOException {
    call(first, "SET b 1");
    int port = second.port();
    second.close();
    try (RawSocket client = new RawSocket(first.port())) {
      client.call("HELLO", "3");
      assertThat(client.call("INFO.SLOW", "BIGKEYS"))
          .containsPattern("string +0 +b")
          .containsPattern(":" + port + " +Left out: ");
    }
  }
}
