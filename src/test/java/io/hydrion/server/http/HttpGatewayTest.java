package io.hydrion.server.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.config.Config;
import io.hydrion.testing.NeedsLoopbackRange;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests on which addresses and port the HTTP server listens. */
@Timeout(60)
class HttpGatewayTest {
  private static boolean accepts(String host, int port) {
    try (Socket socket = new Socket(host, port)) {
      return socket.isConnected();
    } catch (IOException e) {
      return false;
    }
  }

  @Test
  void embeddedServer_opensHttpOnlyOnRequest() {
    try (Hydrion server = Hydrion.start(Config.builder().port(0).bind("127.0.0.1").build())) {
      assertThat(server.httpPort()).isZero();
    }
  }

  @Test
  void takenPort_isAFailure() {
    try (HttpServerFixture http = new HttpServerFixture()) {
      int taken = http.server.httpPort();
      Config config = Config.builder().port(0).httpPort(taken).bind("127.0.0.1").build();
      assertThatThrownBy(() -> Hydrion.start(config))
          .isInstanceOf(UncheckedIOException.class)
          .hasMessageContaining("Failed listening on port " + taken + " (HTTP)");
    }
  }

  @Test
  @NeedsLoopbackRange
  void bind_doesNotExposeTheHttpPort() {
    try (HttpServerFixture http = new HttpServerFixture("bind", "127.0.0.1 127.0.0.2")) {
      assertThat(accepts("127.0.0.2", http.server.port())).isTrue();
      assertThat(accepts("127.0.0.2", http.server.httpPort())).isFalse();
    }
  }

  @Test
  @NeedsLoopbackRange
  void quickChangesOfAddresses_leaveNoListenerBehind() {
    try (HttpServerFixture http = new HttpServerFixture()) {
      int port = http.server.httpPort();
      for (String host : List.of("127.0.0.2", "127.0.0.3", "127.0.0.4")) {
        TestServers.settings(http.server).set("http-bind", host);
      }
      await().until(() -> accepts("127.0.0.4", port));
      TestServers.settings(http.server).set("http-bind", "");
      await().until(() -> !accepts("127.0.0.4", port));
      assertThat(List.of("127.0.0.1", "127.0.0.2", "127.0.0.3"))
          .noneMatch(host -> accepts(host, port));
    }
  }

  @Test
  @NeedsLoopbackRange
  void takenAddress_isRefused() throws IOException {
    try (HttpServerFixture http = new HttpServerFixture();
        ServerSocket taken =
            new ServerSocket(http.server.httpPort(), 1, InetAddress.getByName("127.0.0.2"))) {
      assertThatThrownBy(() -> http.server.client().call("CONFIG", "SET", "http-bind", "127.0.0.2"))
          .hasMessageContaining("Failed listening on the HTTP port");
      await().until(() -> accepts("127.0.0.1", taken.getLocalPort()));
    }
  }

  /**
   * Changing the bind address must work even if the command arrives on the HTTP port that is being
   * rebound.
   */
  @Test
  @NeedsLoopbackRange
  void changedAddresses_applyToHttpToo() {
    try (HttpServerFixture http = new HttpServerFixture()) {
      int port = http.server.httpPort();
      assertThat(accepts("127.0.0.2", port)).isFalse();
      try {
        http.post("/", "[\"CONFIG\",\"SET\",\"http-bind\",\"127.0.0.2\"]");
      } catch (UncheckedIOException e) {
        // The connection may close before the response is sent.
        assertThat(e).hasMessageNotContaining("refused");
      }
      await().until(() -> accepts("127.0.0.2", port) && !accepts("127.0.0.1", port));
      assertThat(http.server.httpPort()).isEqualTo(port);
    }
  }

  @ParameterizedTest
  @CsvSource({
    "127.0.0.1 -::1,     false, http://localhost:9080/",
    "* -::*,             true,  https://localhost:9080/",
    "-10.0.0.1 10.0.0.2, false, http://10.0.0.2:9080/",
    "::1,                false, http://[::1]:9080/"
  })
  void consoleUrl_namesABoundAddress(String addresses, boolean isTls, String url) {
    assertThat(HttpGateway.consoleUrl(List.of(addresses.split(" ")), 9080, isTls)).isEqualTo(url);
  }
}
