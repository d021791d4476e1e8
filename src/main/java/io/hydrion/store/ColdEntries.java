package io.hydrion.store;

import io.hydrion.config.value.StoreOptions.Compression;
import io.hydrion.memory.Heap;
import io.hydrion.store.tier.DiskTier;
import io.hydrion.store.tier.TierException;
import io.hydrion.store.tier.TierKey;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.BiPredicate;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The entries of one {@link Partition} in the disk tier: their layout, and the reads and writes of
 * them. Writes need the shard's lock, and reads do not.
 *
 * <p>A key's entry is its {@linkplain ColdRecord stub} followed by its body (the serialized value);
 * a long body is split into separate entries instead. Reads change only a key's access bits, which
 * get a small entry of their own when it leaves memory again. A stub that is read from disk is a
 * detached record, outside any partition.
 */
public final class ColdEntries {
  /**
   * The longest serialized value that is stored inline in its key's disk entry. Longer values are
   * split into pieces of this size.
   */
  static final int PIECE = 256 * 1024;

  /** The overhead of a disk entry beyond its key and value, in bytes. */
  static final int ENTRY_BYTES = 64;

  private static final int STRIPES = 1024;

  private final Partition partition;
  private final DiskTier disk;
  private final ColdRecord.Serializer serializer;
  private final long id;

  // The range of the shard's keys in SCAN order; see TierKey.place.
  private final long firstPlace;
  private final long endPlace;

  /** Disk write counters, striped by key hash, for validating a disk read made without the lock. */
  private final int[] versions = new int[STRIPES];

  private int count;
  private long bytes;
  private boolean hasDeadlines;
  private volatile boolean hasAccessEntries;
  private boolean isKept;

  ColdEntries(Partition partition, Shard shard, Stores.Tier tier, long id) {
    this.partition = partition;
    this.id = id;
    disk = tier.disk();
    serializer = tier.serializer();
    firstPlace = shard.firstSlot() * TierKey.ORDERS;
    endPlace = firstPlace + shard.slots() * TierKey.ORDERS;
  }

  /** The id that prefixes all of this partition's entries on disk. */
  public long id() {
    return id;
  }

  int count() {
    return count;
  }

  long bytes() {
    return bytes;
  }

  long heapBytes() {
    return (long) Integer.BYTES * STRIPES;
  }

  boolean isWritable() {
    return disk.writeFailure() == null;
  }

  /** Returns a number that changes whenever this key changes on disk. */
  int version(Entry entry) {
    return versions[entry.hash & STRIPES - 1];
  }

  TierKey keyOf(Entry entry) {
    return TierKey.of(
        id,
        entry.slot,
        entry.hash,
        entry.keyBytes(),
        entry.keyOffset,
        entry.keyLength,
        partition.seed());
  }

  /** When a key or the first of its fields expires. */
  static long dueAt(Entry entry) {
    return Math.min(entry.expireAt(), entry.fieldsExpireAt());
  }

  static long entryBytes(int keyLength, int bodyLength) {
    return (long) ENTRY_BYTES + keyLength + bodyLength;
  }

  void free() {
    disk.drop(id);
  }

  /** Preserves the entries on disk for the next server start, and returns the number of keys. */
  public int keep() {
    isKept = true;
    return count;
  }

  public void dropUnlessKept() {
    if (!isKept) {
      free();
    }
  }

  /** Counts the keys that a previous server run left on disk, and passes on their stubs. */
  void reopen(Consumer<Entry> visitor) {
    hasDeadlines = true;
    hasAccessEntries = true;
    scan(
        firstPlace,
        endPlace,
        stub -> {
          record(stub, ColdRecord.bodyLength(stub), 1);
          visitor.accept(stub);
          return true;
        });
  }

  // ---- writing

  /** Writes a record that is only in memory, and returns the length of its body. */
  int write(Entry entry, Compression compression) {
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
    record(entry, body.length, 1);
    return body.length;
  }

  void writeAccess(Entry entry) {
    byte[] bits = new byte[Integer.BYTES];
    Bytes.putInt(bits, 0, entry.access());
    hasAccessEntries = true;
    versions[entry.hash & STRIPES - 1]++;
    disk.put(keyOf(entry).access(), bits, Bytes.EMPTY, 0, 0);
  }

  /** Adds a key that expires to the index that {@link ColdExpiry} reads. */
  void writeDeadline(Entry stub) {
    disk.put(keyOf(stub).deadline(dueAt(stub)), Bytes.EMPTY, Bytes.EMPTY, 0, 0);
    hasDeadlines = true;
  }

  void erase(Entry entry, int bodyLength, long dueAt) {
    TierKey key = keyOf(entry);
    disk.delete(key.bytes());
    erasePieces(key, bodyLength);
    if (hasDeadlines && dueAt != Partition.NEVER) {
      disk.delete(key.deadline(dueAt));
    }
    if (hasAccessEntries) {
      disk.delete(key.access());
    }
    record(entry, bodyLength, -1);
  }

