package io.hydrion.store;

import io.hydrion.memory.Fragmentation.Effort;
import io.hydrion.store.arena.DefragStep;
import org.jspecify.annotations.Nullable;

/**
 * Compacts stored data, so that freed memory can be reused for any purpose or returned to the
 * operating system. It works in steps that hold one shard's lock briefly. Thread-safe; callers must
 * not be in the middle of a command.
 */
public final class Defragmenter {
  // A defragmentation round goes through the partitions, and moves blocks out of the sparse chunks
  // of each.

  /**
   * The amount of work to request per defragmentation step, chosen so that a step takes about 0.2
   * ms.
   */
  public static final int STEP_WORK = 4096;

  /** The outcome of a defragmentation step. */
  public enum Progress {
    /** More defragmentation work remains. */
    WORKING,
    /** The shard's lock could not be acquired in time. Retry the step later. */
    BLOCKED,
    /** A full defragmentation round moved nothing. */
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

  private volatile boolean skipsChangingValues;
  private Effort effort = Effort.NORMAL;
  private Effort nextEffort = Effort.NORMAL;
  private long hitsBeforeRound;

  // The position within the current defragmentation round.
  private int shardIndex;
  private int database;
  private @Nullable PartitionDefrag pass;

  Defragmenter(Keyspace keyspace) {
    this.keyspace = keyspace;
  }

  /** The defragmentation hits and misses since the server started. */
  public Counts counts() {
    return counts;
  }

  /**
   * Sets whether normal defragmentation rounds skip large values that are growing or shrinking
   * fast. Such values soon fill their own holes, or free the blocks that would be moved.
   */
  public void setSkipsChangingValues(boolean value) {
    skipsChangingValues = value;
  }

  /** Sets the effort level of the next defragmentation round. */
  public synchronized void request(Effort wanted) {
    nextEffort = wanted;
  }

  /**
   * Performs about the given amount of defragmentation work in one shard; see {@link #STEP_WORK}.
   */
  public synchronized Progress step(int work) {
    Shard shard = keyspace.shard(shardIndex);
    if (!shard.tryLockBriefly()) {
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
      pass =
          PartitionDefrag.begin(
              shard, partition, effort, skipsChangingValues && effort == Effort.NORMAL);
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
