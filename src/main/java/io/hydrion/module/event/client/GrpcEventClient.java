package io.hydrion.module.event.client;

import com.google.protobuf.Message;
import io.hydrion.module.event.AppendResult;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.NewEvent;
import io.hydrion.module.event.Retention;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.StoredSnapshot;
import io.hydrion.module.event.proto.EventMessages;
import io.hydrion.module.event.proto.Proto;
import io.vertx.core.Future;
import io.vertx.core.http.Http2Settings;
import io.vertx.core.http.HttpClientOptions;
import io.vertx.grpc.client.GrpcClient;
import io.vertx.grpc.client.GrpcClientOptions;
import io.vertx.grpc.client.GrpcClientRequest;
import io.vertx.grpc.client.GrpcClientResponse;
import io.vertx.grpc.common.GrpcMessageDecoder;
import io.vertx.grpc.common.GrpcMessageEncoder;
import io.vertx.grpc.common.GrpcStatus;
import io.vertx.grpc.common.ServiceMethod;
import io.vertx.grpc.common.ServiceName;
import java.net.URI;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/** The gRPC client for the event store. */
final class GrpcEventClient extends EventClient {
  /**
   * The HTTP/2 flow-control window: how many bytes the server may send before the client reads
   * them.
   */
  private static final int WINDOW = 1 << 20;

  /** The gRPC clients, each with one connection. Requests use them round-robin. */
  private final GrpcClient[] connections;

  private final AtomicInteger nextConnection = new AtomicInteger();

  private final AppendStream appends;
  private final HttpClientOptions tls;

  GrpcEventClient(URI server, int connections, HttpClientOptions tls) {
    super(server);
    this.tls = tls;
    this.connections = new GrpcClient[connections];
    Arrays.setAll(this.connections, i -> connection());
    appends =
        new AppendStream(
            vertx,
            () ->
                open(
                    this.connections[0],
                    "AppendMany",
                    GrpcMessageEncoder.IDENTITY,
                    GrpcMessageDecoder.IDENTITY));
  }

  private GrpcClient connection() {
    return GrpcClient.client(
        vertx,
        new GrpcClientOptions().setMaxMessageSize(EventMessages.MESSAGE_MAX),
        new HttpClientOptions(tls)
            .setDefaultHost(server.getHost())
            .setDefaultPort(port())
            .setSsl(isEncrypted())
            .setUseAlpn(isEncrypted())
            .setHttp2ClearTextUpgrade(false)
            .setInitialSettings(new Http2Settings().setInitialWindowSize(WINDOW))
            .setHttp2ConnectionWindowSize(WINDOW)
            .setTcpKeepAlive(true));
  }

  // ---- calls

  private <T extends Message> Future<GrpcClientRequest<Message, T>> open(
      GrpcClient connection, String method, T responseType) {
    return open(
        connection, method, GrpcMessageEncoder.encoder(), GrpcMessageDecoder.decoder(responseType));
  }

  private <Q, T> Future<GrpcClientRequest<Q, T>> open(
      GrpcClient connection,
      String method,
      GrpcMessageEncoder<Q> encoder,
      GrpcMessageDecoder<T> decoder) {
    ServiceName service = ServiceName.create(EventMessages.service().getFullName());
    ServiceMethod<T, Q> called = ServiceMethod.client(service, method, encoder, decoder);
    return connection
        .request(called)
        .onSuccess(
            request -> {
              if (authorization != null) {
                request.headers().set("authorization", authorization);
              }
            });
  }

  /**
   * Calls a method.
   *
   * @return all response messages; fails unless the call succeeds
   */
  private <T extends Message> Future<List<T>> call(String name, Message message, T responseType) {
    return exchange(name, message, responseType)
        .compose(
            reply ->
                reply.refusal == null
                    ? Future.succeededFuture(reply.messages)
                    : Future.failedFuture(reply.refusal));
  }

  /** Calls a gRPC method, and returns an empty list instead of failing on NOT_FOUND. */
  private <T extends Message> Future<List<T>> find(String name, Message message, T responseType) {
    return exchange(name, message, responseType)
        .compose(
            reply ->
                reply.refusal == null || reply.status == GrpcStatus.NOT_FOUND
                    ? Future.succeededFuture(reply.messages)
                    : Future.failedFuture(reply.refusal));
  }

  /** The result of a completed call. */
  private record Reply<T>(
      List<T> messages, @Nullable GrpcStatus status, @Nullable Exception refusal) {}

  private <T extends Message> Future<Reply<T>> exchange(
      String name, Message message, T responseType) {
    GrpcClient connection =
        connections[Math.floorMod(nextConnection.getAndIncrement(), connections.length)];
    return open(connection, name, responseType)
        .compose(request -> request.idleTimeout(TIMEOUT_MILLIS).send(message))
        .compose(
            response -> {
              List<T> messages = new ArrayList<>();
              response.handler(messages::add);
              // Vert.x fails end() for every gRPC status except OK. Treat it as a transport error
              // only if there is no status.
              return response
                  .end()
                  .transform(
                      end ->
                          response.status() == null && end.failed()
                              ? Future.failedFuture(end.cause())
                              : Future.succeededFuture(
                                  new Reply<>(messages, response.status(), refusal(response))));
            });
  }

