package io.hydrion.gateway;

import static io.hydrion.event.remote.EventMessages.bytes;
import static io.hydrion.event.remote.EventMessages.expectedVersion;
import static io.hydrion.event.remote.EventMessages.flag;
import static io.hydrion.event.remote.EventMessages.number;
import static io.hydrion.event.remote.EventMessages.text;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.MethodDescriptor;
import com.google.protobuf.Descriptors.ServiceDescriptor;
import com.google.protobuf.DynamicMessage;
import io.hydrion.engine.Events;
import io.hydrion.event.Event;
import io.hydrion.event.Selection;
import io.hydrion.event.remote.EventMessages;
import io.vertx.core.Future;
import io.vertx.core.Handler;
import io.vertx.core.Vertx;
import io.vertx.ext.web.Router;
import io.vertx.ext.web.RoutingContext;
import io.vertx.grpc.common.GrpcMessageDecoder;
import io.vertx.grpc.common.GrpcMessageEncoder;
import io.vertx.grpc.common.ServiceMethod;
import io.vertx.grpc.common.ServiceName;
import io.vertx.grpc.health.HealthService;
import io.vertx.grpc.reflection.ReflectionService;
import io.vertx.grpc.server.GrpcServer;
import io.vertx.grpc.server.GrpcServerOptions;
import io.vertx.grpc.server.GrpcServerRequest;
import io.vertx.grpc.server.GrpcServerResponse;
import io.vertx.grpc.server.Service;
import io.vertx.grpc.server.ServiceBuilder;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The event store as the service {@code eventstore.EventStore}, whose messages are {@link
 * EventMessages}; with reflection, and gRPC's usual health service. Belongs to an event loop.
 */
final class EventGrpc implements Routes {
  private final Gateway gateway;
  private final Events events;

  /** Made by the first call, as most servers get none. */
  private @Nullable GrpcServer server;

  EventGrpc(Gateway gateway) {
    this.gateway = gateway;
    events = gateway.engine().events();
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
    Access.refuseLimited(context);
    EventRoutes.refuseStale(events);
    GrpcServer made = server;
    if (made == null) {
      made = server(context.vertx());
      server = made;
    }
    made.handle(context.request());
  }

  private GrpcServer server(Vertx vertx) {
    ServiceDescriptor descriptor = EventMessages.service();
    ServiceName name = ServiceName.create(descriptor.getFullName());
    ServiceBuilder service = Service.service(name, descriptor);
    for (MethodDescriptor method : descriptor.getMethods()) {
      ServiceMethod<DynamicMessage, DynamicMessage> bound =
          ServiceMethod.server(
              name,
              method.getName(),
              GrpcMessageEncoder.encoder(),
              GrpcMessageDecoder.decoder(DynamicMessage.getDefaultInstance(method.getInputType())));
      service.bind(bound, handler(method));
    }
    return GrpcServer.server(
            vertx, new GrpcServerOptions().setMaxMessageSize(EventMessages.MESSAGE_MAX))
        .addService(service.build())
        .addService(HealthService.create(vertx).register(name, () -> Future.succeededFuture(true)))
        .addService(ReflectionService.v1());
  }

  private Handler<GrpcServerRequest<DynamicMessage, DynamicMessage>> handler(
      MethodDescriptor method) {
    if (method.isClientStreaming()) {
      return request -> AppendCall.begin(request, events);
    }
    return request ->
        request.handler(
            message -> {
              try {
                handle(method, request, message);
              } catch (IllegalArgumentException e) {
                EventFailure.of(e).send(request.response());
              }
            });
  }

  private void handle(
      MethodDescriptor method,
      GrpcServerRequest<DynamicMessage, DynamicMessage> request,
      DynamicMessage message) {
    Descriptor reply = method.getOutputType();
    switch (method.getName()) {
      case "Append" -> append(request, message);
      case "Delete" -> delete(request, message);
      case "Health" -> request.response().end(EventMessages.message(reply, "status", "ok"));
      case "ReadStream" -> send(request, stream(message), count(message), false);
      case "ReadAll" -> send(request, all(message), count(message), false);
      case "SubscribeToStream" -> send(request, stream(message), 0, true);
      case "SubscribeToAll" -> send(request, all(message), 0, true);
      case "SaveSnapshot" -> saveSnapshot(request, message, reply);
      case "LoadSnapshot" -> loadSnapshot(request, message);
      case "DeleteSnapshot" -> {
        String stream = text(message, "stream_id");
        respond(
            request,
            events.whenOpen().thenCompose(store -> store.deleteSnapshot(stream)),
            done -> EventMessages.message(reply));
      }
      default -> throw new IllegalStateException(method.getFullName());
    }
  }

