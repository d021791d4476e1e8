package io.hydrion.module.event;

import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Specifies which events to read. A filtered read scans a bounded number of events; if the last
 * ones scanned did not match, it ends with a {@link Event#checkpoint checkpoint}.
 *
 * @param stream the event stream, or null for all
 * @param from the first version to read or, for all streams, the first global position
 * @param includesDeleted whether to include events of deleted streams that have not been scavenged;
 *     when reading all events, deletions are included too
 * @param isBackward whether to read backward from {@code from}; not allowed for subscriptions
 * @param types the event types to include; empty for all
 * @param prefix when reading all events, the required prefix of stream names
 * @param clusterFrom the checkpoint of a {@link #cluster} subscription, or null
 */
public record Selection(
    @Nullable String stream,
    long from,
    boolean includesDeleted,
    boolean isBackward,
    Set<String> types,
    String prefix,
    @Nullable String clusterFrom) {
  /** The start position for reading backward from the newest event. */
  public static final long END = Long.MAX_VALUE;

  /** The maximum number of event types in a filter. */
  public static final int TYPES_MAX = 100;

  /** The maximum total length of a filter's event types and stream name prefix, in characters. */
  public static final int FILTER_MAX = 8192;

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

  /** Creates a selection that reads forward, without a filter. */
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
   * Selects the events of all cluster nodes, for a subscription. The subscription misses no event,
   * but may repeat some after a slot has moved or a primary has failed.
   *
   * @param from a checkpoint of such a subscription; "0" for all events, "$" for new ones
   */
  public static Selection cluster(String from) {
    return all(0).inCluster(from);
  }

  /**
   * Returns this selection as a {@link #cluster} subscription that starts at the given checkpoint.
   */
  public Selection inCluster(String checkpoint) {
    return new Selection(stream, from, includesDeleted, isBackward, types, prefix, checkpoint);
  }

  /** The same selection, including deleted events. */
  public Selection withDeleted() {
    return new Selection(stream, from, true, isBackward, types, prefix, clusterFrom);
  }

  /** Returns a copy of this selection that reads backward, starting at {@code from}. */
  public Selection backward() {
    return new Selection(stream, from, includesDeleted, true, types, prefix, clusterFrom);
  }

  /**
   * Restricts this selection to events of the given types. Deletion and truncation notices are not
   * filtered out.
   */
  public Selection ofTypes(List<String> wanted) {
    return new Selection(
        stream, from, includesDeleted, isBackward, Set.copyOf(wanted), prefix, clusterFrom);
  }

  /** Restricts this selection to event streams whose names have the given prefix. */
  public Selection withPrefix(String start) {
    return new Selection(stream, from, includesDeleted, isBackward, types, start, clusterFrom);
  }

  public Selection from(long next) {
    return new Selection(stream, next, includesDeleted, isBackward, types, prefix, clusterFrom);
  }

  public boolean isFiltered() {
    return !types.isEmpty() || !prefix.isEmpty();
  }

  /** Returns the checkpoint from which a reader gets this selection. */
  public Event checkpoint() {
    return Event.ofCheckpoint(clusterFrom != null ? clusterFrom : Long.toString(from));
  }

  /** Returns the selection that resumes after the given event or notice. */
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
