package io.hydrion.event.http;

import io.hydrion.event.proto.EventMessages;
import io.hydrion.server.http.Exchange;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import io.vertx.ext.web.handler.HttpException;
import io.vertx.grpc.common.GrpcMessage;
import io.vertx.grpc.common.GrpcStatus;
import io.vertx.grpc.server.GrpcServerRequest;
import io.vertx.grpc.server.GrpcServerResponse;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.Objects;
import java.util.zip.GZIPInputStream;
import org.jspecify.annotations.Nullable;

/**
 * A gRPC call, with its messages as bytes. Any invalid message ends the call with a status, and
 * nothing is sent once it has ended or been cancelled. Belongs to an event loop.
 */
final class GrpcCall {
  /** Takes a message; throws an {@link IOException} when it is malformed. */
  interface Receiver {
    void take(byte[] message) throws IOException;
  }

  private static final EventFailure TOO_LONG =
      new EventFailure(
          413,
          GrpcStatus.RESOURCE_EXHAUSTED,
          "a message has more than " + EventMessages.MESSAGE_MAX + " bytes",
          null);

  final Exchange exchange;
  final GrpcServerRequest<Buffer, Buffer> request;
  private final GrpcServerResponse<Buffer, Buffer> response;
  private @Nullable GrpcMessage only;
  private boolean hasSentHeaders;
  private boolean isOver;

  GrpcCall(Exchange exchange, GrpcServerRequest<Buffer, Buffer> request) {
    this.exchange = exchange;
    this.request = request;
    response = request.response();
    exchange.onEnd(() -> isOver = true);
    request.errorHandler(cancelled -> isOver = true);
    request.invalidMessageHandler(invalid -> fail(TOO_LONG));
  }

  boolean isOver() {
    return isOver;
  }

  // ---- the request

  void receiveEach(Receiver receiver) {
    request.messageHandler(message -> deliver(message, receiver));
  }

  /** Receives a request that must have exactly one message. */
  void receiveOne(Receiver receiver) {
    request.messageHandler(
        message -> {
          if (only != null) {
            fail(new IllegalArgumentException("the request has more than one message"));
          }
          only = message;
        });
    request.endHandler(
        end -> {
          if (only == null) {
            fail(new IllegalArgumentException("the request has no message"));
          } else {
            deliver(only, receiver);
          }
        });
  }

  private void deliver(GrpcMessage message, Receiver receiver) {
    if (isOver || exchange.isClosing()) {
      return;
    }
    try {
      byte[] bytes = decompress(message);
      if (bytes.length > EventMessages.MESSAGE_MAX) {
        fail(TOO_LONG);
      } else {
        receiver.take(bytes);
      }
    } catch (IOException e) {
      fail(
          new IllegalArgumentException(
              "malformed message: " + Objects.toString(e.getMessage(), "it is truncated")));
    } catch (IllegalArgumentException | HttpException e) {
      fail(e);
    }
  }

  /** Stops one byte beyond the longest message; Vert.x would continue until memory runs out. */
  private static byte[] decompress(GrpcMessage message) throws IOException {
    byte[] payload = message.payload().getBytes();
    if ("identity".equals(message.encoding())) {
      return payload;
    }
    try (InputStream in = new GZIPInputStream(new ByteArrayInputStream(payload))) {
      return in.readNBytes((int) EventMessages.MESSAGE_MAX + 1);
    }
  }

  // ---- the response

  void sendHeaders() {
    if (!isOver) {
      hasSentHeaders = true;
      response.writeHead();
    }
  }

  /** Sends a message; succeeds when it has been sent. */
  Future<Void> write(byte[] message) {
    hasSentHeaders = true;
    return isOver
        ? Future.failedFuture("the call has ended")
        : response.write(Buffer.buffer(message));
  }

  void end(byte[] lastMessage) {
    if (!isOver) {
      isOver = true;
      exchange.send(Buffer.buffer(lastMessage), response::end);
    }
  }

  void end() {
    if (!isOver) {
      isOver = true;
      response.end();
    }
  }

  void fail(Throwable failure) {
    fail(EventFailure.of(failure));
  }

  private void fail(EventFailure failure) {
    if (!isOver) {
      isOver = true;
      failure.send(response, hasSentHeaders);
      request.resume(); // drops the rest, which would use up the connection's window
    }
  }
}
