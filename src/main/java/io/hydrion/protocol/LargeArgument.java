package io.hydrion.protocol;

import io.hydrion.memory.SlabAllocator;
import io.hydrion.memory.Span;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * An argument that has been received into a span of its own, which the store can adopt instead of
 * copying it. It is valid until its command has run.
 *
 * @param span has space for the head of a record before the argument
 * @param offset where the argument begins in the span's buffer
 * @param bytes a view of the argument alone
 */
public record LargeArgument(Span span, int offset, ByteBuffer bytes) {
  /** Space after it, so that the end of its command needs no read of its own. */
  public static final int TAIL_BYTES = 64;

  /** The most space before it, for the head and the key of its record. */
  private static final int HEAD_MAX = 1024;

  /**
   * Allocates one with undefined content; null when there is no memory.
   *
   * @param precedingBytes how much of its command is before it
   */
  public static @Nullable LargeArgument tryAllocate(
      SlabAllocator slabs, int precedingBytes, int length) {
    int head = Math.min(precedingBytes + 2 * Long.BYTES, HEAD_MAX);
    long bytes = (long) head + length + TAIL_BYTES;
    Span span = bytes > Integer.MAX_VALUE ? null : slabs.tryAllocateArgument((int) bytes);
    if (span == null) {
      return null;
    }
    int offset = span.offset() + head;
    return new LargeArgument(span, offset, span.buffer().slice(offset, length));
  }
}
