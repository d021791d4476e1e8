package io.hydrion.cluster.gossip;

import io.hydrion.cluster.bus.ClusterBus;
import io.hydrion.cluster.bus.ClusterBus.Kind;
import io.hydrion.cluster.bus.ClusterJson;
import io.hydrion.cluster.bus.SerialExecutor;
import io.hydrion.cluster.gossip.Gossip.MemberMetadata;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.SharedCatalog;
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
 * Stage}, or on a tie of the smaller cluster, join the other. Confined to the agent's thread.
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
   * @param hasData whether the node has keys or events
   */
  public record Home(
      @Nullable String cluster,
      Topology topology,
      boolean isDetached,
      Stage stage,
      boolean hasData) {}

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
      String id,
      ClusterBus bus,
      Gossip gossip,
      Membership membership,
      RandomGenerator random,
      SerialExecutor loop,
      Supplier<Home> home,
      Consumer<Home> mover) {
    this.id = id;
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
              || (isFree(own, theirs, isVoter, isStranded) && prevails(theirs, stranger, own))) {
            moveUnlessDataIsLost(own, theirs);
          } else if (referred == null) {
            referral =
                founder(theirs.cluster, theirs.topology)
                    .filter(node -> !node.hasFailed())
                    .orElse(null);
          }
        });
  }

  /**
   * Moves this node, unless the merge would hide data of its cluster. Even an empty node stays
   * then, because the others need its slots and its vote.
   */
  private void moveUnlessDataIsLost(String own, Home theirs) {
    Topology ours = home.get().topology;
    String conflict = conflict(ours, theirs.topology);
    if (conflict == null) {
      mover.accept(theirs);
    } else {
      askOwners(own, ours.slotOwners().iterator(), theirs, conflict);
    }
  }

  /** Asks one slot owner after the other, and moves this node if none of them has data. */
  private void askOwners(String own, Iterator<Node> owners, Home theirs, String conflict) {
    isAsking = owners.hasNext();
    if (!isAsking) {
      mover.accept(theirs);
      return;
    }
    Node owner = owners.next();
    Consumer<Home> then =
        its -> {
          isAsking = false;
          if (!own.equals(membership.cluster()) || (its.cluster == null && !owner.hasFailed())) {
            return; // the next comparison asks again
          } else if (!own.equals(its.cluster) || !its.hasData) {
            askOwners(own, owners, theirs, conflict);
          } else if (!conflict.equals(refusal)) {
            refusal = conflict;
            LOG.error(
                "This node's cluster has data, so it does not join cluster {}, which {}",
                theirs.cluster,
                conflict);
          }
        };
    if (owner.id().equals(id)) {
      then.accept(home.get());
    } else {
      MemberMetadata seen = gossip.find(owner.id());
      ask(seen == null ? owner.busAddress() : seen.address(), then);
    }
  }

  /** Describes why the data of our cluster would be unusable in theirs; null if it would not be. */
  private static @Nullable String conflict(Topology ours, Topology theirs) {
    for (Node owner : ours.slotOwners()) {
      for (Node rival : theirs.slotOwners()) {
        if (ours.node(rival.id()) == null
            && ours.slots(owner.id()).intersects(theirs.slots(rival.id()))) {
          return "serves the same slots";
        }
      }
    }
    if (ours.stores().all().stream().anyMatch(theirs.stores()::conflictsWith)) {
      return "has another store with the name or number of one of its own";
    }
    // A cluster that has never had a catalog adopts that of a node that joins it.
    SharedCatalog catalog = SharedCatalog.of(theirs.shared());
    return catalog.revision().isEmpty()
            || catalog.entries().containsAll(SharedCatalog.of(ours.shared()).entries())
        ? null
        : "lacks one of its indexes or tables";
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

  /**
   * Whether this node may decide to move. A replica that may have data waits for its primary, and
   * any node waits for its own cluster's topology while there is hope of getting it.
   */
  private boolean isFree(String own, Home theirs, boolean isVoter, boolean isStranded) {
    Home ours = home.get();
    Node self = ours.topology.node(id);
    if (self == null) {
      return isStranded || !(isVoter || isThere(own));
    }
    String primary = self.primary();
    if (primary == null || ours.stage != Stage.HAS_SLOTS) {
      return true;
    }
    // A node drops its copies when it joins, but only those of slots that have an owner by then.
    return !stays(primary, own)
        && ours.topology.slots(primary).stream()
            .allMatch(slot -> theirs.topology.owner(slot) != null);
  }

  private boolean isThere(String cluster) {
    return gossip.others().stream().anyMatch(metadata -> cluster.equals(metadata.cluster()));
  }

  /** Whether, as far as gossip knows, the node is still in the given cluster. */
  private boolean stays(String node, String cluster) {
    MemberMetadata metadata = gossip.find(node);
    return metadata == null || cluster.equals(metadata.cluster());
  }

  private boolean prevails(Home theirs, String stranger, String own) {
    Home ours = home.get();
    int size = theirs.topology.nodes().size();
    int ownSize = ours.topology.nodes().size();
    if (theirs.stage == Stage.HAS_SLOTS && ours.stage != Stage.HAS_SLOTS) {
      return true;
    } else if (!mayCompare(ours, own, theirs, stranger)) {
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

  /** A founder that has failed does not count, nor does a replica, which waits for its primary. */
  private static boolean speaksFor(String node, @Nullable String cluster, Topology topology) {
    return founder(cluster, topology)
        .map(founder -> founder.id().equals(node) || founder.hasFailed() || !founder.isPrimary())
        .orElse(true);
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
        .exceptionally(failure -> new Home(null, Topology.EMPTY, false, Stage.EMPTY, false))
        .thenAcceptAsync(then, loop);
  }
}
