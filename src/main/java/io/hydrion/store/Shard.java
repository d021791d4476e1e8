package io.hydrion.store;

import com.google.errorprone.annotations.CheckReturnValue;
import io.hydrion.memory.CreditAccount;
import io.hydrion.memory.SlabAllocator;
import io.hydrion.util.NonBlockingThreads;
import java.lang.invoke.VarHandle;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/** A range of hash slots of all databases, under a lock that its neighbors may share. */
public final class Shard {
  /**
   * Receives each record of a shard in the state it had when the snapshot began. A record is
   * offered until the snapshot has captured it.
   */
  @FunctionalInterface
  public interface SnapshotListener {
    /**
     * Captures a record under the shard's lock. Must not change the partition.
     *
     * @return false if the record must be offered again before it changes
     */
    boolean take(Partition partition, Entry entry);
  }

  /** The optimistic read stamp returned while the shard is locked. It never validates. */
  public static final long NO_STAMP = -1;

  /** The shard's lock. It is replaced only by a thread that holds both the old and the new lock. */
  volatile ShardLock lock;

  /**
   * The tasks to run when a partition gets its first object of a type, by type name. See {@link
   * Keyspace#onFirstObject}.
   */
  Map<String, Runnable> objectTasks = Map.of();

  /** The names of the types that have a {@link KeyDirectory}. */
  Set<String> directoryTypes = Set.of();

  private final int index;
  private final int slots;
  private final long seed;
  private final @Nullable Partition[] partitions;

  private final CreditAccount memory;

  /** The memory used by values that are Java objects, including those in dropped partitions. */
  final CreditAccount objectMemory;

  private final AtomicInteger partitionCount = new AtomicInteger();

  /** One bit for each running snapshot. */
  private int listening;

  private final @Nullable SnapshotListener[] listeners =
      new SnapshotListener[Keyspace.SNAPSHOTS_MAX];

  private final SlabAllocator slabs;
  private final TypeRegistry types;

  /** A dropped partition, and the bits of the snapshots that may still read it. */
  private record Dropped(Partition partition, int readers) {}

  private final List<Dropped> dropped = new ArrayList<>();

  /** A shard outside the keyspace, whose keys do not count towards maxmemory. */
  public Shard(
      int index, int shards, int databases, long seed, TypeRegistry types, SlabAllocator slabs) {
    this(index, shards, databases, seed, types, slabs, bytes -> {});
  }

  Shard(
      int index,
      int shards,
      int databases,
      long seed,
      TypeRegistry types,
      SlabAllocator slabs,
      LongConsumer keyBytes) {
    this.types = types;
    this.slabs = slabs;
    this.seed = seed;
    this.index = index;
    lock = new ShardLock(1L << index, 0);
    memory = new CreditAccount(keyBytes);
    objectMemory = new CreditAccount(slabs::addObjectBytes);
    slots = Partition.slotsOf(shards);
    partitions = new Partition[2 * databases];
  }

  /**
   * Locks the shard, waiting while another thread holds its lock; reentrant. Event loops and timers
   * must use {@link ShardLocks#lockOrDefer} instead.
   */
  public void lock() {
    assert isHeld() || !NonBlockingThreads.isCurrent() : "this thread must not wait for a shard";
    ShardLock taken;
    do {
      taken = lock;
      taken.lock();
    } while (!keep(taken));
  }

  /** Whether threads are waiting for this shard's lock. */
  public boolean isContended() {
    return lock.hasQueuedThreads();
  }

  /** Locks the shard if no other thread holds its lock. */
  @CheckReturnValue
  public boolean tryLock() {
    ShardLock taken = lock;
    return taken.tryLock() && keep(taken);
  }

  /**
   * Locks the shard unless another thread holds it for long, as a slow script does. Waits for about
   * a millisecond at most.
   */
  @CheckReturnValue
  public boolean tryLockBriefly() {
    ShardLock taken = lock;
    return (taken.tryLock() || taken.tryLockBriefly()) && keep(taken);
  }

  /**
   * Returns true if the lock just acquired is still this shard's lock. If it was replaced
   * meanwhile, releases it and returns false.
   */
  private boolean keep(ShardLock taken) {
    if (taken == lock) {
      return true;
    }
    taken.unlock();
    return false;
  }

  /** Unlocks the shard. Must be called once for each time it was locked. */
  public void unlock() {
    lock.unlock();
  }

  /** Whether the calling thread holds the shard's lock. */
  public boolean isHeld() {
    return lock.isHeld();
  }

  /**
   * Begins a read without the lock. Whatever the caller reads may be garbage until {@link
   * #validate} has accepted the stamp that this returns.
   */
  public long beginOptimisticRead() {
    ShardLock current = lock;
    long version = current.versionWhenFree();
    return version % 2 == 0 && current == lock ? version : NO_STAMP;
  }

