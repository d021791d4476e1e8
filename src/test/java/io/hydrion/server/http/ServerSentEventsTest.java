package io.hydrion.server.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.testing.Integration;
import io.hydrion.util.Bytes;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.Socket;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Integration
class ServerSentEventsTest {
  @TempDir Path directory;

  /** Some reverse proxies use HTTP/1.0, which has no chunked encoding. */
  @ParameterizedTest
  @CsvSource({
    "HTTP/1.0, /subscribe/news, data:",
    "HTTP/1.0, /subscribe/streams/s?from=$, id:",
    "HTTP/1.1, /subscribe/news, data:"
  })
  void subscription_begins(String version, String path, String field) throws IOException {
    Config config = Config.builder().port(0).httpPort(0).dir(directory).build();
    try (Hydrion server = Hydrion.start(config);
        Socket socket = new Socket("127.0.0.1", server.httpPort())) {
      socket.setSoTimeout(30_000);
      String request = "GET " + path + " " + version + "\r\nHost: localhost\r\n\r\n";
      socket.getOutputStream().write(Bytes.of(request));
      BufferedReader in = new BufferedReader(new InputStreamReader(socket.getInputStream(), UTF_8));
      assertThat(in.readLine()).isEqualTo(version + " 200 OK");
      assertThat(in.lines().limit(20).anyMatch(line -> line.startsWith(field))).isTrue();
    }
  }
}
