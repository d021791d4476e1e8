package io.hydrion.replication;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.execution.session.PendingReplies;
import io.hydrion.protocol.Replies;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.LogLines;
import io.hydrion.testing.RawSocket;
import io.hydrion.testing.TestPorts;
import io.hydrion.testing.WireClient;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that with min-replicas-sync, a write is acknowledged only after replicas have received it.
 */
class ConfirmedRepliesTest {
  private static final int WAIT_MILLIS = 20_000;
  private static final Duration AWAIT_TIMEOUT = Duration.ofMillis(WAIT_MILLIS);
  private static final String ERROR = "-" + PendingReplies.ERROR + "\r\n";

  @TempDir Path directory;

  private Hydrion server;

  @AfterEach
  void stop() {
    server.close();
  }

  private void start(String... settings) {
    server = Hydrion.start(KeptServers.config(directory, settings));
  }

  private static String field(RawSocket client, String name) throws IOException {
    String all = client.call("INFO", "replication");
    int at = all.indexOf("\r\n" + name + ":") + name.length() + 3;
    return all.substring(at, all.indexOf('\r', at));
  }

  @Test
  void writes_waitForReplica_readsDoNot() throws IOException {
    start("min-replicas-sync", "1");
    try (FakeReplica replica = FakeReplica.connected(server.port());
        RawSocket client = new RawSocket(server.port());
        RawSocket blocked = new RawSocket(server.port());
        RawSocket other = new RawSocket(server.port())) {
      client.send("SET", "a", "1");
      client.send("MULTI");
      client.send("INCR", "a");
      client.send("EXEC");
      client.send("EVAL", "return redis.call('INCR', KEYS[1])", "1", "a");
      client.send("GET", "a");
      await().atMost(AWAIT_TIMEOUT).until(() -> other.call("GET", "a").equals("$1\r\n3\r\n"));
      blocked.send("BLPOP", "list", "0");
      await().atMost(AWAIT_TIMEOUT).until(() -> other.call("CLIENT", "LIST").contains("cmd=blpop"));
      client.send("RPUSH", "list", "b");
      await().atMost(AWAIT_TIMEOUT).until(() -> !other.call("CLIENT", "LIST").contains("flags=b"));
      assertThat(client.reply(0)).isNull();
      assertThat(blocked.reply(0)).isNull();

      replica.acknowledge(field(other, "master_repl_offset"));
      assertThat(client.reply(WAIT_MILLIS)).isEqualTo("+OK\r\n");
      assertThat(client.reply(WAIT_MILLIS)).isEqualTo("+OK\r\n");
      assertThat(client.reply(WAIT_MILLIS)).isEqualTo("+QUEUED\r\n");
      assertThat(client.reply(WAIT_MILLIS)).isEqualTo("*1\r\n:2\r\n");
      assertThat(client.reply(WAIT_MILLIS)).isEqualTo(":3\r\n");
      assertThat(client.reply(WAIT_MILLIS)).isEqualTo("$1\r\n3\r\n");
      assertThat(client.reply(WAIT_MILLIS)).isEqualTo(":1\r\n");
      assertThat(blocked.reply(WAIT_MILLIS)).isEqualTo("*2\r\n$4\r\nlist\r\n$1\r\nb\r\n");
    }
  }

  @Test
  void writesThatNobodyConfirms_areErrors_readsAreNot() throws IOException {
    start("min-replicas-sync", "1", "min-replicas-sync-timeout", "1");
    try (RawSocket client = new RawSocket(server.port())) {
      client.send("SET", "a", "1");
      client.send("GET", "a");
      client.send("INCR", "a");
      client.send("INCR", "a");
      client.send("GET", "a");
      assertThat(client.reply(WAIT_MILLIS)).isEqualTo(ERROR);
      assertThat(client.reply(WAIT_MILLIS)).isEqualTo("$1\r\n1\r\n");
      assertThat(client.reply(WAIT_MILLIS)).isEqualTo(ERROR);
      assertThat(client.reply(WAIT_MILLIS)).isEqualTo(ERROR);
      assertThat(client.reply(WAIT_MILLIS)).isEqualTo("$1\r\n3\r\n");

      client.send("INCR", "a");
      client.send("QUIT");
      assertThat(client.rest()).isEqualTo(ERROR + "+OK\r\n");
    }
  }

