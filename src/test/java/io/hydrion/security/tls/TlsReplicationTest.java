package io.hydrion.security.tls;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.testing.Integration;
import io.hydrion.testing.RealRedis;
import io.hydrion.testing.TestPorts;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.Jedis;

/** Tests TLS on a server's outgoing connections: to its primary, and for MIGRATE. */
@Integration
class TlsReplicationTest {
  private static final Duration AWAIT_TIMEOUT = Duration.ofSeconds(90);
  private static final String LARGE = "0123456789".repeat(200_000);

  private static TestAuthority ours;
  private final List<AutoCloseable> open = new ArrayList<>();
  @TempDir Path directory;

  @BeforeAll
  static void createCertificates(@TempDir Path files) throws Exception {
    ours = new TestAuthority(files);
  }

  @AfterEach
  void stop() throws Exception {
    for (AutoCloseable each : open.reversed()) {
      each.close();
    }
  }

  /** Starts a server, and returns its TLS port. */
  private int start(TestAuthority authority, String... pairs) throws Exception {
    int port = TestPorts.free();
    open.add(
        Hydrion.start(
            authority
                .config(port, pairs)
                .set("dir", "" + Files.createTempDirectory(directory, "server"))
                .set("tls-replication", "yes")
                .set("repl-diskless-sync-delay", "0")
                .build()));
    return port;
  }

  private RealRedis startRedis(int tlsPort, String more, String... arguments) throws Exception {
    int port = TestPorts.free();
    StringBuilder text = new StringBuilder("bind 127.0.0.1\ntls-replication yes\nport " + port);
    ours.directives(tlsPort).forEach((name, value) -> text.append("\n" + name + " " + value));
    Path file = Files.writeString(directory.resolve("redis.conf"), text + "\n" + more + "\n");
    List<String> all = new ArrayList<>(List.of("" + file));
    all.addAll(List.of(arguments));
    RealRedis redis = RealRedis.start(directory, port, all.toArray(String[]::new));
    open.add(redis);
    return redis;
  }

  private static void replicate(int primaryPort, int replicaPort) throws Exception {
    try (Jedis primary = ours.connect(primaryPort);
        Jedis replica = ours.connect(replicaPort)) {
      primary.set("before", LARGE);
      primary.configSet("requirepass", "s3cret");
      primary.auth("s3cret");
      replica.configSet("masterauth", "s3cret");
      replica.replicaof("127.0.0.1", primaryPort);
      await().atMost(AWAIT_TIMEOUT).until(() -> replica.info().contains("master_link_status:up"));
      primary.configSet("tls-cert-file", ours.file("server.crt"));
      primary.set("after", LARGE);
      await().atMost(AWAIT_TIMEOUT).until(() -> replica.exists("after"));
      assertThat(replica.mget("before", "after")).containsOnly(LARGE);
      assertThat(primary.info()).contains(",port=" + replicaPort + ",", "sync_full:1\r\n");
    }
  }

  @Test
  void replica_followsOverTls() throws Exception {
    replicate(start(ours), start(ours));
  }

  @Test
  void replica_followsRedis() throws Exception {
    int port = TestPorts.free();
    startRedis(port, "repl-diskless-sync-delay 0");
    replicate(port, start(ours));
  }

  @Test
  void redis_followsUs() throws Exception {
    int port = TestPorts.free();
    startRedis(port, "");
    replicate(start(ours), port);
  }

  @Test
  void sentinel_failsOverAmongTlsPorts() throws Exception {
    int primary = start(ours);
    int replica = start(ours, "replicaof", "127.0.0.1 " + primary);
    try (Jedis client = ours.connect(replica)) {
      await().atMost(AWAIT_TIMEOUT).until(() -> client.info().contains("master_link_status:up"));
    }
    RealRedis sentinel =
        startRedis(
            TestPorts.free(), "sentinel monitor ours 127.0.0.1 " + primary + " 1", "--sentinel");
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> sentinel.call("SENTINEL", "FAILOVER", "ours").contains("OK"));
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(
            () ->
                sentinel
                    .call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "ours")
                    .contains("" + replica));
  }

  @Test
  void masterauth_isNotSentToAPlainServer() throws Exception {
    try (ServerSocket fake = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      fake.setSoTimeout(60_000);
      start(ours, "masterauth", "s3cret", "replicaof", "127.0.0.1 " + fake.getLocalPort());
      try (Socket link = fake.accept()) {
        link.getOutputStream().write("+PONG\r\n".getBytes(ISO_8859_1));
        link.shutdownOutput();
        String sent = new String(link.getInputStream().readAllBytes(), ISO_8859_1);
        assertThat(sent).startsWith("\026\003").doesNotContain("s3cret");
      }
    }
  }

  @Test
  void masterauth_isNotSentOnALinkThatWasOpenedBeforeTls() throws Exception {
    try (ServerSocket fake = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
        Jedis replica = ours.connect(start(ours))) {
      fake.setSoTimeout(60_000);
      replica.configSet("tls-replication", "no");
      replica.replicaof("127.0.0.1", fake.getLocalPort());
      try (Socket link = fake.accept()) {
        InputStream in = link.getInputStream();
        assertThat(in.readNBytes(14)).asString().contains("PING");
        replica.configSet(Map.of("tls-replication", "yes", "masterauth", "s3cret"));
        link.getOutputStream().write("+PONG\r\n".getBytes(ISO_8859_1));
        assertThat(in.read()).isEqualTo(-1);
      }
    }
  }

  @Test
  void replicationWithoutCertificates_stopsTheStart() {
    Config config = Config.builder().port(0).set("tls-replication", "yes").build();
    assertThatThrownBy(() -> Hydrion.start(config)).hasMessageContaining("No tls-cert-file");
  }

  @Test
  void migrate_withTlsCluster_trustsOnlyTheAuthority() throws Exception {
    int target = start(ours);
    int stranger = start(new TestAuthority(directory.resolve("theirs")), "tls-auth-clients", "no");
    try (Jedis from = ours.connect(start(ours, "tls-cluster", "yes"));
        Jedis to = ours.connect(target)) {
      from.set("k", LARGE);
      assertThatThrownBy(() -> from.migrate("127.0.0.1", stranger, "k", 0, 60_000))
          .hasMessageStartingWith("IOERR");
      assertThat(from.migrate("127.0.0.1", target, "k", 0, 60_000)).isEqualTo("OK");
      assertThat(to.get("k")).isEqualTo(LARGE);
    }
  }
}
