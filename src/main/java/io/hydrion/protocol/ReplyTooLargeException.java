package io.hydrion.protocol;

/**
 * A reply exceeds the maximum size of a buffer (2 GiB) or the free heap; its connection is closed.
 */
public final class ReplyTooLargeException extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final long bytes;

  public ReplyTooLargeException() {
    this(0);
  }

  ReplyTooLargeException(long bytes) {
    super("no room for the reply");
    this.bytes = bytes;
  }

  /** How much of the heap the reply needs at least; 0 if more of it is not known to help. */
  public long bytes() {
    return bytes;
  }
}
