package io.hydrion.security.tls;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.engine.ServerLog;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestKeys;
import io.hydrion.testing.TestPorts;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import javax.net.ssl.SSLSocket;
import org.apache.logging.log4j.core.config.Configurator;
import org.apache.logging.log4j.core.config.DefaultConfiguration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisConnectionException;

/** The example in conf/hardened.conf does what it says. */
@Integration
class HardenedConfTest {
  private static final String SECRET = "a-value-that-no-file-shows";
  private static final Duration AWAIT_TIMEOUT = Duration.ofSeconds(30);

  @TempDir Path directory;
  private TestAuthority authority;
  private int port;

  @Test
  void onlyItsUsersGetIn_andNoFileShowsData() throws Exception {
    authority = new TestAuthority(directory);
    authority.issue("bob");
    authority.issue("operator");
    TestKeys.write(directory.resolve("data.key"), 1);
    try (Hydrion server = start();
        Jedis alice = connect("alice");
        Jedis bob = connect("bob");
        Jedis operator = connect("operator")) {
      alice.set("app:a", SECRET);
      assertThatThrownBy(() -> alice.get("other")).hasMessageStartingWith("NOPERM");
      assertThatThrownBy(alice::functionFlush).hasMessageStartingWith("NOPERM");
      assertThatThrownBy(() -> alice.scan("0")).hasMessageStartingWith("NOPERM");
      assertThatThrownBy(alice::flushAll).hasMessageStartingWith("NOPERM");
      assertThatThrownBy(() -> bob.get("app:a")).hasMessageStartingWith("NOAUTH");
      assertThatThrownBy(() -> connect(null).ping()).isInstanceOf(JedisConnectionException.class);
      assertThat(get(server, "https", "alice").body()).contains(SECRET);
      assertThat(get(server, "https", "bob").statusCode()).isEqualTo(401);
      assertThatThrownBy(() -> get(server, "http", null)).isInstanceOf(IOException.class);
      operator.save();
    }
    assertThat(directory.resolve("audit.log")).content().contains("acl-key", "alice");
    assertThat(directory.resolve("dump.rdb")).exists();
    try (Stream<Path> files = Files.walk(directory)) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        assertThat(file).content(ISO_8859_1).doesNotContain(SECRET);
      }
    }
    try (Hydrion unused = start();
        Jedis alice = connect("alice")) {
      assertThat(alice.get("app:a")).isEqualTo(SECRET);
    }
  }

  @Test
  void replica_logsInWithItsCertificate_andFollows() throws Exception {
    authority = new TestAuthority(directory);
    authority.issue("operator");
    TestKeys.write(directory.resolve("data.key"), 1);
    Path second = Files.createDirectory(directory.resolve("replica"));
    for (String name : List.of("ca.crt", "server.crt", "server.key", "data.key")) {
      Files.copy(directory.resolve(name), second.resolve(name));
    }
    try (Hydrion unusedPrimary = start();
        Jedis primary = connect("operator")) {
      primary.configSet("repl-diskless-sync-delay", "0");
      primary.set("before", "1");
      String address = "127.0.0.1 " + port;
      try (Hydrion unusedReplica = Hydrion.start(config(second).set("replicaof", address).build());
          Jedis replica = connect("operator")) {
        await().atMost(AWAIT_TIMEOUT).until(() -> replica.info().contains("master_link_status:up"));
        primary.set("after", "2");
        await().atMost(AWAIT_TIMEOUT).until(() -> primary.waitReplicas(1, 1000) == 1);
        assertThat(replica.mget("before", "after")).containsExactly("1", "2");
        assertThat(primary.clientList()).contains("user=server");
        assertThat(primary.aclLog()).isEmpty();
      }
    }
  }

  private Hydrion start() throws Exception {
    return Hydrion.start(config(directory).build());
  }

  private Config.Builder config(Path files) throws Exception {
    port = TestPorts.free();
    return Config.builder()
        .file(Path.of("conf/hardened.conf").toAbsolutePath())
        .dir(files)
        .set("tls-port", "" + port)
        .httpPort(0)
        .bind("127.0.0.1")
        .set("http-bind", "127.0.0.1");
  }

  @Test
  void refusedCertificates_areExplained_andAudited() throws Exception {
    authority = new TestAuthority(directory);
    authority.issue("bob");
    TestKeys.write(directory.resolve("data.key"), 1);
    TestAuthority foreign = new TestAuthority(directory.resolve("foreign"));
    Path log = directory.resolve("log");
    ServerLog.start(new Settings(Config.builder().set("logfile", log.toString()).build()));
    try (Hydrion server = start();
        Jedis bob = connect("bob");
        SSLSocket stranger = TestAuthority.socket(authority.client(foreign, "alice"), port)) {
      assertThatThrownBy(() -> stranger.getInputStream().read())
          .hasMessageMatching(".*(unknown_ca|certificate).*");
      assertThatThrownBy(bob::ping).hasMessageStartingWith("NOAUTH");
      assertThat(get(server, "https", "bob").statusCode()).isEqualTo(401);
    } finally {
      Configurator.reconfigure(new DefaultConfiguration()); // flushes queued log lines
    }
    assertThat(log).content().contains("its certificate is refused: no valid chain leads from");
    assertThat(Files.readAllLines(directory.resolve("audit.log")))
        .anyMatch(line -> line.contains("\"tls-certificate\""))
        .filteredOn(line -> line.matches(".*\"login\".*\"failure\".*\"certificate\".*"))
        .hasSize(2);
  }

  @Test
  void nameInTheServersCertificate_isAKnownHost() throws Exception {
    authority = new TestAuthority(directory);
    TestKeys.write(directory.resolve("data.key"), 1);
    try (Hydrion server = start()) {
      assertThat(status(server, "CACHE.test:9080")).isEqualTo("HTTP/1.1 200");
      assertThat(status(server, "other.test")).isEqualTo("HTTP/1.1 403");
    }
  }

  private String status(Hydrion server, String host) throws Exception {
    try (SSLSocket socket =
        TestAuthority.socket(authority.client(authority, "alice"), server.httpPort())) {
      String request = "GET /get/app:a HTTP/1.1\r\nHost: " + host + "\r\n\r\n";
      socket.getOutputStream().write(request.getBytes(ISO_8859_1));
      return new String(socket.getInputStream().readNBytes(12), ISO_8859_1);
    }
  }

  private Jedis connect(String user) throws Exception {
    return TestAuthority.connect(authority.client(authority, user), port);
  }

  private HttpResponse<String> get(Hydrion server, String scheme, String user) throws Exception {
    URI uri = URI.create(scheme + "://127.0.0.1:" + server.httpPort() + "/get/app:a");
    try (HttpClient client =
        HttpClient.newBuilder().sslContext(authority.client(authority, user)).build()) {
      return client.send(HttpRequest.newBuilder(uri).build(), HttpResponse.BodyHandlers.ofString());
    }
  }
}
