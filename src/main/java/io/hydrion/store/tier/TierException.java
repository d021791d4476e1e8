package io.hydrion.store.tier;

import org.jspecify.annotations.Nullable;

/** The disk tier cannot be read or written. The message is an error reply. */
public final class TierException extends RuntimeException {
  /** The prefix of every disk tier error message. */
  public static final String PREFIX = "IOERR the disk tier ";

  private static final long serialVersionUID = 1;

  /**
   * @param what the rest of the error message, after {@link #PREFIX}
   */
  public TierException(String what, @Nullable Throwable cause) {
    super(PREFIX + what.replaceAll("[^ -~]", " "), cause, false, false);
  }

  /** Creates the exception for corrupt data read from the disk tier. */
  public static TierException damaged(String why) {
    return new TierException("is damaged: " + why, null);
  }
}
