package io.hydrion.protocol;

/** Takes the output of a {@link RespWriter} whose buffer is full. */
@FunctionalInterface
public interface ReplySink {
  /** Takes {@code length} bytes from the start of {@code bytes}, which the caller will reuse. */
  void take(byte[] bytes, int length);

  /**
   * Takes the buffer as above, and after it a large value from where that lies, which saves a copy.
   *
   * @return false when it has taken nothing, and the value has to go through the buffer
   */
  default boolean takeWith(byte[] bytes, int length, byte[] value, int offset, int valueLength) {
    return false;
  }

  /** Whether it keeps whole replies on the heap, instead of sending them as they come. */
  default boolean collects() {
    return false;
  }

  /**
   * Gets room to {@linkplain #collects collect} this many more bytes.
   *
   * @param isNewReply whether it has taken nothing of the running command's reply yet
   * @throws ReplyTooLargeException when there is none
   * @throws ReplyPostponedException when the client has been postponed; only for a new reply
   */
  default void reserve(long bytes, boolean isNewReply) {}

  /**
   * Asked before a transaction or script, which cannot wait once it has begun.
   *
   * @return whether the client has been postponed, since its reply might be large
   */
  default boolean postponesUnit() {
    return false;
  }
}
