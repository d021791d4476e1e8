package io.hydrion.execution;

import io.hydrion.execution.change.KeyListener.Replacement;
import io.hydrion.execution.change.KeyListeners;
import io.hydrion.execution.session.BlockedClients;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import io.hydrion.store.policy.MissRatioCurve;

/** Changes whole databases, in constant time. The locks of all shards are held. */
public final class Databases {
  private Databases() {}

  /**
   * Removes all keys and definitions of the selected database. Publishes no events.
   *
   * @param lazily whether Redis would free them in the background
   */
  public static void flush(Database db, boolean lazily) {
    Worker worker = db.worker();
    Keyspace keyspace = worker.context().keyspace();
    MissRatioCurve curve = keyspace.stores().curve(db.index());
    if (curve != null) {
      curve.flushed();
    }
    KeyListeners listeners = begin(worker);
    for (int i = 0; i < keyspace.shardCount(); i++) {
      Partition partition = keyspace.shard(i).partition(db.index());
      if (partition != null) {
        listeners.partitionReplaced(i, db.index(), partition, null, db.signals());
        worker.stats().dirty += partition.size();
        worker.stats().lazyFreed += lazily ? partition.size() : 0;
        keyspace.shard(i).drop(db.index());
      }
      allReady(worker, i, db.index());
    }
    if (worker.isNested()) {
      keyspace.catalog().beginCompoundChange();
    }
    keyspace.catalog().flush(db.index());
    listeners.keysReplaced(Replacement.FLUSH, db.signals());
  }

  /** Deletes a store with all its keys. */
  public static void dropStore(Database db, int database) {
    int selected = db.index();
    db.select(database);
    flush(db, false);
    db.select(selected);
    db.worker().context().keyspace().stores().drop(database);
  }

  /**
   * Swaps the keys of two databases. In a full sync, {@code other} is the hidden database that
   * holds the primary's data.
   */
  public static void swap(Database db, int one, int other) {
    Worker worker = db.worker();
    Keyspace keyspace = worker.context().keyspace();
    KeyListeners listeners = begin(worker);
    boolean isFullSync = other >= keyspace.stores().capacity();
    for (int i = 0; i < keyspace.shardCount() && one != other; i++) {
      Shard shard = keyspace.shard(i);
      Partition first = shard.partition(one);
      Partition second = shard.partition(other);
      listeners.partitionReplaced(i, one, first, second, db.signals());
      if (!isFullSync) {
        listeners.partitionReplaced(i, other, second, first, db.signals());
      }
      shard.swap(one, other);
      allReady(worker, i, one);
      allReady(worker, i, other);
    }
    listeners.keysReplaced(isFullSync ? Replacement.FULL_SYNC : Replacement.SWAP, db.signals());
    worker.stats().dirty++;
  }

  private static KeyListeners begin(Worker worker) {
    worker.keyChanges().deliver();
    worker.context().keyspace().markIncomplete();
    return worker.context().keyListeners();
  }

  /** Signals to the clients that are blocked on a partition's keys that they may now be served. */
  private static void allReady(Worker worker, int shard, int database) {
    BlockedClients waiters = worker.context().waiters();
    if (waiters.size() > 0) {
      waiters.awaited(shard, database).forEach(worker.changes()::addReady);
    }
  }
}
