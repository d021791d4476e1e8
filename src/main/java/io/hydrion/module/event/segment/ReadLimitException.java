package io.hydrion.module.event.segment;

/**
 * Thrown when a read would exceed its memory limit. The read can be retried with a higher limit.
 */
public final class ReadLimitException extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final long bytes;

  public ReadLimitException(long bytes) {
    super(null, null, false, false);
    this.bytes = bytes;
  }

  /** Returns the memory limit with which to retry the read, in bytes. */
  public long bytes() {
    return bytes;
  }
}
