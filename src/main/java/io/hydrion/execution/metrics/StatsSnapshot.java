package io.hydrion.execution.metrics;

import io.hydrion.protocol.spec.CommandSpec;
import org.jspecify.annotations.Nullable;

/** The sums of all threads' counters at one moment, minus those at the last reset. */
public final class StatsSnapshot {
  final WorkerStats sum;

  /** Creates a snapshot with all counters at zero, for a command table of the given size. */
  StatsSnapshot(int commandCount) {
    sum = new WorkerStats(commandCount);
  }

  /** Adds the counters of a thread. */
  void add(WorkerStats part) {
    add(part, 1);
  }

  /** Adds the counters of another snapshot to this one. */
  void add(StatsSnapshot part) {
    add(part.sum, 1);
  }

  /**
   * Subtracts a baseline from all counters except the dirty count, which only saving a snapshot
   * resets.
   */
  void subtract(StatsSnapshot base) {
    long dirty = sum.dirty;
    add(base.sum, -1);
    sum.dirty = dirty;
  }

  void reset() {
    sum.reset();
  }

  void addTo(long[] metrics) {
    sum.addTo(metrics);
  }

  private void add(WorkerStats part, int sign) {
    sum.commands += sign * part.commands;
    sum.keyspaceHits += sign * part.keyspaceHits;
    sum.keyspaceMisses += sign * part.keyspaceMisses;
    sum.expiredKeys += sign * part.expiredKeys;
    sum.expiredFields += sign * part.expiredFields;
    sum.lazyFreed += sign * part.lazyFreed;
    sum.dirty += sign * part.dirty;
    sum.netInputBytes += sign * part.netInputBytes;
    sum.netOutputBytes += sign * part.netOutputBytes;
    sum.reads += sign * part.reads;
    sum.writes += sign * part.writes;
    sum.commandNanos += sign * part.commandNanos;
    sum.cycles += sign * part.cycles;
    sum.cycleNanos += sign * part.cycleNanos;
    sum.cycleNanosMax = Math.max(sum.cycleNanosMax, part.cycleNanosMax);
    sum.cycleCommandsMax = Math.max(sum.cycleCommandsMax, part.cycleCommandsMax);
    plus(sum.calls, part.calls, sign);
    plus(sum.nanos, part.nanos, sign);
    plus(sum.rejected, part.rejected, sign);
    plus(sum.failed, part.failed, sign);
    plusLatencies(part.latencies, sign);
  }

  private static void plus(long[] to, long[] from, int sign) {
    for (int i = 0; i < to.length; i++) {
      to[i] += sign * from[i];
    }
  }

  private void plusLatencies(long[] @Nullable [] from, int sign) {
    for (int i = 0; i < from.length; i++) {
      long[] buckets = from[i];
      if (buckets != null) {
        long[] to = sum.latencies[i];
        if (to == null) {
          to = new long[LatencyHistogram.BUCKETS];
          sum.latencies[i] = to;
        }
        plus(to, buckets, sign);
      }
    }
  }

  /** How many commands have run. */
  public long commands() {
    return sum.commands;
  }

  public long keyspaceHits() {
    return sum.keyspaceHits;
  }

  public long keyspaceMisses() {
    return sum.keyspaceMisses;
  }

  public long expiredKeys() {
    return sum.expiredKeys;
  }

  /** How many expired hash fields have been removed. */
  public long expiredFields() {
    return sum.expiredFields;
  }

  /** How many freed values Redis would have freed in the background. */
  public long lazyFreed() {
    return sum.lazyFreed;
  }

  /** How many changes have been made to keys since the server started. */
  public long dirty() {
    return sum.dirty;
  }

  public long netInputBytes() {
    return sum.netInputBytes;
  }

  public long netOutputBytes() {
    return sum.netOutputBytes;
  }

  /** How many times bytes were read from a connection. */
  public long reads() {
    return sum.reads;
  }

  /** How many times replies were written to a socket. */
  public long writes() {
    return sum.writes;
  }

  /** How long clients' commands have run, in nanoseconds. */
  public long commandNanos() {
    return sum.commandNanos;
  }

  /** How many cycles the event loops have had. */
  public long cycles() {
    return sum.cycles;
  }

  /** How long all cycles took, without waiting for something to read, in nanoseconds. */
  public long cycleNanos() {
    return sum.cycleNanos;
  }

  /** How long the longest cycle took, in nanoseconds. */
  public long cycleNanosMax() {
    return sum.cycleNanosMax;
  }

  /** The most commands that ran in one cycle. */
  public long cycleCommandsMax() {
    return sum.cycleCommandsMax;
  }

  /** How many times a command has run. */
  public long calls(CommandSpec command) {
    return sum.calls[command.id()];
  }

  /** The total time of all calls of a command, in nanoseconds. */
  public long nanos(CommandSpec command) {
    return sum.nanos[command.id()];
  }

  /** How many calls of a command were rejected before it ran. */
  public long rejected(CommandSpec command) {
    return sum.rejected[command.id()];
  }

  /** How many calls of a command replied with an error. */
  public long failed(CommandSpec command) {
    return sum.failed[command.id()];
  }

  /** The latency histogram of a command; null when none was tracked. */
  public @Nullable LatencyHistogram latencies(CommandSpec command) {
    long[] buckets = sum.latencies[command.id()];
    if (buckets == null) {
      return null;
    }
    LatencyHistogram counts = new LatencyHistogram(buckets);
    return counts.total() > 0 ? counts : null;
  }
}
