package io.hydrion.store.tier;

import io.hydrion.util.SeededHash;
import it.unimi.dsi.fastutil.HashCommon;
import java.nio.ByteBuffer;

/**
 * Where a key is in a {@link StorageEngine}: its partition's number (8 bytes), a kind (1), its slot
 * (2), its place in the order of SCAN (4), and 16 bytes of hashes with a secret seed. The name
 * itself is only in the value, which can be encrypted. Numbers are big-endian.
 */
public final class TierKey {
  /** How many places a slot has in the order of SCAN. */
  public static final long ORDERS = 1L << 32;

  private static final byte RECORD = 0;

  /** Followed by the place of a piece in its value (4). */
  private static final byte PIECE = 1;

  /** Has a time (8) before the slot. */
  private static final byte DEADLINE = 2;

  private static final byte ACCESS = 3;

  private static final int SLOT = 9;
  private static final int ORDER = 11;
  private static final int DIGEST = 15;
  private static final int LENGTH = 31;

  private final byte[] bytes;

  /** The key of a record's entry. */
  public TierKey(byte[] bytes) {
    this.bytes = bytes;
  }

  /**
   * @param hash that of the index in memory, which has the same seed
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

  /** Where a key comes among those of all slots, each of which has {@link #ORDERS} places. */
  public static long place(int slot, int hash) {
    return slot * ORDERS + Integer.toUnsignedLong(Integer.reverse(HashCommon.mix(hash)));
  }

  private static ByteBuffer begin(long id, byte kind, int length) {
    return ByteBuffer.allocate(length).putLong(id).put(kind);
  }

  /** What precedes the records of a slot from a place on, which may lie in later slots. */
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

  /** The key of the record's latest access bits. */
  public byte[] access() {
    return begin(idOf(bytes), ACCESS, LENGTH).put(bytes, SLOT, LENGTH - SLOT).array();
  }

  /** The key that stands for this one in its partition's list of deadlines. */
  public byte[] deadline(long millis) {
    return begin(idOf(bytes), DEADLINE, LENGTH + Long.BYTES)
        .putLong(Math.max(0, millis))
        .put(bytes, SLOT, LENGTH - SLOT)
        .array();
  }

  /** What precedes the deadlines from a time on. */
  public static byte[] deadlines(long id, long millis) {
    return begin(id, DEADLINE, SLOT + Long.BYTES).putLong(Math.max(0, millis)).array();
  }

  public static long timeOf(byte[] deadline) {
    return ByteBuffer.wrap(deadline).getLong(SLOT);
  }

  /** Reverses {@link #deadline}. */
  public static TierKey ofDeadline(byte[] deadline) {
    return new TierKey(
        begin(idOf(deadline), RECORD, LENGTH)
            .put(deadline, SLOT + Long.BYTES, LENGTH - SLOT)
            .array());
  }
}
