package io.hydrion.store.policy;

import java.util.List;

/**
 * Ranks the keys of a store for eviction. The server keeps 24 bits for each key, whose meaning is
 * the policy's own. When the store is full, it samples keys, and evicts the one with the highest
 * score, or moves its value to disk.
 *
 * <p>Many threads call a policy at once, under the locks of keys: it must be thread-safe and quick,
 * and must not throw. A key may have the bits of the store's previous policy. Times are in ms since
 * the epoch.
 */
public interface EvictionPolicy {
  /** The largest value of a key's bits. Higher bits are dropped. */
  int BITS_MASK = 0xffffff;

  /** Which keys may be evicted. */
  enum Scope {
    NONE,
    /** Those with an expiry. */
    VOLATILE,
    ALL
  }

  /** A sampled key; valid only during the call. */
  interface Key {
    /** A hash of its name, with a secret seed. */
    int hash();

    /** What {@link #added} or {@link #used} has last returned for it. */
    int bits();

    /** When it expires; {@link Long#MAX_VALUE}: never. */
    long expireAt();

    /** About how much space its eviction frees, in bytes; at least 1. */
    long bytes();
  }

  /** The size of a policy's store. Each call adds up its shards. */
  interface Store {
    /** How many of its keys have their values in memory. */
    long keys();

    /** Their memory, but no more than its limit. */
    long bytes();
  }

  /** The parameters after a policy's name: {@code name:idle=600,grace=120}. */
  interface Parameters {
    /**
     * A parameter, which is never negative. One that no provider asks for is an error.
     *
     * @param byDefault the result if it is not given
     */
    long number(String name, long byDefault);
  }

  /** Creates policies. Found by {@link java.util.ServiceLoader}. */
  interface Provider {
    /** The names for STORE.CREATE's POLICY, in lower case. */
    List<String> names();

    /**
     * A new policy for one store.
     *
     * @throws IllegalArgumentException with a message for the client, if a parameter is wrong
     */
    EvictionPolicy create(String name, Parameters parameters);
  }

  /** Called before all other methods, and again when the store's settings have changed. */
  default void attach(Store store) {}

  /** The bits of a new key. */
  int added(int hash, long now);

  /** The bits of a key that is read or written. */
  int used(int hash, int bits, long now);

  /** Whether every change of a key gives it the bits of a new key again. */
  default boolean renewsOnChange() {
    return false;
  }

  /**
   * The highest score goes first. A key whose score has fallen since it was sampled stays, so a
   * score should only fall when its key is used.
   */
  long score(Key key, long now);

  default Scope scope() {
    return Scope.ALL;
  }

  /** How many keys to sample for each eviction; 0: one at random, without a score. */
  default int samples(int maxmemorySamples) {
    return maxmemorySamples;
  }

  /** The heap that the policy itself holds, in bytes; this counts towards the store's limit. */
  default long memory() {
    return 0;
  }

  /** The lifetime of keys in seconds, if the store has no TTL; 0: they do not expire. */
  default long lifetimeSeconds() {
    return 0;
  }

  /** For OBJECT IDLETIME and snapshots; -1: not tracked. */
  default long idleSeconds(int bits, long now) {
    return -1;
  }

  /** For OBJECT FREQ and snapshots: 0 to 255; -1: not tracked. */
  default int frequency(int bits, long now) {
    return -1;
  }

  /** The bits of a key from a snapshot or RESTORE. Figures that are not known are -1. */
  default int restored(long idleSeconds, int frequency, long now) {
    return 0;
  }
}
