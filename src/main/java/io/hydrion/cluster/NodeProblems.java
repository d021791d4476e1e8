package io.hydrion.cluster;

import static io.hydrion.config.Directives.CLUSTER_NODE_TIMEOUT;

import io.hydrion.cluster.topology.ClusterHealth;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyView;
import io.hydrion.cluster.topology.UnownedSlots;
import io.hydrion.execution.ServerContext;
import io.hydrion.replication.PrimaryLink;
import io.hydrion.replication.Replication;
import io.hydrion.util.Slots;
import io.hydrion.util.io.Addresses;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Describes this node's problems and their remedies for operators. Each text continues a sentence
 * that begins with the node's address. Thread-safe.
 */
public final class NodeProblems {
  /**
   * The number of node timeouts after which a normally transient state is reported as a problem.
   */
  private static final int LASTING_TIMEOUTS = 5;

  private final Cluster cluster;
  private final ServerContext context;
  private final Replication replication;

  /**
   * For each of this node's slots with an unfinished key-by-key migration, the time when that was
   * first seen. Only {@link #check} uses it.
   */
  private final Map<Integer, Long> openMillis = new HashMap<>();

  private volatile @Nullable String openSlot;
  private volatile @Nullable String orphanKeys;

  public NodeProblems(Cluster cluster, ServerContext context, Replication replication) {
    this.cluster = cluster;
    this.context = context;
    this.replication = replication;
  }

  /** Returns descriptions of this node's current problems. Does not block. */
  public List<String> list() {
    Stream<String> own =
        Stream.of(
                writeError(),
                replication.quarantine().problem(),
                brokenLink(),
                importMode(),
                cluster.libraries().problem(),
                openSlot,
                orphanKeys)
            .filter(Objects::nonNull);
    return Stream.concat(own, cluster.stores().problems().stream()).toList();
  }

  /**
   * Scans the slots for unfinished migrations and orphaned keys. This is too slow to do for every
   * report, so one thread calls it periodically.
   */
  public void check() {
    TopologyView view = cluster.view();
    openSlot = findOpenSlot(view);
    String found = findOrphanKeys(view);
    // Discard the result if the topology changed during the scan, because this node may now own the
    // keys that looked orphaned.
    if (view == cluster.view()) {
      orphanKeys = found;
    }
  }

  private boolean hasLasted(long sinceMillis) {
    return context.clock().monotonicMillis() - sinceMillis
        >= LASTING_TIMEOUTS * context.settings().get(CLUSTER_NODE_TIMEOUT);
  }

  private @Nullable String writeError() {
    String error = context.flags().diskError();
    return error == null
        ? null
        : ClusterHealth.diskProblem("refuses writes", error.split("\\. ", 2)[0]);
  }

  private @Nullable String brokenLink() {
    PrimaryLink link = replication.link();
    PrimaryLink.Failure failure = link != null ? link.failure() : null;
    return link != null
            && failure != null
            && !cluster.view().hasLeft()
            && hasLasted(failure.sinceMillis())
        ? "cannot follow its primary %s, and keeps trying. The last error is: %s"
            .formatted(Addresses.text(link.host(), link.port()), failure.reason())
        : null;
  }

  private @Nullable String importMode() {
    return context.flags().isImporting()
            && context.sessions().all().stream().noneMatch(each -> each.modes().isImportSource)
        ? "neither expires nor evicts keys, although no import is connected. Send it CONFIG SET"
            + " import-mode no."
        : null;
  }

  private @Nullable String findOpenSlot(TopologyView view) {
    Topology topology = view.topology();
    openMillis.keySet().retainAll(topology.moves().keySet());
    String found = null;
    for (int slot : topology.moves().keySet()) {
      long since = openMillis.computeIfAbsent(slot, any -> context.clock().monotonicMillis());
      Node target = topology.target(slot);
      if (found == null
          && view.isSelf(topology.owner(slot))
          && target != null
          && hasLasted(since)) {
        found =
            "has left slot %s open, on its way to %s. Unless a reshard is still running, close it with redis-cli --cluster fix.%s"
                .formatted(
                    slot,
                    target.info().address(),
                    context.keyspace().stores().isSingle()
                        ? ""
                        : " That moves only database 0: first SELECT each other one here, and"
                            + " MIGRATE its keys.");
      }
    }
    return found;
  }

  /**
   * Describes any orphaned keys: local keys in other nodes' slots that no migration accounts for,
   * and that will therefore never be deleted.
   */
  private @Nullable String findOrphanKeys(TopologyView view) {
    Node self = view.self();
    if (self == null || !self.isPrimary() || !cluster.hasLease()) {
      return null;
    }
    Topology topology = view.topology();
    UnownedSlots moving = topology.copies(self.id());
    for (int slot = 0; slot < Slots.COUNT; slot++) {
      Node owner = topology.owner(slot);
      if (!view.serves(slot)
          && context.keyspace().slotSize(slot) > 0
          && owner != null
          && !view.isSelf(owner)
          && !view.isSelf(topology.target(slot))
          && !moving.incoming().get(slot)
          && !moving.stale().get(slot)) {
        return "has keys that no client sees, as %s owns their slot. Send it CLUSTER SETSLOT %s IMPORTING %s, and run redis-cli --cluster fix."
            .formatted(owner.info().address(), slot, owner.id());
      }
    }
    return null;
  }
}
