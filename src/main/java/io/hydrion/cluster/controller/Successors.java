package io.hydrion.cluster.controller;

import io.hydrion.cluster.topology.Node;
import java.util.Comparator;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;

/** The order in which replicas take over from their primary, in a failover or a switchover. */
public final class Successors {
  /*
   * Priority comes before the offset, as in Sentinel, since the loss of any replica that is in sync
   * is bounded.
   */

  /** Orders nodes as Sentinel does: a lower {@code replica-priority} comes first, but 0 last. */
  static final Comparator<Node> BY_PRIORITY =
      Comparator.<Node, Boolean>comparing(node -> node.info().refusesFailover())
          .thenComparingInt(node -> node.info().priority());

  private Successors() {}

  /**
   * Orders the replicas of a primary, best first: healthy ones, then those that are in sync, then
   * by priority, then by offset, and then those in the primary's zone, where its clients may be.
   *
   * @param offset how much of the replication stream a replica has. A switchover passes the same
   *     value for all, because its successor gets the rest.
   */
  public static Comparator<Node> ranking(
      Node primary, Predicate<Node> isHealthy, ToLongFunction<Node> offset) {
    return Comparator.<Node, Boolean>comparing(node -> !isHealthy.test(node))
        .thenComparing(node -> !node.isInSync())
        .thenComparing(BY_PRIORITY)
        .thenComparing(Comparator.comparingLong(offset).reversed())
        .thenComparing(node -> !node.info().zone().equals(primary.info().zone()))
        .thenComparing(Node::id);
  }
}
