package io.hydrion.event.http;

import io.hydrion.server.http.Exchange;
import io.netty.handler.codec.http2.Http2Error;
import io.vertx.core.Handler;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.internal.http.HttpServerRequestInternal;
import io.vertx.core.internal.http.HttpServerRequestWrapper;
import org.jspecify.annotations.Nullable;

/**
 * The request of a gRPC call, whose bytes count as the client's memory from their arrival: Vert.x
 * collects them, and shows only whole messages. Belongs to an event loop.
 */
final class CountedRequest extends HttpServerRequestWrapper {
  /** Bounds a request for reflection, and is more than its one response takes. */
  private static final int REFLECTION_BYTES_MAX = 32 * 1024;

  /** A message's flag and length. */
  private static final int PREFIX_BYTES = 5;

  final Exchange exchange;
  private final boolean isReflection;

  /** The bytes that have arrived, and are in no message that has been taken. */
  private long untaken;

  private int firstLength;
  private boolean isRefused;

  CountedRequest(Exchange exchange, boolean isReflection) {
    super((HttpServerRequestInternal) exchange.request());
    this.exchange = exchange;
    this.isReflection = isReflection;
  }

  @Override
  public HttpServerRequest handler(@Nullable Handler<Buffer> handler) {
    delegate.handler(handler == null ? null : chunk -> pass(chunk, handler));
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
    exchange.endTurn(); // the client has not stalled; it asks again with its next bytes
    return isEnded() ? this : super.pause();
  }

  @Override
  public HttpServerRequest resume() {
    return isEnded() ? this : super.resume();
  }

  private void pass(Buffer chunk, Handler<Buffer> handler) {
    if (isOver()) {
      return;
    }
    long before = untaken;
    untaken += chunk.length();
    if (isReflection) {
      exchange.holdWithRequest(before == 0 && untaken > 0 ? 2 * REFLECTION_BYTES_MAX : 0);
      isRefused = untaken > REFLECTION_BYTES_MAX;
    } else {
      exchange.holdWithRequest(memory(untaken) - memory(before));
      boolean unused = exchange.isAdmitted(memory(untaken), 2 * memory(untaken));
      isRefused = memory(untaken) > memory(before) && !exchange.makeRoom(memory(untaken));
      exchange.progress(chunk.length());
    }
    if (isRefused) {
      refuse(Http2Error.ENHANCE_YOUR_CALM);
    } else {
      decode(handler, isReflection ? ofFirstMessage(chunk, before) : chunk);
    }
  }

  /** Reflection would log an error for each message after the first, which ends its call. */
  private Buffer ofFirstMessage(Buffer chunk, long offset) {
    for (int i = 0; i < chunk.length() && offset + i < PREFIX_BYTES; i++) {
      firstLength = firstLength << 8 | chunk.getUnsignedByte(i); // the flag drops out
    }
    long left = PREFIX_BYTES + Integer.toUnsignedLong(firstLength) - offset;
    return chunk.getBuffer(0, Math.clamp(left, 0, chunk.length()));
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
    var unused = response().reset(why.code());
  }

  private boolean isOver() {
    return isRefused || exchange.isClosing() || response().ended();
  }

  /** The size of a buffer that has grown by doubling. */
  private static long memory(long bytes) {
    return Long.highestOneBit(bytes) * 2;
  }

  /** Stops counting a message that Vert.x has handed over. */
  void taken(int payloadBytes) {
    long before = untaken;
    untaken = Math.max(0, untaken - PREFIX_BYTES - payloadBytes);
    exchange.arrived();
    exchange.holdWithRequest(memory(untaken) - memory(before));
  }
}