  /** Why a call failed; null if it succeeded. */
  static @Nullable Exception refusal(GrpcClientResponse<?, ?> response) {
    GrpcStatus status = response.status();
    if (status == GrpcStatus.OK) {
      return null;
    }
    boolean isWrong = status == GrpcStatus.INVALID_ARGUMENT;
    String late = response.trailers() == null ? null : response.trailers().get("grpc-message");
    String text = // Vert.x ignores a status message in the trailers
        late == null
            ? response.statusMessage()
            : URLDecoder.decode(late.replace("+", "%2B"), StandardCharsets.UTF_8);
    return AppendErrors.read(response.headers(), isWrong, isWrong ? text : status + " " + text);
  }

  // ---- event store operations

  @Override
  Future<AppendResult> send(String stream, List<NewEvent> events, long expectedVersion) {
    return appends.append(stream, events, expectedVersion);
  }

  @Override
  Future<AppendResult> sendDelete(String stream, long expectedVersion) {
    var request =
        Proto.DeleteRequest.newBuilder().setStreamId(stream).setExpectedVersion(expectedVersion);
    return call("Delete", request.build(), Proto.AppendResponse.getDefaultInstance())
        .map(messages -> EventMessages.appended(messages.getFirst()));
  }

  @Override
  Future<List<Event>> fetch(Selection which, int most) {
    String stream = which.stream();
    Message request =
        stream == null
            ? Proto.ReadAllRequest.newBuilder()
                .setFromPosition(which.from())
                .setIncludeDeleted(which.includesDeleted())
                .setCount(most)
                .setBackward(which.isBackward())
                .addAllEventTypes(which.types())
                .setStreamPrefix(which.prefix())
                .build()
            : Proto.ReadStreamRequest.newBuilder()
                .setStreamId(stream)
                .setFromVersion(which.from())
                .setIncludeDeleted(which.includesDeleted())
                .setCount(most)
                .setBackward(which.isBackward())
                .addAllEventTypes(which.types())
                .build();
    return find(
            stream == null ? "ReadAll" : "ReadStream", request, Proto.Event.getDefaultInstance())
        .map(messages -> messages.stream().map(EventMessages::event).toList());
  }

  /** Uses a dedicated connection, because servers limit concurrent calls per connection. */
  @Override
  Future<EventConnection<?>> connect(Selection which) {
    String stream = which.stream();
    Message message =
        stream == null
            ? subscriptionToAll(which)
            : Proto.SubscribeToStreamRequest.newBuilder()
                .setStreamId(stream)
                .setFromVersion(which.from())
                .setIncludeDeleted(which.includesDeleted())
                .addAllEventTypes(which.types())
                .build();
    GrpcClient connection = connection();
    return open(
            connection,
            stream == null ? "SubscribeToAll" : "SubscribeToStream",
            Proto.Event.getDefaultInstance())
        .compose(request -> request.send(message))
        .timeout(TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)
        .<EventConnection<?>>map(
            response ->
                new EventConnection<>(
                    response,
                    EventMessages::event,
                    () -> isInterruption(response.status()) ? null : refusal(response),
                    connection::close))
        .onFailure(failure -> connection.close());
  }

  private static Message subscriptionToAll(Selection which) {
    var request =
        Proto.SubscribeToAllRequest.newBuilder()
            .setFromPosition(which.from())
            .setIncludeDeleted(which.includesDeleted())
            .addAllEventTypes(which.types())
            .setStreamPrefix(which.prefix());
    String from = which.clusterFrom();
    return (from == null ? request : request.setClusterFrom(from)).build();
  }

  /**
   * Whether a subscription has ended because of the network, because the server stops, or because
   * it is busy, as during a failover.
   */
  private static boolean isInterruption(@Nullable GrpcStatus status) {
    return status == null
        || status == GrpcStatus.OK
        || status == GrpcStatus.UNAVAILABLE
        || status == GrpcStatus.RESOURCE_EXHAUSTED;
  }

  @Override
  Future<Void> sendSnapshot(String stream, long version, byte[] data) {
    Message request = EventMessages.of(new StoredSnapshot(stream, version, 0, data));
    return call("SaveSnapshot", request, Proto.Done.getDefaultInstance()).mapEmpty();
  }

  @Override
  Future<StoredSnapshot> fetchSnapshot(String stream) {
    return find("LoadSnapshot", snapshotRequest(stream), Proto.Snapshot.getDefaultInstance())
        .map(messages -> messages.isEmpty() ? null : EventMessages.snapshot(messages.getFirst()));
  }

  @Override
  Future<Void> removeSnapshot(String stream) {
    return call("DeleteSnapshot", snapshotRequest(stream), Proto.Done.getDefaultInstance())
        .mapEmpty();
  }

  private static Message snapshotRequest(String stream) {
    return Proto.SnapshotRequest.newBuilder().setStreamId(stream).build();
  }

  @Override
  Future<Void> sendRetention(String stream, Retention retention) {
    return call(
            "SetRetention", EventMessages.of(stream, retention), Proto.Done.getDefaultInstance())
        .mapEmpty();
  }

  @Override
  Future<Retention> fetchRetention(String stream) {
    Message request = Proto.RetentionRequest.newBuilder().setStreamId(stream).build();
    return call("GetRetention", request, Proto.Retention.getDefaultInstance())
        .map(messages -> EventMessages.retention(messages.getFirst()));
  }
}
