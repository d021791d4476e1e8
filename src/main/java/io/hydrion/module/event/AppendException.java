package io.hydrion.module.event;

/** Reports why an append, a deletion or a snapshot failed. */
public final class AppendException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** The reasons why a write to the event store can fail. */
  public enum Reason {
    /** The event stream does not have the expected number of events. */
    WRONG_VERSION,
    /** The caller expected the event stream not to exist, but it does. */
    STREAM_EXISTS,
    /** The caller expected the event stream to exist, but it does not. */
    STREAM_NOT_FOUND,
    /**
     * Some but not all of the appended event IDs already exist in the event stream, or the append
     * repeats an ID, or an ID belongs to an event that was deleted or has expired.
     */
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
    /**
     * The events were appended, but replicas did not acknowledge them in time, so a failover may
     * lose them.
     */
    UNCONFIRMED,
    /** The primary's records do not follow the last local event. Occurs only on replicas. */
    DIVERGED
  }

  private final Reason reason;
  private final long currentVersion;

  /**
   * @param currentVersion the event stream's current version, or -1 if not applicable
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

  /**
   * Returns the event stream's current version: the number of events that it has had, or 0 if it
   * does not exist. Returns -1 if not applicable.
   */
  public long currentVersion() {
    return currentVersion;
  }
}
