package io.hydrion.security.tls;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.config.ConfigException;
import io.hydrion.config.Settings;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestPorts;
import io.hydrion.util.time.Clock;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.ssl.OpenSsl;
import io.netty.handler.ssl.ReferenceCountedOpenSslEngine;
import io.netty.handler.ssl.SslHandler;
import java.io.IOException;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSession;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Pipeline;
import redis.clients.jedis.exceptions.JedisConnectionException;

/**
 * Tests RESP over the TLS port. The server uses BoringSSL only with {@code tls-auth-clients no}.
 */
@Integration
class TlsClientsTest {
  private static final Duration AWAIT_TIMEOUT = Duration.ofSeconds(60);
  private static final String BY_THE_JDK = "TLS_AES_256_GCM_SHA384";

  private static TestAuthority ours;
  private static TestAuthority theirs;
  private Hydrion server;
  private Jedis admin;
  private int port;

  @BeforeAll
  static void createCertificates(@TempDir Path files) throws Exception {
    ours = new TestAuthority(files.resolve("ours"));
    theirs = new TestAuthority(files.resolve("theirs"));
    ours.issue("bob");
    String whole = Files.readString(Path.of(ours.file("ca.crt")));
    Files.writeString(
        Path.of(ours.file("damaged.crt")), whole + whole.replaceFirst("-\n.*\n", "-\n"));
    ours.issue("expired", "-newkey ed25519 -nodes", -1);
    ours.issue("edwards", "-newkey ed25519 -nodes", 2);
    ours.issue("rsa", "-newkey rsa:2048 -nodes", 2);
    ours.openssl("pkey -in rsa.key -traditional -out pkcs1.key");
    ours.openssl("pkey -in bob.key -traditional -out sec1.key");
    ours.openssl("pkey -in bob.key -aes256 -passout pass:word -out encrypted.key");
    ours.openssl("pkey -in bob.key -traditional -aes256 -passout pass:word -out legacy.key");
  }

  private void start(String... pairs) throws Exception {
    port = TestPorts.free();
    server = Hydrion.start(ours.config(port, pairs).build());
    admin = ours.connect(port);
  }

  @AfterEach
  void stop() {
    if (server != null) {
      server.close();
    }
  }

  private boolean isServed(SSLContext client) {
    try (Jedis jedis = TestAuthority.connect(client, port)) {
      return jedis.ping().equals("PONG");
    } catch (JedisConnectionException e) {
      return false;
    }
  }

  private SSLSession handshake(String... suites) throws Exception {
    try (SSLSocket socket = TestAuthority.socket(ours.client(ours, "alice"), port)) {
      if (suites.length > 0) {
        socket.setEnabledCipherSuites(suites);
      }
      socket.startHandshake();
      return socket.getSession();
    }
  }

  private String whoAmI(SSLContext client) {
    try (Jedis jedis = TestAuthority.connect(client, port)) {
      return jedis.aclWhoAmI();
    }
  }

  @Test
  void authClients_decidesWhoNeedsACertificate() throws Exception {
    start();
    SSLContext anonymous = ours.client(ours, null);
    // Issued by a foreign CA with the same name as ours.
    SSLContext stranger = ours.client(theirs, "alice");
    assertThat(List.of(isServed(anonymous), isServed(stranger))).containsExactly(false, false);
    admin.configSet("tls-auth-clients", "optional");
    assertThat(List.of(isServed(anonymous), isServed(stranger))).containsExactly(true, false);
    admin.configSet("tls-auth-clients", "no");
    assertThat(List.of(isServed(anonymous), isServed(stranger))).containsExactly(true, true);
    admin.configSet("tls-auth-clients", "yes"); // earlier TLS sessions must not be resumed
    assertThat(List.of(isServed(anonymous), isServed(stranger))).containsExactly(false, false);
  }

  @Test
  void plaintext_isNotServed() throws Exception {
    start();
    assertThat(server.port()).isZero();
    try (Jedis plain = new Jedis(() -> plainSocket(port))) {
      plain.set("a", "1");
    } catch (JedisConnectionException expected) {
      // The assertion below checks that the key was not written.
    }
    assertThat(admin.exists("a")).isFalse();
    assertThat(admin.info("server")).contains("listener0:name=tls,bind=127.0.0.1,port=" + port);
  }

