package io.hydrion.protocol;

/**
 * Thrown when a reply that must be buffered whole exceeds the free {@code work-memory}, or 2 GiB.
 */
public final class ReplyTooLargeException extends RuntimeException {
  private static final long serialVersionUID = 1;

  public ReplyTooLargeException() {
    super("no memory for the reply");
  }
}
