package io.hydrion.module.event.group;

import io.hydrion.module.event.Selection;
import org.jspecify.annotations.Nullable;

/**
 * The definition of a consumer group.
 *
 * @param stream the one event stream that it reads, or null
 * @param prefix without a stream, the start of the names of its event streams; empty for all
 * @param timeoutMillis how long a consumer has to acknowledge an event
 * @param maxDeliveries after how many failed deliveries an event is parked; 0 for never
 */
public record GroupSettings(
    String name, @Nullable String stream, String prefix, long timeoutMillis, long maxDeliveries) {
  /** The longest timeout or delay: 30 days. */
  public static final long MILLIS_MAX = 30L * 24 * 3600 * 1000;

  /** In a change of settings, keeps the current value. */
  public static final long UNCHANGED = -1;

  GroupSettings with(long newTimeoutMillis, long newMaxDeliveries) {
    return new GroupSettings(
        name,
        stream,
        prefix,
        newTimeoutMillis == UNCHANGED ? timeoutMillis : newTimeoutMillis,
        newMaxDeliveries == UNCHANGED ? maxDeliveries : newMaxDeliveries);
  }

  /** Returns the lease of a consumer whose time begins at the given instant. */
  PendingEvent.Lease lease(String consumer, long sinceMillis) {
    return new PendingEvent.Lease(consumer, sinceMillis, sinceMillis + timeoutMillis, true);
  }

  /** The events that the group reads. */
  public Selection selection() {
    return stream == null ? Selection.all(0).withPrefix(prefix) : Selection.stream(stream, 0);
  }
}
