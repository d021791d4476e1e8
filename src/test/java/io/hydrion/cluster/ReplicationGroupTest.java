package io.hydrion.cluster;

import static io.hydrion.cluster.TwoNodes.AWAIT_TIMEOUT;
import static io.hydrion.cluster.TwoNodes.call;
import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.cluster.migration.Switchover;
import io.hydrion.cluster.topology.LocalQuorum;
import io.hydrion.cluster.topology.MetadataQuorum;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.config.Config;
import io.hydrion.engine.EngineParts;
import io.hydrion.protocol.Errors;
import io.hydrion.replication.ReplicatedState;
import io.hydrion.store.ShardLocks;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.NeedsLoopbackRange;
import io.hydrion.testing.Program;
import io.hydrion.testing.TestPorts;
import io.hydrion.testing.TestSocket;
import io.hydrion.testing.WireClient;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import java.io.File;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.net.Socket;
import java.net.SocketException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.SslOptions;
import redis.clients.jedis.SslVerifyMode;
import redis.clients.jedis.exceptions.JedisConnectionException;
import redis.clients.jedis.exceptions.JedisException;

/**
 * Tests the three client ports of a replication group. The test itself assigns the nodes' roles and
 * leases.
 */
class ReplicationGroupTest {
  private final LocalQuorum quorum = new LocalQuorum();
  private final List<Member> members = new ArrayList<>();
  private final List<AutoCloseable> clients = new ArrayList<>();
  private final Map<String, String> directives = new HashMap<>();
  @TempDir Path directory;
  private Member primary;
  private Member replica;

  /** The ID of a node that answers no request of another until {@link #resumed} completes. */
  private volatile String paused = "";

  private final CompletableFuture<byte[]> resumed = new CompletableFuture<>();

  private final class Member {
    final int proxyPort = TestPorts.free();
    final int sentinelPort = TestPorts.free();
    final Hydrion server;
    final int port;
    final String id;
    volatile boolean hasLease = true;

    /** The last topology that this node has heard of; null unless it is cut off. */
    volatile @Nullable Topology frozen;

    Member(String... lines) throws IOException {
      Config.Builder config =
          Config.builder()
              .port(0)
              .bind("127.0.0.1")
              .dir(Files.createTempDirectory(directory, "node"))
              .set("save", "")
              .set("repl-diskless-sync-delay", "0")
              .set("cluster-shards", "1")
              .set("cluster-secret", "s3cret")
              .set("cluster-proxy-port", "" + proxyPort)
              .set("sentinel-port", "" + sentinelPort);
      directives.forEach(config::set);
      List.of(lines).forEach(config::line);
      server =
          TestServers.start(
              config.build(),
              (MetadataQuorum)
                  Proxy.newProxyInstance(
                      getClass().getClassLoader(),
                      new Class<?>[] {MetadataQuorum.class},
                      (self, method, args) ->
                          switch (method.getName()) {
                            case "hasLease" -> hasLease;
                            case "ask" ->
                                args[0].equals(paused)
                                    ? resumed.copy()
                                    : method.invoke(quorum, args);
                            case "topology", "lastKnown" ->
                                requireNonNullElse(frozen, quorum.topology());
                            default -> method.invoke(quorum, args);
                          }));
      members.add(this);
      port = server.port();
      id = run("CLUSTER MYID");
    }

    void cutOff() {
      frozen = quorum.topology();
      hasLease = false;
    }

    /** Runs a command as an embedding application does. */
    String run(String command) {
      return KeptServers.run(server.client(), command.split(" "));
    }

    /** Changes a setting on this node alone. */
    void set(String name, String value) {
      assertThat(TestServers.engine(server).context().settings().set(name, value)).isNull();
    }
  }

  private void form(String... lines) throws IOException {
    form(new Member(lines), new Member(lines));
  }

  private void form(Member first, Member second) {
    primary = first;
    replica = second;
    BitSet all = new BitSet();
    all.set(0, Slots.COUNT);
    change(new TopologyChange.Assign(all, primary.id, false));
    change(new TopologyChange.Replicate(replica.id, primary.id));
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(
            () ->
                replica.run("CLUSTER INFO").contains("cluster_ready:1")
                    && primary.run("INFO replication").contains("state=online"));
    change(new TopologyChange.InSync(primary.id, Set.of(replica.id), 0));
  }

  private void change(TopologyChange change) {
    quorum.propose(change).join();
  }

  private <T extends AutoCloseable> T keep(T client) {
    clients.add(client);
    return client;
  }

  private Jedis jedis(int port) {
    return keep(new Jedis("127.0.0.1", port, 60_000));
  }

  private WireClient wire(int port) throws IOException {
    return keep(new WireClient(port));
  }

  private TestSocket socket(int port) throws IOException {
    return keep(new TestSocket(port));
  }

  private static void awaitInfo(Member member, String line) {
    await().atMost(AWAIT_TIMEOUT).until(() -> member.run("INFO").contains(line + "\r\n"));
  }

