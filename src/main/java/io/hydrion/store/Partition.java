package io.hydrion.store;

import static java.util.Objects.requireNonNull;

import io.hydrion.memory.Span;
import io.hydrion.store.arena.Arena;
import io.hydrion.store.arena.DedicatedArenas;
import io.hydrion.store.object.ObjectType;
import io.hydrion.store.object.ObjectValue;
import io.hydrion.store.object.Value;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import io.hydrion.util.PaddedLongs;
import io.hydrion.util.Slots;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The keys of one database whose slots belong to one shard. Guarded by the shard's lock: every
 * method that looks up or changes a key asserts that it is held. Statistics may be read without it.
 */
public final class Partition {
  /** The expiry of a key that does not expire. */
  public static final long NEVER = Long.MAX_VALUE;

  /** A partition's fixed memory overhead per slot, in bytes, once any of its keys has an expiry. */
  static final int BYTES_PER_SLOT = 24;

  /** About the heap that a small partition takes beside those, most of it for its arena. */
  static final int BASE_BYTES = 4700;

  /** The minimum size of a large value, which takes some milliseconds to encode. */
  private static final int LARGE = 512 * 1024;

  // The indexes in `counts`: the keys in memory, and the bytes in use.
  private static final int KEYS = 0;
  private static final int BYTES = 1;

  private final Shard shard;

  /**
   * The {@link Entry#EPOCHS} bits that a record has once every running snapshot has captured it.
   */
  private int epochs;

  /** One bit for each snapshot that has started since this partition was created. */
  private int readers;

  private final int slotMask;
  private final long seed;

  private final Arena arena;

  private final DedicatedArenas ownArenas = new DedicatedArenas();

  private final ObjectTable objects;

  /** The type names of all objects that this partition has ever held. */
  private final Set<String> objectTypes = new HashSet<>();

  /** The directories of the types that {@linkplain Keyspace#keepDirectoryOf have one}, by name. */
  private final Map<String, KeyDirectory> directories = new HashMap<>();

  private final KeyIndex keys;

  /** The keys with an expiry. */
  private ExpiryIndex expiries;

  /** The hashes that have fields with an expiry. */
  private ExpiryIndex fieldExpiries;

  /** The blessed keys that are in memory. */
  final BlessedCounts blessed;

  private final RecordWriter writer;
  private final PartitionScanner scanner;
  private final PartitionCopier copier = new PartitionCopier(this);
  private final LargeStrings largeStrings = new LargeStrings(this);

  private final PaddedLongs counts = new PaddedLongs(2);

  /** The on-disk part of this partition. Null until a value is first moved to disk. */
  private volatile @Nullable ColdKeys cold;

  private final SizeHistogram sizes = new SizeHistogram();
  private int redis88Values;
  private boolean mayHaveConsumers;
  private boolean isDropped;

  /**
   * @param seed the secret seed for hashing the members of collections
   */
  Partition(Shard shard, int slots, long seed) {
    this.shard = shard;
    this.seed = seed;
    slotMask = slots - 1;
    arena = newArena();
    objects = new ObjectTable(shard.objectMemory, this::addMemory);
    keys = new KeyIndex(arena, slots);
    expiries = ExpiryIndex.ofKeys(slots);
    fieldExpiries = ExpiryIndex.ofFields(slots);
    blessed = new BlessedCounts(slots);
    writer = new RecordWriter(this, objects, slots);
    scanner = new PartitionScanner(this, slots);
  }

  RecordWriter writer() {
    return writer;
  }

  /** Returns the helper that scans, samples and expires this partition's keys. */
  public PartitionScanner scanner() {
    return scanner;
  }

  /** Returns the helper that copies or moves values into this partition's keys. */
  public PartitionCopier copier() {
    return copier;
  }

  /** Returns the helper that places this partition's large strings. */
  public LargeStrings largeStrings() {
    return largeStrings;
  }

  /** Returns the index of expiring keys or, if {@code ofFields}, of hashes with expiring fields. */
  ExpiryIndex expiries(boolean ofFields) {
    return ofFields ? fieldExpiries : expiries;
  }

  /** The number of keys, including expired ones that have not been removed yet. */
  public int size() {
    ColdKeys disk = cold;
    return inMemory(false) + (disk != null ? disk.absent().count() : 0);
  }

  /**
   * The number of keys in memory, excluding disk-only keys. With {@code volatileOnly}, counts only
   * keys with an expiry.
   */
  public int inMemory(boolean volatileOnly) {
    return volatileOnly ? expiries.size() : (int) counts.get(KEYS);
  }

