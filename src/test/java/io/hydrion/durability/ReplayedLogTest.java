package io.hydrion.durability;

import static io.hydrion.testing.KeptServers.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.TestServers;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.NightlyRandom;
import io.hydrion.testing.RandomCommands;
import io.hydrion.testing.RawReply;
import io.hydrion.testing.RawSocket;
import io.hydrion.testing.RealRedis;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestPorts;
import io.hydrion.testing.TestSeed;
import io.hydrion.testing.WindowsDisk;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs random commands, and checks that a new server that replays the append log ends up with the
 * same keys.
 */
@Integration
public class ReplayedLogTest {
  private static final int ROUNDS = 5;
  private final int commandCount = TestEffort.times(1_500);
  private static final int DATABASES = 16;
  private static final int WAIT_MILLIS = 20_000;

  /**
   * Templates of commands whose effects depend on randomness, the clock or the memory layout of
   * values.
   */
  public static final String[] FORMS = {
    "SPOP <s> [<i>]",
    "SPOP <s> 2",
    "SADD <s> <m>+",
    "SADD <s> <int>+",
    "SET <k> <v> PX <short>",
    "SET <k> <v> EX 100 GET",
    "PSETEX <k> <short> <v>",
    "GETEX <k> PX <short>",
    "PEXPIRE <any> <short>",
    "PEXPIRE <any> <short> [NX|XX|GT|LT]",
    "SCAN 0 COUNT 100",
    "RANDOMKEY",
    "GEORADIUS <g> <lonlat> 5000 km COUNT 2 ANY STORE <z>",
    "BLPOP <l> <l> 0.01",
    "BLMPOP 0.01 2 <l> <l> LEFT COUNT 3",
    "BZMPOP 0.01 2 <z> <z> MAX COUNT 3",
    "XADD <x> * <fv>+",
    "XADD <x> MAXLEN ~ 3 [LIMIT 2] * <fv>",
    "XADD <x> MINID ~ <id> * <fv>",
    "XADD <x> <id> <fv>",
    "XADD <x> <id> <fv>",
    "XTRIM <x> MAXLEN|MINID ~ <i> LIMIT <i>",
    "XGROUP CREATE <x> g1|g2 0 MKSTREAM",
    "XREADGROUP GROUP g1|g2 c1|c2 [COUNT <i>] [NOACK] STREAMS <x> >|0",
    "XREADGROUP GROUP g1|g2 c1|c2 COUNT 2 STREAMS <x> >",
    "XCLAIM <x> g1|g2 c1|c2 <i> <id>+ [IDLE <i>|TIME <i>] [RETRYCOUNT <i>] [FORCE] [LASTID <id>]",
    "XCLAIM <x> g1|g2 c1|c2 0 <id>+ FORCE [JUSTID] [LASTID <id>]",
    "XAUTOCLAIM <x> g1|g2 c1|c2 <i> 0 COUNT 3",
    "XDEL <x> <id>+",
    "DEL <x>",
    "PFADD <p> <m>+",
    "PFCOUNT <p>",
    "BITFIELD <k> OVERFLOW FAIL INCRBY u2 <boff> 5 INCRBY i5 <boff> 100",
  };

