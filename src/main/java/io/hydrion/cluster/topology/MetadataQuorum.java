package io.hydrion.cluster.topology;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * Totally orders the topology changes from all nodes, holds the topology, and carries messages from
 * node to node. The default methods suit nodes within one process, which need no votes.
 * Thread-safe.
 */
public interface MetadataQuorum extends AutoCloseable {
  /** The newest topology that this node knows. */
  Topology topology();

  /**
   * Like {@link #topology}, but a starting node has the one that it has saved or fetched, and never
   * goes back to an older one while it replays its Raft log. No slot may be served by it.
   */
  default Topology lastKnown() {
    return topology();
  }

  /** Lets a starting node update {@link #lastKnown} from other nodes. Blocks briefly. */
  default void fetchSharedState() {}

  /** Whether this node may have started with users that its cluster has changed since. */
  default boolean mayHaveOldUsers() {
    return false;
  }

  /** Waits until all nodes that answer promptly have applied and saved this node's topology. */
  default void saveEverywhere() {}

  /**
   * Proposes a change.
   *
   * @return a future that completes with the resulting topology as soon as this node has applied
   *     it; fails with {@link ChangeRefusedException}, or with an {@link IOException} when no
   *     majority answers in time
   */
  CompletableFuture<Topology> propose(TopologyChange change);

  /**
   * Unites this node's cluster with that of the node at an address (CLUSTER MEET).
   *
   * @param address its cluster bus, as {@code host:port}
   * @return completed when they are united, or when that takes more than a few seconds; fails with
   *     {@link ChangeRefusedException} if the nodes that would join have data
   */
  default CompletableFuture<Void> meet(String address) {
    return CompletableFuture.completedFuture(null);
  }

  /** Fetches another node's topology. The future completes with that topology or a newer one. */
  CompletableFuture<Topology> learn(String node);

  /** Handles requests from other nodes; must not block. */
  interface Service {
    CompletableFuture<byte[]> answer(byte[] question);

    /** The replication offset of this node. */
    long offset();

    /** Whether this node, as a replica, has received the data of its primary. */
    boolean isSynced();

    /**
     * Describes this node's problems and their remedies, which all nodes show in the cluster
     * status. Each text continues a sentence that begins with the node's address.
     */
    List<String> problems();

    /**
     * A hash of each value that should be the same on all nodes and is not the default, by the
     * directive's name.
     */
    Map<String, Integer> settings();

    /** Whether this node refuses writes because of its disk, or would as a primary. */
    boolean refusesWrites();

    /** Quarantines all events of this node in the background, if it has any. */
    CompletableFuture<?> quarantineEvents();
  }

  /** Sets the handler for requests from other nodes. */
  void serve(String self, Service service);

  /**
   * Sends a request to another node.
   *
   * @return the response; the future fails with an {@link IOException} if the node cannot answer or
   *     times out
   */
  CompletableFuture<byte[]> ask(String node, byte[] question, long timeoutMillis);

  /** Calls a listener with each new topology, in order, on one thread. */
  void onChange(Consumer<Topology> listener);

  /** Whether a majority has confirmed recently that this node may serve its slots. */
  boolean hasLease();

  /**
   * Whether a lease may arrive soon, because the last one has only just expired or the node has
   * just started.
   */
  default boolean isInGracePeriod() {
    return false;
  }

  /**
   * Whether the cluster has not yet been able to survive a node failure since this node started. A
   * rolling replacement of hosts must wait until this is false.
   */
  default boolean awaitsRedundancy() {
    return false;
  }

  /** Explains why this node has no lease, as a clause to embed in a message. */
  default String leaseProblem() {
    return "it has no lease";
  }

  /** Whether a replica has its primary's data, so that clients may be sent to it. */
  default boolean isSynced(Node replica) {
    return replica.isInSync();
  }

  /** Whether this node has had no lease since it started, or is giving it up to stop. */
  default boolean isStartingOrStopping() {
    return false;
  }

  /** The replication offset that another node had recently; 0: unknown. */
  long offset(String node);

  /**
   * An open connection to another node.
   *
   * @param isOutgoing whether this node has opened it
   * @param createdMillis when it was opened, in ms since the epoch
   * @param unsentBytes how much waits to be sent
   */
  record Link(String node, boolean isOutgoing, long createdMillis, long unsentBytes) {}

  default List<Link> links() {
    return List.of();
  }

  /** The cluster's health as the leader last reported it, about a second ago. */
  ClusterHealth health();

  /**
   * Makes sure that there is a leader. If no majority of the voters answers, the nodes that do
   * answer replace them. Blocks.
   *
   * @return by the id of each node that answers, its replication offset: 0 if it has no data,
   *     negative while it loads its files
   */
  Map<String, Long> recover() throws IOException;

  /** Sets whether this node, which is about to leave the cluster, rejoins at its next start. */
  default void planReturn(boolean returns) throws IOException {}

  /**
   * Returns a future that completes when this node has been removed and the cluster no longer needs
   * its vote.
   */
  default CompletableFuture<Void> released() {
    return CompletableFuture.completedFuture(null);
  }

  /**
   * Forgets the cluster and starts over. Blocks.
   *
   * @param nextId may be the current id only if the node has been {@link #released}
   */
  void reset(String id, String nextId) throws IOException;

  @Override
  void close();
}
