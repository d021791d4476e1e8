package io.hydrion.module.event.http;

import static java.util.Objects.requireNonNull;

import io.hydrion.memory.WorkMemory;
import io.hydrion.module.event.proto.EventMessages;
import io.hydrion.server.http.BodySink;
import io.hydrion.server.http.Exchange;
import io.hydrion.server.http.OutputBuffer;
import io.hydrion.server.vertx.ForwardingRequest;
import io.hydrion.server.vertx.VertxInternals;
import io.hydrion.util.ThreadConfinement;
import io.netty.buffer.ByteBuf;
import io.netty.handler.codec.http2.Http2Error;
import io.vertx.core.Handler;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.ext.web.handler.HttpException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/**
 * The request of a gRPC call. It collects each message in a pooled buffer, which counts as the
 * client's memory, and shows Vert.x only whole ones. Belongs to an event loop.
 */
final class CountedRequest extends ForwardingRequest implements BodySink {
  /**
   * The maximum size of a gRPC reflection request. It also covers the memory of the single
   * response.
   */
  private static final int REFLECTION_BYTES_MAX = 32 * 1024;

  /** The size of a gRPC message prefix: the compression flag and the length. */
  static final int PREFIX_BYTES = 5;

  /** The memory overhead of a queued message, excluding its content. */
  private static final int MESSAGE_BYTES = 256;

  final Exchange exchange;
  private final boolean isReflection;
  private final ThreadConfinement confinement = new ThreadConfinement();

  /** The gRPC messages passed to Vert.x whose buffers have not been released yet, oldest first. */
  private final Deque<OutputBuffer> passed = new ArrayDeque<>();

  private long passedBytes;
  private @Nullable Handler<Buffer> decoder;

  /** The gRPC message being received, including its length prefix. */
  private OutputBuffer message = new OutputBuffer(0);

  /**
   * The total length of the message being received, or just the prefix length until the prefix has
   * arrived.
   */
  private int declared = PREFIX_BYTES;

  private long arrivedBytes;
  private boolean isPaused;
  private boolean isRefused;
  private boolean isTruncated;

  CountedRequest(Exchange exchange, boolean isReflection) {
    super(exchange.request());
    this.exchange = exchange;
    this.isReflection = isReflection;
  }

  @Override
  public HttpServerRequest handler(@Nullable Handler<Buffer> handler) {
    decoder = handler;
    super.handler(chunk -> take(VertxInternals.unwrap(chunk)));
    return this;
  }

  /**
   * Also cancels a reflection call whose request ends without a message. The reflection service
   * ends a call only when it responds.
   */
  @Override
  public HttpServerRequest endHandler(@Nullable Handler<Void> handler) {
    super.endHandler(
        handler == null
            ? null
            : end -> {
              isTruncated = message.length() > 0;
              decode(handler, end);
              if (isReflection && !isOver()) {
                refuse(Http2Error.CANCEL);
              }
            });
    return this;
  }

  /** Whether the request has ended within a message, of which Vert.x has seen nothing. */
  boolean isTruncated() {
    return isTruncated;
  }

  // Vert.x's gRPC layer also pauses and resumes after the request has ended, when the underlying
  // request would throw.

  @Override
  public HttpServerRequest pause() {
    isPaused = true;
    // Release the request's memory permit while it is paused, so that the client does not look
    // stalled. It asks again when more bytes arrive.
    exchange.endAdmission();
    return isEnded() ? this : super.pause();
  }

  @Override
  public HttpServerRequest resume() {
    isPaused = false;
    return isEnded() ? this : super.resume();
  }

  @Override
  public boolean offer(long offset, ByteBuf chunk) {
    assert confinement.holds();
    boolean isNext = offset == arrivedBytes && !isPaused;
    if (isNext) {
      VertxInternals.dispatch(this, chunk.slice(), this::take);
    }
    return isNext;
  }

