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

  /** The keys still to be checked for expiry in this cycle. Only the timer thread uses it. */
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

  /** Returns the next key to check for expiry, or null at the end of each cycle. */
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

  /** Stops tracking all keys, because normal expiry now covers them. */
  public void clear() {
    if (!keys.isEmpty()) {
      keys.clear();
    }
  }
}
