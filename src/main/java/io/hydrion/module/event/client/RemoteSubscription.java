package io.hydrion.module.event.client;

import io.hydrion.module.event.Event;
import io.hydrion.module.event.Selection;
import io.hydrion.util.ThreadConfinement;
import java.util.concurrent.Flow;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A subscription to a server's events. It knows which event is next: when the connection breaks, it
 * opens another and resumes from there. An event is read from the connection when the subscriber
 * asks for it, so a slow one applies backpressure to the server instead of filling this process's
 * memory. Belongs to the client's event loop.
 */
final class RemoteSubscription implements Flow.Subscription {
  private static final long RETRY_MIN_MILLIS = 20;
  private static final long RETRY_MAX_MILLIS = 5_000;

  private final EventClient client;
  private final ThreadConfinement confinement = new ThreadConfinement();
  private final Flow.Subscriber<? super Event> subscriber;
  private final Consumer<RemoteSubscription> whenOver;

  private Selection next;
  private long wanted;
  private @Nullable EventConnection<?> arrival;

  /** Whether a requested item is still outstanding. */
  private boolean isAsking;

  private boolean wasConnected;
  private boolean wasDeletion;
  private boolean isOver;
  private long retryMillis = RETRY_MIN_MILLIS;

  RemoteSubscription(
      EventClient client,
      Selection which,
      Flow.Subscriber<? super Event> subscriber,
      Consumer<RemoteSubscription> whenOver) {
    this.client = client;
    this.subscriber = subscriber;
    this.whenOver = whenOver;
    next = which;
  }

  void start() {
    subscriber.onSubscribe(this);
    if (!client.execute(this::connect)) {
      fail(EventClient.closed());
    }
  }

  // ---- the connection

  private void connect() {
    assert confinement.holds();
    if (!isOver) {
      client
          .connect(next)
          .onComplete(
              opened -> {
                if (opened.succeeded()) {
                  begin(opened.result());
                } else if (opened.cause() instanceof EventConnection.Refused refused) {
                  fail(refused.reason);
                } else if (wasConnected) {
                  connectLater();
                } else {
                  fail(EventClient.known(opened.cause()));
                }
              });
    }
  }

  private void connectLater() {
    client.vertx.setTimer(retryMillis, any -> connect());
    retryMillis = Math.min(retryMillis * 2, RETRY_MAX_MILLIS);
  }

  private <T> void begin(EventConnection<T> opened) {
    if (isOver) {
      opened.cancel().run();
      return;
    }
    wasConnected = true;
    arrival = opened;
    isAsking = false;
    opened
        .items()
        .pause()
        .exceptionHandler(broken -> end(opened))
        .endHandler(end -> end(opened))
        .handler(item -> take(opened.toEvent().apply(item)));
    ask();
  }

  private void end(EventConnection<?> ended) {
    if (arrival == ended) {
      arrival = null;
      Exception refusal = ended.refusal().get();
      if (refusal == null) {
        connectLater();
      } else {
        fail(refusal);
      }
    }
  }

  // ---- events

  @Override
  public void request(long count) {
    client.execute(
        () -> {
          if (count < 1) {
            fail(new IllegalArgumentException("requested: " + count));
          } else {
            wanted = wanted + count < 0 ? Long.MAX_VALUE : wanted + count;
            ask();
          }
        });
  }

  private void ask() {
    assert confinement.holds();
    EventConnection<?> open = arrival;
    if (open != null && !isAsking && wanted > 0) {
      isAsking = true;
      open.items().fetch(1);
    }
  }

  private void take(@Nullable Event event) {
    assert confinement.holds();
    isAsking = false;
    if (event != null && !isOver && !isRepeated(event)) {
      retryMillis = RETRY_MIN_MILLIS;
      next = next.after(event);
      wasDeletion = event.isDeletion();
      wanted--;
      try {
        subscriber.onNext(event);
      } catch (RuntimeException e) {
        fail(e);
      }
    }
    ask();
  }

  /**
   * Whether this deletion notice has already been delivered. The server resends it when a
   * subscription resumes at that version.
   */
  private boolean isRepeated(Event event) {
    return wasDeletion
        && next.stream() != null
        && event.isDeletion()
        && event.version() == next.from();
  }

  // ---- termination

  /** Ends the subscription; returns whether it was still active. */
  private boolean stop() {
    if (isOver) {
      return false;
    }
    isOver = true;
    EventConnection<?> open = arrival;
    arrival = null;
    if (open != null) {
      open.cancel().run();
    }
    whenOver.accept(this);
    return true;
  }

  private void fail(Throwable failure) {
    if (stop()) {
      subscriber.onError(failure);
    }
  }

  void complete() {
    client.execute(
        () -> {
          if (stop()) {
            subscriber.onComplete();
          }
        });
  }

  @Override
  public void cancel() {
    client.execute(this::stop);
  }
}
