package io.hydrion.server.http;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.netty.util.UncheckedBooleanSupplier;
import java.util.function.IntSupplier;

/** Netty's read buffers, with a maximum size that may change. */
final class LimitedReadAllocator extends AdaptiveRecvByteBufAllocator {
  /** Netty's default for sockets. */
  private static final int READS_MAX = 16;

  private final IntSupplier bytesMax;

  LimitedReadAllocator(IntSupplier bytesMax) {
    this.bytesMax = bytesMax;
    maxMessagesPerRead(READS_MAX);
  }

  @Override
  public ExtendedHandle newHandle() {
    return new LimitedHandle((ExtendedHandle) super.newHandle());
  }

  private final class LimitedHandle extends DelegatingHandle implements ExtendedHandle {
    private final ExtendedHandle adaptive;

    LimitedHandle(ExtendedHandle adaptive) {
      super(adaptive);
      this.adaptive = adaptive;
    }

    @Override
    public int guess() {
      return Math.min(super.guess(), bytesMax.getAsInt());
    }

    @Override
    public ByteBuf allocate(ByteBufAllocator allocator) {
      return allocator.ioBuffer(guess());
    }

    @Override
    public boolean continueReading(UncheckedBooleanSupplier hasMore) {
      return adaptive.continueReading(hasMore);
    }
  }
}
