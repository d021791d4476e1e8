package io.hydrion;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.execution.state.Pause;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.TestPorts;
import io.hydrion.testing.WireClient;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.QuotedWords;
import io.hydrion.util.time.Polling;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import redis.clients.jedis.Jedis;

class DeploymentCheckpointTest {
  private static final Duration TIMEOUT = Duration.ofMinutes(1);

  private static final String FIXTURES =
      """
      SET a 1 EX 86400
      HSET doc:b title hello
      HEXPIRE doc:b 86400 FIELDS 1 title
      XGROUP CREATE jobs workers $ MKSTREAM
      XADD jobs 1-1 n 1
      XREADGROUP GROUP workers w STREAMS jobs >
      JSON.SET j $ [1]
      TS.ADD series 1 1 LABELS kind heat
      BF.ADD seen x
      VADD vectors VALUES 2 1 0 x
      TABLE.CREATE sales SCHEMA 1 price I64
      TABLE.APPLYVIEW prices "TABLE sales" prices price I64 sales price I64
      FT.CREATE docs PREFIX 1 doc: SCHEMA title TEXT
      FUNCTION LOAD "#!lua name=lib\\nredis.register_function('one', function() return 1 end)"
      SCRIPT LOAD "return 1"
      EVENT.APPEND a placed
      EVENT.APPEND b placed
      ACL SETUSER app on >secret ~* +@all
      CONFIG SET notify-keyspace-events Ex
      STORE.CREATE carts PERSIST no
      SELECT carts
      SET cart 1
      SELECT 0
      """;

  private static final String CHANGES =
      """
      SET a 2
      SET b 2
      HSET doc:c title hello
      XGROUP DESTROY jobs workers
      JSON.ARRAPPEND j $ 2
      TS.ADD other 1 1 LABELS kind heat
      BF.ADD seen y
      VADD vectors VALUES 2 0 1 y
      TABLE.INSERT sales ROWS 1 7
      TABLE.SQL 0 "DROP VIEW prices"
      TABLE.APPLYVIEW later "TABLE sales" later price I64 sales price I64
      FT.DROPINDEX docs
      FT.CREATE more SCHEMA body TEXT
      FUNCTION FLUSH
      SCRIPT FLUSH
      EVENT.APPEND a paid ID once
      EVENT.DELETE b
      ACL DELUSER app
      ACL SETUSER intruder on nopass
      STORE.DROP carts
      STORE.CREATE others
      CONFIG SET notify-keyspace-events KA maxmemory-policy allkeys-lfu requirepass other
      CLIENT PAUSE 999999
      """;

  private static final String QUERIES =
      """
      DBSIZE
      GET a
      PEXPIRETIME a
      HPEXPIRETIME doc:b FIELDS 1 title
      XPENDING jobs workers
      JSON.GET j
      TS.QUERYINDEX kind=heat
      BF.CARD seen
      VCARD vectors
      DUMP sales
      TABLE.KEYS "SELECT * FROM prices, later"
      FT._LIST
      FT.SEARCH docs hello
      FCALL one 1 a
      EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 1 a
      EVENT.READ a
      EVENT.READ b
      ACL LIST
      CONFIG GET notify-keyspace-events maxmemory-policy requirepass
      SELECT others
      SELECT carts
      GET cart
      SELECT 0
      """;

  private static LocalDeployment start(int shards, int replicas, String... directives) {
    return LocalDeployment.builder()
        .shards(shards)
        .replicas(replicas)
        .directives(directives)
        .start();
  }

  private static String[] words(String line) {
    return QuotedWords.split(line).toArray(String[]::new);
  }

  private static void run(LocalDeployment deployment, String commands) {
    commands.lines().forEach(line -> deployment.primary().client().call(words(line)));
  }

  private static List<String> state(LocalDeployment deployment) {
    return QUERIES
        .lines()
        .map(line -> line + ": " + KeptServers.run(deployment.primary().client(), words(line)))
        .toList();
  }

