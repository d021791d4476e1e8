package io.hydrion.server.resp;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.config.Config;
import io.hydrion.execution.session.ClientOutput;
import io.hydrion.testing.Integration;
import io.hydrion.testing.WireClient;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;

/** Tests that a client's pipeline runs in bounded batches, with other clients served in between. */
class ConnectionFairnessTest {
  private static final int VALUE = 1 << 20;
  private static final Duration WAIT_MAX = Duration.ofSeconds(20);
  private Hydrion server;

  @BeforeEach
  void start() throws IOException {
    server =
        Hydrion.start(
            Config.builder()
                .port(0)
                .bind("127.0.0.1")
                .set("io-threads", "1")
                .set("enable-debug-command", "yes")
                .build());
    try (WireClient wire = connect()) {
      wire.send("*3\r\n$3\r\nSET\r\n$3\r\nbig\r\n$" + VALUE + "\r\n" + "x".repeat(VALUE) + "\r\n");
      assertThat(wire.line()).isEqualTo("+OK");
    }
  }

  @AfterEach
  void stop() {
    server.close();
  }

  private WireClient connect() throws IOException {
    return new WireClient(server.port());
  }

  private static void assertBig(WireClient wire, int times) throws IOException {
    for (int i = 0; i < times; i++) {
      assertThat(wire.line()).isEqualTo("$" + VALUE);
      assertThat(wire.bytes(VALUE + 2)).endsWith("x\r\n");
    }
  }

  @Test
  @Integration
  void endlessMessages_doNotStarveOtherClients() throws Exception {
    AtomicBoolean isOver = new AtomicBoolean();
    try (WireClient subscriber = connect();
        WireClient other = connect()) {
      long id = Long.parseLong(subscriber.ask("CLIENT ID").substring(1));
      publishUntil(isOver, TestServers.backend(server).context().sessions().find(id).output());

      assertThat(other.ask("PING")).isEqualTo("+PONG");
    } finally {
      isOver.set(true);
    }
  }

  /**
   * Simulates a publisher that always queues another message as soon as the connection processes
   * one.
   */
  private static void publishUntil(AtomicBoolean isOver, ClientOutput output) {
    output.send(
        new byte[40],
        () -> {
          if (!isOver.get()) {
            publishUntil(isOver, output);
          }
          return false;
        });
  }

  @Test
  void shortMessages_countWithTheirOwnSize() throws Exception {
    try (WireClient subscriber = connect();
        WireClient publisher = connect()) {
      publisher.ask("CONFIG SET client-output-buffer-limit \"pubsub 1mb 0 0\"");
      subscriber.send("SUBSCRIBE c\r\n");
      subscriber.bytes("*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n".length());
      String message = "*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$1\r\nm\r\n";

      publisher.ask("EVAL \"for i = 1, 20000 do redis.call('publish', 'c', 'm') end\" 0");

      assertThat(subscriber.bytes(20_000 * message.length())).isEqualTo(message.repeat(20_000));
    }
  }

  @Test
  void largeReplies_doNotStarveOtherClients() throws Exception {
    try (WireClient large = connect();
        WireClient other = connect()) {
      // Sent in advance, so that EXISTS cannot arrive late.
      other.send("BLPOP go 0\r\nEXISTS done\r\n");
      try (Jedis observer = new Jedis("127.0.0.1", server.port())) {
        await()
            .atMost(WAIT_MAX)
            .until(() -> observer.info("clients").contains("blocked_clients:1"));
      }
      large.send("RPUSH go 1\r\n" + "GET big\r\n".repeat(60) + "SET done 1\r\n");

      String popped = "*2\r\n$2\r\ngo\r\n$1\r\n1\r\n";
      assertThat(other.bytes(popped.length())).isEqualTo(popped);
      assertThat(other.line()).isEqualTo(":0");
      assertThat(large.line()).isEqualTo(":1");
      assertBig(large, 60);
      assertThat(large.line()).isEqualTo("+OK");
    }
  }

  @Test
  @Integration
  void longCommands_doNotStarveOtherClients() throws Exception {
    try (WireClient slow = connect();
        WireClient other = connect()) {
      slow.send("PING\r\n" + "DEBUG SLEEP 0.02\r\n".repeat(100) + "SET done 1\r\n");
      assertThat(other.ask("EXISTS done")).isEqualTo(":0");
      assertThat(slow.line()).isEqualTo("+PONG");
      for (int i = 0; i < 101; i++) {
        assertThat(slow.line()).isEqualTo("+OK");
      }
      assertThat(other.ask("EXISTS done")).isEqualTo(":1");
    }
  }

  @Test
  void manyClientsWithLargeReplies_getThemInOrder() throws Exception {
    WireClient[] wires = new WireClient[8];
    try {
      for (int i = 0; i < wires.length; i++) {
        wires[i] = connect();
        wires[i].send(("GET big\r\nECHO " + i + "\r\n").repeat(5) + "ECHO 'the last'\r\nECHO ha");
      }
      for (int i = 0; i < wires.length; i++) {
        for (int j = 0; j < 5; j++) {
          assertBig(wires[i], 1);
          assertThat(wires[i].line()).isEqualTo("$1");
          assertThat(wires[i].line()).isEqualTo(Integer.toString(i));
        }
        assertThat(wires[i].line()).isEqualTo("$8");
        assertThat(wires[i].line()).isEqualTo("the last");
        assertThat(wires[i].send("lf\r\n").line()).isEqualTo("$4");
        assertThat(wires[i].line()).isEqualTo("half");
      }
    } finally {
      for (WireClient wire : wires) {
        if (wire != null) {
          wire.close();
        }
      }
    }
  }

