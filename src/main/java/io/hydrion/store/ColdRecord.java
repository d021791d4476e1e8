package io.hydrion.store;

import io.hydrion.config.value.StoreOptions.Compression;
import io.hydrion.memory.Copies;
import io.hydrion.store.tier.Compressor;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.function.BiConsumer;

/**
 * The formats of compressed and on-disk values, which must be decoded before commands can use them.
 *
 * <p>A <i>body</i> is a serialized value: its encoding (1 byte), its codec (1), its length (4), the
 * length of all its bytes (4), and these bytes, compressed. The bytes come from the record or, for
 * overflow blocks and objects, from the {@link Serializer}. A record with {@link
 * Encoding#COMPRESSED} has a body for its value.
 *
 * <p>A <i>stub</i> is a record with {@link Encoding#COLD}, whose body is on disk. Its value is the
 * length of the body (4), the size of the value (4), the memory that the loaded record takes (4),
 * and the name of an object's type.
 */
public final class ColdRecord {
  static final int STUB_BYTES = 12;

  private static final int CODEC = 1;
  private static final int VALUE_LENGTH = 2;
  private static final int PLAIN_LENGTH = 6;
  private static final int HEAD = 10;

  /**
   * The range of value lengths that are compressed. Shorter values gain too little, and longer ones
   * would hold a lock for too long.
   */
  private static final int COMPRESSED_MIN = 128;

  private static final int COMPRESSED_MAX = 4 << 20;

  private static final Compression[] CODECS = Compression.values();

  /**
   * Serializes and deserializes large collections and objects, which are stored outside their
   * records. Thread-safe.
   */
  public interface Serializer {
    byte[] write(Partition partition, Entry entry);

    /**
     * Deserializes a value outside the keyspace, and passes it to a consumer that must not retain
     * it.
     */
    void read(byte[] bytes, BiConsumer<Partition, Entry> to);
  }

  private ColdRecord() {}

  static byte[] allocate(int length) {
    return Copies.make(length, () -> new byte[length]);
  }

  /** Serializes and compresses the value of an in-memory record, which must not be a stub. */
  static byte[] body(Partition partition, Entry entry, Compression codec, Serializer serializer) {
    if (entry.isCompressed()) {
      return entry.copyValue();
    } else if (entry.isLinked() || entry.isObject()) {
      byte[] bytes = serializer.write(partition, entry);
      return body(entry, codec, ByteBuffer.wrap(bytes), 0, bytes.length);
    }
    return flatBody(entry, codec);
  }

  private static byte[] flatBody(Entry entry, Compression codec) {
    return body(entry, codec, entry.chunk, entry.valueOffset, entry.valueBytes());
  }

  private static byte[] body(Entry entry, Compression codec, ByteBuffer a, int off, int len) {
    boolean tries = codec != Compression.NONE && len >= COMPRESSED_MIN && len <= COMPRESSED_MAX;
    byte[] compressed =
        tries
            ? Copies.make(2L * len, () -> Compressor.compress(codec, Buffers.copy(a, off, len)))
            : Bytes.EMPTY;
    boolean pays = tries && HEAD + compressed.length <= len - len / 8;
    int length = HEAD + (pays ? compressed.length : len);
    byte[] body = allocate(length);
    body[0] = (byte) entry.encoding().id();
    body[CODEC] = (byte) (pays ? codec : Compression.NONE).ordinal();
    Bytes.putInt(body, VALUE_LENGTH, entry.valueLength);
    Bytes.putInt(body, PLAIN_LENGTH, len);
    Buffers.copy(
        pays ? ByteBuffer.wrap(compressed) : a, pays ? 0 : off, body, HEAD, body.length - HEAD);
    return body;
  }

  /** Whether a serialized value is a string that may stay compressed in memory. */
  private static boolean staysCompressed(byte[] body, int off) {
    Encoding encoding = Encoding.of(body[off]);
    return body[off + CODEC] != 0 && (encoding == Encoding.RAW || encoding == Encoding.TYPED);
  }

  /**
   * Compresses a string if that saves enough memory. Skips strings that are appended to, which
   * would take quadratic time. The entry must be looked up again afterwards.
   */
  public static void compress(Partition partition, Entry entry, Compression codec) {
    Encoding encoding = entry.encoding();
    if (codec != Compression.NONE
        && (encoding == Encoding.RAW || encoding == Encoding.TYPED)
        && entry.valueLength >= COMPRESSED_MIN
        && entry.valueLength <= COMPRESSED_MAX) {
      byte[] body = flatBody(entry, codec);
      if (staysCompressed(body, 0)) {
        Entry compressed = copy(entry, Encoding.COMPRESSED, ByteBuffer.wrap(body), 0, body.length);
        partition.copier().storeCopy(entry, partition, compressed, entry.access());
      }
    }
  }