  @Test
  void restore_bringsBackConsumerGroups() {
    try (LocalDeployment deployment = start(0, 0)) {
      run(deployment, "EVENT.APPEND a placed\nEVENT.GROUP CREATE g");
      DeploymentCheckpoint checkpoint = deployment.checkpoint();
      run(deployment, "EVENT.READGROUP g w\nEVENT.ACK g w 0");
      deployment.restore(checkpoint);
      assertThat(KeptServers.run(deployment.primary().client(), words("EVENT.READGROUP g w")))
          .contains("placed");
      deployment.reset();
      assertThat(KeptServers.run(deployment.primary().client(), words("EVENT.READGROUP g w")))
          .contains("NOGROUP");
    }
  }

  @Test
  void restore_bringsBackEveryKindOfState() {
    restore_worksInEveryTopology(0, 0, "");
  }

  @ParameterizedTest
  @CsvSource({
    "0, 2, store declared",
    "3, 0, ''",
    "2, 1, store declared",
    "0, 1, appendonly yes",
    "0, 0, tier-every-value disk"
  })
  @Integration
  void restore_worksInEveryTopology(int shards, int replicas, String directive) {
    try (LocalDeployment deployment = start(shards, replicas, directive)) {
      List<String> empty = state(deployment);
      run(deployment, FIXTURES);
      List<String> saved = state(deployment);
      DeploymentCheckpoint checkpoint = deployment.checkpoint();
      for (int round = 0; round < 2; round++) {
        run(deployment, CHANGES);
        deployment.restore(checkpoint);
        assertThat(state(deployment)).containsExactlyElementsOf(saved);

        deployment.killPrimary("a");
        if (replicas > 0) {
          assertThat(state(deployment))
              .as("on the former replica")
              .containsExactlyElementsOf(saved);
        }
        deployment.restore(checkpoint);
        assertThat(state(deployment)).as("with a new server").containsExactlyElementsOf(saved);
      }
      deployment.reset();
      run(deployment, "SCRIPT FLUSH"); // a restore keeps the scripts that clients have loaded
      assertThat(state(deployment)).containsExactlyElementsOf(empty);
    }
  }

  private static CompletableFuture<String> block(
      Hydrion server, HydrionClient client, String command) {
    CompletableFuture<String> reply =
        CompletableFuture.supplyAsync(
            () -> KeptServers.run(client, words(command)), Thread.ofPlatform()::start);
    Polling.await("a blocked client", () -> server.engine().context().waiters().size() > 0);
    return reply;
  }

  /** Returns the next message that is not a checkpoint of a cluster's subscription. */
  private static String message(HydrionClient client) throws InterruptedException {
    String text = text(client.message(TIMEOUT.toMillis()));
    return text.contains("checkpoint") ? message(client) : text;
  }

  private static String text(Object reply) {
    return reply instanceof List<?> items
        ? items.stream().map(DeploymentCheckpointTest::text).toList().toString()
        : reply instanceof byte[] bytes ? Bytes.string(bytes) : String.valueOf(reply);
  }

  @ParameterizedTest
  @CsvSource({
    "0, 0, EVENT.SUBSCRIBE a",
    "0, 1, EVENT.SUBSCRIBEALL",
    "2, 1, EVENT.SUBSCRIBE a",
    "2, 0, EVENT.SUBSCRIBEALL CLUSTER"
  })
  @Integration
  void listeners_surviveARestore(int shards, int replicas, String subscribe) throws Exception {
    try (LocalDeployment deployment = start(shards, replicas);
        HydrionClient worker = deployment.primary().newClient();
        HydrionClient news = deployment.primary().newClient();
        HydrionClient projection = deployment.primary("a").newClient()) {
      run(deployment, "XGROUP CREATE a workers $ MKSTREAM\nEVENT.APPEND a opened");
      news.call("SUBSCRIBE", "news");
      projection.call(words(subscribe));
      assertThat(message(projection)).contains("opened");
      DeploymentCheckpoint checkpoint = deployment.checkpoint();
      for (String text : List.of("first", "second", "third")) {
        var job =
            block(
                deployment.primary("a"), worker, "XREADGROUP GROUP workers w BLOCK 0 STREAMS a >");

        deployment.restore(checkpoint);

        run(
            deployment,
            "XADD a 1-1 n #\nPUBLISH news #\nEVENT.APPEND a # VERSION 1".replace("#", text));
        assertThat(job).succeedsWithin(TIMEOUT).asString().contains(text);
        assertThat(message(news)).contains(text);
        assertThat(message(projection)).contains(text);
      }
    }
  }

