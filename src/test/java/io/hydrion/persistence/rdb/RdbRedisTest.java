package io.hydrion.persistence.rdb;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.persistence.rdb.encoding.RdbFormatException;
import io.hydrion.testing.Integration;
import io.hydrion.testing.Program;
import io.hydrion.testing.RealRedis;
import io.hydrion.testing.TestPorts;
import io.hydrion.testing.TestSeed;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that a real redis-server loads our RDB files with the same contents, and vice versa. */
@Integration
class RdbRedisTest {
  @TempDir Path directory;
  private final long seed = TestSeed.get();
  private final Random random = new Random(seed);

  RdbRedisTest() {}

  @BeforeEach
  void redisIsThere() {}

  private RealRedis start(String... more) throws Exception {
    int port = TestPorts.free();
    return RealRedis.start(directory, port, arguments(port, more));
  }

  private RealRedis startValkey() throws Exception {
    int port = TestPorts.free();
    return RealRedis.startProgram(Program.VALKEY_SERVER, directory, port, arguments(port));
  }

  private static String[] arguments(int port, String... more) {
    List<String> args = new ArrayList<>(List.of("--port", Integer.toString(port)));
    args.addAll(List.of("--enable-debug-command", "yes", "--save", ""));
    args.addAll(List.of("--list-max-listpack-size", "20", "--sanitize-dump-payload", "yes"));
    args.addAll(List.of(more));
    return args.toArray(String[]::new);
  }

  private byte[] saved(RealRedis redis) throws IOException {
    assertThat(redis.call("SAVE")).containsExactly("OK");
    return Files.readAllBytes(directory.resolve("dump.rdb"));
  }

  private String word() {
    return switch (random.nextInt(5)) {
      case 0 -> Long.toString(random.nextLong() >> random.nextInt(64));
      case 1 -> "x".repeat(random.nextInt(300));
      case 2 -> "\u0000\u00ff\r\n" + random.nextInt(1000);
      case 3 -> "word" + random.nextInt(100_000) + "y".repeat(random.nextInt(80));
      default -> "m" + random.nextInt(1000);
    };
  }

  /** Creates keys of every type in every encoding that Redis 7.0 has. */
  private void fill(RealRedis redis) throws IOException {
    int[] sizes = {1, 5, 40, 130, 600};
    for (int database : new int[] {0, 3, 15}) {
      redis.call("SELECT", Integer.toString(database));
      for (int size : sizes) {
        for (int i = 0; i < size; i++) {
          redis.call("SET", "string:" + size + ":" + i, word());
          redis.call("RPUSH", "list:" + size, word());
          redis.call("SADD", "set:" + size, word());
          redis.call("SADD", "integers:" + size, Integer.toString(random.nextInt(1 << size % 31)));
          redis.call("ZADD", "zset:" + size, Double.toString(random.nextGaussian()), word());
          redis.call("HSET", "hash:" + size, word(), word());
          redis.call("XADD", "stream:" + size, "MAXLEN", "500", "1-*", word(), word(), "f", word());
          redis.call("XADD", "same:" + size, "*", "field", word(), "other", word());
        }
        redis.call("ZADD", "zset:" + size, "inf", "a", "-inf", "b", "0", "c", "1e300", "d");
        redis.call("PEXPIREAT", "hash:" + size, "4000000000123");
        redis.call("EXPIREAT", "string:" + size + ":0", "4000000000");
        groups(redis, "stream:" + size);
      }
      redis.call("SET", "large", "abc".repeat(100_000));
      redis.call("RPUSH", "largeElements", "q".repeat(10_000), word(), "r".repeat(70_000));
      for (String text : List.of("a", "b".repeat(200_000), "c".repeat(140_000), "d")) {
        redis.call("XADD", "longEntries", "*", "1", "-70000", "f", text, text, "5");
      }
      redis.call("XGROUP", "CREATE", "emptyStream", "g", "$", "MKSTREAM");
      redis.call("XADD", "gone", "5-5", "a", "b");
      redis.call("XDEL", "gone", "5-5");
    }
    redis.call("FUNCTION", "LOAD", "#!lua name=one\nredis.register_function('f', function() end)");
    redis.call("FUNCTION", "LOAD", "#!lua name=two\nredis.register_function('g', function() end)");
    redis.call("SELECT", "0");
  }

