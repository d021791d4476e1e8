package io.hydrion.store;

import com.google.errorprone.annotations.CheckReturnValue;
import io.hydrion.memory.SlabAllocator;
import io.hydrion.store.arena.Arena;
import io.hydrion.store.catalog.Catalog;
import io.hydrion.store.object.ObjectType;
import io.hydrion.store.object.ObjectValue;
import io.hydrion.store.policy.EvictionPolicy.Scope;
import io.hydrion.util.Slots;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.ToLongFunction;

/** All keys of a server, divided into shards. */
public final class Keyspace {
  /** The maximum number of shards: sets of shards are the bits of a long. */
  public static final int SHARDS_MAX = 64;

  /** The maximum number of concurrent snapshots. */
  public static final int SNAPSHOTS_MAX = 4;

  private final Shard[] shards;
  private static final int ALL_SNAPSHOTS = (1 << SNAPSHOTS_MAX) - 1;

  private final ShardLocks locks;
  private final AtomicInteger snapshots = new AtomicInteger();
  private final AtomicBoolean imaging = new AtomicBoolean();

  /** The migrating slots that are hidden from commands that list or count keys. Copy-on-write. */
  private volatile BitSet hidden = new BitSet();

  /** The hidden (migrating) slots that have lost keys to eviction or a flush. Guarded by this. */
  private final BitSet incomplete = new BitSet();

  private final AtomicInteger distantLinks = new AtomicInteger();
  private final Map<String, Runnable> objectTasks = new ConcurrentHashMap<>();
  private final Set<String> directoryTypes = ConcurrentHashMap.newKeySet();

  private final Stores stores;
  private final Catalog catalog = new Catalog();
  private final int slotShift;
  private final long seed;
  private final long[] touched;
  private final SlabAllocator slabs;
  private final Defragmenter defragmenter;

  /**
   * @param shardCount a power of two, at most {@value #SHARDS_MAX}
   * @param seed the secret of the key hash
   */
  public Keyspace(int shardCount, int databases, long seed, TypeRegistry types) {
    this(shardCount, databases, seed, types, new SlabAllocator(null));
  }

  /** Creates a keyspace that takes its memory from the given allocator. */
  public Keyspace(
      int shardCount, int databases, long seed, TypeRegistry types, SlabAllocator slabs) {
    if (Integer.bitCount(shardCount) != 1 || shardCount > SHARDS_MAX) {
      throw new IllegalArgumentException("shards: " + shardCount);
    }
    stores = new Stores(this, databases);
    this.seed = seed;
    slotShift = Integer.numberOfTrailingZeros(Slots.COUNT / shardCount);
    shards = new Shard[shardCount];
    for (int i = 0; i < shardCount; i++) {
      shards[i] =
          new Shard(i, shardCount, stores.capacity(), seed, types, slabs, slabs::addKeyBytes);
      shards[i].objectTasks = objectTasks;
      shards[i].directoryTypes = directoryTypes;
    }
    locks = new ShardLocks(shards);
    touched = new long[1];
    this.slabs = slabs;
    defragmenter = new Defragmenter(this);
  }

  public int shardCount() {
    return shards.length;
  }

  /**
   * Waits for all running commands to finish by locking each shard once. They may have been
   * admitted before a pause began, or before their slots moved away.
   */
  public void awaitRunningCommands() {
    for (int i = 0; i < shardCount(); i++) {
      Shard shard = shard(i);
      if (shard.isHeld()) {
        return; // called from a transaction, which must not wait while holding shard locks
      }
      shard.lock();
      shard.unlock();
    }
  }

  /**
   * An exclusive upper bound on database numbers. It grows as named stores are created, and never
   * shrinks.
   */
  public int databases() {
    return stores.databases();
  }

  public Stores stores() {
    return stores;
  }

  public Catalog catalog() {
    return catalog;
  }

  /**
   * Registers a task to run whenever a partition gets its first object of a type. The task runs
   * before key listeners are notified of that key, so it can register a listener in time.
   */
  public void onFirstObject(ObjectType type, Runnable task) {
    objectTasks.put(type.name(), task);
  }

