package io.hydrion.module.event.store;

import io.hydrion.module.event.segment.Digest;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** The feeds to notify of new events. Thread-safe. */
final class Subscriptions {
  private final Set<EventFeed> ofAll = ConcurrentHashMap.newKeySet();
  private final Map<Digest, Set<EventFeed>> ofStreams = new ConcurrentHashMap<>();

  /**
   * Registers a feed to be notified of new events.
   *
   * @param stream the event stream to watch, or null for all events
   */
  void add(EventFeed feed, @Nullable Digest stream) {
    if (stream == null) {
      ofAll.add(feed);
    } else {
      ofStreams.compute(
          stream,
          (key, feeds) -> {
            Set<EventFeed> changed = feeds == null ? ConcurrentHashMap.newKeySet() : feeds;
            changed.add(feed);
            return changed;
          });
    }
  }

  void remove(EventFeed feed, @Nullable Digest stream) {
    if (stream == null) {
      ofAll.remove(feed);
    } else {
      ofStreams.computeIfPresent(
          stream, (key, feeds) -> feeds.remove(feed) && feeds.isEmpty() ? null : feeds);
    }
  }

  /** Wakes the feeds that the new events may affect. */
  void appended(List<AppendRequest> batch) {
    ofAll.forEach(EventFeed::wake);
    if (!ofStreams.isEmpty()) {
      Set<Digest> streams = new HashSet<>();
      for (AppendRequest request : batch) {
        Set<EventFeed> feeds = streams.add(request.stream) ? ofStreams.get(request.stream) : null;
        if (feeds != null) {
          feeds.forEach(EventFeed::wake);
        }
      }
    }
  }

  void wakeAll() {
    ofAll.forEach(EventFeed::wake);
    ofStreams.values().forEach(feeds -> feeds.forEach(EventFeed::wake));
  }

  void close() {
    ofAll.forEach(EventFeed::close);
    ofStreams.values().forEach(feeds -> feeds.forEach(EventFeed::close));
  }
}
