package io.hydrion.cluster.migration;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.persistence.rdb.RdbPayloads;
import io.hydrion.persistence.rdb.encoding.RdbString;
import io.hydrion.protocol.Replies;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Partition;
import io.hydrion.util.Slots;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.util.BitSet;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Undoes the unfinished key-by-key moves in a topology of an earlier build; see {@link
 * Topology#splitSlots}. The target of such a move returns its keys to the owner, and then has mere
 * {@link Leftovers}. This may be repeated after any failure, since nobody writes to a split slot.
 */
final class SplitSlots {
  private static final Logger LOG = LoggerFactory.getLogger(SplitSlots.class);

  private SplitSlots() {}

  /** Returns a split slot whose keys this node can return now, or none. */
  static BitSet find(Cluster cluster) {
    Topology topology = cluster.view().topology();
    for (Map.Entry<Integer, String> split : topology.splitSlots().entrySet()) {
      if (split.getValue().equals(cluster.id()) && topology.liveSlots().get(split.getKey())) {
        return Slots.only(split.getKey());
      }
    }
    return new BitSet();
  }

  /** Returns the keys of the slot that {@link #find} has found, and lets its owner serve it. */
  static void reunite(MigrationContext server, BitSet slots) {
    Cluster cluster = server.cluster();
    int slot = slots.nextSetBit(0);
    String error = cluster.catchUp();
    Node owner = cluster.view().topology().owner(slot);
    try {
      if (error == null && owner != null && find(cluster).equals(slots)) {
        server
            .snapshots()
            .readSlots(
                slots,
                () -> {},
                rdb -> {
                  try (Disk.Input file = rdb.open()) {
                    RdbPayloads.read(file, name -> true, new Returner(cluster, owner));
                  }
                },
                cluster::isClosed);
        error = cluster.change(new TopologyChange.Split(slot, null));
      }
    } catch (IOException e) {
      error = e.toString();
    }
    if (error != null) {
      LOG.warn("The keys of slot {} have not been returned to its owner yet: {}", slot, error);
    }
  }

  /** Restores each key on the owner, unless that has the key: clients have seen its copy. */
  private record Returner(Cluster cluster, Node owner) implements RdbPayloads.Sink {
    @Override
    public void key(RdbPayloads.Key key) throws IOException {
      RespWriter restore = new RespWriter();
      restore.array(5);
      restore.bulk("RESTORE-ASKING");
      restore.bulk(key.name());
      restore.bulk(Long.toString(key.expireAt() == Partition.NEVER ? 0 : key.expireAt()));
      restore.bulk(key.payload().array(), 0, key.payload().size());
      restore.bulk("ABSTTL");
      byte[] reply = cluster.proxy().send(owner, key.database(), restore.toBytes()).join();
      String error = Replies.errorText(reply, reply.length);
      if (error != null && !error.startsWith("BUSYKEY")) {
        throw new IOException(error);
      }
    }

    @Override
    public void function(byte[] code) {}

    @Override
    public void auxField(String name, RdbString value) {}
  }
}