  /** Makes partitions keep a {@link KeyDirectory} for a type. Call it before any key is loaded. */
  public void keepDirectoryOf(ObjectType type) {
    directoryTypes.add(type.name());
  }

  /** Whether any value {@linkplain ObjectValue#links links} to a key of another slot. */
  public boolean hasDistantLinks() {
    return distantLinks.get() > 0;
  }

  /**
   * Adjusts the count of values that link to a key in another slot. The caller holds the locks of
   * those values' keys.
   */
  public void countDistantLinks(int delta) {
    distantLinks.addAndGet(delta);
  }

  public Shard shard(int index) {
    return shards[index];
  }

  public Shard shardOfSlot(int slot) {
    return shards[slot >>> slotShift];
  }

  public int shardIndexOfSlot(int slot) {
    return slot >>> slotShift;
  }

  /** The seed of the key hash, to be passed to {@link Entry#key}. */
  public long seed() {
    return seed;
  }

  /** The set of all shards, one bit each. */
  public long allShards() {
    return shards.length == 64 ? -1L : (1L << shards.length) - 1;
  }

  /** How many locks the shards share. */
  public int stripeCount() {
    return locks.stripes();
  }

  /** The locks of the shards. */
  public ShardLocks locks() {
    return locks;
  }

  /** The allocator that provides the memory for keys and values. */
  public SlabAllocator slabs() {
    return slabs;
  }

  public Defragmenter defragmenter() {
    return defragmenter;
  }

  /** Reserves a number for a snapshot; -1 when {@value #SNAPSHOTS_MAX} are in use. */
  public int acquireSnapshotNumber() {
    int taken = snapshots.getAndUpdate(bits -> bits | Integer.lowestOneBit(~bits & ALL_SNAPSHOTS));
    int free = Integer.lowestOneBit(~taken & ALL_SNAPSHOTS);
    return free == 0 ? -1 : Integer.numberOfTrailingZeros(free);
  }

  /** Releases the number of a snapshot that has ended in all shards. */
  public void releaseSnapshotNumber(int snapshot) {
    snapshots.getAndUpdate(bits -> bits & ~(1 << snapshot));
  }

  /**
   * The flag that a snapshot sets to get exclusive permission to take copy-on-write images of large
   * records.
   */
  public AtomicBoolean imaging() {
    return imaging;
  }

  /**
   * The number of a database's keys in a shard. Takes the shard's lock with {@link
   * ShardLocks#lockOrDefer}.
   */
  public int size(int shard, int database) {
    locks.lockOrDefer(1L << shard);
    try {
      Partition partition = shards[shard].partition(database);
      return partition == null ? 0 : partition.size();
    } finally {
      shards[shard].unlock();
    }
  }

  /** Runs a short read-only task under the lock of a slot's shard; see {@link #underLocks}. */
  public void underLock(int slot, Runnable task) {
    underLocks(1L << shardIndexOfSlot(slot), task);
  }

  /**
   * Runs a short read-only task under the locks of a set of shards. The caller must hold all of
   * these locks, or no lock at all.
   *
   * @return false if the task did not run, because a short wait for a lock was not enough
   */
  @CheckReturnValue
  public boolean tryUnderLocks(long set, Runnable task) {
    try {
      locks.lockBriefly(set);
    } catch (ShardBusyException busy) {
      return false;
    }
    try {
      task.run();
      return true;
    } finally {
      locks.unlock(set);
    }
  }

  /**
   * Runs a short task that changes no key under the locks of a set of shards.
   *
   * @throws ShardBusyException on an event loop or timer; see {@link ShardLocks#lockOrDefer}
   */
  public void underLocks(long set, Runnable task) {
    locks.lockOrDefer(set);
    try {
      task.run();
    } finally {
      locks.unlock(set);
    }
  }

