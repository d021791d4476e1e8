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
    /** Its value or its expiry has been written. */
    WRITE,
    /** Only what WATCH ignores has changed, such as the consumer groups of a stream. */
    METADATA,
    /** Fields of its hash have expired. If none is left, a DELETE follows. */
    FIELD_EXPIRY,
    /** A command has deleted it, emptied it, or taken it away as RENAME does. */
    DELETE,
    EXPIRY,
    EVICTION,
    /** Another node of the cluster has it now. */
    SLOT_MOVE;

    /** Whether a client has asked for the change. */
    public boolean isRequested() {
      return this == WRITE || this == METADATA || this == DELETE;
    }
  }

  /**
   * Lends the key's record, as the command has left it, to a reader. That must not change it. A
   * value on disk is read from there, and stays there. Only for a listener that is being told of
   * this.
   *
   * @return false if there is no such key any more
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
