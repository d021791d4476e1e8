package io.hydrion.store;

import static io.hydrion.store.Partition.NEVER;

import io.hydrion.memory.NoMemoryException;
import io.hydrion.memory.SlabAllocator;
import io.hydrion.store.arena.Arena;
import io.hydrion.store.arena.DefragStep;
import io.hydrion.util.Buffers;
import java.nio.ByteBuffer;
import java.util.BitSet;

/**
 * Stores, moves and deletes the records of a {@link Partition}, and keeps its indexes and counts in
 * step with them. Guarded by the shard's lock.
 */
final class RecordWriter {
  private final Partition partition;
  private final Arena arena;
  private final KeyIndex keys;
  private final ObjectTable objects;
  private final LargeStrings largeStrings;
  private final SizeHistogram sizes;
  private final BlessedCounts blessed;
  private final int slotMask;

  /** The slots that have held a value with overflow blocks since they were last empty. */
  private final BitSet linkedSlots = new BitSet();

  RecordWriter(Partition partition, ObjectTable objects, int slots) {
    this.partition = partition;
    this.objects = objects;
    arena = partition.arena();
    keys = partition.keys();
    largeStrings = partition.largeStrings();
    sizes = partition.sizes();
    blessed = partition.blessed;
    slotMask = slots - 1;
  }

  /** Like {@link Partition#store}, with the sweep time and the content type of the new record. */
  void store(
      Entry entry,
      ValueType type,
      Encoding encoding,
      int n,
      long expireAt,
      long fieldsExpireAt,
      int access,
      boolean keep,
      byte[] contentType) {
    ValueType old = entry.exists() ? entry.type() : type;
    long from =
        entry.exists() && (entry.isString() || !keep)
            ? SizeHistogram.sizeOf(partition, entry)
            : SizeHistogram.NONE;
    if (contentType.length == 0) {
      storeMarked(entry, type, encoding, n, expireAt, fieldsExpireAt, access, keep);
    } else {
      int total = n + Short.BYTES + contentType.length;
      storeMarked(entry, type, Encoding.RAW, total, expireAt, NEVER, access, keep);
      int at = entry.valueOffset + n;
      Buffers.putShort(entry.chunk, at, contentType.length);
      Buffers.copy(contentType, 0, entry.chunk, at + Short.BYTES, contentType.length);
      entry.reshape(type.id() | Encoding.TYPED.id() << 4, n);
    }
    sizes.replace(old, from, type, type == ValueType.STRING ? n : SizeHistogram.NONE);
  }

  private void storeMarked(
      Entry entry,
      ValueType type,
      Encoding encoding,
      int n,
      long expireAt,
      long fieldsExpireAt,
      int access,
      boolean keep) {
    int layout = type.id() | encoding.id() << 4;
    if (encoding == Encoding.LINKED) {
      linkedSlots.set(entry.slot & slotMask);
    }
    boolean requiredRedis88 = entry.requiresRedis88();
    if (!requiredRedis88 && type != ValueType.ARRAY) {
      storeRecord(entry, layout, n, expireAt, fieldsExpireAt, access, keep);
      return;
    }
    boolean requiresRedis88 = requiredRedis88;
    partition.setRequiresRedis88(entry, false);
    try {
      storeRecord(entry, layout, n, expireAt, fieldsExpireAt, access, keep);
      requiresRedis88 = keep || type == ValueType.ARRAY;
    } finally {
      partition.setRequiresRedis88(entry, requiresRedis88);
    }
  }

  private void storeRecord(
      Entry entry,
      int layout,
      int n,
      long expireAt,
      long fieldsExpireAt,
      int access,
      boolean keep) {
    assert partition.isHeld();
    partition.beforeChange(entry);
    if (keep && entry.exists() && !entry.isPlain()) {
      throw new IllegalStateException("the value has not been loaded");
    }
    ColdKeys disk = partition.cold();
    if (disk != null) {
      disk.store(entry, () -> place(entry, layout, n, expireAt, fieldsExpireAt, access, keep));
    } else {
      place(entry, layout, n, expireAt, fieldsExpireAt, access, keep);
    }
  }

