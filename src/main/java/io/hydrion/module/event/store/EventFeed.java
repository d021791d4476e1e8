package io.hydrion.module.event.store;

import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.segment.Digest;
import io.hydrion.module.event.store.ReadMemory.Held;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Delivers events to a subscriber on demand. Thread-safe.
 *
 * <p>New events are not queued: a feed tracks its position and reads from there, whether the next
 * event is old or has just been appended, and is woken when more arrive. A slow subscriber
 * therefore costs no memory, and there is no switch from catch-up to live delivery at which an
 * event could be missed or duplicated.
 */
final class EventFeed implements Flow.Subscription, Subscriptions.Listener {
  private static final int PAGE = 256;

  /** How a subscriber takes events: one by one, or a page at a time. */
  interface Taker {
    /** How many events to read for the outstanding demand. */
    int most(long wanted);

    /** Delivers events while {@code isWanted} holds; returns how much demand was met. */
    int take(List<Event> events, BooleanSupplier isWanted);
  }

  /** Supplies pages of events to a feed. */
  interface Source {
    Held<EventReader.Page> page(Selection which, int most) throws IOException;

    /**
     * False as long as some node has never been read to its end, for example because it is down.
     */
    default boolean hasReachedAllNodes() {
      return true;
    }
  }

  private final Source reader;
  private final Flow.Subscriber<?> subscriber;
  private final Taker taker;
  private final boolean isLive;
  private final Executor executor;
  private final Subscriptions subscriptions;
  private final @Nullable Digest stream;
  private final AtomicLong wanted = new AtomicLong();

  /**
   * The number of signals, such as for new events, that this feed has not handled yet. While it is
   * nonzero, a single thread is delivering events.
   */
  private final AtomicInteger calls = new AtomicInteger(1);

  private volatile boolean isOver;
  private volatile boolean isClosed;
  private volatile boolean hasInvalidDemand;

  /** The next events to read; used only by the delivering thread. */
  private Selection next;

  /**
   * @param stream the event stream to read; null for all events
   * @param isLive whether to continue with new events
   */
  EventFeed(
      Source reader,
      Subscriptions subscriptions,
      @Nullable Digest stream,
      Selection from,
      Flow.Subscriber<?> subscriber,
      Taker taker,
      boolean isLive,
      Executor executor) {
    this.reader = reader;
    next = from;
    this.subscriber = subscriber;
    this.taker = taker;
    this.isLive = isLive;
    this.executor = executor;
    this.subscriptions = subscriptions;
    this.stream = stream;
  }

  /** Adapts a subscriber whose demand is counted in single events. */
  static Taker events(Flow.Subscriber<? super Event> subscriber) {
    return new Taker() {
      @Override
      public int most(long wanted) {
        return (int) Math.min(wanted, PAGE);
      }

      @Override
      public int take(List<Event> events, BooleanSupplier isWanted) {
        for (Event event : events) {
          if (!isWanted.getAsBoolean()) {
            break;
          }
          subscriber.onNext(event);
        }
        return events.size();
      }
    };
  }

  /** Adapts a subscriber whose demand is counted in pages of events. */
  static Taker pages(Flow.Subscriber<? super List<Event>> subscriber) {
    return new Taker() {
      @Override
      public int most(long wanted) {
        return PAGE;
      }

      @Override
      public int take(List<Event> events, BooleanSupplier isWanted) {
        if (events.isEmpty()) {
          return 0;
        }
        subscriber.onNext(events);
        return 1;
      }
    };
  }

  /** Passes the subscription to the subscriber and starts delivery. */
  void start() {
    subscriptions.add(this, stream, "");
    if (subscriptions.isClosed()) {
      close();
    }
    subscriber.onSubscribe(this);
    if (calls.decrementAndGet() > 0) {
      executor.execute(this::run);
    }
  }

  @Override
  public void request(long n) {
    if (n <= 0) {
      hasInvalidDemand = true;
    } else {
      wanted.accumulateAndGet(n, (a, b) -> a + b < 0 ? Long.MAX_VALUE : a + b);
    }
    call();
  }

  @Override
  public void cancel() {
    end();
  }

  @Override
  public void wake() {
    if (wanted.get() > 0) {
      call();
    }
  }

  @Override
  public void close() {
    isClosed = true;
    call();
  }

  private void call() {
    if (!isOver && calls.getAndIncrement() == 0) {
      executor.execute(this::run);
    }
  }

  private void run() {
    int seen = calls.get();
    while (seen != 0) {
      try {
        deliver();
      } catch (IOException | RuntimeException e) {
        if (!isOver) {
          end();
          subscriber.onError(e);
        }
      }
      seen = calls.addAndGet(-seen);
    }
  }

  private void deliver() throws IOException {
    while (!isOver) {
      if (hasInvalidDemand) {
        throw new IllegalArgumentException("a subscriber must request more than 0 events");
      }
      if (isClosed) {
        if (!isLive) {
          // Completing would make the events so far look like all of them.
          throw new AppendException(AppendException.Reason.CLOSED, "the event store is closed", -1);
        }
        end();
        subscriber.onComplete();
        return;
      }
      long most = wanted.get();
      if (most == 0) {
        return;
      }
      if (deliverPage(most)) {
        if (!isLive) {
          end();
          subscriber.onComplete();
        }
        return;
      }
    }
  }

  /** Reads and delivers one page of events, and returns whether it was the last. */
  private boolean deliverPage(long most) throws IOException {
    try (Held<EventReader.Page> held = reader.page(next, taker.most(most))) {
      EventReader.Page page = held.value();
      next = next.from(page.next());
      wanted.addAndGet(-taker.take(page.events(), () -> !isOver));
      return page.isLast();
    }
  }

  private void end() {
    isOver = true;
    subscriptions.remove(this, stream, "");
  }
}
