package io.hydrion.store;

import io.hydrion.config.value.StoreOptions.Compression;
import io.hydrion.config.value.StoreOptions.Engine;
import io.hydrion.store.arena.DefragStep;
import io.hydrion.store.policy.EvictionPolicy;
import io.hydrion.store.tier.TierException;
import it.unimi.dsi.fastutil.longs.Long2LongOpenHashMap;
import it.unimi.dsi.fastutil.longs.LongArrayList;
import it.unimi.dsi.fastutil.longs.LongIterator;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The part of a {@link Partition} that is on disk. It moves keys between memory and disk. Guarded
 * by the shard's lock unless stated; its statistics may be read without it.
 *
 * <p>A key is in one of four states:
 *
 * <ul>
 *   <li><i>dirty</i>: only in memory;
 *   <li><i>clean</i>: in memory, and the same on disk, so that it can be evicted from memory
 *       without a write;
 *   <li>a {@linkplain ColdRecord <i>stub</i>} in memory, with its value on disk;
 *   <li>{@linkplain AbsentKeys <i>absent</i>} from memory except for its fingerprint in a cuckoo
 *       filter.
 * </ul>
 *
 * <p>What is on disk is always current, since a change deletes it. So a snapshot is the dirty
 * records and a snapshot of the disk.
 */
public final class ColdKeys {
  private static final int CLEAN_BYTES = 32;
  private static final int COPIES_PER_STEP = 64;

  /** How to move values to disk. */
  public record Demotion(
      Engine engine,
      Compression compression,
      EvictionPolicy policy,
      long nowMillis,
      boolean takesLarge) {}

  private final Partition partition;
  private final Shard shard;
  private final ColdEntries entries;
  private final AbsentKeys absent;
  private final ColdExpiry expiry;
  private final Demoter demoter;

  /**
   * The records that have an identical copy on disk. Maps each index element to the slot (high 32
   * bits) and the value's length on disk (low 32 bits).
   */
  private final Long2LongOpenHashMap clean = new Long2LongOpenHashMap(0);

  private long copyBytes;
  private long loads;

  /**
   * Whether a record is moving between memory and disk, which does not count as a change to its
   * key.
   */
  private boolean isMoving;

  ColdKeys(Partition partition, Shard shard, Stores.Tier tier, long id) {
    this.partition = partition;
    this.shard = shard;
    entries = new ColdEntries(partition, shard, tier, id);
    absent = new AbsentKeys(partition, shard, entries);
    expiry = new ColdExpiry(shard, entries);
    demoter = new Demoter(this, partition, shard);
    clean.defaultReturnValue(-1);
  }

  public ColdEntries entries() {
    return entries;
  }

  public AbsentKeys absent() {
    return absent;
  }

  public ColdExpiry expiry() {
    return expiry;
  }

  Demoter demoter() {
    return demoter;
  }

  /** Registers the keys that a previous server run left on disk as disk-only keys. */
  void reopen() {
    entries.reopen(
        stub -> {
          addAbsent(stub);
          if (stub.type() == ValueType.OBJECT) {
            partition.markObjectType(stub, stub.typeName());
          }
        });
  }

  private void addAbsent(Entry stub) {
    absent.add(stub);
    expiry.add(stub);
  }

  void free() {
    entries.free();
  }

  // ---- statistics

  /** The number of keys on disk, including those that also have an unchanged copy in memory. */
  public int onDisk() {
    return entries.count();
  }

  /** The size in bytes of the keys and values on disk, excluding the storage engine's garbage. */
  public long diskBytes() {
    return entries.bytes();
  }

  /** The bytes on disk that belong to values which are also in memory. */
  long copyBytes() {
    return copyBytes;
  }

  /** The number of values loaded back from disk into memory. */
  long loads() {
    return loads;
  }

  /** The heap bytes used to track the keys that are both in memory and on disk. */
  long cleanBytes() {
    return (long) CLEAN_BYTES * clean.size();
  }

  /** The total heap bytes of this partition's disk tier bookkeeping, excluding the arena. */
  long overhead() {
    return cleanBytes() + absent.heapBytes() + entries.heapBytes();
  }

  /** The length of a record's serialized value on disk, or -1 if the record is only in memory. */
  int bodyLength(Entry entry) {
    return entry.isCold() ? ColdRecord.bodyLength(entry) : (int) clean.get(entry.element());
  }

  /**
   * Estimates how much more memory the partition needs to hold all its values. The size on disk
   * does not tell, since values are serialized and compressed there.
   *
   * @param codec the store's compression from now on
   * @param most the sum at which the scan may stop, which bounds what is read from disk
   */
  long bytesToLoad(Compression codec, long most) {
    long[] sum = {(long) ColdEntries.ENTRY_BYTES * absent.count()};
    Entry entry = new Entry();
    for (int i = 0; i < shard.slots() && onDisk() > 0 && sum[0] <= most; i++) {
      partition
          .scanner()
          .forEach(
              shard.firstSlot() + i,
              entry,
              each ->
                  sum[0] += each.isCold() ? ColdRecord.loadedMemory(each, codec) + CLEAN_BYTES : 0);
    }
    return sum[0] + sum[0] / 16; // blocks are rounded up to their size classes
  }

