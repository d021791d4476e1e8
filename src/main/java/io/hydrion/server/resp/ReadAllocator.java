package io.hydrion.server.resp;

import io.hydrion.execution.eviction.LargeRequests;
import io.netty.channel.DefaultMaxMessagesRecvByteBufAllocator;
import io.netty.util.UncheckedBooleanSupplier;
import java.util.function.BooleanSupplier;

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

  /** So many short reads take any request that need not wait. */
  private static final int PEEKS_MAX = LargeRequests.MEDIUM_BYTES / LargeRequests.PEEK_BYTES;

  private final BooleanSupplier isInCrowd;

  private boolean isLarge;

  private boolean isWithinValue;

  private boolean isExact;

  /** Whether the last read was longer than a peek, and has left no value incomplete. */
  private boolean hasEndedValue;

  /** How many bytes the incomplete command is known to lack, and has room for. */
  private long missing;

  ReadAllocator(BooleanSupplier isInCrowd) {
    super(PEEKS_MAX);
    this.isInCrowd = isInCrowd;
  }

  /**
   * Sets whether to read little beyond a request's end or its buffer: the rest may have to wait.
   */
  void setExact(boolean value) {
    isExact = value;
  }

  /**
   * Records the size of a read, and of the command that it has left incomplete the declared length
   * and how much more of it fits into its buffer.
   */
  void record(int bytes, long incomplete, long missing) {
    this.missing = missing;
    hasEndedValue = incomplete == 0 && bytes > LargeRequests.PEEK_BYTES;
    boolean wasWithinValue = isWithinValue;
    isWithinValue = incomplete >= SMALL_BYTES / 2;
    isLarge = isWithinValue || wasWithinValue || (isLarge && bytes >= SMALL_BYTES / 2);
  }

  @Override
  public ExtendedHandle newHandle() {
    return new MaxMessageHandle() {
      @Override
      public boolean continueReading(UncheckedBooleanSupplier hasMore) {
        if (hasEndedValue && isInCrowd.getAsBoolean()) {
          return false; // here it holds nothing until its next round
        }
        int most = isWithinValue ? READS_MAX * LARGE_BYTES : SMALL_BYTES;
        return totalBytesRead() < most && super.continueReading(hasMore);
      }

      @Override
      public int guess() {
        if (isInCrowd.getAsBoolean()) {
          return Math.clamp(missing, LargeRequests.PEEK_BYTES, LARGE_BYTES);
        } else if (isExact) {
          return Math.clamp(missing, SMALL_BYTES, LARGE_BYTES);
        }
        return isLarge ? LARGE_BYTES : SMALL_BYTES;
      }
    };
  }
}