  private static Selection stream(DynamicMessage message) {
    return new Selection(
        text(message, "stream_id"),
        number(message, "from_version"),
        flag(message, "include_deleted"));
  }

  private static Selection all(DynamicMessage message) {
    return new Selection(null, number(message, "from_position"), flag(message, "include_deleted"));
  }

  private static int count(DynamicMessage message) {
    int count = (int) number(message, "count");
    if (count < 0) {
      throw new IllegalArgumentException("count: " + count);
    }
    return count;
  }

  // ---- calls with one response

  /** Responds with what comes of an operation. */
  private static <T> void respond(
      GrpcServerRequest<DynamicMessage, DynamicMessage> request,
      CompletableFuture<T> operation,
      Function<T, DynamicMessage> toMessage) {
    ClientConnection connection = ClientConnection.of(request.connection());
    operation.whenComplete(
        (result, failure) ->
            connection.execute(
                () -> {
                  if (failure == null) {
                    request.response().end(toMessage.apply(result));
                  } else {
                    EventFailure.of(failure).send(request.response());
                  }
                }));
  }

  private void append(
      GrpcServerRequest<DynamicMessage, DynamicMessage> request, DynamicMessage message) {
    respond(
        request,
        events.whenOpen().thenCompose(store -> EventMessages.append(store, message)),
        EventMessages::of);
  }

  private void delete(
      GrpcServerRequest<DynamicMessage, DynamicMessage> request, DynamicMessage message) {
    String stream = text(message, "stream_id");
    long expected = expectedVersion(message);
    respond(
        request,
        events.whenOpen().thenCompose(store -> store.delete(stream, expected)),
        EventMessages::of);
  }

  private void saveSnapshot(
      GrpcServerRequest<DynamicMessage, DynamicMessage> request,
      DynamicMessage message,
      Descriptor reply) {
    String stream = text(message, "stream_id");
    long version = number(message, "version");
    byte[] data = bytes(message, "data");
    respond(
        request,
        events.whenOpen().thenCompose(store -> store.saveSnapshot(stream, version, data)),
        done -> EventMessages.message(reply));
  }

  private void loadSnapshot(
      GrpcServerRequest<DynamicMessage, DynamicMessage> request, DynamicMessage message) {
    String stream = text(message, "stream_id");
    respond(request, events.call(store -> Existing.snapshot(store, stream)), EventMessages::of);
  }

  // ---- calls with many responses

  private void send(
      GrpcServerRequest<DynamicMessage, DynamicMessage> request,
      Selection which,
      int count,
      boolean isLive) {
    GrpcServerResponse<DynamicMessage, DynamicMessage> response = request.response();
    ClientConnection connection = ClientConnection.of(request.connection());
    EventStream stream =
        new EventStream(connection::execute) {
          @Override
          Future<Void> write(List<Event> page) {
            Future<Void> last = Future.succeededFuture();
            for (Event event : page) {
              last = response.write(EventMessages.of(event)); // they leave in order
            }
            return last;
          }

          @Override
          void end(@Nullable Throwable failure) {
            if (failure == null) {
              response.end();
            } else {
              EventFailure.of(failure).send(response);
            }
          }
        };
    request.exceptionHandler(gone -> stream.cancel());
    response.exceptionHandler(gone -> stream.cancel());
    events
        .call(store -> isLive ? store : Existing.stream(store, which))
        .whenComplete(
            (store, failure) ->
                connection.execute(
                    () -> {
                      if (failure != null) {
                        EventFailure.of(failure).send(response);
                      } else if (count > 0) {
                        stream.send(events.call(open -> open.read(which, count)));
                      } else {
                        response.writeHead(); // there may be no event for long
                        store.pages(which, isLive).subscribe(stream);
                      }
                    }));
  }
}