  @AfterEach
  void stop() throws Exception {
    for (AutoCloseable client : clients) {
      client.close();
    }
    members.reversed().forEach(member -> member.server.close());
  }

  @Test
  void primaryAndAllProxyPorts_areOneStandaloneServer() throws IOException {
    form();
    Member witness = new Member("cluster-witness yes");
    for (int port :
        List.of(primary.port, primary.proxyPort, replica.proxyPort, witness.proxyPort)) {
      Jedis client = jedis(port);
      assertThat(call(client, "INFO"))
          .contains("cluster_enabled:0", "redis_mode:standalone", "role:master");
      for (String command :
          List.of(
              "FLUSHALL",
              "SELECT 9",
              "MSET a 1 b 2",
              "RENAME a c",
              "SWAPDB 9 3",
              "SELECT 3",
              "WATCH b c",
              "MULTI")) {
        assertThat(call(client, command)).as(command).isEqualTo("OK");
      }
      call(client, "INCR b");
      call(client, "EVAL return(redis.call('incr','c')) 0");
      call(client, "FT.CREATE index SCHEMA n NUMERIC");
      assertThat(call(client, "EXEC")).isEqualTo("[3, 2, OK]");
      assertThat(call(client, "WAIT 1 0")).isEqualTo("1");
      for (String probe :
          List.of(
              "CLUSTER SLOTS",
              "CLUSTER SHARDS",
              "CLUSTER NODES",
              "CLUSTER DELSLOTS 1",
              "READONLY")) {
        assertThat(call(client, probe)).isEqualTo("ERR This instance has cluster support disabled");
      }
    }
    assertThat(call(jedis(witness.port), "SET a 1")).startsWith("ERR This node is a witness");
    assertThat(call(jedis(witness.port), "SYNC")).startsWith("NOMASTERLINK");
    assertThat(witness.run("INFO")).contains("role:witness").doesNotContain("db3:");
  }

  @Test
  void onlyTheServingPrimary_saysThatItIsOne() throws IOException {
    form();
    Member witness = new Member("cluster-witness yes");
    Member withoutRole = new Member();
    assertThat(roles(primary)).contains("role:master", "[master", "role, master");

    primary.hasLease = false;

    for (Member member : List.of(primary, replica, witness, withoutRole)) {
      assertThat(roles(member)).doesNotContain("role:master", "[master", "role, master");
    }
    assertThat(roles(primary)).contains("role:slave", "master_link_status:down");
    assertThat(withoutRole.run("PING")).isEqualTo("PONG");
    primary.hasLease = true;
    assertThat(roles(primary)).contains("role:master");
  }

  private static String roles(Member member) {
    return member.run("INFO replication") + member.run("ROLE") + member.run("HELLO");
  }

  @Test
  @Integration
  void haproxy_sendsAllClientsToTheServingPrimary() throws IOException {
    directives.put("requirepass", "pass word");
    form();
    Member third = new Member();
    int port = TestPorts.free();
    Path file =
        Files.writeString(
            directory.resolve("haproxy.cfg"),
            Files.readString(Path.of("conf/haproxy.cfg"))
                .replace("bind :6379", "bind 127.0.0.1:" + port)
                .replace("10.0.0.1:6379", "127.0.0.1:" + primary.port)
                .replace("10.0.0.2:6379", "127.0.0.1:" + replica.port)
                .replace("10.0.0.3:6379", "127.0.0.1:" + third.port));
    ProcessBuilder command = Program.HAPROXY.command("-f", file.toString());
    command.environment().put("PASSWORD", "pass word");
    Process haproxy = command.redirectError(directory.resolve("haproxy.log").toFile()).start();
    clients.add(() -> haproxy.destroyForcibly().waitFor());
    awaitOnlyBackend(port, primary);

    // The old primary is cut off: it has no lease, and does not hear of its successor.
    primary.cutOff();
    change(new TopologyChange.Promote(replica.id, true, 0));

    awaitOnlyBackend(port, replica);
    assertThat(primary.run("CLUSTER MEMBERS")).contains("myself,master,fail");
  }

  /** Waits until as many connections in a row as there are nodes all lead to the given one. */
  private void awaitOnlyBackend(int balancerPort, Member member) {
    await()
        .atMost(AWAIT_TIMEOUT)
        .ignoreExceptionsInstanceOf(JedisException.class)
        .untilAsserted(
            () -> {
              for (int i = 0; i < members.size(); i++) {
                try (Jedis client = new Jedis("127.0.0.1", balancerPort)) {
                  client.auth("pass word");
                  assertThat(client.info("server")).contains("tcp_port:" + member.port);
                  assertThat(client.set("a", "1")).isEqualTo("OK");
                }
              }
            });
  }

  @Test
  void replica_servesReads_andNeverWrites() throws IOException {
    form("replica-read-only no", "store sessions maxmemory 8mb");
    assertThat(primary.run("CONFIG GET cluster-acks")).contains("in-sync");
    primary.run("MSET a 1 b 2");
    Jedis client = jedis(replica.port);
    assertThat(call(client, "MGET a b")).isEqualTo("[1, 2]");
    assertThat(call(client, "SELECT sessions")).isEqualTo("OK");
    for (String write :
        List.of(
            "SET a 2",
            "FLUSHALL",
            "EVAL return(redis.call('incr','c')) 0",
            "STORE.DROP sessions")) {
      assertThat(call(client, write)).as(write).startsWith("READONLY");
    }
  }