  /** Like {@link #inMemory}, but without the blessed keys. */
  public int evictableInMemory(boolean volatileOnly) {
    return inMemory(volatileOnly) - blessed.total(volatileOnly);
  }

  /** The number of blessed keys, in memory or on disk; optionally only those with an expiry. */
  public int blessed(boolean volatileOnly) {
    ColdKeys disk = cold;
    return blessed.total(volatileOnly)
        + (disk != null ? disk.absent().blessed.total(volatileOnly) : 0);
  }

  /** The number of blessed keys in a slot. */
  public int blessedInSlot(int slot) {
    ColdKeys disk = cold;
    return blessed.inSlot(slot, false)
        + (disk != null ? disk.absent().blessed.inSlot(slot, false) : 0);
  }

  /**
   * Protects a key from eviction, or ends that. The key stays blessed when it gets another value.
   * Its value must have been loaded from the disk tier, whose copy has the flag too.
   */
  public void setBlessed(Entry entry, boolean value) {
    if (entry.isBlessed() != value) {
      beforeChange(entry);
      blessed.count(entry, -1);
      entry.setBlessed(value);
      blessed.count(entry, 1);
    }
  }

  /** The on-disk part of this partition, or null if it has none. */
  public @Nullable ColdKeys cold() {
    return cold;
  }

  /** Returns the on-disk part of this partition, creating it if necessary. */
  ColdKeys cold(Stores.Tier tier) {
    ColdKeys there = cold;
    return there != null ? there : attach(tier, tier.disk().newId());
  }

  ColdKeys attach(Stores.Tier tier, long id) {
    ColdKeys made = new ColdKeys(this, shard, tier, id);
    cold = made;
    return made;
  }

  /** Whether the calling thread holds the lock of this partition's shard. */
  public boolean isHeld() {
    return shard.isHeld();
  }

  Shard shard() {
    return shard;
  }

  /** Whether the disk tier has an up-to-date copy of the record. */
  boolean isOnDisk(Entry entry) {
    ColdKeys disk = cold;
    return disk != null && disk.bodyLength(entry) >= 0;
  }

  /**
   * Passes a record with its value to a consumer, reading it from disk or decompressing it if
   * necessary. The stored record is unchanged, and the consumer must not retain the one it gets.
   */
  public void withValue(Entry entry, BiConsumer<Partition, Entry> to) {
    if (entry.isCold()) {
      requireNonNull(cold).open(entry, (from, record) -> from.withValue(record, to));
    } else {
      to.accept(this, entry.isCompressed() ? ColdRecord.decompressed(entry) : entry);
    }
  }

  /** The histogram of this partition's value sizes. */
  SizeHistogram sizes() {
    return sizes;
  }

  /** How many keys have an expiry. */
  public int expiring() {
    ColdKeys disk = cold;
    return expiries.size() + (disk != null ? disk.absent().expiring() : 0);
  }

  /** How many hashes have fields with an expiry. */
  public int fieldExpiring() {
    ColdKeys disk = cold;
    return fieldExpiries.size() + (disk != null ? disk.absent().fieldExpiring() : 0);
  }

  /** The number of values whose format requires Redis 8.8 or later. */
  public int redis88Values() {
    ColdKeys disk = cold;
    return redis88Values + (disk != null ? disk.absent().requiringRedis88() : 0);
  }

  /** Returns false if no stream in this partition has ever had a consumer. */
  public boolean mayHaveConsumers() {
    return mayHaveConsumers;
  }

  void markConsumers() {
    mayHaveConsumers = true;
  }

  /** Records whether only Redis 8.8 and later can read an entry's value. */
  public void setRequiresRedis88(Entry entry, boolean value) {
    if (entry.exists() && entry.requiresRedis88() != value) {
      entry.flipFlag(Entry.REQUIRES_REDIS_88);
      redis88Values += value ? 1 : -1;
    }
  }

  /** Bytes used by records and tables, without {@link #BYTES_PER_SLOT}. */
  public long memory() {
    return counts.get(BYTES);
  }

  void addMemory(long delta) {
    counts.addAndGet(BYTES, delta);
    shard.addMemory(delta);
  }

  /** Bytes that the arena has taken from the slabs, whether in use or not. */
  public long reservedBytes() {
    return arena.reservedBytes() + ownArenas.sum(Arena::reservedBytes);
  }

  // ---- blocks of values

