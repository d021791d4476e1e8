package io.hydrion.module.event.store;

import io.hydrion.module.event.segment.Digest;
import io.hydrion.module.event.segment.EventRecord;
import java.nio.charset.StandardCharsets;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The readers to notify of new events. Thread-safe. */
final class Subscriptions {
  /**
   * The readers of a prefix are woken after this many other appends, so that they never have far to
   * scan.
   */
  private static final int SKIPPED_MAX = 4096;

  /** A reader that waits for events. Its methods must not block. */
  interface Listener {
    /** Signals that there may be new events. */
    void wake();

    /** Signals that it is time to look for events on other nodes. */
    default void poll() {
      wake();
    }

    /** Signals that the event store has been closed. */
    void close();
  }

  /** The readers of all events, by the prefix of names that they want, which may be empty. */
  private final Map<String, Set<Listener>> ofPrefixes = new ConcurrentHashMap<>();

  private final Map<Digest, Set<Listener>> ofStreams = new ConcurrentHashMap<>();
  private final AtomicInteger skipped = new AtomicInteger();
  private volatile boolean isClosed;

  /**
   * Registers a reader to be notified of new events.
   *
   * @param stream the event stream to watch, or null for all whose names have the prefix
   */
  void add(Listener listener, @Nullable Digest stream, String prefix) {
    if (stream == null) {
      add(ofPrefixes, prefix, listener);
    } else {
      add(ofStreams, stream, listener);
    }
  }

  private static <K> void add(Map<K, Set<Listener>> map, K key, Listener listener) {
    map.compute(
        key,
        (same, listeners) -> {
          Set<Listener> changed = listeners == null ? ConcurrentHashMap.newKeySet() : listeners;
          changed.add(listener);
          return changed;
        });
  }

  void remove(Listener listener, @Nullable Digest stream, String prefix) {
    if (stream == null) {
      remove(ofPrefixes, prefix, listener);
    } else {
      remove(ofStreams, stream, listener);
    }
  }

  private static <K> void remove(Map<K, Set<Listener>> map, K key, Listener listener) {
    map.computeIfPresent(
        key,
        (same, listeners) -> listeners.remove(listener) && listeners.isEmpty() ? null : listeners);
  }

  /** Wakes the readers that the new events may affect. */
  void appended(List<AppendRequest> batch) {
    if (!ofPrefixes.isEmpty()
        && batch.stream().anyMatch(each -> each.kind != EventRecord.Kind.GROUP)) {
      wakePrefixes(batch);
    }
    if (!ofStreams.isEmpty()) {
      Set<Digest> streams = new HashSet<>();
      for (AppendRequest request : batch) {
        if (streams.add(request.stream)) {
          ofStreams.getOrDefault(request.stream, Set.of()).forEach(Listener::wake);
        }
      }
    }
  }

  private void wakePrefixes(List<AppendRequest> batch) {
    boolean wakesAll =
        skipped.updateAndGet(count -> count > SKIPPED_MAX ? 0 : count + batch.size()) == 0;
    TreeSet<String> names = new TreeSet<>();
    ofPrefixes.forEach(
        (prefix, listeners) -> {
          if (!prefix.isEmpty() && names.isEmpty()) {
            batch.forEach(each -> names.add(new String(each.streamName, StandardCharsets.UTF_8)));
          }
          if (wakesAll
              || Objects.requireNonNullElse(names.ceiling(prefix), "").startsWith(prefix)) {
            listeners.forEach(Listener::wake);
          }
        });
  }

  void poll() {
    forEach(Listener::poll);
  }

  void close() {
    isClosed = true;
    forEach(Listener::close);
  }

  boolean isClosed() {
    return isClosed;
  }

  private void forEach(Consumer<Listener> action) {
    ofPrefixes.values().forEach(listeners -> listeners.forEach(action));
    ofStreams.values().forEach(listeners -> listeners.forEach(action));
  }
}
