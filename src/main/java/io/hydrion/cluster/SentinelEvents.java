package io.hydrion.cluster;

import static io.hydrion.config.Directives.SENTINEL_PRIMARY_NAME;
import static java.util.Objects.requireNonNull;

import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.config.Settings;
import io.hydrion.execution.pubsub.PubSub;
import io.hydrion.util.Bytes;

/**
 * Publishes the changes of a replication group's topology as the events of Redis Sentinel, to the
 * clients of {@code sentinel-port}. Not thread-safe.
 */
final class SentinelEvents {
  private final Settings settings;
  private final PubSub pubSub;
  private final String name;
  private Topology published = Topology.EMPTY;

  SentinelEvents(Settings settings, PubSub pubSub) {
    this.settings = settings;
    this.pubSub = pubSub;
    name = settings.get(SENTINEL_PRIMARY_NAME);
  }

  /**
   * Publishes Sentinel events for the differences between this topology and the previously
   * published one.
   */
  void publish(Topology next) {
    Topology before = published;
    published = next;
    Node old = before.owner(0);
    Node primary = next.owner(0);
    if (before.epoch() == next.epoch() || old == null || primary == null) {
      return;
    }
    String master = "master " + name + " " + address(old).words();
    Node former = next.node(old.id());
    if (former != null && former.hasFailed() != old.hasFailed()) {
      send(downEvent(former, "sdown"), master);
      send(downEvent(former, "odown"), master);
    }
    boolean isFailover = !primary.id().equals(old.id());
    if (isFailover) {
      send("+new-epoch", Long.toString(primary.configEpoch()));
      send("+try-failover", master);
      send("+selected-slave", replica(primary, old));
      send("+promoted-slave", replica(primary, old));
      send("+failover-end", master);
    }
    if (isFailover || !address(primary).equals(address(old))) {
      send("+switch-master", name + " " + address(old).words() + " " + address(primary).words());
    }
    for (Node replica : next.replicas(primary.id())) {
      Node earlier = before.node(replica.id());
      boolean isNew = earlier == null || !primary.id().equals(earlier.primary());
      if (isNew) {
        send("+slave", replica(replica, primary));
      }
      if (replica.hasFailed() != (!isNew && requireNonNull(earlier).hasFailed())) {
        send(downEvent(replica, "sdown"), replica(replica, primary));
      }
      if (replica.isInSync() && (isNew || !requireNonNull(earlier).isInSync())) {
        send("+slave-reconf-done", replica(replica, primary));
      }
    }
  }

  private static String downEvent(Node node, String kind) {
    return (node.hasFailed() ? "+" : "-") + kind;
  }

  private String replica(Node replica, Node primary) {
    SentinelAddress own = address(replica);
    return "slave %s %s @ %s %s".formatted(own.name(), own.words(), name, address(primary).words());
  }

  private SentinelAddress address(Node node) {
    return SentinelAddress.of(node, settings);
  }

  private void send(String event, String message) {
    pubSub.publishSentinelEvent(Bytes.of(event), Bytes.of(message));
  }
}
