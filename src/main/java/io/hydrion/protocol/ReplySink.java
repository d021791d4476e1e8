package io.hydrion.protocol;

import io.hydrion.memory.Span;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** Takes the output of a {@link RespWriter} whose buffer is full. */
@FunctionalInterface
public interface ReplySink {
  /** Takes {@code length} bytes from the start of {@code bytes}, which the caller will reuse. */
  void take(byte[] bytes, int length);

  /**
   * Takes the buffered bytes like {@link #take}, followed by a large value directly from its
   * storage, which saves a copy.
   *
   * @param span the memory that holds the value, which the sink may retain instead of copying; or
   *     null
   * @return false if nothing was taken, so that the value must be copied through the buffer
   */
  default boolean takeWith(byte[] bytes, int length, ByteBuffer value, @Nullable Span span) {
    return false;
  }

  /** Returns whether this sink buffers whole replies on the heap instead of streaming them. */
  default boolean collects() {
    return false;
  }

  /**
   * Reserves memory to {@linkplain #collects buffer} this many more reply bytes.
   *
   * @param isNewReply whether the sink has received nothing of the current command's reply yet
   * @throws ReplyTooLargeException if there is not enough memory
   */
  default void reserve(long bytes, boolean isNewReply) {}
}
