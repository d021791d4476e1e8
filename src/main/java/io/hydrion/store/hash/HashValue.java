package io.hydrion.store.hash;

import static io.hydrion.config.Directives.HASH_MAX_LISTPACK_ENTRIES;
import static io.hydrion.config.Directives.HASH_MAX_LISTPACK_VALUE;

import io.hydrion.memory.Copies;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.store.ValueType;
import io.hydrion.store.arena.Arena;
import io.hydrion.store.index.CellMap;
import io.hydrion.store.index.HashTable;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import io.hydrion.util.NameBatch;
import io.hydrion.util.Varint;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A hash: fields with values, each with an optional expiry. Expired fields stay until they are
 * looked up or swept.
 */
public final class HashValue extends CellMap {
  /*
   * A cell's payload: Varint of field length * 2 + (1 with an expiry), the expiry in ms since the
   * epoch (8) if there is one, the field, the value.
   *
   * The record of a hash that has fields with an expiry contains the time of the next sweep. For a
   * packed hash that is when its first field expires. A table is swept in steps; its root ends with
   *   8 bytes   the cursor of an unfinished sweep, or 0
   *   8 bytes   the earliest possible expiry; during a sweep, only of the fields scanned so far
   *   4 bytes   the number of fields with an expiry
   * Without fields with an expiry, the record has no such time and these fields are unused.
   */
  private static final int CURSOR = OWN_FIELDS;
  private static final int SOONEST = OWN_FIELDS + 8;
  private static final int EXPIRING = OWN_FIELDS + 16;
  private static final int ROOT_BYTES = OWN_FIELDS + 20;

  /**
   * The maximum hash size, in fields, at which picking a random field removes all expired fields as
   * soon as it hits an expired one.
   */
  private static final int SWEPT_AT_ONCE = 4096;

  private static final int RANDOM_TRIES = 64;

  private long now = Long.MIN_VALUE;
  private boolean removesExpired;
  private @Nullable ExpiredVisitor onExpired;
  private int expired;
  private int swept;
  private final byte[] text = new byte[Bytes.LONG_TEXT_MAX];

  /** Receives the fields of a hash one by one; must not change the hash. */
  @FunctionalInterface
  public interface FieldVisitor {
    /**
     * Receives a field and its value. Both are in the same buffer, and valid only during the call.
     */
    void visit(ByteBuffer a, int field, int fieldLength, int value, int valueLength, long expireAt);
  }

  /** Receives expired fields just before they are removed. */
  @FunctionalInterface
  public interface ExpiredVisitor {
    void expired(ByteBuffer a, int field, int fieldLength);
  }

  public HashValue(Owner owner, Partition partition, Entry entry) {
    super(ValueType.HASH, owner, partition, entry);
  }

  @Override
  public boolean hasKey(ByteBuffer a, int at, int n, ByteBuffer key, int off, int len) {
    long head = Varint.get(a, at);
    return head >>> 1 == len && Buffers.equal(a, fieldAt(at, head), key, off, len);
  }

  @Override
  public long hashOf(ByteBuffer a, int at, int n) {
    long head = Varint.get(a, at);
    return hash(a, fieldAt(at, head), (int) (head >>> 1));
  }

  /** The offset of the field name within an encoded hash entry. */
  private static int fieldAt(int at, long head) {
    return at + Varint.size(head) + ((head & 1) != 0 ? 8 : 0);
  }

  private static long expiryOf(ByteBuffer a, int at, long head) {
    return (head & 1) != 0 ? Buffers.getLong(a, at + Varint.size(head)) : Partition.NEVER;
  }

  @Override
  public long packedMax() {
    return owner.limits().get(HASH_MAX_LISTPACK_ENTRIES);
  }

  @Override
  public int rootBytes() {
    return ROOT_BYTES;
  }

  @Override
  public void open(Partition ofPartition, Entry ofEntry) {
    super.open(ofPartition, ofEntry);
    expired = 0;
  }

  /**
   * Sets the current time; without it, no field counts as expired.
   *
   * @param removes whether to remove expired fields instead of only hiding them
   * @param visitor receives the removed ones
   */
  public void setNow(long millis, boolean removes, @Nullable ExpiredVisitor visitor) {
    now = millis;
    removesExpired = removes;
    if (onExpired != visitor) {
      onExpired = visitor;
    }
  }

