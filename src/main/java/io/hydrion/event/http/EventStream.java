package io.hydrion.event.http;

import io.hydrion.event.Event;
import io.hydrion.server.http.Exchange;
import io.vertx.core.Future;
import io.vertx.ext.web.handler.HttpException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import org.jspecify.annotations.Nullable;

/**
 * Sends events to a client, a page at a time: the next is read once the previous one has been sent,
 * so a client that reads slowly costs a page at most, which counts as its memory. The user's
 * permissions are checked again for each page. Belongs to an event loop.
 */
abstract class EventStream implements Flow.Subscriber<List<Event>> {
  /** About how many bytes an encoded event has besides its data and names. */
  private static final int EVENT_OVERHEAD = 160;

  private final Exchange exchange;
  private final @Nullable String stream;
  private final EventPermission right;
  private Flow.@Nullable Subscription subscription;
  private boolean isOver;

  /**
   * @param stream null for all streams
   * @throws HttpException when the client may not read it
   */
  EventStream(Exchange exchange, @Nullable String stream, boolean isLive) {
    this.exchange = exchange;
    this.stream = stream;
    right = EventPermission.toRead(stream, isLive);
    right.check(exchange, stream);
    exchange.onEnd(this::cancel);
  }

  /** About how many bytes a page has when it is encoded. */
  static int size(List<Event> events) {
    int size = 0;
    for (Event event : events) {
      size += EVENT_OVERHEAD + event.data().length / 3 * 4;
      size += event.stream().length() + event.id().length() + event.type().length();
    }
    return size;
  }

  /** Sends events; succeeds when they have been sent. */
  abstract Future<Void> write(List<Event> events);

  /** Ends the response: there are no more events, or reading them has failed. */
  abstract void end(@Nullable Throwable failure);

  /** Sends these events only. */
  void send(CompletableFuture<List<Event>> page) {
    page.whenComplete(
        (events, failure) -> {
          if (failure == null) {
            onNext(events);
          }
          exchange.execute(() -> finish(failure));
        });
  }

  /** The client has gone. */
  private void cancel() {
    isOver = true;
    if (subscription != null) {
      subscription.cancel();
    }
  }

  @Override
  public void onSubscribe(Flow.Subscription made) {
    exchange.execute(
        () -> {
          subscription = made;
          if (isOver) {
            made.cancel();
          } else {
            made.request(1);
          }
        });
  }

  @Override
  public void onNext(List<Event> events) {
    int size = size(events);
    exchange.hold(size);
    if (!exchange.isClosing()) {
      exchange.execute(
          () ->
              writeIfAllowed(events)
                  .onComplete(
                      sent -> {
                        exchange.free(size);
                        more(sent.succeeded());
                      }));
    }
  }

  private Future<Void> writeIfAllowed(List<Event> events) {
    if (isOver || exchange.isClosing()) {
      return Future.failedFuture("the response has ended");
    }
    try {
      right.checkUser(exchange, stream);
      return write(events);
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
    if (!isOver && !exchange.isClosing()) { // else a cut-off response might look complete
      isOver = true;
      end(failure);
    }
  }
}
