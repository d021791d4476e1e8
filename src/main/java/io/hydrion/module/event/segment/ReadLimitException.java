package io.hydrion.module.event.segment;

/** A read has stopped before it took more memory than it may. It can be repeated with more. */
public final class ReadLimitException extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final long bytes;

  public ReadLimitException(long bytes) {
    super(null, null, false, false);
    this.bytes = bytes;
  }

  /** The limit to try next. */
  public long bytes() {
    return bytes;
  }
}
