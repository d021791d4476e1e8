package io.hydrion.config.value;

/** Which keys are evicted when memory is full. */
public enum MaxmemoryPolicy {
  VOLATILE_LRU("volatile-lru", false, true, false),
  VOLATILE_LFU("volatile-lfu", false, false, true),
  VOLATILE_RANDOM("volatile-random", false, false, false),
  VOLATILE_TTL("volatile-ttl", false, false, false),
  ALLKEYS_LRU("allkeys-lru", true, true, false),
  ALLKEYS_LFU("allkeys-lfu", true, false, true),
  ALLKEYS_RANDOM("allkeys-random", true, false, false),
  NOEVICTION("noeviction", false, false, false);

  private final String text;
  private final boolean allKeys;
  private final boolean lru;
  private final boolean lfu;

  MaxmemoryPolicy(String text, boolean allKeys, boolean lru, boolean lfu) {
    this.text = text;
    this.allKeys = allKeys;
    this.lru = lru;
    this.lfu = lfu;
  }

  /** The name in redis.conf and INFO. */
  public String text() {
    return text;
  }

  /** Whether keys without an expiry may be evicted too. */
  public boolean allKeys() {
    return allKeys;
  }

  /** Whether the least recently used key is evicted first. */
  public boolean lru() {
    return lru;
  }

  /** Whether the least frequently used key is evicted first. */
  public boolean lfu() {
    return lfu;
  }
}
