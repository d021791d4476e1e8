package io.hydrion.module.event.service;

import static io.hydrion.replication.ReplicationTest.soon;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.TestServers;
import io.hydrion.replication.FakeReplica;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.RawSocket;
import io.hydrion.testing.RealRedis;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestPorts;
import io.hydrion.util.Bytes;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Replicas have the events of their primary, in the same order and at the same positions. */
class EventReplicationTest {
  @TempDir Path directory;
  private final List<AutoCloseable> servers = new ArrayList<>();

  @AfterEach
  void stop() throws Exception {
    for (AutoCloseable server : servers.reversed()) {
      server.close();
    }
  }

  private Hydrion start(String name, String... settings) throws Exception {
    Path own = Files.createDirectories(directory.resolve(name));
    Hydrion server = Hydrion.start(KeptServers.config(own, settings));
    servers.add(server);
    return server;
  }

  private static String run(Hydrion server, String... words) {
    return KeptServers.run(server.client(), words);
  }

  private static void follow(Hydrion replica, Hydrion primary) {
    assertThat(run(replica, "REPLICAOF", "127.0.0.1", "" + primary.port())).startsWith("OK");
    awaitLink(replica);
  }

  private static void awaitLink(Hydrion replica) {
    soon().until(() -> run(replica, "INFO", "replication").contains("master_link_status:up"));
  }

  private static String copies(Hydrion primary) {
    return run(primary, "INFO", "stats").replaceAll("(?s).*sync_full:(\\d+).*", "$1");
  }

  private static void append(Hydrion server, String stream, int from, int to) {
    HydrionClient client = server.client();
    for (int i = from; i < to; i++) {
      client.call("EVENT.APPEND", stream, "data " + i, "ID", "" + i, "TYPE", "t");
    }
  }

  private static String events(Hydrion server) {
    return run(server, "EVENT.READALL", "COUNT", "100000", "WITHDELETED")
        + run(server, "EVENT.READ", "a", "FROM", "3")
        + run(server, "EVENT.INFO", "a")
        + run(server, "EVENT.INFO", "gone")
        + run(server, "EVENT.SNAPSHOT", "LOAD", "a");
  }

  private static void awaitSame(Hydrion primary, Hydrion replica) {
    soon().untilAsserted(() -> assertThat(events(replica)).isEqualTo(events(primary)));
  }

  @Test
  void replica_getsAllEvents_andEachNewOne() throws Exception {
    Hydrion primary = start("primary");
    Hydrion replica = start("replica");
    Hydrion last = start("last");
    append(replica, "of its own", 0, 5); // the full sync replaces these events
    int count = TestEffort.times(200);
    append(primary, "a", 0, count);
    append(primary, "gone", 0, 10);
    run(primary, "EVENT.DELETE", "gone");
    run(primary, "EVENT.SNAPSHOT", "SAVE", "a", "7", "state");
    follow(replica, primary);
    awaitSame(primary, replica);
    follow(last, replica);
    append(primary, "a", count, count + 20);
    append(primary, "gone", 10, 12);
    run(primary, "EVENT.SNAPSHOT", "SAVE", "a", "9", "other state");
    awaitSame(primary, replica);
    awaitSame(primary, last);
    assertThat(copies(primary)).isEqualTo("1");
  }

  @Test
  @Integration
  void blockedRead_onAReplica_outlastsAFullSync() throws Exception {
    Hydrion primary = start("primary");
    Hydrion replica = start("replica");
    append(primary, "a", 0, 1);
    follow(replica, primary);
    try (RawSocket reader = new RawSocket(replica.port())) {
      reader.send("EVENT.READ", "a", "FROM", "$", "BLOCK", "0");
      soon().until(() -> run(replica, "INFO", "clients").contains("blocked_clients:1"));
      run(primary, "DEBUG", "CHANGE-REPL-ID");
      run(primary, "CLIENT", "KILL", "TYPE", "replica");
      soon().until(() -> copies(primary).equals("2"));
      awaitLink(replica);
      append(primary, "a", 1, 2);
      assertThat(reader.reply(20_000)).contains("data 1");
    }
  }

