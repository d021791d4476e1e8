package io.hydrion.module.event;

/** Reports why an append, a deletion or a snapshot failed. */
public final class AppendException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** The kinds of reasons. */
  public enum Reason {
    /** The stream does not have the expected number of events. */
    WRONG_VERSION,
    /** No stream was expected, and there is one. */
    STREAM_EXISTS,
    /** A stream was expected, and there is none. */
    STREAM_NOT_FOUND,
    /** The stream has had some of the ids of an append, but not all, or the append repeats one. */
    DUPLICATE_ID,

    /** Too much is waiting to be written: try again later. Nothing was appended. */
    BUSY,
    /** The write failed, for example because the disk is full. Nothing was appended. */
    NOT_WRITTEN,
    /**
     * The disk failed to persist the write, so it may or may not survive. The store rejects appends
     * until it is reopened.
     */
    FAILED,
    /** The store is closed. */
    CLOSED,
    /** The store is a replica; events must be appended to its primary. */
    READ_ONLY,
    /** The server has too few replicas. Nothing was appended. */
    NO_REPLICAS,
    /** It was appended, but replicas have not confirmed it in time: a failover may lose it. */
    UNCONFIRMED,
    /** The primary's records do not follow the last local event. Occurs only on replicas. */
    DIVERGED
  }

  private final Reason reason;
  private final long currentVersion;

  /**
   * @param currentVersion -1 if not applicable
   */
  public AppendException(Reason reason, String message, long currentVersion) {
    super(message, null, false, false);
    this.reason = reason;
    this.currentVersion = currentVersion;
  }

  public AppendException(Reason reason, Throwable cause) {
    super(reason + ": " + cause.getMessage(), cause);
    this.reason = reason;
    currentVersion = -1;
  }

  public Reason reason() {
    return reason;
  }

  /** The version to expect now: how many events the stream has had, 0 without one; else -1. */
  public long currentVersion() {
    return currentVersion;
  }
}
