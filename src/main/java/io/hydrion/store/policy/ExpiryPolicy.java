package io.hydrion.store.policy;

/**
 * Evicts the key that expires first. Keys without an expiry come last, the least recently used
 * first.
 */
class ExpiryPolicy implements EvictionPolicy {
  @Override
  public int added(int hash, long now) {
    return RedisPolicy.second(now);
  }

  @Override
  public int used(int hash, int bits, long now) {
    return RedisPolicy.second(now);
  }

  @Override
  public long score(Key key, long now) {
    return key.expireAt() == Long.MAX_VALUE
        ? RedisPolicy.age(key.bits(), now)
        : Math.max(Long.MAX_VALUE / 2 - key.expireAt(), 2L * BITS_MASK);
  }

  @Override
  public long idleSeconds(int bits, long now) {
    return RedisPolicy.idle(bits, now);
  }

  @Override
  public int restored(long idleSeconds, int frequency, long now) {
    return RedisPolicy.idleSince(idleSeconds, now);
  }
}
