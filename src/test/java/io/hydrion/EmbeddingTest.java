package io.hydrion;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.assertj.core.api.Assertions.catchThrowableOfType;
import static org.assertj.core.api.InstanceOfAssertFactories.LIST;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.hydrion.config.Config;
import io.hydrion.config.ConfigException;
import io.hydrion.config.Directives;
import io.hydrion.engine.Server;
import io.hydrion.testing.Descriptors;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.ManualClock;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.FileDisk;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import redis.clients.jedis.Jedis;

/**
 * Tests that a process can embed any number of servers, and that closing them leaks no resources.
 */
class EmbeddingTest {
  private static Set<String> threads() {
    return Thread.getAllStackTraces().keySet().stream()
        .map(thread -> thread.getName() + " " + thread.threadId())
        .filter(
            name ->
                name.startsWith("hydrion")
                    || name.startsWith("vert.x")
                    || name.startsWith("prober"))
        .collect(Collectors.toCollection(TreeSet::new));
  }

  private static Config config() {
    Config.Builder config = Config.builder().port(0).bind("127.0.0.1").set("io-threads", "2");
    return config.set("enable-debug-command", "yes").build();
  }

  @Test
  @Integration
  void closedServer_leavesNoThreadOrDescriptor_andOnlyItsSnapshot(@TempDir Path directory)
      throws Exception {
    assumeTrue(Descriptors.areKnown(), "no /proc");
    try (Hydrion first = Hydrion.start(config());
        Jedis jedis = new Jedis("localhost", first.port())) {
      jedis.ping(); // makes the JVM open the file descriptors that it never closes
    }
    Set<String> threadsBefore = threads();
    List<String> descriptorsBefore = Descriptors.open();
    Config config =
        Config.builder()
            .port(0)
            .httpPort(0)
            .bind("127.0.0.1")
            .dir(directory)
            .unixsocket(directory.resolve("s.sock"))
            .build();
    for (int i = 0; i < 5; i++) {
      try (Hydrion server = Hydrion.start(config);
          Jedis jedis = new Jedis("localhost", server.port())) {
        jedis.set("k", "v");
        assertThat(server.client().get("k")).isEqualTo("v");
        assertThat(server.store().get(Bytes.of("k"))).isEqualTo(Bytes.of("v"));
        jedis.eval("while false do end");
        jedis.eval("repeat until redis.call('get', 'k')");
        assertThat(server.httpPort()).isPositive();
        assertThat(threads()).hasSizeGreaterThan(threadsBefore.size());
      }
    }
    await().atMost(Duration.ofSeconds(5)).until(() -> threadsBefore.containsAll(threads()));
    await()
        .atMost(Duration.ofSeconds(10))
        .untilAsserted(() -> assertThat(descriptorsBefore).containsAll(Descriptors.open()));
    assertThat(directory.toFile().list()).containsOnly("dump.rdb", "hydrion.lock");
  }

  @Test
  void serversWithoutDir_shareNoFiles_andLeaveNone(@TempDir Path base) throws Exception {
    Files.writeString(base.resolve("users.acl"), "user alice on nopass\n");
    Path file =
        Files.writeString(
            base.resolve("hydrion.conf"), "aclfile users.acl\nappendonly yes\nsave 3600 1\n");
    Config config =
        Config.builder().baseDirectory(base).file(file).port(0).bind("127.0.0.1").build();
    List<Path> directories = new ArrayList<>();
    try (Hydrion first = Hydrion.start(config);
        Hydrion second = Hydrion.start(config)) {
      for (Hydrion server : List.of(first, second)) {
        HydrionClient client = server.client();
        assertThat(KeptServers.run(client, "ACL", "USERS")).contains("alice");
        assertThat(client.call("INCR", "n")).isEqualTo(1L);
        client.call("EVENT.APPEND", "s", "x", "NX");
        client.call("STORE.CREATE", "pages", "MAXMEMORY", "64mb", "ENGINE", "disk");
        client.call("SAVE");
        client.call("CONFIG", "REWRITE");
        directories.add(TestServers.settings(server).get(Directives.DIR));
        assertThat(directories.getLast().resolve("dump.rdb")).exists();
      }
    }
    assertThat(directories).doesNotHaveDuplicates().noneMatch(Files::exists);
    assertThat(base.toFile().list()).containsExactlyInAnyOrder("users.acl", "hydrion.conf");
    assertThat(Files.readAllLines(file)).noneMatch(line -> line.startsWith("dir "));
  }

