package io.hydrion.execution;

/**
 * Thrown when a command of a transaction or script lacks memory that eviction could free. The
 * command has left no trace, so it can run again.
 */
final class EvictionNeededException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** The size of the allocation that was refused. */
  final long bytes;

  EvictionNeededException(long bytes) {
    super(null, null, false, false);
    this.bytes = bytes;
  }
}