  private void place(
      Entry entry,
      int layout,
      int n,
      long expireAt,
      long fieldsExpireAt,
      int access,
      boolean keep) {
    int flags = Entry.flagsFor(entry.keyLength, n, expireAt, fieldsExpireAt) | partition.epochs();
    int bytes = Entry.recordBytes(flags, entry.keyLength, n);
    if (bytes < 0 || bytes > Arena.BLOCK_MAX) {
      throw new NoMemoryException("a record holds at most 2 GiB");
    }
    if (entry.address == 0) {
      insert(entry, layout, n, expireAt, fieldsExpireAt, access, bytes);
      return;
    }
    int oldBytes = entry.recordBytes();
    boolean releases = !keep && (entry.isLinked() || entry.isObject());
    if (entry.flags() == flags
        && Arena.blockBytes(bytes) == Arena.blockBytes(oldBytes)
        && !largeStrings.hasOffer()
        && arena.isWritable(entry.address, bytes)) {
      if (releases) {
        releaseOverflow(entry);
      }
      entry.reshape(layout, n);
      arena.wipe(entry.address, bytes, oldBytes);
      if (expireAt != NEVER) {
        entry.storeExpireAt(expireAt);
        partition.expiries(false).lowerDeadline(entry.slot & slotMask, expireAt);
      }
      if (fieldsExpireAt != NEVER) {
        entry.storeFieldsExpireAt(fieldsExpireAt);
        partition.expiries(true).lowerDeadline(entry.slot & slotMask, fieldsExpireAt);
      }
      return;
    }
    int address = allocateFor(entry, layout, expireAt, fieldsExpireAt, bytes);
    if (releases) {
      releaseOverflow(entry);
    }
    replace(entry, layout, n, expireAt, fieldsExpireAt, address, oldBytes, keep);
  }

  private void insert(
      Entry entry,
      int typeAndEncoding,
      int n,
      long expireAt,
      long fieldsExpireAt,
      int access,
      int bytes) {
    int local = entry.slot & slotMask;
    if (keys.size(local) >= KeyIndex.SLOT_KEYS_MAX) {
      throw new NoMemoryException("a slot holds at most " + KeyIndex.SLOT_KEYS_MAX + " keys");
    }
    int address = allocateFor(entry, typeAndEncoding, expireAt, fieldsExpireAt, bytes);
    entry.position = keys.insert(local, KeyIndex.element(entry.hash, address));
    ByteBuffer chunk = arena.chunk(address);
    int at = arena.offset(address);
    entry.create(
        chunk,
        at,
        address,
        typeAndEncoding,
        access,
        n,
        expireAt,
        fieldsExpireAt,
        partition.epochs());
    partition.addKeys(1);
  }

  /**
   * Allocates a block for a key's record, and adds the key to the expiry indexes if it or its hash
   * fields expire.
   */
  private int allocateFor(Entry entry, int layout, long expireAt, long fieldsExpireAt, int bytes) {
    int address = largeStrings.adoptOffered(bytes);
    if (address == 0) {
      // A client chooses the length of a string, and nothing has changed before it is allocated.
      boolean isTried = bytes > SlabAllocator.SMALL_MAX && (layout & 0xf) == ValueType.STRING.id();
      address = isTried ? largeStrings.allocate(bytes) : arena.allocate(bytes);
    }
    long element = KeyIndex.element(entry.hash, address);
    if (expireAt != NEVER) {
      partition.expiries(false).add(arena, entry.slot & slotMask, element, expireAt);
    }
    if (fieldsExpireAt != NEVER) {
      partition.expiries(true).add(arena, entry.slot & slotMask, element, fieldsExpireAt);
    }
    return address;
  }

  private void removeDeadlines(int slot, long element, boolean ofKey, boolean ofFields) {
    if (ofKey) {
      partition.expiries(false).remove(slot & slotMask, element);
    }
    if (ofFields) {
      partition.expiries(true).remove(slot & slotMask, element);
    }
  }

