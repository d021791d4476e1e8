package io.hydrion.cluster.gossip;

import io.hydrion.cluster.bus.ClusterBus;
import io.hydrion.cluster.bus.ClusterBus.Kind;
import io.hydrion.cluster.bus.ClusterJson;
import io.hydrion.cluster.bus.SerialExecutor;
import io.hydrion.cluster.gossip.Gossip.MemberMetadata;
import io.hydrion.cluster.topology.ChangeRefusedException;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Merges two clusters that discover each other: the nodes of the cluster at the earlier {@link
 * Stage}, or on a tie of the smaller cluster, join the other, unless they have data. Confined to
 * the agent's thread.
 *
 * <p>The two founders compare the clusters, and the other nodes move after their founder. If each
 * node decided from its own topology, which may be stale, two clusters could take each other's
 * voters and both lose their quorum.
 *
 * <p>Nodes with the same seeds may found several clusters, but only one of them gets slots. Until a
 * cluster lists a majority of the seeds, its founder is its only voter, and dissolves it by
 * leaving. So a seed counts for only one live cluster. The cluster with the majority is {@link
 * Stage#FORMING}: it gets more voters, and then slots.
 */
public final class ClusterMerger {
  private static final Logger LOG = LoggerFactory.getLogger(ClusterMerger.class);
  private static final long ANSWER_MILLIS = 5000;
  private static final long POLL_MILLIS = 100;

  private static final String NOT_EMPTY =
      "%s has keys or events, or does not answer, and only empty nodes can join a cluster. Copy its"
          + " data with hydrion import, or with hydrion cluster reimport if the cluster has data"
          + " too. Then start it with an empty directory";

  /** How far a cluster's formation has progressed. */
  public enum Stage {
    EMPTY,
    /** The cluster lists a majority of the seeds, and its leader may be assigning slots. */
    FORMING,
    HAS_SLOTS
  }

  /**
   * The cluster that a node belongs to, and that cluster's state.
   *
   * @param cluster the cluster ID; null while the node is looking for a cluster or moving into one
   * @param hasData whether the node has keys or events, or may have
   */
  public record Home(
      @Nullable String cluster,
      Topology topology,
      boolean isDetached,
      Stage stage,
      boolean hasData) {
    /** Whether the node was removed from another cluster, so that its data is only a stale copy. */
    public boolean returnsTo(Home other, String node) {
      return other.topology.left().contains(node) && topology.slots().isEmpty();
    }
  }

  private final String id;
  private final ClusterBus bus;
  private final Gossip gossip;
  private final Membership membership;
  private final RandomGenerator random;
  private final SerialExecutor loop;
  private final Supplier<Home> home;
  private final Consumer<Home> mover;
  private boolean isAsking;

  /** The last refusal to merge, which is logged only once. */
  private String refusal = "";

  /** Another cluster's founder, which is asked next. Gossip may take seconds to discover it. */
  private @Nullable Node referral;

  /**
   * @param mover moves this node into a larger cluster
   */
  public ClusterMerger(
      ClusterBus bus,
      Gossip gossip,
      Membership membership,
      RandomGenerator random,
      SerialExecutor loop,
      Supplier<Home> home,
      Consumer<Home> mover) {
    id = bus.id();
    this.bus = bus;
    this.gossip = gossip;
    this.membership = membership;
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
   * @param isStranded whether no leader has answered for longer than an election takes, and this
   *     node has not restarted in a cluster with slots
   */
  public void compare(String own, boolean isVoter, boolean isStranded) {
    List<MemberMetadata> strangers =
        gossip.others().stream().filter(other -> isOther(own, other.cluster())).toList();
    if (isAsking || strangers.isEmpty()) {
      return;
    }
    MemberMetadata any = strangers.get(random.nextInt(strangers.size()));
    Node referred = referral;
    String stranger = referred == null ? any.id() : referred.id();
    referral = null;
    isAsking = true;
    ask(
        referred == null ? any.address() : referred.busAddress(),
        theirs -> {
          isAsking = false;
          if (!isOther(own, theirs.cluster) || theirs.topology.nodes().isEmpty()) {
            return;
          } else if ((isFormingFromSeeds() && founder(own, theirs.topology).isPresent())
              || (isFree(own, isVoter, isStranded) && prevails(theirs, stranger, own))) {
            moveIfEmpty(own, theirs);
          } else if (referred == null) {
            referral =
                founder(theirs.cluster, theirs.topology)
                    .filter(node -> !node.hasFailed())
                    .orElse(null);
          }
        });
  }

  /** Even an empty node stays with a cluster that has data: the others need its slots and vote. */
  private void moveIfEmpty(String own, Home theirs) {
    isAsking = true;
    findData(
        home.get(),
        id,
        "This node",
        theirs,
        holder -> {
          isAsking = false;
          if (holder == null && own.equals(membership.cluster())) {
            mover.accept(theirs);
          } else if (holder != null && !holder.equals(refusal)) {
            refusal = holder;
            LOG.error("Cannot join cluster {}. {}.", theirs.cluster, NOT_EMPTY.formatted(holder));
          }
        });
  }

  /**
   * Finds a node that keeps a cluster from joining another.
   *
   * @param node the ID of the node that {@code joining} describes
   * @param name that node's name in messages
   * @param then gets the name of a node that may have data, or null
   */
  private void findData(
      Home joining, String node, String name, Home into, Consumer<@Nullable String> then) {
    if (joining.hasData && !joining.returnsTo(into, node)) {
      then.accept(name);
      return;
    }
    Iterator<Node> owners =
        joining.topology.slotOwners().stream()
            .filter(owner -> !owner.id().equals(node) && into.topology.node(owner.id()) == null)
            .iterator();
    askOwners(joining.cluster, owners, then);
  }

  private void askOwners(
      @Nullable String cluster, Iterator<Node> owners, Consumer<@Nullable String> then) {
    if (!owners.hasNext()) {
      then.accept(null);
      return;
    }
    Node owner = owners.next();
    MemberMetadata seen = gossip.find(owner.id());
    ask(
        seen == null ? owner.busAddress() : seen.address(),
        its -> {
          if (its.hasData && (its.cluster == null || its.cluster.equals(cluster))) {
            then.accept("The node at " + owner.info().address());
          } else {
            askOwners(cluster, owners, then);
          }
        });
  }

  private static boolean isOther(String own, @Nullable String cluster) {
    return cluster != null && !ClusterIds.areRelated(own, cluster);
  }

  private boolean isFormingFromSeeds() {
    return membership.usesSeeds() && home.get().stage != Stage.HAS_SLOTS;
  }

  /** Finds a cluster's founder in a topology. If another cluster lists it, it has moved there. */
  private static Optional<Node> founder(@Nullable String cluster, Topology topology) {
    return topology.nodes().stream()
        .filter(node -> ClusterIds.isFoundedBy(cluster, node.id()))
        .findAny();
  }

  /** Whether this node may decide to move. It waits for its topology while there is hope of it. */
  private boolean isFree(String own, boolean isVoter, boolean isStranded) {
    return home.get().topology.node(id) != null || isStranded || !(isVoter || isThere(own));
  }

  private boolean isThere(String cluster) {
    return gossip.others().stream().anyMatch(metadata -> cluster.equals(metadata.cluster()));
  }

  private boolean prevails(Home theirs, String stranger, String own) {
    Home ours = home.get();
    return (theirs.stage == Stage.HAS_SLOTS && ours.stage != Stage.HAS_SLOTS)
        || (mayCompare(ours, own, theirs, stranger) && ranksAbove(theirs, ours, own));
  }

  private static boolean ranksAbove(Home theirs, Home ours, String own) {
    int size = theirs.topology.nodes().size();
    int ownSize = ours.topology.nodes().size();
    if (ours.stage == Stage.FORMING || theirs.stage != ours.stage) {
      return theirs.stage.compareTo(ours.stage) > 0;
    } else if (size != ownSize) {
      return size > ownSize;
    } else if (size == 1 && theirs.hasData != ours.hasData) {
      // A node that serves data stays where it is. One that has data without slots cannot bring it.
      return theirs.hasData == (ours.stage == Stage.HAS_SLOTS);
    } else if (size == 1 && theirs.isDetached != ours.isDetached) {
      return !theirs.isDetached; // the node that was once removed from a cluster joins the other
    }
    return own.compareTo(theirs.cluster) > 0;
  }

  /**
   * Whether this node and the stranger speak for their clusters. Founders do. Other nodes take over
   * when the founder is gone, except while a cluster forms from seeds, where a seed that left on
   * its own could count for two majorities.
   */
  private boolean mayCompare(Home ours, String own, Home theirs, String stranger) {
    if (isFormingFromSeeds()) {
      return ClusterIds.isFoundedBy(own, id) && ClusterIds.isFoundedBy(theirs.cluster, stranger);
    }
    return (speaksFor(id, own, ours.topology) || founder(own, theirs.topology).isPresent())
        && speaksFor(stranger, theirs.cluster, theirs.topology);
  }

  /** A founder that has failed does not count. */
  private static boolean speaksFor(String node, @Nullable String cluster, Topology topology) {
    return founder(cluster, topology)
        .map(founder -> founder.id().equals(node) || founder.hasFailed())
        .orElse(true);
  }

  /**
   * Lets this node and another one discover each other. The future completes when they are in the
   * same cluster, or after a few seconds. It fails if the nodes that would have to move have data.
   */
  public CompletableFuture<Void> merge(MemberMetadata other, String address) {
    CompletableFuture<Boolean> united = new CompletableFuture<>();
    Consumer<@Nullable String> begin =
        holder -> {
          if (holder == null) {
            poll(other.id(), address, united);
          } else {
            united.completeExceptionally(
                new ChangeRefusedException("ERR " + NOT_EMPTY.formatted(holder)));
          }
        };
    ask(
        address,
        theirs -> {
          Home ours = home.get();
          String own = ours.cluster;
          if (own == null || !isOther(own, theirs.cluster)) {
            begin.accept(null);
          } else if (ranksAbove(theirs, ours, own)) {
            findData(ours, id, "This node", theirs, begin);
          } else {
            findData(theirs, other.id(), "The node at " + other.info().address(), ours, begin);
          }
        });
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
   * Asks a node which cluster it belongs to. A node that does not answer is treated as having none,
   * and as having data.
   */
  private void ask(String address, Consumer<Home> then) {
    bus.ask(address, Kind.HOME, new byte[0], ANSWER_MILLIS)
        .thenApply(json -> ClusterJson.readUnchecked(json, Home.class))
        .exceptionally(failure -> new Home(null, Topology.EMPTY, false, Stage.EMPTY, true))
        .thenAcceptAsync(then, loop);
  }
}