  public long seed() {
    return seed;
  }

  public TypeRegistry types() {
    return shard.types();
  }

  public Arena arena() {
    return arena;
  }

  /** Creates an arena for a single value. */
  public Arena newArena() {
    return new Arena(shard.slabs(), this::addMemory);
  }

  /**
   * Registers a large value's dedicated arena, and returns the arena's number, which is at least 1.
   */
  int addOwnArena(Arena own) {
    return ownArenas.add(own);
  }

  /** Frees a value's own arena with all its content. */
  void dropOwnArena(int number) {
    ownArenas.remove(number).clear();
  }

  /** The arena that contains the blocks of an entry's value. */
  Arena arenaOf(Entry entry) {
    int own = OverflowBlocks.ownArena(entry.chunk, entry.valueOffset);
    return own == 0 ? arena : requireNonNull(ownArenas.get(own));
  }

  /** Returns a record's collection or object, or null if it holds a string. */
  public @Nullable Value valueOf(Entry entry) {
    if (entry.isObject()) {
      return object(entry);
    }
    return entry.isString() ? null : AggregateValue.of(this, entry);
  }

  /** The value of a record that {@linkplain Entry#isObject is an object}. */
  public ObjectValue object(Entry entry) {
    entry.requireLoaded();
    return objects.get(entry.handle());
  }

  /**
   * Like {@link #store}, but for an object. Storing a key's current object again updates its memory
   * accounting.
   */
  public void storeObject(Entry entry, ObjectValue value, long expireAt, int access) {
    KeyDirectory directory = directory(value.type());
    if (directory != null) {
      directory.beforeStore(entry);
    }
    if (entry.exists() && entry.isObject() && object(entry) == value) {
      setExpiry(entry, expireAt);
      takeObject(entry);
    } else {
      byte[] name = Bytes.of(value.type().name());
      store(
          entry,
          ValueType.OBJECT,
          Encoding.HANDLE,
          Integer.BYTES + name.length,
          expireAt,
          access,
          false);
      Buffers.copy(name, 0, entry.chunk, entry.valueOffset + Integer.BYTES, name.length);
    }
    Buffers.putInt(entry.chunk, entry.valueOffset, objects.add(value));
    markObjectType(entry, value.type().name());
  }

  /** The memory used by module values, in bytes. */
  public long objectBytes() {
    return objects.bytes();
  }

  /** Returns the directory of a type's keys, or null if this partition has never held one. */
  public @Nullable KeyDirectory directory(ObjectType type) {
    return directories.get(type.name());
  }

  void markObjectType(Entry entry, String name) {
    if (shard.directoryTypes.contains(name)) {
      directories.computeIfAbsent(name, type -> new KeyDirectory(this, type)).add(entry);
    }
    Runnable task = objectTypes.add(name) ? shard.objectTasks.get(name) : null;
    if (task != null) {
      task.run();
    }
  }

  /** Returns false if this partition has never held an object of the given type. */
  public boolean mayHave(ObjectType type) {
    return objectTypes.contains(type.name());
  }

  /** Updates the memory accounting of an object that was changed in place. */
  public void recountObject(Entry entry) {
    objects.recount(entry.handle());
  }

  void takeObject(Entry entry) {
    objects.remove(entry.handle());
    Buffers.putInt(entry.chunk, entry.valueOffset, ObjectTable.NONE);
  }

  /** The bytes used by the hash tables of the key index and the expiry indexes. */
  public long indexBytes() {
    return keys.tableBytes() + expiries.tableBytes() + fieldExpiries.tableBytes();
  }

  /**
   * The memory for the entry's key in bytes: its record, its value's blocks outside it, and its
   * share of the index tables.
   */
  public long bytesOf(Entry entry) {
    assert shard.isHeld();
    int local = entry.slot & slotMask;
    return entry.blockBytes()
        + keys.shareBytes(local)
        + (entry.hasExpiry() ? expiries.shareBytes(local) : 0)
        + (entry.hasFieldExpiry() ? fieldExpiries.shareBytes(local) : 0)
        + bytesOutside(entry);
  }

  /** The bytes of a record and of all parts of its value, without its share of the indexes. */
  public long valueMemory(Entry entry) {
    return entry.recordBytes() + bytesOutside(entry);
  }

  /**
   * The bytes that an entry's value uses outside the key's record, in overflow blocks or as a Java
   * object.
   */
  long bytesOutside(Entry entry) {
    if (entry.isObject()) {
      return objects.bytes(entry.handle());
    }
    return entry.isLinked() ? AggregateValue.of(this, entry).overflow.bytes() : 0;
  }

