package io.hydrion.security.tls;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.cli.Main;
import io.hydrion.config.Config;
import io.hydrion.module.event.tool.Stress;
import io.hydrion.testing.Integration;
import io.hydrion.testing.LogLines;
import io.hydrion.testing.TestPorts;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;

/** Tests the HTTP port of a server that has TLS enabled. */
@Integration
class HttpsTest {
  private static TestAuthority ours;
  private Hydrion server;
  private Jedis admin;
  private int port;
  private HttpClient.Version version = HttpClient.Version.HTTP_1_1;
  @TempDir Path directory;

  @BeforeAll
  static void createCertificates(@TempDir Path files) throws Exception {
    ours = new TestAuthority(files);
    ours.issue("bob");
  }

  private void start(String... pairs) throws Exception {
    port = TestPorts.free();
    server = Hydrion.start(ours.config(port, pairs).set("dir", "" + directory).httpPort(0).build());
    admin = ours.connect(port);
  }

  @AfterEach
  void stop() {
    if (server != null) {
      server.close();
    }
  }

  private HttpResponse<String> get(String scheme, String name, String path) throws Exception {
    URI uri = URI.create(scheme + "://127.0.0.1:" + server.httpPort() + path);
    try (HttpClient client =
        HttpClient.newBuilder().version(version).sslContext(ours.client(ours, name)).build()) {
      return client.send(HttpRequest.newBuilder(uri).build(), HttpResponse.BodyHandlers.ofString());
    }
  }

  @ParameterizedTest
  @CsvSource({"HTTP_1_1, ''", "HTTP_2, ''", "HTTP_2, TLS_AES_256_GCM_SHA384"})
  void requests_needTlsAndACertificate(HttpClient.Version wanted, String suites) throws Exception {
    version = wanted;
    start("tls-ciphersuites", suites);
    String value = "x".repeat(3_000_000);
    admin.set("k", value);
    HttpResponse<String> response = get("https", "alice", "/get/k");
    assertThat(response.version()).isEqualTo(wanted);
    assertThat(response.body()).contains(value);
    assertThatThrownBy(() -> get("https", null, "/health")).isInstanceOf(IOException.class);
    assertThatThrownBy(() -> get("http", null, "/health")).isInstanceOf(IOException.class);
    admin.configSet("tls-auth-clients", "no");
    assertThat(get("https", null, "/health").statusCode()).isEqualTo(200);
  }

  /** A browser asks for the console's files in this way. */
  @Test
  void http2Requests_thatArriveWhileTheOutputIsFull_areAnswered() throws Exception {
    start();
    URI file = URI.create("https://127.0.0.1:" + server.httpPort() + "/console/codemirror-sql.js");
    HttpRequest request = HttpRequest.newBuilder(file).build();
    HttpClient client = HttpClient.newBuilder().sslContext(ours.client(ours, "alice")).build();
    try {
      String content = client.send(request, HttpResponse.BodyHandlers.ofString()).body();
      for (int round = 0; round < 2; round++) {
        var responses =
            Stream.generate(() -> client.sendAsync(request, HttpResponse.BodyHandlers.ofString()))
                .limit(20)
                .toList();
        for (var response : responses) {
          assertThat(response.get(20, TimeUnit.SECONDS).body()).isEqualTo(content);
        }
      }
    } finally {
      client.shutdownNow();
    }
  }

  @Test
  void plaintext_isServedOnlyOnRequest() throws Exception {
    start();
    admin.configSet("tls-port", "0");
    assertThatThrownBy(() -> get("http", null, "/health")).isInstanceOf(IOException.class);
    admin.configSet(
        Map.of("tls-cert-file", ours.file("bob.crt"), "tls-key-file", ours.file("bob.key")));
    assertThat(get("https", "alice", "/health").sslSession().orElseThrow().getPeerPrincipal())
        .asString()
        .contains("CN=bob");
    admin.configSet("http-tls", "no");
    assertThat(get("http", null, "/health").statusCode()).isEqualTo(200);
  }

  @Test
  void closedTlsPort_leavesHttpEncrypted_alsoAfterARewriteAndARestart() throws Exception {
    Path file = Files.createFile(directory.resolve("a.conf"));
    port = TestPorts.free();
    server = Hydrion.start(ours.config(port).file(file).dir(directory).httpPort(0).build());
    server.client().call("CONFIG", "SET", "tls-port", "0");
    server.client().call("CONFIG", "REWRITE");
    server.close();
    server = Hydrion.start(Config.builder().file(file).httpPort(0).build());
    assertThatThrownBy(() -> get("http", null, "/health")).isInstanceOf(IOException.class);
    assertThat(get("https", "alice", "/health").statusCode()).isEqualTo(200);
  }

  @Test
  void refusalWithoutAHandshake_isCounted_andLoggedOnce() throws Exception {
    start("maxclients-per-ip", "1");
    admin.ping();
    try (LogLines log = new LogLines(Tls.class.getName())) {
      for (int refusing : new int[] {port, server.httpPort()}) {
        try (Socket refused = new Socket("127.0.0.1", refusing)) {
          assertThat(refused.getInputStream().read()).isEqualTo(-1);
        }
      }
      assertThat(log.lines()).singleElement().asString().contains("clients per IP address");
    }
    assertThat(admin.info()).contains("rejected_connections_per_ip:2");
  }

  @Test
  void certificate_logsInItsUser() throws Exception {
    start("tls-auth-clients-user", "CN");
    admin.aclSetUser("alice", "on", "+get", "~own");
    admin.configSet("requirepass", "s3cret");
    assertThat(get("https", "alice", "/get/own").statusCode()).isEqualTo(200);
    assertThat(get("https", "alice", "/get/other").body()).contains("NOPERM");
    assertThat(get("https", "bob", "/get/own").statusCode()).isEqualTo(401);
  }

  @Test
  void unfinishedHandshake_countsAsAClientThatGivesWay() throws Exception {
    start("maxclients", "2");
    try (Socket silent = new Socket("127.0.0.1", server.httpPort())) {
      await()
          .atMost(Duration.ofSeconds(60))
          .until(() -> admin.clientList().contains(":" + silent.getLocalPort()));
      assertThat(get("https", "alice", "/health").statusCode()).isEqualTo(200);
      silent.setSoTimeout(5000); // shorter than the TLS handshake timeout
      assertThat(silent.getInputStream().read()).isEqualTo(-1);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"http", "grpc", "resp"})
  void stress_connectsWithTls(String protocol) throws Exception {
    start();
    String common =
        "%s --host 127.0.0.1 --port %d --clients 2 --seconds 0.05 --reads 50 --tls --cacert %s"
            .formatted(
                protocol, protocol.equals("resp") ? port : server.httpPort(), ours.file("ca.crt"));
    String identity = " --cert " + ours.file("alice.crt") + " --key " + ours.file("alice.key");
    ByteArrayOutputStream said = new ByteArrayOutputStream();
    PrintStream out = new PrintStream(said, true, UTF_8);
    assertThat(Main.run(new Stress(out), List.of((common + identity).split(" "))))
        .as("%s", said)
        .isZero();
    assertThat(Main.run(new Stress(out), List.of(common.split(" ")))).isOne();
  }
}
