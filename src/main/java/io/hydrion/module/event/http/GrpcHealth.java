package io.hydrion.module.event.http;

import static io.hydrion.module.event.proto.EventMessages.parse;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.MethodDescriptor;
import com.google.protobuf.Descriptors.ServiceDescriptor;
import io.hydrion.module.event.proto.EventMessages;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.grpc.common.GrpcStatus;
import io.vertx.grpc.health.v1.HealthCheckRequest;
import io.vertx.grpc.health.v1.HealthCheckResponse;
import io.vertx.grpc.health.v1.HealthCheckResponse.ServingStatus;
import io.vertx.grpc.health.v1.HealthListResponse;
import java.io.IOException;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The standard gRPC health service. Vert.x's implementation leaks the service names that clients
 * have watched. Here, a Watch call has only a timer, which ends with it.
 */
final class GrpcHealth {
  static final ServiceDescriptor SERVICE =
      HealthCheckRequest.getDescriptor().getFile().findServiceByName("Health");

  /** The service names that health checks know. The empty name stands for the whole server. */
  private static final List<String> SERVING =
      List.of(
          "",
          EventMessages.service().getFullName(),
          SERVICE.getFullName(),
          "grpc.reflection.v1.ServerReflection");

  /** How often a Watch call looks for a change. */
  private static final long WATCH_MILLIS = 200;

  private final Supplier<@Nullable String> unavailable;

  /**
   * @param unavailable why the server is not ready, as for {@code /ready}; null if it is
   */
  GrpcHealth(Supplier<@Nullable String> unavailable) {
    this.unavailable = unavailable;
  }

  void serve(MethodDescriptor method, GrpcCall call) {
    call.receiveOne(message -> handle(method, call, message));
  }

  private void handle(MethodDescriptor method, GrpcCall call, ByteString message)
      throws IOException {
    if (method.getName().equals("List")) {
      HealthListResponse.Builder all = HealthListResponse.newBuilder();
      SERVING.forEach(name -> all.putStatuses(name, status(true)));
      call.end(all.build().toByteArray());
      return;
    }
    boolean isKnown = SERVING.contains(parse(HealthCheckRequest.parser(), message).getService());
    if (method.isServerStreaming()) {
      new Watch(call, isKnown).start();
    } else if (isKnown) {
      call.end(status(true).toByteArray());
    } else {
      call.fail(new EventFailure(404, GrpcStatus.NOT_FOUND, "no such service", null));
    }
  }

  private HealthCheckResponse status(boolean isKnown) {
    ServingStatus known =
        unavailable.get() == null ? ServingStatus.SERVING : ServingStatus.NOT_SERVING;
    return HealthCheckResponse.newBuilder()
        .setStatus(isKnown ? known : ServingStatus.SERVICE_UNKNOWN)
        .build();
  }

  /** Sends the status, and then each change. A client that does not read gets only the latest. */
  private final class Watch {
    private final GrpcCall call;
    private final boolean isKnown;
    private @Nullable HealthCheckResponse told;
    private Future<Void> sent = Future.succeededFuture();

    Watch(GrpcCall call, boolean isKnown) {
      this.call = call;
      this.isKnown = isKnown;
    }

    void start() {
      report();
      Vertx vertx = Vertx.currentContext().owner();
      long timer = vertx.setPeriodic(WATCH_MILLIS, any -> report());
      call.exchange.onEnd(() -> vertx.cancelTimer(timer));
    }

    private void report() {
      HealthCheckResponse now = status(isKnown);
      if (sent.succeeded() && !now.equals(told)) {
        told = now;
        sent = call.write(now.toByteArray());
      }
    }
  }
}
