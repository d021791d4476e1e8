package io.hydrion.store;

import io.hydrion.config.value.StoreDefinition;
import io.hydrion.config.value.StoreOptions;
import io.hydrion.store.policy.EvictionPolicies;
import io.hydrion.store.policy.EvictionPolicy;
import io.hydrion.store.policy.MissRatioCurve;
import io.hydrion.store.tier.Compressor;
import io.hydrion.store.tier.DiskTier;
import io.hydrion.store.tier.TierException;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A database with a name, settings and statistics of its own. Thread-safe. */
public final class NamedStore implements EvictionPolicy.Store {
  /** The statistics counters of a named store. */
  public enum Count {
    HITS,
    MISSES,
    EVICTED_KEYS,
    /** Writes that were refused because the store was full. */
    REJECTED_WRITES
  }

  /**
   * The state of memory reclamation after the store's latest writes: not started, in progress or
   * finished.
   */
  private enum Writes {
    NEW,
    SETTLING,
    SETTLED
  }

  private static final Logger LOG = LoggerFactory.getLogger(NamedStore.class);

  private static final int FUTILE_DRAWS_MAX = 32;

  /**
   * The minimum number of bytes by which a store that cannot move values to disk may exceed its
   * memory limit before writes are refused. The allowed excess is the larger of this and the limit.
   */
  private static final long STUCK_BYTES_MIN = 4 << 20;

  private final Keyspace keyspace;
  private final LongAdder[] counts = new LongAdder[Count.values().length];

  /** Whether the last attempt to move values from memory to disk freed nothing. */
  private volatile boolean isStuck;

  /**
   * Whether the store has had to move values to disk, or its options have changed, since startup.
   * Until then its free memory is deducted from its disk usage when checking MAXDISK, because a
   * restart may leave all values on disk.
   */
  private volatile boolean hasFilledMemory;

  private final AtomicReference<Writes> writes = new AtomicReference<>(Writes.SETTLED);

  private volatile int database;
  private volatile StoreDefinition definition = StoreDefinition.DEFAULT;
  private volatile @Nullable EvictionPolicy policy;
  private volatile @Nullable MissRatioCurve curve;

  NamedStore(Keyspace keyspace, int database) {
    this.keyspace = keyspace;
    this.database = database;
    Arrays.setAll(counts, i -> new LongAdder());
  }

  /**
   * Applies a new definition to this store.
   *
   * @throws IllegalArgumentException if the eviction policy is unknown; the store is then unchanged
   */
  void define(StoreDefinition next) {
    Compressor.require(next.options().compression());
    String wanted = policyName(next.options());
    EvictionPolicy own = policy;
    if (!wanted.equals(policyName(options()))) {
      own = wanted.equals(StoreOptions.AUTOMATIC) ? null : EvictionPolicies.create(wanted);
    }
    long limit = next.options().maxmemory();
    if (limit != options().maxmemory()) {
      curve = limit == 0 ? null : newCurve(limit);
    }
    definition = next;
    if (own != null) {
      own.attach(this);
    }
    policy = own;
  }

  private MissRatioCurve newCurve(long limit) {
    return new MissRatioCurve(
        limit,
        () -> counted(Count.HITS) + counted(Count.MISSES),
        () -> counted(Count.MISSES) + sumCold(ColdKeys::loads));
  }

  @Override
  public long keys() {
    return sum(each -> demotable(each, options().engine()));
  }

  @Override
  public long bytes() {
    return Math.min(sum(Partition::memory), isLimited() ? options().maxmemory() : Long.MAX_VALUE);
  }

  /** The store's miss ratio curve, or null if it has no memory limit. */
  public @Nullable MissRatioCurve curve() {
    return curve;
  }

  /**
   * Returns the estimated hit ratios; see {@link MissRatioCurve#hitRatios}. If database 0 has no
   * limit of its own, it reports the server-wide estimate.
   */
  public Map<String, Double> hitRatios() {
    MissRatioCurve shown = database == 0 ? keyspace.stores().curve(0) : curve;
    return shown == null ? Map.of() : shown.hitRatios();
  }

  /**
   * The name of the eviction policy for these options. {@link StoreOptions#AUTOMATIC} means the
   * server's policy.
   */
  public static String policyName(StoreOptions options) {
    return options.policy().equals(StoreOptions.AUTOMATIC) && options.maxmemory() > 0
        ? EvictionPolicies.DEFAULT
        : options.policy();
  }

