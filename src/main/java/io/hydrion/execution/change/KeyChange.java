package io.hydrion.execution.change;

import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import io.hydrion.util.ByteKey;
import java.util.function.BiConsumer;

/**
 * A key that has been written or removed.
 *
 * @param key its name, which must not be changed
 * @param event the name of its keyspace event, such as {@code hset} or {@code rename_from}; empty
 *     if it has none
 * @param shard the key's shard
 */
public record KeyChange(int database, ByteKey key, Reason reason, String event, Shard shard) {
  /** Why a key has changed. */
  public enum Reason {
    /** The key's value or expiry has been written. */
    WRITE,
    /** Only what WATCH ignores has changed, such as the consumer groups of a stream. */
    METADATA,
    /** Fields of the key's hash have expired. If none is left, a DELETE follows. */
    FIELD_EXPIRY,
    /** A command has deleted the key, emptied its collection, or moved it away as RENAME does. */
    DELETE,
    EXPIRY,
    EVICTION,
    /** The key has migrated to another cluster node. */
    SLOT_MOVE;

    /** Whether a client has asked for the change. */
    public boolean isRequested() {
      return this == WRITE || this == METADATA || this == DELETE;
    }
  }

  /**
   * Passes the key's current record to a reader, which must not modify it. A value in the disk tier
   * is read without being moved into memory. May only be called during the listener callback.
   *
   * @return false if the key no longer exists
   */
  public boolean read(BiConsumer<Partition, Entry> reader) {
    Partition partition = shard.partition(database);
    if (partition == null) {
      return false;
    }
    Entry found =
        partition.peek(new Entry().key(key.bytes(), 0, key.bytes().length, partition.seed()));
    if (found != null) {
      partition.withValue(found, reader);
    }
    return found != null;
  }
}
