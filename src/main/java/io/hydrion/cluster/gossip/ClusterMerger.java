package io.hydrion.cluster.gossip;

import io.hydrion.cluster.bus.ClusterBus;
import io.hydrion.cluster.bus.ClusterBus.Kind;
import io.hydrion.cluster.bus.ClusterJson;
import io.hydrion.cluster.bus.SerialExecutor;
import io.hydrion.cluster.gossip.Gossip.MemberMetadata;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Merges two clusters that discover each other: the nodes of the cluster at the earlier {@link
 * Stage}, or on a tie of the smaller cluster, join the other. Confined to the agent's thread.
 *
 * <p>Nodes with the same seeds may found several clusters, but only one of them gets slots. A
 * leader assigns them once a majority of the seeds has seen a topology that lists such a majority.
 * A node that has seen that topology is {@link Stage#FORMING}, and leaves only for a cluster that
 * has slots.
 */
public final class ClusterMerger {
  private static final long ANSWER_MILLIS = 5000;
  private static final long POLL_MILLIS = 100;

  /** How far a cluster's formation has progressed. */
  public enum Stage {
    EMPTY,
    /** The cluster's leader may be in the middle of assigning slots. */
    FORMING,
    HAS_SLOTS
  }

  /**
   * The cluster that a node belongs to, and that cluster's state.
   *
   * @param cluster the cluster ID; null while the node is looking for a cluster or moving into one
   */
  public record Home(
      @Nullable String cluster, Topology topology, boolean isDetached, Stage stage) {}

  private final String id;
  private final ClusterBus bus;
  private final Gossip gossip;
  private final RandomGenerator random;
  private final SerialExecutor loop;
  private final Supplier<Home> home;
  private final Consumer<Home> mover;
  private boolean isAsking;

  /**
   * @param mover moves this node into a larger cluster
   */
  public ClusterMerger(
      String id,
      ClusterBus bus,
      Gossip gossip,
      RandomGenerator random,
      SerialExecutor loop,
      Supplier<Home> home,
      Consumer<Home> mover) {
    this.id = id;
    this.bus = bus;
    this.gossip = gossip;
    this.random = random;
    this.loop = loop;
    this.home = home;
    this.mover = mover;
    bus.serve(Kind.HOME, question -> loop.call(() -> ClusterJson.write(home.get())));
  }

  /**
   * Compares this node's cluster with another cluster known to gossip, to decide whether to move
   * there.
   *
   * @param isStranded whether this node is new and no leader answers, perhaps because the cluster's
   *     founder has joined another cluster
   */
  public void compare(String own, boolean isVoter, boolean isStranded) {
    Node self = home.get().topology.node(id);
    String primary = self == null ? null : self.primary();
    if (isAsking
        || (primary != null && stays(primary, own))
        || (self == null
            // Postpone the merge decision, for example until this node has received its own
            // cluster's topology.
            && (isVoter || (isThere(own) && !isStranded)))) {
      return;
    }
    List<MemberMetadata> strangers =
        gossip.others().stream()
            .filter(
                metadata ->
                    metadata.cluster() != null && !ClusterIds.areRelated(own, metadata.cluster()))
            .toList();
    if (!strangers.isEmpty()) {
      isAsking = true;
      ask(
          strangers.get(random.nextInt(strangers.size())).address(),
          theirs -> {
            isAsking = false;
            if (prevails(theirs, own)) {
              mover.accept(theirs);
            }
          });
    }
  }

  private boolean isThere(String cluster) {
    return gossip.others().stream().anyMatch(metadata -> cluster.equals(metadata.cluster()));
  }

  /** Whether, as far as gossip knows, the node is still in the given cluster. */
  private boolean stays(String node, String cluster) {
    MemberMetadata metadata = gossip.find(node);
    return metadata == null || cluster.equals(metadata.cluster());
  }

  private boolean prevails(Home theirs, String own) {
    Home ours = home.get();
    int size = theirs.topology.nodes().size();
    int ownSize = ours.topology.nodes().size();
    if (theirs.cluster == null || ClusterIds.areRelated(own, theirs.cluster) || size == 0) {
      return false;
    } else if (ours.stage == Stage.FORMING || theirs.stage != ours.stage) {
      return theirs.stage.compareTo(ours.stage) > 0;
    } else if (size != ownSize) {
      return size > ownSize;
    } else if (size == 1 && theirs.isDetached != ours.isDetached) {
      // When two single-node clusters meet, the node that was once removed from a cluster joins the
      // other.
      return !theirs.isDetached;
    }
    return own.compareTo(theirs.cluster) > 0;
  }

  /**
   * Returns a future that completes when this node and the other are in the same cluster, or after
   * a timeout of a few seconds.
   */
  public CompletableFuture<Void> awaitMerge(String other, String address) {
    CompletableFuture<Boolean> united = new CompletableFuture<>();
    poll(other, address, united);
    return united.completeOnTimeout(false, ANSWER_MILLIS, TimeUnit.MILLISECONDS).thenRun(() -> {});
  }

  private void poll(String other, String address, CompletableFuture<Boolean> united) {
    gossip.greet(other, address); // repeated, since a starting node may miss a gossip greeting
    ask(
        address,
        theirs -> {
          if (includes(theirs, id) && includes(home.get(), other)) {
            united.complete(true);
          } else if (!united.isDone()) {
            loop.schedule(() -> poll(other, address, united), POLL_MILLIS, TimeUnit.MILLISECONDS);
          }
        });
  }

  private static boolean includes(Home home, String node) {
    return home.cluster != null && home.topology.node(node) != null;
  }

  /**
   * Asks a node which cluster it belongs to. A node that does not answer is treated as having none.
   */
  private void ask(String address, Consumer<Home> then) {
    bus.ask(address, Kind.HOME, new byte[0], ANSWER_MILLIS)
        .thenApply(json -> ClusterJson.readUnchecked(json, Home.class))
        .exceptionally(failure -> new Home(null, Topology.EMPTY, false, Stage.EMPTY))
        .thenAcceptAsync(then, loop);
  }
}
