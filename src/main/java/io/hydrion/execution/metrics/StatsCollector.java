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

  /** Guarded by itself; moving a thread's counts here from the list is too. */
  private final StatsSnapshot retired;

  private volatile StatsSnapshot atReset;

  /** Empty statistics for this many commands. */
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

  /** What has been counted since the last reset. */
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

  /** One counter's sum over all threads, whatever has been reset. */
  public long sinceStart(ToLongFunction<WorkerStats> counter) {
    synchronized (retired) {
      return counter.applyAsLong(retired.sum) + threads.stream().mapToLong(counter).sum();
    }
  }

  /** The latencies of the commands with these ids together, whatever has been reset. */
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
