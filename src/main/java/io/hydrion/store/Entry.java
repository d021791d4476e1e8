package io.hydrion.store;

import io.hydrion.memory.Copies;
import io.hydrion.memory.Heap;
import io.hydrion.store.arena.Arena;
import io.hydrion.util.Blocks;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import io.hydrion.util.SeededHash;
import io.hydrion.util.Slots;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * A key, and where its record is: a flyweight that is pointed at a key with {@link #key} and at its
 * record by {@link Partition#find}. Data about the record is valid until the partition changes or
 * its lock is released.
 */
public final class Entry {
  /*
   * A record is one block:
   *   8 bytes   type (3 bits), BLESSED (1), encoding (4), flags (8), access bits (24),
   *             key length (8), value length (16)
   *   8 bytes   with flag WIDE: key length and value length (32 bits each) instead of the two above
   *   8 bytes   with flag TTL: the time at which the key expires, in ms since the epoch
   *   8 bytes   with flag FIELD_TTL: when to look for expired fields of the hash
   *   the key, the value, and with Encoding.TYPED a content type
   */
  static final int TTL = 1;
  static final int WIDE = 2;
  static final int FIELD_TTL = 4;

  /**
   * The mask of the epoch flags, one bit per concurrent snapshot. Comparing a record's bit with the
   * shard's bit tells whether that snapshot has already captured the record.
   */
  static final int EPOCHS = 0x78;

  static final int FIRST_EPOCH = 8;

  /** Only Redis 8.8 and later can read the value. */
  static final int REQUIRES_REDIS_88 = 0x80;

  /** The bit of the header's first byte that protects the key from eviction. */
  private static final int BLESSED = 8;

  private static final int TYPE_MASK = 7;
  private static final long TYPE_AND_ENCODING = 0xff & ~BLESSED;
  private static final int FLAGS_SHIFT = 8;
  private static final int ACCESS_SHIFT = 16;
  private static final int KEY_LENGTH_SHIFT = 40;
  private static final int VALUE_LENGTH_SHIFT = 48;
  private static final int NARROW_KEY_MAX = 0xff;
  private static final int NARROW_VALUE_MAX = 0xffff;
  static final int ACCESS_MASK = 0xffffff;

  /**
   * The array that contains the key. Null after {@link #load}, until the key is needed as an array.
   */
  private byte @Nullable [] keyBytes = Bytes.EMPTY;

  int keyOffset;
  int keyLength;
  int slot;
  int hash;

  public int address;
  int position;
  public ByteBuffer chunk = Buffers.EMPTY;
  int base;
  long header;
  public int valueOffset;
  public int valueLength;

  /** Points this entry at a key. The record's fields are not valid until the key is looked up. */
  public Entry key(byte[] bytes, int offset, int length, long seed) {
    keyBytes = bytes;
    keyOffset = offset;
    keyLength = length;
    slot = Slots.of(bytes, offset, length);
    hash = (int) (SeededHash.of(bytes, offset, length, seed) >>> 32);
    address = 0;
    return this;
  }

  /** Points at a key whose slot and hash are known. */
  public Entry key(byte[] bytes, int offset, int length, int knownSlot, int knownHash) {
    if (keyBytes != bytes) {
      keyBytes = bytes;
    }
    keyOffset = offset;
    keyLength = length;
    slot = knownSlot;
    hash = knownHash;
    address = 0;
    return this;
  }

  /**
   * Returns the array that contains the key. For a record found by a scan, the key is copied on
   * first use, so the record must still be valid.
   */
  public byte[] keyBytes() {
    byte[] known = keyBytes;
    if (known == null) {
      known = Buffers.copy(chunk, storedKeyOffset(), keyLength);
      keyBytes = known;
    }
    return known;
  }

  /** The offset of the record's key within {@link #bytes}. */
  public int storedKeyOffset() {
    return valueOffset - keyLength;
  }

  public int keyOffset() {
    return keyOffset;
  }

  public int keyLength() {
    return keyLength;
  }

  public byte[] copyKey() {
    return keyBytes == null
        ? Buffers.copy(chunk, storedKeyOffset(), keyLength)
        : Bytes.copy(keyBytes, keyOffset, keyLength);
  }

  /**
   * Copies the key, or returns null if there is no memory. For callers that collect many key names.
   */
  public byte @Nullable [] tryCopyKey() {
    byte[] copy = Heap.tryBytes(keyLength);
    if (copy != null) {
      System.arraycopy(keyBytes(), keyOffset, copy, 0, keyLength);
    }
    return copy;
  }

  public int slot() {
    return slot;
  }

  public int hash() {
    return hash;
  }

  /** Marks the record as missing. */
  public void absent() {
    address = 0;
    position = -1;
  }

  /** Resets this entry, so that it keeps no unused buffer alive. */
  public void clear() {
    absent();
    if (chunk != Buffers.EMPTY) {
      chunk = Buffers.EMPTY;
    }
    if (keyBytes != Bytes.EMPTY) {
      keyBytes = Bytes.EMPTY;
    }
    keyLength = 0;
    valueLength = 0;
  }

  /** Whether the last lookup found a record. */
  public boolean exists() {
    return address != 0;
  }

  public ValueType type() {
    return ValueType.of((int) header & TYPE_MASK);
  }

  public boolean isString() {
    return (header & TYPE_MASK) == ValueType.STRING.id();
  }

  public boolean isObject() {
    return (header >>> 4 & 0xf) == Encoding.HANDLE.id();
  }

  /** Whether the record is a stub, whose value is on disk. */
  public boolean isCold() {
    return (header >>> 4 & 0xf) == Encoding.COLD.id();
  }

  /**
   * Keeps the bytes of a stub from being read or edited as a value, which would corrupt memory.
   *
   * @throws IllegalStateException if the record is a stub
   */
  public void requireLoaded() {
    if (isCold() && exists()) {
      throw new IllegalStateException("the value has not been loaded");
    }
  }

  public boolean isCompressed() {
    return (header >>> 4 & 0xf) == Encoding.COMPRESSED.id();
  }

  /** Whether the value can be used as it is: neither on disk nor compressed. */
  public boolean isPlain() {
    return (header >>> 4 & 0xf) < Encoding.COLD.id();
  }

  int handle() {
    return Blocks.getInt(chunk, valueOffset);
  }

  /** The name of the value's type, as the TYPE command reports it. */
  public String typeName() {
    int name = isCold() ? ColdRecord.STUB_BYTES : Integer.BYTES;
    return type() == ValueType.OBJECT
        ? Buffers.string(chunk, valueOffset + name, valueLength - name)
        : type().text();
  }

  public Encoding encoding() {
    return Encoding.of((int) header >>> 4 & 0xf);
  }

  public boolean isInteger() {
    return (header >>> 4 & 0xf) == Encoding.INT.id();
  }

  /** Whether the value is a large collection stored in overflow blocks outside the record. */
  public boolean isLinked() {
    return (header >>> 4 & 0xf) == Encoding.LINKED.id();
  }

  /** The buffer that contains the value. */
  public ByteBuffer bytes() {
    return chunk;
  }

  public int valueOffset() {
    return valueOffset;
  }

  public int valueLength() {
    return valueLength;
  }

  public byte[] copyValue() {
    requireLoaded();
    return Copies.of(chunk, valueOffset, valueLength);
  }

  public boolean hasExpiry() {
    return (header & (long) TTL << FLAGS_SHIFT) != 0;
  }

  /** When the key expires, in ms since the epoch; {@link Partition#NEVER} when it does not. */
  public long expireAt() {
    return hasExpiry() ? Blocks.getLong(chunk, base + (isWide(header) ? 16 : 8)) : Partition.NEVER;
  }

  /** Whether the value is a hash that has fields with an expiry. */
  public boolean hasFieldExpiry() {
    return (header & (long) FIELD_TTL << FLAGS_SHIFT) != 0;
  }

  /** Whether BLESS SET has protected the key from eviction. The record must exist. */
  public boolean isBlessed() {
    return (header & BLESSED) != 0;
  }

  void setBlessed(boolean value) {
    header = value ? header | BLESSED : header & ~BLESSED;
    Blocks.putLong(chunk, base, header);
  }

  /** Whether only Redis 8.8 and later can read the value. */
  public boolean requiresRedis88() {
    return exists() && (header & (long) REQUIRES_REDIS_88 << FLAGS_SHIFT) != 0;
  }

  /**
   * When to check the hash for expired fields, in ms since the epoch; {@link Partition#NEVER} when
   * none will expire, or there is no hash.
   */
  public long fieldsExpireAt() {
    return exists() && hasFieldExpiry()
        ? Blocks.getLong(chunk, fieldsExpiryOffset())
        : Partition.NEVER;
  }

  private int fieldsExpiryOffset() {
    return base + headBytes(header) - Long.BYTES;
  }

  /**
   * The 24 access bits for eviction: the time of the last access, or a decay time and a counter.
   */
  public int access() {
    return (int) (header >>> ACCESS_SHIFT) & ACCESS_MASK;
  }

  public void setAccess(int bits) {
    header =
        header & ~((long) ACCESS_MASK << ACCESS_SHIFT)
            | (long) (bits & ACCESS_MASK) << ACCESS_SHIFT;
    Blocks.putLong(chunk, base, header);
  }

  /** The record's address in its partition's arena, which stays the same until the record moves. */
  public int place() {
    return address;
  }

  /** The size of the record's block in bytes. */
  public int blockBytes() {
    return Arena.blockBytes(recordBytes());
  }

  int recordBytes() {
    return recordBytes(flags(), keyLength, valueBytes());
  }

  /** The length of the value with its content type. */
  int valueBytes() {
    return valueLength + trailerLength();
  }

  private int trailerLength() {
    return (header >>> 4 & 0xf) == Encoding.TYPED.id()
        ? Short.BYTES + Blocks.getShort(chunk, valueOffset + valueLength)
        : 0;
  }

  /** The media type of a string; empty when it has none. */
  public byte[] contentType() {
    int n = trailerLength() - Short.BYTES;
    return n < 0 ? Bytes.EMPTY : Buffers.copy(chunk, valueOffset + valueLength + Short.BYTES, n);
  }

  int flags() {
    return (int) (header >>> FLAGS_SHIFT) & 0xff;
  }

  private static boolean isWide(long header) {
    return (header & (long) WIDE << FLAGS_SHIFT) != 0;
  }

  /** The hash and address of the record, for {@link PartitionScanner#findAgain}. */
  public long element() {
    return KeyIndex.element(hash, address);
  }

  static int recordBytes(int flags, int keyLength, int valueLength) {
    return 8 + 8 * Integer.bitCount(flags & (TTL | WIDE | FIELD_TTL)) + keyLength + valueLength;
  }

  static int flagsFor(int keyLength, int valueLength, long expireAt, long fieldsExpireAt) {
    boolean wide = keyLength > NARROW_KEY_MAX || valueLength > NARROW_VALUE_MAX;
    return (wide ? WIDE : 0)
        | (expireAt != Partition.NEVER ? TTL : 0)
        | (fieldsExpireAt != Partition.NEVER ? FIELD_TTL : 0);
  }

  /**
   * Whether the record at a position in a chunk has this entry's key; if so, points at the record.
   */
  boolean matches(ByteBuffer inChunk, int at, int atAddress) {
    long h = Blocks.getLong(inChunk, at);
    int n = keyLength(inChunk, at, h);
    int body = at + headBytes(h);
    if (n != keyLength || !Buffers.equal(inChunk, body, keyBytes(), keyOffset, n)) {
      return false;
    }
    pointInto(inChunk);
    base = at;
    address = atAddress;
    header = h;
    valueOffset = body + n;
    valueLength = valueLength(inChunk, at, h);
    return true;
  }

  /**
   * Returns the value offset of the record at the given chunk position if the record has the LINKED
   * encoding, or else -1. For readers that do not hold the lock.
   */
  static int linkedValue(ByteBuffer inChunk, int at) {
    long h = Blocks.getLong(inChunk, at);
    if ((h >>> 4 & 0xf) != Encoding.LINKED.id()) {
      return -1;
    }
    return at + headBytes(h) + keyLength(inChunk, at, h);
  }

  /** The number of bytes that precede the key in a record with this header. */
  private static int headBytes(long header) {
    return recordBytes((int) (header >>> FLAGS_SHIFT), 0, 0);
  }

  private static int keyLength(ByteBuffer chunk, int at, long header) {
    return isWide(header)
        ? Blocks.getInt(chunk, at + 8)
        : (int) (header >>> KEY_LENGTH_SHIFT) & 0xff;
  }

  private static int valueLength(ByteBuffer chunk, int at, long header) {
    return isWide(header) ? Blocks.getInt(chunk, at + 12) : (int) (header >>> VALUE_LENGTH_SHIFT);
  }

  /** Sets the chunk only if it differs, because storing a reference costs a GC write barrier. */
  private void pointInto(ByteBuffer newChunk) {
    if (chunk != newChunk) {
      chunk = newChunk;
    }
  }

  /** Points this entry at the record that an index element refers to, including its key. */
  void load(ByteBuffer inChunk, int at, long element) {
    long h = Blocks.getLong(inChunk, at);
    pointInto(inChunk);
    base = at;
    address = KeyIndex.address(element);
    hash = (int) (element >>> 32);
    header = h;
    keyBytes = null;
    keyOffset = 0;
    keyLength = keyLength(inChunk, at, h);
    valueOffset = at + headBytes(h) + keyLength;
    valueLength = valueLength(inChunk, at, h);
  }

  /**
   * Writes the header and key of a new record at a position in a chunk, and points this entry at
   * it.
   */
  void create(
      ByteBuffer inChunk,
      int at,
      int atAddress,
      int typeAndEncoding,
      int access,
      int n,
      long expireAt,
      long fieldsExpireAt,
      int epoch) {
    int flags = flagsFor(keyLength, n, expireAt, fieldsExpireAt) | epoch;
    boolean wide = (flags & WIDE) != 0;
    long h =
        (typeAndEncoding & 0xffL)
            | (long) flags << FLAGS_SHIFT
            | (long) (access & ACCESS_MASK) << ACCESS_SHIFT;
    int body = at + 8;
    if (wide) {
      Blocks.putInt(inChunk, body, keyLength);
      Blocks.putInt(inChunk, body + 4, n);
      body += 8;
    } else {
      h |= (long) keyLength << KEY_LENGTH_SHIFT | (long) n << VALUE_LENGTH_SHIFT;
    }
    if ((flags & TTL) != 0) {
      Blocks.putLong(inChunk, body, expireAt);
      body += 8;
    }
    if ((flags & FIELD_TTL) != 0) {
      Blocks.putLong(inChunk, body, fieldsExpireAt);
      body += 8;
    }
    Blocks.putLong(inChunk, at, h);
    Buffers.copy(keyBytes(), keyOffset, inChunk, body, keyLength);
    pointInto(inChunk);
    base = at;
    address = atAddress;
    header = h;
    valueOffset = body + keyLength;
    valueLength = n;
  }

  /**
   * Returns the {@link #EPOCHS} bits of the snapshots that have not captured this record yet, which
   * are those that differ from the shard's bits.
   */
  int epochsBehind(int epochs) {
    return (flags() ^ epochs) & EPOCHS;
  }

  /**
   * Flips a flag in the record's header: one of the {@link #EPOCHS} bits, or {@link
   * #REQUIRES_REDIS_88}.
   */
  void flipFlag(int flag) {
    header ^= (long) flag << FLAGS_SHIFT;
    Blocks.putLong(chunk, base, header);
  }

  /**
   * Changes the value's length, type and encoding in place; the header must have space for them.
   */
  void reshape(int typeAndEncoding, int n) {
    header = header & ~TYPE_AND_ENCODING | typeAndEncoding & TYPE_AND_ENCODING;
    if (isWide(header)) {
      Blocks.putInt(chunk, base + 12, n);
    } else {
      header = header & (1L << VALUE_LENGTH_SHIFT) - 1 | (long) n << VALUE_LENGTH_SHIFT;
    }
    valueLength = n;
    Blocks.putLong(chunk, base, header);
  }

  void storeFieldsExpireAt(long at) {
    Blocks.putLong(chunk, fieldsExpiryOffset(), at);
  }

  void storeExpireAt(long expireAt) {
    Blocks.putLong(chunk, base + (isWide(header) ? 16 : 8), expireAt);
  }
}
