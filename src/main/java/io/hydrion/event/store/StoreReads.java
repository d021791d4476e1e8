package io.hydrion.event.store;

import io.hydrion.event.Event;
import io.hydrion.event.Selection;
import io.hydrion.event.StoredSnapshot;
import io.hydrion.event.store.EventReader.Page;
import io.hydrion.event.store.ReadMemory.Held;
import io.hydrion.event.store.ReadMemory.Reader;
import io.hydrion.util.Bytes;
import java.io.IOException;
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

  /** Positions belong to one store, so a subscription to all events stays with this one. */
  EventFeed.Source source(Selection first, boolean isLive) {
    String stream = first.stream();
    if (!isLive) {
      return source(stream);
    }
    return stream == null
        ? (which, most) ->
            memory.read(false, reader, limit -> store.reader.pageWithDeletions(which, most, limit))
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