  /** Whether no thread has held the lock since a stamp was issued. */
  public boolean validate(long stamp) {
    VarHandle.acquireFence();
    return lock.version() == stamp;
  }

  /**
   * Sets the LRU/LFU access bits of a record found by an optimistic (lock-free) read, without
   * invalidating concurrent optimistic reads.
   *
   * @return false, and nothing has changed, if the stamp is no longer valid
   */
  @CheckReturnValue
  public boolean trySetAccess(long stamp, Entry entry, int bits) {
    ShardLock current = lock;
    if (!current.tryLockAt(stamp)) {
      return false;
    }
    try {
      entry.setAccess(bits);
      return true;
    } finally {
      current.unlock();
    }
  }

  public int index() {
    return index;
  }

  /** The first slot of the shard's range. */
  public int firstSlot() {
    return index * slots;
  }

  /** How many slots the shard has; a power of two. */
  public int slots() {
    return slots;
  }

  /**
   * Returns a database's keys in this shard, or null if it has never had any. Numbers from {@link
   * Stores#capacity} up denote staged databases, which are being loaded to replace the current
   * ones.
   */
  public @Nullable Partition partition(int database) {
    return partitions[database];
  }

  /** A database's keys in this shard, created if missing. */
  public Partition partitionForWrite(int database) {
    Partition partition = partitions[database];
    if (partition == null) {
      assert isHeld();
      partition = new Partition(this, slots, seed);
      partitions[database] = partition;
      partitionCount.incrementAndGet();
    }
    return partition;
  }

  /** Drops all keys of a database at once. Their memory is freed when no snapshot needs them. */
  public void drop(int database) {
    assert isHeld();
    Partition partition = partitions[database];
    if (partition != null) {
      partitions[database] = null;
      partitionCount.decrementAndGet();
      partition.drop();
      freeAfter(partition, partition.readers() & listening);
    }
  }

  private void freeAfter(Partition partition, int readers) {
    if (readers == 0) {
      partition.free();
    } else {
      dropped.add(new Dropped(partition, readers));
    }
  }

  int partitionCount() {
    return partitionCount.get();
  }

  TypeRegistry types() {
    return types;
  }

  SlabAllocator slabs() {
    return slabs;
  }

  /** Swaps two databases. */
  public void swap(int a, int b) {
    assert isHeld();
    Partition swapped = partitions[a];
    partitions[a] = partitions[b];
    partitions[b] = swapped;
  }

  /**
   * Begins a snapshot of all current records: the listener receives each one before it changes.
   * Databases that are still being loaded have no part in it.
   *
   * @param snapshot a number below {@link Keyspace#SNAPSHOTS_MAX} that no other snapshot uses
   */
  public void beginSnapshot(int snapshot, SnapshotListener listener) {
    assert isHeld();
    assert listeners[snapshot] == null;
    int epoch = Entry.FIRST_EPOCH << snapshot;
    for (int db = 0; db < partitions.length / 2; db++) {
      Partition partition = partitions[db];
      if (partition != null) {
        partition.beginEpoch(epoch);
      }
    }
    listening |= epoch;
    listeners[snapshot] = listener;
  }

  /** Ends a snapshot. It must have captured all records, except those of dropped partitions. */
  public void endSnapshot(int snapshot) {
    assert isHeld();
    listening &= ~(Entry.FIRST_EPOCH << snapshot);
    listeners[snapshot] = null;
    List<Dropped> waiting = List.copyOf(dropped);
    dropped.clear();
    waiting.forEach(each -> freeAfter(each.partition, each.readers & listening));
  }

  /** Whether any snapshot of this shard is running. */
  boolean isListening() {
    return listening != 0;
  }

  /** Passes a record that is about to change to the snapshots that have not captured it yet. */
  void captureForSnapshot(Partition partition, Entry entry) {
    int missing = entry.epochsBehind(partition.epochs()) & listening;
    for (int rest = missing; rest != 0; rest &= rest - 1) {
      captureForSnapshot(Integer.numberOfTrailingZeros(rest / Entry.FIRST_EPOCH), partition, entry);
    }
  }

  /**
   * Passes a record to a snapshot, unless the snapshot has already captured it or will read it from
   * disk.
   */
  void captureForSnapshot(int snapshot, Partition partition, Entry entry) {
    int epoch = Entry.FIRST_EPOCH << snapshot;
    SnapshotListener listener = listeners[snapshot];
    if (listener != null
        && (entry.epochsBehind(partition.epochs()) & epoch) != 0
        && (partition.isOnDisk(entry) || listener.take(partition, entry))) {
      entry.flipFlag(epoch);
    }
  }

  /** Bytes used by the keys of all databases. Any thread may call it. */
  public long memory() {
    return memory.used();
  }

  void addMemory(long delta) {
    memory.add(delta);
  }
}
