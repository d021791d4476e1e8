package io.hydrion.event;

/**
 * The version range of a stream.
 *
 * @param first the first one that can be read: those before it were deleted
 * @param next the version that the next event will get
 */
public record StreamVersions(long first, long next) {
  /** How many events can be read. */
  public long count() {
    return next - first;
  }

  /** The expected version for an append that requires the stream to be unchanged. */
  public long expected() {
    return next > first ? next : 0;
  }
}