  /** Deletes all keys, stores and definitions; the locks of all shards are held. */
  public void clear() {
    markIncomplete();
    for (int i = 0; i < shardCount(); i++) {
      for (int db = 0; db < databases(); db++) {
        shard(i).drop(db);
      }
    }
    stores.clear();
    catalog.replace(List.of());
  }

  /**
   * Deletes the staged keys, which were being loaded to replace the current data set. Locks the
   * shards one at a time.
   */
  public void dropLoaded() {
    stores.dropLoaded();
    for (Shard shard : shards) {
      shard.lock();
      try {
        for (int db = 0; db < databases(); db++) {
          shard.drop(stores.capacity() + db);
        }
      } finally {
        shard.unlock();
      }
    }
  }

  /** Whether all databases are empty. */
  public boolean isEmpty() {
    for (int db = 0; db < databases(); db++) {
      if (countKeys(db) > 0) {
        return false;
      }
    }
    return true;
  }

  // ---- slots that are on their way to or from another server

  /** Sets the slots that are hidden from commands that list or count keys, and keeps the set. */
  public void setHidden(BitSet slots) {
    hidden = slots;
  }

  /** Forgets that these slots have lost keys, because their import begins. */
  public synchronized void markComplete(BitSet slots) {
    incomplete.andNot(slots);
  }

  /**
   * Records that a hidden (migrating) slot has lost a key. Applying later commands for that key
   * would recreate only part of its value.
   */
  public synchronized void markIncomplete(int slot) {
    incomplete.set(slot, isHidden(slot));
  }

  /** Records that all hidden (migrating) slots have lost keys. */
  public synchronized void markIncomplete() {
    incomplete.or(hidden);
  }

  /** Whether any of these slots has lost keys since {@link #markComplete}. */
  public synchronized boolean isIncomplete(BitSet slots) {
    return incomplete.intersects(slots);
  }

  public boolean isHidden(int slot) {
    return hidden.get(slot);
  }

  /** The number of a database's keys, excluding the slots that are hidden for migration. */
  public long countVisibleKeys(int database) {
    long count = countKeys(database);
    BitSet without = hidden;
    for (int slot = without.nextSetBit(0); slot >= 0; slot = without.nextSetBit(slot + 1)) {
      count -= slotSize(database, slot);
    }
    return Math.max(0, count);
  }

  // ---- statistics

  /** The exact number of a database's keys; takes the locks of the shards, one after the other. */
  public long countKeys(int database) {
    long count = 0;
    for (int i = 0; i < shards.length; i++) {
      count += size(i, database);
    }
    return count;
  }

  /** Bytes used by all keys. Any thread may call it. */
  public long memory() {
    long sum = 0;
    for (Shard shard : shards) {
      sum += shard.memory();
    }
    return sum;
  }

  /**
   * The bytes that all partitions have reserved from the allocator, used or not. Exact only while
   * there are no writes.
   */
  public long reservedBytes() {
    return sum(Partition::reservedBytes);
  }

  /**
   * The fixed overhead of all partitions, in excess of what 16 databases would need. Any thread may
   * call it.
   */
  public long databaseOverhead() {
    long bytes = 0;
    for (Shard shard : shards) {
      long each = Partition.BASE_BYTES + (long) shard.slots() * Partition.BYTES_PER_SLOT;
      bytes += (shard.partitionCount() - 16) * each;
    }
    return Math.max(0, bytes);
  }

  /** The bytes used by the hash tables that index the keys. Any thread may call it. */
  public long indexBytes() {
    return sum(Partition::indexBytes);
  }

  /** The approximate number of keys in all databases; takes no lock. */
  public long size() {
    return sum(Partition::size);
  }

  /** The number of a slot's keys in all databases; exact under the lock of its shard. */
  public long slotSize(int slot) {
    long keys = 0;
    for (int db = 0; db < databases(); db++) {
      keys += slotSize(db, slot);
    }
    return keys;
  }

