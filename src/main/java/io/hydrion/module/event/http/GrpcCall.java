package io.hydrion.module.event.http;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.MessageLite;
import com.google.protobuf.UnsafeByteOperations;
import io.hydrion.server.http.Exchange;
import io.hydrion.server.http.OutputBuffer;
import io.hydrion.server.vertx.VertxInternals;
import io.hydrion.util.ThreadConfinement;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import io.vertx.ext.web.handler.HttpException;
import io.vertx.grpc.common.GrpcMessage;
import io.vertx.grpc.common.GrpcStatus;
import io.vertx.grpc.server.GrpcServerRequest;
import io.vertx.grpc.server.GrpcServerResponse;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A gRPC call, with its messages as bytes. Any invalid message ends the call with a status, and
 * nothing is sent once it has ended or been cancelled. Belongs to an event loop.
 */
final class GrpcCall {
  /**
   * Takes a message, which counts as the client's input, and is valid until this returns; throws an
   * {@link IOException} when it is malformed.
   */
  interface Receiver {
    void take(ByteString message) throws IOException;
  }

  final Exchange exchange;
  private final CountedRequest input;
  private final ThreadConfinement confinement = new ThreadConfinement();
  final GrpcServerRequest<Buffer, Buffer> request;
  private final GrpcServerResponse<Buffer, Buffer> response;
  private final long messageMax;
  private final DecompressionQueue decompression;

  /**
   * Messages waiting for decompression, and those that arrived after them. They still count as the
   * request's memory.
   */
  private final Deque<GrpcMessage> waiting = new ArrayDeque<>();

  private Receiver receiver = message -> {};

  /** The end-of-request handler, deferred until the queued messages have been delivered. */
  private @Nullable Runnable afterWaiting;

  private @Nullable GrpcMessage only;
  private boolean hasSentHeaders;
  private boolean isOver;

  /**
   * @param messageMax the length of the longest message, after decompression
   */
  GrpcCall(
      CountedRequest input,
      GrpcServerRequest<Buffer, Buffer> request,
      long messageMax,
      DecompressionQueue decompression) {
    this.messageMax = messageMax;
    this.decompression = decompression;
    this.input = input;
    exchange = input.exchange;
    this.request = request;
    response = request.response();
    exchange.onEnd(
        () -> {
          isOver = true;
          decompression.remove(this);
          waiting.forEach(message -> input.taken().release());
          waiting.clear();
        });
    request.errorHandler(cancelled -> isOver = true);
    request.invalidMessageHandler(invalid -> failAsTooLong());
  }

  boolean isOver() {
    return isOver;
  }

  // ---- the request

  void receiveEach(Receiver each, Runnable atEnd) {
    receiver = each;
    request.messageHandler(this::arrived);
    onRequestEnd(
        () -> {
          if (waiting.isEmpty()) {
            atEnd.run();
          } else {
            afterWaiting = atEnd;
          }
        });
  }

  /** Receives a request that must have exactly one message. */
  void receiveOne(Receiver one) {
    receiver = one;
    request.messageHandler(
        message -> {
          if (only != null) {
            fail(new IllegalArgumentException("the request has more than one message"));
          }
          only = message;
        });
    onRequestEnd(
        () -> {
          if (only == null) {
            fail(new IllegalArgumentException("the request has no message"));
          } else {
            arrived(only);
          }
        });
  }

  private void onRequestEnd(Runnable task) {
    request.endHandler(
        end -> {
          if (input.isTruncated()) {
            fail(new IllegalArgumentException("malformed message: it is truncated"));
          }
          task.run();
        });
  }

  private void arrived(GrpcMessage message) {
    assert confinement.holds();
    only = null;
    VertxInternals.forgetLastMessage(request);
    if (isOver || (waiting.isEmpty() && !isCompressed(message))) {
      deliver(message);
    } else {
      waiting.add(message);
      decompression.add(this);
    }
  }

  private static boolean isCompressed(GrpcMessage message) {
    return !"identity".equals(message.encoding());
  }