  /**
   * The database that holds this store's keys. It equals the store's number, except while the store
   * is being loaded to replace another.
   */
  public int database() {
    return database;
  }

  void moveTo(int value) {
    database = value;
  }

  public StoreDefinition definition() {
    return definition;
  }

  public StoreOptions options() {
    return definition.options();
  }

  /**
   * The store's own eviction policy, or null if it shares the server's policy and memory with the
   * plain databases.
   */
  public @Nullable EvictionPolicy ownPolicy() {
    return policy;
  }

  /** The default TTL for keys that are written without one, in ms, or 0 if they do not expire. */
  public long ttlMillis() {
    EvictionPolicy own = policy;
    long seconds = options().ttlSeconds();
    return 1000 * (seconds > 0 || own == null ? seconds : own.lifetimeSeconds());
  }

  /** The bytes that count towards this store's MAXMEMORY: its keys, definitions and indexes. */
  public long memory() {
    return sum(
            each -> {
              ColdKeys cold = each.cold();
              return each.memory() + (cold != null ? cold.cleanBytes() : 0);
            })
        + keyspace.catalog().bytes(database)
        + keyspace.stores().secondaryIndexBytes(database)
        + overhead();
  }

  long overhead() {
    EvictionPolicy own = policy;
    return own == null ? 0 : own.memory();
  }

  /** Sums a statistic over this store's partitions, without locking them. */
  public long sum(ToLongFunction<Partition> of) {
    return keyspace.sum(database, of);
  }

  public boolean isLimited() {
    return options().maxmemory() > 0;
  }

  public boolean isWithinLimit() {
    long limit = options().maxmemory();
    return limit == 0 || memory() <= limit;
  }

  /**
   * Whether keys must be evicted. With a disk tier only MAXDISK decides that, since a key that is
   * on disk frees hardly any memory.
   */
  public boolean isFull() {
    return isTiered() ? isOverDisk() : !isWithinLimit();
  }

  /**
   * Returns the error for writes if the store is out of memory and cannot reclaim any, or else
   * null.
   */
  public @Nullable String refusal() {
    if (isTiered() && !isWithinLimit()) {
      TierException failure = tierFailure();
      if (failure != null) {
        return failure.getMessage();
      }
      long limit = options().maxmemory();
      if (isStuck && memory() - limit > Math.max(limit, STUCK_BYTES_MIN)) {
        return "OOM command not allowed when used memory > 'maxmemory'.";
      }
    }
    EvictionPolicy.Scope scope = keyspace.stores().policy(database).scope();
    if (!isFull()
        || keyspace.hasEvictable(database)
        || (scope == EvictionPolicy.Scope.ALL && sum(keys -> keys.blessed(false)) == 0)) {
      return null;
    }
    return "OOM command not allowed when used "
        + (isOverDisk() ? "disk > 'maxdisk'." : "memory > 'maxmemory'.");
  }

  /**
   * Whether a value of this size fits within the store's limit. A larger value would only cause all
   * keys to be evicted.
   */
  public boolean canHold(long bytes) {
    StoreOptions options = options();
    if (isTiered()) {
      return options.maxdisk() == 0 || bytes <= options.maxdisk();
    }
    return !isLimited() || bytes <= options.maxmemory();
  }

  /** The error message for a value that is larger than the store's limit. */
  public String tooLarge() {
    return "OOM the value is larger than the %s of the store '%s'"
        .formatted(isTiered() ? "MAXDISK" : "MAXMEMORY", definition.name());
  }

  /**
   * Whether the store uses more than twice its memory or disk limit. Even writes inside a
   * transaction or script are then refused.
   */
  public boolean isOverrun() {
    return isLimited()
        && ((memory() / 2 > options().maxmemory() && !hasValuesToDemote())
            || (isTiered() && !canHold(neededDisk() / 2)));
  }

  /** Whether the store may be {@linkplain #isOverrun overrun} with this many more bytes. */
  public boolean isOverrunBy(long bytes) {
    return isLimited() && !canHold(((isTiered() ? neededDisk() : memory()) + bytes) / 2);
  }

  /** Whether the store uses more than twice its memory limit and cannot reclaim any memory. */
  public boolean isStalled() {
    return isLimited() && memory() / 2 > options().maxmemory() && refusal() != null;
  }