  @Test
  void manyServers_inOneProcess_knowNothingOfEachOther() {
    List<Hydrion> servers = new ArrayList<>();
    try {
      for (int i = 0; i < 10; i++) {
        servers.add(Hydrion.start(config()));
        servers.get(i).client().set("me", "server " + i);
      }
      assertThat(servers.stream().map(Hydrion::port).distinct()).hasSize(10);
      for (int i = 0; i < 10; i++) {
        try (Jedis jedis = new Jedis("localhost", servers.get(i).port())) {
          assertThat(jedis.get("me")).isEqualTo("server " + i);
          assertThat(jedis.dbSize()).isEqualTo(1);
        }
      }
      servers.getFirst().close();
      assertThat(servers.getLast().client().get("me")).isEqualTo("server 9");
    } finally {
      servers.forEach(Hydrion::close);
    }
  }

  @Test
  @Integration
  void callersClock_isTheServersTime() {
    ManualClock clock = new ManualClock();
    try (Hydrion server = Hydrion.start(config(), clock)) {
      byte[] key = Bytes.of("k");
      server.store().set(key, Bytes.of("v"), 1000);
      server.client().call("SET", "other", "v", "PX", "1500");
      clock.advanceMillis(999);
      assertThat(server.store().exists(key)).isTrue();
      clock.advanceMillis(1);
      assertThat(server.store().exists(key)).isFalse();
      assertThat(server.client().call("GET", "k")).isNull();
      assertThat(server.client().call("PTTL", "other")).isEqualTo(500L);
      clock.advanceMillis(500);
      await().atMost(Duration.ofSeconds(10)).until(() -> server.store().size() == 0);
    }
  }

  @Test
  void store_andClients_seeTheSameKeys() {
    try (Hydrion server = Hydrion.start(config())) {
      byte[] key = Bytes.of("k");
      server.store().set(key, Bytes.of("value"));
      assertThat(server.client().get("k")).isEqualTo("value");
      byte[] room = new byte[3];
      assertThat(server.store().get(key, room)).isEqualTo(5);
      assertThat(room).isEqualTo(Bytes.of("val"));
      assertThat(server.store().delete(key)).isTrue();
      assertThat(server.store().delete(key)).isFalse();
      assertThat(server.store().get(key)).isNull();
      assertThat(server.store().get(key, room)).isEqualTo(-1);
      assertThatThrownBy(() -> server.store().set(key, key, 0))
          .isInstanceOf(IllegalArgumentException.class);
    }
  }

  @Test
  void change_throughTheStore_failsATransactionThatWatches() {
    try (Hydrion server = Hydrion.start(config());
        HydrionClient client = server.newClient()) {
      client.call("WATCH", "k");
      server.store().set(Bytes.of("k"), Bytes.of("v"));
      client.call("MULTI");
      client.call("GET", "k");
      assertThat(client.call("EXEC")).isNull();
    }
  }

  @Test
  void expiryAndMiss_seenThroughTheStore_arePublished() throws Exception {
    ManualClock clock = new ManualClock();
    try (Hydrion server = Hydrion.start(config(), clock);
        HydrionClient subscriber = server.newClient()) {
      server.client().call("CONFIG", "SET", "notify-keyspace-events", "Egxm");
      server.client().call("DEBUG", "SET-ACTIVE-EXPIRE", "0");
      subscriber.call("PSUBSCRIBE", "*");
      server.store().set(Bytes.of("k"), Bytes.of("v"), 1000);
      clock.advanceMillis(1000);
      assertThat(server.store().exists(Bytes.of("k"))).isFalse();
      assertThat(server.store().get(Bytes.of("other"))).isNull();
      List<String> seen = new ArrayList<>();
      for (int i = 0; i < 4; i++) {
        List<?> message = (List<?>) subscriber.message(10_000);
        seen.add(Bytes.string((byte[]) message.getLast()));
      }
      assertThat(seen).containsExactly("k", "k", "k", "other");
    }
  }

  @ParameterizedTest
  @CsvSource({
    "rename none b, KeyNotFound, RENAME, none",
    "xinfo stream none, KeyNotFound, XINFO STREAM, none",
    "LPUSH text x, WrongType, LPUSH, text",
    "LMPOP 1 text LEFT, WrongType, LMPOP, text",
    "NOSUCH a, InvalidCommand, NOSUCH,",
    "CONFIG NOSUCH, InvalidCommand, CONFIG,",
    "GET, InvalidCommand, GET,",
    "SET a b c, InvalidCommand, SET, a",
    "INCR text, CommandException, INCR, text",
    "AUTH user secret, CommandException, AUTH,"
  })
  void errorReply_isATypedException_thatNamesTheOperationAndTheKey(
      String command, String type, String operation, @Nullable String key) {
    try (Hydrion server = Hydrion.start(config())) {
      server.client().set("text", "x");
      CommandException error =
          catchThrowableOfType(
              CommandException.class, () -> server.client().call(command.split(" ")));
      assertThat(error.getClass().getSimpleName()).isEqualTo(type);
      assertThat(error.operation()).isEqualTo(operation);
      assertThat(error.key()).isEqualTo(key == null ? null : Bytes.of(key));
      assertThat(error)
          .hasMessage(error.reply() + " [" + operation + (key == null ? "" : " " + key) + "]");
    }
  }