  /** Delivers the first waiting message; returns how many bytes of work that was. */
  long deliverNext() {
    GrpcMessage message = waiting.poll();
    long bytes = message == null ? 0 : deliver(message);
    Runnable atEnd = afterWaiting;
    if (!waiting.isEmpty()) {
      decompression.add(this);
    } else if (atEnd != null) {
      afterWaiting = null;
      atEnd.run();
    }
    return bytes;
  }

  /**
   * Delivers a message to the receiver, and returns its decompressed length. Its memory is
   * accounted for before anything is copied.
   */
  private long deliver(GrpcMessage message) {
    OutputBuffer buffer = input.taken();
    long length = deliver(message.payload(), isCompressed(message));
    buffer.release();
    return length;
  }

  private long deliver(Buffer payload, boolean isCompressed) {
    if (isOver || exchange.isClosing()) {
      return 0;
    }
    long length = 0;
    try {
      long stated = isCompressed ? GzipMessage.length(payload) : payload.length();
      if (stated > messageMax) {
        failAsTooLong();
        return 0;
      }
      length = stated;
      exchange.holdInput(length);
      // Only check that a copy of the message would fit in memory. The event store accounts for the
      // copy itself.
      exchange.reserve(length).close();
      ByteString bytes =
          UnsafeByteOperations.unsafeWrap(VertxInternals.unwrap(payload).nioBuffer());
      receiver.take(isCompressed ? GzipMessage.decompress(bytes, (int) length) : bytes);
    } catch (IOException e) {
      fail(
          new IllegalArgumentException(
              "malformed message: " + Objects.toString(e.getMessage(), "it is truncated")));
    } catch (IllegalArgumentException | HttpException e) {
      fail(e);
    }
    return length;
  }

  private void failAsTooLong() {
    String text = "a message has more than " + messageMax + " bytes";
    fail(new EventFailure(413, GrpcStatus.RESOURCE_EXHAUSTED, text, null));
  }

  // ---- the response

  void sendHeaders() {
    assert confinement.holds();
    if (!isOver && !hasSentHeaders) {
      hasSentHeaders = true;
      response.writeHead();
    }
  }

  /** Sends a message; succeeds when it has been sent. */
  Future<Void> write(byte[] message) {
    hasSentHeaders = true;
    return isOver
        ? Future.failedFuture("the call has ended")
        : response.write(VertxInternals.wrap(message));
  }

  /** Encodes messages with their prefixes. Vert.x would copy each to add its prefix. */
  static OutputBuffer frame(List<? extends MessageLite> messages) {
    int length =
        messages.stream()
            .mapToInt(each -> CountedRequest.PREFIX_BYTES + each.getSerializedSize())
            .sum();
    OutputBuffer framed = new OutputBuffer(length);
    CodedOutputStream out =
        CodedOutputStream.newInstance(
            framed.asStream(), Math.min(length, CodedOutputStream.DEFAULT_BUFFER_SIZE));
    try {
      for (MessageLite message : messages) {
        out.writeRawByte(0); // compression flag: uncompressed
        out.writeFixed32NoTag(Integer.reverseBytes(message.getSerializedSize()));
        message.writeTo(out);
      }
      out.flush();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return framed;
  }

  /** Sends messages encoded by {@link #frame}. The future succeeds when they have been written. */
  Future<Void> writeFramed(Buffer messages) {
    if (isOver) {
      return Future.failedFuture("the call has ended");
    } else if (messages.length() == 0) {
      return Future.succeededFuture();
    }
    sendHeaders();
    return exchange.request().response().write(messages);
  }

  void end(byte[] lastMessage) {
    if (!isOver) {
      isOver = true;
      exchange.send(VertxInternals.wrap(lastMessage), response::end);
    }
  }

  /** Sends messages encoded by {@link #frame}, and ends the call. */
  void end(OutputBuffer messages) {
    exchange.send(
        messages,
        all -> {
          Future<Void> sent = writeFramed(all);
          end();
          return sent;
        });
  }

  void end() {
    if (!isOver) {
      isOver = true;
      response.end();
    }
  }

  void fail(Throwable failure) {
    assert confinement.holds();
    fail(EventFailure.of(failure));
  }

  void fail(EventFailure failure) {
    assert confinement.holds();
    if (!isOver) {
      isOver = true;
      failure.send(response, hasSentHeaders);
      request.resume(); // discard remaining input to free the flow-control window
    }
  }
}
