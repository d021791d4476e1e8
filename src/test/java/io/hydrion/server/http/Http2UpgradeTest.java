package io.hydrion.server.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.util.Bytes;
import java.io.IOException;
import java.net.Socket;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

class Http2UpgradeTest {
  @AutoClose private final HttpServerFixture http = new HttpServerFixture();

  private String status(String request, String rest) throws IOException {
    String head =
        " HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\n"
            + "HTTP2-Settings: AAMAAABk\r\n";
    try (Socket socket = new Socket("127.0.0.1", http.server.httpPort())) {
      socket.setSoTimeout(60_000);
      socket.getOutputStream().write(Bytes.of(request + head + rest));
      return Bytes.string(socket.getInputStream().readNBytes(12));
    }
  }

  @Test
  void requestForAnUpgrade_isAnsweredInHttp1() throws IOException {
    assertThat(status("GET /ping", "\r\n")).endsWith("200");
    assertThat(status("PUT /cache/k", "Content-Length: 1\r\n\r\nv")).endsWith("204");
    assertThat(status("PUT /cache/k", "Transfer-Encoding: chunked\r\nExpect: 100-continue\r\n\r\n"))
        .endsWith("100");
  }
}
