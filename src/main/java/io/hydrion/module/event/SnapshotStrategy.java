package io.hydrion.module.event;

import java.time.Duration;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Says when an application should save a snapshot of a stream. */
@FunctionalInterface
public interface SnapshotStrategy {
  /**
   * Whether to save one now.
   *
   * @param event the stream's newest event
   * @param last the stream's newest snapshot; null without one
   */
  boolean isDue(Event event, @Nullable StoredSnapshot last);

  /** Due once the given number of events has been appended since the last snapshot. */
  static SnapshotStrategy everyEvents(long count) {
    if (count < 1) {
      throw new IllegalArgumentException("count: " + count);
    }
    return (event, last) -> event.version() - (last == null ? -1 : last.version()) >= count;
  }

  /** After each event of one of these types. */
  static SnapshotStrategy onTypes(String... types) {
    Set<String> wanted = Set.of(types);
    return (event, last) -> wanted.contains(event.type());
  }

  /** Due when the newest event was appended the given time after the last snapshot was saved. */
  static SnapshotStrategy every(Duration time) {
    long millis = time.toMillis();
    return (event, last) -> last == null || event.timeMillis() - last.timeMillis() >= millis;
  }

  static SnapshotStrategy never() {
    return (event, last) -> false;
  }

  /** Due when any of the given strategies is due. */
  static SnapshotStrategy anyOf(SnapshotStrategy... strategies) {
    SnapshotStrategy[] all = strategies.clone();
    return (event, last) -> {
      for (SnapshotStrategy strategy : all) {
        if (strategy.isDue(event, last)) {
          return true;
        }
      }
      return false;
    };
  }
}
