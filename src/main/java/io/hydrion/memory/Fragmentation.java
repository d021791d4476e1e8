package io.hydrion.memory;

/**
 * Decides when an arena is worth a pass of defragmentation. After several passes that have gained
 * nothing, the next one waits for more waste. Guarded by the arena's lock.
 */
public final class Fragmentation {
  /** How aggressively to defragment. */
  public enum Effort {
    /** Defragments only where enough memory can be gained. */
    NORMAL,
    /** Also retries arenas where the last pass gained nothing, since the obstacle may be gone. */
    RETRY,
    /** Defragments even for small gains, because a request is waiting for the memory. */
    URGENT,
    /** Defragments all chunks, even if that frees no memory. Used by tests. */
    EVERYTHING;

    /**
     * Whether a chunk is empty enough for defragmentation to move its contents elsewhere. Normally
     * it must be at most 90 % full.
     */
    public boolean isSparse(long usedBytes, long capacity) {
      return this == EVERYTHING || usedBytes * 100 <= capacity * (this == URGENT ? 96 : 90);
    }

    /**
     * Returns how many bytes one defragmentation pass may move. The amount is limited because moved
     * data is temporarily in memory twice.
     */
    public long quota(long reservedBytes) {
      return this == EVERYTHING ? Long.MAX_VALUE : reservedBytes / (this == URGENT ? 2 : 16);
    }
  }

  /**
   * The number of defragmentation passes without gain before backing off. One pass may add waste by
   * opening a new chunk, which later passes fill.
   */
  private static final int FUTILE_PASSES_MAX = 4;

  private int futilePasses;

  /** The wasted bytes before the current series of passes that gained nothing. */
  private long wasteBefore;

  private long futileWaste;

  /**
   * Whether the waste (free bytes that the allocator cannot release) is large enough to justify a
   * defragmentation pass.
   */
  public boolean isWorthAPass(Effort effort, long waste, long tolerated) {
    futileWaste = effort == Effort.NORMAL ? Math.min(futileWaste, waste) : 0;
    return effort == Effort.EVERYTHING
        || waste > Math.max(effort == Effort.URGENT ? 0 : tolerated, futileWaste + tolerated / 4);
  }

  public void beginPass(long waste) {
    if (futilePasses == 0) {
      wasteBefore = waste;
    }
  }

  /**
   * Records the result of a defragmentation pass. Waste added during the pass comes from new
   * deletions, and may justify another pass.
   */
  public void endPass(long waste) {
    futilePasses = waste < wasteBefore - wasteBefore / 64 ? 0 : futilePasses + 1;
    futileWaste = futilePasses < FUTILE_PASSES_MAX ? 0 : wasteBefore;
    futilePasses %= FUTILE_PASSES_MAX;
  }
}
