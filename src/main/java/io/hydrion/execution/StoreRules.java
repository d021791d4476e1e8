package io.hydrion.execution;

import io.hydrion.protocol.CommandError;
import io.hydrion.session.DatabaseKey;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.NamedStore;
import io.hydrion.store.Partition;
import io.hydrion.store.Stores;
import io.hydrion.store.arena.StoreFullException;
import io.hydrion.util.ByteKey;
import java.util.LinkedHashSet;
import java.util.Set;

/**
 * What named stores add before and after a handler, under its locks. Belongs to a worker, and is
 * only used once there is a store.
 */
public final class StoreRules {
  private final Worker worker;
  private final Keyspace keyspace;
  private final Stores stores;
  private final Entry entry = new Entry();

  /** The keys that the running command has written in stores that have rules for them. */
  private Set<DatabaseKey> written = new LinkedHashSet<>();

  StoreRules(Worker worker) {
    this.worker = worker;
    keyspace = worker.context().keyspace();
    stores = keyspace.stores();
  }

  /**
   * Prepares a command.
   *
   * @throws CommandError if it cannot run
   */
  void begin(Request request) {
    if (!stores.exists(request.db().index()) && !request.isGlobal()) {
      throw new CommandError("ERR the selected store has been dropped");
    }
  }

  /** When a key expires that a command writes without an expiry. */
  long defaultExpiry(Request request, NamedStore store) {
    long ttl = store.ttlMillis();
    return ttl == 0 || request.isReplaying() ? Partition.NEVER : worker.nowMillis() + ttl;
  }

  /** Notes a key for {@link #finish}. */
  void written(NamedStore store, Entry key) {
    if (store.ttlMillis() > 0) {
      written.add(new DatabaseKey(store.database(), new ByteKey(key.copyKey())));
    }
  }

  /** Takes {@link #written} back. */
  void exempt(int database, Entry key) {
    written.remove(new DatabaseKey(database, new ByteKey(key.copyKey())));
  }

  /** Applies the settings of their stores to the keys that a command has written and logged. */
  public void finish(Request request) {
    if (written.isEmpty()) {
      return;
    }
    Set<DatabaseKey> keys = written;
    written = new LinkedHashSet<>();
    for (DatabaseKey key : keys) {
      byte[] name = key.key().bytes();
      entry.key(name, 0, name.length, keyspace.seed());
      Partition partition = keyspace.shardOfSlot(entry.slot()).partition(key.database());
      NamedStore store = stores.of(key.database());
      if (store != null && partition != null && partition.find(entry)) {
        try {
          expire(key, partition, defaultExpiry(request, store));
        } catch (StoreFullException full) {
          // The command has succeeded. The key stays as it is until its next write.
        }
      }
    }
    entry.clear();
  }

  private void expire(DatabaseKey key, Partition partition, long at) {
    if (at == Partition.NEVER) {
      return;
    } else if (!entry.hasExpiry()) {
      partition.setExpiry(entry, at);
    }
    if (entry.expireAt() == at) {
      Effects unused =
          worker
              .effects()
              .begin(key.database(), 3)
              .word("PEXPIREAT")
              .bytes(key.key().bytes())
              .number(at);
    }
  }
}
