package io.hydrion.execution;

import io.hydrion.execution.session.DatabaseKey;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.util.ByteKey;
import java.util.Collections;
import java.util.Iterator;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Keys to which clients of a writable replica have given an expiry. Its primary does not know of
 * them, so the replica has to delete them itself. Thread-safe.
 */
public final class LocalExpiries {
  private final Keyspace keyspace;
  private final Set<DatabaseKey> keys = ConcurrentHashMap.newKeySet();

  /** The keys that are still to be looked at in this round; belongs to the timers' thread. */
  private Iterator<DatabaseKey> round = Collections.emptyIterator();

  LocalExpiries(Keyspace keyspace) {
    this.keyspace = keyspace;
  }

  /** Records those keys of a command that have an expiry; their locks are held. */
  void track(Request request) {
    Entry entry = new Entry();
    int database = request.db().index();
    request.keys(
        (i, flags) -> {
          Partition partition =
              keyspace.shardOfSlot(request.key(i, entry).slot()).partition(database);
          if (partition != null && partition.find(entry) && entry.hasExpiry()) {
            keys.add(new DatabaseKey(database, new ByteKey(request.copy(i))));
          }
        });
  }

  /** The next key to look at; null at the end of each round. */
  public @Nullable DatabaseKey next() {
    if (round.hasNext()) {
      return round.next();
    }
    round = keys.iterator();
    return null;
  }

  public void forget(DatabaseKey key) {
    keys.remove(key);
  }

  /** Forgets all keys: they expire like all others now. */
  public void clear() {
    if (!keys.isEmpty()) {
      keys.clear();
    }
  }
}
