package io.hydrion.testing;

import static org.assertj.core.api.Assertions.assertThat;

import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpClient;
import io.vertx.core.http.HttpClientOptions;
import io.vertx.core.http.HttpClientResponse;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpVersion;
import java.util.concurrent.CompletableFuture;

/** An HTTP client that can speak HTTP/2 from the first byte, which the JDK's client cannot. */
public final class VertxClient implements AutoCloseable {
  private final Vertx vertx = Vertx.vertx();
  private final HttpClient client;
  private final HttpVersion version;

  public VertxClient(int port, HttpVersion version) {
    this.version = version;
    client =
        vertx.createHttpClient(
            new HttpClientOptions()
                .setProtocolVersion(version)
                .setHttp2ClearTextUpgrade(false)
                .setDefaultHost("127.0.0.1")
                .setDefaultPort(port));
  }

  /** Sends a request with a body of this many zeros, and returns the body of its response. */
  public CompletableFuture<String> send(String method, String path, int bodyBytes) {
    Buffer body = Buffer.buffer(new byte[bodyBytes]);
    return client
        .request(HttpMethod.valueOf(method), path)
        .compose(request -> request.send(body).compose(this::checkedBody))
        .map(Buffer::toString)
        .toCompletionStage()
        .toCompletableFuture();
  }

  private Future<Buffer> checkedBody(HttpClientResponse response) {
    assertThat(response.version()).isEqualTo(version);
    return response.body();
  }

  @Override
  public void close() {
    vertx.close().await();
  }
}
