package io.hydrion.module.event.service;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.store.EventStore;
import io.hydrion.module.event.store.ReadMemory;
import io.hydrion.module.event.store.StoreReads;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.Flow;
import org.jspecify.annotations.Nullable;

/**
 * A client's live subscription, which can move to another event store without the client noticing.
 * Thread-safe.
 */
final class ResumableSubscription implements Flow.Subscription {
  private final EventService events;
  private final ReadMemory.Reader reader;
  private final Selection selection;
  private final Flow.Subscriber<List<Event>> subscriber;

  /** The link to the current store; null while the subscription is suspended, and after its end. */
  @GuardedBy("this")
  private @Nullable Link link;

  /** The number of pages that the subscriber has requested and not yet received. */
  @GuardedBy("this")
  private long demand;

  @GuardedBy("this")
  private boolean isCancelled;

  /** Whether the subscriber still waits to be told that it has caught up. */
  private volatile boolean awaitsCaughtUp;

  ResumableSubscription(
      EventService events,
      ReadMemory.Reader reader,
      Selection selection,
      Flow.Subscriber<List<Event>> subscriber) {
    this.events = events;
    this.reader = reader;
    this.selection = selection;
    this.subscriber = subscriber;
  }

  /** Starts reading from a store, unless the subscription has ended or is already reading. */
  synchronized void attach(EventStore store, StoreReads.Start start) {
    if (!isCancelled && link == null) {
      link = new Link();
      awaitsCaughtUp = start.tellsCaughtUp();
      new StoreReads(store, events.readMemory(), reader).pages(start, true).subscribe(link);
    }
  }

  synchronized void suspend() {
    if (link != null && link.feed != null) {
      link.feed.cancel();
    }
    link = null;
  }

  /** Continues with the events that are appended from now on. Blocks. */
  void resume() {
    try {
      EventStore store = events.store();
      Selection next = selection.clusterFrom() == null ? selection : selection.inCluster("$");
      attach(store, StoreReads.start(store, next, true).tellingCaughtUp(awaitsCaughtUp));
    } catch (IOException | AppendException e) {
      cancel();
      subscriber.onError(e);
    }
  }

  @Override
  public synchronized void request(long pages) {
    demand += pages;
    if (link != null && link.feed != null) {
      link.feed.request(pages);
    }
  }

  @Override
  public synchronized void cancel() {
    isCancelled = true;
    suspend();
    events.live.remove(this);
  }

  /** Counts a signal against the demand. Returns false if it comes from a former store. */
  private synchronized boolean accepts(Link from) {
    if (from == link) {
      demand--;
    }
    return from == link;
  }

  /** Passes on the signals of one store. It calls the subscriber without holding a lock. */
  private final class Link implements Flow.Subscriber<List<Event>> {
    private Flow.@Nullable Subscription feed;

    @Override
    public void onSubscribe(Flow.Subscription made) {
      synchronized (ResumableSubscription.this) {
        feed = made;
        if (demand > 0) {
          made.request(demand);
        }
      }
    }

    @Override
    public void onNext(List<Event> page) {
      if (accepts(this)) {
        if (page.getLast().isCaughtUp()) {
          awaitsCaughtUp = false;
        }
        subscriber.onNext(page);
      }
    }

    @Override
    public void onError(Throwable failure) {
      if (accepts(this)) {
        cancel();
        subscriber.onError(failure);
      }
    }

    @Override
    public void onComplete() {
      if (accepts(this)) {
        cancel();
        subscriber.onComplete();
      }
    }
  }
}
