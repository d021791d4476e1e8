package io.hydrion.store;

import io.hydrion.memory.SlabAllocator;
import io.hydrion.store.arena.Arena;
import io.hydrion.store.catalog.Catalog;
import io.hydrion.store.object.ObjectType;
import io.hydrion.store.object.ObjectValue;
import io.hydrion.util.Slots;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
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

  /** Never changed, only replaced. */
  private volatile BitSet hidden = new BitSet();

  /** The hidden slots that have lost keys by eviction or a flush. Guarded by this. */
  private final BitSet incomplete = new BitSet();

  private final AtomicInteger distantLinks = new AtomicInteger();
  private final Map<String, Runnable> objectTasks = new ConcurrentHashMap<>();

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

  /** As above, with the memory of the caller's allocator. */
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
    }
    locks = new ShardLocks(shards);
    touched = new long[1];
    this.slabs = slabs;
    defragmenter = new Defragmenter(this);
  }

  public int shardCount() {
    return shards.length;
  }

  /** All databases have numbers below this. It grows with the stores, and never shrinks. */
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
   * Sets a task for the moment when a partition gets its first object of a type, by whichever way.
   * It runs before the listeners hear of that key, so it can add one.
   */
  public void onFirstObject(ObjectType type, Runnable task) {
    objectTasks.put(type.name(), task);
  }

  /** Whether any value {@linkplain ObjectValue#links links} to a key of another slot. */
  public boolean hasDistantLinks() {
    return distantLinks.get() > 0;
  }

  /** Counts more or fewer such values, under the locks of their keys. */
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

  /** The seed for {@link Entry#key}. */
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

  /** The memory that keys and values lie in. */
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

  /** Whether a snapshot has the right to take images of large records; only one at a time may. */
  public AtomicBoolean imaging() {
    return imaging;
  }

  /** The number of a database's keys in a shard; takes the shard's lock. */
  public int size(int shard, int database) {
    shards[shard].lock();
    try {
      Partition partition = shards[shard].partition(database);
      return partition == null ? 0 : partition.size();
    } finally {
      shards[shard].unlock();
    }
  }

  /** Runs a brief task that changes nothing, under the lock of a slot's shard. */
  public void underLock(int slot, Runnable task) {
    Shard shard = shardOfSlot(slot);
    shard.lock();
    try {
      task.run();
    } finally {
      shard.unlock();
    }
  }

  /**
   * Runs a brief task that changes nothing under the locks of a set of shards. The caller holds all
   * of them, or no lock.
   *
   * @return false if it has not run, because one of the locks was held for so long
   */
  public boolean tryUnderLocks(long set, long waitNanos, Runnable task) {
    long held = 0;
    try {
      for (long rest = set; rest != 0; rest &= rest - 1) {
        Shard shard = shards[Long.numberOfTrailingZeros(rest)];
        if (!shard.tryLock() && !shard.tryLock(waitNanos)) {
          return false;
        }
        held |= Long.lowestOneBit(rest);
      }
      task.run();
      return true;
    } finally {
      locks.unlock(held);
    }
  }

  /** As above, however long the wait for the locks takes. */
  public void underLocks(long set, Runnable task) {
    locks.lock(set);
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
   * Deletes all keys that are being loaded to replace the others; takes the locks of the shards,
   * one after the other.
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

  /** Hides slots from commands that list or count keys, or shows them again. */
  public synchronized void hide(BitSet slots, boolean value) {
    BitSet next = (BitSet) hidden.clone();
    if (value) {
      next.or(slots);
    } else {
      next.andNot(slots);
    }
    hidden = next;
    incomplete.andNot(slots);
  }

  /**
   * Records that a hidden slot loses a key. Later commands for that key would leave a part of it.
   */
  public synchronized void markIncomplete(int slot) {
    incomplete.set(slot, isHidden(slot));
  }

  /** As above, for all hidden slots. */
  public synchronized void markIncomplete() {
    incomplete.or(hidden);
  }

  /** Whether any of these slots has been marked since it was hidden. */
  public synchronized boolean isIncomplete(BitSet slots) {
    return incomplete.intersects(slots);
  }

  public boolean isHidden(int slot) {
    return hidden.get(slot);
  }

  /** The number of a database's keys in slots that are not hidden. */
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

  /** Bytes used by all keys; for any thread. */
  public long memory() {
    long sum = 0;
    for (Shard shard : shards) {
      sum += shard.memory();
    }
    return sum;
  }

  /** The length of the spans that all keys have; only exact while nothing changes. */
  public long reservedBytes() {
    return sum(Partition::reservedBytes);
  }

  /** Bytes of the arrays that every partition has, beyond those of 16 databases; for any thread. */
  public long databaseOverhead() {
    long slots = -16L * Slots.COUNT;
    for (Shard shard : shards) {
      slots += (long) shard.partitionCount() * shard.slots();
    }
    return Math.max(0, slots) * Partition.BYTES_PER_SLOT;
  }

  /** Bytes of the index tables; for any thread. */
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

  /** As above, in one database. */
  public long slotSize(int database, int slot) {
    Partition partition = shardOfSlot(slot).partition(database);
    return partition == null ? 0 : partition.slotSize(slot);
  }

  /** The approximate number of a database's keys; takes no lock. */
  public long size(int database) {
    return sum(database, Partition::size);
  }

  /** How many keys of a database have an expiry; for any thread. */
  public long expiring(int database) {
    return sum(database, Partition::expiring);
  }

  /** How many hashes of a database have fields with an expiry; for any thread. */
  public long fieldExpiring(int database) {
    return sum(database, Partition::fieldExpiring);
  }

  /** Bytes of a database's index tables; for any thread. */
  public long indexBytes(int database) {
    return sum(database, Partition::indexBytes);
  }

  /**
   * How many values of a type a database has, by size: bytes of strings, elements of others. The
   * first number counts empty strings, the next ones sizes from 1, 2, 4, … on. For any thread.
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

  /** Adds up a figure of all partitions, without their locks. */
  public long sum(ToLongFunction<Partition> of) {
    long sum = 0;
    for (int db = 0; db < databases(); db++) {
      sum += sum(db, of);
    }
    return sum;
  }

  /** Adds up a figure of a database's partitions, without their locks. */
  public long sum(int database, ToLongFunction<Partition> of) {
    long sum = 0;
    for (Shard shard : shards) {
      Partition partition = shard.partition(database);
      sum += partition == null ? 0 : of.applyAsLong(partition);
    }
    return sum;
  }

  /**
   * Continues {@link KeyPrefetcher}: prefetches what lookups of elements in the keys' values will
   * read.
   *
   * @param elements as set by that
   * @param keys the index of each element's key
   * @param elementHashes the hash of each element's name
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
        while (to < count && elements[keys[to]] == element) { // mostly all of one key
          to++;
        }
        Partition partition = shardOfSlot(slots[keys[from]]).partition(database);
        if (partition != null && element != 0) {
          sum += partition.prefetchElements(prefetcher, element, elementHashes, from, to, places);
        }
      }
    } catch (IndexOutOfBoundsException changing) { // lookups then wait, as without prefetching
    }
    if (sum == Integer.MIN_VALUE) { // only so that the compiler keeps the reads
      touched[0] = sum;
    }
  }

  /** Reads, without a lock, what lookups of elements will read in the index of a linked value. */
  public interface ElementPrefetcher {
    int prefetch(Arena arena, int root, long[] hashes, int from, int to, long[] places);
  }

  public TypeRegistry types() {
    return shards[0].types();
  }
}
