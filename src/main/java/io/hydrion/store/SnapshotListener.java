package io.hydrion.store;

/**
 * Receives each record of a shard as it was when the snapshot began, until the snapshot has taken
 * it.
 */
@FunctionalInterface
public interface SnapshotListener {
  /**
   * Takes a record; the shard's lock is held. It must not change the partition.
   *
   * @return false when it must receive the record again before that changes
   */
  boolean take(Partition partition, Entry entry);
}
