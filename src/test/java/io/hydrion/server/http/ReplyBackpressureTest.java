package io.hydrion.server.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.TestServers;
import io.hydrion.memory.LargeReplies;
import io.hydrion.testing.ManualClock;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.net.Socket;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Who waits while too many large replies are under way. The clock stands, so no lease expires. */
class ReplyBackpressureTest {
  private static final String VALUE = "v".repeat(300_000);
  private static final long CROWD_BYTES = 1L << 40;

  private final ManualClock clock = new ManualClock();
  private final HttpServerFixture http = new HttpServerFixture(clock);
  private final LargeReplies replies =
      TestServers.backend(http.server).context().clientMemory().replies();
  private LargeReplies.Lease crowd = replies.lease(CROWD_BYTES);

  @BeforeEach
  void push() {
    call("RPUSH", "q", VALUE, VALUE);
  }

  @AfterEach
  void stop() {
    http.close();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          /pipeline   | ["LPOP","q"]
          /pipeline   | ["EVAL","return redis.call('lpop',KEYS[1])",1,"q"]
          /multi-exec | ["LPOP","q"]
          /multi-exec | ["EVAL","return redis.call('lpop',KEYS[1])",1,"q"]
          """)
  void write_waitsWhereReadsGoOn_andRunsOnce(String path, String pop) {
    call("SCRIPT", "LOAD", "return redis.call('lpop',KEYS[1])");
    clock.advanceMillis(10_000);
    replies.tick();
    crowd = replies.lease(CROWD_BYTES);
    assertThat(http.get("/lindex/q/0")).contains(VALUE);

    CompletableFuture<String> response = post(path, "[" + pop + "]");
    awaitWaiter();
    assertThat(call("LLEN", "q")).isEqualTo(2L);
    crowd.release();

    assertThat(response.join()).isEqualTo("200 [{\"result\":\"@\"}]");
    assertThat(call("LLEN", "q")).isEqualTo(1L);
  }

  @Test
  void transactionThatReadsNoLargeKey_doesNotWait() {
    assertThat(http.post("/multi-exec", "[[\"RPUSH\",\"q\",1]]")).isEqualTo("200 [{\"result\":3}]");
    assertThat(http.post("/multi-exec", "[[\"INCR\",\"n\"]]")).isEqualTo("200 [{\"result\":1}]");
  }

  @Test
  void requestThatHasItsPlace_doesNotWaitAgain() {
    crowd.release();
    CompletableFuture<String> response =
        post(
            "/pipeline",
            """
            [["LPOP","q"],["BLPOP","gate",0],["EVAL","while true do return 1 end",0],["LPOP","q"]]\
            """);
    await().until(() -> http.info("blocked_clients") == 1);
    crowd = replies.lease(CROWD_BYTES);

    call("RPUSH", "gate", "open");

    assertThat(response.join()).endsWith("{\"result\":1},{\"result\":\"@\"}]");
  }

  @Test
  void halfClosedClient_getsWhatItReads_butPopsNothing() throws IOException {
    try (Socket reader = sendAndEnd("GET /lindex/q/0");
        Socket popper = sendAndEnd("POST /lpop/q")) {
      assertThat(popper.getInputStream().readAllBytes()).isEmpty();
      crowd.release();

      assertThat(Bytes.string(reader.getInputStream().readAllBytes())).contains(VALUE);
      await().until(() -> replies.waiting() == 0);
      assertThat(call("LLEN", "q")).isEqualTo(2L);
    }
  }

  @Test
  void blockedClientWhoseKeyIsReady_doesNotTimeOut() {
    CompletableFuture<String> first = post("/blpop/b/1", "");
    CompletableFuture<String> second = post("/blpop/b/1", "");
    CompletableFuture<String> later = post("/blpop/other/2", "");
    await().until(() -> http.info("blocked_clients") == 3);
    call("RENAME", "q", "b");
    awaitWaiter();

    clock.advanceMillis(2001);
    assertThat(later.join()).isEqualTo("200 {\"result\":null}");
    assertThat(call("LLEN", "b")).isEqualTo(1L);
    crowd.release();

    assertThat(first.join()).isEqualTo(second.join()).contains("@");
  }

  private Object call(String... command) {
    return http.server.client().call(command);
  }

  private void awaitWaiter() {
    await().until(() -> replies.waiting() > 0);
  }

  private CompletableFuture<String> post(String path, String body) {
    return CompletableFuture.supplyAsync(
        () -> http.post(path, body).replace(VALUE, "@"), Thread::startVirtualThread);
  }

  private Socket sendAndEnd(String request) throws IOException {
    Socket socket = http.connect();
    socket.setSoTimeout(20_000);
    socket.getOutputStream().write(Bytes.of(request + " HTTP/1.1\r\nHost: localhost\r\n\r\n"));
    socket.shutdownOutput();
    return socket;
  }
}
