package io.hydrion.module.event.store;

import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.StoredSnapshot;
import io.hydrion.module.event.StreamVersions;
import io.hydrion.module.event.segment.Digest;
import io.hydrion.module.event.store.EventReader.Page;
import io.hydrion.module.event.store.ReadMemory.Held;
import io.hydrion.module.event.store.ReadMemory.Reader;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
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

  /**
   * Reads events like {@link EventStore#read}. Their memory stays reserved until the result is
   * closed.
   */
  public Held<List<Event>> read(Selection which, int most) throws IOException {
    Held<Page> page = source(new Start(which, 0), false).page(which, most);
    return new Held<>(page.value().events(), page.release());
  }

  /**
   * A page of events without checkpoints.
   *
   * @param next where to continue reading
   * @param isLast whether there was nothing more
   */
  public record Progress(List<Event> events, Selection next, boolean isLast) {}

  /** Reads like {@link #read}, also from a cluster's checkpoint, and says how far it has come. */
  public Held<Progress> advance(Selection which, int most) throws IOException {
    String from = which.clusterFrom();
    if (from != null) {
      return new ClusterFeed(cluster(store), memory, reader, Checkpoint.parse(from))
          .advance(which, most);
    }
    Held<Page> held = source(which.stream()).page(which, most);
    Page page = held.value();
    return new Held<>(
        new Progress(page.events(), which.from(page.next()), page.isLast()), held.release());
  }

  /**
   * Returns a future that completes when there may be new events for a selection, or the store
   * closes. Call this before reading, so that no append is missed, and cancel the future if it is
   * not needed. Its callbacks must not block.
   *
   * @throws AppendException if the store is closed
   */
  public static CompletableFuture<Void> whenAppended(EventStore store, Selection which) {
    byte[] name = Bytes.utf8(Objects.requireNonNullElse(which.stream(), ""));
    Digest stream = which.stream() == null ? null : store.reader.digest(name);
    CompletableFuture<Void> appended = new CompletableFuture<>();
    Subscriptions.Listener listener =
        new Subscriptions.Listener() {
          @Override
          public void wake() {
            appended.complete(null);
          }

          @Override
          public void poll() {
            if (which.clusterFrom() != null || !store.appender.serves(name)) {
              wake();
            }
          }

          @Override
          public void close() {
            wake();
          }
        };
    store.subscriptions.add(listener, stream, which.prefix());
    appended.whenComplete(
        (none, failure) -> store.subscriptions.remove(listener, stream, which.prefix()));
    if (store.subscriptions.isClosed()) {
      throw new AppendException(AppendException.Reason.CLOSED, "the event store is closed", -1);
    }
    return appended;
  }

  /**
   * Passes pages of up to {@code most} events to a visitor, until they end or it returns false. The
   * visitor counts their memory itself. In a cluster, a scan of all streams fails if streams move
   * meanwhile.
   */
  public void scan(Selection which, int most, Predicate<List<Event>> visitor) throws IOException {
    EventFeed.Source source = source(which.stream());
    Selection next = which;
    Page page;
    do {
      try (Held<Page> held = source.page(next, most)) {
        page = held.value();
      }
      next = which.from(page.next());
    } while (visitor.test(page.events()) && !page.isLast());
  }

  /**
   * Lists up to {@code most} event streams whose names have a prefix.
   *
   * @param cursor "0", or the cursor of the previous page
   */
  public Held<StreamNames> names(String cursor, String prefix, int most) throws IOException {
    StreamRouter router = store.router;
    return router == null
        ? memory.read(
            false, reader, limit -> StreamNames.ofStore(store.reader, cursor, prefix, most, limit))
        : memory.read(
            true, reader, limit -> StreamNames.ofCluster(router, cursor, prefix, most, limit));
  }

  /**
   * Loads a snapshot like {@link EventStore#loadSnapshot}. Its memory stays reserved until the
   * result is closed.
   */
  public Held<Optional<StoredSnapshot>> snapshot(String stream) throws IOException {
    StreamRouter router = store.router;
    return router == null || router.serves(Bytes.utf8(stream))
        ? memory.read(
            false, reader, limit -> Optional.ofNullable(store.reader.snapshot(stream, limit)))
        : memory.read(true, reader, limit -> Optional.ofNullable(router.snapshot(stream, limit)));
  }

  /**
   * Publishes pages like {@link EventStore#pages}. A page's memory stays reserved until {@code
   * onNext} returns.
   */
  public Flow.Publisher<List<Event>> pages(Selection which, boolean isLive) {
    return pages(new Start(which, 0), isLive);
  }

  /** Publishes pages of events from a starting point returned by {@link #start}. */
  public Flow.Publisher<List<Event>> pages(Start start, boolean isLive) {
    return subscriber ->
        store.feed(
            start.tellsCaughtUp ? withCaughtUp(source(start, isLive)) : source(start, isLive),
            start.which,
            subscriber,
            EventFeed.pages(subscriber),
            isLive);
  }

  /**
   * The starting point of a subscription.
   *
   * @param deletedBefore the version of the event stream's last deletion if the subscriber should
   *     not be notified of it, or else 0
   * @param tellsCaughtUp whether the subscriber gets {@link Event#CAUGHT_UP}
   */
  public record Start(Selection which, long deletedBefore, boolean tellsCaughtUp) {
    public Start(Selection which, long deletedBefore) {
      this(which, deletedBefore, false);
    }

    public Start tellingCaughtUp(boolean tells) {
      return new Start(which, deletedBefore, tells);
    }
  }

  /**
   * Validates a subscription and resolves its starting point. Blocks.
   *
   * @param isNewOnly whether to skip all existing events, as a cluster subscription from "$" does
   */
  public static Start start(EventStore store, Selection which, boolean isNewOnly)
      throws IOException {
    String stream = which.stream();
    String from = which.clusterFrom();
    requireForward(which);
    if (from != null) {
      StreamRouter router = cluster(store);
      Checkpoint first = from.equals("$") ? ClusterFeed.end(router) : Checkpoint.parse(from);
      return new Start(which.inCluster(first.text()), 0);
    } else if (!isNewOnly) {
      return new Start(which, 0);
    } else if (stream == null) {
      return new Start(which.from(end(store)), 0);
    }
    StreamVersions versions = store.versions(stream);
    return new Start(which.from(versions.next()), versions.deletedBefore());
  }

  private static long end(EventStore store) throws IOException {
    StreamRouter router = store.router;
    return router != null && router.defersToPrimary() ? router.primaryEnd() : store.end();
  }

  /**
   * Refuses to follow events from beyond their end. The reader has seen events that are gone, and
   * would miss those that take their place. Blocks.
   */
  public static void requireReached(EventStore store, Selection which) throws IOException {
    String stream = which.stream();
    if (which.from() > 0 && which.clusterFrom() == null) {
      requireReached(which, stream == null ? end(store) : store.versions(stream).next());
    }
  }

  static void requireReached(Selection which, long end) {
    if (which.from() > end) {
      throw new AppendException(
          AppendException.Reason.WRONG_VERSION,
          (which.stream() == null
                  ? "the log ends before position "
                  : "the stream ends before version ")
              + which.from()
              + ": events may have been lost",
          end);
    }
  }

  private static void requireForward(Selection which) {
    if (which.isBackward()) {
      throw new IllegalArgumentException("a subscription goes forward");
    }
  }

  private static StreamRouter cluster(EventStore store) {
    StreamRouter router = store.router;
    if (router == null) {
      throw new IllegalArgumentException("this is not a cluster; subscribe from a position");
    }
    return router;
  }

  EventFeed.Source source(Start start, boolean isLive) {
    Selection first = start.which;
    String from = first.clusterFrom();
    if (isLive) {
      requireForward(first);
    } else if (from != null) {
      throw new IllegalArgumentException("a cluster's checkpoint is for subscriptions");
    }
    if (from != null) {
      return new ClusterFeed(cluster(store), memory, reader, Checkpoint.parse(from));
    }
    EventFeed.Source events = isLive ? liveSource(start) : source(first.stream());
    return first.isFiltered()
        ? (which, most) -> withCheckpoint(events.page(which, most), which, most)
        : events;
  }

  /** Appends a notice to the first page that reaches the end. */
  private static EventFeed.Source withCaughtUp(EventFeed.Source events) {
    AtomicBoolean isTold = new AtomicBoolean();
    return (which, most) -> {
      Held<Page> held = events.page(which, most);
      return held.value().isLast() && events.hasReachedAllNodes() && !isTold.getAndSet(true)
          ? with(held, Event.CAUGHT_UP)
          : held;
    };
  }

  /** Appends a checkpoint to a page if the scan went past the page's last event. */
  private static Held<Page> withCheckpoint(Held<Page> held, Selection which, int most) {
    Page page = held.value();
    long told = (page.events().isEmpty() ? which : which.after(page.events().getLast())).from();
    if (page.next() == told || page.next() < 0 || page.events().size() >= most) {
      return held;
    }
    return with(held, Event.ofCheckpoint(Long.toString(page.next())));
  }

  private static Held<Page> with(Held<Page> held, Event notice) {
    Page page = held.value();
    List<Event> events = new ArrayList<>(page.events());
    events.add(notice);
    return new Held<>(new Page(events, page.next(), page.isLast()), held.release());
  }

  /**
   * Returns the event source for a live subscription. Positions are local to one store, so a
   * subscription by position reads only this store or, in a replication group, the current
   * primary's.
   */
  private EventFeed.Source liveSource(Start start) {
    String stream = start.which.stream();
    StreamRouter router = store.router;
    if (stream != null) {
      return new StreamDeletions(store, stream, source(stream), start.deletedBefore);
    }
    AtomicBoolean hasBegun = new AtomicBoolean();
    return (which, most) -> {
      if (!hasBegun.getAndSet(true)) {
        requireReached(store, which);
      }
      return router != null && router.defersToPrimary()
          ? memory.read(true, reader, limit -> router.primaryPage(which, most, limit))
          : memory.read(
              false,
              reader,
              limit -> store.reader.pageWithDeletions(which, most, limit, record -> true));
    };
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
