package io.hydrion.event.client;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.MethodDescriptor;
import com.google.protobuf.DynamicMessage;
import io.hydrion.event.AppendResult;
import io.hydrion.event.Event;
import io.hydrion.event.NewEvent;
import io.hydrion.event.Selection;
import io.hydrion.event.StoredSnapshot;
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
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/** The gRPC client for the event store. */
final class GrpcEventClient extends EventClient {
  /** How much the server may send before it is read. */
  private static final int WINDOW = 1 << 20;

  /** Each has one connection; requests use them round-robin. */
  private final GrpcClient[] connections;

  private final AtomicInteger turn = new AtomicInteger();

  private final AppendStream appends;

  GrpcEventClient(URI server, int connections) {
    super(server);
    this.connections = new GrpcClient[connections];
    Arrays.setAll(this.connections, i -> connection());
    appends =
        new AppendStream(
            vertx,
            () ->
                open(
                    this.connections[0],
                    EventMessages.method("AppendMany"),
                    GrpcMessageEncoder.IDENTITY,
                    GrpcMessageDecoder.IDENTITY));
  }

  private GrpcClient connection() {
    return GrpcClient.client(
        vertx,
        new GrpcClientOptions().setMaxMessageSize(EventMessages.MESSAGE_MAX),
        new HttpClientOptions()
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

  private Future<GrpcClientRequest<DynamicMessage, DynamicMessage>> open(
      GrpcClient connection, MethodDescriptor method) {
    return open(
        connection,
        method,
        GrpcMessageEncoder.encoder(),
        GrpcMessageDecoder.decoder(DynamicMessage.getDefaultInstance(method.getOutputType())));
  }

  private <T> Future<GrpcClientRequest<T, T>> open(
      GrpcClient connection,
      MethodDescriptor method,
      GrpcMessageEncoder<T> encoder,
      GrpcMessageDecoder<T> decoder) {
    ServiceName service = ServiceName.create(method.getService().getFullName());
    ServiceMethod<T, T> called = ServiceMethod.client(service, method.getName(), encoder, decoder);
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
   * Calls a method with these fields: name, value, name, value.
   *
   * @return all response messages; fails unless the call succeeds
   */
  private Future<List<DynamicMessage>> call(String name, Object... fields) {
    return exchange(name, fields)
        .compose(
            reply ->
                reply.refusal == null
                    ? Future.succeededFuture(reply.messages)
                    : Future.failedFuture(reply.refusal));
  }

  /** As above, but returns no messages if the item does not exist. */
  private Future<List<DynamicMessage>> find(String name, Object... fields) {
    return exchange(name, fields)
        .compose(
            reply ->
                reply.refusal == null || reply.status == GrpcStatus.NOT_FOUND
                    ? Future.succeededFuture(reply.messages)
                    : Future.failedFuture(reply.refusal));
  }

  /** The result of a completed call. */
  private record Reply(
      List<DynamicMessage> messages, @Nullable GrpcStatus status, @Nullable Exception refusal) {}

  private Future<Reply> exchange(String name, Object... fields) {
    MethodDescriptor method = EventMessages.method(name);
    DynamicMessage message = EventMessages.message(method.getInputType(), fields);
    GrpcClient connection = connections[Math.floorMod(turn.getAndIncrement(), connections.length)];
    return open(connection, method)
        .compose(request -> request.idleTimeout(TIMEOUT_MS).send(message))
        .compose(
            response -> {
              List<DynamicMessage> messages = new ArrayList<>();
              response.handler(messages::add);
              // The end is a failure for each status but OK.
              return response
                  .end()
                  .transform(
                      end ->
                          response.status() == null && end.failed()
                              ? Future.failedFuture(end.cause())
                              : Future.succeededFuture(
                                  new Reply(messages, response.status(), refusal(response))));
            });
  }

  /** Why a call failed; null if it succeeded. */
  static @Nullable Exception refusal(GrpcClientResponse<?, ?> response) {
    GrpcStatus status = response.status();
    if (status == GrpcStatus.OK) {
      return null;
    }
    boolean isWrong = status == GrpcStatus.INVALID_ARGUMENT;
    String text = response.statusMessage();
    return AppendErrors.read(response.headers(), isWrong, isWrong ? text : status + " " + text);
  }

  private static Object[] selection(Selection which, Object... more) {
    String stream = which.stream();
    List<Object> fields = new ArrayList<>(Arrays.asList(more));
    if (stream != null) {
      fields.addAll(List.of("stream_id", stream));
    }
    fields.addAll(List.of(stream == null ? "from_position" : "from_version", which.from()));
    fields.addAll(List.of("include_deleted", which.includesDeleted()));
    return fields.toArray();
  }

  // ---- the store

  @Override
  Future<AppendResult> send(String stream, NewEvent event, long expectedVersion) {
    return appends.append(stream, event, expectedVersion);
  }

  @Override
  Future<AppendResult> sendDelete(String stream, long expectedVersion) {
    return call("Delete", "stream_id", stream, "expected_version", expectedVersion)
        .map(messages -> EventMessages.appended(messages.getFirst()));
  }

  @Override
  Future<List<Event>> fetch(Selection which, int most) {
    return find(which.stream() == null ? "ReadAll" : "ReadStream", selection(which, "count", most))
        .map(messages -> messages.stream().map(EventMessages::event).toList());
  }

  /** Uses a dedicated connection, because servers limit concurrent calls per connection. */
  @Override
  Future<EventConnection<?>> connect(Selection which) {
    MethodDescriptor method =
        EventMessages.method(which.stream() == null ? "SubscribeToAll" : "SubscribeToStream");
    DynamicMessage message = EventMessages.message(method.getInputType(), selection(which));
    GrpcClient connection = connection();
    return open(connection, method)
        .compose(request -> request.send(message))
        .<EventConnection<?>>map(
            response ->
                new EventConnection<>(
                    response,
                    EventMessages::event,
                    () -> isInterruption(response.status()) ? null : refusal(response),
                    connection::close))
        .onFailure(failure -> connection.close());
  }

  /** Whether a subscription has ended because of the network, or because the server stops. */
  private static boolean isInterruption(@Nullable GrpcStatus status) {
    return status == null || status == GrpcStatus.OK || status == GrpcStatus.UNAVAILABLE;
  }

  @Override
  Future<Void> sendSnapshot(String stream, long version, byte[] data) {
    return call(
            "SaveSnapshot",
            "stream_id",
            stream,
            "version",
            version,
            "data",
            ByteString.copyFrom(data))
        .mapEmpty();
  }

  @Override
  Future<@Nullable StoredSnapshot> fetchSnapshot(String stream) {
    return find("LoadSnapshot", "stream_id", stream)
        .map(messages -> messages.isEmpty() ? null : EventMessages.snapshot(messages.getFirst()));
  }

  @Override
  Future<Void> removeSnapshot(String stream) {
    return call("DeleteSnapshot", "stream_id", stream).mapEmpty();
  }
}
