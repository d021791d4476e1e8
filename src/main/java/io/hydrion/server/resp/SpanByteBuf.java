package io.hydrion.server.resp;

import io.hydrion.memory.Span;
import io.netty.buffer.UnpooledByteBufAllocator;
import io.netty.buffer.UnpooledUnsafeDirectByteBuf;
import io.netty.util.internal.PlatformDependent;
import java.nio.ByteBuffer;

/**
 * A Netty buffer over a range of a native memory span, for direct socket I/O. It retains the span
 * until the buffer is released.
 */
final class SpanByteBuf extends UnpooledUnsafeDirectByteBuf {
  private final Span span;
  private final Runnable onRelease;

  /** Creates a buffer in which the whole range is initially readable. */
  SpanByteBuf(Span span, ByteBuffer range, Runnable onRelease) {
    super(UnpooledByteBufAllocator.DEFAULT, range, range.remaining());
    this.span = span.retain();
    this.onRelease = onRelease;
  }

  /** Whether a socket can read or write a memory span directly, without a copy. */
  static boolean canWrap(Span span) {
    return span.buffer().isDirect() && PlatformDependent.hasUnsafe();
  }

  @Override
  protected void deallocate() {
    super.deallocate();
    span.release();
    onRelease.run();
  }
}