  @Test
  void longPipeline_ofLargeReplies_isAnsweredWhole() throws Exception {
    try (WireClient wire = connect()) {
      int commands = 20_000; // enough for several socket reads of several batches each
      assertThat(wire.ask("SET k " + "v".repeat(2000))).isEqualTo("+OK");
      Thread sender =
          Thread.ofVirtual()
              .start(
                  () -> {
                    try {
                      wire.send("GET k\r\n".repeat(commands));
                    } catch (IOException e) {
                      throw new java.io.UncheckedIOException(e);
                    }
                  });
      String reply = "$2000\r\n" + "v".repeat(2000) + "\r\n";
      for (int i = 0; i < commands; i++) {
        assertThat(wire.bytes(reply.length())).isEqualTo(reply);
      }
      assertThat(sender.join(WAIT_MAX)).isTrue();
      assertThat(wire.ask("PING")).isEqualTo("+PONG");
    }
  }

  @Test
  void pause_betweenBatches_holdsBackTheRest() throws Exception {
    try (WireClient wire = connect();
        WireClient other = connect()) {
      wire.send("GET big\r\n".repeat(6) + "CLIENT PAUSE 100000 WRITE\r\n");
      wire.send("GET big\r\n".repeat(6) + "SET done 1\r\nPING\r\n");
      assertBig(wire, 6);
      assertThat(wire.line()).isEqualTo("+OK");
      assertBig(wire, 6);
      assertThat(other.ask("EXISTS done")).isEqualTo(":0");
      assertThat(other.ask("CLIENT UNPAUSE")).isEqualTo("+OK");
      assertThat(wire.line()).isEqualTo("+OK");
      assertThat(wire.line()).isEqualTo("+PONG");
      assertThat(wire.ask("EXISTS done")).isEqualTo(":1");
    }
  }

  @Test
  void quit_betweenBatches_closesAfterAllReplies() throws Exception {
    try (WireClient wire = connect();
        WireClient other = connect()) {
      wire.send("GET big\r\n".repeat(6) + "QUIT\r\nSET done 1\r\n");
      assertBig(wire, 6);
      assertThat(wire.line()).isEqualTo("+OK");
      assertThat(wire.isClosed()).isTrue();
      assertThat(other.ask("EXISTS done")).isEqualTo(":0");
    }
  }

  @Test
  void commandsOfADisconnectedClient_stillRun() throws Exception {
    try (WireClient other = connect()) {
      try (WireClient wire = connect()) {
        wire.send("DEBUG SLEEP 0.02\r\n".repeat(10) + "SET done 1\r\n");
      }
      await().atMost(WAIT_MAX).until(() -> other.ask("EXISTS done").equals(":1"));
    }
  }

  @Test
  void clientThatEndsItsOutput_getsAllReplies() throws Exception {
    try (WireClient wire = connect()) {
      wire.send("DEBUG SLEEP 0.005\r\n".repeat(5) + "ECHO end\r\n").endOutput();
      for (int i = 0; i < 5; i++) {
        assertThat(wire.line()).isEqualTo("+OK");
      }
      assertThat(wire.line()).isEqualTo("$3");
      assertThat(wire.line()).isEqualTo("end");
      assertThat(wire.isClosed()).isTrue();
    }
  }

  @Test
  void remainingCommandsOfAKilledClient_doNotRun() throws Exception {
    try (WireClient wire = connect();
        WireClient other = connect()) {
      assertThat(wire.ask("CLIENT ID")).startsWith(":");
      wire.send("DEBUG SLEEP 0.02\r\n".repeat(200) + "SET done 1\r\n");
      assertThat(other.ask("CLIENT KILL TYPE normal SKIPME yes")).isEqualTo(":1");
      assertThat(wire.isClosed()).isTrue();
      assertThat(other.ask("EXISTS done")).isEqualTo(":0");
    }
  }

  @Test
  void unpause_repliesAfterThePostponedCommandsOfOtherThreads() throws Exception {
    Config config = Config.builder().port(0).bind("127.0.0.1").set("io-threads", "2").build();
    try (Hydrion threaded = Hydrion.start(config);
        WireClient admin = new WireClient(threaded.port());
        WireClient writer = new WireClient(threaded.port());
        Jedis observer = new Jedis("127.0.0.1", threaded.port(), 60_000)) {
      for (int i = 1; i <= 20; i++) {
        assertThat(admin.ask("CLIENT PAUSE 100000 WRITE")).isEqualTo("+OK");
        writer.send("RPUSH list x\r\n");
        await()
            .atMost(Duration.ofMinutes(1))
            .pollInterval(Duration.ofMillis(1))
            .until(() -> observer.info("clients").contains("blocked_clients:1"));
        admin.send("CLIENT UNPAUSE\r\nLLEN list\r\n");
        assertThat(admin.line()).isEqualTo("+OK");
        assertThat(admin.line()).isEqualTo(":" + i);
        assertThat(writer.line()).isEqualTo(":" + i);
      }
    }
  }
}
