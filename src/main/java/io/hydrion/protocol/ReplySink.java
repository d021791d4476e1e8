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
   * Takes the buffer as above, and after it a large value from where that lies, which saves a copy.
   *
   * @param span contains the value, and may be retained instead of copying it; or null
   * @return false when it has taken nothing, and the value has to go through the buffer
   */
  default boolean takeWith(byte[] bytes, int length, ByteBuffer value, @Nullable Span span) {
    return false;
  }

  /** Whether it keeps whole replies on the heap, instead of sending them as they come. */
  default boolean collects() {
    return false;
  }

  /**
   * Reserves memory to {@linkplain #collects collect} this many more bytes.
   *
   * @param isNewReply whether it has taken nothing of the running command's reply yet
   * @throws ReplyTooLargeException when there is none
   */
  default void reserve(long bytes, boolean isNewReply) {}
}
