package io.hydrion.module.event;

import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Which events to read. With a filter, a read looks at a bounded number of events; if it has passed
 * over the last of them, it ends with a {@link Event#checkpoint checkpoint}.
 *
 * @param stream the stream; null for all
 * @param from the first version of the stream, or the first position of all
 * @param includesDeleted whether to include events of deleted streams that have not been scavenged;
 *     when reading all events, deletions are included too
 * @param isBackward whether to go from {@code from} down; not for subscriptions
 * @param types only events of these types; empty for any
 * @param prefix among all events, only streams whose names begin with this
 * @param clusterFrom see {@link #cluster}; null for other selections
 */
public record Selection(
    @Nullable String stream,
    long from,
    boolean includesDeleted,
    boolean isBackward,
    Set<String> types,
    String prefix,
    @Nullable String clusterFrom) {
  /** To read backward from the newest event. */
  public static final long END = Long.MAX_VALUE;

  /** How many types a filter may have. */
  public static final int TYPES_MAX = 100;

  /** How many characters the types and the prefix may have together. */
  private static final int FILTER_MAX = 8192;

  public Selection {
    if (from < (isBackward ? -1 : 0)) {
      throw new IllegalArgumentException("from: " + from);
    } else if (types.size() > TYPES_MAX
        || prefix.length() + types.stream().mapToLong(String::length).sum() > FILTER_MAX) {
      throw new IllegalArgumentException(
          "a filter has up to " + TYPES_MAX + " types and " + FILTER_MAX + " characters");
    } else if (stream != null && (!prefix.isEmpty() || clusterFrom != null)) {
      throw new IllegalArgumentException("a prefix or a cluster selects among all streams");
    }
    types = Set.copyOf(types);
  }

  /** Forward, and without a filter. */
  public Selection(@Nullable String stream, long from, boolean includesDeleted) {
    this(stream, from, includesDeleted, false, Set.of(), "", null);
  }

  /** All events starting at a position. */
  public static Selection all(long from) {
    return new Selection(null, from, false);
  }

  /** A stream's events starting at a version. */
  public static Selection stream(String name, long from) {
    return new Selection(name, from, false);
  }

  /**
   * For a subscription to the events of all nodes of a cluster. It misses none, but may repeat some
   * after a slot has moved or a primary has failed.
   *
   * @param from a checkpoint of such a subscription; "0" for all events, "$" for new ones
   */
  public static Selection cluster(String from) {
    return all(0).inCluster(from);
  }

  /** The same filter, as for {@link #cluster}. */
  public Selection inCluster(String checkpoint) {
    return new Selection(stream, from, includesDeleted, isBackward, types, prefix, checkpoint);
  }

  /** The same selection, including deleted events. */
  public Selection withDeleted() {
    return new Selection(stream, from, true, isBackward, types, prefix, clusterFrom);
  }

  /** The same selection, from {@code from} down. */
  public Selection backward() {
    return new Selection(stream, from, includesDeleted, true, types, prefix, clusterFrom);
  }

  /** Only events of some types; deletions and truncations pass. */
  public Selection ofTypes(List<String> wanted) {
    return new Selection(
        stream, from, includesDeleted, isBackward, Set.copyOf(wanted), prefix, clusterFrom);
  }

  /** Only streams whose names begin with a text. */
  public Selection withPrefix(String start) {
    return new Selection(stream, from, includesDeleted, isBackward, types, start, clusterFrom);
  }

  public Selection from(long next) {
    return new Selection(stream, next, includesDeleted, isBackward, types, prefix, clusterFrom);
  }

  public boolean isFiltered() {
    return !types.isEmpty() || !prefix.isEmpty();
  }

  /** What is left of this selection after an event or a notice that it has yielded. */
  public Selection after(Event event) {
    if (clusterFrom != null) {
      return event.isCheckpoint() ? inCluster(event.checkpoint()) : this;
    } else if (event.isCheckpoint()) {
      return from(Long.parseLong(event.checkpoint()));
    } else if (stream != null && (event.isDeletion() || event.isTruncation())) {
      return from(event.version());
    }
    return from((stream == null ? event.position() : event.version()) + (isBackward ? -1 : 1));
  }
}
