package io.hydrion.server.resp;

import io.hydrion.memory.Span;
import io.netty.buffer.UnpooledByteBufAllocator;
import io.netty.buffer.UnpooledUnsafeDirectByteBuf;
import io.netty.util.internal.PlatformDependent;
import java.nio.ByteBuffer;

/**
 * A range of a native span for a socket to read or write. It keeps the span until it is released.
 */
final class SpanByteBuf extends UnpooledUnsafeDirectByteBuf {
  private final Span span;
  private final Runnable onRelease;

  /** All of the range is readable at first. */
  SpanByteBuf(Span span, ByteBuffer range, Runnable onRelease) {
    super(UnpooledByteBufAllocator.DEFAULT, range, range.remaining());
    this.span = span.retain();
    this.onRelease = onRelease;
  }

  /** Whether a socket can use a span as it is. */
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