  private void replace(
      Entry entry,
      int typeAndEncoding,
      int n,
      long expireAt,
      long fieldsExpireAt,
      int address,
      int oldBytes,
      boolean keep) {
    boolean hadExpiry = entry.hasExpiry();
    boolean hadFieldExpiry = entry.hasFieldExpiry();
    long oldElement = entry.element();
    int oldAddress = entry.address;
    int oldValueOffset = entry.valueOffset;
    int kept = keep ? Math.min(n, entry.valueLength) : 0;
    ByteBuffer from = arena.chunk(oldAddress);
    ByteBuffer into = arena.chunk(address);
    int at = arena.offset(address);
    boolean isBlessed = entry.isBlessed();
    blessed.count(entry, -1);
    entry.create(
        into,
        at,
        address,
        typeAndEncoding,
        entry.access(),
        n,
        expireAt,
        fieldsExpireAt,
        partition.epochs());
    if (isBlessed) {
      entry.setBlessed(true);
      blessed.count(entry, 1);
    }
    Buffers.copy(from, oldValueOffset, entry.chunk, entry.valueOffset, kept);
    arena.free(oldAddress, oldBytes);
    keys.replace(entry.slot & slotMask, entry.position, KeyIndex.element(entry.hash, address));
    if (hadExpiry || hadFieldExpiry) {
      removeDeadlines(entry.slot, oldElement, hadExpiry, hadFieldExpiry);
    }
  }

  /** See {@link Partition#delete}. */
  void delete(Entry entry) {
    assert partition.isHeld();
    partition.beforeChange(entry);
    ColdKeys disk = partition.cold();
    if (disk != null) {
      disk.beforeDelete(entry);
    }
    blessed.count(entry, -1);
    partition.setRequiresRedis88(entry, false);
    int local = entry.slot & slotMask;
    assert keys.at(local, entry.position) == entry.element();
    sizes.change(entry.type(), SizeHistogram.sizeOf(partition, entry), SizeHistogram.NONE);
    if (entry.isLinked() || entry.isObject()) {
      releaseOverflow(entry);
    }
    removeDeadlines(entry.slot, entry.element(), entry.hasExpiry(), entry.hasFieldExpiry());
    keys.remove(local, entry.position);
    if (keys.size(local) == 0) {
      linkedSlots.clear(local);
    }
    arena.free(entry.address, entry.recordBytes());
    entry.absent();
    partition.addKeys(-1);
  }

  /** Frees everything that an entry's value has outside its record. */
  private void releaseOverflow(Entry entry) {
    if (!entry.isObject()) {
      AggregateValue.of(partition, entry).release();
    } else if (entry.handle() != ObjectTable.NONE) {
      objects.remove(entry.handle()).free();
    }
  }

  // ---- defragmentation

  /** Whether a slot may have values with blocks outside their records. */
  boolean hasLinked(int local) {
    return linkedSlots.get(local);
  }

  /** Moves a slot's index tables out of the chunks that defragmentation is evacuating. */
  void relocateTables(int local, DefragStep step) {
    keys.relocate(local, step);
    partition.expiries(false).relocate(local, step);
    partition.expiries(true).relocate(local, step);
    ColdKeys disk = partition.cold();
    if (disk != null) {
      disk.relocateTables(local, step);
    }
  }

  /**
   * Moves a record out of a chunk that defragmentation is evacuating. Snapshots do not treat this
   * as a change.
   */
  void relocateRecord(Entry entry, DefragStep step) {
    int bytes = entry.recordBytes();
    long old = entry.element();
    long moved = KeyIndex.element(entry.hash, arena.relocate(entry.address, bytes, step));
    if (moved == old) {
      return;
    }
    int local = entry.slot & slotMask;
    keys.replace(local, entry.position, moved);
    if (entry.hasExpiry()) {
      partition.expiries(false).replace(local, old, moved);
    }
    if (entry.hasFieldExpiry()) {
      partition.expiries(true).replace(local, old, moved);
    }
    ColdKeys disk = partition.cold();
    if (disk != null) {
      disk.relocated(local, old, moved);
    }
    partition.load(entry, entry.slot, moved);
  }
}
