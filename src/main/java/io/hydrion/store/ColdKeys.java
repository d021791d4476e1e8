package io.hydrion.store;

import io.hydrion.config.value.StoreOptions.Compression;
import io.hydrion.config.value.StoreOptions.Engine;
import io.hydrion.memory.Heap;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.store.arena.DefragStep;
import io.hydrion.store.policy.EvictionPolicy;
import io.hydrion.store.tier.CuckooFilter;
import io.hydrion.store.tier.DiskTier;
import io.hydrion.store.tier.TierException;
import io.hydrion.store.tier.TierKey;
import io.hydrion.util.Bytes;
import it.unimi.dsi.fastutil.ints.IntArrayList;
import it.unimi.dsi.fastutil.longs.Long2LongOpenHashMap;
import it.unimi.dsi.fastutil.longs.LongArrayList;
import it.unimi.dsi.fastutil.longs.LongIterator;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.BiPredicate;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The part of a {@link Partition} that is on disk. Guarded by the shard's lock unless stated; its
 * statistics may be read without it.
 *
 * <p>A key is in one of four states:
 *
 * <ul>
 *   <li><i>dirty</i>: only in memory;
 *   <li><i>clean</i>: in memory, and the same on disk, so that it can be evicted from memory
 *       without a write;
 *   <li>a {@linkplain ColdRecord <i>stub</i>} in memory, with its value on disk;
 *   <li><i>absent</i> from memory except for its fingerprint in a cuckoo filter.
 * </ul>
 *
 * <p>What is on disk is always current, since a change deletes it. So a snapshot is the dirty
 * records and a snapshot of the disk. On disk, a key's entry is its stub followed by its body (the
 * serialized value); a long body is split into separate entries instead. Reads change only a key's
 * access bits, which get a small entry of their own when it becomes absent again.
 */
public final class ColdKeys {
  /**
   * The longest serialized value that is stored inline in its key's disk entry. Longer values are
   * split into pieces of this size.
   */
  private static final int PIECE = 256 * 1024;

  private static final int KEY_LENGTH_MAX = 64 * 1024;
  private static final long VALUE_BYTES_MAX = 1L << 30;

  /**
   * The minimum length of a value that is moved to disk and replaced by a stub. Shorter values
   * would save almost no memory.
   */
  private static final int STUBBED_MIN = 32;

  /** The overhead of a disk entry beyond its key and value, in bytes. */
  private static final int ENTRY_BYTES = 64;

  private static final int CLEAN_BYTES = 32;
  private static final int STRIPES = 1024;
  private static final int SAMPLES = 16;
  private static final int DEMOTED_PER_SAMPLE = 2;
  private static final int COPIES_PER_STEP = 64;
  private static final int DUE_BYTES_MAX = 1 << 20;

  /**
   * How long a large collection stays in memory after its last use, since it may be receiving a
   * series of changes.
   */
  private static final long LARGE_STAYS_MILLIS = 1000;

  private final Partition partition;
  private final Shard shard;
  private final DiskTier disk;
  private final ColdRecord.Serializer serializer;
  private final long id;
  private final int slotMask;

  /**
   * The records that have an identical copy on disk. Maps each index element to the slot (high 32
   * bits) and the value's length on disk (low 32 bits).
   */
  private final Long2LongOpenHashMap clean = new Long2LongOpenHashMap(0);

  /**
   * An index of the keys whose values are in memory and could move to disk. Sampling the main index
   * would rarely find them when most values are already on disk. Null until needed.
   */
  private @Nullable KeyIndex stubbable;

  private int stubbableCount;
  private int stubbedMin = STUBBED_MIN;

  private final CuckooFilter filter = new CuckooFilter();
  private final int[] absentBySlot;
  final BlessedCounts absentBlessed;
  private int absent;
  private int absentExpiring;
  private int absentFieldExpiring;
  private int absentRequiringRedis88;
  private boolean hasDeadlines;
  private volatile boolean hasAccessEntries;

  /** A lower bound on the expiry times of the keys that are only on disk. */
  private long soonest = Partition.NEVER;

