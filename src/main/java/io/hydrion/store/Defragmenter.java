package io.hydrion.store;

import io.hydrion.memory.Fragmentation.Effort;
import io.hydrion.store.arena.DefragStep;
import org.jspecify.annotations.Nullable;

/**
 * Moves data together, so that freed memory serves any purpose or goes back to the system. It works
 * in steps that hold one shard's lock briefly. Thread-safe; callers must not be in the middle of a
 * command.
 */
public final class Defragmenter {
  // A round goes through the partitions, and moves blocks out of the sparse chunks of each.

  /** The work of a step of about 0.2 ms. */
  public static final int STEP_WORK = 4096;

  private static final long LOCK_TIMEOUT_NANOS = 200_000;

  /** What a step has found. */
  public enum Progress {
    /** There is more to do. */
    WORKING,
    /** A shard is held for long; the step is to be repeated later. */
    BLOCKED,
    /** A whole round has moved nothing. */
    IDLE
  }

  /** How many blocks, and keys, were moved (hits) and left in place (misses). */
  public record Counts(long hits, long misses, long keyHits, long keyMisses) {
    public Counts since(Counts earlier) {
      return new Counts(
          hits - earlier.hits,
          misses - earlier.misses,
          keyHits - earlier.keyHits,
          keyMisses - earlier.keyMisses);
    }
  }

  private final Keyspace keyspace;
  private final DefragStep step = new DefragStep();
  private volatile Counts counts = new Counts(0, 0, 0, 0);

  private volatile boolean isPatient;
  private Effort effort = Effort.NORMAL;
  private Effort nextEffort = Effort.NORMAL;
  private long hitsBeforeRound;

  // The position in the round.
  private int shardIndex;
  private int database;
  private @Nullable PartitionDefrag pass;

  Defragmenter(Keyspace keyspace) {
    this.keyspace = keyspace;
  }

  /** The counts since the start. */
  public Counts counts() {
    return counts;
  }

  /**
   * Sets whether normal rounds leave out large values that are growing or shrinking fast. Those
   * soon fill their holes, or free what would be moved.
   */
  public void setPatient(boolean value) {
    isPatient = value;
  }

  /** Makes the next round try harder. */
  public synchronized void request(Effort wanted) {
    nextEffort = wanted;
  }

  /** Does about this much work in one shard; see {@link #STEP_WORK}. */
  public synchronized Progress step(int work) {
    Shard shard = keyspace.shard(shardIndex);
    if (!shard.tryLock(LOCK_TIMEOUT_NANOS)) {
      return Progress.BLOCKED;
    }
    try {
      for (step.begin(work); database < keyspace.databases(); database++) {
        if (!moveBlocks(shard)) {
          return Progress.WORKING;
        }
      }
    } finally {
      shard.unlock();
      counts = new Counts(step.hits, step.misses, step.keyHits, step.keyMisses);
    }
    database = 0;
    shardIndex = (shardIndex + 1) % keyspace.shardCount();
    return shardIndex == 0 ? endRound() : Progress.WORKING;
  }

  private boolean moveBlocks(Shard shard) {
    Partition partition = shard.partition(database);
    if (pass == null && partition != null) {
      pass = PartitionDefrag.begin(shard, partition, effort, isPatient && effort == Effort.NORMAL);
    }
    if (pass != null && !pass.advance(step)) {
      return false;
    }
    pass = null;
    return true;
  }

  private Progress endRound() {
    boolean isIdle = step.hits == hitsBeforeRound && nextEffort == Effort.NORMAL;
    hitsBeforeRound = step.hits;
    effort = nextEffort;
    nextEffort = Effort.NORMAL;
    return isIdle ? Progress.IDLE : Progress.WORKING;
  }
}
