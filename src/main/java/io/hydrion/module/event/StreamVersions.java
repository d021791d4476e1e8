package io.hydrion.module.event;

/**
 * The version range of a stream.
 *
 * @param first the first one that can be read: those before it were deleted, or have expired
 * @param next the version that the next event will get
 * @param deletedBefore the next version at the time of its last deletion; 0 without one
 * @param retention which events it keeps
 */
public record StreamVersions(long first, long next, long deletedBefore, Retention retention) {
  /** How many events can be read. */
  public long count() {
    return next - first;
  }

  /** The expected version for an append that requires the stream to be unchanged. */
  public long expected() {
    return next > deletedBefore ? next : 0;
  }
}
