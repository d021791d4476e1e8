package io.hydrion.memory;

import static io.hydrion.memory.Allocations.copies;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.module.event.proto.Proto;
import io.hydrion.testing.Nightly;
import io.hydrion.testing.RawSocket;
import io.hydrion.util.Bytes;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpClient;
import io.vertx.core.http.HttpClientOptions;
import io.vertx.core.http.HttpClientResponse;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpVersion;
import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.Socket;
import java.net.URI;
import java.net.URLConnection;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;

/**
 * Tests that requests with large values reuse their buffers. In the test cases, {@code @} stands
 * for a large value.
 */
@Nightly
class LargeValueGarbageTest {
  private static final int[] SIZES = {200_000, 1_500_000};

  /**
   * The tolerated extra allocation, as a fraction of the value's size. It is less than one more
   * copy, but well above the fixed 100 KB that an event request allocates.
   */
  private static final double OVERHEAD = 0.8;

  @TempDir Path directory;
  private Hydrion server;

  @BeforeEach
  void start() {
    server =
        Hydrion.start(
            Config.builder()
                .port(0)
                .httpPort(0)
                .dir(directory)
                .set("appendonly", "yes")
                .set("appendfsync", "no")
                .set("auto-aof-rewrite-percentage", "0")
                .build());
  }

  @AfterEach
  void stop() {
    server.close();
  }

  @ParameterizedTest
  @CsvSource({
    "0, SET k @; GET k; SET k @ GET; GETRANGE k 1 -1; GETEX k EX 99; GETDEL k",
    "0, MSET a @ b @; MGET a b; SETEX a 99 @; EXPIRE b 99",
    "0, SET a @; RENAME a b; COPY b c REPLACE; APPEND c @",
    "0, HSET h f @; HGET h f; HGETALL h; DEL h",
    "0, RPUSH l @; LRANGE l 0 -1; LMOVE l m LEFT LEFT; BLPOP m 1",
    "0, SADD s @; SMEMBERS s; SPOP s",
    "0, ZADD z 1 @; ZPOPMIN z",
    "0, XADD x MAXLEN 1 * f @; XRANGE x - +",
    "0, CACHE.SET k @ text/html; CACHE.GET k",
    "0, MULTI; SET k @; GET k; EXEC",
    "0, MULTI; SET k @; DISCARD; MULTI; SET k @; RESET",
    "0, WATCH w; SET w 1; MULTI; SET k @; EXEC",
    "0, PUBLISH c @; SPUBLISH c @; MULTI; PUBLISH c @; EXEC",
    "1, EVENT.APPEND s @",
    "2, EVENT.APPEND s @; EVENT.READ s; EVENT.DELETE s",
    "1, 'EVAL redis.call(\"set\",KEYS[1],ARGV[1]) 1 k @'",
    "1, 'SET k @; EVAL return(redis.call(\"get\",KEYS[1])) 1 k'"
  })
  void resp(int copiesLeft, String commands) throws Throwable {
    try (Jedis client = new Jedis("127.0.0.1", server.port(), 60_000)) {
      for (int size : SIZES) {
        String[] filled = commands.replace("@", "v".repeat(size)).split("; ", -1);
        Executable round =
            () -> {
              for (String command : filled) {
                String[] words = command.split(" ", -1);
                client.sendCommand(
                    () -> Bytes.of(words[0]), Arrays.copyOfRange(words, 1, words.length));
              }
            };
        assertThat(copies(size, Allocations::byOtherThreads, round))
            .isLessThan(copiesLeft + (commands.startsWith("EVENT") ? OVERHEAD : 0.5));
      }
    }
  }

  @Test
  void subscribers_shareAMessage_untilTheLastOneHasIt() throws Throwable {
    try (Jedis publisher = new Jedis("127.0.0.1", server.port(), 60_000);
        RawSocket one = new RawSocket(server.port());
        RawSocket other = new RawSocket(server.port());
        RawSocket byPattern = new RawSocket(server.port())) {
      one.call("SUBSCRIBE", "c");
      other.call("SUBSCRIBE", "c");
      byPattern.call("HELLO", "3");
      byPattern.call("PSUBSCRIBE", "*");
      for (int size : SIZES) {
        List<String> values = List.of("a".repeat(size), "b".repeat(size));
        Executable round =
            () -> {
              for (String value : values) {
                assertThat(publisher.publish("c", value)).isEqualTo(3);
                for (RawSocket subscriber : List.of(one, other, byPattern)) {
                  assertThat(subscriber.reply(60_000)).endsWith("\r\n" + value + "\r\n");
                }
              }
            };
        assertThat(copies(size, Allocations::byOtherThreads, round)).isLessThan(0.5);
      }
    }
  }

