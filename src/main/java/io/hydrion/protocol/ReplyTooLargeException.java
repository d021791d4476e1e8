package io.hydrion.protocol;

import io.hydrion.memory.Heap;

/** A reply exceeds the maximum size of a buffer (2 GiB) or the free heap. */
public final class ReplyTooLargeException extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final long bytes;

  public ReplyTooLargeException() {
    this(0);
  }

  public ReplyTooLargeException(long bytes) {
    super("no room for the reply");
    this.bytes = bytes;
  }

  /** For a command that is to get an error, although evictions might make room. */
  public static ReplyTooLargeException refusal() {
    return new ReplyTooLargeException(Long.MAX_VALUE);
  }

  /** Whether to make room and try again. A larger reply might empty the cache in vain. */
  public boolean isWorthRetrying() {
    return bytes > 0 && bytes <= Heap.capacity() / 3;
  }

  /** How much of the heap the reply needs at least; 0 if more of it is not known to help. */
  public long bytes() {
    return bytes;
  }
}
