package io.hydrion.module.event.http;

import io.hydrion.module.event.Event;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.service.EventService;
import io.hydrion.module.event.store.EventStore;
import io.hydrion.module.event.store.ReadMemory.Held;
import io.hydrion.module.event.store.ReadMemory.Reader;
import io.hydrion.module.event.store.StoreReads;
import io.hydrion.server.http.Exchange;
import io.hydrion.server.http.OutputBuffer;
import io.hydrion.util.ThreadConfinement;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import io.vertx.ext.web.handler.HttpException;
import java.util.List;
import java.util.concurrent.Flow;
import org.jspecify.annotations.Nullable;

/**
 * Sends events to a client, a page at a time: the next is read once the previous one has been sent,
 * so a client that reads slowly costs a page at most, which counts as its memory. The user's
 * permissions are checked again for each page. Belongs to an event loop.
 */
abstract class EventSender implements Flow.Subscriber<List<Event>> {
  /** About how many bytes an encoded event has besides its data and names. */
  private static final int EVENT_OVERHEAD = 160;

  private final EventService events;
  private final ThreadConfinement confinement = new ThreadConfinement();
  private final Exchange exchange;
  private final @Nullable String stream;
  private final String prefix;
  private final EventPermission right;
  private volatile Flow.@Nullable Subscription subscription;
  private volatile boolean isOver;

  /**
   * @throws HttpException if the client may not read these events
   */
  EventSender(EventService events, Exchange exchange, Selection which, boolean isLive) {
    this.events = events;
    this.exchange = exchange;
    stream = which.stream();
    prefix = isLive ? "" : which.prefix(); // EVENT.SUBSCRIBEALL needs all keys
    right = EventPermission.toRead(stream, isLive);
    right.check(exchange, stream, prefix);
    exchange.onEnd(this::cancel);
  }

  /** About how many bytes a page has when it is encoded. */
  static int size(List<Event> page) {
    int size = 0;
    for (Event event : page) {
      size += EVENT_OVERHEAD + event.data().length / 3 * 4;
      size += event.stream().length() + event.id().length() + event.type().length();
      size += event.metadata().length();
    }
    return size;
  }

  /** Encodes a page, on the thread that has read it. */
  abstract OutputBuffer encode(List<Event> page);

  /** Sends an encoded page of events. The future succeeds when it has been written. */
  abstract Future<Void> write(Buffer page);

  /** Ends the response: there are no more events, or reading them has failed. */
  abstract void end(@Nullable Throwable failure);

  private Reader reader() {
    return new Reader(exchange.flow(), () -> !isOver && !exchange.isClosing());
  }

  private StoreReads reads(EventStore store) {
    return new StoreReads(store, events.readMemory(), reader());
  }

  /** Sends the selected events and then new ones. */
  void follow(EventStore store, StoreReads.Start start) {
    events.subscribe(store, start, reader(), this);
  }

  /**
   * Sends existing events, or fails unless their stream {@linkplain RequiredReads#stream exists}.
   *
   * @param count the most events, in a single page; 0 for all, page by page
   */
  void send(Selection which, int count) {
    events
        .call(
            store -> {
              RequiredReads.stream(store, which);
              if (count == 0) {
                reads(store).pages(which, false).subscribe(this);
                return store;
              }
              try (Held<List<Event>> page = reads(store).read(which, count)) {
                onNext(page.value());
              }
              // Signal completion on the thread that sent the page, so that it cannot overtake the
              // page.
              onComplete();
              return store;
            })
        .whenComplete(
            (store, failure) -> {
              if (failure != null) {
                onError(failure);
              }
            });
  }

  /** Cancels the subscription when the client has disconnected. */
  private void cancel() {
    isOver = true;
    if (subscription != null) {
      subscription.cancel();
    }
  }

  @Override
  public void onSubscribe(Flow.Subscription made) {
    subscription = made;
    if (isOver) {
      made.cancel();
    } else {
      made.request(1);
    }
  }

  @Override
  public void onNext(List<Event> page) {
    OutputBuffer encoded = encode(page);
    int size = exchange.bytesWhileUnsent(encoded);
    exchange.hold(size);
    if (!exchange.isClosing()) {
      exchange.execute(
          () ->
              encoded
                  .sendWith(this::writeIfAllowed)
                  .onComplete(
                      sent -> {
                        exchange.free(size);
                        more(sent.succeeded());
                      }));
    }
  }

  private Future<Void> writeIfAllowed(Buffer page) {
    assert confinement.holds();
    if (isOver || exchange.isClosing()) {
      return Future.failedFuture("the response has ended");
    }
    try {
      right.checkUser(exchange, stream, prefix);
      return write(page);
    } catch (HttpException e) {
      finish(e);
      return Future.failedFuture(e);
    }
  }

  private void more(boolean isSent) {
    if (!isSent) {
      cancel();
    } else if (!isOver && subscription != null) {
      subscription.request(1);
    }
  }

  @Override
  public void onError(Throwable thrown) {
    exchange.execute(() -> finish(thrown));
  }

  @Override
  public void onComplete() {
    exchange.execute(() -> finish(null));
  }

  private void finish(@Nullable Throwable failure) {
    assert confinement.holds();
    // Do not end the response of a closing connection: it may be truncated, and would then look
    // complete.
    if (!isOver && !exchange.isClosing()) {
      isOver = true;
      end(failure);
    }
  }
}