  private int onDisk;
  private long diskBytes;
  private long copyBytes;
  private long loads;

  /** Disk write counters, striped by key hash, for validating a disk read made without the lock. */
  private final int[] versions = new int[STRIPES];

  /**
   * Whether a record is moving between memory and disk, which does not count as a change to its
   * key.
   */
  private boolean isMoving;

  private boolean isKept;
  private int largeHash;
  private long largeUsedMillis;

  ColdKeys(Partition partition, Shard shard, Stores.Tier tier, long id) {
    this.partition = partition;
    this.shard = shard;
    this.id = id;
    disk = tier.disk();
    serializer = tier.serializer();
    slotMask = shard.slots() - 1;
    absentBySlot = new int[shard.slots()];
    absentBlessed = new BlessedCounts(shard.slots());
    clean.defaultReturnValue(-1);
  }

  // ---- statistics

  /** The id that prefixes all of this partition's entries on disk. */
  public long id() {
    return id;
  }

  /** The number of keys on disk, including those that also have an unchanged copy in memory. */
  public int onDisk() {
    return onDisk;
  }

  /** The size in bytes of the keys and values on disk, excluding the storage engine's garbage. */
  public long diskBytes() {
    return diskBytes;
  }

  /** The bytes on disk that belong to values which are also in memory. */
  long copyBytes() {
    return copyBytes;
  }

  /** The number of values loaded back from disk into memory. */
  long loads() {
    return loads;
  }

  public int absent() {
    return absent;
  }

  int absent(int slot) {
    return absentBySlot[slot & slotMask];
  }

  int absentExpiring() {
    return absentExpiring;
  }

  int absentFieldExpiring() {
    return absentFieldExpiring;
  }

  int absentRequiringRedis88() {
    return absentRequiringRedis88;
  }

  /** The cuckoo filter of the keys that are only on disk. */
  public CuckooFilter filter() {
    return filter;
  }

  /** The heap bytes used to track the keys that are both in memory and on disk. */
  long cleanBytes() {
    return (long) CLEAN_BYTES * clean.size();
  }

