package io.hydrion.module.event.http;

import static java.util.Objects.requireNonNull;

import io.hydrion.memory.WorkMemory;
import io.hydrion.module.event.proto.EventMessages;
import io.hydrion.server.http.BodySink;
import io.hydrion.server.http.Exchange;
import io.hydrion.server.http.OutputBuffer;
import io.netty.buffer.ByteBuf;
import io.netty.handler.codec.http2.Http2Error;
import io.vertx.core.Handler;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.internal.buffer.BufferInternal;
import io.vertx.core.internal.http.HttpServerRequestInternal;
import io.vertx.core.internal.http.HttpServerRequestWrapper;
import io.vertx.ext.web.handler.HttpException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/**
 * The request of a gRPC call. It collects each message in a pooled buffer, which counts as the
 * client's memory, and shows Vert.x only whole ones. Belongs to an event loop.
 */
final class CountedRequest extends HttpServerRequestWrapper implements BodySink {
  /** Bounds a request for reflection, and is more than its one response takes. */
  private static final int REFLECTION_BYTES_MAX = 32 * 1024;

  /** A message's flag and length. */
  static final int PREFIX_BYTES = 5;

  /** What a message takes besides its bytes while it waits. */
  private static final int MESSAGE_BYTES = 256;

  final Exchange exchange;
  private final boolean isReflection;

  /** The messages that Vert.x has got, and that have not been released; oldest first. */
  private final Deque<OutputBuffer> passed = new ArrayDeque<>();

  private long passedBytes;
  private @Nullable Handler<Buffer> decoder;

  /** The incomplete message, with its prefix. */
  private OutputBuffer message = new OutputBuffer(0);

  /** Its whole length, as far as that is known. */
  private int declared = PREFIX_BYTES;

  private long arrivedBytes;
  private boolean isPaused;
  private boolean isRefused;

  CountedRequest(Exchange exchange, boolean isReflection) {
    super((HttpServerRequestInternal) exchange.request());
    this.exchange = exchange;
    this.isReflection = isReflection;
  }

  @Override
  public HttpServerRequest handler(@Nullable Handler<Buffer> handler) {
    decoder = handler;
    delegate.handler(chunk -> take(((BufferInternal) chunk).getByteBuf()));
    return this;
  }

  /** Reflection ends its call with the first response, and so never if nothing is asked. */
  @Override
  public HttpServerRequest endHandler(@Nullable Handler<Void> handler) {
    delegate.endHandler(
        handler == null
            ? null
            : end -> {
              decode(handler, end);
              if (isReflection && !isOver()) {
                refuse(Http2Error.CANCEL);
              }
            });
    return this;
  }

  // Vert.x controls the flow of messages also after the end, where its own request would throw.

  @Override
  public HttpServerRequest pause() {
    isPaused = true;
    exchange.endAdmission(); // the client has not stalled; it asks again with its next bytes
    return isEnded() ? this : super.pause();
  }

  @Override
  public HttpServerRequest resume() {
    isPaused = false;
    return isEnded() ? this : super.resume();
  }

  @Override
  public boolean offer(long offset, ByteBuf chunk) {
    boolean isNext = offset == arrivedBytes && !isPaused;
    if (isNext) {
      context().dispatch(chunk.slice(), this::take);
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
      // Reflection would log an error for each message after the first, which ends its call.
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
    } catch (RuntimeException e) { // a message with a gap must not be stored
      refuse(Http2Error.INTERNAL_ERROR);
      throw e;
    }
    if (isPaused) {
      exchange.endAdmission(); // the rest of the chunk may have asked for another
    }
  }

  private void append(ByteBuf part) {
    int count = part.readableBytes();
    int needed = message.length() + count;
    int before = message.array().length;
    // A prefix alone gets no turn.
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
    if (!isOver()) { // each of these steps may have closed the client
      message.add(part);
      exchange.progress(count);
    }
  }

  /** Of a message that is too long, Vert.x gets only the prefix, and ends the call. */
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

  /** Vert.x throws at malformed framing, and leaves the call open. */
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
   * Stops counting the oldest message that Vert.x has got.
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
    isRefused = true;
    int held = message.array().length;
    message.release();
    message = new OutputBuffer(0);
    exchange.holdWithRequest(-held);
  }
}
