package io.hydrion.event.store;

import io.hydrion.event.Event;
import io.hydrion.event.Selection;
import io.hydrion.event.StoredSnapshot;
import io.hydrion.event.store.EventReader.Page;
import io.hydrion.event.store.ReadMemory.Held;
import io.hydrion.event.store.ReadMemory.Reader;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Flow;
import org.jspecify.annotations.Nullable;

/**
 * Reads from a store or its peers for one client, within a {@link ReadMemory}. The caller counts a
 * result as the client's memory before it closes it. Thread-safe.
 */
public final class StoreReads {
  private final EventStore store;
  private final ReadMemory memory;
  private final Reader reader;

  public StoreReads(EventStore store, ReadMemory memory, Reader reader) {
    this.store = store;
    this.memory = memory;
    this.reader = reader;
  }

  /** See {@link EventStore#read}. */
  public Held<List<Event>> read(Selection which, int most) throws IOException {
    Held<Page> page = source(which, false).page(which, most);
    return new Held<>(page.value().events(), page.release());
  }

  /** See {@link EventStore#loadSnapshot}. */
  public Held<Optional<StoredSnapshot>> snapshot(String stream) throws IOException {
    StreamRouter router = store.router;
    return router == null || router.serves(Bytes.utf8(stream))
        ? memory.read(
            false, reader, limit -> Optional.ofNullable(store.reader.snapshot(stream, limit)))
        : memory.read(true, reader, limit -> Optional.ofNullable(router.snapshot(stream, limit)));
  }

  /** See {@link EventStore#pages}. A page is reserved until {@code onNext} returns. */
  public Flow.Publisher<List<Event>> pages(Selection which, boolean isLive) {
    return subscriber ->
        store.feed(source(which, isLive), which, subscriber, EventFeed.pages(subscriber), isLive);
  }

  /**
   * Checks a subscription, and fixes where it begins; blocks.
   *
   * @param isNewOnly whether it begins after the events so far, as one to a cluster does from "$"
   */
  public static Selection start(EventStore store, Selection which, boolean isNewOnly)
      throws IOException {
    String stream = which.stream();
    String from = which.clusterFrom();
    requireForward(which);
    if (from != null) {
      StreamRouter router = cluster(store);
      return which.inCluster(
          (from.equals("$") ? ClusterFeed.end(router) : Checkpoint.parse(from)).text());
    }
    return isNewOnly
        ? which.from(stream == null ? store.end() : store.versions(stream).next())
        : which;
  }

  private static void requireForward(Selection which) {
    if (which.isBackward()) {
      throw new IllegalArgumentException("a subscription goes forward");
    }
  }

  private static StreamRouter cluster(EventStore store) {
    StreamRouter router = store.router;
    if (router == null) {
      throw new IllegalArgumentException("this is no cluster; subscribe from a position");
    }
    return router;
  }

  EventFeed.Source source(Selection first, boolean isLive) {
    String from = first.clusterFrom();
    if (isLive) {
      requireForward(first);
    } else if (from != null) {
      throw new IllegalArgumentException("a cluster's checkpoint is for subscriptions");
    }
    if (from != null) {
      return new ClusterFeed(cluster(store), memory, reader, Checkpoint.parse(from));
    }
    EventFeed.Source events = isLive ? liveSource(first.stream()) : source(first.stream());
    return first.isFiltered()
        ? (which, most) -> withCheckpoint(events.page(which, most), which, most)
        : events;
  }

  /** Ends a page with a checkpoint if it has gone on beyond its last event. */
  private static Held<Page> withCheckpoint(Held<Page> held, Selection which, int most) {
    Page page = held.value();
    long told = (page.events().isEmpty() ? which : which.after(page.events().getLast())).from();
    if (page.next() == told || page.next() < 0 || page.events().size() >= most) {
      return held;
    }
    List<Event> events = new ArrayList<>(page.events());
    events.add(Event.ofCheckpoint(Long.toString(page.next())));
    return new Held<>(new Page(events, page.next(), page.isLast()), held.release());
  }

  /** Positions belong to one store, so a subscription from a position stays with this one. */
  private EventFeed.Source liveSource(@Nullable String stream) {
    return stream == null
        ? (which, most) ->
            memory.read(
                false,
                reader,
                limit -> store.reader.pageWithDeletions(which, most, limit, record -> true))
        : new StreamDeletions(store, stream, source(stream));
  }

  private EventFeed.Source source(@Nullable String stream) {
    StreamRouter router = store.router;
    if (router == null) {
      return this::localPage;
    }
    if (stream == null) {
      long layout = router.layout();
      return (which, most) -> memory.read(true, reader, router.merge(which, most, layout));
    }
    byte[] name = Bytes.utf8(stream);
    return (which, most) ->
        router.serves(name)
            ? localPage(which, most)
            : memory.read(true, reader, limit -> router.page(name, which, most, limit));
  }

  private Held<Page> localPage(Selection which, int most) throws IOException {
    return memory.read(
        false, reader, limit -> store.reader.page(which, most, limit, record -> true));
  }
}
