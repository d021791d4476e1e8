package io.hydrion.store;

import it.unimi.dsi.fastutil.longs.LongLinkedOpenHashSet;

/**
 * Finds a partition's keys of one object type without visiting its other keys. Guarded by the
 * shard's lock.
 */
public final class KeyDirectory {
  /*
   * A position is a key's slot and hash, which lead to one bucket in memory or on disk. Deleting or
   * overwriting a key does not touch the directory, so ordinary commands pay nothing for it.
   * Instead, each new key checks the two oldest positions, and drops them if they are stale. The
   * directory thus stays within about twice the largest number of keys that it has had at a time.
   */
  private static final int CHECKS_PER_KEY = 2;

  private final LongLinkedOpenHashSet positions = new LongLinkedOpenHashSet(0);
  private final Partition partition;
  private final String type;

  KeyDirectory(Partition partition, String type) {
    this.partition = partition;
    this.type = type;
  }

  private static long positionOf(Entry key) {
    return (long) key.slot << Integer.SIZE | Integer.toUnsignedLong(key.hash);
  }

  void add(Entry key) {
    positions.add(positionOf(key));
  }

  /** Drops some stale positions if the key is new. This may read the disk, and so may fail. */
  void beforeStore(Entry key) {
    int checks =
        positions.contains(positionOf(key)) ? 0 : Math.min(CHECKS_PER_KEY, positions.size());
    for (int i = 0; i < checks; i++) {
      long oldest = positions.firstLong();
      positions.addAndMoveToLast(oldest);
      visit(oldest, found -> {});
    }
  }

  /** Returns the positions of all keys, and perhaps some stale ones. */
  public long[] positions() {
    return positions.toLongArray();
  }

  /** Visits the keys at a position, including expired ones. There is rarely more than one. */
  public void visit(long position, PartitionScanner.Visitor visitor) {
    int hash = (int) position;
    boolean[] isUsed = {false};
    PartitionScanner.Visitor matching =
        key -> {
          if (key.hash == hash && key.typeName().equals(type)) {
            isUsed[0] = true;
            visitor.visit(key);
          }
        };
    partition
        .scanner()
        .scan((int) (position >>> Integer.SIZE), KeyIndex.home(hash, -1), new Entry(), matching);
    if (!isUsed[0]) {
      positions.remove(position);
    }
  }
}