  private void take(ByteBuf chunk) {
    int count = chunk.readableBytes();
    if (isReflection && arrivedBytes == 0 && count > 0) {
      exchange.holdWithRequest(REFLECTION_BYTES_MAX);
    }
    arrivedBytes += count;
    try {
      // Pass only the first message to the reflection service. It ends the call after one, and
      // would log an error for each further message.
      while (chunk.isReadable() && !isOver() && (!isReflection || passed.isEmpty())) {
        append(chunk.readSlice(Math.min(chunk.readableBytes(), declared - message.length())));
        if (message.length() == PREFIX_BYTES) {
          readPrefix();
        }
        if (message.length() == declared && !isOver()) {
          pass();
        }
      }
    } catch (HttpException | OutOfMemoryError noSpace) {
      refuse(Http2Error.ENHANCE_YOUR_CALM);
    } catch (RuntimeException e) {
      // Abort the call, or a message with missing bytes could be stored.
      refuse(Http2Error.INTERNAL_ERROR);
      throw e;
    }
    if (isPaused) {
      // A paused request must hold no memory permit, but reading the rest of this chunk may have
      // requested a new one.
      exchange.endAdmission();
    }
  }

  private void append(ByteBuf part) {
    int count = part.readableBytes();
    int needed = message.length() + count;
    int before = message.array().length;
    // Request memory for the declared length only after some data has arrived, so that a length
    // prefix alone cannot reserve any.
    int expected = needed < WorkMemory.LARGE_BYTES / 4 ? needed : declared;
    boolean isAdmitted = exchange.isAdmitted(passedBytes + expected);
    if (needed > before) {
      long capacity =
          isAdmitted
              ? OutputBuffer.capacityTowards(declared, needed)
              : Math.min(declared, needed + before / 8);
      exchange.allocated(capacity - before);
      if (!isOver()) {
        message.resize(capacity);
        exchange.holdWithRequest(message.array().length - before);
      }
    }
    if (!isOver()) { // growing the buffer may have closed the client for exceeding a memory limit
      message.add(part);
      exchange.progress(count);
    }
  }

  /**
   * Reads a gRPC message's length prefix. If the message is too long, only the prefix is passed to
   * Vert.x, which then ends the call.
   */
  private void readPrefix() {
    long length = Integer.toUnsignedLong(ByteBuffer.wrap(message.array()).getInt(1));
    if (isReflection && PREFIX_BYTES + length >= REFLECTION_BYTES_MAX) {
      refuse(Http2Error.ENHANCE_YOUR_CALM);
    } else if (length <= EventMessages.MESSAGE_MAX) {
      declared = PREFIX_BYTES + (int) length;
    }
  }

  private void pass() {
    OutputBuffer whole = message;
    message = new OutputBuffer(0);
    declared = PREFIX_BYTES;
    passed.add(whole);
    passedBytes += whole.array().length;
    exchange.holdWithRequest(MESSAGE_BYTES);
    decode(requireNonNull(decoder), whole.toBuffer());
  }

  /**
   * Runs Vert.x's decoder and resets the call on malformed framing, where Vert.x would throw but
   * leave the call open.
   */
  private <T> void decode(Handler<T> decoder, T input) {
    try {
      decoder.handle(input);
    } catch (UnsupportedOperationException | IllegalArgumentException malformed) {
      refuse(Http2Error.PROTOCOL_ERROR);
    }
  }

  private void refuse(Http2Error why) {
    isRefused = true;
    response().reset(why.code());
  }

  private boolean isOver() {
    return isRefused || decoder == null || exchange.isClosing() || response().ended();
  }

  /**
   * Removes the oldest message passed to Vert.x from the client's memory accounting.
   *
   * @return its buffer, for the caller to release once nothing reads the message any more
   */
  OutputBuffer taken() {
    OutputBuffer oldest = passed.remove();
    passedBytes -= oldest.array().length;
    exchange.arrived();
    exchange.holdWithRequest(-oldest.array().length - MESSAGE_BYTES);
    return oldest;
  }

  @Override
  public void close() {
    assert confinement.holds();
    isRefused = true;
    int held = message.array().length;
    message.release();
    message = new OutputBuffer(0);
    exchange.holdWithRequest(-held);
  }
}
