package io.hydrion.execution;

import io.hydrion.store.Entry;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Access statistics of keys, in 24 bits of each record: for LFU policies a logarithmic counter (8
 * bits) below the minute of its last decay (16), for all others the second of the last use (24), as
 * in Redis's "Using Redis as an LRU cache". Thread-safe.
 */
public final class AccessTracker {
  private static final int INITIAL_COUNTER = 5;
  private static final int CLOCK_MASK = 0xffffff;

  private volatile boolean lfu;
  private volatile int logFactor = 10;
  private volatile int decayMinutes = 1;

  public void configure(boolean countsFrequency, int lfuLogFactor, int lfuDecayTime) {
    lfu = countsFrequency;
    logFactor = lfuLogFactor;
    decayMinutes = lfuDecayTime;
  }

  public boolean isLfu() {
    return lfu;
  }

  private static int clock(long nowMillis) {
    return (int) (nowMillis / 1000) & CLOCK_MASK;
  }

  private static int minute(long nowMillis) {
    return (int) (nowMillis / 60_000) & 0xffff;
  }

  /** The bits of a new key. */
  int initial(long nowMillis) {
    return lfu ? minute(nowMillis) << 8 | INITIAL_COUNTER : clock(nowMillis);
  }

  /** Marks a key as used now. */
  void used(Entry entry, long nowMillis) {
    int old = entry.access();
    int bits;
    if (lfu) {
      int counter = increment(decayed(old, nowMillis));
      bits = minute(nowMillis) << 8 | counter;
    } else {
      bits = clock(nowMillis);
    }
    if (bits != old) {
      entry.setAccess(bits);
    }
  }

  private int increment(int counter) {
    if (counter == 255) {
      return 255;
    }
    double base = Math.max(0, counter - INITIAL_COUNTER);
    double chance = 1.0 / (base * logFactor + 1);
    return ThreadLocalRandom.current().nextDouble() < chance ? counter + 1 : counter;
  }

  private int decayed(int bits, long nowMillis) {
    int last = bits >>> 8;
    int elapsed = minute(nowMillis) - last & 0xffff;
    int periods = decayMinutes == 0 ? 0 : elapsed / decayMinutes;
    return Math.max(0, (bits & 0xff) - periods);
  }

  /** The LFU counter of a key, decayed to now. */
  public int frequency(Entry entry, long nowMillis) {
    return decayed(entry.access(), nowMillis);
  }

  /** The idle time of a key, in seconds. */
  public long idleSeconds(Entry entry, long nowMillis) {
    return clock(nowMillis) - entry.access() & CLOCK_MASK;
  }

  /** The bits of a key with the given idle time and LFU counter; -1 means unknown. */
  public int bits(long idleSeconds, int frequency, long nowMillis) {
    if (lfu) {
      return minute(nowMillis) << 8 | (frequency < 0 ? INITIAL_COUNTER : frequency);
    }
    long idle = Math.clamp(idleSeconds, 0, CLOCK_MASK);
    return (int) (nowMillis / 1000 - idle) & CLOCK_MASK;
  }

  /** Sets the LFU counter of a key; meaningful only if {@link #isLfu}. */
  public void setFrequency(Entry entry, int counter, long nowMillis) {
    if (lfu) {
      entry.setAccess(minute(nowMillis) << 8 | counter);
    }
  }

  /** Sets the idle time of a key; meaningful only unless {@link #isLfu}. */
  public void setIdleSeconds(Entry entry, long seconds, long nowMillis) {
    if (!lfu) {
      entry.setAccess((int) (nowMillis / 1000 - Math.min(seconds, CLOCK_MASK)) & CLOCK_MASK);
    }
  }
}
