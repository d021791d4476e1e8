package io.hydrion.module.event.http;

import static io.hydrion.module.event.proto.EventMessages.parse;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.MethodDescriptor;
import com.google.protobuf.Descriptors.ServiceDescriptor;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.Retention;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.proto.EventMessages;
import io.hydrion.module.event.proto.Proto;
import io.hydrion.module.event.service.EventService;
import io.hydrion.module.event.store.EventStore;
import io.hydrion.module.event.store.StoreReads;
import io.hydrion.server.http.Exchange;
import io.hydrion.server.http.HttpErrors;
import io.hydrion.server.http.HttpGateway;
import io.hydrion.server.http.OutputBuffer;
import io.hydrion.server.http.Routes;
import io.hydrion.util.Bytes;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.ext.web.Router;
import io.vertx.ext.web.RoutingContext;
import io.vertx.ext.web.handler.HttpException;
import io.vertx.grpc.common.GrpcMessageDecoder;
import io.vertx.grpc.common.GrpcMessageEncoder;
import io.vertx.grpc.common.GrpcStatus;
import io.vertx.grpc.common.ServiceMethod;
import io.vertx.grpc.common.ServiceName;
import io.vertx.grpc.reflection.ReflectionService;
import io.vertx.grpc.server.GrpcServer;
import io.vertx.grpc.server.GrpcServerOptions;
import io.vertx.grpc.server.Service;
import io.vertx.grpc.server.ServiceBuilder;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The event store as the service {@code eventstore.EventStore}, whose messages are {@link
 * EventMessages}; with reflection, and gRPC's usual health service. Belongs to an event loop.
 */
public final class EventGrpc implements Routes {
  private final HttpGateway gateway;
  private final EventService events;

  /**
   * The gRPC server. It is created on the first gRPC call, since most servers never receive one.
   */
  private @Nullable GrpcServer server;

  /** The request of the call that {@link #server} is passing to its handler. */
  private @Nullable CountedRequest arriving;

  public EventGrpc(HttpGateway gateway, EventService events) {
    this.gateway = gateway;
    this.events = events;
  }

  @Override
  public void mount(Router router) {
    router.post("/:service/:method").handler(this::call);
  }

  private void call(RoutingContext context) {
    if (!HttpErrors.isGrpc(context.request())) {
      context.next();
      return;
    }
    boolean isOurs = context.request().path().startsWith("/eventstore.EventStore/");
    String encoding = context.request().getHeader("grpc-encoding");
    // Accept gzip only for our own service. Vert.x's built-in services would decompress without a
    // size limit.
    if (encoding != null && !encoding.equals("identity") && !(isOurs && encoding.equals("gzip"))) {
      context.response().putHeader("grpc-accept-encoding", isOurs ? "gzip" : "identity");
      throw new HttpException(404, "ERR this service does not support that compression");
    }
    if (context.request().getHeader("content-type").startsWith("application/grpc-web-text")) {
      throw new HttpException(404, "ERR messages in Base64 are not supported");
    }
    GrpcServer made = server;
    if (made == null) {
      made = server(context.vertx());
      server = made;
    }
    boolean isReflection = context.request().path().startsWith("/grpc.reflection.");
    CountedRequest request = new CountedRequest(Exchange.begin(context, gateway), isReflection);
    request.exchange.divertBody(request);
    arriving = request;
    made.handle(request);
    arriving = null;
  }

  private GrpcServer server(Vertx vertx) {
    DecompressionQueue queue = new DecompressionQueue(vertx, events::appendsMemory);
    return GrpcServer.server(
            vertx, new GrpcServerOptions().setMaxMessageSize(EventMessages.MESSAGE_MAX))
        .addService(service(EventMessages.service(), queue, this::serve))
        .addService(
            service(
                GrpcHealth.SERVICE, queue, new GrpcHealth(gateway.backend().unavailable())::serve))
        .addService(ReflectionService.v1());
  }

  private Service service(
      ServiceDescriptor descriptor,
      DecompressionQueue queue,
      BiConsumer<MethodDescriptor, GrpcCall> handler) {
    ServiceName name = ServiceName.create(descriptor.getFullName());
    ServiceBuilder service = Service.service(name, descriptor);
    for (MethodDescriptor method : descriptor.getMethods()) {
      ServiceMethod<Buffer, Buffer> bound =
          ServiceMethod.server(
              name, method.getName(), GrpcMessageEncoder.IDENTITY, GrpcMessageDecoder.IDENTITY);
      long messageMax = EventMessages.requestMax(method);
      service.bind(
          bound,
          request ->
              handler.accept(
                  method,
                  new GrpcCall(Objects.requireNonNull(arriving), request, messageMax, queue)));
    }
    return service.build();
  }

  private void serve(MethodDescriptor method, GrpcCall call) {
    if (method.isClientStreaming()) {
      new AppendCall(call, events).begin();
    } else {
      call.receiveOne(message -> handle(method, call, message));
    }
  }

