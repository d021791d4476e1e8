package io.hydrion.store;

import io.hydrion.config.value.StoreDefinition;
import io.hydrion.config.value.StoreOptions;
import io.hydrion.store.policy.EvictionPolicies;
import io.hydrion.store.policy.EvictionPolicy;
import java.util.Arrays;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/** A database with a name, settings and statistics of its own. Thread-safe. */
public final class NamedStore {
  /** What is counted for each store. */
  public enum Count {
    HITS,
    MISSES,
    EVICTED_KEYS,
    /** Writes that were refused because the store was full. */
    REJECTED_WRITES
  }

  private final Keyspace keyspace;
  private final LongAdder[] counts = new LongAdder[Count.values().length];

  private volatile int database;
  private volatile StoreDefinition definition = StoreDefinition.DEFAULT;
  private volatile @Nullable EvictionPolicy policy;

  NamedStore(Keyspace keyspace, int database) {
    this.keyspace = keyspace;
    this.database = database;
    Arrays.setAll(counts, i -> new LongAdder());
  }

  /**
   * @throws IllegalArgumentException if there is no such policy; nothing has changed then
   */
  void define(StoreDefinition next) {
    String wanted = policyName(next.options());
    if (!wanted.equals(policyName(options()))) {
      policy = wanted.equals(StoreOptions.AUTOMATIC) ? null : EvictionPolicies.create(wanted);
    }
    definition = next;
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
    return sum(Partition::memory) + overhead();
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

  /** Whether it is full, and its policy has nothing to evict. */
  public boolean refusesWrites() {
    EvictionPolicy own = policy;
    return own != null
        && !isWithinLimit()
        && (own.scope() == EvictionPolicy.Scope.NONE
            || (own.scope() == EvictionPolicy.Scope.VOLATILE && sum(Partition::expiring) == 0));
  }

  /** Whether a value of this size can stay. A larger one would only empty the store. */
  public boolean canHold(long bytes) {
    StoreOptions options = options();
    return !isLimited()
        || options.engine() != StoreOptions.Engine.MEMORY
        || bytes <= options.maxmemory();
  }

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
