package io.hydrion.server.resp;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.DefaultMaxMessagesRecvByteBufAllocator;
import io.netty.util.UncheckedBooleanSupplier;

/**
 * The read buffers of one connection: small ones for pipelines, so that the loop switches between
 * clients often, larger ones while the client sends longer values, and for a large argument its own
 * span. Belongs to the connection's event loop.
 */
final class ReadAllocator extends DefaultMaxMessagesRecvByteBufAllocator {
  static final int SMALL_BYTES = 32 * 1024;
  static final int LARGE_BYTES = 64 * 1024;

  /**
   * The read size after a large argument. It is small because another large argument is likely to
   * follow, and should be read directly into its own memory.
   */
  private static final int HEAD_BYTES = 4096;

  /** The maximum number of bytes of large arguments to read before other clients are served. */
  static final int CYCLE_BYTES_MAX = 1 << 20;

  private static final int READS_MAX = 16;

  private QueryBuffer input;
  private int nextBytes = SMALL_BYTES;

  private ReadAllocator(QueryBuffer input) {
    super(READS_MAX);
    this.input = input;
  }

  /**
   * Installs the allocator that serves a query buffer. Netty keeps a channel's first allocator, so
   * a relayed client reuses the existing one.
   */
  static ReadAllocator install(Channel channel, QueryBuffer input) {
    if (channel.config().getRecvByteBufAllocator() instanceof ReadAllocator first) {
      first.input = input;
      return first;
    }
    ReadAllocator made = new ReadAllocator(input);
    channel.config().setRecvByteBufAllocator(made);
    return made;
  }

  /**
   * Records the size of a read, and whether it was a part of a large argument.
   *
   * @return whether the next read has the usual size
   */
  boolean record(int bytes, boolean wasInArgument) {
    if (wasInArgument) {
      nextBytes = HEAD_BYTES;
    } else {
      boolean isLong = input.awaitedLength() >= SMALL_BYTES / 2;
      nextBytes =
          isLong || (nextBytes == LARGE_BYTES && bytes >= SMALL_BYTES / 2)
              ? LARGE_BYTES
              : SMALL_BYTES;
    }
    return nextBytes == SMALL_BYTES;
  }

  @Override
  public ExtendedHandle newHandle() {
    return new MaxMessageHandle() {
      @Override
      public boolean continueReading(UncheckedBooleanSupplier hasMore) {
        boolean isWithinValue = input.isInArgument() || input.awaitedLength() >= SMALL_BYTES / 2;
        return totalBytesRead() < (isWithinValue ? CYCLE_BYTES_MAX : SMALL_BYTES)
            && super.continueReading(hasMore);
      }

      @Override
      public ByteBuf allocate(ByteBufAllocator allocator) {
        ByteBuf span = input.lendArgument();
        return span != null ? span : super.allocate(allocator);
      }

      @Override
      public int guess() {
        return input.isInArgument() ? LARGE_BYTES : nextBytes;
      }
    };
  }
}
