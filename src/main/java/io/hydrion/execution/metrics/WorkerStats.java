package io.hydrion.execution.metrics;

import io.hydrion.execution.metrics.InstantaneousMetrics.Counter;
import java.util.Arrays;
import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/**
 * Counters of one thread, so that counting costs no more than an increment. Only that thread writes
 * them, and they only grow; any thread may read them, possibly a moment late. {@link StatsSnapshot}
 * sums up the threads and starts from zero when the statistics are reset.
 */
public final class WorkerStats {
  public long commands;
  public long keyspaceHits;
  public long keyspaceMisses;
  public long expiredKeys;
  public long expiredFields;
  public long lazyFreed;
  public long dirty;
  public long netInputBytes;
  public long netOutputBytes;
  public long reads;
  public long writes;

  /** The total time that clients' commands have run, including what they waited for locks. */
  public long commandNanos;

  /** The number of event loop cycles, and their total duration excluding idle time. */
  public long cycles;

  public long cycleNanos;

  /** The longest cycle, and the most commands in one; a reset of the statistics clears them. */
  public long cycleNanosMax;

  public long cycleCommandsMax;

  /** This thread's zero-based index among the I/O threads, or -1 if it is not an I/O thread. */
  public int ioThread = -1;

  // The values of reads and writes at the last statistics reset.
  long readsAtReset;
  long writesAtReset;

  public final long[] calls;
  public final long[] nanos;
  public final long[] rejected;
  public final long[] failed;

  /** Latency histograms by command, created when it is first called while latencies are tracked. */
  final long[] @Nullable [] latencies;

  WorkerStats(int commandCount) {
    calls = new long[commandCount];
    nanos = new long[commandCount];
    rejected = new long[commandCount];
    failed = new long[commandCount];
    latencies = new long[commandCount][];
  }

  /** Counts a cycle of the event loop that ran this many commands. */
  public void cycled(long elapsedNanos, long ran) {
    cycles++;
    cycleNanos += elapsedNanos;
    cycleNanosMax = Math.max(cycleNanosMax, elapsedNanos);
    cycleCommandsMax = Math.max(cycleCommandsMax, ran);
  }

  /** Adds the counts from which rates are computed. */
  void addTo(long[] metrics) {
    metrics[Counter.COMMANDS.ordinal()] += commands;
    metrics[Counter.INPUT_BYTES.ordinal()] += netInputBytes;
    metrics[Counter.OUTPUT_BYTES.ordinal()] += netOutputBytes;
    metrics[Counter.CYCLES.ordinal()] += cycles;
    metrics[Counter.CYCLE_NANOS.ordinal()] += cycleNanos;
  }

  /** Returns the total number of calls of the commands with the given IDs. */
  public long callsOf(BitSet ids) {
    return ids.stream().mapToLong(id -> calls[id]).sum();
  }

  /** Adds the latency histograms of the commands with the given IDs into {@code counts}. */
  void addLatenciesTo(long[] counts, BitSet ids) {
    for (int id = ids.nextSetBit(0); id >= 0; id = ids.nextSetBit(id + 1)) {
      long[] buckets = latencies[id];
      if (buckets != null) {
        Arrays.setAll(counts, i -> counts[i] + buckets[i]);
      }
    }
  }

  /**
   * Resets the statistics that {@link StatsSnapshot} cannot reset by subtracting a baseline, such
   * as maximums.
   */
  void reset() {
    cycleNanosMax = 0;
    cycleCommandsMax = 0;
    readsAtReset = reads;
    writesAtReset = writes;
  }

  /**
   * Records the duration of a blocked command that has now finished. The call itself was counted
   * when the client blocked.
   */
  public void served(int command, long elapsedNanos, boolean track) {
    timed(command, elapsedNanos, 1, track);
  }

  /** Counts {@code times} calls of a command, with their total time. */
  public void called(int command, long elapsedNanos, int times, boolean track) {
    calls[command] += times;
    timed(command, elapsedNanos, times, track);
  }

  private void timed(int command, long elapsedNanos, int times, boolean track) {
    nanos[command] += elapsedNanos;
    if (track) {
      long[] buckets = latencies[command];
      if (buckets == null) {
        buckets = new long[LatencyHistogram.BUCKETS];
        latencies[command] = buckets;
      }
      buckets[LatencyHistogram.bucket(elapsedNanos / times)] += times;
    }
  }
}