  private void groups(RealRedis redis, String key) throws IOException {
    for (String group : List.of("g1", "g2")) {
      redis.call("XGROUP", "CREATE", key, group, "0");
      if (String.join("", redis.call("INFO", "server")).contains("redis_version:7.0.")) {
        continue; // Redis 7.0 cannot load our files with consumers
      }
      for (String consumer : List.of("alice", "bob")) {
        String count = Integer.toString(1 + random.nextInt(30));
        redis.call("XREADGROUP", "GROUP", group, consumer, "COUNT", count, "STREAMS", key, ">");
      }
      redis.call("XGROUP", "CREATECONSUMER", key, group, "idle");
    }
    List<String> ids = redis.call("XRANGE", key, "-", "+", "COUNT", "1");
    redis.call("XACK", key, "g1", ids.getFirst());
    redis.call("XDEL", key, ids.getFirst());
  }

  /**
   * Returns and removes the expiry times of a hash's fields, because Valkey's digest does not cover
   * them.
   */
  private static List<String> takeExpiries(RealRedis redis, String key) throws IOException {
    List<String> expiries = new ArrayList<>();
    for (String field : redis.call("HKEYS", key).stream().sorted().toList()) {
      expiries.add(field + redis.call("HPEXPIRETIME", key, "FIELDS", "1", field));
      redis.call("HPERSIST", key, "FIELDS", "1", field);
    }
    return expiries;
  }

  /** Describes a server's data by its DEBUG DIGEST and the details that the digest omits. */
  private static Map<String, Object> content(RealRedis redis) throws IOException {
    return content(redis, true);
  }

  private static Map<String, Object> content(RealRedis redis, boolean hasEncodings)
      throws IOException {
    Map<String, Object> content = new TreeMap<>();
    content.put("digest", redis.call("DEBUG", "DIGEST"));
    List<String> functions = redis.call("FUNCTION", "LIST", "WITHCODE");
    content.put("functions", functions.stream().sorted().toList());
    for (int database : new int[] {0, 3, 15}) {
      redis.call("SELECT", Integer.toString(database));
      content.put(database + " size", redis.call("DBSIZE"));
      for (String key : redis.call("KEYS", "*")) {
        List<String> about = new ArrayList<>(redis.call("PEXPIRETIME", key));
        String type = redis.call("TYPE", key).getFirst();
        // A list keeps the encoding that it had in an old file.
        if (hasEncodings && !type.equals("list")) {
          about.addAll(redis.call("OBJECT", "ENCODING", key));
        }
        if (type.equals("stream")) {
          List<String> info = redis.call("XINFO", "STREAM", key, "FULL", "COUNT", "0");
          about.addAll(info.subList(info.indexOf("last-generated-id"), info.size()));
        }
        content.put(database + ":" + key, about);
      }
    }
    redis.call("SELECT", "0");
    return content;
  }

  @ParameterizedTest
  @ValueSource(strings = {"yes", "no"})
  void savedByRedis_loadsHere_andOursLoadsThere(String compresses) throws Exception {
    byte[] theirs;
    Map<String, Object> expected;
    try (RealRedis redis = start("--rdbcompression", compresses)) {
      fill(redis);
      theirs = saved(redis);
      expected = content(redis);
    }
    RdbStore store = RdbStore.of(theirs);
    store.capacity = 5000;
    byte[] ours = store.save(compresses.equals("yes"), true);
    assertThat(RdbContent.of(ours).keys).isEqualTo(RdbContent.of(theirs).keys);
    Files.write(directory.resolve("dump.rdb"), ours);
    try (RealRedis redis = start()) {
      assertThat(content(redis)).isEqualTo(expected);
      assertThat(RdbContent.of(saved(redis)).keys).isEqualTo(RdbContent.of(ours).keys);
    }
  }

