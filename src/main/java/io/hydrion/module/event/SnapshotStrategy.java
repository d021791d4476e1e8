package io.hydrion.module.event;

import java.time.Duration;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Says when an application should save a snapshot of an event stream. */
@FunctionalInterface
public interface SnapshotStrategy {
  /**
   * Whether to save a snapshot now.
   *
   * @param event the stream's newest event
   * @param last the stream's newest snapshot; null without one
   */
  boolean isDue(Event event, @Nullable StoredSnapshot last);

  /**
   * Returns a strategy that saves a snapshot once {@code count} events have been appended since the
   * last one.
   */
  static SnapshotStrategy everyEvents(long count) {
    if (count < 1) {
      throw new IllegalArgumentException("count: " + count);
    }
    return (event, last) -> event.version() - (last == null ? -1 : last.version()) >= count;
  }

  /** Returns a strategy that saves a snapshot after each event of one of the given types. */
  static SnapshotStrategy onTypes(String... types) {
    Set<String> wanted = Set.of(types);
    return (event, last) -> wanted.contains(event.type());
  }

  /**
   * Returns a strategy that saves a snapshot when an event is appended at least {@code time} after
   * the last snapshot.
   */
  static SnapshotStrategy every(Duration time) {
    long millis = time.toMillis();
    return (event, last) -> last == null || event.timeMillis() - last.timeMillis() >= millis;
  }

  static SnapshotStrategy never() {
    return (event, last) -> false;
  }

  /** Returns a strategy that saves a snapshot whenever any of the given strategies would. */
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
