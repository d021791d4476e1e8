package io.hydrion.protocol;

/** A command that has done nothing yet runs again later, when other replies have been sent. */
public final class ReplyPostponedException extends RuntimeException {
  private static final long serialVersionUID = 1;

  public ReplyPostponedException() {
    super(null, null, false, false);
  }
}
