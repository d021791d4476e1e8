package io.hydrion.cluster;

import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.NodeInfo;
import io.hydrion.cluster.topology.TopologyView;
import io.hydrion.execution.Request;
import io.hydrion.execution.ServerContext;
import io.hydrion.protocol.RespReader;
import io.hydrion.protocol.RespWriter;
import io.hydrion.session.NoOutput;
import io.hydrion.session.PubSub;
import io.hydrion.session.Session;
import io.hydrion.store.arena.Copies;
import io.hydrion.store.arena.StoreFullException;
import io.hydrion.util.Bytes;
import io.hydrion.util.Scheduler;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;
import org.jspecify.annotations.Nullable;

/**
 * Gets the keyspace notifications of other nodes while clients of the proxy want them. Thread-safe.
 */
final class NotificationRelay {
  /*
   * Each node reports only the changes that begin on it, not those that it replays as a replica or
   * imports with a slot. So this node listens to all others, whatever their roles, and nothing has to
   * be switched in a failover or a move.
   */

  private static final Logger LOG = LogManager.getLogger(NotificationRelay.class);

  /** How the channels of all notifications begin. */
  private static final List<String> PREFIXES = List.of("__key", "__subkey");

  private static final int PREFIX_MAX = 8;

  private static final byte[] LISTEN = RespWriter.command("REPLCONF", "cluster-notifications", "1");
  private static final ForwardedClient NODE = ForwardedClient.node(new NoOutput(), true);

  private static final long TICK_MILLIS = 250;

  /** How long the feeds outlast the latest SUBSCRIBE, which runs only once they are there. */
  private static final long LINGER_MILLIS = 2000;

  /** How long a SUBSCRIBE waits for a node that neither answers nor is known to have failed. */
  private static final long WAIT_MILLIS_MAX = 10_000;

  /** The notifications of one node. */
  private final class Feed {
    final NodeInfo node;
    final long sinceMillis = now();
    ForwardingTransport.@Nullable Link link;

    /** Whether the first attempt has succeeded or failed. */
    volatile boolean isSettled;

    volatile boolean isAsking;

    Feed(NodeInfo node) {
      this.node = node;
    }

    /** Asking again changes nothing, but finds out whether the connection still exists. */
    void ask() {
      ForwardingTransport.Link current = link;
      if (isAsking) {
        return;
      } else if (current == null || current.isClosed()) {
        current = transport.listen(node, NotificationRelay.this::deliver);
        link = current;
      }
      isAsking = true;
      current.send(
          NODE,
          0,
          LISTEN,
          1,
          reply -> {
            isAsking = false;
            isSettled = true;
          });
    }

    void close() {
      if (link != null) {
        link.close();
      }
    }
  }

  private final ServerContext context;
  private final ForwardingTransport transport;
  private final Supplier<TopologyView> view;
  private final Scheduler timers;

  // Guarded by this:
  /** By address: a node that has been replaced has the same as its successor. */
  private Map<String, Feed> feeds = Map.of();

  private boolean isActive;
  private long wantedMillis;

  NotificationRelay(
      ServerContext context,
      ForwardingTransport transport,
      Supplier<TopologyView> view,
      Scheduler timers) {
    this.context = context;
    this.transport = transport;
    this.view = view;
    this.timers = timers;
  }

  private long now() {
    return context.clock().monotonicMillis();
  }

  /**
   * Starts to listen if a command of a client of the proxy subscribes to notifications.
   *
   * @return false while the command should wait, lest the client misses what it does next
   */
  boolean prepare(Request request) {
    String name = request.command().name();
    boolean isPattern = name.equals("psubscribe");
    if (isPattern || name.equals("subscribe")) {
      for (int i = 1; i < request.argc(); i++) {
        byte[] start = Bytes.of(request.text(i, PREFIX_MAX));
        if (mayNotify(start, isPattern)) {
          request.session().cluster().setHearsAllNodes();
          return start();
        }
      }
    }
    return true;
  }

  /** Whether a channel, or one that fits a pattern, may be that of a notification. */
  private static boolean mayNotify(byte[] name, boolean isPattern) {
    for (String prefix : PREFIXES) {
      int same = 0;
      while (same < prefix.length() && same < name.length && name[same] == prefix.charAt(same)) {
        same++;
      }
      if (same == prefix.length()
          || (isPattern && same < name.length && "*?[\\".indexOf(name[same]) >= 0)) {
        return true;
      }
    }
    return false;
  }

  private synchronized boolean start() {
    long now = now();
    wantedMillis = now;
    if (!isActive) {
      isActive = true;
      refresh();
      var unused = timers.after(TICK_MILLIS, this::tick);
    }
    return feeds.values().stream()
        .allMatch(feed -> feed.isSettled || now - feed.sinceMillis > WAIT_MILLIS_MAX);
  }

  private void tick() {
    boolean isWanted = context.sessions().all().stream().anyMatch(NotificationRelay::listens);
    synchronized (this) {
      if (isWanted) {
        wantedMillis = now();
      }
      isActive = now() - wantedMillis < LINGER_MILLIS;
      if (isActive) {
        refresh();
        var unused = timers.after(TICK_MILLIS, this::tick);
      } else {
        feeds.values().forEach(Feed::close);
        feeds = Map.of();
      }
    }
  }

  private static boolean listens(Session session) {
    return session.cluster().hearsAllNodes()
        && (PubSub.isSubscribed(session, PubSub.Kind.CHANNEL, name -> mayNotify(name, false))
            || PubSub.isSubscribed(session, PubSub.Kind.PATTERN, name -> mayNotify(name, true)));
  }

  /** Follows the topology, and replaces broken connections. */
  synchronized void refresh() {
    if (!isActive) {
      return;
    }
    TopologyView current = view.get();
    Map<String, Feed> next = new HashMap<>();
    for (Node node : current.topology().nodes()) {
      if (!node.hasFailed()) {
        next.computeIfAbsent(
            node.info().address(),
            key -> feeds.containsKey(key) ? feeds.get(key) : new Feed(node.info()));
      }
    }
    if (current.self() instanceof Node self) {
      next.remove(self.info().address());
    }
    feeds.forEach(
        (address, feed) -> {
          if (!next.containsKey(address)) {
            feed.close();
          }
        });
    feeds = next;
    feeds.values().forEach(Feed::ask);
  }

  private void deliver(byte[] push) {
    List<?> message;
    try {
      message =
          Copies.make(
              push.length,
              () ->
                  new RespReader(push, push.length).next() instanceof List<?> words
                      ? words
                      : List.of());
    } catch (StoreFullException e) {
      LOG.warn("A keyspace event of another node is not published: {}", e.getMessage());
      return;
    }
    if (message.size() == 3
        && message.get(1) instanceof byte[] channel
        && message.get(2) instanceof byte[] payload) {
      context.pubSub().notifyFromOtherNode(channel, payload);
    }
  }
}
