package io.hydrion.event;

import org.jspecify.annotations.Nullable;

/**
 * Which events to read.
 *
 * @param stream the stream; null for all
 * @param from the first version of the stream, or the first position of all
 * @param includesDeleted whether to include events of deleted streams that have not been scavenged;
 *     when reading all events, deletions are included too
 */
public record Selection(@Nullable String stream, long from, boolean includesDeleted) {
  public Selection {
    if (from < 0) {
      throw new IllegalArgumentException("from: " + from);
    }
  }

  /** All events starting at a position. */
  public static Selection all(long from) {
    return new Selection(null, from, false);
  }

  /** A stream's events starting at a version. */
  public static Selection stream(String name, long from) {
    return new Selection(name, from, false);
  }

  /** The same selection, including deleted events. */
  public Selection withDeleted() {
    return new Selection(stream, from, true);
  }

  public Selection from(long next) {
    return new Selection(stream, next, includesDeleted);
  }
}