  /**
   * Creates a detached record, outside any partition, with the key and metadata of another record.
   */
  private static Entry detached(Entry like, Encoding encoding, int length) {
    Entry entry =
        new Entry().key(like.keyBytes(), like.keyOffset, like.keyLength, like.slot, like.hash);
    long expireAt = like.expireAt();
    long fieldsAt = like.fieldsExpireAt();
    int flags = Entry.flagsFor(like.keyLength, length, expireAt, fieldsAt);
    ByteBuffer record = ByteBuffer.wrap(allocate(Entry.recordBytes(flags, like.keyLength, length)));
    int layout = like.type().id() | encoding.id() << 4;
    int newer = like.flags() & Entry.REQUIRES_REDIS_88;
    entry.create(record, 0, like.address, layout, like.access(), length, expireAt, fieldsAt, newer);
    entry.setBlessed(like.isBlessed());
    entry.load(record, 0, entry.element());
    return entry;
  }

  private static Entry copy(Entry like, Encoding encoding, ByteBuffer a, int off, int len) {
    Entry entry = detached(like, encoding, len);
    Buffers.copy(a, off, entry.chunk, entry.valueOffset, len);
    return entry;
  }

  /**
   * Creates a detached stub for an in-memory record. The stub stands in for the record once its
   * value is on disk.
   */
  static Entry stub(Partition partition, Entry entry, int bodyLength) {
    byte[] name = entry.isObject() ? Bytes.of(entry.typeName()) : Bytes.EMPTY;
    Entry stub = detached(entry, Encoding.COLD, STUB_BYTES + name.length);
    Buffers.putInt(stub.chunk, stub.valueOffset, bodyLength);
    Buffers.putInt(stub.chunk, stub.valueOffset + 4, (int) SizeHistogram.sizeOf(partition, entry));
    Buffers.putInt(stub.chunk, stub.valueOffset + 8, (int) partition.valueMemory(entry));
    Buffers.copy(name, 0, stub.chunk, stub.valueOffset + STUB_BYTES, name.length);
    return stub;
  }

  /** Returns a copy of an on-disk value's stub with different LRU/LFU access bits. */
  static Entry withAccess(Entry stub, int access) {
    Entry copy = copy(stub, Encoding.COLD, stub.chunk, stub.valueOffset, stub.valueLength);
    copy.setAccess(access);
    return copy;
  }

  static int bodyLength(Entry stub) {
    return Buffers.getInt(stub.chunk, stub.valueOffset);
  }

  /** The size of the value of a stub or of a compressed string, for the {@link SizeHistogram}. */
  static long size(Entry entry) {
    return Buffers.getInt(entry.chunk, entry.valueOffset + (entry.isCold() ? 4 : VALUE_LENGTH));
  }

  /**
   * The memory that the record of a stub takes once it is loaded, in bytes.
   *
   * @param codec the store's compression from now on; without one, a string does not stay
   *     compressed
   */
  static long loadedMemory(Entry stub, Compression codec) {
    long bytes = Buffers.getInt(stub.chunk, stub.valueOffset + 8);
    return stub.isString() && codec == Compression.NONE
        ? Math.max(bytes, stub.recordBytes() + size(stub))
        : bytes;
  }

  /** Decompresses a string into a detached, read-only record. */
  public static Entry decompressed(Entry entry) {
    return flat(entry, entry.chunk, entry.valueOffset, entry.valueLength);
  }

  /** Points an entry at a read-only, {@link #decompressed} copy of its record. */
  public static void pointAtDecompressed(Entry entry) {
    entry.load(decompressed(entry).chunk, 0, entry.element());
  }

  private static Entry flat(Entry like, ByteBuffer body, int off, int len) {
    Encoding encoding = Encoding.of(Buffers.get(body, off));
    int n = Buffers.getInt(body, off + PLAIN_LENGTH);
    Entry entry = detached(like, Encoding.RAW, n);
    decompress(body, off, len, entry.chunk.array(), entry.valueOffset);
    entry.reshape(like.type().id() | encoding.id() << 4, Buffers.getInt(body, off + VALUE_LENGTH));
    return entry;
  }

  private static void decompress(ByteBuffer body, int off, int len, byte[] into, int at) {
    int n = Buffers.getInt(body, off + PLAIN_LENGTH);
    byte[] from = body.hasArray() ? body.array() : Copies.of(body, off, len);
    int start = body.hasArray() ? off : 0;
    Compressor.decompress(CODECS[from[start + CODEC]], from, start + HEAD, len - HEAD, into, at, n);
  }

  /**
   * Rebuilds a record from its stub and serialized value, and passes it to a consumer with the
   * partition that holds its blocks. The record is valid only during the call, and a string may
   * still be compressed.
   */
  static void open(
      Partition partition,
      Entry stub,
      byte[] body,
      int off,
      Serializer serializer,
      BiConsumer<Partition, Entry> to) {
    int len = bodyLength(stub);
    Encoding encoding = Encoding.of(body[off]);
    if (staysCompressed(body, off)) {
      to.accept(partition, copy(stub, Encoding.COMPRESSED, ByteBuffer.wrap(body), off, len));
    } else if (encoding == Encoding.LINKED || encoding == Encoding.HANDLE) {
      byte[] bytes = allocate(Bytes.getInt(body, off + PLAIN_LENGTH));
      decompress(ByteBuffer.wrap(body), off, len, bytes, 0);
      serializer.read(
          bytes,
          (draft, built) ->
              to.accept(
                  draft,
                  copy(stub, built.encoding(), built.chunk, built.valueOffset, built.valueLength)));
    } else {
      to.accept(partition, flat(stub, ByteBuffer.wrap(body), off, len));
    }
  }
}
