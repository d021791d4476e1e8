package io.hydrion.store.policy;

import it.unimi.dsi.fastutil.ints.Int2ObjectOpenHashMap;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import java.util.function.Predicate;

/**
 * Estimates the hit ratio that a store would have with less or more memory. It simulates LRU caches
 * on a hash-based sample of the keys, with the cache sizes scaled down by the sampling rate: SHARDS
 * (Waldspurger et al., FAST '15). The simulation gives the shape of the curve, and the store's real
 * hit counts calibrate it.
 *
 * <p>Thread-safe. Commands never wait for it: an access is not recorded if its lock is busy.
 */
public final class MissRatioCurve {
  /*
   * Without the calibration, the estimate was up to 6.5 points too low. Sampling one key in 32
   * instead of one in 8 added up to 1.8 points of error.
   */

  /** The simulated cache sizes, as multiples of the store's memory limit. */
  private static final List<String> SCALES = List.of("0.25", "0.5", "1", "2", "4");

  private static final int OWN_SCALE = SCALES.indexOf("1");
  private static final int SAMPLES_MAX = 4096;

  /** The heap size of one sampled key, including its share of the hash table. */
  private static final int BYTES_PER_SAMPLE = 64;

  /** At most one key in eight is sampled, which bounds the CPU time. */
  private static final int SHIFT_MIN = 3;

  /** The half-life of the hit statistics, as an average number of reads of sampled keys. */
  private static final long HALF_LIFE = 16_384;

  private static final int USES_PER_UPKEEP = 2048;

  /**
   * A smoothing term for dividing the real miss ratio by the simulated one. Ratios far below it are
   * mostly noise.
   */
  private static final double NOISE = 0.02;

  /** A sampled key, or the head of a circular list of sampled keys. */
  private static final class Sample {
    int hash;
    int segment;
    long bytes;
    long expireAt;
    Sample newer = this;
    Sample older = this;
  }

  private final long limit;
  private final LongSupplier allReads;
  private final LongSupplier misses;
  private final ReentrantLock lock = new ReentrantLock();
  private final Int2ObjectOpenHashMap<Sample> samples = new Int2ObjectOpenHashMap<>();

  /** The LRU stack, split into segments. The i-th simulated cache consists of segments 0 to i. */
  private final Sample[] segments = new Sample[SCALES.size()];

  /** The sampling rate: one key in 2^shift is sampled. */
  private volatile int shift = SHIFT_MIN;

  private int uses;
  private long readsSeen;
  private long missesSeen;

  // Exponentially decaying counts of reads and misses.
  private double reads;
  private double realMisses;
  private final double[] simulatedMisses = new double[SCALES.size()];

  /**
   * @param allReads supplies the store's total number of reads
   * @param misses supplies the number of reads that were not served from memory
   */
  public MissRatioCurve(long limit, LongSupplier allReads, LongSupplier misses) {
    this.limit = limit;
    this.allReads = allReads;
    this.misses = misses;
    readsSeen = allReads.getAsLong();
    missesSeen = misses.getAsLong();
    Arrays.setAll(segments, i -> new Sample());
  }

  /** Whether a key is in the sample. The other methods need only be called for those. */
  public boolean follows(int hash) {
    return Integer.numberOfTrailingZeros(hash) >= shift;
  }

  /**
   * Records a read.
   *
   * @param bytes the key's memory; 0 if the store lacks it
   */
  public void read(int hash, long bytes, long expireAt, long now) {
    if (lock.tryLock()) {
      try {
        Sample known = samples.get(hash);
        boolean isLive = known != null && known.expireAt > now;
        for (int i = isLive ? known.segment : segments.length; i > 0; i--) {
          simulatedMisses[i - 1] += 1L << shift;
        }
        if (isLive) {
          use(hash, known.bytes, known.expireAt, now);
        } else {
          use(hash, bytes, expireAt, now);
        }
      } finally {
        lock.unlock();
      }
    }
  }

  /**
   * Records a write or deletion. Evictions must not be recorded, since a larger store would have
   * kept the key.
   *
   * @param bytes the key's memory, or 0 if it was deleted or has expired
   */
  public void changed(int hash, long bytes, long expireAt, long now) {
    if (lock.tryLock()) {
      try {
        use(hash, bytes, expireAt, now);
      } finally {
        lock.unlock();
      }
    }
  }

  /** Records that all keys are deleted. */
  public void flushed() {
    lock.lock();
    try {
      removeIf(sample -> true);
    } finally {
      lock.unlock();
    }
  }