  @Test
  void errorReply_beginsTheMessage() {
    try (Hydrion server = Hydrion.start(config())) {
      assertThatThrownBy(() -> server.client().call("NOSUCH"))
          .hasMessageStartingWith("ERR unknown command 'NOSUCH'");
    }
  }

  @Test
  void store_throwsWhatAClientGets() {
    try (Hydrion server = Hydrion.start(config())) {
      byte[] key = Bytes.of("k");
      server.client().call("LPUSH", "k", "x");
      assertThatThrownBy(() -> server.store().get(key))
          .isInstanceOf(CommandException.WrongType.class)
          .hasMessageEndingWith("[GET k]");
      assertThatThrownBy(() -> server.store().get(key, new byte[1]))
          .isInstanceOf(CommandException.WrongType.class);
      server.client().call("CONFIG", "SET", "maxmemory", "1");
      assertThatThrownBy(() -> server.store().set(key, key))
          .isInstanceOf(CommandException.StorageFull.class)
          .hasMessage(catchThrowable(() -> server.client().set("k", "k")).getMessage());
      server.client().call("REPLICAOF", "127.0.0.1", "1");
      assertThatThrownBy(() -> server.store().delete(key))
          .isInstanceOf(CommandException.class)
          .hasMessageMatching("READONLY .*\\[DEL k]");
    }
  }

  @Test
  void inProcessSubscriber_getsMessages() throws Exception {
    try (Hydrion server = Hydrion.start(config());
        HydrionClient subscriber = server.newClient()) {
      subscriber.call("SUBSCRIBE", "news");
      assertThat(server.client().call("PUBLISH", "news", "hello")).isEqualTo(1L);
      assertThat(subscriber.message(10_000))
          .asInstanceOf(LIST)
          .containsExactly(Bytes.of("message"), Bytes.of("news"), Bytes.of("hello"));
    }
  }

  @Test
  void close_twice_andUseAfterwards() {
    Hydrion server = Hydrion.start(config());
    HydrionClient client = server.client();
    server.close();
    server.close();
    assertThatThrownBy(() -> client.call("PING")).isInstanceOf(IllegalStateException.class);
    assertThatThrownBy(() -> server.client().get("k")).isInstanceOf(IllegalStateException.class);
  }

  @Test
  void failedStart_leavesNothing() {
    Set<String> before = threads();
    try (Hydrion server = Hydrion.start(config())) {
      int port = server.port();
      assertThatThrownBy(() -> Hydrion.start(Config.builder().port(port).bind("127.0.0.1").build()))
          .isInstanceOf(UncheckedIOException.class)
          .hasMessageContaining("Failed listening on port " + port);
      assertThatThrownBy(
              () ->
                  Hydrion.start(
                      Config.builder().port(0).set("rename-command", "NOSUCH", "X").build()))
          .isInstanceOf(ConfigException.class);
    }
    await().atMost(Duration.ofSeconds(10)).until(() -> before.containsAll(threads()));
  }

  @Test
  void replies_doNotDependOnTheApplicationsLocale() {
    Locale before = Locale.getDefault();
    Locale.setDefault(Locale.of("ar", "EG"));
    try (Hydrion server = Hydrion.start()) {
      HydrionClient client = server.client();
      client.call(
          "FT.CREATE i SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2".split(" "));
      Object plan =
          client.call(
              "FT.EXPLAIN", "i", "*=>[KNN 3 @v $q]", "PARAMS", "2", "q", "aaaa", "DIALECT", "2");
      assertThat(Bytes.string((byte[]) plan)).contains("K=3");
    } finally {
      Locale.setDefault(before);
    }
  }

  @Test
  void store_refusesATimeToLiveThatOverflows_andKeepsTheKey() {
    try (Hydrion server = Hydrion.start()) {
      server.client().set("k", "old");
      assertThatThrownBy(() -> server.store().set(Bytes.of("k"), Bytes.of("new"), Long.MAX_VALUE))
          .isInstanceOf(CommandException.class)
          .hasMessageStartingWith("ERR invalid expire time");
      assertThat(server.client().get("k")).isEqualTo("old");
    }
  }

