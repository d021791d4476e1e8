package io.hydrion;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import io.hydrion.event.proto.Proto;
import io.hydrion.testing.RealRedis;
import io.hydrion.util.Bytes;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpClient;
import io.vertx.core.http.HttpClientOptions;
import io.vertx.core.http.HttpClientResponse;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpVersion;
import io.vertx.core.http.PoolOptions;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.LongAccumulator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Large writes that arrive at once on the HTTP port of a full heap wait, and none is refused. */
class FullCacheBurstTest extends FullCacheFixture {
  private static final String VALUE = "x".repeat(3 * MB);

  private final Vertx vertx = Vertx.vertx();
  private int httpPort;
  private int requests = 32;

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
  void cacheIsLeft() {
    vertx.close().await();
    assertThat(info("evicted_clients")).isZero();
    assertThat(info("used_memory_dataset")).isGreaterThan(110L * MB);
  }

  @ParameterizedTest
  @EnumSource(names = {"HTTP_1_1", "HTTP_2"})
  void valuesEventsAndTables(HttpVersion version) throws TimeoutException {
    assertThat(post(version, "/set/k#", "text/plain", Buffer.buffer(VALUE))).containsOnly("200");
    Buffer event = Buffer.buffer("{\"data\":\"" + VALUE + "\"}");
    assertThat(post(version, "/streams/e#", "application/json", event)).containsOnly("201");
    Buffer rows = Buffer.buffer("a,b\n" + ("1," + "x".repeat(500) + "\n").repeat(4000));
    assertThat(post(version, "/table.load/t#", "text/csv", rows)).containsOnly("200");
  }

  @ParameterizedTest
  @EnumSource(names = {"HTTP_1_1", "HTTP_2"})
  void aCrowd_leavesNineTenthsOfTheCache(HttpVersion version) throws Exception {
    long limit = info("maxmemory_effective");
    byte[] value = new byte[MB + MB / 2];
    new SplittableRandom(1).nextBytes(value);
    requests = 200;
    FutureTask<List<String>> burst =
        new FutureTask<>(() -> post(version, "/set/k#", "text/plain", Buffer.buffer(value)));
    Thread.ofVirtual().start(burst);

    LongAccumulator least = new LongAccumulator(Math::min, limit);
    await()
        .atMost(TIMEOUT.multipliedBy(3))
        .until(
            () -> {
              least.accumulate(info("used_memory_dataset"));
              return burst.isDone();
            });

    assertThat(burst.get()).containsOnly("200");
    assertThat(least.get()).isGreaterThan(limit / 10 * 9);
    assertThat(client.keys(Bytes.of("k[0-9]*")))
        .isNotEmpty()
        .allMatch(key -> Arrays.equals(client.get(key), value));
  }

  @Test
  void grpcMessages() throws TimeoutException {
    Proto.AppendRequest one =
        Proto.AppendRequest.newBuilder()
            .setStreamId("e")
            .setData(ByteString.copyFromUtf8(VALUE))
            .build();
    Proto.AppendBatch batch = Proto.AppendBatch.newBuilder().addEvents(one).build();

    assertThat(grpc("Append", one)).containsOnly("200");
    assertThat(grpc("AppendMany", batch, batch)).containsOnly("200");

    assertThat((List<?>) call("EVENT.INFO e")).element(1).isEqualTo(3L * requests);
  }

  private List<String> grpc(String method, Message... messages) throws TimeoutException {
    Buffer body = Buffer.buffer();
    for (Message message : messages) {
      body.appendByte((byte) 0).appendInt(message.getSerializedSize());
      body.appendBytes(message.toByteArray());
    }
    return post(HttpVersion.HTTP_2, "/eventstore.EventStore/" + method, "application/grpc", body);
  }

  /** Returns the statuses. A {@code #} in the path stands for the number of the request. */
  private List<String> post(HttpVersion version, String path, String type, Buffer body)
      throws TimeoutException {
    HttpClient http =
        vertx.createHttpClient(
            new HttpClientOptions()
                .setProtocolVersion(version)
                .setHttp2ClearTextUpgrade(false)
                .setDefaultHost("127.0.0.1")
                .setDefaultPort(httpPort),
            new PoolOptions().setHttp1MaxSize(requests).setHttp2MaxSize(requests / 50 + 1));
    List<Future<String>> statuses =
        IntStream.range(0, requests)
            .mapToObj(
                i ->
                    http.request(HttpMethod.POST, path.replace("#", "" + i))
                        .compose(
                            request ->
                                request
                                    .putHeader("content-type", type)
                                    .send(body)
                                    .compose(FullCacheBurstTest::status)))
            .toList();
    try {
      return Future.all(statuses).await(2 * TIMEOUT.toSeconds(), SECONDS).list();
    } finally {
      http.close().await();
    }
  }

  private static Future<String> status(HttpClientResponse response) {
    int code = response.statusCode();
    return response.body().map(body -> code < 300 ? "" + code : code + " " + body);
  }
}
