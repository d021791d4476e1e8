package io.hydrion.store;

import static java.util.Objects.requireNonNull;

import io.hydrion.store.arena.Arena;
import io.hydrion.store.tier.TierKey;
import io.hydrion.util.Blocks;
import it.unimi.dsi.fastutil.ints.IntArrayList;
import it.unimi.dsi.fastutil.longs.LongArrayList;
import java.nio.ByteBuffer;
import java.util.function.BooleanSupplier;
import java.util.function.LongConsumer;
import java.util.random.RandomGenerator;

/** Scans, samples and expires the keys of a {@link Partition}. Guarded by the shard's lock. */
public final class PartitionScanner {
  /**
   * The minimum number of keys from which a random key is drawn, unless the partition has fewer.
   */
  private static final int RANDOM_SAMPLE = 16;

  private static final int KEYS_PER_DISK_BUCKET = 8;

  /** A scan prefetches the records of a slot that has at most this many. */
  private static final int PREFETCHED_MAX = 1024;

  private static final int CACHE_LINE_BYTES = 64;

  /**
   * The delay before a hash that could not be swept is tried again. Without it, such hashes would
   * use up every expiry cycle.
   */
  private static final long RETRY_MILLIS = 10_000;

  // Thread-local scratch space for sampling keys. Per-partition space would bounce between the
  // cores' caches with each sample.
  private static final ThreadLocal<IntArrayList> SAMPLED_SLOTS =
      ThreadLocal.withInitial(IntArrayList::new);
  private static final ThreadLocal<LongArrayList> SAMPLED =
      ThreadLocal.withInitial(LongArrayList::new);

  private final Partition partition;
  private final Shard shard;
  private final Arena arena;
  private final KeyIndex keys;
  private final int slotMask;

  PartitionScanner(Partition partition, int slots) {
    this.partition = partition;
    shard = partition.shard();
    arena = partition.arena();
    keys = partition.keys();
    slotMask = slots - 1;
  }

  /**
   * Receives each key of a scan, and must not change the partition. The record may be a detached
   * stub read from disk; use {@link Partition#withValue} to access its value.
   */
  @FunctionalInterface
  public interface Visitor {
    void visit(Entry entry);
  }

  /**
   * Visits the keys of a slot that hash to the cursor's bucket. Returns the next cursor, or 0 at
   * the end of the slot.
   */
  public long scan(int slot, long cursor, Entry entry, Visitor visitor) {
    return scanBucket(
        slot, cursor, element -> visitor.visit(partition.load(entry, slot, element)), visitor);
  }

  private long scanBucket(int slot, long cursor, LongConsumer visiting, Visitor visitor) {
    assert shard.isHeld();
    int local = slot & slotMask;
    ColdKeys disk = partition.cold();
    if (disk == null || disk.absent().inSlot(slot) == 0) {
      return keys.scan(local, cursor, visiting);
    }
    // A scan bucket covers the same hash range in memory and on disk, so a key that moves between
    // them is not missed.
    int buckets =
        Math.max(1, Math.max(disk.absent().inSlot(slot), keys.size(local)) / KEYS_PER_DISK_BUCKET);
    int mask = Integer.highestOneBit(buckets) - 1;
    long from = Integer.toUnsignedLong(Integer.reverse((int) cursor & mask));
    keys.scan(local, cursor, mask, visiting);
    disk.absent()
        .scan(slot, from, from + TierKey.ORDERS / (mask + 1), stub -> visit(visitor, stub));
    return KeyIndex.next(cursor, mask);
  }

  /**
   * Like {@link #scan}, but does not repeat keys when the slot's table has shrunk, and continues
   * with further buckets while {@code wantsMore} is true.
   */
  public long scanOnce(
      int slot, long cursor, Entry entry, Visitor visitor, BooleanSupplier wantsMore) {
    Visitor once =
        each -> {
          if (!KeyIndex.isBefore(each.hash, cursor)) {
            visitor.visit(each);
          }
        };
    LongConsumer visiting = element -> once.visit(partition.load(entry, slot, element));
    if (cursor == 0 && keys.size(slot & slotMask) <= PREFETCHED_MAX) {
      prefetch(slot, entry);
    }
    long next = cursor;
    do {
      next = scanBucket(slot, next, visiting, once);
    } while (next != 0 && wantsMore.getAsBoolean());
    return next;
  }

