package io.hydrion.server.http;

import io.hydrion.server.vertx.VertxInternals;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.ext.web.RoutingContext;
import io.vertx.ext.web.handler.HttpException;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Appends the body of a request to a buffer. */
final class BodyReader implements BodySink {
  /** The extra buffer space after a request body, for the rest of the command built around it. */
  private static final int TRAILING_BYTES = 2048;

  /**
   * The minimum body length for which {@link #TRAILING_BYTES} of extra buffer space is reserved.
   */
  private static final int TRAILED_MIN = 64 * 1024;

  private static final Pattern LENGTH = Pattern.compile("\\d{1,18}");

  private final Exchange exchange;
  private final RoutingContext context;
  private final ConnectionMemory memory;
  private final OutputBuffer buffer;
  private final int start;
  private final int lengthMax;

  /** The length of the body; 0 if that is unknown. */
  private final long declared;

  private long length;
  private boolean isClosed;

  /** Body data that was already in flight when reading was paused for lack of memory. */
  private @Nullable ByteBuf parked;

  BodyReader(
      Exchange exchange,
      RoutingContext context,
      ConnectionMemory memory,
      OutputBuffer buffer,
      int lengthMax) {
    this.exchange = exchange;
    this.context = context;
    this.memory = memory;
    this.buffer = buffer;
    this.lengthMax = lengthMax;
    start = buffer.length();
    String header = context.request().getHeader("content-length");
    declared = header != null && LENGTH.matcher(header).matches() ? Long.parseLong(header) : 0;
  }

  /** Reads the request body, and then runs {@code then} unless the request was refused. */
  void read(Runnable then) {
    HttpServerRequest request = context.request();
    memory.addReader(request, this);
    request.handler(chunk -> take(VertxInternals.unwrap(chunk)));
    request.endHandler(end -> finish(then));
  }

  /** Returns whether this reader appends to the given buffer. */
  boolean fills(OutputBuffer other) {
    return buffer == other;
  }

  /** Whether more of the body is expected. */
  boolean isOpen() {
    return !isClosed;
  }

  @Override
  public boolean offer(long offset, ByteBuf chunk) {
    boolean isNext = offset == length;
    if (isNext) {
      VertxInternals.dispatch(context.request(), chunk, this::take);
    }
    return isNext;
  }

  private void take(ByteBuf chunk) {
    int count = chunk.readableBytes();
    if (isClosed || count == 0) {
      return;
    }
    length += count;
    memory.delivered(count);
    try {
      if (length > lengthMax) {
        throw new HttpException(413, "ERR the body exceeds http-max-body-size");
      } else if (buffer.array().length >= start + length || tryGrow()) {
        buffer.add(chunk);
      } else {
        park(chunk);
      }
      exchange.progress(count);
    } catch (RuntimeException | OutOfMemoryError e) {
      // Fail the request, because a body with a missing chunk must not be stored.
      refuse(e);
    }
  }

  private boolean tryGrow() {
    long capacity = capacity();
    long expected = declared == 0 ? capacity : Math.min(declared, lengthMax);
    boolean isAdmitted = exchange.isAdmitted(expected);
    if (isAdmitted) {
      grow(start + capacity);
    }
    return isAdmitted;
  }

  private long capacity() {
    if (declared < length) {
      return Math.min(2 * length, lengthMax) + TRAILING_BYTES;
    }
    long capacity = OutputBuffer.capacityTowards(Math.min(declared, lengthMax), length);
    return capacity + (length < TRAILED_MIN ? 0 : TRAILING_BYTES);
  }

  private void grow(long capacity) {
    exchange.holdInput(capacity - buffer.array().length);
    exchange.allocated(capacity - buffer.array().length);
    // Charging the larger buffer to the client may have exceeded a memory limit and closed the
    // client.
    if (isClosed) {
      throw OutputBuffer.outOfMemory();
    }
    buffer.resize(capacity);
    if (parked != null) {
      buffer.add(parked);
      releaseParked();
    }
    exchange.holdInput(buffer.array().length - capacity);
  }

  private void park(ByteBuf chunk) {
    ByteBuf target = parked != null ? parked : ByteBufAllocator.DEFAULT.directBuffer(0);
    parked = target;
    int before = target.capacity();
    int needed = target.writerIndex() + chunk.readableBytes();
    if (needed > before) {
      target.capacity(Math.max(needed, before + before / 8));
    }
    target.writeBytes(chunk, chunk.readerIndex(), chunk.readableBytes());
    exchange.holdInput(target.capacity() - before);
  }

  private void releaseParked() {
    ByteBuf released = parked;
    if (released != null) {
      parked = null;
      int capacity = released.capacity();
      released.release();
      exchange.holdInput(-capacity);
    }
  }

  private void finish(Runnable then) {
    try {
      if (parked != null) {
        grow(start + length + TRAILING_BYTES);
      }
    } catch (HttpException refusal) {
      refuse(refusal);
    }
    if (!isClosed) {
      stopReading();
      then.run();
    }
  }

  /**
   * Fails the request. The rest of the body is read and discarded; otherwise the client might not
   * see the response.
   */
  private void refuse(Throwable why) {
    stopReading();
    buffer.release();
    context.fail(why instanceof OutOfMemoryError ? OutputBuffer.outOfMemory() : why);
  }

  /** Stops reading, and discards the request body if it is incomplete. */
  @Override
  public void close() {
    if (!isClosed) {
      buffer.release();
    }
    stopReading();
  }

  private void stopReading() {
    isClosed = true;
    memory.removeReader(context.request(), this);
    releaseParked();
  }
}