  /** A retry changes nothing, but its reply tells the client that the write is safe. */
  @Test
  void retryOfAnUnconfirmedWrite_waitsToo() throws IOException {
    start("min-replicas-sync", "1", "min-replicas-sync-timeout", "1");
    try (RawSocket client = new RawSocket(server.port())) {
      for (String write :
          List.of(
              "SADD s a",
              "ZADD z 1 a",
              "SET k a NX",
              "HSETNX h f a",
              "DEL k",
              "EVAL return(redis.call('SADD','s','b')) 0",
              "EVAL return(redis.call('EXISTS','once')==1)or(redis.call('INCR','once')) 0",
              "FLUSHDB")) {
        assertThat(client.call(write.split(" "))).as(write).isEqualTo(ERROR);
        assertThat(client.call(write.split(" "))).as(write + " again").isEqualTo(ERROR);
      }
      client.call("MULTI");
      client.call("DEL", "k");
      assertThat(client.call("EXEC")).isEqualTo(ERROR);
      assertThatThrownBy(() -> server.store().delete(new byte[] {'k'}))
          .hasMessageContaining("UNCONFIRMED");

      assertThat(client.call("SET", "k", "a", "NONSENSE")).startsWith("-ERR syntax");
      assertThat(client.call("EVAL_RO", "return redis.call('EXISTS', 'k')", "0"))
          .isEqualTo(":0\r\n");
      assertThat(client.call("EVAL", "#!lua flags=no-writes\nreturn 1", "0")).isEqualTo(":1\r\n");
      assertThat(client.call("PUBLISH", "channel", "text")).isEqualTo(":0\r\n");
    }
  }

  /** A long reply leaves its buffer in parts, before it is known to need a confirmation. */
  @Integration
  @ParameterizedTest
  @ValueSource(ints = {1, 40, 50_000})
  void longReplyThatNobodyConfirms_isNeverDelivered(int elements) throws Exception {
    start("http-port", "" + TestPorts.free(), "min-replicas-sync-timeout", "1");
    List<String> push = new ArrayList<>(List.of("RPUSH", "list"));
    push.addAll(Collections.nCopies(elements, "x".repeat(1_000_000 / elements)));
    KeptServers.run(server.client(), push.toArray(String[]::new));
    for (int i = 0; i < 4; i++) {
      KeptServers.run(server.client(), "COPY", "list", "list" + i);
    }
    set("min-replicas-sync", "1");

    String error = "{\"error\":\"" + PendingReplies.ERROR + "\"}";
    String pop = "[\"LPOP\",\"list%s\",\"50000\"]";
    assertThat(post("/", pop.formatted(0))).isEqualTo(error);
    String script = "[\"EVAL\",\"return redis.call('LRANGE', 'list', 0, -1)\",\"0\"]";
    assertThat(post("/pipeline", "[" + script + "," + script + "]"))
        .isEqualTo("[" + error + "," + error + "]");
    assertThat(post("/multi-exec", "[" + pop.formatted(1) + "]")).isEqualTo(error);
    assertThat(post("/pipeline", "[[\"PING\"]," + pop.formatted(2) + ",[\"PING\"]]"))
        .isEqualTo("[{\"result\":\"PONG\"}," + error + ",{\"result\":\"PONG\"}]");
    assertThat(KeptServers.run(server.client(), "LPOP", "list3", "50000"))
        .startsWith("-UNCONFIRMED");
    try (WireClient client = new WireClient(server.port())) {
      WireClient.Ending ending = client.send("LPOP list 50000\r\nQUIT\r\n").ending(WAIT_MILLIS);
      byte[] received = Bytes.of(ending.bytes());
      assertThat(ending.closed()).isTrue();
      assertThat(ending.bytes().startsWith(ERROR) || Replies.end(received, 0, received.length) < 0)
          .as("the reply is an error, or incomplete")
          .isTrue();
    }
  }

