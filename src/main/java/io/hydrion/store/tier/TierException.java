package io.hydrion.store.tier;

import org.jspecify.annotations.Nullable;

/** The disk tier cannot be read or written. The message is an error reply. */
public final class TierException extends RuntimeException {
  /** How each message begins. */
  public static final String PREFIX = "IOERR the disk tier ";

  private static final long serialVersionUID = 1;

  /**
   * @param what continues {@link #PREFIX}
   */
  public TierException(String what, @Nullable Throwable cause) {
    super(PREFIX + what.replaceAll("[^ -~]", " "), cause, false, false);
  }

  /** Says that what has been read is not what was written. */
  public static TierException damaged(String why) {
    return new TierException("is damaged: " + why, null);
  }
}
