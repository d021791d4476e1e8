package io.hydrion.server.resp;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.config.Config;
import io.hydrion.execution.ServerContext;
import io.hydrion.protocol.RespWriter;
import io.hydrion.testing.FullDisk;
import io.hydrion.testing.TestSeed;
import io.hydrion.testing.WireClient;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntFunction;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests clients whose requests share one event loop cycle, and so its batch and its buffers. */
class BatchedClientsTest {
  private final FullDisk disk = new FullDisk();
  private final List<WireClient> clients = new ArrayList<>();
  @TempDir private Path directory;
  private Hydrion server;

  private void start(int count, String... lines) throws IOException {
    Config.Builder config = Config.builder().port(0).bind("127.0.0.1").dir(directory);
    List.of(lines).forEach(config.line("io-threads 1")::line);
    server = TestServers.start(config.build(), disk);
    for (int i = 0; i < count; i++) {
      clients.add(new WireClient(server.port()));
      assertThat(clients.getLast().ask("PING")).isEqualTo("+PONG");
    }
  }

  @AfterEach
  void stop() throws IOException {
    disk.setFreeSpace(Long.MAX_VALUE);
    for (WireClient client : clients) {
      client.close();
    }
    server.close();
  }

  private ServerContext context() {
    return TestServers.backend(server).context();
  }

  private static String command(String... arguments) {
    return Bytes.string(RespWriter.command(arguments));
  }

  private static String bulk(String value) {
    return "$" + value.length() + "\r\n" + value + "\r\n";
  }

  /** Blocks the event loop until the result is completed. */
  private CompletableFuture<Void> blockLoop() {
    CompletableFuture<Void> blocked = new CompletableFuture<>();
    CompletableFuture<Void> released = new CompletableFuture<>();
    context()
        .sessions()
        .all()
        .iterator()
        .next()
        .output()
        .execute(
            () -> {
              blocked.complete(null);
              released.join();
            });
    blocked.join();
    return released;
  }

  private void sendInOneCycle(IntFunction<String> request) throws IOException {
    CompletableFuture<Void> released = blockLoop();
    try {
      for (int i = 0; i < clients.size(); i++) {
        clients.get(i).send(request.apply(i));
      }
    } finally {
      released.complete(null);
    }
  }

  private void assertReplies(IntFunction<String> reply) throws IOException {
    for (int i = 0; i < clients.size(); i++) {
      assertThat(clients.get(i).bytes(reply.apply(i).length())).isEqualTo(reply.apply(i));
    }
  }

  @ParameterizedTest
  @CsvSource({"auto,everysec", "auto,always", "nio,everysec"})
  void requestsOfAnySizeAndSplit_getTheirOwnReplies(String transport, String fsync)
      throws IOException {
    start(70, "transport " + transport, "appendonly yes", "appendfsync " + fsync);
    SplittableRandom random = new SplittableRandom(TestSeed.get());
    sendInOneCycle(i -> command("SELECT", Integer.toString(i % 3)));
    assertReplies(i -> "+OK\r\n");
    for (int round = 0; round < 3; round++) {
      int[] repeats = random.ints(70, 0, 13).map(bits -> random.nextInt(1 << bits)).toArray();
      IntFunction<String> value = i -> ("client " + i).repeat(repeats[i]);
      IntFunction<String> set = i -> command("SET", "k" + i / 3, value.apply(i));
      int[] cuts = random.ints(70, 0, 25).toArray();
      sendInOneCycle(i -> "ECHO \"a\\x41\"\r\n".repeat(i % 2) + set.apply(i).substring(0, cuts[i]));
      assertReplies(i -> bulk("aA").repeat(i % 2));
      sendInOneCycle(i -> set.apply(i).substring(cuts[i]));
      assertReplies(i -> "+OK\r\n");
      sendInOneCycle(i -> command("GET", "k" + i / 3).repeat(1 + i % 4));
      assertReplies(i -> bulk(value.apply(i)).repeat(1 + i % 4));
    }
  }

  @Test
  void writesOfOneCycle_reachTheJournalTogether() throws IOException {
    start(20);
    AtomicInteger deliveries = new AtomicInteger();
    TestServers.journal(server).add((a, off, len, offset) -> deliveries.incrementAndGet());
    sendInOneCycle(i -> command("SET", "k" + i, "v"));
    assertReplies(i -> "+OK\r\n");
    assertThat(deliveries).hasValueBetween(1, clients.size() / 2);
  }

