package io.hydrion.store;

import org.jspecify.annotations.Nullable;

/**
 * Is told of every change of keys, on the thread that makes it and under the lock of the shard. It
 * must be quick, and change no key. See {@link KeyListeners}.
 */
public interface KeyListener {
  /** What happens to one key. */
  enum Change {
    WRITE,
    DELETE,
    EXPIRY,
    EVICTION,
    SLOT_MOVE
  }

  /** Why all keys of a database are replaced. */
  enum Replacement {
    FLUSH,
    SWAP,
    LOAD
  }

  /** A key has been written, or is being removed. The entry is valid only during the call. */
  void keyChanged(int database, Entry entry, Change change);

  /**
   * The keys that a database has in one shard are being replaced. A null partition is empty.
   *
   * @param nowMillis the time, in ms since the epoch
   */
  void partitionReplaced(
      int shard,
      int database,
      @Nullable Partition before,
      @Nullable Partition after,
      Replacement why,
      long nowMillis);
}
