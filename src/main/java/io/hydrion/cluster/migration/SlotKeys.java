package io.hydrion.cluster.migration;

import io.hydrion.durability.Quarantine;
import io.hydrion.execution.CommandExecutor;
import io.hydrion.execution.Database;
import io.hydrion.execution.Worker;
import io.hydrion.memory.Heap;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import io.hydrion.util.NameBatch;
import it.unimi.dsi.fastutil.longs.LongArrayList;
import java.io.IOException;
import java.util.BitSet;
import java.util.function.BooleanSupplier;
import java.util.function.IntPredicate;

/** The keys of slots, in all databases. */
record SlotKeys(MigrationContext server) implements SlotContents {
  /** Keys are dropped in steps, each of which holds a shard's lock for about this many. */
  private static final int KEYS_PER_STEP = 64;

  /**
   * The longest key name that is copied for deletion; a copy of a longer name might not fit in
   * memory. Such keys are never on disk, so they are deleted by their memory location.
   */
  private static final int COPIED_MAX = Heap.UNCHECKED_MAX;

  @Override
  public BitSet occupied(BitSet slots) {
    BitSet found = new BitSet();
    slots.stream()
        .filter(slot -> server.context().keyspace().slotSize(slot) > 0)
        .forEach(found::set);
    return found;
  }

  @Override
  public void quarantine(BitSet slots, Quarantine to, BooleanSupplier isAborted)
      throws IOException {
    BitSet found = occupied(slots);
    found.andNot(server.replication().copiedSlots());
    if (!found.isEmpty()) {
      to.save("leftover-keys", found, nothing -> {}, isAborted);
    }
  }

  @Override
  public Export export(BitSet slots, Sink to, BooleanSupplier isAborted) {
    return new KeyExport(server, slots, to, isAborted);
  }

  @Override
  public void drop(BitSet slots, IntPredicate mayDrop) {
    Keyspace keyspace = server.context().keyspace();
    Worker worker = new Worker(server.context());
    try {
      for (int slot = slots.nextSetBit(0); slot >= 0; slot = slots.nextSetBit(slot + 1)) {
        for (int database = 0; database < keyspace.databases(); database++) {
          long cursor = 0;
          while (keyspace.slotSize(database, slot) > 0 && mayDrop.test(slot)) {
            cursor = removeSome(worker, database, slot, cursor, mayDrop);
            // Yield between deletion batches, so that clients on a single-core machine do not wait
            // for a whole OS time slice.
            Thread.yield();
          }
        }
      }
    } finally {
      worker.retire();
    }
  }

  /**
   * Removes one batch of a slot's keys. Returns a cursor, so that the next batch does not rescan
   * the emptied buckets.
   */
  private long removeSome(
      Worker worker, int database, int slot, long cursor, IntPredicate mayDrop) {
    Keyspace keyspace = server.context().keyspace();
    CommandExecutor executor = server.executor();
    Shard shard = keyspace.shardOfSlot(slot);
    NameBatch keys = new NameBatch();
    LongArrayList uncopied = new LongArrayList();
    worker.readClock();
    executor.begin(worker, shard.index());
    try {
      Partition partition = shard.partition(database);
      if (partition == null || partition.slotSize(slot) == 0 || !mayDrop.test(slot)) {
        return 0;
      }
      Entry entry = new Entry();
      do {
        long next =
            partition
                .scanner()
                .scan(
                    slot,
                    cursor,
                    entry,
                    key -> {
                      if (key.keyLength() > COPIED_MAX) {
                        uncopied.add(key.element());
                      } else {
                        keys.add(key.bytes(), key.storedKeyOffset(), key.keyLength());
                      }
                    });
        cursor = keys.hasOverflowed() ? cursor : next;
      } while (cursor != 0
          && keys.size() < KEYS_PER_STEP
          && uncopied.isEmpty()
          && !keys.hasOverflowed());
      Database db = worker.request().db();
      db.select(database);
      for (int i = 0; i < uncopied.size(); i++) {
        if (partition.scanner().findAgain(entry, slot, uncopied.getLong(i))) {
          db.signals().moved(entry);
          partition.delete(entry);
        }
      }
      for (byte[] key : keys) {
        if (partition.find(entry.key(key, 0, key.length, keyspace.seed()))) {
          db.signals().moved(entry);
          partition.delete(entry);
        }
      }
    } finally {
      executor.end(worker);
    }
    executor.settle(worker);
    return cursor;
  }
}
