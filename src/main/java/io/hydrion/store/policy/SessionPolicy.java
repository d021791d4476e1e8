package io.hydrion.store.policy;

/**
 * An eviction policy for sessions, which expire after a lifetime. Idle sessions are evicted first,
 * longest idle first. Next come the sessions closest to expiry, and last those used within the
 * grace period.
 */
final class SessionPolicy extends ExpiryPolicy {
  private final long lifetimeSeconds;
  private final long idleSeconds;
  private final long graceSeconds;

  SessionPolicy(Parameters parameters) {
    lifetimeSeconds = parameters.number("lifetime", 1800);
    idleSeconds = parameters.number("idle", 600);
    graceSeconds = parameters.number("grace", Math.min(120, idleSeconds));
    if (graceSeconds > idleSeconds) {
      throw new IllegalArgumentException("grace must not be longer than idle");
    }
  }

  @Override
  public long score(Key key, long now) {
    long age = RedisPolicy.age(key.bits(), now);
    long idle = RedisPolicy.idle(key.bits(), now);
    if (idle > idleSeconds) {
      return Long.MAX_VALUE / 2 + age;
    }
    return idle >= graceSeconds ? super.score(key, now) : age - BITS_MASK;
  }

  @Override
  public long lifetimeSeconds() {
    return lifetimeSeconds;
  }
}
