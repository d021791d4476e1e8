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
  /*
   * Keys are sampled for a batch of evictions at once, from one partition. Their cache misses then
   * overlap, and most of a batch's victims are in that partition, whose lock and counters move to
   * the evicting core only once. The pool holds several batches, so that a partition with only hot
   * keys loses none.
   */
  private static final int BATCH_MIN = 4;
  private static final int BATCH_MAX = 8;
  private static final int BATCHES = 4;

  /** The most candidates in a pool. */
  public static final int SIZE_MAX = BATCHES * BATCH_MAX;

  /**
   * A batch is at most this fraction of an average partition. A small cache must be sampled often,
   * since it may have fewer cold keys than a batch evicts.
   */
  private static final int KEYS_PER_VICTIM = 32;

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

  // The candidates, by ascending score. A place has the database in its upper half, and the slot.
  private final long[] scores = new long[SIZE_MAX];
  private final long[] elements = new long[SIZE_MAX];
  private final long[] places = new long[SIZE_MAX];

  private final Candidate polled = new Candidate();
  private int size;

  /** The non-empty partitions and their cumulative key counts, for weighted random selection. */
  private final IntArrayList partitions = new IntArrayList();

  private final LongArrayList keysUpTo = new LongArrayList();
  private @Nullable EvictionPolicy policy;
  private @Nullable IntPredicate spared;
  private int drawsLeft;
  private int drawn;
  private int batch = BATCH_MIN;
  private long polls;
  private long pollsAtDraw;

  /** The shard whose lock kept the latest eviction from finding a key, or null. */
  public @Nullable Shard lockedShard;

  public EvictionPool(Keyspace keyspace, long seed) {
    this.keyspace = keyspace;
    random = new SplittableRandom(seed);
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
    pollsAtDraw = polls;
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
    batch =
        Math.clamp(sum / Math.max(1, partitions.size()) / KEYS_PER_VICTIM, BATCH_MIN, BATCH_MAX);
    drawsLeft = (int) Math.min(DRAWS_PER_COUNT, sum / (BATCHES * batch));
  }

  /** For how many evictions one sample has to provide. */
  public int batch() {
    return batch;
  }

  /** Whether so few candidates are left that the best of them may be a poor choice. */
  public boolean isLow() {
    return size < BATCHES * batch / 2;
  }

  /** Whether the pool must be refilled by sampling before the next eviction. */
  public boolean isSampleDue() {
    return polls - pollsAtDraw >= batch || isLow();
  }

  /** Adds a key of the drawn partition to the eviction candidates, if its score is high enough. */
  public void offer(Entry key, long score) {
    boolean isFull = size >= BATCHES * batch;
    if ((isFull && score <= scores[0]) || (spared != null && spared.test(key.hash()))) {
      return;
    }
    long element = key.element();
    long place = (long) drawnDatabase() << Integer.SIZE | key.slot();
    int at = 0;
    while (at < size && scores[at] < score) {
      at++;
    }
    for (int i = at; i < size; i++) {
      if (elements[i] == element && places[i] == place && scores[i] == score) {
        return;
      }
    }
    if (isFull) {
      move(1, 0, --at);
    } else {
      move(at, at + 1, size++ - at);
    }
    scores[at] = score;
    elements[at] = element;
    places[at] = place;
  }

  private void move(int from, int to, int count) {
    System.arraycopy(scores, from, scores, to, count);
    System.arraycopy(elements, from, elements, to, count);
    System.arraycopy(places, from, places, to, count);
  }

  /** Removes the best candidate, which is valid until the next poll; null when there is none. */
  public @Nullable Candidate poll() {
    if (size == 0) {
      return null;
    }
    size--;
    polls++;
    polled.score = scores[size];
    polled.element = elements[size];
    polled.database = (int) (places[size] >>> Integer.SIZE);
    polled.slot = (int) places[size];
    return polled;
  }

  /** Like {@link #poll}, if no sample is due and the best candidate is in this partition. */
  public @Nullable Candidate pollIn(Shard shard, int database) {
    if (isSampleDue()) {
      return null;
    }
    long place = places[size - 1];
    return place >>> Integer.SIZE == database && keyspace.shardOfSlot((int) place) == shard
        ? poll()
        : null;
  }

  /** How many candidates have been polled so far. */
  public long polls() {
    return polls;
  }
}
