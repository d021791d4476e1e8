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
  /** The mask of the 24 access bits that a policy can keep per key. Higher bits are dropped. */
  int BITS_MASK = 0xffffff;

  /** Which keys may be evicted. */
  enum Scope {
    NONE,
    /** Only keys with an expiry may be evicted. */
    VOLATILE,
    ALL
  }

  /** A sampled key; valid only during the call. */
  interface Key {
    /** A hash of the key's name, computed with a secret seed. */
    int hash();

    /** The key's access bits, as last returned by {@link #added} or {@link #used}. */
    int bits();

    /** When the key expires, or {@link Long#MAX_VALUE} if it never does. */
    long expireAt();

    /** The approximate number of bytes that evicting this key frees; at least 1. */
    long bytes();
  }

  /** Reports the size of the store that a policy manages. Each call sums over all shards. */
  interface Store {
    /** The number of the store's keys whose values are in memory. */
    long keys();

    /** The memory used by the store's keys in bytes, capped at the store's limit. */
    long bytes();
  }

  /** The parameters after a policy's name: {@code name:idle=600,grace=120}. */
  interface Parameters {
    /**
     * Returns a policy parameter, which is never negative. A parameter that the user specifies but
     * the provider never reads is an error.
     *
     * @param byDefault the result if the parameter is not specified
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

  /** Returns the initial access bits of a new key. */
  int added(int hash, long now);

  /** Returns the updated access bits of a key that is read or written. */
  int used(int hash, int bits, long now);

  /** Whether every write to a key resets its access bits to those of a new key. */
  default boolean renewsOnChange() {
    return false;
  }

  /**
   * Returns a key's eviction score; the highest is evicted first. A key whose score has fallen
   * since it was sampled is spared, so a score should fall only when the key is used.
   */
  long score(Key key, long now);

  default Scope scope() {
    return Scope.ALL;
  }

  /** How many keys to sample for each eviction, or 0 to evict a random key without scoring. */
  default int samples(int maxmemorySamples) {
    return maxmemorySamples;
  }

  /** The heap that the policy itself holds, in bytes; this counts towards the store's limit. */
  default long memory() {
    return 0;
  }

  /** The default TTL of keys in seconds if the store sets none, or 0 for no expiry. */
  default long lifetimeSeconds() {
    return 0;
  }

  /**
   * A key's idle time in seconds, for OBJECT IDLETIME and snapshots, or -1 if the policy does not
   * track it.
   */
  default long idleSeconds(int bits, long now) {
    return -1;
  }

  /**
   * A key's access frequency from 0 to 255, for OBJECT FREQ and snapshots, or -1 if the policy does
   * not track it.
   */
  default int frequency(int bits, long now) {
    return -1;
  }

  /**
   * Returns the access bits for a key loaded from a snapshot or by RESTORE. An unknown idle time or
   * frequency is passed as -1.
   */
  default int restored(long idleSeconds, int frequency, long now) {
    return 0;
  }
}