  private String post(String path, String body) throws Exception {
    try (HttpClient http = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build()) {
      HttpRequest request =
          HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + server.httpPort() + path))
              .timeout(AWAIT_TIMEOUT)
              .POST(BodyPublishers.ofString(body))
              .build();
      return Printable.abbreviate(http.send(request, BodyHandlers.ofString()).body(), 1000);
    }
  }

  /** The offset stays 0 until the first replica connects, whatever has been written. */
  @Test
  void writesBeforeTheFirstReplica_areConfirmedOnlyByItsAcknowledgement() throws IOException {
    start("min-replicas-sync", "1", "repl-ping-replica-period", "1000");
    try (RawSocket client = new RawSocket(server.port());
        RawSocket other = new RawSocket(server.port())) {
      client.send("SET", "a", "1");
      await().atMost(AWAIT_TIMEOUT).until(() -> other.call("EXISTS", "a").equals(":1\r\n"));
      try (FakeReplica replica = FakeReplica.connected(server.port())) {
        await().atMost(AWAIT_TIMEOUT).until(() -> field(other, "slave0").contains("online"));
        assertThat(other.call("WAIT", "0", "0")).isEqualTo(":0\r\n");
        assertThat(client.reply(0)).isNull();

        replica.acknowledge("0");
        assertThat(client.reply(WAIT_MILLIS)).isEqualTo("+OK\r\n");
        assertThat(other.call("WAIT", "0", "0")).isEqualTo(":1\r\n");
        assertThat(other.call("WAITAOF", "0", "0", "0")).isEqualTo("*2\r\n:0\r\n:0\r\n");
      }
    }
  }

  /**
   * Far more replies await the replica than a connection may buffer, so the server pauses that
   * connection's commands.
   */
  @Test
  void manyWrites_allGetTheirReply() throws IOException {
    start("min-replicas-sync", "1");
    int count = 5000;
    try (FakeReplica replica = FakeReplica.connected(server.port());
        RawSocket client = new RawSocket(server.port());
        RawSocket other = new RawSocket(server.port())) {
      CompletableFuture<Void> writing =
          CompletableFuture.runAsync(
              () -> {
                for (int i = 0; i < count; i++) { // nearly every command arrives in a separate read
                  client.send("INCR", "a");
                }
              });
      for (int i = 1; i <= count; i++) {
        String reply = client.reply(1);
        while (reply == null) {
          replica.acknowledge(field(other, "master_repl_offset"));
          reply = client.reply(1);
        }
        assertThat(reply).isEqualTo(":" + i + "\r\n");
      }
      writing.join();
    }
  }

  @Test
  void callersInTheProcess_waitToo() throws Exception {
    start("min-replicas-sync", "1");
    byte[] key = {'k'};
    try (FakeReplica replica = FakeReplica.connected(server.port());
        RawSocket other = new RawSocket(server.port())) {
      CompletableFuture<String> command =
          CompletableFuture.supplyAsync(
              () -> KeptServers.run(server.client(), "SET", "a", "1"), Thread::startVirtualThread);
      CompletableFuture<Void> direct =
          CompletableFuture.runAsync(
              () -> server.store().set(key, key), Thread::startVirtualThread);
      await().atMost(AWAIT_TIMEOUT).until(() -> other.call("EXISTS", "a", "k").equals(":2\r\n"));
      assertThat(command).isNotDone();
      assertThat(direct).isNotDone();
      replica.acknowledge(field(other, "master_repl_offset"));
      assertThat(command.get()).isEqualTo("OK");
      assertThat(direct.get()).isNull();
    }
    set("min-replicas-sync-timeout", "1");
    assertThatThrownBy(() -> server.store().set(key, key))
        .isInstanceOf(UncheckedIOException.class)
        .hasMessageContaining("UNCONFIRMED");
    assertThat(KeptServers.run(server.client(), "SET", "a", "1")).startsWith("-UNCONFIRMED");
  }

  /**
   * During shutdown, a replica may acknowledge writes after the waiting clients' threads have
   * ended.
   */
  @Test
  void closing_whileClientsWait_isNoFailure() throws Exception {
    try (LogLines log = new LogLines("io.hydrion.execution.CommandExecutor")) {
      for (int round = 0; round < 10; round++) {
        start("io-threads", "4");
        List<RawSocket> clients = new ArrayList<>();
        try (FakeReplica replica = FakeReplica.connected(server.port())) {
          for (int i = 0; i < 8; i++) {
            RawSocket client = new RawSocket(server.port());
            clients.add(client);
            assertThat(client.call("SET", "a", "1")).isEqualTo("+OK\r\n");
            client.send("WAIT", "1", "0");
          }
          CompletableFuture<Void> closing = CompletableFuture.runAsync(server::close);
          replica.acknowledge("1000000000");
          closing.join();
        }
        for (RawSocket client : clients) {
          client.close();
        }
      }
      assertThat(log.lines()).isEmpty();
    }
  }

  private void set(String setting, String value) throws IOException {
    try (RawSocket client = new RawSocket(server.port())) {
      assertThat(client.call("CONFIG", "SET", setting, value)).isEqualTo("+OK\r\n");
    }
  }

  /**
   * Every acknowledged write must be in the replica's append log, durable enough to survive kill
   * -9.
   */
  @ParameterizedTest
  @ValueSource(strings = {"everysec", "always"})
  @Integration
  void killedReplica_hasWhatWasAcknowledged(String policy) throws IOException {
    start("min-replicas-sync", "1");
    Path own = Files.createDirectories(directory.resolve("own"));
    Path killed = directory.resolve("killed");
    String[] settings = {"appendonly", "yes", "appendfsync", policy};
    String[] asReplica = {"replicaof", "127.0.0.1 " + server.port()};
    try (Hydrion replica = Hydrion.start(KeptServers.config(own, settings, asReplica));
        RawSocket there = new RawSocket(replica.port());
        RawSocket client = new RawSocket(server.port())) {
      await().atMost(AWAIT_TIMEOUT).until(() -> field(there, "master_link_status").equals("up"));
      assertThat(client.call("SET", "a", "1")).isEqualTo("+OK\r\n");
      assertThat(client.call("WAITAOF", "0", "1", "" + WAIT_MILLIS)).endsWith(":1\r\n");
      for (int i = 0; i < 200; i++) {
        assertThat(client.call("INCR", "a")).startsWith(":");
      }
      try (Stream<Path> all = Files.walk(own)) {
        for (Path path : all.toList()) {
          Files.copy(path, killed.resolve(own.relativize(path)));
        }
      }
    }
    try (Hydrion replica = Hydrion.start(KeptServers.config(killed, settings))) {
      assertThat(KeptServers.run(replica.client(), "GET", "a")).isEqualTo("201");
    }
  }
}
