package io.hydrion.protocol;

/** A reply that has to be collected exceeds the free work-memory, or 2 GiB. */
public final class ReplyTooLargeException extends RuntimeException {
  private static final long serialVersionUID = 1;

  public ReplyTooLargeException() {
    super("no memory for the reply");
  }
}
