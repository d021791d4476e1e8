package io.hydrion.execution;

import static io.hydrion.execution.GatedServer.eventually;
import static io.hydrion.execution.GatedServer.words;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.execution.state.Pause;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestSocket;
import io.hydrion.testing.WireClient;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests clients that wait for the disk, for a shard, for the end of a pause or for the network. */
class WaitingClientTest {
  @TempDir Path directory;
  private GatedServer server;

  private void start(String... settings) throws IOException {
    server = new GatedServer(directory, settings);
  }

  @AfterEach
  void stop() throws IOException {
    server.close();
  }

  // ---- the disk

  /** Redis syncs the log before it sends any reply, so no reply shows a write that can be lost. */
  @ParameterizedTest
  @ValueSource(strings = {"SADD s m", "SISMEMBER s m", "SMEMBERS s", "EXISTS s", "DBSIZE"})
  void appendfsyncAlways_replyThatShowsAnotherClientsWrite_waitsForItsSync(String command)
      throws Exception {
    start("appendonly", "yes", "appendfsync", "always");
    Gate disk = server.stallLog();
    TestSocket first = server.send("SADD s m");
    server.awaitLoop();
    TestSocket second = server.send(command);
    server.awaitLoop();
    assertThat(first.hasInput()).as("the writer is answered before the sync").isFalse();
    assertThat(second.hasInput()).as("the second client is answered before the sync").isFalse();

    disk.open();
    assertThat(first.read()).isEqualTo(1L);
    assertThat(String.valueOf(second.read())).isEqualTo(server.run(command));
  }

  /** Redis runs and answers all that it has read before it notices the end of the input. */
  @Test
  void halfClose_duringSave_stillRunsAndAnswersEveryCommand() throws Exception {
    start();
    try (WireClient client = new WireClient(server.hydrion.port())) {
      Gate disk = server.closeDiskGate();
      client.send("SAVE\r\nSET after 1\r\n").endOutput();
      disk.awaitReached();
      server.awaitLoop();
      disk.open();
      assertThat(client.ending(20_000)).isEqualTo(new WireClient.Ending("+OK\r\n+OK\r\n", true));
    }
    assertThat(server.run("GET after")).isEqualTo("1");
  }

  // ---- a shard

  /** Redis runs a command before those that arrive after it. Each writer appends to the list. */
  @ParameterizedTest
  @ValueSource(strings = {"LRANGE {k}list 0 -1", "LLEN {k}list"})
  void waiterForAShard_isServedBeforeLaterPipelines(String read) throws Exception {
    int threads = 8;
    start("io-threads", "" + threads);
    List<String> zadd = new ArrayList<>(List.of("ZADD", "k"));
    for (int i = 0; i < 200; i++) {
      zadd.addAll(List.of("" + i, "member" + i));
    }
    String[][] pipeline = words(String.join(" ", zadd), "RPUSH {k}list x", String.join(" ", zadd));
    List<TestSocket> oneOfEachLoop = connect(threads);
    List<TestSocket> writers = connect(2 * threads);
    TestSocket reader = server.connect();
    String empty = server.run(read);

    for (int round = 0; round < 10; round++) {
      server.run("DEL {k}list");
      Gate gate = server.holdShard("k");
      reader.send(words(read));
      awaitLoops(oneOfEachLoop);
      for (TestSocket writer : writers) {
        writer.send(pipeline);
      }
      awaitLoops(oneOfEachLoop);
      gate.open();
      assertThat(String.valueOf(reader.read())).as("round %s", round).isEqualTo(empty);
      for (TestSocket writer : writers) {
        writer.read(pipeline.length);
      }
    }
  }

