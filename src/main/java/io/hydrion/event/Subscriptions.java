package io.hydrion.event;

import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** The feeds to notify of new events. Thread-safe. */
final class Subscriptions {
  private final Set<Feed> ofAll = ConcurrentHashMap.newKeySet();
  private final Map<Digest, Set<Feed>> ofStreams = new ConcurrentHashMap<>();

  /**
   * @param stream null: all events
   */
  void add(Feed feed, @Nullable Digest stream) {
    if (stream == null) {
      ofAll.add(feed);
    } else {
      ofStreams.compute(
          stream,
          (key, feeds) -> {
            Set<Feed> changed = feeds == null ? ConcurrentHashMap.newKeySet() : feeds;
            changed.add(feed);
            return changed;
          });
    }
  }

  void remove(Feed feed, @Nullable Digest stream) {
    if (stream == null) {
      ofAll.remove(feed);
    } else {
      ofStreams.computeIfPresent(
          stream, (key, feeds) -> feeds.remove(feed) && feeds.isEmpty() ? null : feeds);
    }
  }

  /** Wakes the feeds that the new events may affect. */
  void appended(List<Request> batch) {
    ofAll.forEach(Feed::wake);
    if (!ofStreams.isEmpty()) {
      Set<Digest> streams = new HashSet<>();
      for (Request request : batch) {
        Set<Feed> feeds = streams.add(request.stream) ? ofStreams.get(request.stream) : null;
        if (feeds != null) {
          feeds.forEach(Feed::wake);
        }
      }
    }
  }

  /** Wakes the subscribers of single streams. */
  void wakeStreams() {
    ofStreams.values().forEach(feeds -> feeds.forEach(Feed::wake));
  }

  void close() {
    ofAll.forEach(Feed::close);
    ofStreams.values().forEach(feeds -> feeds.forEach(Feed::close));
  }
}