  /** Templates of commands that Redis 7.0 lacks, or for which it breaks ties arbitrarily. */
  private static final String[] NEWER_FORMS = {
    "SORT <s> ALPHA BY {a}n* STORE <l>",
    "HSET <h> <fv>+",
    "HEXPIRE <h> <sec> [NX|XX|GT|LT] FIELDS 2 <m> <m>",
    "HPEXPIRE <h> <short> FIELDS 2 <m> <m>",
    "HPEXPIRE <h> <short> NX|XX|GT|LT FIELDS 2 <m> <m>",
    "HPEXPIREAT <h> 4000000000000|1 FIELDS 1 <m>",
    "HPERSIST <h> FIELDS 2 <m> <m>",
    "HGETEX <h> [EX 10|PX <short>|PXAT 4000000000000|PERSIST] FIELDS 2 <m> <m>",
    "HGETEX <h> EXAT 1 FIELDS 1 <m>",
    "HGETEX <h> PX <short> FIELDS 1 <m>",
    "HSETEX <h> [FNX|FXX] PX <short> FIELDS 2 <fv> <fv>",
    "HSETEX <h> KEEPTTL FIELDS 1 <fv>",
    "HSETEX <h> PXAT 1 FIELDS 1 <fv>",
    "HGETDEL <h> FIELDS 2 <m> <m>",
    "HINCRBY <h> <m> 5",
    "HINCRBYFLOAT <h> <m> 0.5",
    "HSETNX <h> <fv>",
    "HRANDFIELD <h>",
    "SET <k> <v> [GET] IFEQ|IFNE <v> [KEEPTTL|PX <short>]",
    "DELEX <k> IFEQ|IFNE <v>",
    "DELIFEQ <k> <v>",
    "MSETEX 2 <k> <v> <k> <v> [NX|XX] [KEEPTTL|PX <short>]",
    "INCREX <k> [UBOUND 9] [SATURATE] [PX <short>]",
    "INCREX <k> BYFLOAT 0.3 [PERSIST]",
    "LMOVEM <l> <l> LEFT|RIGHT LEFT|RIGHT COUNT|EXACTLY 3 OBO|BULK",
    "BITOP DIFF|DIFF1|ANDOR|ONE <k> <k> <k>",
    "ZUNIONSTORE <z> 2 <z> <s> AGGREGATE COUNT",
    "XADD <x> IDMP p1|p2 a|b|c * <fv>",
    "XADD <x> IDMPAUTO p1|p2 DELREF MAXLEN ~ 3 * <fv>",
    "XADD <x> ACKED MAXLEN 3 * <fv>",
    "XTRIM <x> MINID ~ <id> [LIMIT 4] DELREF|ACKED",
    "XNACK <x> g1|g2 SILENT|FAIL|FATAL IDS 2 <id> <id> [FORCE]",
    "XREADGROUP GROUP g1|g2 c1|c2 [COUNT 2] CLAIM <i> STREAMS <x> >",
    "XCFGSET <x> IDMP-MAXSIZE 2",
    "XDELEX <x> KEEPREF|DELREF|ACKED IDS 2 <id> <id>",
    "XACKDEL <x> g1|g2 KEEPREF|DELREF|ACKED IDS 1 <id>",
  };

  private static final String LAST = Long.toUnsignedString(-2);

  private static final String[] WAITING_FORMS = {
    "BLPOP|BRPOP <l> <l> 0",
    "BLMOVE <l> <l> LEFT|RIGHT LEFT|RIGHT 0",
    "BRPOPLPUSH <l> <l> 0",
    "BLMPOP 0 2 <l> <l> LEFT|RIGHT COUNT 2",
    "BZPOPMIN|BZPOPMAX <z> <z> 0",
    "BZMPOP 0 2 <z> <z> MIN|MAX COUNT 2",
    "XREADGROUP GROUP g1|g2 c1|c2 BLOCK 0 [NOACK] STREAMS <x> >",
  };

  @TempDir Path directory;

  private final ManualClock clock = new ManualClock();
  private long seed;
  private SplittableRandom random;
  private RandomCommands commands;
  private boolean hasNewer;

  /**
   * Whether values may have been re-encoded, as by an AOF rewrite, so that their encodings cannot
   * be compared.
   */
  private boolean isRewritten;

  private void prepare(String title) {
    seed = TestSeed.get();
    random = new SplittableRandom(seed);
    commands = new RandomCommands(random.split(), true);
  }

  private Hydrion start(Clock of, String... more) {
    String[] kept = {
      "appendonly",
      "yes",
      "stream-node-max-entries",
      "3",
      "set-max-intset-entries",
      "8",
      "hash-max-listpack-entries",
      "4",
      "shards",
      "4"
    };
    return TestServers.start(
        KeptServers.config(directory, kept, more), of, random.split(), new WindowsDisk());
  }

