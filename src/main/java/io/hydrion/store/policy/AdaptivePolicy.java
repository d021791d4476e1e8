package io.hydrion.store.policy;

import static io.hydrion.store.policy.FrequencySketch.COUNT_MAX;

import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Evicts the key with the highest idle time × size ÷ frequency. A key's access bits hold the tick
 * of its last use (high 20 bits) and its frequency (low 4 bits). A sketch restores the frequency of
 * an evicted key when it returns.
 *
 * <p>Time is logical. One generation has passed when the number of new or long-idle keys accessed
 * equals the number of keys in the store. The clock therefore wraps after 4,096 generations,
 * however large or old the store is. A key that was idle all that time looks recent for one
 * generation.
 */
final class AdaptivePolicy implements EvictionPolicy {
  /*
   * The constants come from a simulation on the traces web07, web12, orm-busy and two of Zipf's
   * law. Against sampled LRU, it had 7.8 % fewer misses on average; 5.7 % without the sketch, and
   * 6.4 % with a count-min sketch of the same size. Queues as in W-TinyLFU or SIEVE would need
   * links in each key, and a lock.
   */

  private static final int COUNT_BITS = 4;
  private static final int TICK_MASK = BITS_MASK >>> COUNT_BITS;

  // Durations, in ticks of the policy's logical clock.
  private static final int GENERATION = 256;

  /** A key that was used within this many ticks is evicted last, however large it is. */
  private static final int GRACE = 2;

  /** Repeated accesses to a key within a burst of this many ticks count as one. */
  private static final int BURST = GENERATION / 32;

  /**
   * Accessing a key that was idle for this many ticks advances the logical clock as much as adding
   * a key.
   */
  private static final int LONG_IDLE = GENERATION / 4;

  /** The interval at which access frequencies are halved, in ticks. */
  private static final int PERIOD = 16 * GENERATION;

  /** This many accesses to recently used keys advance the logical clock as much as one new key. */
  private static final int USES_PER_NEW_KEY = 16;

  /**
   * The eviction policy re-reads the store's size after about this many new keys, in case the store
   * has been emptied meanwhile.
   */
  private static final int NEW_KEYS_PER_MEASUREMENT = 1024;

  /** The frequency sketch has one long per key, but uses at most 1/32 of the store's memory. */
  private static final int STORE_BYTES_PER_WORD = 32 * Long.BYTES;

  private final Supplier<RandomGenerator> random;

  /** The logical clock. It advances probabilistically, so that threads need not count accesses. */
  private final AtomicInteger clock = new AtomicInteger();

  private volatile @Nullable Store store;
  private volatile long newKeysPerTick = 1;
  private volatile FrequencySketch sketch = new FrequencySketch(1);

  AdaptivePolicy() {
    this(ThreadLocalRandom::current);
  }

  AdaptivePolicy(Supplier<RandomGenerator> random) {
    this.random = random;
  }

  @Override
  public void attach(Store to) {
    store = to;
    measure();
  }

  /**
   * Adapts the clock rate and the sketch size to the store's size. Replacing the sketch loses only
   * the frequencies of keys that are no longer stored.
   */
  private void measure() {
    Store of = store;
    if (of != null) {
      long keys = of.keys();
      newKeysPerTick = Math.max(1, keys / GENERATION);
      int wanted = Math.clamp(Math.min(keys, of.bytes() / STORE_BYTES_PER_WORD), 1, 1 << 30);
      int words = sketch.words();
      if (wanted > words + words / 4 || wanted < words - words / 4) {
        sketch = new FrequencySketch(wanted);
      }
    }
  }

  private boolean oneIn(long times) {
    return Math.unsignedMultiplyHigh(random.get().nextLong(), times) == 0;
  }

  private void tickOnceIn(long times) {
    if (oneIn(times) && clock.incrementAndGet() % BURST == 0) {
      measure();
    }
  }

  private static int idle(int bits, int tick) {
    return tick - (bits >>> COUNT_BITS) & TICK_MASK;
  }

  private static int bits(int tick, int count) {
    return (tick & TICK_MASK) << COUNT_BITS | count;
  }

  private int known(int hash, int tick) {
    return sketch.get(hash, Math.floorDiv(tick, PERIOD));
  }

  /** Increments a key's access frequency, and returns its new access bits. */
  private int counted(int hash, int count, int tick) {
    if (count < COUNT_MAX) {
      sketch.put(hash, count + 1, Math.floorDiv(tick, PERIOD));
    }
    return bits(tick, Math.min(count + 1, COUNT_MAX));
  }

  @Override
  public int added(int hash, long now) {
    if (oneIn(NEW_KEYS_PER_MEASUREMENT)) {
      measure();
    }
    tickOnceIn(newKeysPerTick);
    int tick = clock.get();
    return counted(hash, known(hash, tick), tick);
  }

  @Override
  public int used(int hash, int bits, long now) {
    int tick = clock.get();
    int idle = idle(bits, tick);
    tickOnceIn(idle >= LONG_IDLE ? newKeysPerTick : USES_PER_NEW_KEY * newKeysPerTick);
    int count = bits & COUNT_MAX;
    if (idle <= Math.floorMod(tick, BURST)) {
      return bits(tick, count);
    }
    int periods = Math.floorDiv(idle + PERIOD - 1 - Math.floorMod(tick, PERIOD), PERIOD);
    int aged = FrequencySketch.aged(count, periods);
    // Use the frequency sketch's access count if it is higher than the key's own. A key loaded from
    // disk has the stale count from when it was written to disk.
    return counted(hash, aged < COUNT_MAX ? Math.max(aged, known(hash, tick)) : aged, tick);
  }

  @Override
  public long score(Key key, long now) {
    int idle = idle(key.bits(), clock.get());
    int count = key.bits() & COUNT_MAX;
    // Favor evicting keys that were used only once, since most of them are never used again.
    int weight = count <= 1 ? 1 : 2 * count;
    return idle < GRACE ? idle - GRACE : (long) (32.0 * idle * key.bytes() / weight);
  }

  @Override
  public int samples(int maxmemorySamples) {
    return Math.max(8, maxmemorySamples);
  }

  @Override
  public long memory() {
    return (long) Long.BYTES * sketch.words();
  }

  /**
   * Packs the access count into the high 4 bits, and 15 minus log2 of the idle time into the low 4
   * bits, so that a snapshot preserves both.
   */
  @Override
  public int frequency(int bits, long now) {
    int log = Integer.SIZE - 1 - Integer.numberOfLeadingZeros(idle(bits, clock.get()) + 1);
    return (bits & COUNT_MAX) << 4 | Math.max(0, 15 - log);
  }

  @Override
  public int restored(long idleSeconds, int frequency, long now) {
    return frequency < 0
        ? bits(clock.get() - Math.clamp(idleSeconds, 0, TICK_MASK / 2), 1)
        : bits(clock.get() - (3 << 15 - (frequency & 15)) / 2 + 1, frequency >>> 4);
  }
}
