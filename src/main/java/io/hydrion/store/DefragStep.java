package io.hydrion.store;

/** Bounds and counts the work that defragmentation does while it holds a lock. Not thread-safe. */
final class DefragStep {
  /* Work is counted in looks at a block, each of which takes some tens of nanoseconds. */
  private static final int MOVE_COST = 8;
  private static final int BYTES_PER_COST = 256;

  private long left;

  /** How many blocks, and keys, have been moved and left in place. */
  long hits;

  long misses;
  long keyHits;
  long keyMisses;

  void begin(int work) {
    left = work;
  }

  boolean isOver() {
    return left <= 0;
  }

  void spend(int work) {
    left -= work;
  }

  void kept() {
    misses++;
    left--;
  }

  void moved(int bytes) {
    hits++;
    left -= MOVE_COST + bytes / BYTES_PER_COST;
  }
}
