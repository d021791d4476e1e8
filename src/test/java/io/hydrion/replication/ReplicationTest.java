package io.hydrion.replication;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.durability.ReplayedLogTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.Program;
import io.hydrion.testing.RandomCommands;
import io.hydrion.testing.RawReply;
import io.hydrion.testing.RawSocket;
import io.hydrion.testing.RealRedis;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestPorts;
import io.hydrion.testing.TestSeed;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.awaitility.core.ConditionFactory;
import org.awaitility.core.ConditionTimeoutException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that Hydrion, Redis and Valkey primaries and replicas have the same keys after random
 * commands, transactions and scripts, whatever happens to their connections.
 */
public class ReplicationTest {
  private final int commandCount = TestEffort.times(200);
  private static final Duration AWAIT_TIMEOUT = Duration.ofSeconds(20);
  private static final String OWN = "hydrion";
  private static final int DATABASES = 16;

  /**
   * Arguments that the test avoids because the servers differ. Redis creates the key of a failing
   * BITFIELD without replicating that, and Valkey rejects hexadecimal weights.
   */
  private static final List<String> NOT_ALIKE = List.of("FAIL", "0x10");

  /**
   * The commands that create stream consumers. Redis 7.0 cannot load our snapshots if they contain
   * consumers.
   */
  private static final List<String> CONSUMING =
      List.of("XREADGROUP", "CREATECONSUMER", "XCLAIM", "XAUTOCLAIM");

  @TempDir Path directory;

  private final long seed = TestSeed.get();
  private final SplittableRandom random = new SplittableRandom(seed);
  private final List<AutoCloseable> servers = new ArrayList<>();

  /** Redis 7.0 prints scores with more digits, so its digests of sorted sets differ. */
  private boolean hasOtherDigests;

  @AfterEach
  void stop() throws Exception {
    for (AutoCloseable server : servers.reversed()) {
      server.close();
    }
  }

  /**
   * Starts the given kind of server (Hydrion, Redis or Valkey) on a free port, and returns the
   * port.
   */
  private int start(String make, String... settings) throws Exception {
    Path own = Files.createDirectories(directory.resolve(make + servers.size()));
    if (make.equals(OWN)) {
      Hydrion server = Hydrion.start(KeptServers.config(own, settings));
      servers.add(server);
      return server.port();
    }

    int port = TestPorts.free();
    List<String> arguments = new ArrayList<>();
    arguments.addAll(List.of("--port", "" + port, "--bind", "127.0.0.1", "--save", ""));
    arguments.addAll(List.of("--enable-debug-command", "yes", "--repl-diskless-sync-delay", "0"));
    arguments.addAll(List.of("--hz", "100", "--shutdown-timeout", "0"));
    for (int i = 0; i < settings.length; i += 2) {
      arguments.addAll(List.of("--" + settings[i], settings[i + 1]));
    }
    Program program = Program.valueOf(make);
    RealRedis server = RealRedis.startProgram(program, own, port, arguments.toArray(String[]::new));
    servers.add(server);
    hasOtherDigests |= program != Program.VALKEY_SERVER && !server.isReference();
    return port;
  }

  /**
   * Runs random commands, avoiding those that would prevent a later full sync to any of the
   * servers.
   */
  private void change(RawSocket client, int commands) throws IOException {
    change(client, commands, hasOtherDigests ? CONSUMING : List.of());
  }

  private void change(RawSocket client, int commands, List<String> leftOut) throws IOException {
    RandomCommands known = new RandomCommands(random.split(), true);
    for (int i = 0; i < commands; i++) {
      String[] words = random.nextBoolean() ? known.next() : known.of(ReplayedLogTest.FORMS);
      if (!hasAny(words, NOT_ALIKE) && !hasAny(words, leftOut)) {
        assertThat(client.call(random.nextInt(10) == 0 ? inScript(words) : words))
            .isNotEqualTo(RawSocket.CLOSED);
      }
    }
    client.call("EXEC");
  }

  private static boolean hasAny(String[] words, List<String> wanted) {
    return Arrays.stream(words).anyMatch(word -> wanted.stream().anyMatch(word::equalsIgnoreCase));
  }

  /** Wraps a command in a script that also changes two other keys. */
  private static String[] inScript(String[] words) {
    List<String> call = new ArrayList<>();
    call.add("EVAL");
    call.add(
        "redis.call('INCR', '{a}one') redis.pcall(unpack(ARGV)) return redis.call('INCR', 'two')");
    call.add("0");
    call.addAll(List.of(words));
    return call.toArray(String[]::new);
  }