  // ---- the disk tier

  public boolean isTiered() {
    return options().engine() != StoreOptions.Engine.MEMORY;
  }

  /**
   * Why the disk tier last failed to open or write, or null if it works. See {@link
   * Stores#tierFailure}.
   */
  public @Nullable TierException tierFailure() {
    return keyspace.stores().tierFailure();
  }

  /** The disk tier, or null if no store has needed it yet. */
  public @Nullable DiskTier tier() {
    Stores.Tier tier = keyspace.stores().tier();
    return tier != null ? tier.disk() : null;
  }

  /** Sums a statistic over the on-disk parts of this store's partitions, without locking them. */
  public long sumCold(ToLongFunction<ColdKeys> of) {
    return sum(
        each -> {
          ColdKeys cold = each.cold();
          return cold != null ? of.applyAsLong(cold) : 0;
        });
  }

  /**
   * Whether the store is so far over its memory limit that clients must wait for values to be moved
   * to disk.
   */
  public boolean hasOutrunDisk() {
    long limit = options().maxmemory();
    return memory() - limit > limit / 64;
  }

  /** Whether the values that do not fit in memory exceed the store's MAXDISK. */
  public boolean isOverDisk() {
    long limit = options().maxdisk();
    return limit > 0 && neededDisk() > limit;
  }

  private long neededDisk() {
    long freeMemory = hasFilledMemory ? 0 : Math.max(0, memoryTarget() - memory());
    return sumCold(cold -> cold.diskBytes() - cold.copyBytes()) - freeMemory;
  }

  /**
   * The memory usage at which background work stops moving values to disk. It is below the limit,
   * to leave headroom for the event loops.
   */
  public long memoryTarget() {
    long limit = options().maxmemory();
    return limit - limit / 64;
  }

  /**
   * Records a write or an option change, which enables background eviction for this store. Reads
   * that load values from disk also use memory, but must not cause evictions.
   */
  public void noteWrite() {
    if (writes.get() != Writes.NEW) {
      writes.set(Writes.NEW);
    }
  }

  void noteNewOptions() {
    hasFilledMemory = true;
    noteWrite();
  }

  /**
   * Whether keys may be evicted in the background. A store with a disk tier allows this only after
   * writes, so that merely moving values between memory and disk never evicts keys.
   */
  public boolean mayEvictInBackground() {
    return !isTiered() || writes.get() != Writes.SETTLED;
  }

  /**
   * Runs a task that reclaims memory. If a store with a disk tier is no longer full afterwards, its
   * background eviction is disabled until the next write.
   */
  public void settleWrites(Runnable reclaim) {
    writes.compareAndSet(Writes.NEW, Writes.SETTLING);
    reclaim.run();
    if (!isFull()) {
      writes.compareAndSet(Writes.SETTLING, Writes.SETTLED);
    }
  }

  /**
   * Deletes the disk copies of in-memory values while the store is over MAXDISK. The caller must
   * hold no lock.
   */
  public void dropCopies() {
    long limit = options().maxdisk();
    while (limit > 0 && sumCold(ColdKeys::diskBytes) > limit && tierFailure() == null) {
      Partition partition =
          drawPartition(
              each -> {
                ColdKeys cold = each.cold();
                return cold != null ? cold.copyBytes() : 0;
              });
      ColdKeys cold = partition == null ? null : partition.cold();
      if (partition == null || cold == null) {
        return;
      }
      partition.shard().lock();
      try {
        if (!partition.isDropped()) {
          cold.dropCopies();
        }
      } finally {
        partition.shard().unlock();
      }
    }
  }

  /** Whether some of this store's keys are only on disk. */
  public boolean hasAbsentKeys() {
    return sumCold(cold -> cold.absent().count()) > 0;
  }

  /** Whether the store's policy may evict some of the keys that are only on disk. */
  public boolean hasEvictableAbsentKeys() {
    boolean volatileOnly = keyspace.stores().policy(database).scope() != EvictionPolicy.Scope.ALL;
    return sumCold(
            cold ->
                (volatileOnly ? cold.absent().expiring() : cold.absent().count())
                    - cold.absent().blessed.total(volatileOnly))
        > 0;
  }

  /** Whether the store can free memory by moving values to disk instead of evicting keys. */
  private boolean hasValuesToDemote() {
    return isTiered() && sum(each -> each.inMemory(false)) > 0;
  }