  /**
   * Sends a command while an append has been written but not yet passed to the replicas. The append
   * continues once the server waits for it, or has gone on without it.
   */
  private static void sendDuringAppend(
      Hydrion primary, RawSocket client, String command, Callable<Boolean> hasGoneOn)
      throws Exception {
    try (RawSocket writer = new RawSocket(primary.port())) {
      synchronized (TestServers.engine(primary).replication().replicatedState()) {
        writer.send("EVENT.APPEND", "a", "late");
        soon().until(() -> run(primary, "EVENT.READ", "a").contains("late"));
        client.send(command.split(" "));
        soon().until(() -> isWaitingForAppends() || hasGoneOn.call());
      }
    }
  }

  private static boolean isWaitingForAppends() {
    return Thread.getAllStackTraces().values().stream()
        .flatMap(Arrays::stream)
        .anyMatch(frame -> frame.getMethodName().equals("awaitEnd"));
  }

  private static boolean hasLink(Hydrion server) {
    return run(server, "INFO", "replication").contains("master_link_status:up");
  }

  @Test
  void failover_includesTheAppendInProgress() throws Exception {
    Hydrion primary = start("primary");
    Hydrion replica = start("replica");
    follow(replica, primary);
    append(primary, "a", 0, 1);
    assertThat(run(primary, "WAIT", "1", "0")).isEqualTo("1");
    try (RawSocket client = new RawSocket(primary.port())) {
      sendDuringAppend(primary, client, "FAILOVER", () -> hasLink(primary));
    }
    awaitLink(primary);
    assertThat(run(replica, "EVENT.READ", "a")).contains("late");
  }

  @Test
  void formerPrimary_keepsNoEventThatItsSuccessorLacks() throws Exception {
    Hydrion primary = start("primary");
    Hydrion replica = start("replica");
    follow(replica, primary);
    append(primary, "a", 0, 1);
    assertThat(run(primary, "FAILOVER")).isEqualTo("OK");
    awaitLink(primary);
    assertThat(run(primary, "REPLICAOF", "NO", "ONE")).isEqualTo("OK");
    try (RawSocket client = new RawSocket(replica.port())) {
      String command = "REPLICAOF 127.0.0.1 " + primary.port();
      sendDuringAppend(replica, client, command, () -> hasLink(replica));
    }
    awaitLink(replica);
    assertThat(events(replica)).isEqualTo(events(primary));
  }

  @Test
  void pause_waitsForTheAppendInProgress() throws Exception {
    Hydrion primary = start("primary");
    Hydrion replica = start("replica");
    follow(replica, primary);
    append(primary, "a", 0, 1);
    assertThat(run(primary, "WAIT", "1", "0")).isEqualTo("1");
    try (RawSocket client = new RawSocket(primary.port())) {
      sendDuringAppend(
          primary,
          client,
          "CLIENT PAUSE 1000000 WRITE",
          () -> {
            assertThat(client.reply(0)).isNull();
            return false;
          });
      soon().until(() -> run(replica, "EVENT.READ", "a").contains("late"));
    }
  }

  @Test
  void replica_whosePrimaryHasNone_hasNone() throws Exception {
    Hydrion primary = start("primary");
    Hydrion replica = start("replica");
    append(replica, "a", 0, 5);
    follow(replica, primary);
    assertThat(run(replica, "EVENT.READALL")).isEqualTo(run(primary, "EVENT.READALL"));
  }

  @Test
  void restarts_needNoFullSync() throws Exception {
    String primaryPort = "" + TestPorts.free();
    String[] kept = {"appendonly", "yes", "port", primaryPort};
    Hydrion primary = start("primary", kept);
    Hydrion replica = start("replica", "appendonly", "yes");
    append(primary, "a", 0, 100);
    follow(replica, primary);
    replica.close();
    append(primary, "a", 100, 200);
    String[] asReplica = {"appendonly", "yes", "replicaof", "127.0.0.1 " + primaryPort};
    replica = start("replica", asReplica);
    awaitLink(replica);
    awaitSame(primary, replica);
    assertThat(copies(primary)).isEqualTo("1");

    primary.close();
    primary = start("primary", kept);
    append(primary, "a", 200, 210);
    awaitLink(replica);
    awaitSame(primary, replica);
    assertThat(copies(primary)).isEqualTo("0");
  }

