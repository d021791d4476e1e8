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
public final class Leftovers {
  private static final Logger LOG = LoggerFactory.getLogger(Leftovers.class);

  private final MigrationContext server;
  private final Cluster cluster;

  Leftovers(MigrationContext server) {
    this.server = server;
    cluster = server.cluster();
  }

  /** Returns the slots that this node is listed as receiving, and those with leftover keys. */
  BitSet find() {
    Topology topology = cluster.view().topology();
    String id = cluster.id();
    BitSet slots = leftover(server.keys().occupied(Slots.all()));
    slots.or(topology.copies(id).incoming());
    slots.andNot(topology.slots(id));
    return slots;
  }

  private BitSet leftover(BitSet slots) {
    BitSet found = new BitSet();
    slots.stream().filter(this::isLeftover).forEach(found::set);
    return found;
  }

  /**
   * Whether this node has no use for what it has of a slot. Unless that is known to be stale, it
   * may be the only copy, and stays while the owner has failed or nothing can be quarantined.
   */
  private boolean isLeftover(int slot) {
    TopologyView view = cluster.view();
    Topology topology = view.topology();
    Node owner = topology.owner(slot);
    UnownedSlots copies = topology.copies(cluster.id());
    Node self = view.self();
    // A node may become a replica during a removal, and then has its primary's data in these slots.
    return (self == null || self.isPrimary())
        && !view.isSelf(owner)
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
  void abandon(BitSet slots, boolean areCopies) {
    Topology before = cluster.view().topology();
    // The events stay hidden if their owner has failed, since it may have lost them.
    BitSet imported = before.liveSlots();
    imported.and(before.copies(cluster.id()).incoming());
    imported.and(slots);
    String error = cluster.change(new TopologyChange.Abandon(slots, cluster.id()));
    try {
      if (error == null) {
        BitSet unwanted = leftover(slots);
        if (!areCopies) {
          quarantine(server.keys(), unwanted);
        }
        drop(server.keys(), unwanted);
        drop(server.streams(), leftover(imported));
      }
    } catch (IOException e) {
      error = e.toString();
    }
    if (error != null) {
      LOG.warn(
          "Data of {} slots of other nodes stays here for now: {}", slots.cardinality(), error);
    }
  }

  /** Quarantines one kind of contents of slots that this node does not own. */
  void quarantine(SlotContents contents, BitSet slots) throws IOException {
    contents.quarantine(slots, server.replication().quarantine(), cluster::isClosed);
  }

  /**
   * Drops this primary's hidden event streams of slots that have moved to a running node, so that
   * they can be scavenged. Blocks.
   */
  public void dropMovedStreams() {
    Topology topology = cluster.view().topology();
    BitSet moved = topology.liveSlots();
    moved.and(topology.copies(cluster.id()).stale());
    try {
      if (cluster.hasLease()) {
        drop(server.streams(), leftover(moved));
      }
    } catch (IOException e) {
      LOG.warn("The events of moved slots stay here for now: {}", e.toString());
    }
  }

  /** Whether this node has events in its own slots. Blocks. */
  public boolean ownsEvents() throws IOException {
    return !server.streams().occupied(cluster.view().topology().slots(cluster.id())).isEmpty();
  }

  /** Drops the events of a node that has been reset, and so has no slots. Blocks. */
  public void dropEvents(boolean areCopies) throws IOException {
    if (!areCopies) {
      quarantine(server.streams(), Slots.all());
    }
    server
        .streams()
        .drop(Slots.all(), slot -> !cluster.view().isSelf(cluster.view().topology().owner(slot)));
  }

  /** Drops one kind of contents of slots, for as long as they are leftovers. */
  void drop(SlotContents contents, BitSet slots) throws IOException {
    if (!slots.isEmpty()) {
      contents.drop(slots, this::isLeftover);
    }
  }
}