  private void use(int hash, long bytes, long expireAt, long now) {
    Sample sample = samples.get(hash);
    if (sample != null) {
      unlink(sample);
    } else if (bytes > 0) {
      sample = new Sample();
      sample.hash = hash;
      samples.put(hash, sample);
    }
    if (sample != null && bytes > 0) {
      // Cap the sampled key's recorded size, so that one huge value cannot empty all simulated
      // caches.
      sample.bytes = Math.clamp(capacity(0), 1, bytes);
      sample.expireAt = expireAt;
      link(sample, 0);
      fit();
    } else {
      samples.remove(hash);
    }
    if (++uses % USES_PER_UPKEEP == 0) {
      removeIf(each -> each.expireAt <= now);
      takeCounts();
    }
  }

  /**
   * Moves the keys that each simulated cache would evict to the next LRU segment, and adapts the
   * sampling rate.
   */
  private void fit() {
    while (samples.size() > SAMPLES_MAX) {
      resample(shift + 1);
    }
    int before = samples.size();
    long inSmaller = 0;
    for (int i = 0; i < segments.length; i++) {
      while (inSmaller + segments[i].bytes > capacity(i)) {
        Sample oldest = segments[i].newer;
        unlink(oldest);
        if (i + 1 < segments.length) {
          link(oldest, i + 1);
        } else {
          samples.remove(oldest.hash);
        }
      }
      inSmaller += segments[i].bytes;
    }
    if (samples.size() < Math.min(before, SAMPLES_MAX / 8) && shift > SHIFT_MIN) {
      resample(shift - 1); // too few samples fit in the simulated caches: double the sampling rate
    }
  }

  /**
   * Changes the sampling rate. Raising it discards all samples, because the newly included keys
   * have no history.
   */
  private void resample(int nextShift) {
    boolean grows = nextShift < shift;
    shift = nextShift;
    removeIf(sample -> grows || !follows(sample.hash));
  }

  /** The size of a simulated cache; each scale is twice the one before. */
  private long capacity(int scale) {
    return limit >> shift + OWN_SCALE - scale;
  }

  private void link(Sample sample, int segment) {
    Sample head = segments[segment];
    sample.segment = segment;
    sample.newer = head;
    sample.older = head.older;
    head.older.newer = sample;
    head.older = sample;
    head.bytes += sample.bytes;
  }

  private void unlink(Sample sample) {
    sample.newer.older = sample.older;
    sample.older.newer = sample.newer;
    segments[sample.segment].bytes -= sample.bytes;
  }

  private void removeIf(Predicate<Sample> isUnwanted) {
    for (Sample head : segments) {
      for (Sample sample = head.older; sample != head; sample = sample.older) {
        if (isUnwanted.test(sample)) {
          unlink(sample);
          samples.remove(sample.hash);
        }
      }
    }
  }

  /** Adds the store's reads and misses since the last call, and decays all counts. */
  private void takeCounts() {
    long readsNow = allReads.getAsLong();
    long missesNow = misses.getAsLong();
    // The counters can decrease, because CONFIG RESETSTAT and FLUSHDB reset them.
    long missed = Math.max(0, missesNow - missesSeen);
    long all = Math.max(0, readsNow - readsSeen);
    readsSeen = readsNow;
    missesSeen = missesNow;
    double kept = Math.pow(0.5, (double) all / (HALF_LIFE << shift));
    reads = kept * (reads + all);
    realMisses = kept * (realMisses + missed);
    Arrays.setAll(simulatedMisses, i -> kept * simulatedMisses[i]);
  }

  /**
   * The estimated hit ratio of recent reads for each multiple of the memory limit. Empty if there
   * were no reads.
   */
  public Map<String, Double> hitRatios() {
    lock.lock();
    try {
      takeCounts();
      Map<String, Double> ratios = new LinkedHashMap<>();
      double simulated = simulatedMisses[OWN_SCALE];
      double factor = (realMisses + NOISE * reads) / (simulated + NOISE * reads);
      for (int i = 0; i < simulatedMisses.length && reads > 0; i++) {
        double missed = realMisses + factor * (simulatedMisses[i] - simulated);
        ratios.put(SCALES.get(i), Math.clamp(1 - missed / reads, 0, 1));
      }
      return ratios;
    } finally {
      lock.unlock();
    }
  }

  /** The heap size of this estimator in bytes, read without the lock. */
  public long memory() {
    return (long) BYTES_PER_SAMPLE * samples.size();
  }
}
