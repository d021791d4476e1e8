package io.hydrion.persistence.rdb;

import io.hydrion.persistence.rdb.encoding.Crc64;
import io.hydrion.persistence.rdb.encoding.RdbOutput;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.store.array.ArrayValue;
import io.hydrion.store.hash.HashValue;
import io.hydrion.store.list.ListValue;
import io.hydrion.store.object.ObjectValue;
import io.hydrion.store.object.Value;
import io.hydrion.store.set.SetValue;
import io.hydrion.store.stream.StreamValue;
import io.hydrion.store.zset.SortedSetValue;
import org.jspecify.annotations.Nullable;

/** Writes values in the encodings of RDB version 10, which all its readers know. */
public final class RdbWriter {
  /** The RDB version of Redis 7.0. */
  public static final int VERSION = 10;

  /** The first RDB version that stores a stream consumer's last active time (Redis 7.2). */
  private static final int VERSION_OF_ACTIVE_TIMES = 11;

  /** The first RDB version in which hash fields can expire: Redis 7.4's. */
  public static final int VERSION_OF_FIELD_EXPIRIES = 12;

  /**
   * The first RDB version with arrays, and with idempotent IDs and released entries in streams:
   * Redis 8.8's.
   */
  public static final int VERSION_OF_ARRAYS = 14;

  /**
   * Returns the oldest RDB version that can represent all data in a partition. The caller holds the
   * partition's lock.
   */
  public static int versionFor(Partition partition) {
    if (partition.redis88Values() > 0) {
      return VERSION_OF_ARRAYS;
    } else if (partition.fieldExpiring() > 0) {
      return VERSION_OF_FIELD_EXPIRIES;
    }
    return partition.mayHaveConsumers() ? VERSION_OF_ACTIVE_TIMES : VERSION;
  }

  /** Ends a value as DUMP does: with the RDB version and a checksum. */
  public static void endPayload(RdbOutput payload, int version) {
    payload.int16(version);
    payload.int64(Crc64.update(0, payload.array(), 0, payload.size()));
  }

  private final RdbOutput out;
  private int version = VERSION;
  private boolean hasLinks = true;
  private RdbDialect dialect = RdbDialect.REDIS;

  /**
   * The entry whose key name is written between the RDB type and the value; null when only a value
   * is written.
   */
  private @Nullable Entry named;

  public RdbWriter(RdbOutput out) {
    this.out = out;
  }

  /**
   * Omits the {@linkplain ObjectValue#links references to other keys} from module values written
   * from now on.
   */
  public void omitLinks() {
    hasLinks = false;
  }

  void setDialect(RdbDialect value) {
    dialect = value;
  }

  /** The RDB version that a reader of everything written so far must support. */
  public int version() {
    return version;
  }

  /**
   * Writes the type, key and value of an entry.
   *
   * @param value its elements; null for a string
   */
  void writeKeyAndValue(Entry entry, @Nullable Value value) {
    named = entry;
    write(entry, value);
    named = null;
  }

  private void begin(int type) {
    out.u8(type);
    Entry entry = named;
    if (entry != null) {
      out.string(entry.keyBytes(), entry.keyOffset(), entry.keyLength());
    }
  }

  /** Writes the type and value of an entry; the shard's lock is held. */
  public void writeValue(Partition partition, Entry entry) {
    write(entry, partition.valueOf(entry));
    ContentTypes.write(out, entry.contentType());
  }

  private void write(Entry entry, @Nullable Value value) {
    if (value == null) {
      begin(RdbType.STRING);
      out.string(entry.bytes(), entry.valueOffset(), entry.valueLength());
      return;
    }
    switch (entry.type()) {
      case SET -> set((SetValue) value);
      case HASH -> hash((HashValue) value);
      case LIST -> list((ListValue) value);
      case SORTED_SET -> sortedSet((SortedSetValue) value);
      case STREAM -> stream((StreamValue) value);
      case ARRAY -> array((ArrayValue) value);
      case OBJECT -> {
        begin(RdbType.MODULE_2);
        ObjectValue object = (ObjectValue) value;
        RdbModules.write(
            out,
            object.type().moduleName(),
            object.type().version(),
            items -> object.save(items, entry.copyKey(), hasLinks));
      }
      case STRING -> throw new IllegalStateException("a string has no elements");
    }
  }

  private void list(ListValue list) {
    begin(RdbType.LIST);
    out.length(list.size());
    list.forEach(out::string);
  }

  /**
   * Writes an array with all elements as strings. Redis has special encodings for numbers and short
   * elements, but also accepts strings.
   */
  private void array(ArrayValue array) {
    begin(RdbType.ARRAY);
    version = VERSION_OF_ARRAYS;
    out.length(array.size());
    long next = array.nextIndex();
    out.length(next == 0 ? 0 : 1);
    if (next != 0) {
      out.length(next - 1);
    }
    for (boolean more = array.seek(0, true); more; more = array.step(true)) {
      out.length(array.index());
      out.length(RdbReader.ARRAY_STRING);
      out.string(array.bytes(), array.offset(), array.length());
    }
  }

  private void stream(StreamValue stream) {
    int type = RdbType.STREAM_LISTPACKS_2;
    if (stream.requiresRedis88()) {
      type = RdbType.STREAM_LISTPACKS_5;
      version = VERSION_OF_ARRAYS;
    } else if (stream.hasConsumers()) {
      type = RdbType.STREAM_LISTPACKS_3;
      version = Math.max(version, VERSION_OF_ACTIVE_TIMES);
    }
    begin(type);
    new RdbStreamWriter(out, dialect.padsListpacks() && !stream.requiresRedis88())
        .write(stream, type == RdbType.STREAM_LISTPACKS_5);
  }

  private void sortedSet(SortedSetValue set) {
    begin(RdbType.ZSET_2);
    out.length(set.size());
    set.forEach(
        (a, at, n, score) -> {
          out.string(a, at, n);
          out.binaryDouble(score);
        });
  }

  private void set(SetValue set) {
    begin(RdbType.SET);
    out.length(set.size());
    set.forEach(out::string);
  }

  private void valkeyHash(HashValue hash) {
    begin(RdbType.VALKEY_HASH);
    version = RdbVersion.VALKEY;
    out.length(hash.size());
    hash.forEach(
        (a, f, fl, v, vl, at) -> {
          out.string(a, f, fl);
          out.string(a, v, vl);
          out.int64(at == Partition.NEVER ? -1 : at);
        });
  }

  /** Writes a hash. If any field has an expiry, this requires a newer RDB type and version. */
  private void hash(HashValue hash) {
    long[] earliest = {Partition.NEVER};
    hash.forEach((a, f, fl, v, vl, at) -> earliest[0] = Math.min(earliest[0], at));
    boolean hasExpiries = earliest[0] != Partition.NEVER;
    if (hasExpiries && dialect.isValkey()) {
      valkeyHash(hash);
      return;
    }
    begin(hasExpiries ? RdbType.HASH_METADATA : RdbType.HASH);
    if (hasExpiries) {
      version = Math.max(version, VERSION_OF_FIELD_EXPIRIES);
      out.int64(earliest[0]);
    }
    out.length(hash.size());
    hash.forEach(
        (a, f, fl, v, vl, at) -> {
          if (hasExpiries) {
            out.length(at == Partition.NEVER ? 0 : at - earliest[0] + 1);
          }
          out.string(a, f, fl);
          out.string(a, v, vl);
        });
  }
}
