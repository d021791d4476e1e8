package io.hydrion.server.http;

import io.hydrion.execution.session.AdmissionControl;
import io.netty.handler.codec.TooLongFrameException;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.TooLongHttpHeaderException;
import io.netty.handler.codec.http.TooLongHttpLineException;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.HttpServerResponse;
import io.vertx.ext.web.Router;
import io.vertx.ext.web.RoutingContext;
import io.vertx.ext.web.handler.HttpException;
import io.vertx.grpc.common.GrpcStatus;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Error responses. Their body is {@code {"error": text}}, and the text starts with a code in
 * capitals, as error replies do.
 */
public final class HttpErrors {
  private static final Logger LOG = LoggerFactory.getLogger(HttpErrors.class);

  private HttpErrors() {}

  /** The body of an error response. */
  public static OutputBuffer body(String error) {
    return new OutputBuffer(error.length() + 32).add("{\"error\":").string(error).add('}');
  }

  public static void send(HttpServerRequest request, int status, String error) {
    HttpServerResponse response = request.response();
    if (!response.headWritten() && !response.closed()) {
      response.setStatusCode(status).putHeader("content-type", "application/json");
      Responses.end(request, body(error).toBuffer());
    }
  }

  /** The status for a client that {@link AdmissionControl} has refused. */
  static int statusOfRefusal(String error) {
    return switch (error) {
      case AdmissionControl.DENIED_ADDRESS -> 403;
      case AdmissionControl.TOO_MANY_PER_IP -> 429;
      default -> 503;
    };
  }

  /** A whole response to a refused client, after which the connection is closed. */
  static byte[] closing(String error) {
    HttpResponseStatus status = HttpResponseStatus.valueOf(statusOfRefusal(error));
    byte[] body = body(error).toBytes();
    return new OutputBuffer(body.length + 128)
        .add("HTTP/1.1 " + status + "\r\nconnection: close\r\ncontent-type: application/json\r\n")
        .add("content-length: " + body.length + "\r\n\r\n")
        .add(body)
        .toBytes();
  }

  /** Installs the handlers that make a router answer failed requests with JSON error responses. */
  static void handle(Router router) {
    IntStream.range(400, 600)
        .forEach(status -> router.errorHandler(status, context -> send(context, status)));
  }

  private static void send(RoutingContext context, int status) {
    Throwable failure = context.failure();
    String text = failure instanceof HttpException known ? known.getPayload() : null;
    if (text == null) {
      text =
          switch (status) {
            case 400 -> "ERR malformed request";
            case 404 -> "ERR no such path";
            case 405 -> "ERR method not allowed";
            case 500 -> "ERR internal error, see the server's log";
            default -> "ERR request refused";
          };
    }
    if (status == 500) {
      RequestGuard.tagged(
          context, () -> LOG.error("HTTP {} failed", context.request().method(), failure));
    }
    if (isGrpc(context.request())) {
      sendToGrpc(context.response(), status, text);
    } else if (!ServerSentEvents.askToRetry(context, status, text)) {
      send(context.request(), status, text);
    }
  }

  public static boolean isGrpc(HttpServerRequest request) {
    String type = request.getHeader("content-type");
    return type != null && type.startsWith("application/grpc");
  }

  /**
   * Sends an error to a gRPC client. A gRPC response without messages carries its status in the
   * headers.
   */
  private static void sendToGrpc(HttpServerResponse response, int status, String error) {
    GrpcStatus known =
        switch (status) {
          case 401 -> GrpcStatus.UNAUTHENTICATED;
          case 403 -> GrpcStatus.PERMISSION_DENIED;
          case 404 -> GrpcStatus.UNIMPLEMENTED;
          case 429 -> GrpcStatus.RESOURCE_EXHAUSTED;
          case 503 -> GrpcStatus.UNAVAILABLE;
          default -> status < 500 ? GrpcStatus.INVALID_ARGUMENT : GrpcStatus.INTERNAL;
        };
    if (!response.headWritten() && !response.closed()) {
      response
          .putHeader("content-type", "application/grpc")
          .putHeader("grpc-status", Integer.toString(known.code))
          .putHeader(
              "grpc-message", URLEncoder.encode(error, StandardCharsets.UTF_8).replace("+", "%20"))
          .end();
    }
  }

  /** Responds to invalid HTTP or overlong lines, and closes the connection. */
  static void refuseInvalid(HttpServerRequest request) {
    Throwable cause = request.decoderResult().cause();
    HttpClientConnection.of(request).refuse();
    if (cause instanceof TooLongHttpLineException) {
      send(request, 414, "ERR the path is too long");
    } else if (cause instanceof TooLongHttpHeaderException) {
      send(request, 431, "ERR the headers are too long");
    } else if (cause instanceof TooLongFrameException) {
      send(request, 413, "ERR the request is too long");
    } else {
      send(request, 400, "ERR malformed request");
    }
    request.connection().close();
  }

  /** Maps a Redis error reply to an HTTP status code. */
  public static int status(String error) {
    int blank = error.indexOf(' ');
    return switch (blank < 0 ? error : error.substring(0, blank)) {
      case "LOADING", "BUSY", "OOM", "MISCONF", "NOREPLICAS", "CLUSTERDOWN" -> 503;
      case "UNCONFIRMED", "INDOUBT", "READONLY", "MASTERDOWN" -> 503;
      case "WRONGTYPE" -> 409;
      case "NOPERM" -> 403;
      case "RATELIMIT" -> 429;
      default -> 400;
    };
  }
}
