package io.hydrion.server.vertx;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import io.hydrion.testing.Integration;
import io.netty.channel.ChannelPipeline;
import io.netty.handler.codec.http2.Http2ConnectionHandler;
import io.vertx.core.Vertx;
import io.vertx.core.VertxOptions;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpClientAgent;
import io.vertx.core.http.HttpClientOptions;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpServer;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.HttpVersion;
import io.vertx.grpc.server.GrpcServer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Checks our assumptions about the internals of Vert.x against a bare Vert.x server, so that after
 * an upgrade a failure names the one that no longer holds.
 */
@Integration
class VertxInternalsTest {
  private static Vertx vertx;

  @BeforeAll
  static void start() {
    vertx = Vertx.vertx(new VertxOptions().setEventLoopPoolSize(1));
  }

  @AfterAll
  static void stop() {
    vertx.close().await();
  }

  @Test
  void wrapAndUnwrap_copyNothing() {
    byte[] bytes = {1, 2, 3, 4};
    Buffer buffer = VertxInternals.wrap(bytes, 1, 2);

    VertxInternals.unwrap(buffer).setByte(0, 9);

    assertThat(buffer.getBytes()).containsExactly(9, 3);
    assertThat(bytes).containsExactly(1, 9, 3, 4);
  }

  @ParameterizedTest
  @EnumSource(names = {"HTTP_1_1", "HTTP_2"})
  void dispatch_runsAtOnce_andReportsExceptionsToTheContext(HttpVersion version) throws Exception {
    check(
        version,
        request -> {
          List<Throwable> reported = new ArrayList<>();
          RuntimeException failure = new IllegalStateException();
          vertx.exceptionHandler(reported::add);
          VertxInternals.dispatch(
              request,
              failure,
              event -> {
                throw event;
              });
          vertx.exceptionHandler(null);
          assertThat(reported).containsExactly(failure);
        });
  }

  @Test
  void http1Connection_hasTheDecoderThatWeReplace() throws Exception {
    check(
        HttpVersion.HTTP_1_1,
        request -> assertThat(Http1Decoder.find(pipeline(request))).as("the decoder").isNotNull());
  }

  @Test
  void http2Connection_hasTheHandlerThatWeAdapt() throws Exception {
    check(
        HttpVersion.HTTP_2,
        request -> {
          Http2ConnectionHandler handler = pipeline(request).get(Http2ConnectionHandler.class);
          assertThat(Http1Decoder.find(pipeline(request))).as("the HTTP/1 decoder").isNull();
          assertThat(handler).as("the HTTP/2 handler").isNotNull();
          assertThatCode(() -> Http2Faults.afterPreface(handler))
              .as("the handler has its connection in a field")
              .doesNotThrowAnyException();
          assertThatCode(() -> Http2Faults.connected(handler, stream -> true))
              .as("the handler listens to its connection")
              .doesNotThrowAnyException();
        });
  }

  @Test
  void grpc_acceptsAForwardingRequest_andForgetsItsLastMessage() throws Exception {
    serve(
        HttpVersion.HTTP_2,
        (request, done) ->
            GrpcServer.server(vertx)
                .callHandler(
                    call ->
                        call.messageHandler(message -> {})
                            .endHandler(
                                end ->
                                    complete(
                                        done,
                                        () -> {
                                          assertThat(call).extracting("last").isNotNull();
                                          VertxInternals.forgetLastMessage(call);
                                          assertThat(call).extracting("last").isNull();
                                        })))
                .handle(new ForwardingRequest(request) {}));
  }

  private static ChannelPipeline pipeline(HttpServerRequest request) {
    return VertxInternals.pipeline(request.connection());
  }

  private static void check(HttpVersion version, Consumer<HttpServerRequest> assertions)
      throws Exception {
    serve(version, (request, done) -> complete(done, () -> assertions.accept(request)));
  }

  private static void complete(CompletableFuture<Void> done, Runnable assertions) {
    done.completeAsync(
        () -> {
          assertions.run();
          return null;
        },
        Runnable::run);
  }

  /** Sends a request with one gRPC message to a handler, and waits until that is done. */
  private static void serve(
      HttpVersion version, BiConsumer<HttpServerRequest, CompletableFuture<Void>> handler)
      throws Exception {
    CompletableFuture<Void> done = new CompletableFuture<>();
    vertx.exceptionHandler(done::completeExceptionally);
    HttpServer server =
        vertx
            .createHttpServer()
            .requestHandler(request -> handler.accept(request, done))
            .listen(0, "127.0.0.1")
            .await();
    HttpClientAgent client =
        vertx.createHttpClient(
            new HttpClientOptions().setProtocolVersion(version).setHttp2ClearTextUpgrade(false));
    try {
      client
          .request(HttpMethod.POST, server.actualPort(), "127.0.0.1", "/Service/Method")
          .await()
          .exceptionHandler(closed -> {})
          .putHeader("content-type", "application/grpc")
          .end(Buffer.buffer(new byte[] {0, 0, 0, 0, 1, 7}));
      done.get(30, SECONDS);
    } finally {
      client.close().await();
      server.close().await();
    }
  }
}