  private static Socket plainSocket(int port) {
    try {
      return new Socket("127.0.0.1", port);
    } catch (IOException e) {
      throw new JedisConnectionException(e);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"TLSv1.2", "TLSv1.3"})
  void certificate_logsInItsUser(String protocol) throws Exception {
    start("tls-protocols", protocol);
    SSLContext alice = ours.client(ours, "alice");
    admin.aclSetUser("alice", "on", "+@all");
    admin.aclSetUser("spiffe://test/alice", "on", "+@all");
    assertThat(whoAmI(alice)).isEqualTo("default");
    admin.configSet(Map.of("tls-auth-clients-user", "CN", "requirepass", "s3cret"));
    assertThat(whoAmI(alice)).isEqualTo("alice");
    assertThat(whoAmI(alice)).as("in a resumed session").isEqualTo("alice");
    assertThatThrownBy(() -> whoAmI(ours.client(ours, "bob"))).hasMessageStartingWith("NOAUTH");
    assertThat(admin.aclLog()).anyMatch(entry -> entry.getUsername().equals("bob"));
    admin.aclSetUser("alice", "off");
    assertThatThrownBy(() -> whoAmI(alice)).hasMessageStartingWith("NOAUTH");
    admin.configSet("tls-auth-clients-user", "URI");
    assertThat(whoAmI(alice)).isEqualTo("spiffe://test/alice");
  }

  @Test
  void changedFiles_areReadAgain_unlessTheyAreBad(@TempDir Path directory) throws Exception {
    Path certificate = Files.copy(Path.of(ours.file("server.crt")), directory.resolve("crt"));
    Path key = Files.copy(Path.of(ours.file("server.key")), directory.resolve("key"));
    start("tls-cert-file", "" + certificate, "tls-key-file", "" + key);
    long id = admin.clientId();
    Files.copy(Path.of(ours.file("bob.crt")), certificate, REPLACE_EXISTING);
    assertThatThrownBy(() -> admin.configSet("tls-cert-file", "" + certificate))
        .hasMessage(
            "ERR CONFIG SET failed (possibly related to argument 'tls-cert-file') - Unable to"
                + " update TLS configuration. Check server logs.");
    assertThat(handshake().getPeerPrincipal().getName()).contains("CN=server");
    Files.copy(Path.of(ours.file("bob.key")), key, REPLACE_EXISTING);
    admin.configSet("tls-cert-file", "" + certificate);
    assertThat(handshake().getPeerPrincipal().getName()).contains("CN=bob");
    assertThat(admin.clientId()).isEqualTo(id);
  }

  @ParameterizedTest
  @CsvSource({"rsa, rsa", "rsa, pkcs1", "bob, sec1", "bob, encrypted", "edwards, edwards"})
  void keys_ofEveryUsualFormat_work(String name, String key) throws Exception {
    start(
        "tls-cert-file", ours.file(name + ".crt"),
        "tls-key-file", ours.file(key + ".key"),
        "tls-key-file-pass", "word");
    assertThat(handshake().getPeerPrincipal().getName()).contains("CN=" + name);
    admin.configSet("tls-auth-clients", "no");
    assertThat(handshake().getPeerPrincipal().getName()).contains("CN=" + name);
  }

