package io.hydrion.execution.session;

import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Slots;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Which clients are blocked on which keys, first come, first served. Thread-safe. A waiter is added
 * under the locks of its keys, so that it misses no change, but can be removed without them.
 */
public final class BlockedClients {
  private final Keyspace keyspace;

  /** The queue of each key, which is accessed only within its map's atomic compute methods. */
  private final List<Map<DatabaseKey, Deque<BlockedClient>>> byShard = new ArrayList<>();

  /** How many clients wait for each key in XREADGROUP. */
  private final Map<DatabaseKey, Integer> groupReaders = new ConcurrentHashMap<>();

  private final AtomicInteger count = new AtomicInteger();
  private final NavigableSet<BlockedClient> timed =
      new ConcurrentSkipListSet<>(
          Comparator.comparingLong((BlockedClient waiter) -> waiter.deadlineMillis)
              .thenComparingLong(waiter -> waiter.order));

  public BlockedClients(Keyspace keyspace) {
    this.keyspace = keyspace;
    for (int i = 0; i < keyspace.shardCount(); i++) {
      byShard.add(new ConcurrentHashMap<>());
    }
  }

  /** How many clients are blocked, on keys or on time. */
  public int size() {
    return count.get();
  }

  /** How many distinct keys clients are blocked on. */
  public int keys() {
    return byShard.stream().mapToInt(Map::size).sum();
  }

  /** How many of the {@link #keys} have a waiter that their deletion wakes too (XREADGROUP). */
  public int keysOfGroups() {
    return groupReaders.size();
  }

  private void countGroupReader(BlockedClient waiter, DatabaseKey key, int delta) {
    if (waiter.command.command().name().equals("xreadgroup")) {
      groupReaders.merge(key, delta, (old, more) -> old + more == 0 ? null : old + more);
    }
  }

  /** The waiters with a timeout, earliest first. */
  public NavigableSet<BlockedClient> timed() {
    return timed;
  }

  /**
   * Returns the earliest timeout of any blocked client, in ms since the epoch, or {@link
   * Long#MAX_VALUE} if there is none.
   */
  public long firstDeadlineMillis() {
    // Unlike first(), an iterator does not throw if another thread has just emptied the set.
    Iterator<BlockedClient> earliest = timed.iterator();
    return earliest.hasNext() ? earliest.next().deadlineMillis : Long.MAX_VALUE;
  }

  /** Adds a waiter to the queues of its keys, whose locks are held. */
  public void add(BlockedClient waiter) {
    for (DatabaseKey key : waiter.keys) {
      countGroupReader(waiter, key, 1);
      map(key)
          .compute(
              key,
              (k, old) -> {
                Deque<BlockedClient> waiters = old == null ? new ArrayDeque<>(2) : old;
                waiters.addLast(waiter);
                return waiters;
              });
    }
    count.incrementAndGet();
    if (waiter.deadlineMillis != Long.MAX_VALUE) {
      timed.add(waiter);
    }
  }

  /** Removes a waiter from the queues of its keys. */
  public void remove(BlockedClient waiter) {
    count.decrementAndGet();
    timed.remove(waiter);
    for (DatabaseKey key : waiter.keys) {
      countGroupReader(waiter, key, -1);
      map(key)
          .computeIfPresent(
              key, (k, waiters) -> waiters.remove(waiter) && waiters.isEmpty() ? null : waiters);
    }
  }

  private Map<DatabaseKey, Deque<BlockedClient>> map(DatabaseKey key) {
    byte[] bytes = key.key().bytes();
    return byShard.get(keyspace.shardIndexOfSlot(Slots.of(bytes, 0, bytes.length)));
  }

  /** Returns a copy of the queue of clients blocked on a key. */
  public List<BlockedClient> of(DatabaseKey key) {
    List<BlockedClient> copy = new ArrayList<>();
    map(key)
        .computeIfPresent(
            key,
            (k, waiters) -> {
              copy.addAll(waiters);
              return waiters;
            });
    return copy;
  }

  /** The key that an entry points at if a client is blocked on it, else null; its lock is held. */
  public @Nullable DatabaseKey awaited(int database, Entry entry) {
    Map<DatabaseKey, Deque<BlockedClient>> map =
        byShard.get(keyspace.shardIndexOfSlot(entry.slot()));
    if (map.isEmpty()) {
      return null;
    }
    DatabaseKey key = new DatabaseKey(database, new ByteKey(entry.copyKey()));
    return map.containsKey(key) ? key : null;
  }

  /** The keys of a shard and database on which clients are blocked; the shard's lock is held. */
  public List<DatabaseKey> awaited(int shard, int database) {
    return byShard.get(shard).keySet().stream().filter(key -> key.database() == database).toList();
  }
}
