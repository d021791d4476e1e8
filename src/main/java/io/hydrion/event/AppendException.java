package io.hydrion.event;

/** Why an append, a deletion or a snapshot was not done. */
public final class AppendException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** The kinds of reasons. */
  public enum Reason {
    /** The stream has another number of events than was expected. */
    WRONG_VERSION,
    /** No stream was expected, and there is one. */
    STREAM_EXISTS,
    /** A stream was expected, and there is none. */
    STREAM_NOT_FOUND,
    /** Too much is waiting to be written: try again later. Nothing was appended. */
    BUSY,
    /** The disk refused it, as when it is full. Nothing was appended. */
    NOT_WRITTEN,
    /**
     * The disk failed to keep what was written: nobody knows whether this survives. The store
     * appends nothing until it is opened anew.
     */
    FAILED,
    /** The store is closed. */
    CLOSED,
    /** The store is a copy of another one, to which events are appended. */
    READ_ONLY,
    /** The server has too few replicas. Nothing was appended. */
    NO_REPLICAS,
    /** It was appended, but replicas have not confirmed it in time: a failover may lose it. */
    UNCONFIRMED,
    /** What the original has does not follow the last event here: only in copies. */
    DIVERGED
  }

  private final Reason reason;
  private final long currentVersion;

  /**
   * @param currentVersion -1 where it is not the matter
   */
  public AppendException(Reason reason, String message, long currentVersion) {
    super(message, null, false, false);
    this.reason = reason;
    this.currentVersion = currentVersion;
  }

  AppendException(Reason reason, Throwable cause) {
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
