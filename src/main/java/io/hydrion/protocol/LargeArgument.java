package io.hydrion.protocol;

import io.hydrion.memory.SlabAllocator;
import io.hydrion.memory.Span;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * A large command argument that was received into its own native memory span, which the store can
 * adopt without copying. It is valid until its command has run.
 *
 * @param span has space for a record header before the argument
 * @param offset where the argument begins in the span's buffer
 * @param bytes a view of the argument alone
 */
public record LargeArgument(Span span, int offset, ByteBuffer bytes) {
  /**
   * The extra space after a large argument, so that the rest of its command can arrive in the same
   * socket read.
   */
  public static final int TAIL_BYTES = 64;

  /**
   * Allocates uninitialized memory for a large argument, or returns null if there is not enough.
   *
   * @param precedingBytes the length of the command before this argument
   */
  public static @Nullable LargeArgument tryAllocate(
      SlabAllocator slabs, int precedingBytes, int length) {
    int head =
        length >= Span.STATIONARY_MIN
            ? Span.RECORD_HEAD
            : Math.min(precedingBytes + 2 * Long.BYTES, Span.RECORD_HEAD);
    long bytes = (long) head + length + TAIL_BYTES;
    Span span = bytes > Integer.MAX_VALUE ? null : slabs.tryAllocateArgument((int) bytes);
    if (span == null) {
      return null;
    }
    int offset = span.offset() + head;
    return new LargeArgument(span, offset, span.buffer().slice(offset, length));
  }
}