  /** Reads a slot's scattered records in a tight loop, so that their cache misses overlap. */
  private void prefetch(int slot, Entry entry) {
    LongArrayList elements = SAMPLED.get();
    elements.clear();
    keys.forEach(slot & slotMask, elements::add);
    int sum = 0;
    for (int i = 0; i < elements.size(); i++) {
      int address = KeyIndex.address(elements.getLong(i));
      ByteBuffer chunk = arena.chunk(address);
      int offset = arena.offset(address);
      sum += Blocks.get(chunk, offset);
      sum += Blocks.get(chunk, Math.min(offset + CACHE_LINE_BYTES, chunk.capacity() - 1));
    }
    entry.position = sum; // keeps the JIT compiler from eliminating the prefetch reads
  }

  /**
   * Returns the LRU/LFU access bits of a scanned key, reading them from disk if the key is not in
   * memory.
   */
  public int accessOf(Entry entry) {
    return entry.isCold()
            && !partition.findInMemory(
                new Entry()
                    .key(
                        entry.keyBytes(), entry.keyOffset, entry.keyLength, entry.slot, entry.hash))
        ? requireNonNull(partition.cold()).entries().readAccess(entry)
        : entry.access();
  }

  private static boolean visit(Visitor visitor, Entry entry) {
    visitor.visit(entry);
    return true;
  }

  /**
   * Passes a slot's uncaptured records to a snapshot, starting at the cursor's bucket and
   * continuing while {@code wantsMore} is true. Returns the next cursor, or 0 at the end.
   */
  public long captureSome(
      int snapshot, int slot, long cursor, Entry entry, BooleanSupplier wantsMore) {
    assert shard.isHeld();
    LongConsumer showing =
        element -> {
          partition.load(entry, slot, element);
          shard.captureForSnapshot(snapshot, partition, entry);
        };
    long next = cursor;
    do {
      next = keys.scan(slot & slotMask, next, showing);
    } while (next != 0 && wantsMore.getAsBoolean());
    entry.clear();
    return next;
  }

  /** Passes all keys of a slot to the visitor. */
  public void forEach(int slot, Entry entry, Visitor visitor) {
    assert shard.isHeld();
    keys.forEach(slot & slotMask, element -> visitor.visit(partition.load(entry, slot, element)));
    ColdKeys disk = partition.cold();
    if (disk != null && disk.absent().inSlot(slot) > 0) {
      disk.absent().scan(slot, 0, TierKey.ORDERS, stub -> visit(visitor, stub));
    }
  }

  /**
   * Points the entry at a random key, with roughly equal probability. As with a {@link Visitor},
   * the record may be a stub from disk.
   *
   * @return false if there are no keys
   */
  public boolean random(Entry entry, RandomGenerator random) {
    ColdKeys disk = partition.cold();
    if (disk != null
        && disk.absent().count() > 0
        && random.nextInt(partition.size()) >= partition.inMemory(false)) {
      disk.absent().random(entry, random);
      return true;
    }
    return random(entry, random, false);
  }

  /**
   * Points the entry at a random key in memory, with roughly equal probability.
   *
   * @param volatileOnly whether only keys with an expiry are wanted
   * @return false when there is none
   */
  public boolean random(Entry entry, RandomGenerator random, boolean volatileOnly) {
    assert shard.isHeld();
    if (partition.inMemory(volatileOnly) == 0) {
      return false;
    }
    KeyIndex index = volatileOnly ? partition.expiries(false).index() : keys;
    // Pick the random key from a run of consecutive hash slots with a random start. The run
    // includes enough keys that uneven slot sizes cause little bias.
    int local = random.nextInt(slotMask + 1);
    int seen = 0;
    for (int i = 0; i <= slotMask && seen < RANDOM_SAMPLE; i++) {
      seen += index.size(local + i & slotMask);
    }
    int rank = random.nextInt(seen);
    while (rank >= index.size(local)) {
      rank -= index.size(local);
      local = local + 1 & slotMask;
    }
    partition.loadWithPosition(entry, shard.firstSlot() + local, index.random(local, random));
    return true;
  }