  /** The current time for expiry checks. Fields that expire at or before it count as missing. */
  public long now() {
    return now;
  }

  /** How many expired fields have been removed since {@link #open}. */
  public int expired() {
    return expired;
  }

  /** Looks up an unexpired field and makes it the current one. */
  public boolean findLive(ByteBuffer a, int off, int len) {
    if (!findCell(a, off, len)) {
      return false;
    }
    if (expireAt() > now) {
      return true;
    }
    if (removesExpired) {
      partition.beforeChange(keyEntry); // let snapshots capture the hash before it loses a field
      findCell(a, off, len); // find the field again, as a snapshot may have moved its memory
      reportExpired(bytes(), fieldOffset(), fieldLength());
      removeFound();
      expired++;
    }
    return false;
  }

  private void reportExpired(ByteBuffer a, int field, int fieldLength) {
    ExpiredVisitor visitor = onExpired;
    if (visitor != null) {
      visitor.expired(a, field, fieldLength);
    }
  }

  /** Whether the current field has not expired. */
  public boolean isLive() {
    return expireAt() > now;
  }

  /** Looks up a field, expired or not, and makes it the current one. */
  public boolean find(ByteBuffer a, int off, int len) {
    return findCell(a, off, len);
  }

  /** The buffer that contains the current field and its value. Valid until the next change. */
  public ByteBuffer bytes() {
    return payloadBytes();
  }

  private long head() {
    return Varint.get(payloadBytes(), payloadOffset());
  }

  /** The start of the current field in {@link #bytes}. */
  public int fieldOffset() {
    return fieldAt(payloadOffset(), head());
  }

  public int fieldLength() {
    return (int) (head() >>> 1);
  }

  /** The start of the current field's value in {@link #bytes}. */
  public int valueOffset() {
    long head = head();
    return fieldAt(payloadOffset(), head) + (int) (head >>> 1);
  }

  public int valueLength() {
    return payloadOffset() + payloadLength() - valueOffset();
  }

  /** When the current field expires, in ms since the epoch; {@link Partition#NEVER}: never. */
  public long expireAt() {
    return expiryOf(payloadBytes(), payloadOffset(), head());
  }

  /**
   * Sets a field's value and its expiry, which may be {@link Partition#NEVER}. Field and value must
   * not be in this partition's memory.
   *
   * @return whether the field is new; an expired one counts as new
   */
  public boolean put(
      ByteBuffer field, int fo, int fl, ByteBuffer value, int vo, int vl, long expireAt) {
    long head = (long) fl << 1 | (expireAt != Partition.NEVER ? 1 : 0);
    long n = (long) fieldAt(0, head) + fl + vl;
    if (n > Arena.BLOCK_MAX) {
      throw new NoMemoryException("a field and its value hold at most 2 GiB");
    }
    if (expireAt != Partition.NEVER) {
      lowerSweepTime(expireAt);
    }
    long max = owner.limits().get(HASH_MAX_LISTPACK_VALUE);
    boolean isSmall = fl <= max && vl <= max;
    boolean wasLinked = isLinked();
    boolean isNew = !findCell(field, fo, fl);
    long old = isNew || !keyEntry.hasFieldExpiry() ? Partition.NEVER : expireAt();
    if (isNew) {
      insertCell(field, fo, fl, (int) n, isSmall);
    } else {
      resizeCell(field, fo, fl, (int) n, isSmall);
    }
    ByteBuffer a = payloadBytes();
    int at = Varint.put(a, payloadOffset(), head);
    if (expireAt != Partition.NEVER) {
      Buffers.putLong(a, at, expireAt);
      at += 8;
    }
    Buffers.copy(field, fo, a, at, fl);
    Buffers.copy(value, vo, a, at + fl, vl);
    if (keyEntry.hasFieldExpiry()) {
      account(wasLinked, old, expireAt);
    }
    return isNew || old <= now;
  }

  /** As {@link #put} with a number in decimal as the value. */
  public void putLong(ByteBuffer field, int off, int len, long value, long expireAt) {
    put(field, off, len, ByteBuffer.wrap(text), 0, Bytes.putDecimal(text, 0, value), expireAt);
  }

  /** Removes a field, expired or not; false when it does not exist. */
  public boolean remove(ByteBuffer a, int off, int len) {
    if (!findCell(a, off, len)) {
      return false;
    }
    removeFound();
    return true;
  }

