package io.hydrion.store.policy;

import io.hydrion.config.value.MaxmemoryPolicy;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;

/**
 * Redis's eviction policies, as described in "Using Redis as an LRU cache". For LFU, a key's access
 * bits hold the minute of the last decay (high 16 bits) and a logarithmic counter (low 8 bits). For
 * all other policies they hold the second of the last use.
 */
public final class RedisPolicy implements EvictionPolicy {
  private static final int INITIAL_COUNTER = 5;
  private static final int COUNTER_MAX = 255;

  /**
   * The tolerance for access times in the future: a command, snapshot or query reads the clock
   * once, while other threads go on using keys. Without it, those times would wrap around and look
   * months old.
   */
  private static final long CLOCK_SKEW_MILLIS = TimeUnit.DAYS.toMillis(1);

  /** A restored key is at most this old, a few days less than the 24-bit clock can tell. */
  private static final long IDLE_SECONDS_MAX = TimeUnit.DAYS.toSeconds(190);

  private final MaxmemoryPolicy kind;
  private final boolean lfu;

  /** Whether only changes count as uses: least recently modified. */
  private final boolean lrm;

  private final long logFactor;
  private final long decayMinutes;

  /** Creates a policy with the given values of lfu-log-factor and lfu-decay-time. */
  public RedisPolicy(MaxmemoryPolicy kind, long logFactor, long decayMinutes) {
    this.kind = kind;
    lfu = kind.lfu();
    lrm = kind == MaxmemoryPolicy.ALLKEYS_LRM || kind == MaxmemoryPolicy.VOLATILE_LRM;
    this.logFactor = logFactor;
    this.decayMinutes = decayMinutes;
  }

  /** The LRU clock: the current time in seconds, truncated to 24 bits. */
  static int second(long now) {
    return (int) (now / 1000) & BITS_MASK;
  }

  /**
   * The seconds elapsed since an LRU timestamp from {@link #second}, plus the constant clock skew
   * tolerance.
   */
  static long age(int bits, long now) {
    return second(now + CLOCK_SKEW_MILLIS) - bits & BITS_MASK;
  }

  /** The seconds elapsed since an LRU timestamp, or 0 if it is in the future. */
  static long idle(int bits, long now) {
    return Math.max(0, age(bits, now) - CLOCK_SKEW_MILLIS / 1000);
  }

  /** The LRU timestamp of a key that has been idle for this long. */
  static int idleSince(long idleSeconds, long now) {
    return second(now - 1000L * Math.clamp(idleSeconds, 0, IDLE_SECONDS_MAX));
  }

  private static int minute(long now) {
    return (int) (now / 60_000) & 0xffff;
  }

  @Override
  public int added(int hash, long now) {
    return lfu ? minute(now) << 8 | INITIAL_COUNTER : second(now);
  }

  @Override
  public int used(int hash, int bits, long now) {
    if (lrm) {
      return bits;
    }
    return lfu ? minute(now) << 8 | increment(frequency(bits, now)) : second(now);
  }

  @Override
  public boolean renewsOnChange() {
    return lrm;
  }

  private int increment(int counter) {
    double base = Math.max(0, counter - INITIAL_COUNTER);
    double chance = 1.0 / (base * logFactor + 1);
    return counter < COUNTER_MAX && ThreadLocalRandom.current().nextDouble() < chance
        ? counter + 1
        : counter;
  }

  @Override
  public long score(Key key, long now) {
    if (kind == MaxmemoryPolicy.VOLATILE_TTL) {
      return Long.MAX_VALUE - key.expireAt();
    }
    return lfu ? COUNTER_MAX - frequency(key.bits(), now) : age(key.bits(), now);
  }

  @Override
  public Scope scope() {
    if (kind == MaxmemoryPolicy.NOEVICTION) {
      return Scope.NONE;
    }
    return kind.allKeys() ? Scope.ALL : Scope.VOLATILE;
  }

  @Override
  public int samples(int maxmemorySamples) {
    return kind == MaxmemoryPolicy.ALLKEYS_RANDOM || kind == MaxmemoryPolicy.VOLATILE_RANDOM
        ? 0
        : maxmemorySamples;
  }

  @Override
  public long idleSeconds(int bits, long now) {
    return lfu ? -1 : idle(bits, now);
  }

  @Override
  public int frequency(int bits, long now) {
    if (!lfu) {
      return -1;
    }
    int age = minute(now + CLOCK_SKEW_MILLIS) - (bits >>> 8) & 0xffff;
    long elapsed = Math.max(0, age - CLOCK_SKEW_MILLIS / 60_000);
    long periods = decayMinutes == 0 ? 0 : elapsed / decayMinutes;
    return (int) Math.max(0, (bits & COUNTER_MAX) - periods);
  }

  @Override
  public int restored(long idleSeconds, int frequency, long now) {
    return lfu
        ? minute(now) << 8 | (frequency < 0 ? INITIAL_COUNTER : frequency)
        : idleSince(idleSeconds, now);
  }
}