  private void erasePieces(TierKey key, int bodyLength) {
    for (int at = 0; bodyLength > PIECE && at < bodyLength; at += PIECE) {
      disk.delete(key.piece(at));
    }
  }

  private void record(Entry entry, int bodyLength, int sign) {
    versions[entry.hash & STRIPES - 1]++;
    count += sign;
    bytes += sign * entryBytes(entry.keyLength, bodyLength);
  }

  // ---- reading

  /** Reads the LRU/LFU access bits of a disk-only key, given its stub from disk. */
  int readAccess(Entry stub) {
    try {
      byte[] bits = hasAccessEntries ? disk.current().get(keyOf(stub).access()) : null;
      return bits == null ? stub.access() : Bytes.getInt(bits, 0);
    } catch (TierException e) {
      // The disk tier reports the failure. The value is usable without its latest access bits.
      return stub.access();
    }
  }

  /** Reads the stub of a key. Returns null if the key is not on disk. */
  @Nullable Entry read(Entry of) {
    Entry stub = read(keyOf(of));
    if (stub != null
        && !(stub.keyLength == of.keyLength
            && Bytes.equal(
                stub.keyBytes(), stub.keyOffset, of.keyBytes(), of.keyOffset, of.keyLength))) {
      throw TierException.damaged("an entry belongs to another key");
    }
    return stub;
  }

  @Nullable Entry read(TierKey key) {
    byte[] stored = disk.current().get(key.bytes());
    return stored == null ? null : parse(key, stored);
  }

  /** Parses the stub, which holds the key and its metadata, at the start of a disk entry. */
  private static Entry parse(TierKey key, byte[] stored) {
    Entry stub = new Entry();
    stub.load(ByteBuffer.wrap(stored), 0, KeyIndex.element(key.hash(), -1));
    stub.slot = key.slot();
    return stub;
  }

  /**
   * Rebuilds the full record for a stub read from disk, and passes it to a consumer that must not
   * retain it.
   *
   * @param isCurrent whether the key is unchanged since the stub was read. If not, the pieces of
   *     its value may be gone or belong to another value, and the consumer is not called.
   */
  void open(Entry stub, BooleanSupplier isCurrent, BiConsumer<Partition, Entry> to) {
    open(disk.current(), stub, isCurrent, to);
  }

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

  /** Visits the stubs in a range of {@linkplain TierKey#place places} until it returns false. */
  void scan(long from, long until, Predicate<Entry> visitor) {
    scan(disk.current(), from, until, visitor);
  }

  private void scan(DiskTier.View view, long from, long until, Predicate<Entry> visitor) {
    view.scan(
        TierKey.start(id, 0, from),
        TierKey.start(id, 0, until),
        (key, stored) -> visitor.test(parse(new TierKey(key), stored)));
  }

  /** Visits the keys of the expiry index from a time on, until the visitor returns false. */
  void scanDeadlines(long fromMillis, Predicate<byte[]> visitor) {
    disk.current()
        .scan(
            TierKey.deadlines(id, fromMillis),
            TierKey.deadlines(id, Partition.NEVER),
            (deadline, nothing) -> visitor.test(deadline));
  }

  /** Returns up to {@code most} stubs from a place on, wrapping around; fewer if keys are long. */
  List<Entry> sample(long middle, int most) {
    List<Entry> stubs = new ArrayList<>();
    BooleanSupplier wantsMore =
        () ->
            stubs.size() < most
                && stubs.stream().mapToLong(Entry::keyLength).sum() < Heap.UNCHECKED_MAX;
    Predicate<Entry> collector =
        stub ->
            stubs.add(ColdRecord.withAccess(stub, readAccess(stub))) && wantsMore.getAsBoolean();
    scan(middle, endPlace, collector);
    if (wantsMore.getAsBoolean()) {
      scan(firstPlace, middle, collector);
    }
    return stubs;
  }

  /**
   * Passes each record in a snapshot of the disk tier to a visitor, until the visitor returns
   * false. A record is valid only during the call.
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
    long[] place = {firstPlace};
    Predicate<Entry> visit =
        stub -> {
          place[0] = TierKey.place(stub.slot, stub.hash) + 1;
          open(snapshot, stub, () -> true, (in, record) -> goesOn[0] = visitor.test(in, record));
          return goesOn[0];
        };
    for (long leap = 1; place[0] < endPlace && goesOn[0]; ) {
      long from = place[0];
      int slot = (int) (from / TierKey.ORDERS);
      long until = slots == null ? endPlace : (slot + 1) * TierKey.ORDERS;
      try {
        if (slots == null || slots.get(slot)) {
          scan(snapshot, from, until, visit);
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
}