  /** Removes the current field. Removing the last one leaves an empty value. */
  public void removeFound() {
    long old = expireAt();
    removeCell();
    if (old != Partition.NEVER) {
      account(isLinked(), old, Partition.NEVER);
    }
  }

  /**
   * Sets the expiry of an existing field, which may be {@link Partition#NEVER}. Its name must not
   * be in this partition's memory.
   */
  public void setExpiry(ByteBuffer field, int off, int len, long at) {
    if (at != Partition.NEVER) {
      lowerSweepTime(at);
    }
    boolean found = findCell(field, off, len);
    assert found;
    long old = expireAt();
    if (old == Partition.NEVER || at == Partition.NEVER) {
      ByteBuffer value = ByteBuffer.wrap(Copies.of(bytes(), valueOffset(), valueLength()));
      put(field, off, len, value, 0, value.capacity(), at);
    } else {
      Buffers.putLong(payloadBytes(), payloadOffset() + Varint.size(head()), at);
      account(isLinked(), old, at);
    }
  }

  // ---- expiry of fields

  /** Ensures that the hash's next expiry sweep is no later than the given field expiry. */
  private void lowerSweepTime(long at) {
    if (!keyEntry.exists()) {
      toPackedCells(0, 0);
      partition.setFieldsExpiry(keyEntry, at);
      return;
    }
    if (at < keyEntry.fieldsExpireAt()) {
      boolean isFirst = !keyEntry.hasFieldExpiry();
      partition.setFieldsExpiry(keyEntry, at);
      if (isFirst && isLinked()) {
        overflow.putLong(SOONEST, at);
      }
    }
    if (isLinked()) {
      overflow.putLong(SOONEST, Math.min(at, overflow.getLong(SOONEST)));
    }
  }

  /**
   * Updates the expiry bookkeeping after a field's expiry has changed. Invalidates the current
   * field.
   */
  private void account(boolean wasLinked, long old, long at) {
    if (!isLinked()) {
      if (old != at && old != Partition.NEVER) {
        setSweep(soonest());
      }
    } else if (wasLinked) {
      int was = old != Partition.NEVER ? 1 : 0;
      int is = at != Partition.NEVER ? 1 : 0;
      setExpiring(overflow.getInt(EXPIRING) + is - was);
    } else {
      overflow.putLong(SOONEST, soonest());
      setExpiring(countExpiring());
    }
  }

  private void setExpiring(int n) {
    overflow.putInt(EXPIRING, n);
    if (n == 0) {
      overflow.putLong(CURSOR, 0);
      setSweep(Partition.NEVER);
    }
  }

  private void setSweep(long at) {
    if (at != keyEntry.fieldsExpireAt()) {
      partition.setFieldsExpiry(keyEntry, at);
    }
  }

  private long soonest() {
    long[] soonest = {Partition.NEVER};
    forEach((a, f, fl, v, vl, at) -> soonest[0] = Math.min(soonest[0], at));
    return soonest[0];
  }

  private int countExpiring() {
    int[] count = {0};
    forEach((a, f, fl, v, vl, at) -> count[0] += at != Partition.NEVER ? 1 : 0);
    return count[0];
  }

  /** Whether there may be expired fields. */
  public boolean mayHaveExpired() {
    if (!keyEntry.exists() || !keyEntry.hasFieldExpiry()) {
      return false;
    }
    return isLinked()
        ? overflow.getLong(CURSOR) != 0 || overflow.getLong(SOONEST) <= now
        : keyEntry.fieldsExpireAt() <= now;
  }

  /** The number of unexpired fields. */
  public long liveSize() {
    if (!mayHaveExpired()) {
      return size();
    }
    long[] count = {0};
    forEach((a, f, fl, v, vl, at) -> count[0] += at > now ? 1 : 0);
    return count[0];
  }