  private List<TestSocket> connect(int count) throws IOException {
    List<TestSocket> clients = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      clients.add(server.connect());
    }
    return clients;
  }

  private static void awaitLoops(List<TestSocket> clients) throws IOException {
    for (TestSocket client : clients) {
      GatedServer.awaitLoop(client);
    }
  }

  // ---- the end of a wait

  @ParameterizedTest
  @ValueSource(strings = {"WAIT 1 300", "WAITAOF 0 1 300"})
  void replicaThatCatchesUpAfterTheTimeout_doesNotEndTheNextWait(String wait) throws Exception {
    start();
    try (WireClient replica = new WireClient(server.hydrion.port())) {
      replica.send("PSYNC ? -1\r\n");
      eventually(() -> assertThat(server.run("INFO replication")).contains("state=online"));
      TestSocket client = server.connect();
      client.call("SET", "k", "v");
      client.send(words(wait, "BLPOP jobs 0"));
      server.awaitLoop();
      server.clock.advanceMillis(300);
      assertThat(client.read()).isIn(0L, List.of(0L, 0L));
      server.awaitLoop();

      replica.send("REPLCONF ACK 1000000 FACK 1000000\r\n");
      assertThat(server.run("WAIT 1 0")).isEqualTo("1");

      server.run("RPUSH jobs a");
      assertThat(client.read()).isEqualTo(List.of("jobs", "a"));
    }
  }

  /** The end of the input lies behind more commands than the sockets' buffers hold. */
  @ParameterizedTest
  @ValueSource(strings = {"auto", "nio"})
  void pausedPipeline_ofAClientThatLeaves_doesNotRun(String transport) throws Exception {
    start("transport", transport);
    server.run("CLIENT PAUSE 1000000 WRITE");
    try (WireClient client = new WireClient(server.hydrion.port())) {
      client.send("*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n".repeat(40_000)).endOutput();
      assertThat(client.ending(5000)).isEqualTo(new WireClient.Ending("", true));
    }

    server.run("CLIENT UNPAUSE");

    assertThat(server.run("EXISTS n")).isEqualTo("0");
  }

  /** The script has left its connection for another thread by the time that the pause begins. */
  @Test
  void longScriptThatIsPausedLater_doesNotRun_whenItsClientLeaves() throws Exception {
    start();
    Gate shard = server.holdShard("k");
    try (WireClient client = new WireClient(server.hydrion.port())) {
      client.ask("PING");
      client.send("EVAL \"" + GatedServer.LOOP + "redis.call('incr', KEYS[1])\" 1 k\r\n");
      client.endOutput();
      server.awaitLoop();
      server.context().pause().begin(Pause.Mode.WRITES, Long.MAX_VALUE);
      shard.open();
      assertThat(client.ending(5000)).isEqualTo(new WireClient.Ending("", true));
    }

    server.run("CLIENT UNPAUSE");

    assertThat(server.run("EXISTS k")).isEqualTo("0");
  }

  // ---- the timeout for idle clients

  /** Redis counts a client's idle time from the last reply, not from the command. */
  @Test
  void timeout_afterABlockingCommandHasReturned_startsAgain() throws Exception {
    start("timeout", "100");
    TestSocket worker = server.send("BLPOP jobs 0");
    server.awaitLoop();
    passTheTimeout(
        () -> {
          server.run("RPUSH jobs a");
          assertThat(worker.read()).isEqualTo(List.of("jobs", "a"));
        });
    assertThat(worker.call("PING")).isEqualTo("PONG");
  }

  /** Redis treats a postponed client as blocked, and never closes a blocked client as idle. */
  @Test
  @Integration
  void timeout_doesNotCloseAPausedWriter() throws Exception {
    start("timeout", "100");
    server.run("CLIENT PAUSE 1000000 WRITE");
    TestSocket writer = server.send("SET k 1");
    server.awaitLoop();
    passTheTimeout(() -> {});
    server.run("CLIENT UNPAUSE");
    assertThat(writer.read()).isEqualTo("OK");
  }

  /** Redis counts each read from the socket as activity, even if it completes no command. */
  @Test
  @Integration
  void timeout_doesNotCloseAnUploadInProgress() throws Exception {
    int length = 1_000_000;
    start("timeout", "100");
    try (WireClient client = new WireClient(server.hydrion.port())) {
      client.ask("PING");
      client.send("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$" + length + "\r\n").send(new byte[1000]);
      server.awaitLoop();
      passTheTimeout(() -> client.send(new byte[1000]));
      assertThat(client.send(new byte[length - 2000]).send("\r\n").line()).isEqualTo("+OK");
    }
  }

  /** Redis counts each write to the socket as activity, even if it completes no reply. */
  @Test
  @Integration
  void timeout_doesNotCloseADownloadInProgress() throws Exception {
    int part = 16 << 20; // more than the buffers of both sockets hold
    start("timeout", "100");
    server.run("SETRANGE k " + (3 * part - 1) + " x");
    try (WireClient client = new WireClient(server.hydrion.port())) {
      assertThat(client.ask("GET k")).isEqualTo("$" + 3 * part);
      passTheTimeout(() -> assertThat(client.bytes(part).length()).isEqualTo(part));
      assertThat(client.bytes(2 * part).length()).as("the rest of the value").isEqualTo(2 * part);
    }
  }

  private interface Step {
    void run() throws IOException;
  }

  /**
   * Lets 120 seconds pass, with a step halfway. Returns when the server has looked for idle
   * clients, which shows in its closing of a silent one.
   */
  private void passTheTimeout(Step halfway) throws IOException {
    try (WireClient silent = new WireClient(server.hydrion.port())) {
      silent.ask("PING");
      server.clock.advanceMillis(60_000);
      halfway.run();
      server.awaitLoop();
      server.clock.advanceMillis(60_000);
      assertThat(silent.isClosed()).isTrue();
      server.awaitLoop();
    }
  }
}
