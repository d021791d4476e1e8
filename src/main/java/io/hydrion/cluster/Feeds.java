package io.hydrion.cluster;

import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.TopologyView;
import io.hydrion.execution.session.NoOutput;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Scheduler;
import io.hydrion.util.time.Clock;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Listens to the changes of all other nodes while clients of the proxy want them. Thread-safe. */
final class Feeds {
  /*
   * Each node reports only the changes that begin on it, not those that it replays as a replica or
   * imports with a slot. So this node listens to all others, whatever their roles, and nothing has to
   * be switched in a failover or a move.
   */
  private static final ForwardedClient NODE = ForwardedClient.node(new NoOutput(), true);
  private static final long TICK_MILLIS = 250;

  /** How long the feeds outlast the latest {@link #start}, whose command waits for them. */
  private static final long LINGER_MILLIS = 2000;

  /** How long a command waits for a node that neither answers nor is known to have failed. */
  private static final long WAIT_MILLIS_MAX = 10_000;

  /** A feed whose heartbeat has had no reply for so long counts as broken. */
  private static final long SILENT_MILLIS_MAX = 2000;

  /** What the feeds are for. */
  interface Relay {
    /** The option of REPLCONF that asks a node for its push messages. */
    String option();

    boolean isWanted();

    void deliver(byte[] push);

    /** Messages of a node may have been lost. Repeated until its feed works, and once more then. */
    default void missed(Node node) {}
  }

  /** The messages of one node. */
  private final class Feed {
    final Node node;
    final long sinceMillis = now();
    ForwardingTransport.@Nullable Link link;
    long askedMillis;

    /** Whether the first attempt has succeeded or failed. */
    volatile boolean isSettled;

    volatile boolean isAsking;
    volatile boolean isWorking;

    Feed(Node node) {
      this.node = node;
    }

    /** Asking again changes nothing, but serves as a heartbeat. */
    void ask() {
      ForwardingTransport.Link current = link;
      if (isAsking) {
        if (!isWorking || now() - askedMillis > SILENT_MILLIS_MAX) {
          relay.missed(node);
        }
        return;
      } else if (current == null || current.isClosed()) {
        isWorking = false;
        current = transport.listen(node, relay::deliver);
        link = current;
      }
      isAsking = true;
      askedMillis = now();
      current.send(NODE, 0, RespWriter.command("REPLCONF", relay.option(), "1"), 1, this::answered);
    }

    private void answered(byte @Nullable [] reply) {
      boolean wasWorking = isWorking;
      isWorking =
          reply != null
              && !Arrays.equals(reply, ForwardingTransport.NOT_SENT.array())
              && (wasWorking || reply[0] == '+');
      if (!wasWorking || !isWorking) {
        relay.missed(node);
      }
      isAsking = false;
      isSettled = true;
    }

    void close() {
      if (link != null) {
        link.close();
      }
      relay.missed(node);
    }
  }

  private final Relay relay;
  private final Clock clock;
  private final ForwardingTransport transport;
  private final Supplier<TopologyView> view;
  private final Scheduler timers;

  // Guarded by this:

  /** By the id and the address of their nodes. */
  private Map<String, Feed> feeds = Map.of();

  private boolean isActive;
  private long wantedMillis;

  Feeds(
      Relay relay,
      Clock clock,
      ForwardingTransport transport,
      Supplier<TopologyView> view,
      Scheduler timers) {
    this.relay = relay;
    this.clock = clock;
    this.transport = transport;
    this.view = view;
    this.timers = timers;
  }

  private long now() {
    return clock.monotonicMillis();
  }

  /**
   * Starts to listen.
   *
   * @return false while a command should wait, lest its client misses what it does next
   */
  synchronized boolean start() {
    long now = now();
    wantedMillis = now;
    if (!isActive) {
      isActive = true;
      refresh();
      timers.after(TICK_MILLIS, this::tick);
    }
    return feeds.values().stream()
        .allMatch(feed -> feed.isSettled || now - feed.sinceMillis > WAIT_MILLIS_MAX);
  }

  private void tick() {
    boolean isWanted = relay.isWanted();
    synchronized (this) {
      if (isWanted) {
        wantedMillis = now();
      }
      isActive = now() - wantedMillis < LINGER_MILLIS;
      if (isActive) {
        refresh();
        timers.after(TICK_MILLIS, this::tick);
      } else {
        feeds.values().forEach(Feed::close);
        feeds = Map.of();
      }
    }
  }

  /** Follows the topology, and replaces broken connections. */
  synchronized void refresh() {
    if (!isActive) {
      return;
    }
    TopologyView current = view.get();
    Map<String, Feed> next = new HashMap<>();
    for (Node node : current.topology().nodes()) {
      if (!node.hasFailed() && !current.isSelf(node)) {
        String key = node.id() + '@' + node.info().address();
        next.put(key, feeds.containsKey(key) ? feeds.get(key) : new Feed(node));
      }
    }
    feeds.forEach(
        (key, feed) -> {
          if (!next.containsKey(key)) {
            feed.close();
          }
        });
    feeds = next;
    feeds.values().forEach(Feed::ask);
  }
}
