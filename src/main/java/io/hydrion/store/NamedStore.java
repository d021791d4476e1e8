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
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;
import org.jspecify.annotations.Nullable;

/** A database with a name, settings and statistics of its own. Thread-safe. */
public final class NamedStore implements EvictionPolicy.Store {
  /** What is counted for each store. */
  public enum Count {
    HITS,
    MISSES,
    EVICTED_KEYS,
    /** Writes that were refused because the store was full. */
    REJECTED_WRITES
  }

  /** How far memory has been reclaimed for the latest writes. */
  private enum Writes {
    NEW,
    SETTLING,
    SETTLED
  }

  private static final Logger LOG = LogManager.getLogger(NamedStore.class);

  private static final int FUTILE_DRAWS_MAX = 32;

  /** What cannot leave may exceed the limit by as much again, or by this. */
  private static final long STUCK_BYTES_MIN = 4 << 20;

  private final Keyspace keyspace;
  private final LongAdder[] counts = new LongAdder[Count.values().length];

  /** Whether no value could leave its memory at the last attempt. */
  private volatile boolean isStuck;

  /** False after a restart in place, until the values that the stop has moved to disk are back. */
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
   * @throws IllegalArgumentException if there is no such policy; nothing has changed then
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
    return sum(this::demotable);
  }

  @Override
  public long bytes() {
    return Math.min(sum(Partition::memory), isLimited() ? options().maxmemory() : Long.MAX_VALUE);
  }

  /** Null if it has no limit. */
  public @Nullable MissRatioCurve curve() {
    return curve;
  }

  /** See {@link MissRatioCurve#hitRatios}. Database 0 without a limit stands for the server. */
  public Map<String, Double> hitRatios() {
    MissRatioCurve shown = database == 0 ? keyspace.stores().curve(0) : curve;
    return shown == null ? Map.of() : shown.hitRatios();
  }

  /** The policy that goes with some options; {@link StoreOptions#AUTOMATIC}: the server's. */
  public static String policyName(StoreOptions options) {
    return options.policy().equals(StoreOptions.AUTOMATIC) && options.maxmemory() > 0
        ? EvictionPolicies.DEFAULT
        : options.policy();
  }

  /** Where its keys are: at its number, except while it is loaded to replace another. */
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

  /** Null: it shares the server's policy, and its memory, with the plain databases. */
  public @Nullable EvictionPolicy ownPolicy() {
    return policy;
  }

  /** The lifetime of keys that are written without one, in ms; 0: they do not expire. */
  public long ttlMillis() {
    EvictionPolicy own = policy;
    long seconds = options().ttlSeconds();
    return 1000 * (seconds > 0 || own == null ? seconds : own.lifetimeSeconds());
  }

  /** The bytes that count towards its MAXMEMORY. */
  public long memory() {
    return sum(
            each -> {
              ColdKeys cold = each.cold();
              return each.memory() + (cold != null ? cold.cleanBytes() : 0);
            })
        + overhead();
  }

  long overhead() {
    EvictionPolicy own = policy;
    return own == null ? 0 : own.memory();
  }

  /** Adds up a figure of its partitions, without their locks. */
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

  /** Whether keys have to be evicted: values cannot leave its memory, or its disk is full. */
  public boolean isFull() {
    return isTiered()
        ? isOverDisk() || (!isWithinLimit() && !hasValuesToDemote())
        : !isWithinLimit();
  }

  /** The error for writes if it has no memory and cannot make any; else null. */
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
    if (scope == EvictionPolicy.Scope.ALL
        || !isFull()
        || (scope == EvictionPolicy.Scope.VOLATILE && sum(Partition::expiring) > 0)) {
      return null;
    }
    return "OOM command not allowed when used "
        + (isOverDisk() ? "disk > 'maxdisk'." : "memory > 'maxmemory'.");
  }

  /** Whether a value of this size can stay. A larger one would only empty the store. */
  public boolean canHold(long bytes) {
    StoreOptions options = options();
    if (isTiered()) {
      return options.maxdisk() == 0 || bytes <= options.maxdisk();
    }
    return !isLimited() || bytes <= options.maxmemory();
  }

  /** The error for a value that it cannot hold. */
  public String tooLarge() {
    return "OOM the value is larger than the %s of the store '%s'"
        .formatted(isTiered() ? "MAXDISK" : "MAXMEMORY", definition.name());
  }

  /** Whether it has twice a limit, which ends even the writes of a transaction or script. */
  public boolean isOverrun() {
    return isLimited()
        && ((memory() / 2 > options().maxmemory() && !hasValuesToDemote())
            || (isTiered() && !canHold(neededDisk() / 2)));
  }

  /** Whether it has twice its memory, and cannot reclaim any. */
  public boolean isStalled() {
    return isLimited() && memory() / 2 > options().maxmemory() && refusal() != null;
  }

  // ---- the disk tier

  public boolean isTiered() {
    return options().engine() != StoreOptions.Engine.MEMORY;
  }

  /** See {@link Stores#tierFailure}. */
  public @Nullable TierException tierFailure() {
    return keyspace.stores().tierFailure();
  }

  /** Null until a store has needed it. */
  public @Nullable DiskTier tier() {
    Stores.Tier tier = keyspace.stores().tier();
    return tier != null ? tier.disk() : null;
  }

  /** Adds up a figure of its partitions' parts on disk, without their locks. */
  public long sumCold(ToLongFunction<ColdKeys> of) {
    return sum(
        each -> {
          ColdKeys cold = each.cold();
          return cold != null ? of.applyAsLong(cold) : 0;
        });
  }

  /** Whether it is so far above its memory that clients have to wait for the disk. */
  public boolean hasOutrunDisk() {
    long limit = options().maxmemory();
    return memory() > limit + limit / 64;
  }

  /** Whether MAXDISK is too little for the values that memory does not hold. */
  public boolean isOverDisk() {
    long limit = options().maxdisk();
    return limit > 0 && neededDisk() > limit;
  }

  private long neededDisk() {
    long freeMemory = hasFilledMemory ? 0 : Math.max(0, memoryTarget() - memory());
    return sumCold(cold -> cold.diskBytes() - cold.copyBytes()) - freeMemory;
  }

  /** Down to what background work moves values to disk, so that event loops have space to spare. */
  public long memoryTarget() {
    long limit = options().maxmemory();
    return limit - limit / 64;
  }

  /** Notes a write, or new options. What these add may cost other keys; what reads move may not. */
  public void noteWrite() {
    if (writes.get() != Writes.NEW) {
      writes.set(Writes.NEW);
    }
  }

  void noteNewOptions() {
    hasFilledMemory = true;
    noteWrite();
  }

  /** Whether it may be full because of writes, and not only because values have changed places. */
  public boolean mayEvictInBackground() {
    return !isTiered() || writes.get() != Writes.SETTLED;
  }

  /** Runs what reclaims memory, and then forgets the writes that had happened before, if it has. */
  public void settleWrites(Runnable reclaim) {
    writes.compareAndSet(Writes.NEW, Writes.SETTLING);
    reclaim.run();
    if (!isFull()) {
      writes.compareAndSet(Writes.SETTLING, Writes.SETTLED);
    }
  }

  /** Deletes copies on disk of values in memory, while it is over MAXDISK. No lock is held. */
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
      if (cold == null) {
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

  /** Whether some of its keys are only on disk. */
  public boolean hasAbsentKeys() {
    return sumCold(ColdKeys::absent) > 0;
  }

  /** Whether it can give up memory without losing a key. */
  public boolean hasValuesToDemote() {
    return isTiered() && sum(this::demotable) > 0;
  }

  /** How many records of a partition could give up memory. */
  private long demotable(Partition of) {
    ColdKeys cold = of.cold();
    return cold != null ? cold.demotable(options().engine()) : of.size();
  }

  /** One of its partitions, in proportion to a weight; null if all have none. */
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
   * Moves values to disk until its memory is down to a target, or the disk is behind. The caller is
   * between commands, and may hold locks: this waits for none.
   *
   * @param takesLarge whether to move collections too that take milliseconds
   * @return how many bytes it has freed; a failure of the disk shows in {@link #refusal}
   */
  public long demote(long targetBytes, long nowMillis, boolean takesLarge) {
    long freed = 0;
    long owed = memory() - targetBytes;
    if (owed <= 0 || !isTiered()) {
      return 0;
    }
    hasFilledMemory = true;
    ColdKeys.Demotion how = demotion(nowMillis, takesLarge);
    try {
      Stores.Tier tier = keyspace.stores().openTier();
      for (int futile = 0; freed < owed && futile < FUTILE_DRAWS_MAX; ) {
        Partition partition = drawPartition(this::demotable);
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
      return cold.demoteSome(how)
          ? Math.max(1, before - partition.memory() - cold.cleanBytes())
          : 0;
    } finally {
      shard.unlock();
    }
  }

  private ColdKeys.Demotion demotion(long nowMillis, boolean takesLarge) {
    StoreOptions options = options();
    EvictionPolicy by = keyspace.stores().policy(database);
    return new ColdKeys.Demotion(
        options.engine(), options.compression(), by, nowMillis, takesLarge);
  }

  /** Moves all its values to disk; true if none is left. All locks are held. */
  public boolean demoteAll() {
    boolean isDone = true;
    for (int i = 0; i < keyspace.shardCount(); i++) {
      Partition partition = keyspace.shard(i).partition(database);
      if (partition != null) {
        isDone &= keyspace.stores().demoteAll(partition, demotion(Long.MAX_VALUE, true));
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

  /** For CONFIG RESETSTAT. */
  public void resetCounts() {
    for (LongAdder count : counts) {
      count.reset();
    }
  }
}