  @Test
  void embeddingApplication_reachesThePrimaryFromAReplica() throws IOException {
    form();
    for (String command : List.of("SELECT 2", "MSET a 1 b 2", "WATCH a", "WATCH b", "MULTI")) {
      assertThat(replica.run(command)).isEqualTo("OK");
    }
    replica.run("INCR a");
    replica.run("INCR b");
    assertThat(replica.run("EXEC")).isEqualTo("[2, 3]");
    assertThat(
            replica.run(
                "EVALSHA " + replica.run("SCRIPT LOAD return(redis.call('dbsize'))") + " 0"))
        .isEqualTo("2");
    assertThat(replica.run("FLUSHDB")).isEqualTo("OK");
  }

  @Test
  void relay_carriesPushes_blocking_largeValues_andAHalfClose() throws IOException {
    form();
    TestSocket client = socket(replica.proxyPort);
    client.call("HELLO", "3");
    String large = "x".repeat(3 << 20);
    assertThat(client.call("SET", "large", large)).isEqualTo("OK");
    client.call("CLIENT", "TRACKING", "ON");
    assertThat(client.call("GET", "large")).isEqualTo(large);
    primary.run("DEL large");
    assertThat(client.read()).asString().contains("invalidate", "large");
    client.call("SUBSCRIBE", "news");
    assertThat(primary.run("PUBLISH news hello")).isEqualTo("1");
    assertThat(client.read()).asString().contains("hello");

    client.send(new String[] {"BRPOP", "a", "b", "0"});
    awaitInfo(primary, "blocked_clients:1");
    client.close();
    awaitInfo(primary, "blocked_clients:0");

    for (Member member : members) {
      WireClient brief = wire(member.proxyPort).send("SET a 1\r\nINCR a\r\n");
      brief.endOutput();
      assertThat(brief.ending(20_000)).isEqualTo(new WireClient.Ending("+OK\r\n:2\r\n", true));
    }
  }