  /*
   * The following prefetch methods run without the shard's lock. Another thread may be changing the
   * data, so they only read, and check each position first.
   */

  /** The address at which the lookup of a key starts in the index, or 0. */
  int homeAddress(int slot, int hash) {
    return keys.homeAddress(slot & slotMask, hash);
  }

  /** Returns the key index element that probably belongs to a key, for prefetching. */
  long prefetchIndex(int slot, int hash) {
    return keys.peek(slot & slotMask, hash);
  }

  /**
   * Prefetches the parts of a collection's hash table that member lookups will read, if the key's
   * value has such a table. Call it after {@link #prefetchIndex}.
   *
   * @throws IndexOutOfBoundsException when a concurrent change interferes
   */
  int prefetchElements(
      Keyspace.ElementPrefetcher prefetcher,
      long element,
      long[] hashes,
      int from,
      int to,
      long[] places) {
    int address = KeyIndex.address(element);
    ByteBuffer chunk = arena.chunkOrNull(address);
    int value = chunk == null ? -1 : Entry.linkedValue(chunk, arena.offsetOrAny(address));
    if (chunk == null || value < 0) {
      return 0;
    }
    int own = OverflowBlocks.ownArena(chunk, value);
    Arena of = own == 0 ? arena : ownArenas.get(own);
    int root = Buffers.getInt(chunk, value + OverflowBlocks.ROOT);
    return of == null ? 0 : prefetcher.prefetch(of, root, hashes, from, to, places);
  }

  /**
   * Looks up the entry's key, and points the entry at its record if there is one. The value may be
   * on disk or compressed; see {@link Entry#isPlain}. A disk-only key is read and gets an in-memory
   * stub.
   */
  public boolean find(Entry entry) {
    if (findInMemory(entry)) {
      return true;
    }
    ColdKeys disk = cold;
    return disk != null && disk.find(entry);
  }

  /**
   * Points an entry at its key's record, or at none, during an {@linkplain
   * Shard#beginOptimisticRead optimistic read}.
   *
   * @return false if only a lookup under the lock can tell whether the key exists
   * @throws IndexOutOfBoundsException when a concurrent change interferes
   */
  public boolean findOptimistically(Entry entry) {
    return cold == null && keys.findOptimistically(entry.slot & slotMask, entry);
  }

  /**
   * Returns a key's record or stub for reading only, without bringing it into memory. Returns null
   * if the key does not exist.
   */
  public @Nullable Entry peek(Entry entry) {
    if (findInMemory(entry)) {
      return entry;
    }
    ColdKeys disk = cold;
    return disk != null ? disk.readAbsent(entry) : null;
  }

  /** Looks up a key like {@link #find}, but ignores keys that are only on disk. */
  public boolean findInMemory(Entry entry) {
    assert shard.isHeld();
    return keys.find(entry.slot & slotMask, entry);
  }

  /**
   * Stores a record for the entry's key whose value has {@code n} bytes, in place if the old one
   * has the same layout and block size. The entry must come from {@link #find}, without changes
   * since.
   *
   * @param keep whether to keep the value's first bytes, up to the shorter length, the content type
   *     of an edited string, and the sweep time of a hash's fields; all other bytes are undefined
   */
  public void store(
      Entry entry,
      ValueType type,
      Encoding encoding,
      int n,
      long expireAt,
      int access,
      boolean keep) {
    long fieldsAt = keep ? entry.fieldsExpireAt() : NEVER;
    byte[] contentType =
        keep && encoding == Encoding.EDITED && entry.exists() ? entry.contentType() : Bytes.EMPTY;
    writer.store(entry, type, encoding, n, expireAt, fieldsAt, access, keep, contentType);
  }

  /**
   * Like {@link #store}, but for a string with a media type. The type must be shorter than 32 KiB,
   * and is empty if there is none.
   */
  public void storeTyped(
      Entry entry, int n, byte[] contentType, long expireAt, int access, boolean keep) {
    writer.store(
        entry, ValueType.STRING, Encoding.RAW, n, expireAt, NEVER, access, keep, contentType);
  }

  /** Sets when the entry's key expires; {@link #NEVER} removes the expiry. */
  public void setExpiry(Entry entry, long expireAt) {
    beforeChange(entry);
    Span span = largeStrings.spanToKeep(entry, this, entry.keyLength);
    if (span != null) {
      largeStrings.storeAround(entry, entry, span, expireAt);
    } else {
      storeLike(entry, entry, expireAt, entry.fieldsExpireAt(), entry.access(), true);
    }
  }

