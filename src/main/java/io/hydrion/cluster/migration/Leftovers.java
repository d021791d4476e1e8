package io.hydrion.cluster.migration;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.cluster.topology.TopologyView;
import io.hydrion.cluster.topology.UnownedSlots;
import io.hydrion.util.Slots;
import java.io.IOException;
import java.util.BitSet;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Removes what this node has of slots that it does not own, because they have moved away, were
 * given to another node, or never finished arriving.
 */
final class Leftovers {
  private static final Logger LOG = LoggerFactory.getLogger(Leftovers.class);

  private Leftovers() {}

  /** Returns the slots that this node is listed as receiving, and those with leftover keys. */
  static BitSet find(MigrationContext server) {
    Topology topology = server.cluster().view().topology();
    String id = server.cluster().id();
    BitSet slots = new BitSet();
    slots.set(0, Slots.COUNT);
    slots = leftover(server, server.keys().occupied(slots));
    slots.or(topology.copies(id).incoming());
    slots.andNot(topology.slots(id));
    return slots;
  }

  private static BitSet leftover(MigrationContext server, BitSet slots) {
    BitSet found = new BitSet();
    slots.stream().filter(slot -> isLeftover(server, slot)).forEach(found::set);
    return found;
  }

  /**
   * Whether this node has no use for what it has of a slot. Unless that is known to be stale, it
   * may be the only copy, and stays while the owner has failed or nothing can be quarantined.
   */
  private static boolean isLeftover(MigrationContext server, int slot) {
    Cluster cluster = server.cluster();
    TopologyView view = cluster.view();
    Topology topology = view.topology();
    Node owner = topology.owner(slot);
    UnownedSlots copies = topology.copies(cluster.id());
    return !view.isSelf(owner)
        && (copies.stale().get(slot)
            || (owner != null
                && !owner.hasFailed()
                && owner.info().group() == null
                && server.replication().quarantine().isOn()
                && !copies.incoming().get(slot)
                && !topology.splitSlots().containsKey(slot)));
  }

  /**
   * Drops the keys of the given slots, and the events of unfinished imports, once the cluster has
   * agreed that the slots will not be handed over to this node.
   *
   * @param areCopies whether another node is known to have the keys; if not, they are first saved
   *     to a quarantine file
   */
  static void abandon(MigrationContext server, BitSet slots, boolean areCopies) {
    Cluster cluster = server.cluster();
    Topology before = cluster.view().topology();
    // The events stay hidden if their owner has failed, since it may have lost them.
    BitSet imported = new BitSet();
    before.slotOwners().stream()
        .filter(owner -> !owner.hasFailed())
        .forEach(owner -> imported.or(before.slots(owner.id())));
    imported.and(before.copies(cluster.id()).incoming());
    imported.and(slots);
    String error = cluster.change(new TopologyChange.Abandon(slots, cluster.id()));
    try {
      if (error == null) {
        BitSet unwanted = leftover(server, slots);
        if (!areCopies) {
          quarantine(server, unwanted);
        }
        drop(server, server.keys(), unwanted);
        drop(server, server.streams(), leftover(server, imported));
      }
    } catch (IOException e) {
      error = e.toString();
    }
    if (error != null) {
      LOG.warn(
          "Data of {} slots of other nodes stays here for now: {}", slots.cardinality(), error);
    }
  }

  /** Quarantines the keys of slots that this node does not own, if there are any. */
  static void quarantine(MigrationContext server, BitSet slots) throws IOException {
    BitSet found = server.keys().occupied(slots);
    found.andNot(server.replication().copiedSlots());
    if (!found.isEmpty()) {
      server
          .replication()
          .quarantine()
          .save("leftover-keys", found, nothing -> {}, server.cluster()::isClosed);
    }
  }

  /** Quarantines the event streams of slots that this node does not own, if there are any. */
  static void quarantineStreams(MigrationContext server, BitSet slots) throws IOException {
    BitSet found = server.streams().occupied(slots);
    if (!found.isEmpty()) {
      server
          .replication()
          .quarantine()
          .save(
              "leftover-events",
              new BitSet(),
              to -> server.streams().writeTo(to, found),
              server.cluster()::isClosed);
    }
  }

  /** Drops one kind of contents of slots, for as long as they are leftovers. */
  static void drop(MigrationContext server, SlotContents contents, BitSet slots)
      throws IOException {
    if (!slots.isEmpty()) {
      contents.drop(slots, slot -> isLeftover(server, slot));
    }
  }
}
