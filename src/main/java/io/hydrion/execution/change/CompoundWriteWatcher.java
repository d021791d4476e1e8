package io.hydrion.execution.change;

import io.hydrion.execution.session.DatabaseKey;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.util.Slots;
import java.util.BitSet;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Notices conflicts with a query: transactions, scripts and multi-key commands that change several
 * of its keys. Thread-safe.
 */
public final class CompoundWriteWatcher implements KeyListener {
  private final int database;
  private final Predicate<KeyChange> isRead;

  /** The current write of each worker. */
  private final Map<ChangeOrigin, CompoundWriteTracker> writes = new ConcurrentHashMap<>();

  private final BitSet slots = new BitSet();
  private volatile boolean hasConflict;

  /** Creates a watcher of the keys that pass a test, which writers call under their locks. */
  public CompoundWriteWatcher(int database, Predicate<KeyChange> isRead) {
    this.database = database;
    this.isRead = isRead;
  }

  public boolean hasConflict() {
    return hasConflict;
  }

  /** Returns the slots of the conflicts. In a sharded cluster, each lies within one slot. */
  public synchronized BitSet slots() {
    return (BitSet) slots.clone();
  }

  private synchronized void add(int from, int to) {
    slots.set(from, to);
    hasConflict = true;
  }

  @Override
  public boolean wants(int changed, Entry key, String event) {
    return changed == database;
  }

  @Override
  public void keyChanged(KeyChange change, ChangeOrigin origin) {
    if (change.database() == database
        && origin.isCompound()
        && change.reason().isRequested()
        && isRead.test(change)
        && !writes
            .computeIfAbsent(origin, any -> new CompoundWriteTracker())
            .add(origin.compoundNumber(), new DatabaseKey(database, change.key()))
            .isEmpty()) {
      int slot = Slots.of(change.key().bytes(), 0, change.key().bytes().length);
      add(slot, slot + 1);
    }
  }

  @Override
  public void partitionReplaced(
      int shard,
      int replaced,
      @Nullable Partition before,
      @Nullable Partition after,
      ChangeOrigin origin) {
    if (replaced == database) {
      add(0, Slots.COUNT);
    }
  }
}