  /** The number of a partition's records that could free memory by moving to disk. */
  private static long demotable(Partition of, StoreOptions.Engine engine) {
    ColdKeys cold = of.cold();
    return cold != null ? cold.demoter().demotable(engine) : of.size();
  }

  /**
   * The way in which the next record leaves memory. Once a hybrid store has no more values to move,
   * its keys follow them to disk, since they would otherwise have to be evicted.
   */
  private StoreOptions.Engine nextEngine() {
    return keys() > 0 ? options().engine() : StoreOptions.Engine.DISK;
  }

  /**
   * Picks one of the store's partitions at random, in proportion to its weight. Returns null if all
   * weights are 0.
   */
  public @Nullable Partition drawPartition(ToLongFunction<Partition> weight) {
    Partition drawn = null;
    long rank = ThreadLocalRandom.current().nextLong(Math.max(1, sum(weight)));
    for (int i = 0; i < keyspace.shardCount() && rank >= 0; i++) {
      Partition partition = keyspace.shard(i).partition(database);
      long share = partition == null ? 0 : weight.applyAsLong(partition);
      drawn = share > 0 ? partition : drawn;
      rank -= share;
    }
    return drawn;
  }

  /**
   * Moves values to disk until the store's memory reaches the target or the disk falls behind.
   * Called between commands. It never waits for a lock, so the caller may hold locks.
   *
   * @param takesLarge whether to also move large collections, which takes milliseconds each
   * @return the bytes freed; a disk failure is reported by {@link #refusal}
   */
  public long demote(long targetBytes, long nowMillis, boolean takesLarge) {
    long freed = 0;
    long owed = memory() - targetBytes;
    if (owed <= 0 || !isTiered()) {
      return 0;
    }
    hasFilledMemory = true;
    try {
      Stores.Tier tier = keyspace.stores().openTier();
      for (int futile = 0; freed < owed && futile < FUTILE_DRAWS_MAX; ) {
        ColdKeys.Demotion how = demotion(nextEngine(), nowMillis, takesLarge);
        Partition partition = drawPartition(each -> demotable(each, how.engine()));
        long step = partition == null ? 0 : demoteSome(partition, tier, how);
        futile = step > 0 ? 0 : futile + 1;
        freed += step;
        owed = tier.disk().isBehind() && freed > 0 ? freed : owed;
      }
    } catch (TierException e) {
      LOG.debug("Values stay in memory", e);
    }
    isStuck = freed == 0 && (takesLarge || isStuck);
    return freed;
  }

  private static long demoteSome(Partition partition, Stores.Tier tier, ColdKeys.Demotion how) {
    Shard shard = partition.shard();
    if (!shard.tryLock()) {
      Thread.yield();
      return 0;
    }
    try {
      if (partition.isDropped()) {
        return 0;
      }
      ColdKeys cold = partition.cold(tier);
      long before = partition.memory() + cold.cleanBytes();
      return cold.demoter().demoteSome(how)
          ? Math.max(1, before - partition.memory() - cold.cleanBytes())
          : 0;
    } finally {
      shard.unlock();
    }
  }

  private ColdKeys.Demotion demotion(
      StoreOptions.Engine engine, long nowMillis, boolean takesLarge) {
    EvictionPolicy by = keyspace.stores().policy(database);
    return new ColdKeys.Demotion(engine, options().compression(), by, nowMillis, takesLarge);
  }

  /**
   * Moves all of the store's values to disk, and returns true if none is left in memory. The caller
   * holds all shard locks.
   */
  public boolean demoteAll() {
    boolean isDone = true;
    for (int i = 0; i < keyspace.shardCount(); i++) {
      Partition partition = keyspace.shard(i).partition(database);
      if (partition != null) {
        isDone &=
            keyspace
                .stores()
                .demoteAll(partition, demotion(options().engine(), Long.MAX_VALUE, true));
      }
    }
    return isDone;
  }

  // ---- statistics

  public void count(Count what) {
    counts[what.ordinal()].increment();
  }

  public long counted(Count what) {
    return counts[what.ordinal()].sum();
  }

  /** Resets the store's counters, for CONFIG RESETSTAT. */
  public void resetCounts() {
    for (LongAdder count : counts) {
      count.reset();
    }
  }
}
