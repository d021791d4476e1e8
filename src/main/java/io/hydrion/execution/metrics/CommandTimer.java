package io.hydrion.execution.metrics;

import io.hydrion.execution.state.ServerFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.util.time.Clock;

/** Times and counts the commands of one thread. */
public final class CommandTimer {
  /*
   * Reading the clock costs a tenth of a short command, so consecutive constant-time commands are
   * timed as a group, called a run, whose time is divided equally among them. A command that can
   * take long, or has long arguments or a long reply, is timed individually. So is every command if
   * a command log or the latency monitor has a threshold that grouped commands could reach.
   *
   * A run does not span several clients. That would save 1 % of the CPU, but SLOWLOG would charge
   * one client for another's time.
   */
  private static final int RUN_MAX = 64;
  private static final int GROUPED_BYTES_MAX = 4096;
  private static final long GROUPED_NANOS_MAX = 1000;

  /** Returned instead of a duration for a command that is timed as part of a group. */
  public static final long IN_RUN = -1;

  private final Clock clock;
  private final ServerFlags flags;
  private final WorkerStats stats;
  private final int[] run = new int[RUN_MAX];
  private int runLength;
  private long lastNanos;
  private long timeSliceBeganNanos;
  private long timeSliceNanosMax = Long.MAX_VALUE;
  private boolean timeSliceOver;

  public CommandTimer(Clock clock, ServerFlags flags, WorkerStats stats) {
    this.clock = clock;
    this.flags = flags;
    this.stats = stats;
  }

  // ---- time slices

  /** Begins a client's time slice. */
  public void beginTimeSlice() {
    begin(clock.nanos());
    timeSliceOver = false;
  }

  /** Starts timing commands; the first has been running since the given time. */
  public void begin(long sinceNanos) {
    runLength = 0;
    lastNanos = sinceNanos;
    timeSliceBeganNanos = sinceNanos;
  }

  /**
   * Sets how long one client's commands may run before its time slice ends. Unlimited by default.
   */
  public void setTimeSliceNanos(long ns) {
    timeSliceNanosMax = ns;
  }

  public void endTimeSlice() {
    timeSliceOver = true;
  }

  /** Whether the client's remaining commands have to wait for its next time slice. */
  public boolean isTimeSliceOver() {
    return timeSliceOver;
  }

  private void checkTimeSlice(long now) {
    if (now - timeSliceBeganNanos > timeSliceNanosMax) {
      timeSliceOver = true;
    }
  }

  // ---- commands

  /**
   * Returns the last clock reading, which is the start time of the next command if that is timed
   * individually.
   */
  public long lastNanos() {
    return lastNanos;
  }

  /** Ends the current group of jointly timed commands, and times the next command from now. */
  public void restart() {
    if (runLength > 0) {
      endRun(clock.nanos(), Long.MAX_VALUE);
    } else {
      lastNanos = clock.nanos();
    }
  }

  /**
   * Called before a command runs. Ends the current group of jointly timed commands if it is full or
   * the command may be slow.
   */
  public void calling(CommandSpec command) {
    if (runLength > 0 && (!command.isConstantTime() || runLength == RUN_MAX)) {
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
    if (command.isConstantTime()
        && bytes < GROUPED_BYTES_MAX
        && !flags.timesEachCommand()
        && !isRetry) {
      // End the group of jointly timed commands if it is full. Outside a transaction, that was
      // already done before the command ran.
      if (runLength == RUN_MAX) {
        endRun(clock.nanos(), Long.MAX_VALUE);
      }
      run[runLength++] = command.id();
      return IN_RUN;
    }
    long now = clock.nanos();
    // This command is timed individually, for example because of a long reply, so end the pending
    // group of jointly timed commands.
    if (runLength > 0) {
      endRun(now, GROUPED_NANOS_MAX);
    }
    // Measure EXEC from its own start, since its nested commands have advanced lastNanos.
    long elapsed = now - (command.isConstantTime() ? lastNanos : began);
    lastNanos = now;
    checkTimeSlice(now);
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
      endRun(now, GROUPED_NANOS_MAX);
    }
    long elapsed = now - lastNanos;
    lastNanos = now;
    if (!isRetry) {
      stats.called(command.id(), elapsed, 1, false);
    }
  }

  /** Ends the time slice, and records the time of any commands not yet accounted for. */
  public void end() {
    if (runLength > 0) {
      endRun(clock.nanos(), Long.MAX_VALUE);
    }
    stats.commandNanos += elapsedNanos();
  }

  /** Returns the time from the beginning of the time slice to the last clock reading. */
  public long elapsedNanos() {
    return lastNanos - timeSliceBeganNanos;
  }

  /**
   * Divides the elapsed time equally among a group of jointly timed commands, up to a maximum for
   * each.
   */
  private void endRun(long now, long eachMaxNanos) {
    long each = Math.min((now - lastNanos) / runLength, eachMaxNanos);
    lastNanos = eachMaxNanos == Long.MAX_VALUE ? now : lastNanos + each * runLength;
    checkTimeSlice(now);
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