  @Test
  void savedByValkey_loadsHere_andOursLoadsInRedis() throws Exception {
    byte[] theirs;
    Map<String, Object> expected;
    List<String> expiries;
    try (RealRedis valkey = startValkey()) {
      fill(valkey);
      for (String field : valkey.call("HRANDFIELD", "hash:130", "50")) {
        String time = Long.toString(4_000_000_000_000L + random.nextInt());
        valkey.call("HPEXPIREAT", "hash:130", time, "FIELDS", "1", field);
      }
      theirs = saved(valkey);
      expiries = takeExpiries(valkey, "hash:130");
      expected = content(valkey, false);
    }
    assertThat(new String(theirs, 0, 9, ISO_8859_1)).isEqualTo("VALKEY080");
    Files.write(directory.resolve("dump.rdb"), RdbStore.of(theirs).save(true, true));
    try (RealRedis redis = start()) {
      assertThat(takeExpiries(redis, "hash:130")).isEqualTo(expiries);
      assertThat(content(redis, false)).isEqualTo(expected);
    }
  }

  /** RDB files store each key's idle time or access frequency if the eviction policy uses it. */
  @ParameterizedTest
  @ValueSource(strings = {"allkeys-lru", "allkeys-lfu"})
  void useOfKeys_isKept(String policy) throws Exception {
    boolean isFrequency = policy.endsWith("lfu");
    byte[] theirs;
    try (RealRedis redis = start("--maxmemory-policy", policy, "--lfu-decay-time", "0")) {
      for (int i = 0; i < 50; i++) {
        redis.call("SET", "k" + i, word());
        redis.call(
            "RESTORE",
            "r" + i,
            "0",
            dump(redis, "k" + i),
            isFrequency ? "FREQ" : "IDLETIME",
            Integer.toString(i));
      }
      theirs = saved(redis);
    }
    RdbStore store = RdbStore.of(theirs);
    store.writesFrequency = isFrequency;
    store.writesIdle = !isFrequency;
    byte[] ours = store.save(true, true);
    assertThat(RdbContent.of(ours).keys).isEqualTo(RdbContent.of(theirs).keys);
    assertThat(RdbContent.of(ours).keys.get("0:r30"))
        .startsWith(isFrequency ? "frequency 30 " : "idle 30 ");
    Files.write(directory.resolve("dump.rdb"), ours);
    try (RealRedis redis = start("--maxmemory-policy", policy, "--lfu-decay-time", "0")) {
      for (int i = 10; i < 50; i++) {
        String shown = redis.call("OBJECT", isFrequency ? "FREQ" : "IDLETIME", "r" + i).getFirst();
        assertThat(Integer.parseInt(shown)).isBetween(i, i + (isFrequency ? 0 : 30));
      }
    }
  }

  private static String dump(RealRedis redis, String key) throws IOException {
    return redis.call("DUMP", key).getFirst();
  }

  /** Loads the RDB files of Redis's own test suite, from the Redis source tree. */
  @Test
  void filesOfRedisItself_loadAsThere() throws Exception {
    Path assets = Program.referenceFolder().resolve("source/tests/assets");
    assertThat(assets).isDirectory();
    List<Path> files;
    try (Stream<Path> all = Files.list(assets)) {
      files = all.filter(file -> file.toString().endsWith(".rdb")).sorted().toList();
    }
    for (Path file : files) {
      byte[] theirs = Files.readAllBytes(file);
      Files.write(directory.resolve("dump.rdb"), theirs);
      if (file.getFileName().toString().equals("corrupt_ziplist.rdb")) {
        assertThatThrownBy(() -> RdbStore.of(theirs)).isInstanceOf(RdbFormatException.class);
        continue;
      }
      Map<String, Object> expected;
      try (RealRedis redis = start()) {
        expected = content(redis);
      }
      Files.write(directory.resolve("dump.rdb"), RdbStore.of(theirs).save(true, true));
      try (RealRedis redis = start()) {
        assertThat(content(redis)).as(file.toString()).isEqualTo(expected);
      }
    }
  }
}
