package io.hydrion.execution.change;

import io.hydrion.execution.session.ClusterState;
import io.hydrion.execution.session.DatabaseKey;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.WatchState.Watch;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.tier.TierException;
import io.hydrion.util.ByteKey;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Which clients watch which keys. A watch is added, and notified of a change, under the lock of its
 * key's shard, so a client learns of a change before EXEC can run. Removing a watch needs no shard
 * lock. Thread-safe.
 */
public final class Watches implements KeyListener {
  /*
   * This listener is registered only while some key is watched. The first WATCH registers it under
   * the lock of its key's shard, so the next thread to change the key sees it. The watch count has
   * its own monitor, so that unregistering after the last watch cannot race with a new
   * registration. The watches of each shard are guarded by the monitor of their map.
   */
  private final Keyspace keyspace;
  private final KeyListeners listeners;
  private final List<Map<DatabaseKey, List<Watch>>> byShard = new ArrayList<>();
  private final List<KeyHashFilter> filters = new ArrayList<>();
  private final AtomicInteger clients = new AtomicInteger();
  private volatile int keys;

  public Watches(Keyspace keyspace, KeyListeners listeners) {
    this.keyspace = keyspace;
    this.listeners = listeners;
    for (int i = 0; i < keyspace.shardCount(); i++) {
      byShard.add(new HashMap<>());
      filters.add(new KeyHashFilter());
    }
  }

  private synchronized void count(int delta) {
    boolean any = keys > 0;
    keys += delta;
    if (!any && keys > 0) {
      listeners.add(this);
    } else if (any && keys == 0) {
      listeners.remove(this);
    }
  }

  /** How many clients watch a key. */
  public int clients() {
    return clients.get();
  }

  /** How many distinct keys are watched, read without locks. */
  public int distinctKeys() {
    int sum = 0;
    for (Map<DatabaseKey, List<Watch>> map : byShard) {
      sum += map.size();
    }
    return sum;
  }

  /** Makes a client watch a key; the lock of its shard is held. */
  public void watch(Session session, int database, Entry entry, long nowMillis) {
    DatabaseKey key = new DatabaseKey(database, new ByteKey(entry.copyKey()));
    Watch watch = new Watch(session, key, isExpired(partition(entry, database), entry, nowMillis));
    Map<DatabaseKey, List<Watch>> map = map(entry);
    synchronized (map) {
      List<Watch> watches = map.computeIfAbsent(key, k -> new ArrayList<>(1));
      for (Watch other : watches) {
        if (other.session == session) {
          return;
        }
      }
      watches.add(watch);
      filter(entry).add(entry);
    }

    if (session.watched().watches.isEmpty()) {
      clients.incrementAndGet();
    }
    session.watched().watches.add(watch);
    session.memory().countName(key.key(), true);
    session.watched().watchedCount = session.watched().watches.size();
    count(1);
  }

  private Map<DatabaseKey, List<Watch>> map(Entry entry) {
    return byShard.get(keyspace.shardIndexOfSlot(entry.slot()));
  }

  private KeyHashFilter filter(Entry entry) {
    return filters.get(keyspace.shardIndexOfSlot(entry.slot()));
  }

  private @Nullable Partition partition(Entry entry, int database) {
    return keyspace.shardOfSlot(entry.slot()).partition(database);
  }

  private enum State {
    MISSING,
    EXPIRED,
    LIVE
  }

  private static State stateOf(@Nullable Partition partition, Entry entry, long nowMillis) {
    Entry found = partition == null ? null : partition.peek(entry);
    if (found == null) {
      return State.MISSING;
    }
    return found.expireAt() <= nowMillis ? State.EXPIRED : State.LIVE;
  }

  private static boolean isExpired(@Nullable Partition partition, Entry entry, long nowMillis) {
    return stateOf(partition, entry, nowMillis) == State.EXPIRED;
  }

  private void point(Entry entry, DatabaseKey watched) {
    byte[] key = watched.key().bytes();
    entry.key(key, 0, key.length, keyspace.seed());
  }

