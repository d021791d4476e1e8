package io.hydrion.cluster.proxy;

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

/**
 * Subscribes to the keyspace notifications or cache invalidations of all other nodes, for as long
 * as proxy clients need them. Each such subscription is called a feed. Thread-safe.
 */
final class Feeds {
  /*
   * Each node reports only changes that originate on it, not those it replays as a replica or
   * imports with a slot. This node therefore subscribes to all others regardless of role, and needs
   * no resubscription after a failover or slot migration.
   */
  private static final ForwardedClient NODE = ForwardedClient.node(new NoOutput(), true);
  private static final long TICK_MILLIS = 250;

  /**
   * How long subscriptions to other nodes stay open after the last {@link #start}, so that the
   * command waiting for them has time to run.
   */
  private static final long LINGER_MILLIS = 2000;

  /** How long a command waits for a node that neither answers nor is known to have failed. */
  private static final long WAIT_MILLIS_MAX = 10_000;

  /**
   * A subscription to another node counts as broken if its heartbeat goes unanswered for this long.
   */
  private static final long SILENT_MILLIS_MAX = 2000;

  /** Receives the push messages of other nodes and passes them on to proxy clients. */
  interface Relay {
    /** The option of REPLCONF that asks a node for its push messages. */
    String option();

    boolean isWanted();

    void deliver(byte[] push);

    /**
     * Called when messages from a node may have been lost. The call repeats until the subscription
     * to that node works again, and happens once more then.
     */
    default void missed(Node node) {}
  }

  /** The subscription to one node's push messages. */
  private final class Feed {
    final Node node;
    final long sinceMillis = now();
    ForwardingTransport.@Nullable Link link;
    long askedMillis;

    /** Whether the first attempt to subscribe to the node has finished, successfully or not. */
    volatile boolean isSettled;

    volatile boolean isAsking;
    volatile boolean isWorking;

    Feed(Node node) {
      this.node = node;
    }

    /**
     * Subscribes to the node's push messages. Repeating the request is harmless and serves as a
     * heartbeat.
     */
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

  // The following fields are guarded by this.

  /** The subscriptions to other nodes, keyed by node ID and address. */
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
   * Starts subscribing to the other nodes.
   *
   * @return false while subscriptions are pending; the command should then wait, or its client
   *     could miss notifications of its own next writes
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

  /** Updates the subscriptions to match the topology's nodes, and replaces broken connections. */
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