  /** The total heap bytes of this partition's disk tier bookkeeping, excluding the arena. */
  long overhead() {
    return cleanBytes() + filter.bytes() + 4L * (STRIPES + absentBySlot.length);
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
    long[] sum = {(long) ENTRY_BYTES * absent};
    Entry entry = new Entry();
    for (int i = 0; i <= slotMask && onDisk > 0 && sum[0] <= most; i++) {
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

  // ---- changes of the partition

  private TierKey keyOf(Entry entry) {
    return TierKey.of(
        id,
        entry.slot,
        entry.hash,
        entry.keyBytes(),
        entry.keyOffset,
        entry.keyLength,
        partition.seed());
  }

  private static long dueAt(Entry entry) {
    return Math.min(entry.expireAt(), entry.fieldsExpireAt());
  }

  /** Deletes a record's copy on disk, if any, before the record changes in memory. */
  void beforeChange(Entry entry) {
    if (!isMoving && !clean.isEmpty()) {
      int length = unmarkClean(entry.element(), entry.keyLength);
      if (length >= 0) {
        erase(entry, length, dueAt(entry));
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

  /** Runs an action that stores a new record for a key, and updates the disk tier's bookkeeping. */
  void store(Entry entry, Runnable storing) {
    long old = entry.exists() ? entry.element() : 0;
    int length = entry.exists() && entry.isCold() ? ColdRecord.bodyLength(entry) : -1;
    long due = entry.exists() ? dueAt(entry) : 0;
    storing.run();
    if (length >= 0 && !isMoving) {
      erase(entry, length, due);
    }
    unlist(entry.slot, old);
    list(entry);
  }

  /** Called before a record is deleted. */
  void beforeDelete(Entry entry) {
    if (entry.isCold() && !isMoving) {
      erase(entry, ColdRecord.bodyLength(entry), dueAt(entry));
    }
    unlist(entry.slot, entry.element());
  }

  void relocated(int slot, long old, long element) {
    if (clean.containsKey(old)) {
      clean.put(element, clean.remove(old));
    }
    int position = stubbable == null ? -1 : stubbable.positionOf(slot & slotMask, old);
    if (stubbable != null && position >= 0) {
      stubbable.replace(slot & slotMask, position, element);
    }
  }

  void relocateTables(int slot, DefragStep step) {
    if (stubbable != null) {
      stubbable.relocate(slot, step);
    }
  }

  void free() {
    disk.drop(id);
  }

  /** Preserves the entries on disk for the next server start, and returns the number of keys. */
  public int keep() {
    isKept = true;
    return onDisk;
  }

  public void dropUnlessKept() {
    if (!isKept) {
      free();
    }
  }

  private void list(Entry entry) {
    if (stubbable != null
        && !entry.isCold()
        && entry.keyLength <= KEY_LENGTH_MAX
        && (entry.isLinked() || entry.isObject() || entry.valueLength >= stubbedMin)) {
      stubbable.insert(entry.slot & slotMask, entry.element());
      stubbableCount++;
    }
  }

  private void unlist(int slot, long element) {
    int position =
        stubbable == null || element == 0 ? -1 : stubbable.positionOf(slot & slotMask, element);
    if (stubbable != null && position >= 0) {
      stubbable.remove(slot & slotMask, position);
      stubbableCount--;
    }
  }

  private void erase(Entry entry, int bodyLength, long dueAt) {
    TierKey key = keyOf(entry);
    disk.delete(key.bytes());
    erasePieces(key, bodyLength);
    if (hasDeadlines && dueAt != Partition.NEVER) {
      disk.delete(key.deadline(dueAt));
    }
    if (hasAccessEntries) {
      disk.delete(key.access());
    }
    count(entry, bodyLength, -1);
  }

  private void erasePieces(TierKey key, int bodyLength) {
    for (int at = 0; bodyLength > PIECE && at < bodyLength; at += PIECE) {
      disk.delete(key.piece(at));
    }
  }

  private void count(Entry entry, int bodyLength, int sign) {
    versions[entry.hash & STRIPES - 1]++;
    onDisk += sign;
    diskBytes += sign * entryBytes(entry.keyLength, bodyLength);
  }

  private static long entryBytes(int keyLength, int bodyLength) {
    return (long) ENTRY_BYTES + keyLength + bodyLength;
  }

  /**
   * Updates the filter and the counters when a key becomes disk-only (sign 1) or stops being
   * disk-only (sign -1).
   */
  private void countAbsent(Entry stub, int sign) {
    if (sign > 0) {
      filter.add(keyOf(stub).digest());
      soonest = Math.min(soonest, dueAt(stub));
    } else {
      filter.remove(keyOf(stub).digest());
    }
    absent += sign;
    absentBySlot[stub.slot & slotMask] += sign;
    absentBlessed.count(stub, sign);
    absentExpiring += stub.hasExpiry() ? sign : 0;
    absentFieldExpiring += stub.hasFieldExpiry() ? sign : 0;
    absentRequiringRedis88 += stub.requiresRedis88() ? sign : 0;
    long size = ColdRecord.size(stub);
    long none = SizeHistogram.NONE;
    partition.sizes().change(stub.type(), sign > 0 ? none : size, sign > 0 ? size : none);
  }

  // ---- to disk

  /** How to move values to disk. */
  public record Demotion(
      Engine engine,
      Compression compression,
      EvictionPolicy policy,
      long nowMillis,
      boolean takesLarge) {}

  /** Records that a command used a large collection, so that it is not moved to disk right away. */
  public void used(Entry entry, long nowMillis) {
    if (entry.isLinked() && partition.isLarge(entry)) {
      largeHash = entry.hash;
      largeUsedMillis = nowMillis;
    }
  }

  /** The number of records that could free memory by moving to disk. */
  int demotable(Engine engine) {
    return engine == Engine.DISK || stubbable == null ? partition.inMemory(false) : stubbableCount;
  }

  private KeyIndex candidates(Engine engine) {
    if (engine == Engine.DISK) {
      return partition.keys();
    } else if (stubbable == null) {
      stubbable = new KeyIndex(partition.arena(), slotMask + 1);
      Entry entry = new Entry();
      for (int i = 0; i <= slotMask; i++) {
        int slot = shard.firstSlot() + i;
        partition.keys().forEach(i, element -> list(partition.load(entry, slot, element)));
      }
    }
    return stubbable;
  }

  private record Candidate(int slot, long element, long score) {}

  /**
   * Samples a few records and moves the coldest to disk.
   *
   * @return whether any record was moved
   * @throws TierException if the disk cannot be written
   */
  boolean demoteSome(Demotion how) {
    Entry entry = new Entry();
    // The disk is not writable. Evict a value that is already on disk, so that reads cannot fill
    // the memory.
    if (disk.writeFailure() != null && !clean.isEmpty()) {
      return demote(findClean(entry, clean.keySet().iterator().nextLong()), how);
    }
    SampledKey key = new SampledKey(entry);
    List<Candidate> sample = new ArrayList<>();
    forSample(
        how.engine,
        SAMPLES,
        entry,
        each ->
            sample.add(
                new Candidate(
                    each.slot, each.element(), key.score(how.policy, partition, how.nowMillis))));
    sample.sort(Comparator.comparingLong(Candidate::score).reversed());
    int wanted = sample.size() < SAMPLES ? 1 : DEMOTED_PER_SAMPLE;
    int done = 0;
    for (int i = 0; i < sample.size() && done < wanted; i++) {
      Candidate best = sample.get(i);
      done +=
          partition.scanner().findAgain(entry, best.slot, best.element) && demote(entry, how)
              ? 1
              : 0;
    }
    return done > 0;
  }

  /** Visits a sample of the records that could move to disk. The visitor may change them. */
  private void forSample(Engine engine, int count, Entry entry, PartitionScanner.Visitor visitor) {
    IntArrayList slots = new IntArrayList();
    LongArrayList elements = new LongArrayList();
    KeyIndex index = candidates(engine);
    index.sample(Math.min(count, demotable(engine)), slots, elements);
    for (int i = 0; i < elements.size(); i++) {
      if (partition
          .scanner()
          .findAgain(entry, shard.firstSlot() + slots.getInt(i), elements.getLong(i))) {
        visitor.visit(entry);
      }
    }
  }

  /** Moves all eligible values to disk, however short, and returns the number left in memory. */
  public int demoteAll(Demotion how) {
    stubbedMin = 0;
    forSample(how.engine, Integer.MAX_VALUE, new Entry(), each -> demote(each, how));
    return demotable(how.engine);
  }

  private boolean demote(Entry entry, Demotion how) {
    long bytes = partition.valueMemory(entry);
    boolean isLarge = !entry.isString() && partition.isLarge(entry);
    boolean isInUse =
        entry.hash == largeHash && how.nowMillis - largeUsedMillis < LARGE_STAYS_MILLIS;
    if (entry.keyLength > KEY_LENGTH_MAX
        || bytes > VALUE_BYTES_MAX
        || (isLarge && (isInUse || !how.takesLarge))) {
      return false;
    }
    try {
      if (bodyLength(entry) < 0) {
        if (bytes > PIECE && !entry.isString() && !Heap.fits(3 * bytes)) {
          return false;
        }
        write(entry, how.compression);
      } else if (how.engine == Engine.DISK && disk.writeFailure() == null) {
        writeAccess(entry);
      }
      leave(entry, how.engine);
      return true;
    } catch (NoMemoryException full) {
      return false;
    }
  }

  /** Writes a memory-only record to disk and marks it clean. */
  private void write(Entry entry, Compression compression) {
    // Let any running snapshot capture the record now: the snapshot reads the disk tier as it was
    // at its start, and so would miss a record written there later.
    partition.beforeChange(entry);
    byte[] body = ColdRecord.body(partition, entry, compression, serializer);
    byte[] stub = ColdRecord.stub(partition, entry, body.length).chunk.array();
    TierKey key = keyOf(entry);
    int at = 0;
    try {
      for (; body.length > PIECE && at < body.length; at += PIECE) {
        disk.put(key.piece(at), Bytes.EMPTY, body, at, Math.min(PIECE, body.length - at));
      }
      disk.put(key.bytes(), stub, body, 0, body.length > PIECE ? 0 : body.length);
    } catch (TierException e) {
      erasePieces(key, at == 0 ? 0 : body.length);
      throw e;
    }
    count(entry, body.length, 1);
    markClean(entry, body.length);
  }

  private void markClean(Entry entry, int bodyLength) {
    clean.put(entry.element(), (long) entry.slot << 32 | bodyLength);
    copyBytes += entryBytes(entry.keyLength, bodyLength);
  }

  /**
   * Stops tracking a record as clean (identical on disk). Returns the length of its value on disk,
   * or -1 if it was not clean.
   */
  private int unmarkClean(long element, int keyLength) {
    int bodyLength = (int) clean.remove(element);
    copyBytes -= bodyLength < 0 ? 0 : entryBytes(keyLength, bodyLength);
    return bodyLength;
  }

  private void writeAccess(Entry entry) {
    byte[] bits = new byte[Integer.BYTES];
    Bytes.putInt(bits, 0, entry.access());
    hasAccessEntries = true;
    versions[entry.hash & STRIPES - 1]++;
    disk.put(keyOf(entry).access(), bits, Bytes.EMPTY, 0, 0);
  }

  /** Reads the LRU/LFU access bits of a disk-only key, given its stub from disk. Needs no lock. */
  int readAccess(Entry stub) {
    try {
      byte[] bits = hasAccessEntries ? disk.current().get(keyOf(stub).access()) : null;
      return bits == null ? stub.access() : Bytes.getInt(bits, 0);
    } catch (TierException e) {
      // The disk tier reports the failure. The value is usable without its latest access bits.
      return stub.access();
    }
  }

  /** Evicts from memory a value that is already stored on disk. */
  private void leave(Entry entry, Engine engine) {
    long element = entry.element();
    Entry stub = ColdRecord.stub(partition, entry, bodyLength(entry));
    boolean keepsKey = engine == Engine.HYBRID;
    if (!keepsKey && dueAt(stub) != Partition.NEVER) {
      keepsKey = disk.writeFailure() != null && !entry.isCold();
      if (!keepsKey) {
        disk.put(keyOf(stub).deadline(dueAt(stub)), Bytes.EMPTY, Bytes.EMPTY, 0, 0);
        hasDeadlines = true;
      }
    }
    isMoving = true;
    try {
      if (keepsKey) {
        partition.copier().storeCopy(entry, partition, stub, entry.access());
      } else {
        partition.delete(entry);
        countAbsent(stub, 1);
      }
      unmarkClean(element, stub.keyLength);
    } finally {
      isMoving = false;
    }
  }

  // ---- from disk

  /**
   * Whether a key that is not in memory may be on disk. Checks only the filter, without disk I/O.
   */
  public boolean mayBeAbsent(Entry entry) {
    return absent(entry.slot) > 0 && filter.mayContain(keyOf(entry).digest());
  }

  /**
   * Reads the stub (metadata) of a disk-only key without adding it to memory. Returns null if the
   * key is not on disk.
   */
  @Nullable Entry readAbsent(Entry entry) {
    return mayBeAbsent(entry) ? read(disk.current(), entry) : null;
  }

  /** Parses the stub, which holds the key and its metadata, at the start of a disk entry. */
  private Entry parse(TierKey key, byte[] stored) {
    Entry stub = new Entry();
    stub.load(ByteBuffer.wrap(stored), 0, KeyIndex.element(key.hash(), -1));
    stub.slot = key.slot();
    return stub;
  }

  private @Nullable Entry read(DiskTier.View from, Entry of) {
    TierKey key = keyOf(of);
    byte[] stored = from.get(key.bytes());
    Entry stub = stored == null ? null : parse(key, stored);
    if (stub != null
        && !(stub.keyLength == of.keyLength
            && Bytes.equal(
                stub.keyBytes(), stub.keyOffset, of.keyBytes(), of.keyOffset, of.keyLength))) {
      throw TierException.damaged("an entry belongs to another key");
    }
    return stub;
  }

  /**
   * Rebuilds the full record for a stub read from disk, and passes it to a consumer that must not
   * retain it. Needs no lock.
   *
   * @param isCurrent whether the key is unchanged since the stub was read. If not, the pieces of
   *     its value may be gone or belong to another value, and the consumer is not called.
   */
  private void open(
      DiskTier.View from, Entry stub, BooleanSupplier isCurrent, BiConsumer<Partition, Entry> to) {
    int length = ColdRecord.bodyLength(stub);
    if (length <= PIECE) {
      ColdRecord.open(partition, stub, stub.chunk.array(), stub.recordBytes(), serializer, to);
      return;
    }
    byte[] body = ColdRecord.allocate(length);
    TierKey key = keyOf(stub);
    for (int at = 0; at < length; at += PIECE) {
      byte[] piece = from.get(key.piece(at));
      if (!isCurrent.getAsBoolean()) {
        return;
      } else if (piece == null) {
        throw TierException.damaged("a piece of a value is missing");
      }
      System.arraycopy(piece, 0, body, at, Math.min(PIECE, length - at));
    }
    ColdRecord.open(partition, stub, body, 0, serializer, to);
  }

  /**
   * Reads the full record for one of this partition's stubs from disk, and passes it to a consumer
   * that must not retain it.
   */
  public void open(Entry stub, BiConsumer<Partition, Entry> to) {
    Entry stored = read(disk.current(), stub);
    if (stored == null) {
      throw TierException.damaged("a value is missing");
    }
    open(disk.current(), stored, () -> true, to);
  }

  /**
   * Looks on disk for a key that is not in memory, and creates an in-memory stub for it if found.
   */
  boolean find(Entry entry) {
    Entry stub = readAbsent(entry);
    if (stub != null) {
      install(entry, stub, readAccess(stub), partition, stub);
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
      countAbsent(stub, -1);
    }
    if (!entry.isCold()) {
      loads++;
      markClean(entry, length);
      if (entry.hasFieldExpiry()
          // Delete the disk copy of a hash with expiring fields. Fields expire without notifying
          // the disk tier, so the copy would become stale.
          && disk.writeFailure() == null) {
        beforeChange(entry);
      }
    }
  }

  /** Whether looking up a key, and its value if wanted, would read the disk. */
  public boolean needsRead(Entry entry, boolean withValue) {
    return partition.findInMemory(entry) ? withValue && entry.isCold() : mayBeAbsent(entry);
  }

  /**
   * Brings a key into memory, and holds the lock only before and after the disk read. Does nothing
   * if the key changes meanwhile. The caller holds no lock.
   *
   * @return the memory that this has taken, in bytes
   */
  public long prefetch(Entry entry, boolean withValue) {
    int stripe = entry.hash & STRIPES - 1;
    int version;
    shard.lock();
    try {
      if (partition.isDropped() || !needsRead(entry, withValue)) {
        return 0;
      }
      version = versions[stripe];
    } finally {
      shard.unlock();
    }
    Entry stub = read(disk.current(), entry);
    if (stub == null) {
      return 0;
    }
    int bits = readAccess(stub);
    long[] taken = {0};
    BiConsumer<Partition, Entry> installer =
        (from, record) -> {
          shard.lock();
          try {
            if (hasVersion(stripe, version) && needsRead(entry, withValue)) {
              long before = partition.memory();
              install(entry, stub, bits, from, record);
              taken[0] = partition.memory() - before;
            }
          } finally {
            shard.unlock();
          }
        };
    if (withValue) {
      open(disk.current(), stub, () -> hasVersion(stripe, version), installer);
    } else {
      installer.accept(partition, stub);
    }
    return taken[0];
  }

  /** Whether no key of a stripe has changed on disk since the stripe had this version. */
  private boolean hasVersion(int stripe, int version) {
    shard.lock();
    try {
      return !partition.isDropped() && versions[stripe] == version;
    } finally {
      shard.unlock();
    }
  }

  // ---- scans (stubs read from disk are detached records, outside any partition)

  private void scan(DiskTier.View from, byte[] start, byte[] end, Predicate<Entry> visitor) {
    from.scan(start, end, (key, stored) -> visitor.test(parse(new TierKey(key), stored)));
  }

  /** Visits the disk-only keys of a slot whose position in SCAN order is in the given range. */
  void scanAbsent(int slot, long from, long below, Predicate<Entry> visitor) {
    Entry probe = new Entry();
    scan(
        disk.current(),
        TierKey.start(id, slot, from),
        TierKey.start(id, slot, below),
        stub ->
            partition.findInMemory(
                    probe.key(stub.keyBytes(), stub.keyOffset, stub.keyLength, slot, stub.hash))
                || visitor.test(stub));
  }

  /** Points an entry at the stub of a random disk-only key. At least one such key must exist. */
  void random(Entry entry, RandomGenerator random) {
    int local = 0;
    for (int rank = random.nextInt(absent); rank >= absentBySlot[local]; local++) {
      rank -= absentBySlot[local];
    }
    entry.absent();
    Predicate<Entry> first =
        stub -> {
          entry.load(stub.chunk, 0, stub.element());
          return false;
        };
    entry.slot = shard.firstSlot() + local;
    scanAbsent(entry.slot, random.nextLong(TierKey.ORDERS), TierKey.ORDERS, first);
    if (!entry.exists()) {
      scanAbsent(entry.slot, 0, TierKey.ORDERS, first);
    }
    if (!entry.exists()) {
      throw TierException.damaged("a key is missing");
    }
  }

  /**
   * Returns the stubs of up to {@code count} keys on disk, starting at a random key. Returns fewer
   * if the keys are long. Needs no lock.
   */
  public List<Entry> sample(int count, RandomGenerator random) {
    List<Entry> stubs = new ArrayList<>();
    byte[] middle = sampleStart(count, random);
    BooleanSupplier wantsMore =
        () ->
            stubs.size() < count
                && stubs.stream().mapToLong(Entry::keyLength).sum() < Heap.UNCHECKED_MAX;
    Predicate<Entry> collector =
        stub ->
            stubs.add(ColdRecord.withAccess(stub, readAccess(stub))) && wantsMore.getAsBoolean();
    scan(disk.current(), middle, end(), collector);
    if (wantsMore.getAsBoolean()) {
      scan(disk.current(), TierKey.start(id, 0, 0), middle, collector);
    }
    return stubs;
  }

  /** Picks a random position. Among blessed keys, it moves on to a slot that has other keys too. */
  private byte[] sampleStart(int count, RandomGenerator random) {
    int local = random.nextInt(shard.slots());
    long order = random.nextLong(TierKey.ORDERS);
    if (absentBlessed.total(false) > 0) {
      for (int left = slotMask;
          left > 0 && absentBySlot[local] == absentBlessed.inSlot(local, false);
          left--) {
        local = (local + 1) & slotMask;
      }
      order = absentBySlot[local] <= count ? 0 : order;
    }
    return TierKey.start(id, shard.firstSlot() + local, order);
  }

  /** Whether the disk has only blessed keys, apart from copies of values that are in memory. */
  public boolean hasOnlyBlessed() {
    int blessed = absentBlessed.total(false);
    return blessed > 0 && blessed >= onDisk - clean.size();
  }

  private byte[] end() {
    return TierKey.start(id, shard.firstSlot() + shard.slots(), 0);
  }

  /**
   * Passes each record in a snapshot of the disk tier to a visitor, until the visitor returns
   * false. A record is valid only during the call. Needs no lock.
   *
   * @param slots the slots to visit, or null for all
   * @param skipsDamage whether to skip unreadable entries instead of failing
   */
  public void forEach(
      DiskTier.View snapshot,
      @Nullable BitSet slots,
      boolean skipsDamage,
      BiPredicate<Partition, Entry> visitor) {
    boolean[] goesOn = {true};
    // Track the scan's progress as one number: slot * TierKey.ORDERS + the position within that
    // slot.
    long[] place = {shard.firstSlot() * TierKey.ORDERS};
    long end = place[0] + shard.slots() * TierKey.ORDERS;
    Predicate<Entry> visit =
        stub -> {
          place[0] = TierKey.place(stub.slot, stub.hash) + 1;
          open(snapshot, stub, () -> true, (in, record) -> goesOn[0] = visitor.test(in, record));
          return goesOn[0];
        };
    for (long leap = 1; place[0] < end && goesOn[0]; ) {
      long from = place[0];
      int slot = (int) (from / TierKey.ORDERS);
      long until = slots == null ? end : (slot + 1) * TierKey.ORDERS;
      try {
        if (slots == null || slots.get(slot)) {
          scan(snapshot, TierKey.start(id, 0, from), TierKey.start(id, 0, until), visit);
        }
      } catch (TierException e) {
        if (!skipsDamage) {
          throw e;
        }
        // The end of the damage is unknown, so ever longer ranges are read key by key.
        leap = place[0] == from ? 2 * leap : 1;
        until = Math.min(until, place[0] + leap);
        snapshot.salvage(
            TierKey.start(id, 0, place[0]),
            TierKey.start(id, 0, until),
            (key, stored) -> visit.test(parse(new TierKey(key), stored)));
      }
      place[0] = until;
    }
  }

  /**
   * Returns the names of some keys on disk that have expired or have expired fields. Each is
   * returned only once, so the caller must look it up to expire it. Damaged keys are skipped. The
   * caller must hold no lock.
   */
  public List<byte[]> takeDue(long nowMillis, int most) {
    List<byte[]> names = new ArrayList<>();
    long from = takeSoonest(nowMillis);
    if (from > nowMillis) {
      return names;
    }
    // If the scan for expired keys throws unexpectedly, the next scan starts from the same expiry
    // time.
    long next = from;
    long[] reached = {from};
    long[] bytes = {0};
    long[] stoppedAt = {Partition.NEVER};
    try {
      disk.current()
          .scan(
              TierKey.deadlines(id, from),
              TierKey.deadlines(id, Partition.NEVER),
              (deadline, nothing) -> {
                reached[0] = TierKey.timeOf(deadline);
                if (reached[0] > nowMillis || names.size() == most || bytes[0] >= DUE_BYTES_MAX) {
                  stoppedAt[0] = reached[0];
                  return false;
                }
                bytes[0] += addName(TierKey.ofDeadline(deadline), names);
                return true;
              });
      next = stoppedAt[0];
    } catch (TierException e) {
      // The expiry index on disk is damaged. Skip ahead to get past the damage.
      next = Math.min(nowMillis, reached[0] + (nowMillis - reached[0]) / 16) + 1;
    } finally {
      expectDueAt(next);
    }
    return names;
  }

  /**
   * Reads a key's name from disk and adds it to the list. Returns the name's length, or 0 if it
   * cannot be read.
   */
  private int addName(TierKey key, List<byte[]> names) {
    try {
      byte[] stored = disk.current().get(key.bytes());
      if (stored != null) {
        names.add(parse(key, stored).copyKey());
        return names.getLast().length;
      }
    } catch (TierException e) {
      // The disk tier reports the failure. One damaged key must not keep the others from expiring.
    }
    return 0;
  }

  private long takeSoonest(long nowMillis) {
    shard.lock();
    try {
      long was = soonest;
      soonest = was > nowMillis ? was : Partition.NEVER;
      return was;
    } finally {
      shard.unlock();
    }
  }

  /** Makes {@link #takeDue} rescan the keys that expire at or after this time. */
  public void expectDueAt(long millis) {
    shard.lock();
    try {
      soonest = Math.min(soonest, millis);
    } finally {
      shard.unlock();
    }
  }

  /** Registers the keys that a previous server run left on disk as disk-only keys. */
  void reopen() {
    hasDeadlines = true;
    hasAccessEntries = true;
    scan(
        disk.current(),
        TierKey.start(id, 0, 0),
        end(),
        stub -> {
          count(stub, ColdRecord.bodyLength(stub), 1);
          countAbsent(stub, 1);
          if (stub.type() == ValueType.OBJECT) {
            partition.markObjectType(stub, stub.typeName());
          }
          return true;
        });
  }
}
