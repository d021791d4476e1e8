package io.hydrion.replication;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.RawSocket;
import io.hydrion.testing.RealRedis;
import io.hydrion.testing.TestPorts;
import io.lettuce.core.ReadFrom;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.sync.RedisCommands;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.masterreplica.MasterReplica;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.RedisSentinelClient;

/**
 * Tests that Redis Sentinel discovers the replicas, fails over, and re-adds the old primary as a
 * replica, and that Jedis and Lettuce follow the failover.
 */
@Integration
class SentinelTest {
  private static final Duration AWAIT_TIMEOUT = Duration.ofSeconds(90);

  @TempDir Path directory;

  private static String call(Hydrion server, String... words) throws IOException {
    try (RawSocket client = new RawSocket(server.port())) {
      return client.call(words);
    }
  }

  private static boolean follows(Hydrion server, int port) throws IOException {
    return call(server, "INFO", "replication")
        .contains("master_port:" + port + "\r\nmaster_link_status:up\r\n");
  }

  private Hydrion start(int port, String... primary) {
    return Hydrion.start(KeptServers.config(directory, new String[] {"port", "" + port}, primary));
  }

  private RealRedis watch(int port, int own) throws Exception {
    Path file = directory.resolve("sentinel.conf");
    Files.writeString(
        file,
        String.join(
            "\n",
            "port " + own,
            "bind 127.0.0.1",
            "sentinel monitor ours 127.0.0.1 " + port + " 1",
            "sentinel down-after-milliseconds ours 60000",
            "sentinel failover-timeout ours 10000"));
    RealRedis sentinel = RealRedis.start(directory, own, file.toString(), "--sentinel");
    assertThat(sentinel.call("SENTINEL", "DEBUG", "INFO-PERIOD", "500", "PUBLISH-PERIOD", "100"))
        .containsExactly("OK");
    return sentinel;
  }

  @Test
  void deadPrimary_isReplaced() throws Exception {
    int port = TestPorts.free();
    Hydrion primary = start(port);
    String[] following = {"replicaof", "127.0.0.1 " + port};
    try (Hydrion one = start(TestPorts.free(), following);
        Hydrion other = start(TestPorts.free(), following)) {
      await().atMost(AWAIT_TIMEOUT).until(() -> follows(one, port) && follows(other, port));
      int sentinelPort = TestPorts.free();
      RedisURI uri = RedisURI.Builder.sentinel("127.0.0.1", sentinelPort, "ours").build();
      try (RealRedis sentinel = watch(port, sentinelPort);
          RedisClient lettuce = RedisClient.create();
          RedisSentinelClient jedis =
              RedisSentinelClient.builder()
                  .masterName("ours")
                  .sentinels(Set.of(new HostAndPort("127.0.0.1", sentinelPort)))
                  .build()) {
        await().atMost(AWAIT_TIMEOUT).until(() -> replicas(sentinel) == 2);
        assertThat(jedis.set("a", "1")).isEqualTo("OK");
        assertThat(call(primary, "WAIT", "2", "0")).isEqualTo(":2\r\n");
        RedisCommands<String, String> writer = lettuce.connect(uri).sync();
        await()
            .atMost(AWAIT_TIMEOUT)
            .ignoreExceptions()
            .until(() -> readFromReplica(lettuce, uri, "a").equals("1"));
        assertThat(call(primary, "INFO", "commandstats")).doesNotContain("cmdstat_get:");
        primary.close();
        setDownAfter(sentinel, 2000); // longer than the second that Sentinel needs to reconnect

        List<Integer> left = List.of(one.port(), other.port());
        await().atMost(AWAIT_TIMEOUT).until(() -> left.contains(master(sentinel)));
        setDownAfter(sentinel, 60_000); // a busy machine must not cause another failover
        Hydrion next = master(sentinel) == one.port() ? one : other;
        Hydrion last = next == one ? other : one;
        await().atMost(AWAIT_TIMEOUT).until(() -> follows(last, next.port()));
        assertThat(writer.incr("a")).isEqualTo(2);
        await()
            .atMost(AWAIT_TIMEOUT)
            .ignoreExceptions()
            .until(() -> jedis.set("b", "1").equals("OK"));
        assertThat(call(next, "EXISTS", "b")).isEqualTo(":1\r\n");

        try (Hydrion old = start(port)) {
          await().atMost(AWAIT_TIMEOUT).until(() -> follows(old, next.port()));
          assertThat(call(old, "GET", "a")).isEqualTo("$1\r\n2\r\n");
        }
      }
    } finally {
      primary.close();
    }
  }

  private static void setDownAfter(RealRedis sentinel, int millis) throws IOException {
    assertThat(sentinel.call("SENTINEL", "SET", "ours", "down-after-milliseconds", "" + millis))
        .containsExactly("OK");
  }

  private static String readFromReplica(RedisClient lettuce, RedisURI uri, String key) {
    try (var connection = MasterReplica.connect(lettuce, StringCodec.UTF8, uri)) {
      connection.setReadFrom(ReadFrom.REPLICA);
      return connection.sync().get(key);
    }
  }

  /** The port of the server that Sentinel sends clients to. */
  private static int master(RealRedis sentinel) throws IOException {
    return Integer.parseInt(sentinel.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "ours").getLast());
  }

  /** How many replicas Sentinel has found. */
  private static int replicas(RealRedis sentinel) throws IOException {
    List<String> fields = sentinel.call("SENTINEL", "MASTER", "ours");
    return Integer.parseInt(fields.get(fields.indexOf("num-slaves") + 1));
  }
}
