package io.hydrion.simulation;

import static io.hydrion.simulation.SimulatedCluster.require;

import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Sends each command to a random node: to its proxy, or directly, and then follows redirections.
 */
final class Client {
  private static final long REPLY_MILLIS_MAX = 20_000;
  private static final int REDIRECTIONS_MAX = 8;
  private static final Pattern MOVED = Pattern.compile("-MOVED \\d+ ([0-9.]+):");

  /** The errors that a client may get while nodes fail and slots move. */
  private static final Pattern TEMPORARY =
      Pattern.compile(
          "-(MOVED|TRYAGAIN|CLUSTERDOWN|LOADING|NOREPLICAS|INDOUBT|UNCONFIRMED|UNBLOCKED|READONLY"
              + "|ERR The cluster has not agreed|ERR too few nodes|ERR node \\w+ does not send)");

  private final SimulatedCluster cluster;
  private final Random random;

  Client(SimulatedCluster cluster, Random random) {
    this.cluster = cluster;
    this.random = random;
  }

  /** Returns a random node that runs, or null if the one drawn does not. */
  @Nullable SimulatedNode anyNode() {
    SimulatedNode node = cluster.nodes.get(random.nextInt(cluster.nodes.size()));
    return node.cluster() == null ? null : node;
  }

  /** Returns the reply in RESP, or null if the command may or may not have run. */
  @Nullable String call(String... command) {
    return random.nextBoolean() ? callProxy(0, command) : callDirectly(anyNode(), command);
  }

  /** Like {@link #call}, but any error other than a temporary one fails the run. */
  @Nullable String callValid(String... command) {
    return valid(call(command), command);
  }

  static @Nullable String valid(@Nullable String reply, String... command) {
    require(reply == null || !reply.startsWith("-"), () -> List.of(command) + " gets " + reply);
    return reply;
  }

  @Nullable String callProxy(int database, String... command) {
    SimulatedNode node = anyNode();
    return node == null ? null : known(await(node, node.callProxy(database, command)));
  }

  @Nullable String callDirectly(@Nullable SimulatedNode first, String... command) {
    SimulatedNode node = first;
    for (int i = 0; i < REDIRECTIONS_MAX && node != null && node.isAlive(); i++) {
      String reply = await(node, node.call(command));
      Matcher moved = MOVED.matcher(String.valueOf(reply));
      if (!moved.lookingAt()) {
        return known(reply);
      }
      node = cluster.nodeAt(moved.group(1));
    }
    return null;
  }

  /** Returns null for a temporary error, and otherwise the reply. */
  static @Nullable String known(@Nullable String reply) {
    return reply == null || reply.isEmpty() || TEMPORARY.matcher(reply).lookingAt() ? null : reply;
  }

  /** Waits for a node's reply; returns null if the node dies or takes too long. */
  @Nullable String await(SimulatedNode node, CompletableFuture<String> reply) {
    cluster.awaitReply(reply, node.process(), REPLY_MILLIS_MAX);
    return reply.getNow(null);
  }
}
