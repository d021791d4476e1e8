package io.hydrion.execution;

import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.SampledKey;
import io.hydrion.store.Shard;
import io.hydrion.store.policy.EvictionPolicy;
import it.unimi.dsi.fastutil.ints.IntArrayList;
import it.unimi.dsi.fastutil.ints.IntSet;
import it.unimi.dsi.fastutil.ints.IntSets;
import it.unimi.dsi.fastutil.longs.LongArrayList;
import java.util.Arrays;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** The best candidates for eviction that one worker has sampled. Belongs to that worker. */
public final class EvictionPool {
  private static final int SIZE_MAX = 16;

  private static final long LOCK_TIMEOUT_NANOS = 50_000_000;

  /** Keys are sampled for several evictions at once, so that the waits for memory overlap. */
  public static final int EVICTIONS_PER_SAMPLE = 4;

  /** The keys of all partitions are counted again after this many draws. */
  private static final int DRAWS_PER_COUNT = 64;

  /** Where a key was, and its score then. It may have been changed or deleted since. */
  public static final class Candidate {
    public int database;
    public int slot;
    public long element;
    public long score;
  }

  public final Entry entry = new Entry();
  public final SampledKey sampled = new SampledKey(entry);
  public final RandomGenerator random;
  private final Keyspace keyspace;

  /** The first {@link #size} by ascending score; the others are for reuse. */
  private final Candidate[] candidates = new Candidate[SIZE_MAX];

  private int size;

  /** The partitions that have keys, and for each the number of keys in it and those before. */
  private final IntArrayList partitions = new IntArrayList();

  private final LongArrayList keysUpTo = new LongArrayList();
  private @Nullable EvictionPolicy policy;
  private IntSet spared = IntSets.EMPTY_SET;
  private int drawsLeft;
  private int drawn;
  private int evictions;

  /** The shards for which this worker's last wait has timed out, one bit each. */
  private long stuck;

  public EvictionPool(Keyspace keyspace, long seed) {
    this.keyspace = keyspace;
    random = new SplittableRandom(seed);
    Arrays.setAll(candidates, i -> new Candidate());
  }

  /** Chooses the keys to draw from: those of the databases that share a policy. */
  public void select(EvictionPolicy by) {
    if (by != policy) {
      policy = by;
      size = 0;
      recount();
    }
  }

  /** Keeps the keys with these hashes out of the pool, until the next call. */
  public void spare(IntSet hashes) {
    spared = hashes;
    size = hashes.isEmpty() ? size : 0;
  }

  public boolean isSparing() {
    return !spared.isEmpty();
  }

  /** Whether a database is among the selected ones. */
  public boolean isSelected(int database) {
    return keyspace.stores().policy(database) == policy;
  }

  /** Draws a partition, in proportion to its number of keys; false when there are no keys. */
  public boolean drawPartition(boolean volatileOnly) {
    if (--drawsLeft < 0) {
      count(volatileOnly);
    }
    if (partitions.isEmpty()) {
      return false;
    }
    long rank = 1 + random.nextLong(keysUpTo.topLong());
    int at = Arrays.binarySearch(keysUpTo.elements(), 0, keysUpTo.size(), rank);
    drawn = partitions.getInt(at < 0 ? -at - 1 : at);
    return true;
  }

  public int drawnShard() {
    return drawn % keyspace.shardCount();
  }

  public int drawnDatabase() {
    return drawn / keyspace.shardCount();
  }

  /** Makes the next draw count the keys first. */
  public void recount() {
    drawsLeft = 0;
  }

  /**
   * Locks a shard, unless something like a script holds it for long. Passing over one that is only
   * busy would evict better keys elsewhere.
   */
  public boolean tryLock(Shard shard) {
    long bit = 1L << shard.index();
    boolean isLocked = shard.tryLock() || ((stuck & bit) == 0 && shard.tryLock(LOCK_TIMEOUT_NANOS));
    stuck = isLocked ? stuck & ~bit : stuck | bit;
    return isLocked;
  }

  private void count(boolean volatileOnly) {
    partitions.clear();
    keysUpTo.clear();
    long sum = 0;
    for (int database = 0; database < keyspace.databases(); database++) {
      for (int shard = 0; shard < keyspace.shardCount() && isSelected(database); shard++) {
        Partition partition = keyspace.shard(shard).partition(database);
        int keys = partition == null ? 0 : partition.inMemory(volatileOnly);
        if (keys > 0) {
          sum += keys;
          partitions.add(database * keyspace.shardCount() + shard);
          keysUpTo.add(sum);
        }
      }
    }
    drawsLeft = (int) Math.min(DRAWS_PER_COUNT, sum / SIZE_MAX);
  }

  /** Whether so few candidates are left that the best of them may be a poor choice. */
  public boolean isLow() {
    return size < SIZE_MAX / 2;
  }

  /** Whether this eviction has to sample, for itself and the next ones. */
  public boolean isSampleDue() {
    return ++evictions % EVICTIONS_PER_SAMPLE == 0 || isLow();
  }

  /** Adds a key of the drawn partition, if it scores high enough. */
  public void offer(Entry key, long score) {
    if ((size == SIZE_MAX && score <= candidates[0].score) || spared.contains(key.hash())) {
      return;
    }
    int at = 0;
    while (at < size && candidates[at].score < score) {
      at++;
    }
    for (int i = at; i < size && candidates[i].score == score; i++) {
      if (candidates[i].element == key.element() && candidates[i].database == drawnDatabase()) {
        return;
      }
    }
    // Fields are copied, since moving references would cost write barriers.
    if (size == SIZE_MAX) {
      at--;
      for (int i = 0; i < at; i++) {
        copy(candidates[i + 1], candidates[i]);
      }
    } else {
      for (int i = size++; i > at; i--) {
        copy(candidates[i - 1], candidates[i]);
      }
    }
    candidates[at].database = drawnDatabase();
    candidates[at].slot = key.slot();
    candidates[at].element = key.element();
    candidates[at].score = score;
  }

  private static void copy(Candidate from, Candidate to) {
    to.database = from.database;
    to.slot = from.slot;
    to.element = from.element;
    to.score = from.score;
  }

  /** Removes the best candidate, which is valid until the next offer; null when there is none. */
  public @Nullable Candidate poll() {
    return size == 0 ? null : candidates[--size];
  }
}
