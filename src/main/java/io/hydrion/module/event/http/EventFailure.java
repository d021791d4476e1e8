package io.hydrion.module.event.http;

import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.client.AppendErrors;
import io.hydrion.module.event.segment.DiskHealth;
import io.hydrion.server.http.HttpErrors;
import io.hydrion.server.http.OutputBuffer;
import io.hydrion.server.http.ServerSentEvents;
import io.hydrion.util.text.Printable;
import io.vertx.core.MultiMap;
import io.vertx.core.http.HttpServerResponse;
import io.vertx.ext.web.handler.HttpException;
import io.vertx.grpc.common.GrpcStatus;
import io.vertx.grpc.server.GrpcServerResponse;
import java.io.IOException;
import java.util.NoSuchElementException;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The HTTP status, gRPC status and message for a failed event store operation.
 *
 * @param refusal the store's original exception, for our clients; null if there is none
 */
record EventFailure(
    int httpStatus, GrpcStatus grpcStatus, String text, @Nullable AppendException refusal) {
  private static final Logger LOG = LoggerFactory.getLogger(EventFailure.class);

  static EventFailure of(Throwable thrown) {
    Throwable why =
        thrown instanceof CompletionException wrapped && wrapped.getCause() != null
            ? wrapped.getCause()
            : thrown;
    String text = Printable.withoutDirectories(String.valueOf(why.getMessage()));
    if (why instanceof AppendException refusal) {
      return switch (refusal.reason()) {
        case WRONG_VERSION -> new EventFailure(409, GrpcStatus.FAILED_PRECONDITION, text, refusal);
        case STREAM_EXISTS, DUPLICATE_ID ->
            new EventFailure(409, GrpcStatus.ALREADY_EXISTS, text, refusal);
        case STREAM_NOT_FOUND -> new EventFailure(404, GrpcStatus.NOT_FOUND, text, refusal);
        case BUSY -> new EventFailure(503, GrpcStatus.RESOURCE_EXHAUSTED, text, refusal);
        case NOT_WRITTEN, FAILED, CLOSED, READ_ONLY, NO_REPLICAS, UNCONFIRMED, DIVERGED ->
            new EventFailure(503, GrpcStatus.UNAVAILABLE, text, refusal);
      };
    }
    if (why instanceof HttpException refused) {
      return ofStatus(refused.getStatusCode(), refused.getPayload());
    }
    if (why instanceof IllegalArgumentException) {
      return new EventFailure(400, GrpcStatus.INVALID_ARGUMENT, text, null);
    }
    if (why instanceof NoSuchElementException) {
      return new EventFailure(404, GrpcStatus.NOT_FOUND, text, null);
    }
    if (why instanceof IOException failure && DiskHealth.isDamage(failure)) {
      // Do not log the file corruption here: the node that found it has already done so.
      return new EventFailure(503, GrpcStatus.DATA_LOSS, text, null);
    }
    LOG.error("The event store has failed", why);
    return new EventFailure(503, GrpcStatus.UNAVAILABLE, text, null);
  }

  /** Converts the error reply of a command. */
  static EventFailure ofReply(String error) {
    int status =
        switch (error.split(" ", 2)[0]) {
          case "NOGROUP" -> 404;
          case "BUSYGROUP" -> 409;
          case "TRYAGAIN", "UNBLOCKED", "IOERR" -> 503;
          default -> HttpErrors.status(error);
        };
    return ofStatus(status, error);
  }

  private static EventFailure ofStatus(int status, String text) {
    GrpcStatus grpc =
        switch (status) {
          case 400 -> GrpcStatus.INVALID_ARGUMENT;
          case 403 -> GrpcStatus.PERMISSION_DENIED;
          case 404 -> GrpcStatus.NOT_FOUND;
          case 409 -> GrpcStatus.ALREADY_EXISTS;
          case 429 -> GrpcStatus.RESOURCE_EXHAUSTED;
          default -> GrpcStatus.UNAVAILABLE;
        };
    return new EventFailure(status, grpc, text, null);
  }

  /** Returns the event stream's current version after a conflict, or -1 for other failures. */
  private long currentVersion() {
    return httpStatus == 409 && refusal != null ? refusal.currentVersion() : -1;
  }

  private void putReason(MultiMap headers) {
    if (refusal != null) {
      AppendErrors.put(headers, refusal.reason(), refusal.currentVersion());
    }
  }

  void send(HttpServerResponse response) {
    if (response.headWritten() || response.closed()) {
      return;
    }
    OutputBuffer body = new OutputBuffer(text.length() + 64).add("{\"error\":").string(text);
    if (currentVersion() >= 0) {
      body.add(",\"currentVersion\":" + currentVersion());
    }
    putReason(response.headers());
    response
        .setStatusCode(httpStatus)
        .putHeader("content-type", "application/json")
        .end(body.add('}').toBuffer());
  }

  /** Ends a server-sent events response with an error event. */
  void sendAsEvent(HttpServerResponse response) {
    ServerSentEvents.endWithError(
        response, text, httpStatus < 429 || grpcStatus == GrpcStatus.DATA_LOSS);
  }

  /** Ends a call; the text includes the current version where relevant. */
  void send(GrpcServerResponse<?, ?> response, boolean hasSentHeaders) {
    long version = currentVersion();
    putReason(hasSentHeaders ? response.trailers() : response.headers());
    response
        .status(grpcStatus)
        .statusMessage(version < 0 ? text : text + ", the current version is " + version)
        .end();
  }
}