  @ParameterizedTest
  @ValueSource(strings = {"everysec", "always"})
  void writesThatTheLogCannotTake_areNotAcknowledged(String fsync) throws IOException {
    start(20, "appendonly yes", "appendfsync " + fsync);
    disk.setFreeSpace(0);
    sendInOneCycle(i -> command("SET", "k" + i, "v"));
    for (WireClient client : clients) {
      assertThat(client.bytes(1)).isIn("", "-");
    }
  }

  @Test
  void protocolErrors_endOnlyTheirOwnClients() throws IOException {
    start(6);
    sendInOneCycle(i -> i % 2 == 0 ? "*3\r\n$3\r\nSET\r\n$x\r\n" : command("INCR", "k" + i));
    assertReplies(i -> i % 2 == 0 ? "-ERR Protocol error: invalid bulk length\r\n" : ":1\r\n");
  }

  @Test
  void clientsThatHaveNotLoggedIn_keepTheirLimits() throws IOException {
    start(0, "requirepass secret");
    for (int i = 0; i < 4; i++) {
      clients.add(new WireClient(server.port()));
      assertThat(clients.getLast().ask("PING")).startsWith("-NOAUTH");
    }
    sendInOneCycle(i -> command("MGET a b c d e f g h i j".split(" ", -1)));
    assertReplies(i -> "-ERR Protocol error: unauthenticated multibulk length\r\n");
  }

  @Test
  void commandsThatWait_leaveTheInputOfOthersAlone() throws IOException {
    start(8);
    sendInOneCycle(i -> "SET \"k" + i + "\" " + "v".repeat(80) + "\r\n");
    assertReplies(i -> "+OK\r\n");
    assertThat(clients.get(1).ask("CLIENT PAUSE 100000 WRITE")).isEqualTo("+OK");
    sendInOneCycle(i -> i % 2 == 0 ? command("INCRBY", "n" + i, "" + i) : command("ECHO", "" + i));
    assertReplies(i -> i % 2 == 0 ? "" : bulk("" + i));
    assertThat(clients.get(1).ask("CLIENT UNPAUSE")).isEqualTo("+OK");
    assertReplies(i -> i % 2 == 0 ? ":" + i + "\r\n" : "");
  }

  @Test
  void killedClient_doesNotRunItsBatchedInput() throws IOException {
    start(4);
    sendInOneCycle(i -> command("INCR", "n") + command("CLIENT", "KILL", "TYPE", "normal"));
    StringBuilder replies = new StringBuilder();
    for (WireClient client : clients) {
      replies.append(client.bytes(8));
    }
    assertThat(replies).hasToString(":1\r\n:3\r\n");
    try (WireClient other = new WireClient(server.port())) {
      assertThat(other.ask("INCR n")).isEqualTo(":2");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"auto", "nio"})
  void endOfInput_inTheCycleOfTheRequest_stillGetsTheReply(String transport) throws IOException {
    start(4, "transport " + transport, "appendonly yes");
    CompletableFuture<Void> released = blockLoop();
    try {
      for (WireClient client : clients) {
        client.send(command("SET", "k", "v")).endOutput();
      }
    } finally {
      released.complete(null);
    }
    for (WireClient client : clients) {
      assertThat(client.bytes(100)).isEqualTo("+OK\r\n");
    }
  }

  @Test
  void repliesThatTheSocketDoesNotTake_areCountedAndKeepTheirOrder() throws IOException {
    start(2);
    WireClient slow = clients.get(0);
    WireClient other = clients.get(1);
    String value = "0123456789".repeat(3000);
    assertThat(other.send(command("SET", "k", value)).line()).isEqualTo("+OK");
    int sent = 0;
    while (sent < 2000 && context().clientMemory().total() < 200_000) {
      slow.send(command("GETRANGE", "k", Integer.toString(sent++), "-1"));
      assertThat(other.ask("PING")).isEqualTo("+PONG");
    }
    assertThat(sent).isLessThan(2000);
    for (int i = 0; i < sent; i++) {
      String reply = bulk(value.substring(i));
      assertThat(slow.bytes(reply.length())).isEqualTo(reply);
    }
    assertThat(slow.ask("PING")).isEqualTo("+PONG");
  }

  @ParameterizedTest
  @CsvSource({"PING,WATCH #", "PING,CLIENT SETNAME #", "PING,SSUBSCRIBE #", "MULTI,SET k #"})
  void singleCommandThatKeepsMemory_isCountedAtOnce(String first, String keeps) throws IOException {
    start(2);
    clients.get(0).ask(first);
    clients.get(0).ask(keeps.replace("#", "x".repeat(4000)));
    clients.get(1).ask("PING"); // the loop has finished the first client's flush
    assertThat(context().clientMemory().total()).isGreaterThanOrEqualTo(4000);
  }
}
