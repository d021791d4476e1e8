package io.hydrion.module.event.service;

import io.hydrion.execution.session.ClientMemory;
import io.hydrion.execution.session.Session;
import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.store.EventStore;
import io.hydrion.module.event.store.ReadMemory.Reader;
import io.hydrion.module.event.store.StoreReads;
import io.hydrion.protocol.RespWriter;
import io.hydrion.security.acl.User;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Flow;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * Clients' subscriptions to events, which are pushed to them page by page: the next page is read
 * once the last one has been sent, so a client that reads slowly costs a page at most. Thread-safe.
 */
public final class EventSubscriptions {
  private static final Logger LOG = LoggerFactory.getLogger(EventSubscriptions.class);

  /** The map key for a subscription to all event streams. No real stream has an empty name. */
  private static final String ALL = "";

  /**
   * The subscriptions by client and event stream name. Each inner map is guarded by its own
   * monitor.
   */
  private final Map<Session, Map<String, Push>> clients = new ConcurrentHashMap<>();

  private final EventService service;
  private final ClientMemory clientMemory;

  EventSubscriptions(EventService service, ClientMemory clientMemory) {
    this.service = service;
    this.clientMemory = clientMemory;
  }

  /**
   * Subscribes a client, in place of an earlier subscription to the same stream.
   *
   * @return a task that starts sending events
   */
  public Runnable add(Session s, EventStore store, StoreReads.Start from) {
    Push push = new Push(s, from.which().stream());
    Map<String, Push> own = clients.computeIfAbsent(s, session -> new TreeMap<>());
    synchronized (own) {
      Push old = own.put(push.key(), push);
      if (old == null) {
        s.subscriptions().countEventSubscription(push.name(), true);
      } else {
        old.end();
      }
    }
    if (s.isClosing()) { // the client disconnected while the store was opening
      push.end();
      forget(s);
    }
    Reader reader = new Reader(s.auth().flow(), () -> !s.isClosing());
    return () -> service.subscribe(store, from, reader, push);
  }

  /**
   * Ends a subscription.
   *
   * @param stream null for the subscription to all events
   */
  public void remove(Session session, @Nullable String stream) {
    Map<String, Push> own = clients.get(session);
    if (own != null) {
      synchronized (own) {
        Push push = own.remove(stream == null ? ALL : stream);
        if (push != null) {
          push.end();
          session.subscriptions().countEventSubscription(push.name(), false);
        }
      }
    }
  }

  /**
   * Returns the event streams that a client is subscribed to. A leading null stands for a
   * subscription to all events.
   */
  public List<@Nullable String> of(Session session) {
    Map<String, Push> own = clients.get(session);
    if (own == null) {
      return List.of();
    }
    synchronized (own) {
      return own.values().stream().<@Nullable String>map(push -> push.stream).toList();
    }
  }

  /** Ends all subscriptions of a client, silently. */
  public void forget(Session session) {
    for (String stream : of(session)) {
      remove(session, stream);
    }
    clients.remove(session);
  }

  /**
   * One client's event subscription. As a supplier, it returns true until the subscription ends.
   */
  private final class Push implements Flow.Subscriber<List<Event>>, BooleanSupplier {
    private final Session session;
    private final @Nullable String stream;
    private final @Nullable User user;
    private Flow.@Nullable Subscription subscription;
    private boolean isOver;

    Push(Session session, @Nullable String stream) {
      this.session = session;
      this.stream = stream;
      user = session.auth().account();
    }

    String key() {
      return stream == null ? ALL : stream;
    }

    ByteKey name() {
      return new ByteKey(Bytes.utf8(key()));
    }

    @Override
    public synchronized boolean getAsBoolean() {
      return !isOver;
    }

    synchronized void end() {
      isOver = true;
      if (subscription != null) {
        subscription.cancel();
      }
    }

    private synchronized void more() {
      if (!isOver && subscription != null) {
        subscription.request(1);
      }
    }

    @Override
    public synchronized void onSubscribe(Flow.Subscription made) {
      subscription = made;
      if (isOver) {
        made.cancel();
      } else {
        made.request(1);
      }
    }

    @Override
    public void onNext(List<Event> events) {
      if (session.isLimited() && session.auth().account() != user) {
        finish("ERR the client has logged in as another user; subscribe again");
        return;
      }
      RespWriter out = new RespWriter();
      out.setResp3(session.isResp3());
      for (Event event : events) {
        EventReplies.message(out, stream, event);
      }
      session.output().send(out.toBytes(), this, this::more);
      clientMemory.update(session);
    }

    @Override
    public void onError(Throwable thrown) {
      LOG.atLevel(thrown instanceof AppendException ? Level.DEBUG : Level.ERROR)
          .setCause(thrown)
          .log("A subscription to events of client {} has failed", session.address());
      finish(EventReplies.error(thrown));
    }

    @Override
    public void onComplete() {
      finish(null);
    }

    /** Tells the client that nothing more will come, and why, so that it can resubscribe. */
    private void finish(@Nullable String error) {
      if (getAsBoolean()) {
        remove(session, stream);
        RespWriter out = new RespWriter();
        out.setResp3(session.isResp3());
        if (error != null) {
          EventReplies.error(out, stream, error);
        }
        EventReplies.confirmation(out, "event.unsubscribe", stream, session);
        session.output().send(out.toBytes());
      }
    }
  }
}
