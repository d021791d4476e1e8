package io.hydrion.execution;

import io.hydrion.execution.metrics.WorkerStats;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.util.time.Clock;

/** Times and counts the commands of one thread. */
public final class CommandTimer {
  /*
   * Reading the clock costs a tenth of a short command, so brief commands are timed in runs: the
   * time of a run is divided equally among its commands. A command that can take long, or whose
   * arguments or reply are long, is timed alone, and so is every command when the threshold of a
   * command log or the latency monitor is below what the commands of a run can reach.
   */
  private static final int RUN_MAX = 64;
  private static final int BRIEF_BYTES_MAX = 4096;
  private static final long BRIEF_NANOS_MAX = 1000;

  /** Returned for a command that is timed in a run. */
  public static final long IN_RUN = -1;

  private final Clock clock;
  private final ServerFlags flags;
  private final WorkerStats stats;
  private final int[] run = new int[RUN_MAX];
  private int runLength;
  private long lastNanos;
  private long turnBeganNanos;
  private long turnNanosMax = Long.MAX_VALUE;
  private boolean turnOver;

  public CommandTimer(Clock clock, ServerFlags flags, WorkerStats stats) {
    this.clock = clock;
    this.flags = flags;
    this.stats = stats;
  }

  // ---- turns

  /** Begins a client's turn. */
  public void beginTurn() {
    begin(clock.nanos());
    turnOver = false;
  }

  /** Starts timing commands; the first has been running since the given time. */
  public void begin(long sinceNanos) {
    runLength = 0;
    lastNanos = sinceNanos;
    turnBeganNanos = sinceNanos;
  }

  /**
   * Ends a client's turn once its commands have run for this long; by default a turn never ends.
   */
  public void setTimeSliceNanos(long ns) {
    turnNanosMax = ns;
  }

  public void endTurn() {
    turnOver = true;
  }

  /** Whether the remaining commands have to wait for another turn. */
  public boolean isTimeSliceOver() {
    return turnOver;
  }

  private void checkTurn(long now) {
    if (now - turnBeganNanos > turnNanosMax) {
      turnOver = true;
    }
  }

  // ---- commands

  /** When the command about to run began, if it is timed alone. */
  public long lastNanos() {
    return lastNanos;
  }

  /** Ends the current run; the next command is timed from now. */
  public void restart() {
    if (runLength > 0) {
      endRun(clock.nanos(), Long.MAX_VALUE);
    } else {
      lastNanos = clock.nanos();
    }
  }

  /** Called before a command runs. */
  public void calling(CommandSpec command) {
    if (runLength > 0 && (!command.isBrief() || runLength == RUN_MAX)) {
      endRun(clock.nanos(), Long.MAX_VALUE);
    }
  }

  /**
   * Counts a command that has just run.
   *
   * @param bytes the length of its arguments and its reply
   * @param began when it began, if it is timed alone
   * @param isRetry whether it was already counted when its client blocked
   * @return how long it took in ns, or {@link #IN_RUN}
   */
  public long called(CommandSpec command, long bytes, long began, boolean isRetry) {
    if (command.isBrief() && bytes < BRIEF_BYTES_MAX && !flags.timesEachCommand() && !isRetry) {
      if (runLength == RUN_MAX) { // inside a transaction
        endRun(clock.nanos(), Long.MAX_VALUE);
      }
      run[runLength++] = command.id();
      return IN_RUN;
    }
    long now = clock.nanos();
    if (runLength > 0) { // a brief command with a long reply, at the end of a run
      endRun(now, BRIEF_NANOS_MAX);
    }
    // A transaction began before its commands.
    long elapsed = now - (command.isBrief() ? lastNanos : began);
    lastNanos = now;
    checkTurn(now);
    if (isRetry) {
      stats.served(command.id(), elapsed, flags.tracksLatency());
    } else {
      stats.called(command.id(), elapsed, 1, flags.tracksLatency());
    }
    return elapsed;
  }

  /**
   * Counts a command that blocks its client; its latency is known when the client is served. A
   * retry that keeps waiting is not counted again.
   */
  public void waits(CommandSpec command, boolean isRetry) {
    long now = clock.nanos();
    if (runLength > 0) {
      endRun(now, BRIEF_NANOS_MAX);
    }
    long elapsed = now - lastNanos;
    lastNanos = now;
    if (!isRetry) {
      stats.called(command.id(), elapsed, 1, false);
    }
  }

  /** Ends the current run, if any, and the turn. */
  public void end() {
    if (runLength > 0) {
      endRun(clock.nanos(), Long.MAX_VALUE);
    }
    stats.commandNanos += lastNanos - turnBeganNanos;
  }

  /** Divides the time of a run among its brief commands, up to a maximum for each. */
  private void endRun(long now, long eachMaxNanos) {
    long each = Math.min((now - lastNanos) / runLength, eachMaxNanos);
    lastNanos = eachMaxNanos == Long.MAX_VALUE ? now : lastNanos + each * runLength;
    checkTurn(now);
    boolean track = flags.tracksLatency();
    for (int i = 0; i < runLength; ) {
      int command = run[i];
      int from = i;
      while (i < runLength && run[i] == command) {
        i++;
      }
      stats.called(command, each * (i - from), i - from, track);
    }
    runLength = 0;
  }
}
