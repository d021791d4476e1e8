package io.hydrion.cluster.topology;

import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/** The metadata quorum of nodes within one process: a cluster of one, or a test. */
public final class LocalQuorum implements MetadataQuorum {
  private final List<Consumer<Topology>> listeners = new CopyOnWriteArrayList<>();
  private final Map<String, Service> services = new ConcurrentHashMap<>();
  private volatile Topology topology = Topology.EMPTY;

  @Override
  public Topology topology() {
    return topology;
  }

  @Override
  public synchronized CompletableFuture<Topology> propose(TopologyChange change) {
    return apply(topology, change);
  }

  private CompletableFuture<Topology> apply(Topology base, TopologyChange change) {
    try {
      topology = base.with(change);
      listeners.forEach(listener -> listener.accept(topology));
      return CompletableFuture.completedFuture(topology);
    } catch (ChangeRefusedException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  /** Sets {@link Topology#shared} back to an earlier state. */
  public synchronized void restoreShared(Map<String, String> earlier) {
    Map<String, String> values = new HashMap<>(earlier);
    if (SharedCatalog.revision(earlier).isEmpty()
        && !SharedCatalog.revision(topology.shared()).isEmpty()) {
      // Nodes follow only a catalog that has a revision.
      values.putAll(SharedCatalog.of(earlier).change(List.of(), "empty").values());
    }
    if (SharedLibraries.revision(earlier).isEmpty()
        && !SharedLibraries.revision(topology.shared()).isEmpty()) {
      values.putAll(SharedLibraries.of(earlier).change(Map.of(), "empty").values());
    }
    if (!values.equals(topology.shared())) {
      apply(topology.withoutShared(), new TopologyChange.Share(values, Map.of())).join();
    }
  }

  @Override
  public CompletableFuture<Topology> learn(String node) {
    return CompletableFuture.completedFuture(topology);
  }

  @Override
  public void serve(String self, Service service) {
    services.put(self, service);
  }

  @Override
  public CompletableFuture<byte[]> ask(String node, byte[] question, long timeoutMillis) {
    Service service = services.get(node);
    return service == null
        ? CompletableFuture.failedFuture(new IOException(node + " is not there"))
        : service.answer(question).orTimeout(timeoutMillis, TimeUnit.MILLISECONDS);
  }

  @Override
  public void onChange(Consumer<Topology> listener) {
    listeners.add(listener);
  }

  @Override
  public boolean hasLease() {
    return true;
  }

  @Override
  public long offset(String node) {
    Service service = services.get(node);
    return service == null ? 0 : service.offset();
  }

  /**
   * Asks the replica directly, because an in-process cluster has no leader that tracks in-sync
   * replicas.
   */
  @Override
  public boolean isSynced(Node replica) {
    Service service = services.get(replica.id());
    return service != null ? service.isSynced() : replica.isInSync();
  }

  @Override
  public ClusterHealth health() {
    ClusterHealth health = ClusterHealth.LOCAL;
    for (Node node : topology.nodes()) {
      Service service = services.get(node.id());
      if (service != null) {
        health = health.withProblemsOf(node.info(), service.problems());
      }
    }
    return health.withDifferences(
        topology,
        node -> {
          Service service = services.get(node);
          return service == null ? null : service.settings();
        });
  }

  /** Only returns the nodes' offsets, because an in-process quorum cannot lose its majority. */
  @Override
  public Map<String, Long> recover() {
    return topology.nodes().stream()
        .filter(node -> !node.hasFailed())
        .collect(Collectors.toMap(Node::id, node -> offset(node.id())));
  }

  /** Only changes the node's ID, because an in-process node has no other cluster to go to. */
  @Override
  public void reset(String id, String nextId) {
    Service service = services.remove(id);
    if (service != null) {
      services.put(nextId, service);
    }
  }

  @Override
  public void close() {}
}
