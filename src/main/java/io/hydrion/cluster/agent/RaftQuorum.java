package io.hydrion.cluster.agent;

import io.hydrion.cluster.topology.ClusterHealth;
import io.hydrion.cluster.topology.MetadataQuorum;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The {@link MetadataQuorum} for nodes in separate processes. It delegates to a {@link
 * ClusterAgent}, which CLUSTER RESET replaces so that no state of the old cluster survives.
 * Thread-safe.
 */
public final class RaftQuorum implements MetadataQuorum {
  private static final Logger LOG = LoggerFactory.getLogger(RaftQuorum.class);

  /** Starts an agent from the node's directory. */
  @FunctionalInterface
  public interface Starter {
    ClusterAgent start(int port) throws IOException;
  }

  private final Starter starter;
  private final int port;
  private final List<Consumer<Topology>> listeners = new CopyOnWriteArrayList<>();
  private volatile ClusterAgent current;

  /**
   * Whether a CLUSTER RESET is in progress, so that listeners may still have the old cluster's
   * topology.
   */
  private volatile boolean isResetting;

  // The following fields are guarded by this.
  private @Nullable Service service;
  private volatile boolean isClosed;

  /**
   * Starts the cluster agent, which begins to discover other nodes.
   *
   * @param port the cluster bus port; 0 picks a free one
   */
  public RaftQuorum(int port, Starter starter) throws IOException {
    this.starter = starter;
    ClusterAgent first = starter.start(port);
    current = first;
    this.port = first.port();
    first.state.feed().add(this::tell);
    first.awaitOwnCluster();
    first.changes.rejected().thenRunAsync(() -> restart(first), Thread::startVirtualThread);
  }

  private synchronized void restart(ClusterAgent rejected) {
    try {
      if (current == rejected && !isClosed) {
        reset(id(), id());
      }
    } catch (IOException | RuntimeException e) {
      LOG.error("This node cannot start over as a lone node", e);
    }
  }

  @Override
  public synchronized void reset(String id, String nextId) throws IOException {
    if (isClosed) {
      throw new IOException("The server is shutting down");
    }
    current.reset(nextId);
    isResetting = true;
    current = starter.start(port);
    current.state.feed().add(this::tell);
    if (service != null) {
      current.serve(service);
    }
    current.awaitOwnCluster();
    tell(current.topology());
    isResetting = false;
  }

  private void tell(Topology topology) {
    listeners.forEach(listener -> listener.accept(topology));
  }

  /** The id of this node: 40 hexadecimal digits. */
  public String id() {
    return current.id();
  }

  /**
   * Whether this new node has loaded keys or events, which prevents it from joining a cluster
   * through its seeds.
   */
  public boolean hasStrayData() {
    return current.local.mayLackSlotsForItsData();
  }

  /** The port on which the cluster bus listens. */
  public int port() {
    return port;
  }

  @Override
  public void onChange(Consumer<Topology> listener) {
    listeners.add(listener);
  }

  @Override
  public synchronized void serve(String self, Service service) {
    this.service = service;
    current.serve(service);
  }

  @Override
  public boolean hasLease() {
    return current.hasLease() && !isResetting;
  }

  @Override
  public boolean isInGracePeriod() {
    return current.isInGracePeriod();
  }

  @Override
  public boolean awaitsRedundancy() {
    return !current.sender.hasBeenRedundant();
  }

  @Override
  public String leaseProblem() {
    return current.leaseProblem();
  }

  @Override
  public boolean isStartingOrStopping() {
    return isClosed || current.state.phase() == AgentPhase.STARTING;
  }

  @Override
  public Topology topology() {
    return current.topology();
  }

  @Override
  public Topology lastKnown() {
    return current.sharedState.lastKnown();
  }

  @Override
  public void fetchSharedState() {
    current.fetchSharedState();
  }

  @Override
  public boolean mayHaveOldUsers() {
    return current.sharedState.mayHaveOldUsers();
  }

  @Override
  public void saveEverywhere() {
    current.sharedState.saveEverywhere();
  }

  @Override
  public CompletableFuture<Topology> propose(TopologyChange change) {
    return current.propose(change);
  }

  @Override
  public CompletableFuture<Void> meet(String address) {
    return current.meetings.meet(address);
  }

  @Override
  public CompletableFuture<Topology> learn(String node) {
    return current.learn(node);
  }

  @Override
  public CompletableFuture<byte[]> ask(String node, byte[] question, long timeoutMillis) {
    return current.ask(node, question, timeoutMillis);
  }

  @Override
  public long offset(String node) {
    return current.heartbeats.offset(node);
  }

  @Override
  public ClusterHealth health() {
    return current.health();
  }

  @Override
  public List<Link> links() {
    return current.state.bus.links();
  }

  @Override
  public CompletableFuture<Void> released() {
    return current.state.released();
  }

  @Override
  public Map<String, Long> recover() throws IOException {
    return current.recovery.recover();
  }

  @Override
  public void planReturn(boolean returns) throws IOException {
    current.state.membership.planReturn(returns);
  }

  @Override
  public synchronized void close() {
    isClosed = true;
    current.close();
  }
}