  @ParameterizedTest
  @CsvSource({
    "tls-cert-file, '', No tls-cert-file configured",
    "tls-cert-file, missing.crt, No such file",
    "tls-cert-file, server.key, no certificate",
    "tls-cert-file, expired.crt, valid only from",
    "tls-key-file, bob.key, is not the key of",
    "tls-key-file, rsa.key, 'rsa.key: it is damaged, or is not the key of'",
    "tls-key-file, encrypted.key, there is no password",
    "tls-key-file, legacy.key, legacy format",
    "tls-client-cert-file, bob.crt, No tls-client-key-file configured",
    "tls-ca-cert-file, '', need tls-ca-cert-file",
    "tls-ca-cert-file, damaged.crt, 'damaged.crt: certificate 2 is invalid'",
    "tls-ca-cert-dir, missing, 'missing: No such file'",
    "tls-protocols, TLSv1.1 TLSv1.2, not TLSv1.1",
    "tls-ciphers, AES128-SHA256, selects none",
    "tls-ciphers, DEFAULT:@SECLEVEL=4, not supported",
    "tls-ciphersuites, TLS_AES_128_CCM_SHA256, names none"
  })
  void whatCannotBeHonoured_stopsTheStart_andIsRefused(String name, String value, String why)
      throws Exception {
    String bad = name.matches(".*-(file|dir)") && !value.isEmpty() ? ours.file(value) : value;
    assertThatThrownBy(() -> start(name, bad))
        .isInstanceOf(ConfigException.class)
        .hasMessageContaining(why);
    start();
    Map<String, String> before = admin.configGet(name);
    assertThatThrownBy(() -> admin.configSet(name, bad)).hasMessageContaining("Unable to update");
    assertThat(admin.configGet(name)).isEqualTo(before);
    assertThat(isServed(ours.client(ours, "alice"))).isTrue();
  }

  @Test
  void directoryOfAuthorities_countsOnlyHashedNames(@TempDir Path directory) throws Exception {
    Files.copy(Path.of(theirs.file("ca.crt")), directory.resolve("ca.crt"));
    start("tls-ca-cert-dir", "" + directory);
    assertThat(isServed(ours.client(theirs, "alice"))).isFalse();
    ours.openssl("rehash " + directory);
    admin.configSet("tls-ca-cert-dir", "" + directory);
    assertThat(isServed(ours.client(theirs, "alice"))).isTrue();
    Files.delete(directory.resolve("ca.crt")); // its hashed name is now a dangling link
    admin.configSet("tls-ca-cert-dir", "" + directory);
    assertThat(isServed(ours.client(theirs, "alice"))).isFalse();
  }

  @ParameterizedTest
  @ValueSource(strings = {"yes", "no"})
  void protocolsAndSuites_areThoseConfigured(String auth) throws Exception {
    String small = "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256";
    String large = "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384";
    start("tls-protocols", "TLSv1.2", "tls-ciphers", "AES256:AES128", "tls-auth-clients", auth);
    assertThat(handshake().getProtocol()).isEqualTo("TLSv1.2");
    assertThat(handshake(small, large).getCipherSuite()).isEqualTo(small);
    admin.configSet("tls-prefer-server-ciphers", "yes");
    assertThat(handshake(small, large).getCipherSuite()).isEqualTo(large);
    admin.configSet("tls-ciphers", "AES256");
    assertThatThrownBy(() -> handshake(small)).isInstanceOf(IOException.class);
    admin.configSet("tls-protocols", "TLSv1.3");
    assertThatThrownBy(() -> handshake(large)).isInstanceOf(IOException.class);
    admin.configSet("tls-ciphersuites", BY_THE_JDK);
    assertThat(handshake().getCipherSuite()).isEqualTo(BY_THE_JDK);
    assertThatThrownBy(() -> handshake("TLS_AES_128_GCM_SHA256")).isInstanceOf(IOException.class);
  }

  @Test
  void port_movesWithoutDroppingClients() throws Exception {
    start();
    long id = admin.clientId();
    int old = port;
    port = TestPorts.free();
    admin.configSet("tls-port", "" + port);
    assertThat(isServed(ours.client(ours, "alice"))).isTrue();
    assertThatThrownBy(() -> plainSocket(old)).isInstanceOf(JedisConnectionException.class);
    assertThatThrownBy(() -> admin.configSet("port", "" + port)).hasMessageContaining("listen");
    assertThat(isServed(ours.client(ours, "alice"))).isTrue();
    assertThat(admin.clientId()).isEqualTo(id);
  }

  @Test
  void unfinishedHandshake_countsAsAClient() throws Exception {
    start("maxclients", "2");
    try (Socket silent = plainSocket(port)) {
      await()
          .atMost(AWAIT_TIMEOUT)
          .until(() -> admin.clientList().contains(":" + silent.getLocalPort()));
      try (Socket refused = plainSocket(port)) {
        refused.setSoTimeout(5000); // shorter than the TLS handshake timeout
        assertThat(refused.getInputStream().read()).isEqualTo(-1);
      }
    }
    await().atMost(AWAIT_TIMEOUT).until(() -> admin.clientList().lines().count() == 1);
  }