  /** The shards of all keys that a client watches. */
  public long shards(Session session) {
    long set = 0;
    Entry entry = new Entry();
    for (Watch watch : session.watched().watches) {
      point(entry, watch.key);
      set |= 1L << keyspace.shardIndexOfSlot(entry.slot());
    }
    return set;
  }

  /**
   * Whether one of a client's watched keys has expired since the watch began; the locks of all of
   * them are held.
   */
  public boolean anyExpired(Session session, long nowMillis) {
    Entry entry = new Entry();
    for (Watch watch : session.watched().watches) {
      if (!watch.expired) {
        point(entry, watch.key);
        if (isExpired(partition(entry, watch.key.database()), entry, nowMillis)) {
          return true;
        }
      }
    }
    return false;
  }

  /** Removes all watches of a client. The caller owns the session. */
  public void unwatchAll(Session session) {
    ClusterState.Forwarding forwarding = session.cluster().forwarding();
    if (forwarding != null) {
      forwarding.unwatch();
    }
    int count = session.watched().watches.size();
    if (count > 0) {
      Entry entry = new Entry();
      for (Watch watch : session.watched().watches) {
        session.memory().countName(watch.key.key(), false);
        point(entry, watch.key);
        Map<DatabaseKey, List<Watch>> map = map(entry);
        synchronized (map) {
          filter(entry).remove(entry);
          List<Watch> watches = map.get(watch.key);
          if (watches != null && watches.remove(watch) && watches.isEmpty()) {
            map.remove(watch.key);
          }
        }
      }

      session.watched().watches.clear();
      session.watched().watchedCount = 0;
      clients.decrementAndGet();
      count(-count);
    }
    session.watched().setDirty(false);
  }

  @Override
  public boolean wants(int database, Entry key, String event) {
    Map<DatabaseKey, List<Watch>> map = map(key);
    // Watches are added only under the shard's lock, which the caller holds, so this check misses
    // none.
    if (map.isEmpty()) {
      return false;
    }
    synchronized (map) {
      return filter(key).mayContain(key);
    }
  }

  @Override
  public void keyChanged(KeyChange change, ChangeOrigin origin) {
    Map<DatabaseKey, List<Watch>> map = byShard.get(change.shard().index());
    if (map.isEmpty() || change.reason() == KeyChange.Reason.METADATA) {
      return;
    }
    synchronized (map) {
      for (Watch watch :
          map.getOrDefault(new DatabaseKey(change.database(), change.key()), List.of())) {
        if (change.reason() == KeyChange.Reason.EXPIRY && watch.expired) {
          // Deleting a key that had already expired at WATCH time does not abort the transaction.
          watch.expired = false;
        } else {
          watch.session.watched().setDirty(true);
        }
      }
    }
  }

  /** Invalidates the WATCHes on keys that exist, unexpired, in the old or the new partition. */
  @Override
  public void partitionReplaced(
      int shard,
      int database,
      @Nullable Partition before,
      @Nullable Partition after,
      ChangeOrigin origin) {
    Entry entry = new Entry();
    Map<DatabaseKey, List<Watch>> map = byShard.get(shard);
    synchronized (map) {
      map.forEach(
          (watched, watches) -> {
            if (watched.database() == database) {
              point(entry, watched);
              replaced(watches, before, after, entry, origin.nowMillis());
            }
          });
    }
  }

  private static void replaced(
      List<Watch> watches,
      @Nullable Partition before,
      @Nullable Partition after,
      Entry entry,
      long nowMillis) {
    try {
      boolean was = stateOf(before, entry, nowMillis) != State.MISSING;
      State is = stateOf(after, entry, nowMillis);
      for (Watch watch : watches) {
        if (is == State.LIVE || (was && !watch.expired)) {
          watch.session.watched().setDirty(true);
        } else {
          watch.expired = is == State.EXPIRED;
        }
      }
    } catch (TierException e) {
      // If the disk tier cannot be read, treat the watched key as changed, because a database flush
      // must not fail halfway.
      watches.forEach(watch -> watch.session.watched().setDirty(true));
    }
  }
}
