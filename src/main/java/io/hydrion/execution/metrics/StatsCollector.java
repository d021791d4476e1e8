package io.hydrion.execution.metrics;

import java.util.BitSet;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.ToLongFunction;

/** The statistics of all threads, including those that have ended. Thread-safe. */
public final class StatsCollector {
  private final int commandCount;
  private final List<WorkerStats> threads = new CopyOnWriteArrayList<>();

  /**
   * The counts of threads that have ended. Its monitor guards it, and is also held while a thread's
   * counts are moved here.
   */
  private final StatsSnapshot retired;

  private volatile StatsSnapshot atReset;

  /** Creates an empty statistics collector for a command table of the given size. */
  public StatsCollector(int commandCount) {
    this.commandCount = commandCount;
    retired = new StatsSnapshot(commandCount);
    atReset = new StatsSnapshot(commandCount);
  }

  /** Adds statistics for another thread. */
  public WorkerStats newStats() {
    WorkerStats stats = new WorkerStats(commandCount);
    threads.add(stats);
    return stats;
  }

  /** Removes a thread that has ended; its counts are kept. */
  public void retire(WorkerStats stats) {
    synchronized (retired) {
      if (threads.remove(stats)) {
        retired.add(stats);
      }
    }
  }

  /** Returns the totals of all threads since the last statistics reset. */
  public StatsSnapshot totals() {
    StatsSnapshot base = atReset;
    StatsSnapshot sum = sum();
    sum.subtract(base);
    return sum;
  }

  public void reset() {
    synchronized (retired) {
      retired.reset();
      threads.forEach(WorkerStats::reset);
    }
    atReset = sum();
  }

  /**
   * How often a thread that serves sockets has read and written since the last reset.
   *
   * @param number the thread's number, from 0
   */
  public record IoThread(int number, long reads, long writes) {}

  /** The threads that serve sockets, in order. */
  public List<IoThread> ioThreads() {
    return threads.stream()
        .filter(s -> s.ioThread >= 0)
        .map(s -> new IoThread(s.ioThread, s.reads - s.readsAtReset, s.writes - s.writesAtReset))
        .sorted(Comparator.comparingInt(IoThread::number))
        .toList();
  }

  /** Returns one counter's sum over all threads since startup, ignoring statistics resets. */
  public long sinceStart(ToLongFunction<WorkerStats> counter) {
    synchronized (retired) {
      return counter.applyAsLong(retired.sum) + threads.stream().mapToLong(counter).sum();
    }
  }

  /**
   * Returns the combined latency histogram of the given commands since startup, ignoring statistics
   * resets.
   */
  public LatencyHistogram latenciesSinceStart(BitSet ids) {
    long[] counts = new long[LatencyHistogram.BUCKETS];
    synchronized (retired) {
      retired.sum.addLatenciesTo(counts, ids);
      threads.forEach(stats -> stats.addLatenciesTo(counts, ids));
    }
    return new LatencyHistogram(counts);
  }

  private StatsSnapshot sum() {
    StatsSnapshot sum = new StatsSnapshot(commandCount);
    synchronized (retired) {
      sum.add(retired);
      threads.forEach(sum::add);
    }
    return sum;
  }

  /** Supplies the counts from which rates are computed, without the sums for each command. */
  public void sample(InstantaneousMetrics metrics, long nowNanos, boolean aboveMaxmemory) {
    long[] counts = new long[InstantaneousMetrics.Counter.values().length];
    synchronized (retired) {
      retired.addTo(counts);
      threads.forEach(stats -> stats.addTo(counts));
    }
    metrics.sample(nowNanos, counts, aboveMaxmemory);
  }
}