  @Test
  @NeedsLoopbackRange
  void relayedClient_hasItsOwnAddress_andNothingOfTheNodesLogin() throws IOException {
    form("requirepass password");
    primary.run("ACL SETUSER app on >secret ~app:* +@all");
    Jedis client = jedis(replica.proxyPort);
    assertThat(call(client, "GET a")).startsWith("NOAUTH");
    assertThat(call(client, "AUTH app secret")).isEqualTo("OK");
    assertThat(call(client, "GET a")).startsWith("NOPERM");
    assertThat(call(client, "CLIENT INFO")).contains("laddr=127.0.0.1:" + replica.proxyPort);
    assertThat(call(client, "REPLCONF cluster-relay 127.0.0.1:1 127.0.0.1:2 true default other"))
        .startsWith("ERR Unrecognized");

    primary.set("ip-deny", "127.0.0.9");
    Socket denied =
        keep(new Socket("127.0.0.1", replica.proxyPort, InetAddress.getByName("127.0.0.9"), 0));
    assertThat(Bytes.string(denied.getInputStream().readAllBytes())).startsWith("-DENIED");
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void relayedStrangers_makeRoomAtMaxclients_butRelayedUsersDoNot(boolean hasOwnPassword)
      throws IOException {
    form(
        new Member("requirepass password"),
        hasOwnPassword ? new Member("requirepass password") : new Member());
    WireClient user = wire(replica.proxyPort).send("GET a\r\nAUTH password\r\nECHO \"\\n\"\r\n");
    assertThat(user.line()).startsWith("-NOAUTH");
    assertThat(user.bytes(12)).isEqualTo("+OK\r\n$1\r\n\n\r\n");
    String replies = "+OK\r\n$1\r\n\n\r\n+RESET\r\n";
    WireClient brief = wire(replica.proxyPort).send("AUTH password\r\nECHO \"\\n\"\r\nRESET\r\n");
    assertThat(brief.bytes(replies.length())).isEqualTo(replies);
    assertThat(brief.ask("AUTH password")).isEqualTo("+OK");
    WireClient stranger = wire(replica.proxyPort);
    assertThat(stranger.ask("RESET")).isEqualTo("+RESET");
    assertThat(stranger.ask("UNKNOWN \"\\n\\n\"")).startsWith("-");
    assertThat(stranger.ask("AUTH wrong")).startsWith("-WRONGPASS");

    assertNewClientReplaces(stranger);
    assertThat(user.ask("PING")).isEqualTo("+PONG");
  }

  @Test
  void sentinelGuests_makeRoomAtMaxclients() throws IOException {
    form("requirepass password", "sentinel-auth no");
    WireClient guest = wire(replica.sentinelPort);
    assertThat(guest.ask("PING")).isEqualTo("+PONG");
    assertNewClientReplaces(guest);
  }

  /** Checks that the replica, when it is full, closes a connection to admit a new one. */
  private void assertNewClientReplaces(WireClient stranger) throws IOException {
    replica.set("maxclients", "1");
    assertThat(wire(replica.port).ask("QUIT")).isEqualTo("+OK");
    assertThat(stranger.isClosed()).isTrue();
  }

  @Test
  @Integration
  void clientThatDoesNotRead_meetsThePrimarysLimit_andCostsTheRelayLittle() throws IOException {
    form();
    primary.run("SETRANGE large 100000 x");
    wire(replica.proxyPort).send("GET large\r\n".repeat(400) + "SET done 1\r\n");
    await().atMost(AWAIT_TIMEOUT).until(() -> primary.run("EXISTS done").equals("1"));
    assertThat(replica.run("CLIENT LIST")).doesNotContainPattern("omem=\\d{8}");
    primary.set("client-output-buffer-limit", "normal 8mb 0 0");
    awaitInfo(primary, "client_output_buffer_limit_disconnections:1");
  }

  @ParameterizedTest
  @Integration
  @ValueSource(strings = {"requirepass password", "client-output-buffer-limit normal 1kb 0 0"})
  void slowReader_isNotLimitedByTheRelay(String lineOfRelay) throws IOException {
    form(new Member("requirepass password"), new Member(lineOfRelay));
    primary.run("SETRANGE large 999999 x");
    WireClient slow = wire(replica.proxyPort);
    assertThat(slow.ask("AUTH password")).isEqualTo("+OK");
    slow.send("GET large\r\n".repeat(20));
    await()
        .atMost(AWAIT_TIMEOUT)
        .untilAsserted(() -> assertThat(replica.run("CLIENT LIST")).containsPattern("omem=\\d{5}"));

    // The periodic check that closes a stranger also applies the output buffer limits.
    replica.set("auth-timeout", "1");
    assertThat(wire(replica.proxyPort).isClosed()).isTrue();

    for (int i = 0; i < 20; i++) {
      assertThat(slow.line()).isEqualTo("$1000000");
      assertThat(slow.bytes(1_000_002).length()).isEqualTo(1_000_002);
    }
  }

  @Test
  void sentinel_describesTheGroup_andHasNoData() throws IOException {
    form("sentinel-primary-name cache");
    Jedis sentinel = jedis(replica.sentinelPort);
    assertThat(call(sentinel, "SENTINEL get-master-addr-by-name cache"))
        .isEqualTo("[127.0.0.1, " + primary.port + "]");
    assertThat(wire(replica.sentinelPort).ask("SENTINEL get-master-addr-by-name other"))
        .isEqualTo("*-1");
    assertThat(call(sentinel, "SENTINEL master other"))
        .isEqualTo("ERR No such master with that name");
    assertThat(call(sentinel, "SENTINEL masters"))
        .startsWith("[[name, cache, ip, 127.0.0.1, port, " + primary.port)
        .contains("flags, master,", "num-slaves, 1", "num-other-sentinels, 1");
    assertThat(call(sentinel, "SENTINEL replicas cache"))
        .contains("name, 127.0.0.1:" + replica.port, "flags, slave,", "master-link-status, ok");
    assertThat(call(sentinel, "SENTINEL sentinels cache"))
        .contains("port, " + primary.sentinelPort)
        .doesNotContain(replica.id);
    assertThat(call(sentinel, "SENTINEL myid")).isEqualTo(replica.id);
    assertThat(call(sentinel, "SENTINEL ckquorum cache")).startsWith("OK 2 usable Sentinels");
    assertThat(call(sentinel, "SENTINEL set cache quorum 1"))
        .startsWith("ERR")
        .contains("cluster-node-timeout");
    assertThat(call(sentinel, "ROLE")).isEqualTo("[sentinel, [cache]]");
    assertThat(call(sentinel, "INFO"))
        .contains("redis_mode:sentinel", "master0:name=cache,status=ok")
        .doesNotContain("Keyspace");
    for (String other :
        List.of(
            "GET a",
            "PUBLISH +switch-master x",
            "CLIENT LIST",
            "CONFIG GET dir",
            "MULTI",
            "SYNC")) {
      assertThat(call(sentinel, other)).startsWith("ERR unknown");
    }
    assertThat(call(jedis(primary.port), "SENTINEL masters")).startsWith("ERR unknown command");

    replica.run("CONFIG SET replica-priority 0 replica-announced no");
    replica.run("CLIENT PAUSE 600000");
    assertThat(call(sentinel, "SENTINEL slaves cache")).isEqualTo("[]");
    assertThat(call(sentinel, "SENTINEL failover cache")).startsWith("NOGOODSLAVE");
  }

  @Test
  void sentinel_needsALogin_unlessThatIsTurnedOff() throws IOException {
    form(
        new Member("requirepass password"), new Member("requirepass password", "sentinel-auth no"));
    assertThat(call(jedis(primary.sentinelPort), "SENTINEL masters")).startsWith("NOAUTH");
    assertThat(call(jedis(replica.port), "GET a")).startsWith("NOAUTH");
    Jedis open = jedis(replica.sentinelPort);
    assertThat(call(open, "SENTINEL masters")).contains("mymaster");
    assertThat(call(open, "SENTINEL failover mymaster")).startsWith("NOPERM");
    assertThat(call(open, "AUTH password")).isEqualTo("OK");
    assertThat(call(open, "SENTINEL failover mymaster")).isEqualTo("OK");
  }

  @Test
  void plannedFailover_isAnnounced_andClosesEveryConnectionToTheOldPrimary() throws IOException {
    form();
    TestSocket events = socket(primary.sentinelPort);
    events.call("SUBSCRIBE", "+switch-master");
    assertThat(primary.run("PUBLISH +switch-master forged")).isEqualTo("0");
    List<WireClient> stateful = new ArrayList<>();
    for (int port : List.of(primary.port, primary.proxyPort, replica.proxyPort)) {
      for (String command : List.of("WATCH a", "MULTI", "CLIENT TRACKING ON")) {
        stateful.add(wire(port));
        assertThat(stateful.getLast().ask(command)).isEqualTo("+OK");
      }
      stateful.add(wire(port).send("BLPOP jobs 0\r\n"));
    }
    awaitInfo(primary, "blocked_clients:3");

    assertThat(call(jedis(primary.sentinelPort), "SENTINEL failover mymaster")).isEqualTo("OK");

    assertThat(events.read())
        .isEqualTo(
            List.of(
                "message",
                "+switch-master",
                "mymaster 127.0.0.1 %d 127.0.0.1 %d".formatted(primary.port, replica.port)));
    for (WireClient client : stateful) {
      assertThat(client.ending(20_000)).isEqualTo(new WireClient.Ending("", true));
    }
    assertThat(call(jedis(primary.proxyPort), "INCR a")).isEqualTo("1");
    assertThat(call(jedis(replica.proxyPort), "INCR a")).isEqualTo("2");
    assertThat(call(jedis(primary.port), "INCR a")).startsWith("READONLY");
  }

  @Integration
  @ParameterizedTest
  @ValueSource(strings = {"async", "in-sync"})
  void plannedFailovers_underLoad_loseNothing(String acks) throws Exception {
    form("cluster-acks " + acks);
    AtomicBoolean isDone = new AtomicBoolean();
    AtomicLong acknowledged = new AtomicLong();
    try (var threads = Executors.newCachedThreadPool()) {
      List<Future<?>> writers = new ArrayList<>();
      for (Member member : members) {
        for (String command : List.of("INCR n", "EVAL return(redis.call('incr','n')) 0")) {
          writers.add(
              threads.submit(
                  () -> {
                    while (!isDone.get()) {
                      try (Jedis client = new Jedis("127.0.0.1", member.proxyPort, 60_000)) {
                        while (!isDone.get()) {
                          long before = acknowledged.get();
                          assertThat(Long.parseLong(call(client, command))).isGreaterThan(before);
                          acknowledged.incrementAndGet();
                        }
                      } catch (JedisConnectionException expected) {
                        // A failover has closed the connection.
                      }
                    }
                  }));
        }
      }
      try {
        for (int i = 0; i < 6; i++) {
          Member current = members.get(i % 2);
          long before = acknowledged.get();
          await()
              .atMost(AWAIT_TIMEOUT)
              .until(
                  () ->
                      acknowledged.get() > before + 200
                          && current.run("INFO replication").contains("state=online"));
          assertThat(call(jedis(primary.sentinelPort), "SENTINEL failover mymaster"))
              .isEqualTo("OK");
        }
      } finally {
        isDone.set(true);
      }
      for (Future<?> writer : writers) {
        writer.get();
      }
    }
    assertThat(Long.parseLong(primary.run("GET n"))).isGreaterThanOrEqualTo(acknowledged.get());
  }

  /** A demotion spares a client that runs SAVE. By a race, it can also miss any other command. */
  @Test
  void commandThatOutlivesADemotion_closesItsConnection_withoutAnError() throws IOException {
    form();
    primary.run(
        "MSET"
            + IntStream.range(0, 1000)
                .mapToObj(i -> " key" + i + " v")
                .collect(Collectors.joining()));
    primary.run("CONFIG SET rdb-key-save-delay 100000");
    WireClient client = wire(primary.proxyPort).send("SAVE\r\nINCR n\r\n");
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(
            () ->
                TestServers.backend(primary.server).context().sessions().all().stream()
                    .anyMatch(
                        session ->
                            session.isRespClient() && session.waiting().isServedInBackground()));
    WireClient idle = wire(primary.proxyPort);
    assertThat(idle.ask("PING")).isEqualTo("+PONG");

    assertThat(call(jedis(primary.sentinelPort), "SENTINEL failover mymaster")).isEqualTo("OK");
    assertThat(idle.isClosed()).isTrue();
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> !TestServers.backend(primary.server).group().get().isDemoting());
    primary.run("CONFIG SET rdb-key-save-delay 0");

    assertThat(client.ending(20_000)).isEqualTo(new WireClient.Ending("+OK\r\n", true));
    assertThat(replica.run("EXISTS n")).isEqualTo("0");
  }