  @Test
  void promotedReplica_goesOn_andTheOldPrimaryFollows() throws Exception {
    Hydrion primary = start("primary");
    Hydrion replica = start("replica", "replica-read-only", "no");
    append(primary, "a", 0, 10);
    follow(replica, primary);
    append(primary, "a", 10, 20);
    awaitSame(primary, replica);
    assertThat(run(replica, "EVENT.APPEND", "a", "data")).contains("READONLY");
    assertThat(run(replica, "SET", "a", "1")).startsWith("OK");

    assertThat(run(replica, "REPLICAOF", "NO", "ONE")).startsWith("OK");
    assertThat(run(replica, "EVENT.APPEND", "a", "data", "VERSION", "20")).contains("20", "20");
    append(primary, "a", 20, 25); // unreplicated events are lost, just like keys
    append(replica, "a", 20, 30);
    follow(primary, replica);
    awaitSame(replica, primary);
    append(replica, "a", 30, 40);
    awaitSame(replica, primary);
  }

  @Test
  void eventsThatAreMissing_areNoticed() throws Exception {
    Hydrion primary = start("primary");
    Hydrion replica = start("replica", "appendonly", "yes");
    append(primary, "a", 0, 10);
    follow(replica, primary);
    awaitSame(primary, replica);
    replica.close();
    Path events = directory.resolve("replica").resolve("events");
    try (var files = Files.list(events)) {
      for (Path file : files.toList()) {
        Files.delete(file);
      }
    }
    replica = start("replica", "appendonly", "yes", "replicaof", "127.0.0.1 " + primary.port());
    awaitLink(replica);
    awaitSame(primary, replica);
    assertThat(copies(primary)).isEqualTo("2");
  }

  @Test
  @Integration
  void nonHydrionReplica_isUnaffectedByEvents() throws Exception {
    Hydrion primary = start("primary");
    append(primary, "a", 0, 10);
    int port = TestPorts.free();
    Path own = Files.createDirectories(directory.resolve("redis"));
    servers.add(
        RealRedis.start(own, port, "--port", "" + port, "--bind", "127.0.0.1", "--save", ""));
    try (RawSocket redis = new RawSocket(port)) {
      redis.call("REPLICAOF", "127.0.0.1", "" + primary.port());
      soon().until(() -> redis.call("INFO", "replication").contains("master_link_status:up"));
      append(primary, "a", 10, 20);
      run(primary, "SET", "key", "value");
      soon().until(() -> redis.call("GET", "key").contains("value"));
      assertThat(redis.call("INFO", "stats")).contains("unexpected_error_replies:0");
    }
  }

  @Test
  void writes_waitForReplicasThatHaveEvents() throws Exception {
    Hydrion primary = start("primary", "min-replicas-sync", "1", "min-replicas-sync-timeout", "1");
    try (FakeReplica withoutEvents = FakeReplica.connected(primary.port())) {
      withoutEvents.acknowledge("1000000");
      assertThat(run(primary, "EVENT.APPEND", "a", "x", "ID", "1")).startsWith("-UNCONFIRMED");
      assertThat(run(primary, "EVENT.APPEND", "a", "x", "ID", "1")).startsWith("-UNCONFIRMED");
      assertThat(run(primary, "EVENT.SNAPSHOT", "SAVE", "a", "0", "s")).startsWith("-UNCONFIRMED");
    }
    Hydrion replica = start("replica");
    follow(replica, primary);
    run(primary, "CONFIG", "SET", "min-replicas-sync-timeout", "20000");
    append(primary, "a", 2, 5);
    assertThat(events(replica)).isEqualTo(events(primary));
  }

  @Test
  void http_isRefusedLikeCommands() throws Exception {
    Hydrion server =
        start(
            "server",
            "http-port",
            "" + TestPorts.free(),
            "min-replicas-to-write",
            "1",
            "replica-serve-stale-data",
            "no");
    assertThat(http(server, "DELETE", "/streams/a")).contains(" 503 ", "NOREPLICAS");
    run(server, "REPLICAOF", "127.0.0.1", "" + TestPorts.free());
    assertThat(http(server, "GET", "/streams/a")).contains(" 503 ", "MASTERDOWN");
    assertThat(http(server, "GET", "/ready")).contains(" 503 ", "MASTERDOWN");
  }

  private static String http(Hydrion server, String method, String path) throws Exception {
    try (RawSocket socket = new RawSocket(server.httpPort())) {
      socket.send(
          Bytes.of(
              method + " " + path + " HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n"));
      return socket.rest();
    }
  }
}
