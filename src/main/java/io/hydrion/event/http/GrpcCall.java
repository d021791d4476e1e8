package io.hydrion.event.http;

import io.hydrion.event.proto.EventMessages;
import io.hydrion.server.http.Exchange;
import io.hydrion.util.Bytes;
import io.netty.buffer.Unpooled;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.internal.buffer.BufferInternal;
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
  /**
   * Takes a message, which counts as the client's input; throws an {@link IOException} when it is
   * malformed.
   */
  interface Receiver {
    void take(byte[] message) throws IOException;
  }

  private static final EventFailure TOO_LONG =
      new EventFailure(
          413,
          GrpcStatus.RESOURCE_EXHAUSTED,
          "a message has more than " + EventMessages.MESSAGE_MAX + " bytes",
          null);

  /** A compressed message is checked for room once it turns out to be longer than this. */
  private static final int SMALL_BYTES = 256 * 1024;

  /** A message is copied when it is taken, when it is parsed, and for the store. */
  private static final int COPIES = 3;

  final Exchange exchange;
  private final CountedRequest input;
  final GrpcServerRequest<Buffer, Buffer> request;
  private final GrpcServerResponse<Buffer, Buffer> response;
  private @Nullable GrpcMessage only;
  private boolean hasSentHeaders;
  private boolean isOver;

  GrpcCall(CountedRequest input, GrpcServerRequest<Buffer, Buffer> request) {
    this.input = input;
    exchange = input.exchange;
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
    input.taken(message.payload().length());
    only = null; // it counts no more
    if (isOver || exchange.isClosing()) {
      return;
    }
    try {
      exchange.requireRoom((long) COPIES * message.payload().length());
      byte[] bytes = decompress(message);
      if (bytes.length > EventMessages.MESSAGE_MAX) {
        fail(TOO_LONG);
      } else {
        exchange.holdInput(bytes.length);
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
  private byte[] decompress(GrpcMessage message) throws IOException {
    byte[] payload = message.payload().getBytes();
    if ("identity".equals(message.encoding())) {
      return payload;
    }
    try (InputStream in = new GZIPInputStream(new ByteArrayInputStream(payload))) {
      byte[] first = in.readNBytes(SMALL_BYTES);
      if (first.length < SMALL_BYTES) {
        return first;
      }
      exchange.requireRoom((long) COPIES * EventMessages.MESSAGE_MAX);
      return Bytes.concat(first, in.readNBytes((int) EventMessages.MESSAGE_MAX + 1 - SMALL_BYTES));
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
    return write(wrap(message));
  }

  Future<Void> write(Buffer message) {
    hasSentHeaders = true;
    return isOver ? Future.failedFuture("the call has ended") : response.write(message);
  }

  static Buffer wrap(byte[] message) {
    return BufferInternal.buffer(Unpooled.wrappedBuffer(message));
  }

  void end(byte[] lastMessage) {
    end(wrap(lastMessage));
  }

  void end(Buffer lastMessage) {
    if (!isOver) {
      isOver = true;
      exchange.send(lastMessage, response::end);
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

  void fail(EventFailure failure) {
    if (!isOver) {
      isOver = true;
      failure.send(response, hasSentHeaders);
      request.resume(); // drops the rest, which would use up the connection's window
    }
  }
}
