package io.hydrion.store.tier;

import io.hydrion.util.SeededHash;
import it.unimi.dsi.fastutil.HashCommon;
import java.nio.ByteBuffer;

/**
 * The key under which a Redis key is stored in a {@link StorageEngine}: the partition id (8 bytes),
 * the entry kind (1), the slot (2), the position in SCAN order (4), and 16 bytes of hashes with a
 * secret seed. The key name itself is only in the value, which can be encrypted. Numbers are
 * big-endian.
 */
public final class TierKey {
  /** The number of distinct SCAN order positions within one slot. */
  public static final long ORDERS = 1L << 32;

  private static final byte RECORD = 0;

  /**
   * The entry kind for a piece of a long value. Its key ends with the piece's offset in the value
   * (4 bytes).
   */
  private static final byte PIECE = 1;

  /** The entry kind for the expiry index. Its key has the expiry time (8 bytes) before the slot. */
  private static final byte DEADLINE = 2;

  private static final byte ACCESS = 3;

  private static final int SLOT = 9;
  private static final int ORDER = 11;
  private static final int DIGEST = 15;
  private static final int LENGTH = 31;

  private final byte[] bytes;

  /** Wraps the encoded disk key of a record. */
  public TierKey(byte[] bytes) {
    this.bytes = bytes;
  }

  /**
   * Builds the disk key for a Redis key.
   *
   * @param hash the key's hash in the in-memory index, computed with the same seed
   */
  public static TierKey of(long id, int slot, int hash, byte[] a, int off, int len, long seed) {
    return new TierKey(
        begin(id, RECORD, LENGTH)
            .putShort((short) slot)
            .putInt((int) place(slot, hash))
            .putLong(SeededHash.of(a, off, len, HashCommon.murmurHash3(seed + 1)))
            .putLong(SeededHash.of(a, off, len, HashCommon.murmurHash3(seed + 2)))
            .array());
  }

  /**
   * Returns a key's position in SCAN order across all slots. Each slot has {@link #ORDERS}
   * positions.
   */
  public static long place(int slot, int hash) {
    return slot * ORDERS + Integer.toUnsignedLong(Integer.reverse(HashCommon.mix(hash)));
  }

  private static ByteBuffer begin(long id, byte kind, int length) {
    return ByteBuffer.allocate(length).putLong(id).put(kind);
  }

  /**
   * Returns the lower bound for scanning records on disk from a slot and SCAN position. A position
   * beyond the slot's end carries over into later slots.
   */
  public static byte[] start(long id, int slot, long order) {
    return begin(id, RECORD, DIGEST)
        .putShort((short) (slot + order / ORDERS))
        .putInt((int) order)
        .array();
  }

  public byte[] bytes() {
    return bytes;
  }

  public int slot() {
    return ByteBuffer.wrap(bytes).getShort(SLOT);
  }

  public int hash() {
    return HashCommon.invMix(Integer.reverse(ByteBuffer.wrap(bytes).getInt(ORDER)));
  }

  /** A hash for the cuckoo filter. */
  public long digest() {
    return ByteBuffer.wrap(bytes).getLong(DIGEST);
  }

  private static long idOf(byte[] key) {
    return ByteBuffer.wrap(key).getLong();
  }

  /** The key of the piece of a long value that begins at an offset. */
  public byte[] piece(int offset) {
    return begin(idOf(bytes), PIECE, LENGTH + Integer.BYTES)
        .put(bytes, SLOT, LENGTH - SLOT)
        .putInt(offset)
        .array();
  }

  /** The disk key of the entry that holds this record's latest LRU/LFU access bits. */
  public byte[] access() {
    return begin(idOf(bytes), ACCESS, LENGTH).put(bytes, SLOT, LENGTH - SLOT).array();
  }

  /** The disk key of this record's entry in its partition's expiry index. */
  public byte[] deadline(long millis) {
    return begin(idOf(bytes), DEADLINE, LENGTH + Long.BYTES)
        .putLong(Math.max(0, millis))
        .put(bytes, SLOT, LENGTH - SLOT)
        .array();
  }

  /** Returns the lower bound for scanning a partition's expiry index from the given time. */
  public static byte[] deadlines(long id, long millis) {
    return begin(id, DEADLINE, SLOT + Long.BYTES).putLong(Math.max(0, millis)).array();
  }

  public static long timeOf(byte[] deadline) {
    return ByteBuffer.wrap(deadline).getLong(SLOT);
  }

  /** Recovers a record's disk key from its expiry index key, reversing {@link #deadline}. */
  public static TierKey ofDeadline(byte[] deadline) {
    return new TierKey(
        begin(idOf(deadline), RECORD, LENGTH)
            .put(deadline, SLOT + Long.BYTES, LENGTH - SLOT)
            .array());
  }
}
