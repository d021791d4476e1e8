package io.hydrion.cluster;

import static io.hydrion.cluster.TwoNodes.call;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.TestServers;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.testing.CommandSamples;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestGroup;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.Jedis;

/** Tests that a primary shows no data while an in-sync replica lacks one of its writes. */
@Integration
@Timeout(120)
class UnconfirmedReadsTest {
  /** The commands outside the connection and Sentinel groups that never wait, apart from HELP. */
  private static final String NOT_HELD =
      """
      acl|cat acl|genpass acl|whoami codec.decode codec.encode command|count command|docs
      command|getkeys command|getkeysandflags command|info command|list discard exec function|kill
      function|stats himport|discard himport|discardall himport|prepare
      info info.history info.warnings lastsave memory|doctor memory|malloc-stats
      memory|purge memory|stats multi role script|debug script|exists script|flush script|kill
      script|load script|show store.info store.list time unwatch
      """;

  @TempDir Path directory;
  private TestGroup group;

  @BeforeEach
  void start() throws IOException {
    group = new TestGroup(directory);
    run("FT.CREATE index SCHEMA t TEXT");
    run("EVENT.APPEND events old");
    group.second.client().call("CLIENT", "PAUSE", "600000", "WRITE");
    run("CONFIG SET min-replicas-sync-timeout 1");
    assertThat(run("HSET key t word")).startsWith("-UNCONFIRMED");
  }

  @AfterEach
  void stop() {
    group.close();
  }

  private String run(String command) {
    return run(List.of(command.split(" ")));
  }

  private String run(List<String> words) {
    try (HydrionClient client = group.first.newClient()) {
      return String.valueOf(CommandTest.run(client, words.toArray(String[]::new)));
    }
  }

  @Test
  void everyCommandOnData_waits() {
    Set<String> answered = new TreeSet<>();
    for (CommandSpec command :
        CommandSamples.commands(TestServers.engine(group.first).context().commands())) {
      if (!Set.of("connection", "sentinel", "pubsub").contains(command.group())
          && !command.has(CommandFlags.PUBSUB)
          && !command.name().equals("help")) {
        List<String> words =
            new ArrayList<>(CommandSamples.calls(command, any -> true).getFirst().words());
        while (words.size() < Math.abs(command.arity())) {
          words.add("a");
        }
        if (!run(words).startsWith("-UNCONFIRMED")) {
          answered.add(command.fullName());
        }
      }
    }
    assertThat(answered).containsExactlyInAnyOrder(NOT_HELD.strip().split("\\s+"));
  }

  @Test
  void dataIsHeld_butNotTheServersStatus_onEveryPort() throws Exception {
    for (int port : List.of(group.first.port(), group.proxyPort)) {
      try (Jedis client = new Jedis("127.0.0.1", port, 60_000)) {
        for (String read :
            List.of("KEYS *", "SCAN 0", "DBSIZE", "FT.SEARCH index word", "BLPOP none 0.001")) {
          assertThat(call(client, read)).as(read).startsWith("UNCONFIRMED");
        }
        for (String status :
            List.of("PING", "INFO", "ROLE", "CLUSTER INFO", "CONFIG GET port", "SPUBLISH a b")) {
          assertThat(call(client, status)).as(status).doesNotStartWith("UNCONFIRMED");
        }
        assertThat(transact(client, "DBSIZE", "PING")).startsWith("UNCONFIRMED");
        assertThat(transact(client, "PING", "ROLE")).startsWith("[PONG, [master");
        call(client, "WATCH key");
        run("HSET key t " + port);
        assertThat(transact(client, "PING")).startsWith("UNCONFIRMED");
        call(client, "CLIENT ACKS ASYNC");
        assertThat(call(client, "DBSIZE")).isEqualTo("1");
      }
    }
    assertThatThrownBy(() -> group.first.store().size()).hasMessageContaining("UNCONFIRMED");

    assertThat(run("EVENT.APPEND events new")).startsWith("-UNCONFIRMED");
    try (HttpClient http = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build()) {
      for (Hydrion node : List.of(group.first, group.witness)) {
        for (String line :
            List.of(
                "POST / [\"DBSIZE\"]",
                "GET /all",
                "GET /streams/events",
                "GET /streams/none",
                "GET /streams/events/retention",
                "GET /streams/events/snapshot",
                "GET /subscribe/all",
                "POST /streams/events {\"expectedVersion\":1}")) {
          assertThat(send(http, node, line)).as(line).contains("UNCONFIRMED");
        }
      }
      assertThat(send(http, group.first, "GET /ready")).startsWith("200");
      assertThat(send(http, group.first, "GET /metrics")).startsWith("200");
    }

    run("CONFIG SET min-replicas-sync-timeout 60000");
    group.second.client().call("CLIENT", "UNPAUSE");
    assertThat(run("KEYS *")).isEqualTo("[key]");
    assertThat(run("EVENT.READ events")).contains("old", "new");
  }

  /** A replica's own log may have events that the group has lost, as after a demotion. */
  @Test
  void subscriptionOnAReplica_getsOnlyWhatThePrimaryShows() throws Exception {
    try (HttpClient http = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build()) {
      for (String path : List.of("/subscribe/streams/events", "/subscribe/all")) {
        URI uri = URI.create("http://127.0.0.1:" + group.second.httpPort() + path);
        try (Stream<String> lines =
            http.send(HttpRequest.newBuilder(uri).build(), BodyHandlers.ofLines()).body()) {
          assertThat(lines.filter(line -> line.contains("{")).findFirst().orElseThrow())
              .as(path)
              .contains("UNCONFIRMED");
        }
      }
    }
  }

  private static String transact(Jedis client, String... commands) {
    call(client, "MULTI");
    List.of(commands).forEach(command -> call(client, command));
    return call(client, "EXEC");
  }

  private static String send(HttpClient http, Hydrion node, String line) throws Exception {
    String[] parts = line.split(" ", 3);
    var response =
        http.send(
            HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + node.httpPort() + parts[1]))
                .method(parts[0], BodyPublishers.ofString(parts.length > 2 ? parts[2] : ""))
                .build(),
            BodyHandlers.ofString());
    return response.statusCode() + " " + response.body();
  }
}
