package io.hydrion.server.resp;

import io.hydrion.memory.Span;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import java.nio.ByteBuffer;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Writes a connection's large values in pieces, straight from the store's memory where the socket
 * can read that. Confined to the connection's event loop, except for {@link #sharedBytes}.
 */
final class LargeValueWriter {
  /** A large value is sent in pieces of this size, which stay in the processor's cache. */
  private static final int PIECE_BYTES = 256 * 1024;

  /**
   * The memory overhead, in bytes, of a reply chunk that references a stored value instead of
   * copying it.
   */
  private static final int PIECE_OVERHEAD = 256;

  private final ConnectionOutput output;
  private final Channel channel;
  private final AtomicLong sharedBytes = new AtomicLong();

  LargeValueWriter(ConnectionOutput output, Channel channel) {
    this.output = output;
    this.channel = channel;
  }

  /**
   * The unsent reply bytes that reference stored values. They use no extra memory while those
   * values remain stored.
   */
  long sharedBytes() {
    return sharedBytes.get();
  }

  /**
   * @param span the native memory that holds the value, if any
   */
  void write(ByteBuffer value, @Nullable Span span) {
    int valueLength = value.remaining();
    boolean isShared = span != null && SpanByteBuf.canWrap(span);
    for (int done = 0; done < valueLength && !output.session().isCutOff(); done += PIECE_BYTES) {
      ByteBuffer range = value.slice(done, Math.min(PIECE_BYTES, valueLength - done));
      ByteBuf piece =
          span != null && isShared
              ? share(span, range)
              : channel.alloc().directBuffer(range.remaining()).writeBytes(range);
      if ((!isShared && done + PIECE_BYTES < valueLength) || output.isExpecting()) {
        output.write(piece, channel.voidPromise());
      } else {
        // Only enqueue this chunk. The output buffer limit is checked, and the output flushed, when
        // the bulk string's trailing CRLF is written.
        output.enqueue(piece, channel.voidPromise());
      }
    }
  }

  private ByteBuf share(Span span, ByteBuffer range) {
    long bytes = range.remaining() - PIECE_OVERHEAD;
    sharedBytes.addAndGet(bytes);
    return new SpanByteBuf(span, range, () -> sharedBytes.addAndGet(-bytes));
  }
}
