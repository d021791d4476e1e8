package io.hydrion.memory;

/**
 * Decides when an arena is worth a pass of defragmentation. After several passes that have gained
 * nothing, the next one waits for more waste. Guarded by the arena's lock.
 */
public final class Fragmentation {
  /** How hard to try. */
  public enum Effort {
    /** Only where enough can be gained. */
    NORMAL,
    /** Also where the last pass was futile: what was in its way may be gone. */
    RETRY,
    /** Also for small gains: a request is waiting for the memory. */
    URGENT,
    /** Moves everything, whether that helps or not; for tests. */
    EVERYTHING;

    /** Whether to evacuate a chunk: normally at most nine bytes are copied to gain one. */
    public boolean isSparse(long usedBytes, long capacity) {
      return this == EVERYTHING || usedBytes * 100 <= capacity * (this == URGENT ? 96 : 90);
    }

    /** How many of an allocator's bytes one pass may move; they are in memory twice meanwhile. */
    public long quota(long reservedBytes) {
      return this == EVERYTHING ? Long.MAX_VALUE : reservedBytes / (this == URGENT ? 2 : 16);
    }
  }

  /** One pass may add waste by opening a new chunk, which the next ones fill. */
  private static final int FUTILE_PASSES_MAX = 4;

  private int futilePasses;

  /** The waste before the first of the futile passes. */
  private long wasteBefore;

  private long futileWaste;

  /** Whether free bytes that the allocator cannot give back have grown beyond the tolerated. */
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

  /** Waste that has grown during the pass comes from new deletions, and is worth another. */
  public void endPass(long waste) {
    futilePasses = waste < wasteBefore - wasteBefore / 64 ? 0 : futilePasses + 1;
    futileWaste = futilePasses < FUTILE_PASSES_MAX ? 0 : wasteBefore;
    futilePasses %= FUTILE_PASSES_MAX;
  }
}