  @Test
  void unfinishedHandshake_hasADeadline() throws Exception {
    Config config = ours.config(1, "tls-handshake-timeout", "30", "tls-auth-clients", "no").build();
    Tls tls = new Tls(new Settings(config), Clock.system());
    tls.start();
    EmbeddedChannel channel = new EmbeddedChannel();
    channel.freezeTime();
    tls.secure(channel, Tls.Role.RESP_SERVER);
    assertThat(channel.pipeline().get(SslHandler.class).engine())
        .matches(
            engine -> engine instanceof ReferenceCountedOpenSslEngine == OpenSsl.isAvailable());
    channel.advanceTimeBy(29, TimeUnit.SECONDS);
    channel.runPendingTasks();
    assertThat(channel.isOpen()).isTrue();
    channel.advanceTimeBy(1, TimeUnit.SECONDS);
    channel.runPendingTasks();
    assertThat(channel.isOpen()).isFalse();
  }

  @ParameterizedTest
  @ValueSource(strings = {"yes", "no"})
  void largeValuesAndPipelines_arriveWhole(String auth, @TempDir Path directory) throws Exception {
    start("tls-auth-clients", auth, "appendonly", "yes", "dir", "" + directory);
    byte[] key = {'k'};
    byte[] value = new byte[5_000_000];
    new Random(1).nextBytes(value);
    Pipeline pipeline = admin.pipelined();
    pipeline.set(key, value);
    for (int i = 0; i < 5000; i++) {
      pipeline.incr("n");
    }
    var first = pipeline.get(key);
    var count = pipeline.incr("n");
    var second = pipeline.get(key);
    pipeline.sync();
    assertThat(count.get()).isEqualTo(5001);
    assertThat(first.get()).isEqualTo(value).isEqualTo(second.get());
  }

  @Test
  void clientThatDoesNotRead_isCountedAndClosed() throws Exception {
    start();
    admin.set("k", "x".repeat(1_000_000));
    try (SSLSocket deaf = TestAuthority.socket(ours.client(ours, "alice"), port)) {
      deaf.getOutputStream().write("GET k\r\n".repeat(30).getBytes(UTF_8));
      await()
          .atMost(AWAIT_TIMEOUT)
          .until(() -> admin.clientList().matches("(?s).* omem=\\d{8} .*"));
      admin.configSet("client-output-buffer-limit", "normal 2mb 0 0");
      await().atMost(AWAIT_TIMEOUT).until(() -> admin.clientList().lines().count() == 1);
      assertThat(admin.info("stats")).contains("client_output_buffer_limit_disconnections:1");
    }
  }

  @Test
  void keyUpdates_whoseAnswersAreNotRead_closeTheConnection() throws Exception {
    start("tls-protocols", "TLSv1.3");
    admin.set("k", "x".repeat(1_000_000));
    try (SSLSocket deaf = TestAuthority.socket(ours.client(ours, "alice"), port)) {
      deaf.getOutputStream().write("GET k\r\n".repeat(20).getBytes(UTF_8)); // fills the socket
      await()
          .atMost(AWAIT_TIMEOUT)
          .until(() -> admin.info("commandstats").contains("cmdstat_get:calls=20,"));
      try {
        for (int i = 0; i < 3000; i++) {
          deaf.startHandshake(); // in TLS 1.3, this requests a key update
        }
      } catch (IOException e) {
        // The server closed the connection while the client was still sending.
      }
      await().atMost(AWAIT_TIMEOUT).until(() -> admin.clientList().lines().count() == 1);
    }
  }

  @Test
  void closeNotify_endsTheConnection() throws Exception {
    start();
    try (Socket plain = plainSocket(port)) {
      Socket secured =
          ours.client(ours, "alice").getSocketFactory().createSocket(plain, "", port, false);
      secured.getOutputStream().write("SET a 1\r\n".getBytes(UTF_8));
      assertThat(secured.getInputStream().readNBytes(5)).asString().isEqualTo("+OK\r\n");
      secured.close();
      await().atMost(AWAIT_TIMEOUT).until(() -> admin.clientList().lines().count() == 1);
    }
  }
}