  /** In a planned failover too, the demotion can overtake the replica's last acknowledgement. */
  @Test
  void replyThatAwaitsAReplicaAtADemotion_closesItsConnection_onceAllNodesHaveBeenTold()
      throws IOException {
    formWithAReplicaThatConfirmsNothing();
    WireClient client = wire(primary.proxyPort).send("INCR n\r\n");
    awaitInfo(primary, "db0:keys=1,expires=0,avg_ttl=0,subexpiry=0");

    paused = replica.id;
    change(new TopologyChange.Promote(replica.id, true, 0));
    assertThat(client.ending(200)).isEqualTo(new WireClient.Ending("", false));

    resumed.complete(new byte[0]);
    assertThat(client.ending(20_000)).isEqualTo(new WireClient.Ending("", true));
  }

  /** A forwarded command shares its connection with those of other clients, so that stays open. */
  @Test
  void forwardedWriteThatAwaitsAReplicaAtADemotion_isUnconfirmed() throws Exception {
    formWithAReplicaThatConfirmsNothing();
    Member witness = new Member("cluster-witness yes");
    var reply =
        CompletableFuture.supplyAsync(() -> witness.run("INCR n"), Thread::startVirtualThread);
    awaitInfo(primary, "db0:keys=1,expires=0,avg_ttl=0,subexpiry=0");

    change(new TopologyChange.Promote(replica.id, true, 0));

    assertThat(reply).succeedsWithin(AWAIT_TIMEOUT).asString().contains("UNCONFIRMED");
  }