  @Test
  @Integration
  void replica_staysEqualToABusyPrimary_withoutAFullSync() {
    try (LocalDeployment group = start(0, 1);
        Jedis writer = new Jedis("127.0.0.1", group.primary().port(), 60_000)) {
      Hydrion replica = group.replicas(group.primary()).getFirst();
      for (int round = 0; round < 20; round++) {
        AtomicBoolean isRestored = new AtomicBoolean();
        var writes =
            CompletableFuture.runAsync(
                () -> {
                  do {
                    writer.incr("n");
                  } while (!isRestored.get());
                });
        group.reset();
        isRestored.set(true);
        writes.join();
        group.awaitReplicas();
        try (Jedis reader = new Jedis("127.0.0.1", replica.port(), 60_000)) {
          assertThat(reader.get("n")).isEqualTo(writer.get("n"));
        }
      }
      assertThat(KeptServers.info(group.primary().client(), "sync_full")).isEqualTo("1");
    }
  }

  @Test
  @Integration
  void replicaOutsideTheDeployment_getsAFullSync() {
    try (LocalDeployment deployment = start(0, 0);
        Hydrion outside = Hydrion.start()) {
      outside.client().call("REPLICAOF", "127.0.0.1", "" + deployment.primary().port());
      run(deployment, "SET a 1");
      await().atMost(TIMEOUT).until(() -> outside.client().get("a") != null);
      deployment.reset();
      await().atMost(TIMEOUT).until(() -> outside.client().get("a") == null);
    }
  }

  @Test
  void restore_reachesTheAppendLog_andClientSideCaches() throws Exception {
    try (LocalDeployment deployment = start(0, 0, "appendonly yes", "enable-debug-command yes");
        WireClient caching = new WireClient(deployment.primary().port())) {
      run(deployment, "SET a saved");
      DeploymentCheckpoint checkpoint = deployment.checkpoint();
      run(deployment, "SET a changed");
      caching.send("HELLO 3\r\nCLIENT TRACKING ON\r\nGET a\r\n");
      while (!caching.line().equals("changed")) {
        // skips the replies
      }

      deployment.restore(checkpoint);

      assertThat(List.of(caching.line(), caching.line(), caching.line()))
          .containsExactly(">2", "$10", "invalidate");
      run(deployment, "DEBUG LOADAOF");
      assertThat(deployment.primary().client().get("a")).isEqualTo("saved");
    }
  }

  @Test
  void sharedClient_isNewAfterARestore() throws Exception {
    try (LocalDeployment deployment = start(0, 0, "requirepass a", "busy-reply-threshold 10")) {
      HydrionClient client = deployment.primary().client();
      List<Runnable> misuses =
          List.of(
              () -> run(deployment, "SUBSCRIBE a b"),
              () -> run(deployment, "HELLO 3\nCLIENT REPLY OFF"),
              () -> run(deployment, "CONFIG SET shards 1 maxmemory 1"),
              () -> block(deployment.primary(), client, "BLPOP jobs 0"),
              () -> {
                CompletableFuture.runAsync(() -> run(deployment, "EVAL 'while true do end' 0"));
                Polling.await("BUSY", deployment.primary().engine().context().flags()::isBusy);
              },
              client::close);
      for (Runnable misuse : misuses) {
        misuse.run();
        deployment.reset();
        assertThat(client.call("INCR", "a")).isEqualTo(1L);
        assertThat(client.call("PUBLISH", "a", "x")).isEqualTo(0L);
        assertThat(client.message(0)).isNull();
      }
    }
  }