  /** Whether the disk has only blessed keys, apart from copies of values that are in memory. */
  public boolean hasOnlyBlessed() {
    int blessed = absent.blessed.total(false);
    return blessed > 0 && blessed >= onDisk() - clean.size();
  }

  /**
   * Returns the stubs of up to {@code count} keys on disk, starting at a random key. Returns fewer
   * if the keys are long. Needs no lock.
   */
  public List<Entry> sample(int count, RandomGenerator random) {
    return entries.sample(absent.sampleStart(count, random), count);
  }

  // ---- changes of the partition

  /** Deletes a record's copy on disk, if any, before the record changes in memory. */
  void beforeChange(Entry entry) {
    if (!isMoving && !clean.isEmpty()) {
      int length = unmarkClean(entry.element(), entry.keyLength);
      if (length >= 0) {
        entries.erase(entry, length, ColdEntries.dueAt(entry));
      }
    }
  }

  /** Deletes the disk copies of a few records that are also in memory. */
  void dropCopies() {
    LongArrayList elements = new LongArrayList();
    for (LongIterator all = clean.keySet().iterator();
        all.hasNext() && elements.size() < COPIES_PER_STEP; ) {
      elements.add(all.nextLong());
    }
    Entry entry = new Entry();
    for (int i = 0; i < elements.size(); i++) {
      partition.beforeChange(findClean(entry, elements.getLong(i)));
    }
  }

  private Entry findClean(Entry entry, long element) {
    partition.loadWithPosition(entry, (int) (clean.get(element) >>> 32), element);
    return entry;
  }

  /** Points an entry at some clean record. Returns false if there is none. */
  boolean findAnyClean(Entry entry) {
    if (clean.isEmpty()) {
      return false;
    }
    findClean(entry, clean.keySet().iterator().nextLong());
    return true;
  }

  /** Runs an action that stores a new record for a key, and updates the disk tier's bookkeeping. */
  void store(Entry entry, Runnable storing) {
    long old = entry.exists() ? entry.element() : 0;
    int length = entry.exists() && entry.isCold() ? ColdRecord.bodyLength(entry) : -1;
    long due = entry.exists() ? ColdEntries.dueAt(entry) : 0;
    storing.run();
    if (length >= 0 && !isMoving) {
      entries.erase(entry, length, due);
    }
    demoter.unlist(entry.slot, old);
    demoter.list(entry);
  }

  /** Called before a record is deleted. */
  void beforeDelete(Entry entry) {
    if (entry.isCold() && !isMoving) {
      entries.erase(entry, ColdRecord.bodyLength(entry), ColdEntries.dueAt(entry));
    }
    demoter.unlist(entry.slot, entry.element());
  }

  void relocated(int slot, long old, long element) {
    if (clean.containsKey(old)) {
      clean.put(element, clean.remove(old));
    }
    demoter.relocated(slot, old, element);
  }

  void relocateTables(int slot, DefragStep step) {
    demoter.relocateTables(slot, step);
  }

  // ---- to disk

  /** Records that a command used a large collection, so that it is not moved to disk right away. */
  public void used(Entry entry, long nowMillis) {
    demoter.used(entry, nowMillis);
  }

  /** Writes a record to disk unless it is there already, and evicts it from memory. */
  void moveToDisk(Entry entry, Demotion how) {
    if (bodyLength(entry) < 0) {
      // Let any running snapshot capture the record now: the snapshot reads the disk tier as it was
      // at its start, and so would miss a record written there later.
      partition.beforeChange(entry);
      markClean(entry, entries.write(entry, how.compression));
    } else if (how.engine == Engine.DISK && entries.isWritable()) {
      entries.writeAccess(entry);
    }
    leave(entry, how.engine);
  }

  private void markClean(Entry entry, int bodyLength) {
    clean.put(entry.element(), (long) entry.slot << 32 | bodyLength);
    copyBytes += ColdEntries.entryBytes(entry.keyLength, bodyLength);
  }

  /**
   * Stops tracking a record as clean (identical on disk). Returns the length of its value on disk,
   * or -1 if it was not clean.
   */
  private int unmarkClean(long element, int keyLength) {
    int bodyLength = (int) clean.remove(element);
    copyBytes -= bodyLength < 0 ? 0 : ColdEntries.entryBytes(keyLength, bodyLength);
    return bodyLength;
  }