  @Test
  @Integration
  void asynchronousScriptThatOutlivesADemotion_isUnconfirmed() throws IOException {
    form("cluster-acks async", "min-replicas-sync-timeout 20", "busy-reply-threshold 600000");
    String script = "redis.call('SET', 'k', 1) repeat until redis.call('PUBSUB', 'NUMPAT') > 0";
    var client = keep(primary.server.newClient());
    var reply =
        CompletableFuture.supplyAsync(
            () -> KeptServers.run(client, "EVAL", script, "0"), Thread::startVirtualThread);
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> primary.run("INFO commandstats").contains("cmdstat_set"));

    demotePrimary();
    wire(primary.port).send("PSUBSCRIBE end\r\n");

    assertThat(reply).succeedsWithin(AWAIT_TIMEOUT).asString().contains("UNCONFIRMED");
  }

  @Test
  @Integration
  void asynchronousAppendThatOutlivesADemotion_isUnconfirmed() throws Exception {
    directives.put("http-port", "" + TestPorts.free());
    Member first = new Member("cluster-acks async", "min-replicas-sync-timeout 20");
    directives.remove("http-port");
    form(first, new Member());
    HttpRequest append =
        HttpRequest.newBuilder(
                URI.create("http://127.0.0.1:" + primary.server.httpPort() + "/streams/a"))
            .POST(BodyPublishers.ofString("{\"eventType\": \"late\", \"json\": 1}"))
            .build();
    HttpClient http = keep(HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build());
    // Without a replica that may take over, the append has nobody to wait for when it begins.
    change(new TopologyChange.InSync(primary.id, Set.of(), 0));
    assertThat(primary.run("EVENT.APPEND a early")).doesNotContain("UNCONFIRMED");

    CompletableFuture<HttpResponse<String>> response;
    // The monitor stops the append between the disk and the replication stream.
    ReplicatedState events = TestServers.engine(primary.server).replication().replicatedState();
    synchronized (events) {
      response = http.sendAsync(append, BodyHandlers.ofString());
      await().atMost(AWAIT_TIMEOUT).until(() -> events.end() == 2);
      demotePrimary();
    }

    assertThat(response.get().body()).contains("UNCONFIRMED");
  }

  /** Replaces the primary without waiting for its running commands. */
  private void demotePrimary() {
    Cluster cluster = requireNonNull(TestServers.engine(primary.server).cluster());
    Thread.startVirtualThread(() -> change(new TopologyChange.Promote(replica.id, true, 0)));
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(
            () ->
                cluster.inSync().offset() < 0
                    && !cluster.view().serves(0)
                    && !requireNonNull(cluster.group()).isDemoting());
  }

  private void formWithAReplicaThatConfirmsNothing() throws IOException {
    directives.put("min-replicas-sync-timeout", "60000");
    form();
    replica.run("CLIENT PAUSE 600000 WRITE");
  }

  private Member addReplica(String... lines) throws IOException {
    Member added = new Member(lines);
    change(new TopologyChange.Replicate(added.id, primary.id));
    awaitInfo(added, "master_link_status:up");
    return added;
  }

  @Test
  @Integration
  void sentinelFailover_choosesByPriority_amongTheReplicasThatAnswer() throws IOException {
    form("replica-priority 200");
    Member preferred = addReplica("replica-priority 1");
    Member second = addReplica("replica-priority 2");
    change(new TopologyChange.InSync(primary.id, Set.of(replica.id, preferred.id, second.id), 0));
    Jedis sentinel = jedis(replica.sentinelPort);
    assertThat(call(sentinel, "SENTINEL replicas mymaster")).contains("slave-priority, 200");
    paused = preferred.id;

    assertThat(call(sentinel, "SENTINEL failover mymaster")).isEqualTo("OK");

    assertThat(quorum.topology().owner(0).id()).isEqualTo(second.id);
  }

  @Test
  @Integration
  void replicaThatDoesNotCatchUp_delaysNoClientOfThePrimary_andIsNotToldToForce() throws Exception {
    form("cluster-acks async");
    replica.run("CONFIG SET replica-priority 0");
    Jedis operator = jedis(replica.port);
    ShardLocks locks = TestServers.engine(replica.server).context().keyspace().locks();
    long all = TestServers.engine(replica.server).context().keyspace().allShards();
    locks.lock(all);
    try {
      primary.run("SET a 1");
      CompletableFuture<String> reply =
          CompletableFuture.supplyAsync(() -> call(operator, "CLUSTER FAILOVER"));
      Cluster cluster = EngineParts.cluster(TestServers.engine(primary.server));
      await().atMost(AWAIT_TIMEOUT).failFast(() -> cluster.view().isHolding()).until(reply::isDone);
      assertThat(reply.join()).contains("goes on serving").doesNotContain("FORCE");
    } finally {
      locks.unlock(all);
    }
  }

  @Test
  void replicaWithPriorityZero_isNotAwaited_untilItsPriorityIsRaised() throws IOException {
    directives.put("min-replicas-sync-timeout", "20");
    form();
    replica.run("CONFIG SET replica-priority 0");
    replica.run("CLIENT PAUSE 600000 WRITE");
    assertThat(primary.run("SET a 1")).isEqualTo("OK");
    assertThat(quorum.topology().node(replica.id).isInSync()).isTrue();

    replica.run("CONFIG SET replica-priority 1");
    assertThat(quorum.topology().node(replica.id).isInSync()).as("it lacks the write").isFalse();
    change(new TopologyChange.InSync(primary.id, Set.of(replica.id), 0));
    assertThat(primary.run("SET a 2")).startsWith("-UNCONFIRMED");
  }

  @Test
  @Integration
  void primaryThatCannotWriteEvents_handsOver() throws IOException {
    form();
    Path events = TestServers.engine(primary.server).context().settings().resolve("events");
    Files.createDirectories(events.resolve("events.lock")); // which must be a file
    assertThat(primary.run("EVENT.APPEND orders placed")).startsWith("-IOERR");

    awaitInfo(replica, "role:master");

    assertThat(replica.run("EVENT.APPEND orders placed")).isEqualTo("[0, 0]");
  }

  @Test
  void possibleLoss_isCounted_untilItIsCleared() throws IOException {
    form();
    change(new TopologyChange.Recover(primary.id, primary.id, 0, "some writes"));
    assertThat(replica.run("CLUSTER INFO")).contains("cluster_possible_losses:1");
    assertThat(primary.run("SET a 1")).isEqualTo("OK");

    assertThat(call(jedis(replica.port), "CLUSTER CLEARLOSSES")).isEqualTo("OK");

    assertThat(primary.run("CLUSTER INFO")).contains("cluster_possible_losses:0");
  }

  @Test
  void primaryThatStops_isNotAwaitedByItsSuccessor_unlessItKeepsRunning() throws IOException {
    form();
    Switchover stopping = EngineParts.migrations(TestServers.engine(primary.server)).switchover();
    Supplier<Set<String>> awaited =
        () -> EngineParts.progress(TestServers.engine(replica.server)).inSync();
    stopping.prepareStop(0);
    replica.run("SET a 1");
    for (int report = 0; report < 3; report++) {
      assertThat(replica.run("WAIT 1 0")).isEqualTo("1");
      assertThat(awaited.get()).isEmpty();
    }

    stopping.cancelStop();

    await().atMost(AWAIT_TIMEOUT).until(() -> awaited.get().contains(primary.id));
  }

  @Test
  void primaryWithoutALease_disconnectsItsClients_andRefusesAllCommandsOnData() throws IOException {
    form();
    WireClient subscriber = wire(primary.port);
    subscriber.ask("SUBSCRIBE news");
    WireClient events = wire(primary.sentinelPort);
    events.ask("SUBSCRIBE +switch-master");

    primary.run("CONFIG SET min-replicas-sync-timeout 600000");
    replica.run("CLIENT PAUSE 600000 WRITE");
    WireClient unconfirmed = wire(primary.port).send("SET a 1\r\n");
    awaitInfo(primary, "rdb_changes_since_last_save:1");

    primary.hasLease = false;

    assertThat(unconfirmed.ending(20_000)).isEqualTo(new WireClient.Ending("", true));

    assertThat(subscriber.isClosed()).isTrue();
    assertThat(events.isClosed()).isTrue();
    for (String command :
        List.of(
            "PING",
            "GET a",
            "SCAN 0",
            "FLUSHALL",
            "SWAPDB 0 1",
            "EVAL return 0",
            "PUBLISH a b",
            "FUNCTION FLUSH",
            "FT.SEARCH i *",
            "TS.MGET FILTER a=b")) {
      assertThat(wire(primary.port).send(command + "\r\n").ending(20_000))
          .as(command)
          .isEqualTo(new WireClient.Ending("-" + Errors.CLUSTER_DOWN + "\r\n", true));
    }
    Jedis sentinel = jedis(primary.sentinelPort);
    assertThat(
            wire(primary.sentinelPort)
                .send("SENTINEL get-master-addr-by-name mymaster\r\n")
                .ending(20_000))
        .isEqualTo(new WireClient.Ending("", true));
    assertThat(call(sentinel, "SENTINEL ckquorum mymaster")).startsWith("NOQUORUM");
  }

  @ParameterizedTest
  @Integration
  @CsvSource({"auto, false", "auto, true", "nio, false", "nio, true"})
  void failover_closesAClientThatIsStillWritingItsPipeline(String transport, boolean isRelayed)
      throws IOException {
    form("transport " + transport);
    primary.run("SETRANGE large 999999 x");
    primary.run("CLIENT PAUSE 1000000 WRITE");
    Member entry = isRelayed ? replica : primary;
    WireClient client = wire(entry.proxyPort);
    String pipeline =
        "GET large\r\n".repeat(30) + ("SET k " + "x".repeat(1000) + "\r\n").repeat(50_000);
    FutureTask<Boolean> running =
        new FutureTask<>(
            () -> {
              try {
                return client.send(pipeline).ending(60_000).closed();
              } catch (SocketException reset) {
                return true;
              }
            });
    Thread.startVirtualThread(running);
    awaitInfo(primary, "blocked_clients:1");
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(
            () ->
                TestServers.backend(entry.server).context().sessions().all().stream()
                    .anyMatch(
                        session ->
                            session.output().pendingBytes() > 64 * 1024
                                && session.buffers().queryCapacity > 64 * 1024));

    change(new TopologyChange.Failed(primary.id, true));
    change(new TopologyChange.Promote(replica.id, false, 0));

    assertThat(running).succeedsWithin(AWAIT_TIMEOUT).isEqualTo(true);
  }

  @ParameterizedTest
  @Integration
  @ValueSource(strings = {"auto", "nio"})
  void proxyPort_holdsNewConnectionsDuringAFailover_butNotThoseThatHaveGivenUp(String transport)
      throws IOException {
    form();
    Member witness = new Member("cluster-witness yes", "transport " + transport);
    WireClient earlier = wire(witness.proxyPort);
    assertThat(earlier.ask("SET a 1")).isEqualTo("+OK");
    change(new TopologyChange.Failed(primary.id, true));
    assertThat(earlier.isClosed()).isTrue();
    WireClient relayed = wire(witness.proxyPort).send("INCR a\r\n");
    WireClient local = wire(replica.proxyPort).send("INCR b\r\n");
    WireClient gone = wire(witness.proxyPort).send("INCR a\r\n");
    gone.endOutput();
    assertThat(gone.isClosed()).isTrue();

    change(new TopologyChange.Promote(replica.id, false, 0));

    assertThat(relayed.line()).isEqualTo(":2");
    assertThat(local.line()).isEqualTo(":1");
    witness.run("CONFIG SET cluster-node-timeout 10");
    change(new TopologyChange.Failed(replica.id, true));
    assertThat(wire(witness.proxyPort).ask("GET a")).isEqualTo("-" + Errors.CLUSTER_DOWN);
  }

  @Integration
  @ParameterizedTest
  @ValueSource(strings = {"yes", "no"})
  void tls_coversAllPorts_andACertificateLogsInThroughTheRelay(String tlsCluster) throws Exception {
    directives.putAll(new Certificates(directory).directives("app"));
    directives.putAll(
        Map.of(
            "tls-cluster", tlsCluster, "tls-auth-clients-user", "CN", "requirepass", "password"));
    form(new Member("tls-port " + TestPorts.free()), new Member("tls-port " + TestPorts.free()));
    primary.run("ACL SETUSER app on ~* +@all");
    File store = directory.resolve("app.p12").toFile();
    char[] password = "password".toCharArray();
    var config =
        DefaultJedisClientConfig.builder()
            .timeoutMillis(60_000)
            .sslOptions(
                SslOptions.builder()
                    .keystore(store, password)
                    .truststore(store, password)
                    .sslVerifyMode(SslVerifyMode.CA)
                    .build())
            .build();
    for (Member member : members) {
      Jedis client = keep(new Jedis("127.0.0.1", member.proxyPort, config));
      assertThat(call(client, "ACL WHOAMI")).isEqualTo("app");
      String large = "x".repeat(1 << 20);
      assertThat(client.echo(large)).isEqualTo(large);
      assertThat(
              keep(new Jedis("127.0.0.1", member.sentinelPort, config))
                  .sentinelGetMasterAddrByName("mymaster"))
          .containsExactly("127.0.0.1", "" + primary.server.tlsPort());
    }
  }
}