  @ParameterizedTest
  @ValueSource(strings = {"aof", "wal"})
  void nextServer_hasTheSameKeys(String format) throws Exception {
    prepare(format);
    hasNewer = true;
    for (int round = 0; round < ROUNDS; round++) {
      isRewritten = false;
      TreeMap<String, String> before;
      try (Hydrion server = start(clock, "log-format", format)) {
        change(server, true);
        if (random.nextBoolean()) {
          rewrite(server);
          change(server, true);
        }
        before = keys(server.port());
      }
      try (Hydrion server = start(clock, "log-format", format)) {
        String title = "round " + round + ", seed " + seed;
        assertSame(title, keys(server.port()), before);
      }
    }
  }

  /**
   * An ACKED stream trim stops at a block boundary, and loading a snapshot packs the entries into
   * different blocks.
   */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "XTRIM x MAXLEN 3 ACKED",
        "XTRIM x MAXLEN ~ 4 LIMIT 9 ACKED",
        "XADD x ACKED MAXLEN 4 9-0 f v",
        "XADD x ACKED MAXLEN = 5 * f v",
        "XADD x IDMP maxlen minid ACKED MAXLEN 6 * f v"
      })
  void trimThatSkipsPendingEntries_deletesTheSameAfterARewrite(String trim) throws Exception {
    prepare(trim);
    for (int pending = 2; pending <= 5; pending++) {
      TreeMap<String, String> before;
      try (Hydrion server = start(clock)) {
        HydrionClient client = server.newClient();
        run(client, "DEL", "x");
        for (int i = 1; i <= 7; i++) {
          run(client, "XADD", "x", i + "-0", "f", "v");
        }
        run(client, "XDEL", "x", "1-0");
        run(client, "XGROUP", "CREATE", "x", "g", "$");
        for (int i = 2; i <= pending; i++) {
          run(client, "XCLAIM", "x", "g", "c", "0", i + "-0", "FORCE");
        }
        rewrite(server);
        await().until(() -> KeptServers.info(client, "aof_rewrite_in_progress").equals("0"));
        run(client, trim.split(" "));
        before = keys(server.port());
      }
      try (Hydrion server = start(clock)) {
        assertSame("pending up to " + pending, keys(server.port()), before);
      }
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "HINCRBY h f 1",
        "HINCRBYFLOAT h f 1",
        "HSETNX h f 1",
        "HSETEX h FNX FIELDS 1 f 1",
        "HSETEX h KEEPTTL FIELDS 1 f 1"
      })
  void writeToAnExpiredField_inImportMode_isReplayed(String write) {
    prepare(write);
    try (Hydrion server = start(clock)) {
      HydrionClient client = server.client();
      run(client, "CONFIG", "SET", "import-mode", "yes");
      run(client, "HSET", "h", "f", "5", "g", "1");
      run(client, "HPEXPIRE", "h", "5", "FIELDS", "1", "f");
      clock.advanceMillis(10);
      run(client, write.split(" "));
      assertThat(run(client, "HGET", "h", "f")).isEqualTo("1");
    }
    try (Hydrion server = start(clock)) {
      assertThat(run(server.client(), "HGET", "h", "f")).isEqualTo("1");
    }
  }

  @Test
  void hsetexOnTheLastExpiredField_isReplayedWithTheBlessing() {
    prepare("blessing");
    try (Hydrion server = start(clock)) {
      HydrionClient client = server.client();
      run(client, "DEBUG", "SET-ACTIVE-EXPIRE", "0");
      run(client, "HSETEX", "h", "PX", "5", "FIELDS", "1", "f", "x");
      run(client, "BLESS", "SET", "h", "NO-EVICT");
      clock.advanceMillis(10);
      run(client, "HSETEX", "h", "FNX", "FIELDS", "1", "f", "1");
      assertThat(run(client, "BLESS", "GET", "h")).contains("NO-EVICT");
    }
    try (Hydrion server = start(clock)) {
      assertThat(run(server.client(), "BLESS", "GET", "h")).contains("NO-EVICT");
      assertThat(run(server.client(), "HGET", "h", "f")).isEqualTo("1");
    }
  }

  /**
   * The log deletes the expired field first, and with it the key and the key's TTL. As in Redis,
   * only HSETEX keeps that TTL.
   */
  @ParameterizedTest
  @CsvSource({
    "HINCRBY h f 1, -1",
    "HINCRBYFLOAT h f 1, -1",
    "HSETNX h f 1, -1",
    "HSETEX h FNX FIELDS 1 f 1, 1000",
    "HSETEX h XX FNX EX 5000 FIELDS 1 f 1, 1000",
    "HSETEX h KEEPTTL FIELDS 1 f 1, 1000",
    "HSETEX h KEEPTTL FIELDS 2 g 1 f 1, 1000"
  })
  void writeThatRemovesTheLastExpiredField_isReplayedWithTheSameTtl(String write, String ttl)
      throws Exception {
    prepare(write);
    TreeMap<String, String> before;
    try (Hydrion server = start(clock)) {
      HydrionClient client = server.newClient();
      assertThat(run(client, "DEBUG", "SET-ACTIVE-EXPIRE", "0")).isEqualTo("OK");
      run(client, "HSETEX h PX 10 FIELDS 1 f 5".split(" "));
      run(client, "EXPIRE", "h", "1000");
      clock.advanceMillis(10);
      run(client, write.split(" "));
      assertThat(run(client, "HGET", "h", "f")).isEqualTo("1");
      assertThat(run(client, "TTL", "h")).isEqualTo(ttl);
      before = keys(server.port());
    }
    try (Hydrion server = start(clock)) {
      assertSame(write, keys(server.port()), before);
    }
  }

  @Test
  void idempotentIds_surviveEntriesFromTheFuture_andExpireAsBefore() throws Exception {
    prepare("idempotent");
    TreeMap<String, String> before;
    String[] add = "XADD x IDMP p a * f v".split(" ");
    String id;
    try (Hydrion server = start(clock)) {
      HydrionClient client = server.newClient();
      String expired = run(client, add);
      assertThat(run(client, add)).isEqualTo(expired);
      clock.advanceMillis(200_000);
      id = run(client, add);
      assertThat(id).isNotEqualTo(expired);
      run(client, "XADD x 4000000000000-0 f v".split(" "));
      run(client, "XADD x IDMP p b * f v".split(" "));
      assertThat(run(client, add)).isEqualTo(id);
      before = keys(server.port());
    }
    ManualClock behind = new ManualClock();
    for (Clock each : List.of(behind, clock)) {
      try (Hydrion server = start(each)) {
        assertSame("replayed", keys(server.port()), before);
      }
    }
    try (Hydrion server = start(clock)) {
      assertThat(run(server.newClient(), add)).isEqualTo(id);
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "XADD x IDMP p a * f v; XADD x IDMP p b * f v",
        "XADD x 1 f v; XADD x NOMKSTREAM MAXLEN ~ 0 LIMIT 9 IDMPAUTO p * f v",
        "XADD x 1 f v; XCFGSET x IDMP-DURATION 500",
        "XADD x 1 f v; XCFGSET x IDMP-MAXSIZE 3",
        "XADD x 4000000000000 f v; XIDMPRECORD x p a 4000000000000",
        "XADD x IDMP p a * f v; XTRIM x MAXLEN 0; BGREWRITEAOF",
        "XADD x IDMP p a * f v; XTRIM x MAXLEN 0; XSETID x 1; XADD x IDMP p a * f v",
        "XADD x IDMP p a * f v; XTRIM x MAXLEN 0; XSETID x 1; XADD x IDMP p b * f v; XADD x IDMP p"
            + " a * f v"
      })
  void idempotentIds_areTheSameWithOtherDefaults(String lines) throws Exception {
    prepare(lines);
    TreeMap<String, String> before;
    try (Hydrion server =
        start(clock, "stream-idmp-duration", "500", "aof-use-rdb-preamble", "no")) {
      HydrionClient client = server.newClient();
      for (String line : lines.split("; ", -1)) {
        assertThat(run(client, line.split(" "))).doesNotContain("ERR");
      }
      await().until(() -> KeptServers.info(client, "aof_rewrite_in_progress").equals("0"));
      before = keys(server.port());
    }
    try (Hydrion server = start(clock)) {
      assertSame(lines, keys(server.port()), before);
    }
  }

  @Test
  void restoringClient_mayReferToDeletedEntries() {
    prepare("restoring");
    try (Hydrion server = start(clock)) {
      HydrionClient client = server.newClient();
      run(client, "XGROUP CREATE x g 0 MKSTREAM".split(" "));
      run(client, "REPLCONF", "restoring", "1");
      assertThat(run(client, "XIDMPRECORD x p a 1-0".split(" "))).contains("OK");
      run(client, "XCLAIM x g c 0 1-0 FORCE JUSTID".split(" "));
      run(client, "XNACK x g FAIL IDS 1 2-0 FORCE".split(" "));
      assertThat(run(client, "XPENDING", "x", "g")).contains("1-0", "2-0");
    }
  }

  @Test
  void redis_hasTheSameKeys() throws Exception {
    prepare("Redis");
    String checksums = random.nextBoolean() ? "yes" : "no";
    for (int round = 0; round < ROUNDS; round++) {
      TreeMap<String, String> before;
      String digest;
      try (Hydrion server = start(Clock.system(), "aof-checksums", checksums)) {
        change(server, false);
        if (round % 2 == 1) {
          rewrite(server);
          change(server, false);
        }
        isRewritten = true; // Redis reports encodings differently from Hydrion
        before = keys(server.port());
      }
      try (Hydrion server = start(Clock.system(), "aof-checksums", checksums)) {
        assertSame("round " + round + ", seed " + seed, keys(server.port()), before);
        digest = digest(server.port());
      }
      int port = TestPorts.free();
      String[] arguments = {"--port", "" + port, "--appendonly", "yes", "--save", ""};
      List<String> all = new ArrayList<>(List.of(arguments));
      all.addAll(List.of("--enable-debug-command", "yes"));
      all.addAll(List.of("--stream-node-max-entries", "3"));
      try (RealRedis redis = RealRedis.start(directory, port, all.toArray(String[]::new))) {
        await()
            .atMost(Duration.ofMillis(WAIT_MILLIS))
            .until(() -> redis.call("PING").equals(List.of("PONG")));
        assertSame("round " + round + ", seed " + seed, keys(port), before);
        assertThat(redis.call("DEBUG", "DIGEST"))
            .as("round " + round + ", seed " + seed + ": " + before.size() + " keys")
            .containsExactly(digest);
      }
    }
  }

  /**
   * Checks the append log after every command, because later commands could mask a change that was
   * not logged.
   */
  @Test
  @NightlyRandom
  void whatChangesKeys_isLogged() {
    prepare("logged");
    hasNewer = true;
    try (Hydrion server = start(clock)) {
      HydrionClient client = server.newClient();
      HydrionClient observer = server.newClient();
      run(observer, "DEBUG", "SET-ACTIVE-EXPIRE", "0"); // so that only commands change keys
      String digest = run(observer, "DEBUG", "DIGEST");
      for (int i = 0; i < commandCount; i++) {
        String[] words = nextCommand();
        if (mayWait(words)) {
          continue;
        }
        long logged = logSize(observer);
        String reply = run(client, words);
        String after = run(observer, "DEBUG", "DIGEST");
        if (!after.equals(digest) && logSize(observer) <= logged) {
          await("seed " + seed + ", " + List.of(words) + " replies " + reply)
              .atMost(Duration.ofMillis(WAIT_MILLIS))
              // The reported log size is updated in two steps.
              .until(() -> logSize(observer) > logged);
        }
        digest = after;
        if (random.nextInt(20) == 0) {
          clock.advanceMillis(random.nextInt(30));
        }
      }
    }
  }

  private static long logSize(HydrionClient client) {
    return Long.parseLong(KeptServers.info(client, "aof_current_size"))
        + Long.parseLong(KeptServers.info(client, "aof_buffer_length"));
  }

  private String[] nextCommand() {
    return switch (random.nextInt(hasNewer ? 5 : 3)) {
      case 0 -> commands.next();
      case 1, 2 -> commands.of(FORMS);
      case 3 -> commands.of(RandomCommands.ARRAY_FORMS);
      default -> commands.of(NEWER_FORMS);
    };
  }

  /**
   * Returns whether a command may block, which would never time out while the test clock is frozen.
   */
  private static boolean mayWait(String[] words) {
    return words[0].startsWith("B") && !words[0].startsWith("BIT");
  }

  private static String digest(int port) throws IOException {
    try (RawSocket socket = new RawSocket(port)) {
      return socket.call("DEBUG", "DIGEST").substring(1).trim();
    }
  }

  private void rewrite(Hydrion server) throws IOException {
    try (RawSocket socket = new RawSocket(server.port())) {
      assertThat(socket.call("BGREWRITEAOF")).startsWith("+Background");
      isRewritten = true;
      if (random.nextBoolean()) {
        await()
            .atMost(Duration.ofMillis(WAIT_MILLIS))
            .until(() -> socket.call("INFO", "persistence").contains("aof_rewrite_in_progress:0"));
      }
    }
  }

  /** Runs random commands; some clients wait, and the clock is moved now and then. */
  private void change(Hydrion server, boolean movesClock) throws IOException {
    try (RawSocket one = new RawSocket(server.port());
        RawSocket waiting = new RawSocket(server.port())) {
      String id = waiting.call("CLIENT", "ID").substring(1).trim();
      boolean waits = false;
      one.call("SELECT", "" + random.nextInt(2));
      for (int i = 0; i < commandCount; i++) {
        String[] words = nextCommand();
        if (movesClock && mayWait(words)) {
          continue;
        }
        assertThat(one.call(words)).isNotEqualTo(RawSocket.CLOSED);
        if (movesClock && random.nextInt(20) == 0) {
          clock.advanceMillis(random.nextInt(50) == 0 ? 100_000 : random.nextInt(30));
        }
        if (waits && random.nextInt(20) == 0) {
          one.send("CLIENT", "UNBLOCK", id);
          assertThat(one.reply(WAIT_MILLIS)).isNotNull();
        }
        if (!waits && random.nextInt(4) == 0) {
          waiting.send(commands.of(WAITING_FORMS));
          waits = true;
        }
        waits &= waiting.reply(0) == null;
      }
    }
  }

  private static void assertSame(
      String title, TreeMap<String, String> after, TreeMap<String, String> before) {
    StringBuilder difference = new StringBuilder();
    TreeSet<String> keys = new TreeSet<>(before.keySet());
    keys.addAll(after.keySet());
    for (String key : keys) {
      String was = String.valueOf(before.get(key));
      String is = String.valueOf(after.get(key));
      if (!was.equals(is)) {
        difference.append("\n").append(key).append(RawReply.contrast(was, is));
      }
    }
    assertThat(difference.toString()).as(title).isEmpty();
  }

  // ---- reading the keyspace

  /** Returns all unexpired keys and their values. As a side effect, expired keys are deleted. */
  private TreeMap<String, String> keys(int serverPort) throws IOException {
    TreeMap<String, String> all = new TreeMap<>();
    try (RawSocket socket = new RawSocket(serverPort)) {
      for (int db = 0; db < DATABASES; db++) {
        socket.call("SELECT", "" + db);
        keepShort(socket);
        scan(socket);
        for (String key : bulks(socket.call("KEYS", "*"))) {
          String value = value(socket, key);
          // Skip hashes whose fields have all expired.
          if (!value.startsWith("none") && !value.endsWith("{}")) {
            all.put(db + " " + key, value);
          }
        }
      }
      return all;
    }
  }

  /** Removes the TTL from keys that would expire before the next server has started. */
  private void keepShort(RawSocket socket) throws IOException {
    for (String key : hasNewer ? List.<String>of() : bulks(socket.call("KEYS", "*"))) {
      if (isShort(socket.call("PTTL", key))) {
        socket.call("PERSIST", key);
      }
    }
  }

  private static boolean isShort(String ttl) {
    long millis = Long.parseLong(ttl.substring(1).trim());
    return millis >= 0 && millis < 60_000;
  }

  private static void scan(RawSocket socket) throws IOException {
    String cursor = "0";
    do {
      cursor = bulks(RawReply.elements(socket.call("SCAN", cursor)).get(0)).get(0);
    } while (!cursor.equals("0"));
  }

  private String value(RawSocket socket, String key) throws IOException {
    String type = socket.call("TYPE", key).substring(1).trim();
    if (type.equals("none")) {
      return type; // the hash's last fields have just expired
    }
    String value =
        switch (type) {
          case "string" -> socket.call("GET", key);
          case "list" -> socket.call("LRANGE", key, "0", "-1");
          case "set" -> bulks(socket.call("SMEMBERS", key)).stream().sorted().toList().toString();
          case "zset" -> // a snapshot stores a score of -0 as 0
              socket
                  .call("ZRANGE", key, "0", "-1", "WITHSCORES")
                  .replace("$2\r\n-0\r\n", "$1\r\n0\r\n");
          case "hash" -> hash(socket, key);
          case "stream" -> stream(socket, key);
          case "array" -> socket.call("ARSCAN", key, "0", LAST) + socket.call("ARNEXT", key);
          default -> throw new AssertionError(type);
        };
    String expiry = socket.call("PEXPIRETIME", key);
    // Ignore the encoding of strings, which a read can change, and of sets, which are rebuilt after
    // large removals.
    boolean tells = !isRewritten && !type.equals("string") && !type.equals("set");
    String encoding = tells ? bulks(socket.call("OBJECT", "ENCODING", key)).get(0) : "";
    // Listpackex only means that the hash once had field TTLs.
    encoding = encoding.replace("listpackex", "listpack");
    return type + " " + expiry + encoding + value;
  }

  private String hash(RawSocket socket, String key) throws IOException {
    List<String> words = bulks(socket.call("HGETALL", key));
    TreeMap<String, String> fields = new TreeMap<>();
    for (int i = 0; i < words.size(); i += 2) {
      String time = hasNewer ? socket.call("HPEXPIRETIME", key, "FIELDS", "1", words.get(i)) : "";
      fields.put(words.get(i), words.get(i + 1) + " " + time);
    }
    return fields.toString();
  }

  /**
   * Describes a stream, omitting what a replay may change: consumers' seen times, which are logged
   * only with deliveries, and the block count, since a trim logged as MINID may leave an empty
   * block.
   */
  private String stream(RawSocket socket, String key) throws IOException {
    String all = socket.call("XINFO", "STREAM", key, "FULL", "COUNT", "0");
    String masked =
        isRewritten
            ? "(seen-time|active-time|radix-tree-[a-z]+)"
            : "([a-z]+-time|radix-tree-[a-z]+)";
    return all.replaceAll(masked + "\r\n:-?\\d+", "$1");
  }

  /** Extracts the strings from a RESP bulk string or array of bulk strings. */
  private static List<String> bulks(String reply) {
    List<String> texts = new ArrayList<>();
    List<String> elements = RawReply.isAggregate(reply) ? RawReply.elements(reply) : List.of(reply);
    for (String element : elements) {
      texts.add(element.substring(element.indexOf('\n') + 1, element.length() - 2));
    }
    return texts;
  }
}
