package io.hydrion.store.arena;

/** Bounds and counts the work that defragmentation does while it holds a lock. Not thread-safe. */
public final class DefragStep {
  /*
   * One unit of work is the inspection of one block, which takes some tens of nanoseconds.
   */
  private static final int MOVE_COST = 8;
  private static final int BYTES_PER_COST = 256;

  private long left;

  /**
   * Defragmentation statistics: hits count the blocks or keys that were moved, and misses those
   * left in place.
   */
  public long hits;

  public long misses;
  public long keyHits;
  public long keyMisses;

  public void begin(int work) {
    left = work;
  }

  public boolean isOver() {
    return left <= 0;
  }

  public void spend(int work) {
    left -= work;
  }

  public void kept() {
    misses++;
    left--;
  }

  void moved(int bytes) {
    hits++;
    left -= MOVE_COST + bytes / BYTES_PER_COST;
  }
}