  /**
   * Stores a record with the type, encoding and length of {@code from}, which may be the same entry
   * as {@code to}.
   */
  void storeLike(Entry to, Entry from, long expireAt, long fieldsAt, int access, boolean keep) {
    byte[] contentType = from.contentType();
    writer.store(
        to,
        from.type(),
        from.encoding(),
        from.valueLength,
        expireAt,
        fieldsAt,
        access,
        keep,
        contentType);
  }

  /** Sets when to check an entry's hash for expired fields; {@link #NEVER}: none will expire. */
  public void setFieldsExpiry(Entry entry, long at) {
    storeLike(entry, entry, entry.expireAt(), at, entry.access(), true);
  }

  int epochs() {
    return epochs;
  }

  int readers() {
    return readers;
  }

  /** Starts a snapshot by flipping its epoch bit, which marks all records as not yet captured. */
  void beginEpoch(int epoch) {
    epochs ^= epoch;
    readers |= epoch;
  }

  /**
   * Lets running snapshots capture a key's record before it changes. The entry must have been
   * looked up. The partition's own methods call this themselves; code that changes a value's bytes
   * in place must call it explicitly.
   */
  public void beforeChange(Entry entry) {
    if (shard.isListening() && entry.exists()) {
      shard.captureForSnapshot(this, entry);
    }
    ColdKeys disk = cold;
    if (disk != null && entry.exists()) {
      disk.beforeChange(entry);
    }
  }

  /**
   * Passes a key's record to a snapshot, if the key exists and the snapshot has not captured it
   * yet.
   */
  public void captureKey(int snapshot, Entry entry) {
    if (findInMemory(entry)) {
      shard.captureForSnapshot(snapshot, this, entry);
    }
    entry.clear();
  }

  /** Whether encoding an entry's record takes so long that it should be done without the lock. */
  public boolean isLarge(Entry entry) {
    if (entry.isObject()) {
      return objects.bytes(entry.handle()) >= LARGE;
    }
    if (!entry.isLinked()) {
      return entry.isString() && entry.valueLength >= LARGE;
    }
    Arena blocks = arenaOf(entry);
    return blocks != arena && blocks.usedBytes() >= LARGE;
  }

  /** Deletes the entry's key and record; the entry must be looked up again before it is stored. */
  public void delete(Entry entry) {
    writer.delete(entry);
  }

  /** Counts an added or a deleted record. An empty partition starts with new expiry indexes. */
  void addKeys(int delta) {
    if (counts.addAndGet(KEYS, delta) == 0) {
      assert arena.reservedBytes() == 0;
      expiries = ExpiryIndex.ofKeys(slotMask + 1);
      fieldExpiries = ExpiryIndex.ofFields(slotMask + 1);
    }
  }

  /**
   * Removes this partition from the shard's memory accounting. Snapshots may still read its keys
   * until {@link #free}.
   */
  void drop() {
    isDropped = true;
    objects.drop();
    arena.moveTo(bytes -> {});
    ownArenas.forEach(own -> own.moveTo(bytes -> {}));
  }

  boolean isDropped() {
    return isDropped;
  }

  /** Frees all memory of a dropped partition. */
  void free() {
    ColdKeys disk = cold;
    if (disk != null) {
      disk.free();
    }
    objects.clear();
    arena.clear();
    ownArenas.forEach(Arena::clear);
  }

  // ---- for the helpers

  KeyIndex keys() {
    return keys;
  }

  DedicatedArenas ownArenas() {
    return ownArenas;
  }

  /** Points the entry at the record that an element of a slot's index refers to. */
  Entry load(Entry entry, int slot, long element) {
    int address = KeyIndex.address(element);
    entry.load(arena.chunk(address), arena.offset(address), element);
    entry.slot = slot;
    return entry;
  }

  void loadWithPosition(Entry entry, int slot, long element) {
    load(entry, slot, element);
    entry.position = keys.positionOf(slot & slotMask, element);
  }

  static int slotsOf(int shards) {
    return Slots.COUNT / shards;
  }

  /** The number of keys in a slot. */
  public int slotSize(int slot) {
    ColdKeys disk = cold;
    return keys.size(slot & slotMask) + (disk != null ? disk.absent().inSlot(slot) : 0);
  }
}
