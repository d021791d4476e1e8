package io.hydrion.execution.change;

import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import org.jspecify.annotations.Nullable;

/**
 * A subscriber to key change notifications; see {@link KeyListeners}. It is called on the thread
 * that has made a change, which still holds the lock of the shard, so it may be called for
 * different shards at once. It must be quick, and change no key.
 */
@FunctionalInterface
public interface KeyListener {
  /** Why all keys of a database are replaced. */
  enum Replacement {
    FLUSH,
    SWAP,
    /** The keys have been loaded from a file. */
    LOAD,
    /** A replica takes over a copy of its primary's keys. */
    FULL_SYNC
  }

  /**
   * Called after each command that changes a key, including commands in a transaction or script.
   * Changes within a shard arrive in order. One command may report a key more than once.
   */
  void keyChanged(KeyChange change, ChangeOrigin origin);

  /**
   * Whether this listener has to know of a change that is being made. A change that no listener
   * wants is not recorded; any other is delivered to all listeners. Every write calls this, so it
   * should allocate nothing.
   *
   * @param key only its name, slot and hash may be used, since the value may be half written
   */
  default boolean wants(int database, Entry key, String event) {
    return true;
  }

  /**
   * Called before a client writes a hash or a JSON document, or copies a value to a key. Changes
   * that have already run elsewhere, as in a replay or a restore, are not checked.
   *
   * @throws io.hydrion.protocol.CommandError to refuse the write
   */
  default void checkWrite(int database, Entry key, PlannedValue value) {}

  /**
   * The keys that a database has in one shard are being replaced. A null partition is empty; both
   * can be read during the call.
   */
  default void partitionReplaced(
      int shard,
      int database,
      @Nullable Partition before,
      @Nullable Partition after,
      ChangeOrigin origin) {}

  /**
   * Called after all {@link #partitionReplaced} calls, even if there were none: once for each
   * database that is flushed or synced, and once for a swap or a load.
   */
  default void keysReplaced(Replacement why, ChangeOrigin origin) {}
}