  /** Evicts from memory a value that is already stored on disk. */
  private void leave(Entry entry, Engine engine) {
    long element = entry.element();
    Entry stub = ColdRecord.stub(partition, entry, bodyLength(entry));
    boolean keepsKey = engine == Engine.HYBRID;
    if (!keepsKey && ColdEntries.dueAt(stub) != Partition.NEVER) {
      keepsKey = !entries.isWritable() && !entry.isCold();
      if (!keepsKey) {
        entries.writeDeadline(stub);
      }
    }
    isMoving = true;
    try {
      if (keepsKey) {
        partition.copier().storeCopy(entry, partition, stub, entry.access());
      } else {
        partition.delete(entry);
        addAbsent(stub);
      }
      unmarkClean(element, stub.keyLength);
    } finally {
      isMoving = false;
    }
  }

  // ---- from disk

  /**
   * Reads the stub (metadata) of a disk-only key without adding it to memory. Returns null if the
   * key is not on disk.
   */
  @Nullable Entry readAbsent(Entry entry) {
    return absent.mayContain(entry) ? entries.read(entry) : null;
  }

  /**
   * Reads the full record for one of this partition's stubs from disk, and passes it to a consumer
   * that must not retain it.
   */
  public void open(Entry stub, BiConsumer<Partition, Entry> to) {
    Entry stored = entries.read(stub);
    if (stored == null) {
      throw TierException.damaged("a value is missing");
    }
    entries.open(stored, () -> true, to);
  }

  /**
   * Looks on disk for a key that is not in memory, and creates an in-memory stub for it if found.
   */
  boolean find(Entry entry) {
    Entry stub = readAbsent(entry);
    if (stub != null) {
      install(entry, stub, entries.readAccess(stub), partition, stub);
    }
    return stub != null;
  }

  /**
   * Loads a value from disk, replacing its in-memory stub. The entry's key bytes must not point
   * into that stub.
   *
   * @return the additional memory used, in bytes
   */
  public long load(Entry entry) {
    long before = partition.memory();
    open(entry, (from, record) -> install(entry, entry, entry.access(), from, record));
    return partition.memory() - before;
  }

  /**
   * Stores a record read from disk in memory. A key that had a stub keeps its access bits; a
   * disk-only key gets the given ones.
   */
  private void install(Entry entry, Entry stub, int bits, Partition from, Entry record) {
    boolean wasAbsent = !entry.exists();
    int access = wasAbsent ? bits : entry.access();
    int length = ColdRecord.bodyLength(stub);
    isMoving = true;
    try {
      if (from == partition) {
        partition.copier().storeCopy(entry, from, record, access);
      } else {
        partition.copier().storeMoved(entry, from, record);
        entry.setAccess(access);
      }
      partition.setBlessed(entry, stub.isBlessed());
    } finally {
      isMoving = false;
    }
    if (wasAbsent) {
      absent.remove(stub);
    }
    if (!entry.isCold()) {
      loads++;
      markClean(entry, length);
      if (entry.hasFieldExpiry()
          // Delete the disk copy of a hash with expiring fields. Fields expire without notifying
          // the disk tier, so the copy would become stale.
          && entries.isWritable()) {
        beforeChange(entry);
      }
    }
  }

  /** Whether looking up a key, and its value if wanted, would read the disk. */
  public boolean needsRead(Entry entry, boolean withValue) {
    return partition.findInMemory(entry) ? withValue && entry.isCold() : absent.mayContain(entry);
  }

  /**
   * Brings a key into memory, and holds the lock only before and after the disk read. Does nothing
   * if the key changes meanwhile. The caller holds no lock.
   *
   * @return the memory that this has taken, in bytes
   */
  public long prefetch(Entry entry, boolean withValue) {
    int version;
    shard.lock();
    try {
      if (partition.isDropped() || !needsRead(entry, withValue)) {
        return 0;
      }
      version = entries.version(entry);
    } finally {
      shard.unlock();
    }
    Entry stub = entries.read(entry);
    if (stub == null) {
      return 0;
    }
    int bits = entries.readAccess(stub);
    long[] taken = {0};
    BiConsumer<Partition, Entry> installer =
        (from, record) -> {
          shard.lock();
          try {
            if (hasVersion(entry, version) && needsRead(entry, withValue)) {
              long before = partition.memory();
              install(entry, stub, bits, from, record);
              taken[0] = partition.memory() - before;
            }
          } finally {
            shard.unlock();
          }
        };
    if (withValue) {
      entries.open(stub, () -> hasVersion(entry, version), installer);
    } else {
      installer.accept(partition, stub);
    }
    return taken[0];
  }

  /** Whether a key is known to be unchanged on disk since it had this version. */
  private boolean hasVersion(Entry entry, int version) {
    shard.lock();
    try {
      return !partition.isDropped() && entries.version(entry) == version;
    } finally {
      shard.unlock();
    }
  }
}
