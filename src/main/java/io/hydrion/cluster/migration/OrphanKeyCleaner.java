package io.hydrion.cluster.migration;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.cluster.topology.UnownedSlots;
import io.hydrion.store.Keyspace;
import java.io.IOException;
import java.util.BitSet;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Removes keys that slot migrations have left on this node, in slots that moved away or whose
 * import never completed.
 */
final class OrphanKeyCleaner {
  private static final Logger LOG = LoggerFactory.getLogger(OrphanKeyCleaner.class);

  private OrphanKeyCleaner() {}

  /**
   * Returns the slots that this node does not own but has keys in, because of a past or running
   * migration.
   */
  static BitSet find(MigrationContext server) {
    UnownedSlots copies = server.cluster().view().topology().copies(server.cluster().id());
    return withKeys(server, IntStream.concat(copies.incoming().stream(), copies.stale().stream()));
  }

  /**
   * Whether this node must remove stale keys before it may serve the given slots: those in these
   * slots, and all others too if it has no slots yet.
   */
  static boolean delays(MigrationContext server, BitSet slots) {
    Topology topology = server.cluster().view().topology();
    String id = server.cluster().id();
    boolean isFirst = !topology.hasSlots(id);
    IntStream stale = topology.copies(id).stale().stream();
    return !withKeys(server, stale.filter(slot -> isFirst || slots.get(slot))).isEmpty();
  }

  private static BitSet withKeys(MigrationContext server, IntStream slots) {
    Keyspace keyspace = server.context().keyspace();
    BitSet found = new BitSet();
    slots.filter(slot -> keyspace.slotSize(slot) > 0).forEach(found::set);
    return found;
  }

  /**
   * Deletes the keys of the given slots, once the cluster has agreed that the slots will not be
   * handed over to this node.
   *
   * @param areCopies whether another node is known to have the keys; if not, they are first saved
   *     to a quarantine file
   */
  static void abandon(MigrationContext server, BitSet slots, boolean areCopies) {
    String error =
        server.cluster().change(new TopologyChange.Abandon(slots, server.cluster().id()));
    if (error == null && !areCopies) {
      BitSet stale = (BitSet) slots.clone();
      stale.and(server.cluster().view().topology().copies(server.cluster().id()).stale());
      try {
        quarantine(server, stale);
      } catch (IOException e) {
        error = e.toString();
      }
    }
    if (error == null) {
      remove(server, slots);
    } else {
      LOG.warn(
          "The keys of {} slots of other nodes stay here for now: {}", slots.cardinality(), error);
    }
  }

  /** Quarantines the keys of slots that this node does not own, if there are any. */
  static void quarantine(MigrationContext server, BitSet slots) throws IOException {
    BitSet found = withKeys(server, slots.stream());
    found.andNot(server.replication().copiedSlots());
    if (!found.isEmpty()) {
      server
          .replication()
          .quarantine()
          .save("leftover-keys", found, nothing -> {}, server.cluster()::isClosed);
    }
  }

  /**
   * Deletes the keys of the given slots, provided that the topology marks this node's copies as
   * stale.
   */
  static void remove(MigrationContext server, BitSet slots) {
    Cluster cluster = server.cluster();
    SlotRemoval removal = new SlotRemoval(server.context(), server.executor());
    try {
      removal.removeAll(
          slots, slot -> cluster.view().topology().copies(cluster.id()).stale().get(slot));
    } finally {
      removal.close();
    }
  }
}
