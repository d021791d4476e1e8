package io.hydrion.execution.metrics;

import java.util.Arrays;

/**
 * Current metrics: rates over the last second and a half, and the highest memory use, from samples
 * that the cron takes every {@value #PERIOD_MILLIS} ms. Thread-safe.
 */
public final class InstantaneousMetrics {
  public static final int PERIOD_MILLIS = 100;
  private static final int SAMPLES = 16;

  /** A counter and its rate. */
  private static final class Rate {
    final double[] perSecond = new double[SAMPLES];
    long last;

    double mean() {
      double sum = 0;
      for (double sample : perSecond) {
        sum += sample;
      }
      return sum / SAMPLES;
    }
  }

  /** The counters for which a per-second rate is computed. */
  public enum Counter {
    COMMANDS,
    INPUT_BYTES,
    OUTPUT_BYTES,
    CYCLES,
    CYCLE_NANOS
  }

  private final Rate[] rates = new Rate[Counter.values().length];
  private int next;
  private final long startNanos;
  private long lastNanos;
  private long peakMemory;
  private long exceededMillis;
  private long exceededNowMillis;

  public InstantaneousMetrics(long nowNanos) {
    startNanos = nowNanos;
    lastNanos = nowNanos;
    Arrays.setAll(rates, i -> new Rate());
  }

  /** Adds a sample of the current counts, in the order of {@link Counter}. */
  synchronized void sample(long nowNanos, long[] counts, boolean aboveMaxmemory) {
    double seconds = Math.max(1, nowNanos - lastNanos) / 1e9;
    lastNanos = nowNanos;
    for (int i = 0; i < rates.length; i++) {
      rates[i].perSecond[next] = (counts[i] - rates[i].last) / seconds;
      rates[i].last = counts[i];
    }
    next = (next + 1) % SAMPLES;
    exceededNowMillis = aboveMaxmemory ? exceededNowMillis + (long) (seconds * 1000) : 0;
    exceededMillis += aboveMaxmemory ? (long) (seconds * 1000) : 0;
  }

  public synchronized void reset() {
    for (Rate rate : rates) {
      Arrays.fill(rate.perSecond, 0);
    }
    exceededMillis = 0;
  }

  public synchronized void recordMemory(long bytes) {
    peakMemory = Math.max(peakMemory, bytes);
  }

  public synchronized double perSecond(Counter metric) {
    return rates[metric.ordinal()].mean();
  }

  /** The highest memory use seen in the samples, in bytes. */
  public synchronized long peakMemory() {
    return peakMemory;
  }

  /** The total time for which memory use has been above maxmemory, in ms. */
  public synchronized long exceededMillis() {
    return exceededMillis;
  }

  /** For how long memory use has now been above maxmemory, in ms; 0 when it is not. */
  public synchronized long exceededNowMillis() {
    return exceededNowMillis;
  }

  public long uptimeMillis(long nowNanos) {
    return (nowNanos - startNanos) / 1_000_000;
  }
}