  /**
   * Samples about this many keys, and passes those that are not blessed to the visitor. Successive
   * calls go through all keys in the order of their hashes, so each is sampled equally often,
   * however unevenly the slots are filled.
   *
   * @param volatileOnly whether only keys with an expiry are wanted
   */
  public void sample(int count, boolean volatileOnly, Entry entry, Visitor visitor) {
    assert shard.isHeld();
    int available = partition.inMemory(volatileOnly);
    int blessed = partition.blessed.total(volatileOnly);
    if (available == blessed) {
      return;
    }
    KeyIndex index = volatileOnly ? partition.expiries(false).index() : keys;
    if (blessed > 0) {
      index.skipSlotsUntil(slot -> index.size(slot) > partition.blessed.inSlot(slot, volatileOnly));
    }
    IntArrayList sampledSlots = SAMPLED_SLOTS.get();
    LongArrayList sampled = SAMPLED.get();
    int sum = 0;
    index.sample(Math.min(count, available), sampledSlots, sampled);
    for (int i = 0; i < sampled.size(); i++) {
      int address = KeyIndex.address(sampled.getLong(i));
      sum += Blocks.get(arena.chunk(address), arena.offset(address));
    }
    entry.position = sum; // keeps the JIT compiler from eliminating the prefetch reads

    for (int i = 0; i < sampled.size(); i++) {
      partition.load(entry, shard.firstSlot() + sampledSlots.getInt(i), sampled.getLong(i));
      if (!entry.isBlessed()) {
        visitor.visit(entry);
      }
    }
  }

  /** Points the entry at a record that was seen earlier; false when it is gone or has moved. */
  public boolean findAgain(Entry entry, int slot, long element) {
    assert shard.isHeld();
    entry.position = keys.positionOf(slot & slotMask, element);
    if (entry.position >= 0) {
      partition.load(entry, slot, element);
    }
    return entry.position >= 0;
  }

  /** Makes a search for expired keys or fields scan every slot that has something due. */
  public static final long UNPACED = ExpiryIndex.UNPACED;

  /** Receives each expired key before the partition removes it. */
  @FunctionalInterface
  public interface ExpiryVisitor {
    void expired(Entry entry);
  }

  /**
   * Removes expired keys, continuing where the last call stopped, until all slots or about {@code
   * keysMax} keys have been scanned.
   *
   * @param paceMillis the monotonic time, by which slots rest after fruitless scans; or {@link
   *     #UNPACED}
   * @return how many keys were scanned; fewer than {@code keysMax} when all slots have been
   */
  public int expireDue(long now, long paceMillis, int keysMax, Entry entry, ExpiryVisitor visitor) {
    assert shard.isHeld();
    return partition
        .expiries(false)
        .walk(
            now,
            paceMillis,
            keysMax,
            partition::memory,
            element -> {
              partition.load(entry, shard.firstSlot(), element);
              return entry.expireAt();
            },
            (local, element) -> {
              partition.loadWithPosition(entry, shard.firstSlot() + local, element);
              visitor.expired(entry);
              partition.delete(entry);
              return 1;
            });
  }

  /** A callback that removes some or all expired fields from a hash. */
  @FunctionalInterface
  public interface FieldExpiryVisitor {
    /** The result for a hash that cannot be swept now, and is tried again later. */
    int FAILED = -1;

    /**
     * Removes expired fields from a hash, and returns about how many fields were scanned, or {@link
     * #FAILED}. The entry's key is a copy outside the arena.
     */
    int fieldsExpired(Entry entry);
  }

  /**
   * Passes hashes with expired fields to the visitor, continuing where the last call stopped, until
   * all slots or about {@code most} hashes and fields have been scanned.
   *
   * @param paceMillis as for {@link #expireDue}
   * @return how many were scanned; fewer than {@code most} when all slots have been
   */
  public int expireFieldsDue(
      long now, long paceMillis, int most, Entry entry, FieldExpiryVisitor visitor) {
    assert shard.isHeld();
    return partition
        .expiries(true)
        .walk(
            now,
            paceMillis,
            most,
            partition::memory,
            element -> {
              partition.load(entry, shard.firstSlot(), element);
              return entry.fieldsExpireAt();
            },
            (local, element) -> {
              int slot = shard.firstSlot() + local;
              partition.load(entry, slot, element);
              byte[] key = entry.copyKey();
              boolean found = partition.find(entry.key(key, 0, key.length, slot, entry.hash()));
              assert found;
              int looked = visitor.fieldsExpired(entry);
              if (partition.find(entry)
                  // Reschedule the hash's expiry check, since expired fields may remain.
                  && entry.hasFieldExpiry()) {
                long next =
                    looked == FieldExpiryVisitor.FAILED
                        ? now + RETRY_MILLIS
                        : entry.fieldsExpireAt();
                partition.expiries(true).lowerDeadline(local, next);
              }
              return Math.max(1, looked);
            });
  }
}