  @Test
  void blockedClient() throws Throwable {
    try (Jedis producer = new Jedis("127.0.0.1", server.port(), 60_000);
        Socket consumer = new Socket("127.0.0.1", server.port())) {
      consumer.setSoTimeout(60_000);
      for (int size : SIZES) {
        String value = "v".repeat(size);
        byte[] reply = Bytes.of("*2\r\n$1\r\nl\r\n$" + size + "\r\n" + value + "\r\n");
        Executable round =
            () -> {
              consumer.getOutputStream().write(Bytes.of("BLPOP l 0\r\n"));
              Awaitility.await()
                  .pollInSameThread()
                  .pollInterval(Duration.ofMillis(1))
                  .until(() -> producer.info("clients").contains("blocked_clients:1"));
              producer.rpush("l", value);
              assertThat(consumer.getInputStream().readNBytes(reply.length)).isEqualTo(reply);
            };
        assertThat(copies(size, Allocations::byOtherThreads, round)).isLessThan(0.5);
      }
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          PUT  | /cache/k    | @                             | ''
          GET  | /cache/k    |                               | @
          POST | /set/k      | @                             | {"result":"OK"}
          GET  | /get/k      |                               | {"result":"@"}
          POST | /           | ["ECHO","\\"@"]               | {"result":"\\"@"}
          POST | /pipeline   | [["SET","k","@"],["GET","k"]] | [{"result":"OK"},{"result":"@"}]
          POST | /multi-exec | [["SET","k","@"],["GET","k"]] | [{"result":"OK"},{"result":"@"}]
          """)
  void http(String method, String path, String body, String response) throws Throwable {
    for (int size : SIZES) {
      String value = "v".repeat(size);
      server.client().set("k", value);
      Executable round = () -> assertThat(request(method, path, body, value)).isEqualTo(response);
      assertThat(copies(size, Allocations::byOtherThreads, round)).isLessThan(0.5);
    }
  }

  private String request(String method, String path, String body, String value) throws IOException {
    URI uri = URI.create("http://127.0.0.1:" + server.httpPort() + path);
    HttpURLConnection request = (HttpURLConnection) uri.toURL().openConnection();
    request.setRequestMethod(method);
    if (body != null) {
      request.setDoOutput(true);
      request.getOutputStream().write(Bytes.of(body.replace("@", value)));
    }
    try (InputStream in = request.getInputStream()) {
      return Bytes.string(in.readAllBytes()).replace(value, "@");
    }
  }

  /** Creates an event stream with one event and a snapshot, and returns their data in Base64. */
  private String createStream(String name, int size) throws IOException {
    String data = Base64.getEncoder().encodeToString(Bytes.of("v".repeat(size)));
    request("POST", "/streams/" + name, "{\"data\":\"@\"}", data);
    request("PUT", "/streams/" + name + "/snapshot", "{\"version\":0,\"data\":\"@\"}", data);
    return data;
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          POST | ''        | {"data":"@"}              | "position"
          POST | ''        | {"events":[{"data":"@"}]} | "position"
          GET  | ''        |                           | "data":"@"
          PUT  | /snapshot | {"version":0,"data":"@"}  | ''
          GET  | /snapshot |                           | "data":"@"
          """)
  void eventsOverHttp_allocateOnlyTheEvent(String method, String suffix, String body, String part)
      throws Throwable {
    for (int size : SIZES) {
      String data = createStream("s" + size, size);
      String path = "/streams/s" + size + suffix;
      Executable round = () -> assertThat(request(method, path, body, data)).contains(part);
      assertThat(copies(size, Allocations::byOtherThreads, round)).isLessThan(1 + OVERHEAD);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"\"GET\"", "\"SET\",\"value\":\"\\n@\""})
  void transactionRoute_allocatesOnlyForItsScript(String command) throws Throwable {
    for (int size : SIZES) {
      String value = "v".repeat(size);
      server.client().set("k", "\n" + value);
      String body = "{\"commands\":[{\"key\":\"k\",\"cmd_type\":" + command + "}]}";
      Executable round =
          () ->
              assertThat(request("POST", "/v1/execute", body, value))
                  .isEqualTo("{\"results\":[\"\\n@\"]}");
      assertThat(copies(size, Allocations::byOtherThreads, round)).isLessThan(1 + OVERHEAD);
    }
  }

  /** Uses gRPC-Web, so that the client can run on the test's own thread. */
  @ParameterizedTest
  @ValueSource(strings = {"ReadStream", "LoadSnapshot"})
  void grpcReads_allocateOnlyTheEvent(String method) throws Throwable {
    URI uri =
        URI.create("http://127.0.0.1:" + server.httpPort() + "/eventstore.EventStore/" + method);
    for (int size : SIZES) {
      createStream("s" + size, size);
      byte[] message =
          Proto.SnapshotRequest.newBuilder().setStreamId("s" + size).build().toByteArray();
      Buffer body =
          Buffer.buffer().appendByte((byte) 0).appendInt(message.length).appendBytes(message);
      Executable round =
          () -> {
            URLConnection request = uri.toURL().openConnection();
            request.setRequestProperty("content-type", "application/grpc-web");
            request.setDoOutput(true);
            request.getOutputStream().write(body.getBytes());
            try (InputStream in = request.getInputStream()) {
              assertThat(Bytes.string(in.readAllBytes()).replace("v".repeat(size), "<data>"))
                  .contains("<data>", "grpc-status:0");
            }
          };
      assertThat(copies(size, Allocations::byOtherThreads, round)).isLessThan(1 + OVERHEAD);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"Append", "AppendMany"})
  void grpc_allocatesOnlyTheEvent(String method) throws Throwable {
    Vertx vertx = Vertx.vertx();
    try {
      HttpClient http =
          vertx.createHttpClient(
              new HttpClientOptions()
                  .setProtocolVersion(HttpVersion.HTTP_2)
                  .setHttp2ClearTextUpgrade(false)
                  .setDefaultHost("127.0.0.1")
                  .setDefaultPort(server.httpPort()));
      for (int size : SIZES) {
        String stream = "s" + size;
        Proto.AppendRequest one =
            Proto.AppendRequest.newBuilder()
                .setStreamId(stream)
                .setData(ByteString.copyFromUtf8("v".repeat(size)))
                .build();
        byte[] message =
            method.equals("Append")
                ? one.toByteArray()
                : Proto.AppendBatch.newBuilder().addEvents(one).build().toByteArray();
        Buffer body =
            Buffer.buffer().appendByte((byte) 0).appendInt(message.length).appendBytes(message);
        Executable round =
            () ->
                http.request(HttpMethod.POST, "/eventstore.EventStore/" + method)
                    .compose(
                        request ->
                            request
                                .putHeader("content-type", "application/grpc")
                                .send(body)
                                .compose(HttpClientResponse::body))
                    .await();

        assertThat(copies(size, Allocations::byOtherThreads, round)).isLessThan(1 + OVERHEAD);
        assertThat((List<?>) server.client().call("EVENT.INFO", stream))
            .element(1)
            .isEqualTo((long) Allocations.ROUNDS);
      }
    } finally {
      vertx.close().await();
    }
  }

  @Test
  void embeddedClient_allocatesOnlyItsResult() throws Throwable {
    for (int size : SIZES) {
      byte[] key = Bytes.of("k");
      byte[] value = Bytes.of("v".repeat(size));
      Executable round =
          () -> {
            server.client().call(Bytes.of("SET"), key, value);
            byte[] read = (byte[]) server.client().call(Bytes.of("GET"), key);
            assertThat(Arrays.mismatch(read, value)).isNegative();
          };
      assertThat(copies(size, Allocations.THREADS::getCurrentThreadAllocatedBytes, round))
          .isLessThan(1.5);
    }
  }
}