  /** The number of a slot's keys in one database. Exact under the lock of the slot's shard. */
  public long slotSize(int database, int slot) {
    Partition partition = shardOfSlot(slot).partition(database);
    return partition == null ? 0 : partition.slotSize(slot);
  }

  /** The approximate number of a database's keys; takes no lock. */
  public long size(int database) {
    return sum(database, Partition::size);
  }

  /** Whether a database has a key that its policy may evict. Any thread may call it. */
  public boolean hasEvictable(int database) {
    Scope scope = stores().policy(database).scope();
    if (scope == Scope.NONE) {
      return false;
    }
    boolean volatileOnly = scope == Scope.VOLATILE;
    for (Shard shard : shards) {
      Partition keys = shard.partition(database);
      if (keys != null
          && (volatileOnly ? keys.expiring() : keys.size()) > keys.blessed(volatileOnly)) {
        return true;
      }
    }
    return false;
  }

  /** How many keys of a database have an expiry. Any thread may call it. */
  public long expiring(int database) {
    return sum(database, Partition::expiring);
  }

  /** How many hashes of a database have fields with an expiry. Any thread may call it. */
  public long fieldExpiring(int database) {
    return sum(database, Partition::fieldExpiring);
  }

  /** The bytes used by the hash tables that index a database's keys. Any thread may call it. */
  public long indexBytes(int database) {
    return sum(database, Partition::indexBytes);
  }

  /**
   * Returns a histogram of the sizes of a database's values of one type: bytes for strings,
   * elements for collections. The first bin counts empty strings, and the next bins start at sizes
   * 1, 2, 4 and so on. Any thread may call it.
   */
  public long[] sizes(int database, ValueType type) {
    long[] sums = new long[SizeHistogram.BINS - 1];
    for (Shard shard : shards) {
      Partition partition = shard.partition(database);
      if (partition != null) {
        partition.sizes().addTo(sums, type);
      }
    }
    return sums;
  }

  /** Sums a statistic over all partitions, without locking them. */
  public long sum(ToLongFunction<Partition> of) {
    long sum = 0;
    for (int db = 0; db < databases(); db++) {
      sum += sum(db, of);
    }
    return sum;
  }

  /** Sums a statistic over a database's partitions, without locking them. */
  public long sum(int database, ToLongFunction<Partition> of) {
    long sum = 0;
    for (Shard shard : shards) {
      Partition partition = shard.partition(database);
      sum += partition == null ? 0 : of.applyAsLong(partition);
    }
    return sum;
  }

  /**
   * Prefetches the memory that lookups of collection members will read, after {@link KeyPrefetcher}
   * has prefetched their keys.
   *
   * @param elements the index elements found by the key prefetcher
   * @param keys the index of each member's key
   * @param elementHashes the hash of each member's name
   * @param places scratch space of the same length
   */
  public void prefetchElements(
      ElementPrefetcher prefetcher,
      int database,
      int[] slots,
      long[] elements,
      int[] keys,
      long[] elementHashes,
      long[] places,
      int count) {
    int sum = 0;
    try {
      for (int from = 0, to; from < count; from = to) {
        long element = elements[keys[from]];
        to = from + 1;
        // Usually all members belong to the same key.
        while (to < count && elements[keys[to]] == element) {
          to++;
        }
        Partition partition = shardOfSlot(slots[keys[from]]).partition(database);
        if (partition != null && element != 0) {
          sum += partition.prefetchElements(prefetcher, element, elementHashes, from, to, places);
        }
      }
    } catch (IndexOutOfBoundsException changing) {
      // A concurrent change interfered. The lookups simply run without prefetching.
    }
    if (sum == Integer.MIN_VALUE) { // Keeps the JIT compiler from eliminating the prefetch reads.
      touched[0] = sum;
    }
  }

  /**
   * Prefetches, without a lock, the parts of a large collection's hash table that member lookups
   * will read.
   */
  public interface ElementPrefetcher {
    int prefetch(Arena arena, int root, long[] hashes, int from, int to, long[] places);
  }

  public TypeRegistry types() {
    return shards[0].types();
  }
}
