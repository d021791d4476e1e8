package io.hydrion.config.value;

/** Which keys are evicted when memory is full. */
public enum MaxmemoryPolicy {
  VOLATILE_LRU(false, true, false),
  VOLATILE_LFU(false, false, true),
  VOLATILE_RANDOM(false, false, false),
  VOLATILE_TTL(false, false, false),
  ALLKEYS_LRU(true, true, false),
  ALLKEYS_LFU(true, false, true),
  ALLKEYS_RANDOM(true, false, false),
  VOLATILE_LRM(false, true, false),
  ALLKEYS_LRM(true, true, false),
  ALLKEYS_ADAPTIVE(true, false, false),
  NOEVICTION(false, false, false);

  private final boolean allKeys;
  private final boolean lru;
  private final boolean lfu;

  MaxmemoryPolicy(boolean allKeys, boolean lru, boolean lfu) {
    this.allKeys = allKeys;
    this.lru = lru;
    this.lfu = lfu;
  }

  /** Whether keys without an expiry may be evicted too. */
  public boolean allKeys() {
    return allKeys;
  }

  /** Whether the least recently used or modified key is evicted first. */
  public boolean lru() {
    return lru;
  }

  /** Whether the least frequently used key is evicted first. */
  public boolean lfu() {
    return lfu;
  }
}