  @ParameterizedTest
  @CsvSource({"close", "requestStop", "SHUTDOWN"})
  void stoppedServer_neitherAcceptsWritesNorLetsThemWait(String how) {
    try (Hydrion server = Hydrion.start()) {
      switch (how) {
        case "close" -> server.close();
        case "requestStop" -> server.requestStop(Set.of());
        default -> {
          var unused = catchThrowable(() -> server.client().call(how)); // SHUTDOWN sends no reply
        }
      }
      List<Runnable> writes =
          List.of(
              () -> server.store().set(Bytes.of("k"), Bytes.of("v")),
              () -> server.store().delete(Bytes.of("k")),
              () -> server.newClient().set("k", "v"));
      for (Runnable write : writes) {
        assertThat(CompletableFuture.runAsync(write, Thread::startVirtualThread))
            .failsWithin(Duration.ofSeconds(20))
            .withThrowableOfType(ExecutionException.class)
            .withCauseInstanceOf(IllegalStateException.class);
      }
    }
  }

  @Test
  void close_onAnInterruptedThread_savesTheKeys(@TempDir Path directory) {
    Config config = Config.builder().port(0).dir(directory).set("save", "3600 1").build();
    try (Hydrion server = Hydrion.start(config)) {
      server.client().set("k", "v");
      Thread.currentThread().interrupt();
    }
    assertThat(Thread.interrupted()).isTrue();
    try (Hydrion server = Hydrion.start(config)) {
      assertThat(server.client().get("k")).isEqualTo("v");
    }
  }

  @Test
  void close_thatIsInterruptedWhileItSaves_savesTheKeys(@TempDir Path directory) {
    Config config = Config.builder().port(0).dir(directory).set("save", "3600 1").build();
    Thread closer = Thread.currentThread();
    FileDisk disk =
        new FileDisk() {
          @Override
          public Output create(Path file) throws IOException {
            if (file.toString().endsWith(".rdb")) {
              closer.interrupt();
            }
            return super.create(file);
          }
        };
    try (Hydrion server =
        new Hydrion(Server.start(config, Clock.system(), Server.randomGenerator(), disk, null))) {
      server.client().set("k", "v");
    }
    assertThat(Thread.interrupted()).isTrue();
    try (Hydrion server = Hydrion.start(config)) {
      assertThat(server.client().get("k")).isEqualTo("v");
    }
  }

  @Test
  @Integration
  void idleTimeout_closesSockets_butNoInProcessClient() {
    try (LocalDeployment servers = LocalDeployment.builder().directives("timeout 60").start();
        HydrionClient client = servers.primary().newClient();
        Jedis jedis = new Jedis("localhost", servers.primary().port())) {
      client.set("k", "v");
      jedis.clientSetname("socket");
      servers.advanceClock(Duration.ofHours(1));
      await()
          .until(
              () ->
                  !Bytes.string((byte[]) servers.primary().client().call("CLIENT", "LIST"))
                      .contains("name=socket"));
      assertThat(client.get("k")).isEqualTo("v");
    }
  }

  @Test
  void sharedClient_andTheStoreOfANode_workAgainAfterTheyWereKilled() {
    try (LocalDeployment servers = LocalDeployment.builder().shards(1).start();
        HydrionClient killer = servers.primary().newClient()) {
      Hydrion node = servers.primary();
      node.store().set(Bytes.of("k"), Bytes.of("v"));
      node.client().call("PING");

      killer.call("CLIENT", "KILL", "TYPE", "normal");

      assertThat(node.store().get(Bytes.of("k"))).asString().isEqualTo("v");
      assertThat(node.client().get("k")).isEqualTo("v");
      node.client().close();
      assertThat(node.client().get("k")).isEqualTo("v");
    }
  }

  @Test
  void dir_cannotBeChangedAwayFromEvents(@TempDir Path first, @TempDir Path second) {
    Config config =
        Config.builder().port(0).dir(first).set("enable-protected-configs", "yes").build();
    for (boolean isFirstStart : List.of(true, false)) {
      try (Hydrion server = Hydrion.start(config)) {
        if (isFirstStart) {
          server.client().call("EVENT.APPEND", "s", "data");
        }
        assertThatThrownBy(() -> server.client().call("CONFIG", "SET", "dir", second.toString()))
            .hasMessageContaining("the events are in the current directory");
      }
    }
  }
}