  /**
   * Removes expired fields, continuing where the last call stopped, until the end of the hash or
   * until about {@code most} fields have been scanned.
   *
   * @return how many fields were scanned; less than {@code most} only if no expired field is left
   */
  public int sweep(int most) {
    partition.beforeChange(keyEntry);
    if (!isLinked()) {
      int looked = (int) Math.min(size(), most - 1);
      expired += retainPacked(this::staysPacked);
      setSweep(soonest());
      return looked;
    }
    swept = 0;
    long cursor = overflow.getLong(CURSOR);
    if (cursor == 0) {
      overflow.putLong(SOONEST, Partition.NEVER);
    }
    NameBatch due = new NameBatch();
    do {
      due.clear();
      long next = scan(cursor, 1, (a, f, fl, v, vl, at) -> collectIfDue(a, f, fl, at, due));
      cursor = due.hasOverflowed() ? cursor : next;
      overflow.putLong(CURSOR, cursor);
      for (byte[] name : due) {
        ByteBuffer field = ByteBuffer.wrap(name);
        reportExpired(field, 0, field.capacity());
        remove(field, 0, field.capacity());
      }
      expired += due.size();
    } while ((due.hasOverflowed() || (cursor != 0 && swept < most)) && keyEntry.hasFieldExpiry());
    if (cursor == 0 && keyEntry.hasFieldExpiry()) {
      setSweep(overflow.getLong(SOONEST));
    }
    return mayHaveExpired() ? Math.max(swept, most) : Math.min(swept, most - 1);
  }

  private boolean staysPacked(ByteBuffer a, int at, int n) {
    long head = Varint.get(a, at);
    boolean stays = expiryOf(a, at, head) > now;
    if (!stays) {
      reportExpired(a, fieldAt(at, head), (int) (head >>> 1));
    }
    return stays;
  }

  private void collectIfDue(ByteBuffer a, int field, int fieldLength, long at, NameBatch due) {
    swept++;
    if (at <= now) {
      due.add(a, field, fieldLength);
    } else if (at < overflow.getLong(SOONEST)) {
      overflow.putLong(SOONEST, at);
    }
  }

  /**
   * Removes all expired fields from the hash. Does nothing if {@link #removesExpired} is false, in
   * which case lookups only treat them as missing.
   */
  public void sweepAll() {
    // Removing all expired fields may take two sweeps of the hash, because the first may only
    // finish a partial sweep that began earlier.
    for (int i = 0; i < 2 && removesExpired && mayHaveExpired(); i++) {
      sweep(Integer.MAX_VALUE);
    }
  }

  /**
   * Selects a random field, with equal probability, as the current one; the hash must not be empty.
   */
  public void random(RandomGenerator random) {
    randomCell(random);
  }

  /**
   * Selects a random unexpired field, with equal probability, as the current one; false when there
   * is none. May remove expired fields.
   */
  public boolean randomLive(RandomGenerator random) {
    if (isEmpty()) {
      return false;
    }
    random(random);
    if (expireAt() > now) {
      return true;
    }
    if (!isLinked() || size() <= SWEPT_AT_ONCE) {
      sweepAll();
    }
    for (int i = 0; i < RANDOM_TRIES && !isEmpty(); i++) {
      random(random);
      if (expireAt() > now) {
        return true;
      }
    }
    sweepAll();
    long live = liveSize();
    return live > 0 && findRank(random.nextLong(live));
  }

  /** Selects the n-th unexpired field, counting from 0. */
  private boolean findRank(long rank) {
    long[] rest = {rank};
    List<byte[]> found = new ArrayList<>();
    forEach(
        (a, f, fl, v, vl, at) -> {
          if (at > now && rest[0]-- == 0) {
            found.add(Buffers.copy(a, f, fl));
          }
        });
    ByteBuffer field = ByteBuffer.wrap(found.getFirst());
    return findCell(field, 0, field.capacity());
  }

  /** Returns an identifier for the current field, valid until the hash changes. */
  public long place() {
    return cellPlace();
  }

  /** Passes all fields to the visitor. */
  public void forEach(FieldVisitor visitor) {
    forEachCell((a, at, n) -> visit(visitor, a, at, n));
  }

  /** Passes fields from a cursor on to the visitor, as {@link HashTable#scan} does. */
  public long scan(long cursor, long count, FieldVisitor visitor) {
    return scanCells(cursor, count, (a, at, n) -> visit(visitor, a, at, n));
  }

  private static void visit(FieldVisitor visitor, ByteBuffer a, int at, int n) {
    long head = Varint.get(a, at);
    int field = fieldAt(at, head);
    int length = (int) (head >>> 1);
    int value = field + length;
    visitor.visit(a, field, length, value, at + n - value, expiryOf(a, at, head));
  }
}
