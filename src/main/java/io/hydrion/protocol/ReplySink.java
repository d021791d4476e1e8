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
}