  /** Returns an Awaitility wait with a short polling interval. */
  public static ConditionFactory soon() {
    return await()
        .atMost(AWAIT_TIMEOUT)
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(10));
  }

  private static String digest(RawSocket server) throws IOException {
    return server.call("DEBUG", "DIGEST");
  }

  private void awaitSame(RawSocket one, RawSocket other) throws IOException {
    try {
      soon()
          .until(
              () ->
                  hasOtherDigests
                      ? difference(one, other).isEmpty()
                      : digest(one).equals(digest(other)));
    } catch (ConditionTimeoutException e) {
      throw new AssertionError("seed " + seed + difference(one, other), e);
    }
  }

  /** Describes the keys that differ between the two servers. */
  private static String difference(RawSocket one, RawSocket other) throws IOException {
    StringBuilder all = new StringBuilder();
    for (int db = 0; db < DATABASES; db++) {
      one.call("SELECT", "" + db);
      other.call("SELECT", "" + db);
      TreeSet<String> keys = new TreeSet<>(RawReply.elements(one.call("KEYS", "*")));
      keys.addAll(RawReply.elements(other.call("KEYS", "*")));
      for (String bulk : keys) {
        String key = bulk.substring(bulk.indexOf('\n') + 1, bulk.length() - 2);
        String is = contents(one, key);
        String was = contents(other, key);
        if (!is.equals(was)) {
          all.append("\n").append(db).append(' ').append(key).append(RawReply.contrast(is, was));
        }
      }
    }
    return all.toString();
  }

  private static String contents(RawSocket server, String key) throws IOException {
    String type = server.call("TYPE", key);
    String value =
        type.startsWith("+zset") ? scores(server, key) : server.call("DEBUG", "DIGEST-VALUE", key);
    // Hydrion's maximum expiry time is one millisecond less than Redis's.
    String expiry =
        server.call("PEXPIRETIME", key).replace("" + Long.MAX_VALUE, "" + (Long.MAX_VALUE - 1));
    return value + expiry + type;
  }

  private static String scores(RawSocket server, String key) throws IOException {
    List<String> all =
        new ArrayList<>(RawReply.elements(server.call("ZRANGE", key, "0", "-1", "WITHSCORES")));
    for (int i = 1; i < all.size(); i += 2) {
      String score = all.get(i).substring(all.get(i).indexOf('\n')).replace("inf", "Infinity");
      all.set(i, Double.toString(Double.parseDouble(score) + 0.0)); // adding 0.0 turns -0 into 0
    }
    return all.toString();
  }

  static String info(RawSocket server, String field) throws IOException {
    return info(server, "replication", field);
  }

  static String info(RawSocket server, String section, String field) throws IOException {
    String all = server.call("INFO", section);
    int at = all.indexOf("\r\n" + field + ":") + field.length() + 3;
    return all.substring(at, all.indexOf('\r', at));
  }

  static void awaitLink(RawSocket replica) {
    soon().until(() -> info(replica, "master_link_status").equals("up"));
  }

  static void follow(RawSocket replica, int primaryPort) throws IOException {
    assertThat(replica.call("REPLICAOF", "127.0.0.1", "" + primaryPort)).startsWith("+OK");
  }

  @Test
  void replica_hasTheSameKeys() throws Exception {
    replica_hasTheSameKeys(OWN, OWN);
  }

  @Integration
  @ParameterizedTest
  @CsvSource({
    "REDIS_SERVER, hydrion",
    "VALKEY_SERVER, hydrion",
    "SYSTEM_REDIS, hydrion",
    "hydrion, SYSTEM_REDIS",
    "hydrion, REDIS_SERVER",
    "hydrion, VALKEY_SERVER"
  })
  void replica_hasTheSameKeys(String primaryMake, String replicaMake) throws Exception {
    int primaryPort = start(primaryMake);
    int replicaPort = start(replicaMake);
    try (RawSocket primary = new RawSocket(primaryPort);
        RawSocket replica = new RawSocket(replicaPort);
        RawSocket client = new RawSocket(primaryPort)) {
      List<String> leftOut = hasOtherDigests && primaryMake.equals(OWN) ? CONSUMING : List.of();
      change(client, commandCount, leftOut);
      follow(replica, primaryPort);
      change(client, commandCount, leftOut);
      awaitLink(replica);
      awaitSame(primary, replica);
      for (int i = 0; i < TestEffort.times(1); i++) {
        change(client, commandCount / 4, List.of());
        assertThat(primary.call("CLIENT", "KILL", "TYPE", "replica")).isEqualTo(":1\r\n");
        change(client, commandCount / 4, List.of());
        soon().until(() -> info(primary, "connected_slaves").equals("1"));
        awaitLink(replica);
      }
      awaitSame(primary, replica);
      assertThat(replica.call("SET", "a", "1")).startsWith("-READONLY");
      assertThat(replica.call("HELLO")).contains("\r\nrole\r\n$7\r\nreplica\r\n");

      assertThat(replica.call("REPLICAOF", "NO", "ONE")).startsWith("+OK");
      assertThat(replica.call("SET", "a", "1")).startsWith("+OK");
    }
  }

  @Test
  @Integration
  void longTransactions_withArgumentsOfAllSizes_reachAChainedReplica() throws Exception {
    int primaryPort = start(OWN);
    int middlePort = start(OWN, "appendonly", "yes");
    try (RawSocket primary = new RawSocket(primaryPort);
        RawSocket middle = new RawSocket(middlePort);
        RawSocket last = new RawSocket(start(OWN))) {
      follow(middle, primaryPort);
      awaitLink(middle);
      follow(last, middlePort);
      awaitLink(last);
      for (int i = 0; i < 5; i++) {
        primary.call("MULTI");
        for (int j = 0; j < 200; j++) {
          primary.call("SELECT", "" + random.nextInt(2));
          primary.call("RPUSH", "k" + j % 9, anyText(), "" + j, anyText());
        }
        assertThat(primary.call("EXEC")).startsWith("*400");
      }
      awaitSame(primary, last);
      assertThat(info(primary, "stats", "sync_full")).isEqualTo("1");
      assertThat(info(middle, "stats", "sync_full")).isEqualTo("1");
    }
  }

  private String anyText() {
    return (random.nextLong() + ".").repeat(random.nextInt(1 << random.nextInt(15)));
  }

  @Test
  void chainedReplica_followsThroughTheMiddle() throws Exception {
    chainedReplica_followsThroughTheMiddle(OWN, OWN, OWN);
  }

  @Integration
  @ParameterizedTest
  @CsvSource({"SYSTEM_REDIS, hydrion, VALKEY_SERVER", "hydrion, REDIS_SERVER, hydrion"})
  void chainedReplica_followsThroughTheMiddle(
      String primaryMake, String middleMake, String lastMake) throws Exception {
    int primaryPort = start(primaryMake);
    int middlePort = start(middleMake, "appendonly", "yes");
    int lastPort = start(lastMake);
    try (RawSocket primary = new RawSocket(primaryPort);
        RawSocket middle = new RawSocket(middlePort);
        RawSocket last = new RawSocket(lastPort)) {
      follow(middle, primaryPort);
      awaitLink(middle);
      follow(last, middlePort);
      change(primary, commandCount);
      awaitLink(last);
      change(primary, commandCount);
      awaitSame(primary, last);

      // Promote the middle server of the chain. Its replica must continue without a full sync.
      long copies = Long.parseLong(info(middle, "stats", "sync_full"));
      assertThat(middle.call("REPLICAOF", "NO", "ONE")).startsWith("+OK");
      change(middle, commandCount);
      awaitLink(last);
      awaitSame(middle, last);
      assertThat(info(middle, "stats", "sync_full")).isEqualTo(Long.toString(copies));
      assertThat(info(last, "master_replid")).isEqualTo(info(middle, "master_replid"));

      // The old primary can also resume without a full sync, unless its replication stream has
      // diverged.
      follow(primary, middlePort);
      awaitLink(primary);
      awaitSame(middle, primary);
    }
  }

  /**
   * Regression test: the largest replication timeouts used to overflow when converted to
   * milliseconds.
   */
  @Test
  @Integration
  void longestTimeouts_neverEnd() throws Exception {
    String longest = "" + Integer.MAX_VALUE;
    String[] settings = {"repl-timeout", longest, "repl-ping-replica-period", longest};
    int primaryPort = start(OWN, settings);
    try (RawSocket primary = new RawSocket(primaryPort);
        RawSocket replica = new RawSocket(start(OWN, settings))) {
      primary.call("SET", "a", "1");
      replica.call("REPLICAOF", "127.0.0.1", "" + primaryPort);
      await().atMost(AWAIT_TIMEOUT).until(() -> replica.call("GET", "a").equals("$1\r\n1\r\n"));
      await()
          .during(Duration.ofMillis(1500)) // the primary checks its replicas once per second
          .until(
              () -> primary.call("INFO"),
              info ->
                  info.contains("connected_slaves:1\r") && info.contains("master_repl_offset:0\r"));
      assertThat(primary.call("INFO", "stats")).contains("sync_full:1\r", "sync_partial_ok:0\r");
    }
  }

  @Test
  void replicaThatLeavesDuringAFullSync_isNoLongerListed() throws Exception {
    int primaryPort = start(OWN, "repl-diskless-sync-delay", "0");
    try (RawSocket primary = new RawSocket(primaryPort)) {
      for (int i = 0; i < 1000; i++) {
        primary.call("SET", "" + i, "1");
      }
      primary.call("CONFIG", "SET", "rdb-key-save-delay", "300000");
      try (FakeReplica replica = new FakeReplica(primaryPort)) {
        replica.send("PSYNC", "?", "-1");
        assertThat(replica.line()).startsWith("+FULLRESYNC");
        assertThat(info(primary, "connected_slaves")).isEqualTo("1");
      }
      soon().until(() -> info(primary, "connected_slaves").equals("0"));
      soon().until(() -> info(primary, "persistence", "rdb_bgsave_in_progress").equals("0"));
    }
  }

  @Test
  void replicaThatWasAwayForLong_getsWhatItLacks() throws Exception {
    int primaryPort = start(OWN, "repl-backlog-size", "16kb");
    int replicaPort = start(OWN);
    String large = "x".repeat(1 << 20);
    try (RawSocket primary = new RawSocket(primaryPort);
        RawSocket replica = new RawSocket(replicaPort)) {
      follow(replica, primaryPort);
      awaitLink(replica);
      follow(replica, TestPorts.free()); // nothing listens on this port
      soon().until(() -> info(primary, "connected_slaves").equals("0"));
      for (int i = 0; i < 8; i++) {
        assertThat(primary.call("SET", "" + i, large)).startsWith("+OK");
        change(primary, commandCount / 20);
      }
      follow(replica, primaryPort);
      awaitLink(replica);
      awaitSame(primary, replica);
      assertThat(info(primary, "stats", "sync_full")).isEqualTo("1");
    }
  }

  @Test
  void keysOfAWritableReplica_expireThere() throws Exception {
    keysOfAWritableReplica_expireThere(OWN);
  }

  @Integration
  @ParameterizedTest
  @ValueSource(strings = {"REDIS_SERVER"})
  void keysOfAWritableReplica_expireThere(String make) throws Exception {
    int primaryPort = start(OWN);
    int replicaPort = start(make, "replica-read-only", "no");
    try (RawSocket primary = new RawSocket(primaryPort);
        RawSocket replica = new RawSocket(replicaPort)) {
      follow(replica, primaryPort);
      awaitLink(replica);
      primary.call("DEBUG", "SET-ACTIVE-EXPIRE", "0");
      primary.call("SET", "theirs", "1", "PX", "1");
      soon().until(() -> replica.call("DBSIZE").equals(":1\r\n"));
      replica.call("SET", "own", "1", "PX", "1");
      replica.call("EVAL", "redis.call('SET', KEYS[1], '1', 'PX', '50')", "1", "scripted");
      replica.call("HSET", "hash", "a", "1");
      replica.call("PEXPIRE", "hash", "1");
      replica.call("SET", "lasting", "1");
      soon().until(() -> replica.call("DBSIZE").equals(":2\r\n"));
      assertThat(replica.call("EXISTS", "theirs", "lasting")).isEqualTo(":1\r\n");
    }
  }

  @Test
  void expiredKeyOfAWritableReplica_isRemovedByEachDeletion() throws Exception {
    expiredKeyOfAWritableReplica_isRemovedByEachDeletion(OWN);
  }

  @Integration
  @ParameterizedTest
  @ValueSource(strings = {"REDIS_SERVER"})
  void expiredKeyOfAWritableReplica_isRemovedByEachDeletion(String make) throws Exception {
    int primaryPort = start(OWN);
    int replicaPort = start(make, "replica-read-only", "no");
    try (RawSocket primary = new RawSocket(primaryPort);
        RawSocket replica = new RawSocket(replicaPort)) {
      follow(replica, primaryPort);
      awaitLink(replica);
      primary.call("DEBUG", "SET-ACTIVE-EXPIRE", "0");
      for (String deletion :
          List.of(
              "DEL key",
              "UNLINK key",
              "SUNIONSTORE key none",
              "ZUNIONSTORE key 1 none",
              "SORT none STORE key",
              "BITOP OR key none",
              "GEOSEARCHSTORE key none FROMLONLAT 0 0 BYRADIUS 1 m")) {
        primary.call("SET", "key", "1", "PX", "1");
        soon().until(() -> replica.call("DBSIZE").equals(":1\r\n"));
        soon().until(() -> replica.call("EXISTS", "key").equals(":0\r\n"));
        replica.call("BITOP", "OR", "copy", "key");
        assertThat(replica.call("DBSIZE")).as("after a read").isEqualTo(":1\r\n");
        replica.call(deletion.split(" "));
        assertThat(replica.call("DBSIZE")).as(deletion).isEqualTo(":0\r\n");
      }
    }
  }

  @Test
  void transaction_isSeenAsAWhole() throws Exception {
    int primaryPort = start(OWN);
    int replicaPort = start(OWN);
    try (RawSocket primary = new RawSocket(primaryPort);
        RawSocket replica = new RawSocket(replicaPort)) {
      follow(replica, primaryPort);
      awaitLink(replica);
      for (int i = 0; i < commandCount; i++) {
        primary.send("MULTI");
        primary.send("INCR", "one");
        primary.send("INCR", "other");
        primary.send("EXEC");
        String seen = replica.call("MGET", "one", "other");
        List<String> values = RawReply.elements(seen);
        assertThat(values.get(0)).as(seen).isEqualTo(values.get(1));
      }
    }
  }

  /** Sentinel changes a role in a transaction, which holds the shards that a full sync needs. */
  @Test
  void replicaOfInATransaction_duringAFullSync_isRefusedInsteadOfHanging() throws Exception {
    int primaryPort = start(OWN);
    int replicaPort = start(OWN);
    try (RawSocket primary = new RawSocket(primaryPort);
        RawSocket replica = new RawSocket(replicaPort)) {
      // A cancelled sync ends at its next read. Large values leave few delayed keys in its buffer.
      primary.call("CONFIG", "SET", "rdbcompression", "no");
      for (int i = 0; i < 1000; i++) {
        primary.call("SET", "k" + i, "v".repeat(16_000));
      }
      replica.call("CONFIG", "SET", "key-load-delay", "100000");
      follow(replica, primaryPort);
      await()
          .until(() -> replica.call("INFO", "replication").contains("master_sync_in_progress:1"));

      replica.call("MULTI");
      replica.call("REPLICAOF", "NO", "ONE");
      assertThat(replica.call("EXEC")).contains("-LOADING");
      assertThat(replica.call("REPLICAOF", "NO", "ONE")).isEqualTo("+OK\r\n");
    }
  }

  /** Returns the directives for a persistence mode, which is "snapshot" or an append log format. */
  private static String[] kept(String how) throws IOException {
    return how.equals("snapshot")
        ? new String[] {"port", "" + TestPorts.free(), "save", "3600 1"}
        : new String[] {"port", "" + TestPorts.free(), "appendonly", "yes", "log-format", how};
  }

  @ParameterizedTest
  @ValueSource(strings = {"snapshot", "aof", "wal"})
  void restartedReplica_needsNoFullSync(String how) throws Exception {
    int primaryPort = start(OWN);
    Path own = Files.createDirectories(directory.resolve("restarted"));
    String[] settings = kept(how);
    try (RawSocket primary = new RawSocket(primaryPort)) {
      try (Hydrion replica = Hydrion.start(KeptServers.config(own, settings));
          RawSocket client = new RawSocket(replica.port())) {
        follow(client, primaryPort);
        awaitLink(client);
        change(primary, commandCount);
        assertThat(primary.call("SELECT", "5")).startsWith("+OK");
        assertThat(primary.call("SET", "before", "1")).startsWith("+OK");
        awaitSame(primary, client);
      }
      // The replication stream is still in database 5.
      assertThat(primary.call("SET", "after", "1")).startsWith("+OK");
      change(primary, commandCount);
      String[] asReplica = {"replicaof", "127.0.0.1 " + primaryPort};
      try (Hydrion replica = Hydrion.start(KeptServers.config(own, settings, asReplica));
          RawSocket client = new RawSocket(replica.port())) {
        awaitLink(client);
        awaitSame(primary, client);
        assertThat(info(primary, "stats", "sync_full")).isEqualTo("1");
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"snapshot", "aof", "wal"})
  @Integration
  void restartedPrimary_causesNoFullSync(String how) throws Exception {
    int replicaPort = start(OWN);
    Path own = Files.createDirectories(directory.resolve("restarted"));
    String[] settings = kept(how);
    try (RawSocket replica = new RawSocket(replicaPort)) {
      for (int round = 0; round < 3; round++) {
        try (Hydrion primary = Hydrion.start(KeptServers.config(own, settings));
            RawSocket client = new RawSocket(primary.port())) {
          follow(replica, primary.port());
          awaitLink(replica);
          client.call("INCR", "brief"); // the key has expired on both primary and replica
          change(client, commandCount);
          awaitSame(client, replica);
          assertThat(info(client, "stats", "sync_full")).isEqualTo(round == 0 ? "1" : "0");
          client.call("DEBUG", "SET-ACTIVE-EXPIRE", "0");
          client.call("SET", "brief", "100", "PX", "1");
          assertThat(client.call("WAIT", "1", "20000")).isEqualTo(":1\r\n");
        }
      }
    }
  }

  /**
   * A replica may be promoted just before it stops when all nodes of a cluster are shut down at
   * once.
   */
  @ParameterizedTest
  @ValueSource(strings = {"snapshot", "aof"})
  void replicaPromotedJustBeforeItsRestart_letsItsFormerPrimaryResume(String how) throws Exception {
    int formerPort = start(OWN, "repl-ping-replica-period", "3600");
    Path own = Files.createDirectories(directory.resolve("restarted"));
    try (RawSocket former = new RawSocket(formerPort)) {
      try (Hydrion replica = Hydrion.start(KeptServers.config(own, kept(how)));
          RawSocket client = new RawSocket(replica.port())) {
        follow(client, formerPort);
        awaitLink(client);
        former.call("SET", "a", "1");
        awaitSame(former, client);
        assertThat(client.call("REPLICAOF", "NO", "ONE")).startsWith("+OK");
      }
      try (Hydrion primary = Hydrion.start(KeptServers.config(own, kept(how)));
          RawSocket client = new RawSocket(primary.port())) {
        client.call("SET", "a", "2");
        follow(former, primary.port());
        awaitLink(former);
        awaitSame(client, former);
        assertThat(info(client, "stats", "sync_full")).isEqualTo("0");
      }
    }
  }

  /**
   * A cluster node that was promoted just before it stopped first tries to follow its old primary
   * after the restart, and then becomes a primary.
   */
  @Test
  void restartedServer_promotedAfterFailingToConnect_causesNoFullSync() throws Exception {
    Path own = Files.createDirectories(directory.resolve("restarted"));
    String[] settings = kept("aof");
    try (RawSocket replica = new RawSocket(start(OWN))) {
      try (Hydrion primary = Hydrion.start(KeptServers.config(own, settings));
          RawSocket client = new RawSocket(primary.port())) {
        follow(replica, primary.port());
        awaitLink(replica);
        client.call("SET", "a", "1");
        awaitSame(client, replica);
        follow(replica, TestPorts.free()); // nothing listens on this port
      }
      try (Hydrion primary = Hydrion.start(KeptServers.config(own, settings));
          RawSocket client = new RawSocket(primary.port())) {
        follow(client, TestPorts.free());
        assertThat(client.call("REPLICAOF", "NO", "ONE")).startsWith("+OK");
        client.call("SET", "a", "2");
        follow(replica, primary.port());
        awaitLink(replica);
        awaitSame(client, replica);
        assertThat(info(client, "stats", "sync_full")).isEqualTo("0");
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"snapshot", "aof", "wal"})
  @Integration
  void restartedPrimary_sendsWhatReplicaLacks(String how) throws Exception {
    int replicaPort = start(OWN);
    Path own = Files.createDirectories(directory.resolve("restarted"));
    String[] settings = kept(how);
    String[] more = {"repl-backlog-size", "64mb"};
    try (RawSocket replica = new RawSocket(replicaPort)) {
      try (Hydrion primary = Hydrion.start(KeptServers.config(own, settings, more));
          RawSocket client = new RawSocket(primary.port())) {
        follow(replica, primary.port());
        awaitLink(replica);
        follow(replica, TestPorts.free()); // nothing listens on this port
        change(client, commandCount);
      }
      try (Hydrion primary = Hydrion.start(KeptServers.config(own, settings, more));
          RawSocket client = new RawSocket(primary.port())) {
        change(client, commandCount);
        follow(replica, primary.port());
        awaitLink(replica);
        awaitSame(client, replica);
        assertThat(info(client, "stats", "sync_full")).isEqualTo("0");
      }
    }
  }

  /**
   * A replica restarts its append log with each full sync, even if the next sync follows
   * immediately.
   */
  @Test
  void replicaThatLeavesItsPrimary_keepsItsLog() throws Exception {
    int[] primaries = {start(OWN), start(OWN)};
    int replicaPort = start(OWN, "appendonly", "yes");
    try (RawSocket replica = new RawSocket(replicaPort)) {
      String stream = info(replica, "replication", "master_replid");
      for (int round = 0; round < TestEffort.times(8); round++) {
        String old = stream;
        follow(replica, primaries[round % 2]);
        await()
            .pollDelay(Duration.ZERO)
            .pollInterval(Duration.ofNanos(100_000))
            .until(() -> !info(replica, "replication", "master_replid").equals(old));
        stream = info(replica, "replication", "master_replid");
      }
      awaitLink(replica);
      assertThat(info(replica, "persistence", "aof_enabled")).isEqualTo("1");
    }
  }

  /** Copies a running server's files, to capture the state that a kill would leave. */
  private static void copy(Path from, Path to) throws IOException {
    try (Stream<Path> all = Files.walk(from)) {
      for (Path path : all.toList()) {
        Files.copy(path, to.resolve(from.relativize(path)));
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"aof", "wal"})
  @Integration
  void killedReplica_getsWhatItLacks(String how) throws Exception {
    int primaryPort = start(OWN);
    Path own = Files.createDirectories(directory.resolve("own"));
    Path killed = directory.resolve("killed");
    String[] settings = kept(how);
    String[] asReplica = {"replicaof", "127.0.0.1 " + primaryPort, "appendfsync", "always"};
    try (RawSocket primary = new RawSocket(primaryPort)) {
      // The second run's log continues at the first one's replication offset.
      for (int round = 0; round < 2; round++) {
        try (Hydrion replica = Hydrion.start(KeptServers.config(own, settings, asReplica));
            RawSocket client = new RawSocket(replica.port())) {
          awaitLink(client);
          change(primary, commandCount);
          awaitSame(primary, client);
          primary.call("SELECT", "5");
          primary.call("INCR", "once");
          assertThat(primary.call("WAITAOF", "0", "1", "20000")).endsWith(":1\r\n");
          if (round == 1) {
            copy(own, killed);
          }
        }
      }
      primary.call("INCR", "once"); // the replication stream is still in database 5
      try (Hydrion replica = Hydrion.start(KeptServers.config(killed, settings, asReplica));
          RawSocket client = new RawSocket(replica.port())) {
        awaitLink(client);
        awaitSame(primary, client);
        assertThat(info(primary, "stats", "sync_full")).isEqualTo("1");
      }
    }
  }

  /**
   * With {@code appendfsync no}, only a rewrite makes a replica's log durable. Writes that follow
   * the rewrite's snapshot must neither hide it from WAITAOF, nor count as durable themselves.
   */
  @ParameterizedTest
  @CsvSource({
    "yes, 'REPLICAOF NO ONE; SET b 1; REPLICAOF 127.0.0.1 %d'",
    "no, CONFIG SET appendonly yes",
    "yes, BGREWRITEAOF"
  })
  @Integration
  void waitAof_countsTheRewriteOfAReplicaThatNeverFsyncs(String appendOnly, String rewrite)
      throws Exception {
    int primaryPort = start(OWN);
    int replicaPort = start(OWN, "appendonly", appendOnly, "appendfsync", "no");
    try (RawSocket primary = new RawSocket(primaryPort);
        RawSocket waiting = new RawSocket(primaryPort);
        RawSocket replica = new RawSocket(replicaPort)) {
      replica.call("REPLICAOF", "127.0.0.1", "" + primaryPort);
      awaitLink(replica);
      soon().until(() -> info(replica, "persistence", "aof_rewrite_in_progress").equals("0"));
      primary.call("INCR", "a");
      assertThat(primary.call("WAIT", "1", "20000")).isEqualTo(":1\r\n");
      waiting.call("INCR", "a");
      waiting.send("WAITAOF", "0", "1", "0");
      soon().until(() -> info(primary, "clients", "blocked_clients").equals("1"));
      assertThat(primary.call("WAIT", "1", "20000")).isEqualTo(":1\r\n");

      for (String command : rewrite.formatted(primaryPort).split("; ")) {
        assertThat(replica.call(command.split(" "))).startsWith("+");
      }
      soon()
          .until(
              () -> {
                primary.call("INCR", "a");
                return info(primary, "clients", "blocked_clients").equals("0");
              });
      assertThat(waiting.reply(20_000)).endsWith(":1\r\n");

      primary.call("INCR", "a");
      assertThat(primary.call("WAIT", "1", "20000")).isEqualTo(":1\r\n");
      assertThat(primary.call("WAITAOF", "0", "1", "1")).endsWith(":0\r\n");
    }
  }

  /** BGREWRITEAOF opens a log even with {@code appendonly no}, but a restart would not load it. */
  @Test
  @Integration
  void waitAof_doesNotCountAReplicaThatOnlyRewrites() throws Exception {
    int primaryPort = start(OWN);
    int replicaPort = start(OWN, "replicaof", "127.0.0.1 " + primaryPort);
    try (RawSocket primary = new RawSocket(primaryPort);
        RawSocket replica = new RawSocket(replicaPort)) {
      awaitLink(replica);
      for (int i = 0; i < 200; i++) {
        primary.call("INCR", "key" + i);
      }
      assertThat(primary.call("WAIT", "1", "20000")).isEqualTo(":1\r\n");
      replica.call("CONFIG", "SET", "rdb-key-save-delay", "100000");
      replica.call("BGREWRITEAOF");

      // The timeout covers an fsync and the acknowledgements before and after it.
      assertThat(primary.call("WAITAOF", "0", "1", "3000")).endsWith(":0\r\n");
      assertThat(info(replica, "persistence", "aof_rewrite_in_progress")).isEqualTo("1");
      replica.call("CONFIG", "SET", "rdb-key-save-delay", "0");
    }
  }

  @Test
  void failover_swapsTheRoles() throws Exception {
    failover_swapsTheRoles(OWN);
  }

  @Integration
  @ParameterizedTest
  @ValueSource(strings = {"REDIS_SERVER", "VALKEY_SERVER"})
  void failover_swapsTheRoles(String make) throws Exception {
    int firstPort = start(OWN);
    int otherPort = start(make);
    try (RawSocket first = new RawSocket(firstPort);
        RawSocket other = new RawSocket(otherPort)) {
      assertThat(first.call("FAILOVER")).startsWith("-ERR FAILOVER requires connected replicas.");
      follow(other, firstPort);
      awaitLink(other);
      change(first, commandCount);

      assertThat(first.call("FAILOVER", "TO", "127.0.0.1", "" + otherPort)).startsWith("+OK");
      soon().until(() -> info(other, "role").equals("master"));
      awaitLink(first);
      assertThat(first.call("SET", "a", "1")).startsWith("-READONLY");
      change(other, commandCount);
      awaitSame(other, first);

      soon().until(() -> other.call("FAILOVER").startsWith("+OK"));
      soon().until(() -> info(first, "role").equals("master"));
      awaitLink(other);
      change(first, commandCount);
      awaitSame(first, other);
      assertThat(info(first, "stats", "sync_full")).isEqualTo("1");
    }
  }

  /**
   * Follows the steps of docs/guides/migrate.md while a client increments a counter. The client
   * switches to Hydrion when Redis refuses a write.
   */
  @Test
  @Integration
  void movingFromRedisUnderLoad_losesNothing() throws Exception {
    int oldPort = start("REDIS_SERVER");
    int newPort = start(OWN);
    try (RawSocket old = new RawSocket(oldPort);
        RawSocket next = new RawSocket(newPort);
        RawSocket client = new RawSocket(oldPort)) {
      FutureTask<Long> counting =
          new FutureTask<>(
              () -> {
                long count = 0;
                while (client.call("INCR", "count").startsWith(":")) {
                  count++;
                }
                return count;
              });
      Thread.startVirtualThread(counting);
      follow(next, oldPort);
      awaitLink(next);
      soon().until(() -> old.call("FAILOVER").startsWith("+OK"));
      long count = counting.get(AWAIT_TIMEOUT.toSeconds(), TimeUnit.SECONDS);
      soon().until(() -> info(next, "role").equals("master"));
      assertThat(next.call("INCR", "count")).isEqualTo(":" + (count + 1) + "\r\n");
      awaitSame(next, old);
    }
  }

  @Test
  void restartedReplica_leavesExpiryToItsPrimary() throws Exception {
    int primaryPort = start(OWN);
    Path own = Files.createDirectories(directory.resolve("restarted"));
    Config config =
        KeptServers.config(own, kept("snapshot"), "replicaof", "127.0.0.1 " + primaryPort);
    try (RawSocket primary = new RawSocket(primaryPort)) {
      try (Hydrion replica = Hydrion.start(config);
          RawSocket client = new RawSocket(replica.port())) {
        awaitLink(client);
        primary.call("DEBUG", "SET-ACTIVE-EXPIRE", "0");
        primary.call("HSETEX", "hash", "PX", "1", "FIELDS", "1", "a", "1");
        assertThat(primary.call("WAIT", "1", "0")).isEqualTo(":1\r\n");
      }
      try (Hydrion replica = Hydrion.start(config);
          RawSocket client = new RawSocket(replica.port())) {
        assertThat(client.call("DBSIZE")).isEqualTo(":1\r\n");
      }
    }
  }

  @Test
  @Integration
  void changesForAnAbsentReplica_areKeptForALimitedTime() throws Exception {
    int primaryPort = start(OWN, "repl-backlog-size", "16kb");
    try (RawSocket primary = new RawSocket(primaryPort);
        RawSocket absent = new RawSocket(start(OWN));
        RawSocket present = new RawSocket(start(OWN))) {
      follow(absent, primaryPort);
      follow(present, primaryPort);
      assertThat(primary.call("WAIT", "2", "0")).isEqualTo(":2\r\n");
      follow(absent, TestPorts.free()); // nothing listens on this port
      soon().until(() -> info(primary, "connected_slaves").equals("1"));
      primary.call("SET", "a", "x".repeat(100_000));
      assertThat(primary.call("WAIT", "1", "0")).isEqualTo(":1\r\n");
      assertThat(Long.parseLong(info(primary, "repl_backlog_histlen"))).isGreaterThan(100_000);

      primary.call("CONFIG", "SET", "repl-backlog-ttl", "1");
      soon().until(() -> info(primary, "repl_backlog_histlen").equals("16384"));
    }
  }

  /** Increments the keys in round-robin order, in one pipeline. */
  private static void count(RawSocket client, List<String> keys, int rounds) throws IOException {
    ByteArrayOutputStream pipeline = new ByteArrayOutputStream();
    pipeline.write(RawSocket.encode("CLIENT", "REPLY", "OFF"));
    for (int i = 0; i < rounds * keys.size(); i++) {
      pipeline.write(RawSocket.encode("INCR", keys.get(i % keys.size())));
    }
    client.send(pipeline.toByteArray());
    assertThat(client.call("CLIENT", "REPLY", "ON")).startsWith("+OK");
  }

  @ParameterizedTest
  @ValueSource(strings = {"aof", "wal"})
  @Integration
  void replicaThatIsBehind_logsAndPassesOnWhatItApplies(String format) throws Exception {
    int primaryPort = start(OWN);
    int middlePort = start(OWN, "io-threads", "3", "appendonly", "yes", "log-format", format);
    try (RawSocket primary = new RawSocket(primaryPort);
        RawSocket middle = new RawSocket(middlePort);
        RawSocket last = new RawSocket(start(OWN, "io-threads", "1"))) {
      follow(middle, primaryPort);
      awaitLink(middle);
      follow(last, middlePort);
      awaitLink(last);
      soon().until(() -> info(middle, "persistence", "aof_rewrite_in_progress").equals("0"));
      middle.call("CLIENT", "PAUSE", "600000", "WRITE");
      for (int i = 0; i < 10; i++) {
        change(primary, commandCount);
        count(primary, List.of("n0", "n1", "n2", "n3", "n4", "n5"), 200);
      }
      middle.call("CLIENT", "UNPAUSE");

      assertThat(primary.call("WAIT", "1", "0")).isEqualTo(":1\r\n");

      awaitSame(primary, middle);
      awaitSame(primary, last);
      assertThat(middle.call("DEBUG", "LOADAOF")).startsWith("+OK");
      awaitSame(primary, middle);
      assertThat(info(primary, "stats", "sync_full")).isEqualTo("1");
    }
  }

  @Test
  @Integration
  void replicaThatIsBehind_showsOnlyPrefixesOfTheStream_whileItsLocksChange() throws Exception {
    int rounds = 30_000;
    AtomicInteger polls = new AtomicInteger();
    List<String> keys = List.of("a", "b", "c", "d", "e", "f", "g", "h");
    String[] read = Stream.concat(Stream.of("MGET"), keys.stream()).toArray(String[]::new);
    int primaryPort = start(OWN);
    try (RawSocket primary = new RawSocket(primaryPort);
        RawSocket replica = new RawSocket(start(OWN, "io-threads", "3"))) {
      count(primary, keys, 1);
      follow(replica, primaryPort);
      awaitLink(replica);
      replica.call("CLIENT", "PAUSE", "600000", "WRITE");
      count(primary, keys, rounds - 1);
      replica.call("CLIENT", "UNPAUSE");

      soon()
          .pollInterval(Duration.ofMillis(1))
          .until(
              () -> {
                String shards = "" + (1 + polls.incrementAndGet() * 7 % 32);
                assertThat(replica.call("CONFIG", "SET", "shards", shards)).isEqualTo("+OK\r\n");
                List<Integer> counts =
                    RawReply.elements(replica.call(read)).stream()
                        .map(bulk -> Integer.valueOf(bulk.substring(bulk.indexOf('\n')).strip()))
                        .toList();
                assertThat(counts).isSortedAccordingTo(Comparator.reverseOrder());
                assertThat(counts.getFirst() - counts.getLast()).isLessThanOrEqualTo(1);
                return counts.getLast() == rounds;
              });
    }
  }

  @Test
  @Integration
  void replicaWithTooFewDatabases_neitherMisplacesNorConfirmsAWrite() throws Exception {
    int primaryPort = start(OWN);
    try (RawSocket primary = new RawSocket(primaryPort);
        RawSocket replica = new RawSocket(start(OWN, "databases", "2"))) {
      primary.call("SET", "a", "0");
      follow(replica, primaryPort);
      awaitLink(replica);
      primary.call("SELECT", "5");
      primary.call("SET", "a", "5");

      soon().until(() -> !info(primary, "stats", "sync_full").equals("1"));
      assertThat(primary.call("WAIT", "1", "1")).isEqualTo(":0\r\n");
      assertThat(replica.call("GET", "a")).isEqualTo("$1\r\n0\r\n");

      primary.call("DEL", "a");
      primary.call("SELECT", "1");
      primary.call("SET", "a", "1");
      awaitSame(primary, replica);
    }
  }
}