  @Test
  void restore_needsNoCommand() {
    String[] removed =
        Stream.of("FLUSHALL", "CLIENT", "ROLE", "CLUSTER", "DBSIZE")
            .map(name -> "rename-command " + name + " \"\"")
            .toArray(String[]::new);
    try (LocalDeployment group = start(0, 1, removed)) {
      run(group, "SET a 1");
      group.killPrimary();
      group.recover();
      assertThat(group.primary().client().get("a")).isEqualTo("1");
      group.reset();
      assertThat(group.primary().client().get("a")).isNull();
    }
  }

  @Test
  @Integration
  void clockThatIsSetBack_doesNotProlongABlockedCommand() {
    try (LocalDeployment deployment = start(0, 0);
        HydrionClient worker = deployment.primary().newClient()) {
      var earlier = block(deployment.primary(), worker, "BLPOP a 3600");
      deployment.advanceClock(Duration.ofDays(1));
      assertThat(earlier).succeedsWithin(TIMEOUT);
      var later = block(deployment.primary(), worker, "BLPOP a 30");
      deployment.reset();
      assertThat(later).succeedsWithin(TIMEOUT);
    }
  }

  @Test
  void restore_takesBackMovedSlots() {
    try (LocalDeployment cluster = start(2, 0)) {
      Hydrion owner = cluster.primary("a");
      run(cluster, "SET a 1");
      DeploymentCheckpoint checkpoint = cluster.checkpoint();
      run(cluster, "DEL a");
      owner.client().call("CLUSTER", "SETSLOT", "15495", "NODE", cluster.primary("b").nodeId());
      assertThat(cluster.primary("a")).isNotSameAs(owner);
      run(cluster, "SET a 2");

      cluster.restore(checkpoint);

      assertThat(cluster.primary("a")).isSameAs(owner);
      assertThat(owner.client().get("a")).isEqualTo("1");
    }
  }

  @Test
  @Integration
  void checkpoint_outlivesItsDeployment_andFitsOnlyEqualOnes() {
    DeploymentCheckpoint checkpoint;
    try (LocalDeployment first = start(0, 0)) {
      run(first, "SET a 1");
      checkpoint = first.checkpoint();
      first.killPrimary();
      assertThatThrownBy(first::checkpoint).hasMessageContaining("recover()");
    }
    try (LocalDeployment equal = start(0, 0);
        LocalDeployment other = start(0, 0, "databases 1")) {
      equal.restore(checkpoint);
      assertThat(equal.primary().client().get("a")).isEqualTo("1");
      assertThatThrownBy(() -> other.restore(checkpoint))
          .isInstanceOf(IllegalArgumentException.class);
    }
  }

  @Test
  void writeThatWasPaused_doesNotOutlastARestore() throws Exception {
    try (LocalDeployment deployment = start(0, 0);
        WireClient writer = new WireClient(deployment.primary().port())) {
      Pause pause = deployment.primary().engine().context().pause();
      for (int round = 0; round < 20; round++) {
        run(deployment, "CLIENT PAUSE 600000 WRITE");
        writer.send("SET late 1\r\n");
        Polling.await("a paused client", () -> pause.postponedCount() > 0);

        deployment.reset();

        assertThat(writer.line()).isEqualTo("+OK");
        assertThat(writer.ask("EXISTS late")).isEqualTo(":0");
      }
    }
  }

  @Test
  void restore_returnsTheServerToItsPort() throws Exception {
    try (LocalDeployment deployment = start(0, 0)) {
      int port = deployment.primary().port();
      run(deployment, "CONFIG SET port " + TestPorts.free());

      deployment.reset();

      try (WireClient client = new WireClient(port)) {
        assertThat(client.ask("PING")).isEqualTo("+PONG");
      }
    }
  }
}