  private void handle(MethodDescriptor method, GrpcCall call, ByteString message)
      throws IOException {
    switch (method.getName()) {
      case "Append" -> append(call, EventMessages.append(message));
      case "Delete" -> delete(call, parse(Proto.DeleteRequest.parser(), message));
      case "Health" -> {
        parse(Proto.HealthRequest.parser(), message);
        String fault = gateway.backend().unavailable().get();
        if (fault == null) {
          call.end(Proto.HealthResponse.newBuilder().setStatus("ok").build().toByteArray());
        } else {
          call.fail(new EventFailure(503, GrpcStatus.UNAVAILABLE, fault, null));
        }
      }
      case "ReadStream" -> {
        var read = parse(Proto.ReadStreamRequest.parser(), message);
        read(call, EventMessages.selection(read), read.getCount());
      }
      case "ReadAll" -> {
        var read = parse(Proto.ReadAllRequest.parser(), message);
        read(call, EventMessages.selection(read), read.getCount());
      }
      case "SubscribeToStream" -> {
        var from = parse(Proto.SubscribeToStreamRequest.parser(), message);
        subscribe(call, EventMessages.selection(from), from.getWithCaughtUp());
      }
      case "SubscribeToAll" -> {
        var from = parse(Proto.SubscribeToAllRequest.parser(), message);
        subscribe(call, EventMessages.selection(from), from.getWithCaughtUp());
      }
      case "SetRetention" -> setRetention(call, parse(Proto.Retention.parser(), message));
      case "GetRetention" -> getRetention(call, parse(Proto.RetentionRequest.parser(), message));
      case "SaveSnapshot" -> saveSnapshot(call, parse(Proto.Snapshot.parser(), message));
      case "LoadSnapshot" -> loadSnapshot(call, parse(Proto.SnapshotRequest.parser(), message));
      case "DeleteSnapshot" -> deleteSnapshot(call, parse(Proto.SnapshotRequest.parser(), message));
      default -> ConsumerGrpc.serve(method, call, message);
    }
  }

  // ---- calls with one response

  /** Continues with the result of an operation on the call's event loop, or fails the call. */
  private static <T> void await(GrpcCall call, CompletableFuture<T> operation, Consumer<T> next) {
    operation.whenComplete(
        call.exchange.<T>untilEnd(
            (result, failure) -> {
              if (failure == null) {
                next.accept(result);
              } else {
                call.fail(failure);
              }
            }));
  }

  /** The name of an event stream, if the client may access it. */
  private static String allowed(GrpcCall call, EventPermission right, String stream) {
    right.check(call.exchange, stream);
    return stream;
  }

  private void append(GrpcCall call, EventMessages.Append append) {
    EventPermission.APPEND.check(call.exchange, append.stream());
    await(
        call,
        events.whenOpen().thenCompose(append::submitTo),
        where -> call.end(EventMessages.of(where).toByteArray()));
  }

  private void delete(GrpcCall call, Proto.DeleteRequest message) {
    String stream = allowed(call, EventPermission.DELETE, message.getStreamId());
    long expected =
        message.hasExpectedVersion() ? message.getExpectedVersion() : EventStore.ANY_VERSION;
    await(
        call,
        events.whenOpen().thenCompose(store -> store.delete(stream, expected)),
        where -> call.end(EventMessages.of(where).toByteArray()));
  }

  private void setRetention(GrpcCall call, Proto.Retention message) {
    String stream = allowed(call, EventPermission.RETAIN, message.getStreamId());
    Retention retention = EventMessages.retention(message);
    await(
        call,
        events.whenOpen().thenCompose(store -> store.setRetention(stream, retention)),
        where -> call.end(Bytes.EMPTY));
  }

  private void getRetention(GrpcCall call, Proto.RetentionRequest message) {
    String stream = allowed(call, EventPermission.INFO, message.getStreamId());
    await(
        call,
        events.call(store -> store.versions(stream).retention()),
        retention -> call.end(EventMessages.of(stream, retention).toByteArray()));
  }

  private void saveSnapshot(GrpcCall call, Proto.Snapshot message) {
    String stream = allowed(call, EventPermission.SAVE_SNAPSHOT, message.getStreamId());
    long version = message.getVersion();
    byte[] data = message.getData().toByteArray();
    await(
        call,
        events.whenOpen().thenCompose(store -> store.saveSnapshot(stream, version, data)),
        where -> call.end(Bytes.EMPTY));
  }

  private void loadSnapshot(GrpcCall call, Proto.SnapshotRequest message) {
    String stream = allowed(call, EventPermission.LOAD_SNAPSHOT, message.getStreamId());
    await(
        call,
        RequiredReads.snapshot(
            events,
            call.exchange,
            stream,
            snapshot -> GrpcCall.frame(List.of(EventMessages.of(snapshot))),
            call::end),
        sent -> {});
  }

  private void deleteSnapshot(GrpcCall call, Proto.SnapshotRequest message) {
    String stream = allowed(call, EventPermission.DELETE_SNAPSHOT, message.getStreamId());
    await(
        call,
        events.whenOpen().thenCompose(store -> store.deleteSnapshot(stream)),
        where -> call.end(Bytes.EMPTY));
  }

  // ---- calls with many responses

  private void read(GrpcCall call, Selection which, int count) {
    if (count < 0) {
      throw new IllegalArgumentException("count: " + count);
    }
    sender(call, which, false).send(which, count);
  }

  private void subscribe(GrpcCall call, Selection which, boolean withCaughtUp) {
    EventSender sender = sender(call, which, true);
    await(
        call,
        events.call(store -> Map.entry(store, StoreReads.start(store, which, false))),
        start -> {
          // Send the headers now, since the first event may be a long time coming.
          call.sendHeaders();
          sender.follow(start.getKey(), start.getValue().tellingCaughtUp(withCaughtUp));
        });
  }

  private EventSender sender(GrpcCall call, Selection which, boolean isLive) {
    return new EventSender(events, call.exchange, which, isLive) {
      @Override
      OutputBuffer encode(List<Event> page) {
        return GrpcCall.frame(page.stream().map(EventMessages::of).toList());
      }

      @Override
      Future<Void> write(Buffer page) {
        return call.writeFramed(page);
      }

      @Override
      void end(@Nullable Throwable failure) {
        if (failure != null) {
          call.fail(failure);
        } else if (isLive) {
          // A client would take the status OK to mean that it need not subscribe again.
          call.fail(new HttpException(503, "the event store is closed"));
        } else {
          call.end();
        }
      }
    };
  }
}
