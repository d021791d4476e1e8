package io.hydrion.server.resp;

import io.netty.channel.DefaultMaxMessagesRecvByteBufAllocator;
import io.netty.util.UncheckedBooleanSupplier;

/**
 * The read buffers of one connection: small ones for pipelines, so that clients take turns often,
 * and large ones while the client sends large values. Belongs to the connection's event loop.
 */
final class ReadAllocator extends DefaultMaxMessagesRecvByteBufAllocator {
  static final int SMALL_BYTES = 32 * 1024;
  static final int LARGE_BYTES = 256 * 1024;

  /**
   * A large value is read in one go, so that its buffer is still in the cache when it is stored.
   */
  private static final int READS_MAX = 5;

  private boolean isLarge;

  private boolean isWithinValue;

  ReadAllocator() {
    super(READS_MAX);
  }

  /**
   * Records the size of a read, and the declared length of the command that it has left incomplete.
   */
  void record(int bytes, long incomplete) {
    boolean wasWithinValue = isWithinValue;
    isWithinValue = incomplete >= SMALL_BYTES / 2;
    isLarge = isWithinValue || wasWithinValue || (isLarge && bytes >= SMALL_BYTES / 2);
  }

  @Override
  public ExtendedHandle newHandle() {
    return new MaxMessageHandle() {
      @Override
      public boolean continueReading(UncheckedBooleanSupplier hasMore) {
        return isWithinValue && super.continueReading(hasMore);
      }

      @Override
      public int guess() {
        return isLarge ? LARGE_BYTES : SMALL_BYTES;
      }
    };
  }
}
