package io.hydrion.cluster.migration;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.cluster.topology.UnownedSlots;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import java.util.BitSet;
import java.util.stream.IntStream;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;

/** Keys left on this node by moves, in slots that moved away or never arrived. */
final class OrphanKeyCleaner {
  private static final Logger LOG = LogManager.getLogger(OrphanKeyCleaner.class);

  private OrphanKeyCleaner() {}

  /** The slots that have such keys, or are still moving. */
  static BitSet find(MigrationContext server) {
    UnownedSlots copies = server.cluster().view().topology().copies(server.cluster().id());
    Keyspace keyspace = server.context().keyspace();
    BitSet found = new BitSet();
    IntStream.concat(copies.incoming().stream(), copies.stale().stream())
        .forEach(
            slot -> {
              Partition partition = keyspace.shardOfSlot(slot).partition(0);
              found.set(slot, partition != null && partition.slotSize(slot) > 0);
            });
    return found;
  }

  /**
   * Deletes keys, once the cluster has agreed that their slots will not be handed over to this
   * node.
   */
  static void abandon(MigrationContext server, BitSet slots) {
    String error =
        server.cluster().change(new TopologyChange.Abandon(slots, server.cluster().id()));
    if (error == null) {
      remove(server, slots);
    } else {
      LOG.warn(
          "The keys of {} slots of other nodes stay here for now: {}", slots.cardinality(), error);
    }
  }

  /** Deletes the keys of those slots that the topology calls stale. */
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
