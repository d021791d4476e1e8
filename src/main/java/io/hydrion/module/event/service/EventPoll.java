package io.hydrion.module.event.service;

import io.hydrion.module.event.Event;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.store.EventStore;
import io.hydrion.module.event.store.ReadMemory.Held;
import io.hydrion.module.event.store.ReadMemory.Reader;
import io.hydrion.module.event.store.StoreReads;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/**
 * A client's read of one page of events, which can wait until there are any (BLOCK). It holds no
 * events while it waits. Thread-safe.
 */
public final class EventPoll implements AutoCloseable {
  /*
   * Redis's client libraries cannot receive new kinds of pushed messages, but all of them can
   * repeat a command. The read is not retried on the writer's thread, as for keys, because it may
   * wait for the disk.
   */

  /**
   * What a client asks for.
   *
   * @param isNewOnly whether to start after the existing events
   * @param waits whether to wait if there are no events
   * @param withCheckpoint whether every page ends with a checkpoint
   */
  public record Options(
      Selection which, boolean isNewOnly, int count, boolean waits, boolean withCheckpoint) {}

  private final EventService events;
  private final Reader reader;
  private final Options options;
  private final CompletableFuture<Held<List<Event>>> page = new CompletableFuture<>();

  /** Where to read next. No event before it is due to the client. */
  private volatile Selection next;

  /** Completes when it is worth reading again. */
  private volatile CompletableFuture<Void> appended = CompletableFuture.completedFuture(null);

  private EventPoll(EventService events, Reader reader, Options options) {
    this.events = events;
    this.reader = reader;
    this.options = options;
    next = options.which;
    boolean follows = options.waits || options.isNewOnly;
    if (next.isBackward() && (follows || next.clusterFrom() != null)) {
      throw new IllegalArgumentException("a read that follows new events cannot go backward");
    } else if (follows
        && next.stream() == null
        && next.clusterFrom() == null
        && events.hasPositionsPerShard()) {
      throw new IllegalArgumentException(
          "each shard has its own positions; follow all events with the CLUSTER option");
    }
  }

  /**
   * Reads once, which blocks. If the client has to wait, other threads continue.
   *
   * @throws IllegalArgumentException if new events cannot be followed with these options
   */
  public static EventPoll start(
      EventService events, EventStore store, Reader reader, Options options) throws IOException {
    EventPoll poll = new EventPoll(events, reader, options);
    if (options.isNewOnly) {
      poll.next = StoreReads.start(store, options.which, true).which();
    }
    try {
      if (options.waits) {
        StoreReads.requireReached(store, poll.next);
      }
      poll.read(store);
      return poll;
    } catch (IOException | RuntimeException e) {
      poll.close();
      throw e;
    }
  }

  private void read(EventStore store) throws IOException {
    CompletableFuture<Void> more = options.waits ? StoreReads.whenAppended(store, next) : appended;
    appended = more;
    if (page.isDone()) { // close() may have missed the new future
      more.cancel(false);
      return;
    }
    Held<StoreReads.Progress> held =
        new StoreReads(store, events.readMemory(), reader).advance(next, options.count);
    StoreReads.Progress found = held.value();
    if (options.waits && found.events().isEmpty()) {
      held.close();
      next = found.next();
      more.thenRun(this::readAgain);
      if (!found.isLast()) {
        more.complete(null);
      }
    } else if (!page.complete(
        new Held<>(withCheckpoint(found.events(), found.next()), held.release()))) {
      held.close();
    }
  }

  private void readAgain() {
    events
        .call(
            store -> {
              if (next.stream() != null) { // a purge may have made it begin again
                StoreReads.requireReached(store, next);
              }
              read(store);
              return true;
            })
        .exceptionally(page::completeExceptionally);
  }

  /**
   * Adds a checkpoint if the client has asked for one, or cannot tell from the events where to
   * continue.
   */
  private List<Event> withCheckpoint(List<Event> found, Selection end) {
    Selection told = found.isEmpty() ? options.which : end.after(found.getLast());
    boolean hasSkipped =
        end.isFiltered()
            && end.from() != told.from()
            && end.from() >= 0
            && found.size() < options.count;
    // The version of a truncation notice is that of the next event, which is yet to be read.
    boolean endsWithNotice =
        end.stream() != null && !found.isEmpty() && found.getLast().isTruncation();
    return options.withCheckpoint || end.clusterFrom() != null || hasSkipped || endsWithNotice
        ? Stream.concat(found.stream(), Stream.of(end.checkpoint())).toList()
        : found;
  }

  /** Completes with the page, whose memory is reserved until this poll is closed. */
  public CompletableFuture<List<Event>> page() {
    return page.thenApply(Held::value);
  }

  /** Returns the page for a client that stops waiting: nothing, or only a checkpoint. */
  public List<Event> emptyPage() {
    return withCheckpoint(List.of(), next);
  }

  /** Returns the version, position or checkpoint at which the poll waits. */
  public String position() {
    return next.checkpoint().checkpoint();
  }

  /** Stops waiting, and releases the page. Call it once. */
  @Override
  public void close() {
    page.complete(new Held<>(List.of(), () -> {}));
    appended.cancel(false);
    page.thenAccept(Held::close);
  }
}
