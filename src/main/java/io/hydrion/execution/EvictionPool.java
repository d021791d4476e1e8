package io.hydrion.execution;

import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.SampledKey;
import io.hydrion.store.Shard;
import io.hydrion.store.policy.EvictionPolicy;
import it.unimi.dsi.fastutil.ints.IntArrayList;
import it.unimi.dsi.fastutil.longs.LongArrayList;
import java.util.Arrays;
import java.util.SplittableRandom;
import java.util.function.IntPredicate;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** The best candidates for eviction that one worker has sampled. Belongs to that worker. */
public final class EvictionPool {
  private static final int SIZE_MAX = 16;

  /** Keys are sampled for this many evictions at once, so that their CPU cache misses overlap. */
  public static final int EVICTIONS_PER_SAMPLE = 4;

  /** The keys of all partitions are recounted after this many random partition picks. */
  private static final int DRAWS_PER_COUNT = 64;

  /**
   * The location and eviction score of a sampled key. The key may have been changed or deleted
   * since.
   */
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

  /**
   * The eviction candidates. The first {@link #size} are sorted by ascending score; the rest are
   * spare objects for reuse.
   */
  private final Candidate[] candidates = new Candidate[SIZE_MAX];

  private int size;

  /** The non-empty partitions and their cumulative key counts, for weighted random selection. */
  private final IntArrayList partitions = new IntArrayList();

  private final LongArrayList keysUpTo = new LongArrayList();
  private @Nullable EvictionPolicy policy;
  private @Nullable IntPredicate spared;
  private int drawsLeft;
  private int drawn;
  private int evictions;

  /** The shard whose lock kept the latest eviction from finding a key, or null. */
  public @Nullable Shard lockedShard;

  public EvictionPool(Keyspace keyspace, long seed) {
    this.keyspace = keyspace;
    random = new SplittableRandom(seed);
    Arrays.setAll(candidates, i -> new Candidate());
  }

  /** Restricts sampling to the databases that use the given eviction policy. */
  public void select(EvictionPolicy by) {
    if (by != policy) {
      policy = by;
      size = 0;
      recount();
    }
  }

  /** Excludes the keys with these hashes from the eviction candidates, until the next call. */
  public void spare(@Nullable IntPredicate hashes) {
    spared = hashes;
    size = hashes == null ? size : 0;
  }

  public boolean isSparing() {
    return spared != null;
  }

  /** Whether a database uses the currently selected eviction policy. */
  public boolean isSelected(int database) {
    return keyspace.stores().policy(database) == policy;
  }

  /**
   * Picks a random partition, weighted by its number of evictable keys. Returns false if there are
   * none.
   */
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

  /** Forces the partitions' key counts to be refreshed before the next random pick. */
  public void recount() {
    drawsLeft = 0;
  }

  private void count(boolean volatileOnly) {
    partitions.clear();
    keysUpTo.clear();
    long sum = 0;
    for (int database = 0; database < keyspace.databases(); database++) {
      for (int shard = 0; shard < keyspace.shardCount() && isSelected(database); shard++) {
        Partition partition = keyspace.shard(shard).partition(database);
        int keys = partition == null ? 0 : partition.evictableInMemory(volatileOnly);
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

  /** Whether the pool must be refilled by sampling before this eviction. */
  public boolean isSampleDue() {
    return ++evictions % EVICTIONS_PER_SAMPLE == 0 || isLow();
  }

  /** Adds a sampled key to the eviction candidates, if its score is high enough. */
  public void offer(Entry key, long score) {
    if ((size == SIZE_MAX && score <= candidates[0].score)
        || (spared != null && spared.test(key.hash()))) {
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
