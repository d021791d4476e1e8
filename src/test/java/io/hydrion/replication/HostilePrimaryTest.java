package io.hydrion.replication;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.testing.Integration;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.RawSocket;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Whatever a primary sends, its replica keeps its keys, serves them, and tries again. */
@Integration
class HostilePrimaryTest {
  private static final Duration AWAIT_TIMEOUT = Duration.ofSeconds(30);
  private static final String ID = "0123456789012345678901234567890123456789";

  /**
   * How many bytes of a never-ending reply the fake primary sends, which is more than a replica
   * should buffer.
   */
  private static final int ENDLESS = 8 * 1024 * 1024;

  @TempDir Path directory;

  private final AtomicInteger connections = new AtomicInteger();
  private final List<String> requests = new CopyOnWriteArrayList<>();
  private ServerSocket primary;
  private Hydrion server;
  private volatile String answer = "";

  @BeforeEach
  void start() throws IOException {
    primary = new ServerSocket(0, 10, InetAddress.getLoopbackAddress());
    Thread.ofVirtual().start(this::accept);
    server = Hydrion.start(KeptServers.config(directory));
  }

  @AfterEach
  void stop() throws IOException {
    server.close();
    primary.close();
  }

  private void accept() {
    while (!primary.isClosed()) {
      try (Socket socket = primary.accept()) {
        connections.incrementAndGet();
        serve(socket);
      } catch (IOException e) {
        // The replica has disconnected, or the test has ended.
      }
    }
  }

  /** Answers the replication handshake correctly, and PSYNC with the test's scripted reply. */
  private void serve(Socket socket) throws IOException {
    InputStream in = socket.getInputStream();
    OutputStream out = socket.getOutputStream();
    byte[] received = new byte[4096];
    for (int n; (n = in.read(received)) > 0; ) {
      String words = new String(received, 0, n, ISO_8859_1);
      if (!words.contains("PSYNC")) {
        out.write("+OK\r\n".getBytes(ISO_8859_1));
        continue;
      }
      requests.add(words);
      out.write(answer.getBytes(ISO_8859_1));
      if (answer.endsWith("...")) {
        byte[] more = "x".repeat(64 * 1024).getBytes(ISO_8859_1);
        for (int i = 0; i < ENDLESS; i += more.length) {
          out.write(more);
        }
      }
      return;
    }
  }

  @Test
  void changeThatFindsNoMemory_isFollowedByAFullSync() throws IOException {
    answer =
        "+FULLRESYNC "
            + ID
            + " 5\r\n$18\r\nREDIS0011\u00ff\0\0\0\0\0\0\0\0"
            + new String(
                RawSocket.encode("DEBUG", "ERROR", "OOM no room for the rows"), ISO_8859_1);
    try (RawSocket client = new RawSocket(server.port())) {
      client.call("REPLICAOF", "127.0.0.1", "" + primary.getLocalPort());
    }
    await().atMost(AWAIT_TIMEOUT).until(() -> requests.size() > 1);
    assertThat(requests.get(1)).doesNotContain(ID);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "-ERR no\r\n",
        "-NOMASTERLINK Can't SYNC while not connected with my master\r\n",
        "+FULLRESYNC\r\n",
        "+FULLRESYNC short 1\r\n",
        "+FULLRESYNC " + ID + " -5\r\n",
        "+FULLRESYNC " + ID + " 99999999999999999999\r\n",
        "+FULLRESYNC " + ID + " 5\r\n",
        "+FULLRESYNC " + ID + " 5\r\n$-1\r\n",
        "+FULLRESYNC " + ID + " 5\r\n$99999999999999999999\r\n",
        "+FULLRESYNC " + ID + " 5\r\n$9223372036854775807\r\nREDIS0011\u0000\u0081......",
        "+FULLRESYNC " + ID + " 5\r\n$9223372036854775807\r\nREDIS0011\u0000\u0080\u007f......",
        "+FULLRESYNC " + ID + " 5\r\n$5\r\nREDIS0011",
        "+FULLRESYNC " + ID + " 5\r\n$EOF:short\r\nREDIS0011",
        "+FULLRESYNC " + ID + " 5\r\n$EOF:" + ID + "\r\nREDIS0011\u00ff\0\0\0\0\0\0\0\0other...",
        "+an endless line...",
        "+CONTINUE " + ID + "x\r\n",
        "+CONTINUE " + ID + "\r\n*1\r\n$99999999999\r\n...",
        "+CONTINUE " + ID + "\r\n*-5000000000\r\n",
        "+CONTINUE " + ID + "\r\n*2000000000\r\n$1\r\n..."
      })
  void badAnswer_changesNothing(String bad) throws IOException {
    answer = bad;
    try (RawSocket client = new RawSocket(server.port())) {
      client.call("SET", "a", "1");
      client.call("REPLICAOF", "127.0.0.1", "" + primary.getLocalPort());
      await()
          .atMost(AWAIT_TIMEOUT)
          .until(
              () -> {
                assertThat(client.call("GET", "a")).isEqualTo("$1\r\n1\r\n");
                return connections.get() > 1;
              });
      assertThat(client.call("REPLICAOF", "NO", "ONE")).startsWith("+OK");
      assertThat(client.call("INCR", "a")).isEqualTo(":2\r\n");
    }
  }
}
