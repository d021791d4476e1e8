package io.hydrion;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.testing.RealRedis;
import io.hydrion.util.Bytes;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** So many connections write to a full heap that one usual read of each would not fit. */
class FullCacheCrowdTest extends FullCacheFixture {
  private static final int WRITERS = 1200;
  private static final String VALUE = "x".repeat(100_000);

  private final List<Socket> writers = new ArrayList<>();
  private int httpPort;

  @BeforeEach
  void fillTheHeap() throws IOException {
    httpPort = RealRedis.freePort();
    start(true, "--maxmemory 100% --maxmemory-policy allkeys-lru --http-port " + httpPort);
    fill();
    await()
        .atMost(TIMEOUT)
        .untilAsserted(() -> assertThat(directory.resolve("out")).content().contains("HTTP port"));
  }

  @AfterEach
  void closeWriters() throws IOException {
    for (Socket writer : writers) {
      writer.close();
    }
  }

  @Test
  void largeValues() throws IOException {
    assertAllGet("+OK", port, "*3\r\n" + bulk("SET") + bulk("k") + bulk(VALUE));
  }

  @Test
  void manySmallValues() throws IOException {
    String pair = bulk("k") + bulk("x".repeat(500));
    assertAllGet("+OK", port, "*401\r\n" + bulk("MSET") + pair.repeat(200));
  }

  @Test
  void httpBodies() throws IOException {
    String head = "POST /set/k HTTP/1.1\r\nhost: localhost\r\ncontent-length: %d\r\n\r\n";
    assertAllGet("HTTP/1.1 200 OK", httpPort, head.formatted(VALUE.length()) + VALUE);
  }

  @Test
  void chunkedHttpBodies() throws IOException {
    String head = "POST /set/k HTTP/1.1\r\nhost: localhost\r\ntransfer-encoding: chunked\r\n\r\n";
    String chunk = "2000\r\n" + "x".repeat(0x2000) + "\r\n";
    assertAllGet("HTTP/1.1 200 OK", httpPort, head + chunk.repeat(32) + "0\r\n\r\n");
  }

  @Test
  void pipelinesOfSmallerValues() throws IOException {
    String set = "*3\r\n" + bulk("SET") + bulk("k") + bulk("x".repeat(20_000));
    for (int i = 0; i < 2 * WRITERS; i++) {
      writers.add(new Socket("127.0.0.1", port));
    }
    byte[] request = Bytes.of("CLIENT REPLY OFF\r\n" + set.repeat(20) + "CLIENT REPLY ON\r\n");
    assertAllFinish("+OK", request, 0);
  }

  /** More than fit into the share of those that have not logged in. */
  @Test
  void httpConnectionsThatAreOpenedInAdvance() throws IOException {
    int count = 2500;
    for (int i = 0; i < count; i++) {
      writers.add(new Socket("127.0.0.1", httpPort));
    }
    await()
        .atMost(TIMEOUT)
        .until(() -> info("connected_clients") + info("evicted_unauthenticated_clients") > count);
    byte[] request = Bytes.of("POST /set/k/v HTTP/1.1\r\nhost: localhost\r\n\r\n");
    assertThat(writers.stream().map(writer -> finish(writer, request, 0)).distinct())
        .containsExactly("HTTP/1.1 200 OK");
  }

  private static String bulk(String text) {
    return "$" + text.length() + "\r\n" + text + "\r\n";
  }

  /** No request is complete before all have begun. */
  private void assertAllGet(String reply, int to, String request) throws IOException {
    byte[] bytes = Bytes.of(request);
    int first = 40_000; // fits into the kernel's buffers
    for (int i = 0; i < WRITERS; i++) {
      writers.add(new Socket("127.0.0.1", to));
      assertThat(finish(writers.getLast(), bytes, 0)).isEqualTo(reply); // its reads have grown
    }
    for (Socket writer : writers) {
      writer.getOutputStream().write(bytes, 0, first);
    }
    await()
        .atMost(TIMEOUT)
        .until(() -> info("clients_waiting_for_memory") + info("evicted_clients") > WRITERS / 2);

    assertAllFinish(reply, bytes, first);
  }

  private void assertAllFinish(String reply, byte[] bytes, int first) {
    List<CompletableFuture<String>> replies =
        writers.stream()
            .map(
                writer ->
                    CompletableFuture.supplyAsync(
                        () -> finish(writer, bytes, first), Thread::startVirtualThread))
            .toList();

    assertThat(replies.stream().map(CompletableFuture::join).distinct()).containsExactly(reply);
  }

  private static String finish(Socket writer, byte[] request, int from) {
    try {
      writer.setSoTimeout((int) TIMEOUT.toMillis());
      writer.getOutputStream().write(request, from, request.length - from);
      return new BufferedReader(new InputStreamReader(writer.getInputStream(), ISO_8859_1))
          .readLine();
    } catch (IOException e) {
      return e.toString();
    }
  }
}
