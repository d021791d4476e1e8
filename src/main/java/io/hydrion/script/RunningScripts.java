package io.hydrion.script;

import static io.hydrion.config.Directives.BUSY_REPLY_THRESHOLD;

import io.hydrion.execution.CommandExecutor;
import io.hydrion.execution.Request;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.Worker;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.memory.Heap;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Scheduler;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The scripts and functions that are running. When one runs longer than busy-reply-threshold, other
 * commands are refused until it ends or is killed. Thread-safe.
 */
final class RunningScripts {
  static final String BUSY_SCRIPT =
      "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.";
  static final String BUSY_FUNCTION =
      "BUSY Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN NOSAVE.";

  private static final String KILLED = "ERR Script killed by user with SCRIPT KILL...";

  private static final Logger LOG = LoggerFactory.getLogger(RunningScripts.class);
  private static final long CHECK_MILLIS = 20;

  /**
   * A script that has run for this long is in the way: it leaves its event loop, and can be killed.
   */
  private static final long SHORT_MILLIS_MAX = 100;

  /** How long shutdown waits for scripts that have performed writes. */
  private static final long CLOSE_MILLIS = 1000;

  private static final Comparator<ScriptRun> OLDEST_FIRST =
      Comparator.comparingLong((ScriptRun run) -> run.beganNanos)
          .thenComparingInt(run -> -run.checks);

  private final ServerContext context;
  private final CommandExecutor executor;
  private final Scheduler timers;

  /**
   * The hosts that have run a script since the watchdog's last check. Registering each run instead
   * would cost more than a short script.
   */
  private final Set<LuaHost> hosts = ConcurrentHashMap.newKeySet();

  private final AtomicBoolean isWatched = new AtomicBoolean();
  private volatile @Nullable ScriptRun slow;
  private volatile boolean isClosed;

  /** Whether the latest check has found a slow script, which may be between two threads now. */
  private volatile boolean hasSeenSlow;

  /** The number of calls of {@link #killingSlowReaders} in progress. */
  private final AtomicInteger killRequests = new AtomicInteger();

  RunningScripts(ServerContext context, CommandExecutor executor) {
    this.executor = executor;
    timers = context.timers();
    this.context = context;
  }

  /** Watches a run, which has just become its host's current one. */
  void begin(ScriptRun run) {
    if (!run.host.isWatched) {
      watch(run.host);
    }
    if (isClosed) {
      run.kill(KILLED);
    }
  }

  private synchronized void watch(LuaHost host) {
    host.isWatched = true;
    hosts.add(host);
    scheduleWatchdog();
  }

  /** Stops watching the idle hosts. Of this and {@link #begin}, one sees the other's write. */
  private synchronized void forgetIdleHosts() {
    for (LuaHost host : hosts) {
      host.isWatched = false;
      if (host.current() == null) {
        hosts.remove(host);
      } else {
        host.isWatched = true;
      }
    }
  }

  private List<ScriptRun> running() {
    return hosts.stream().map(LuaHost::current).filter(Objects::nonNull).toList();
  }

  private static boolean isRunning(ScriptRun run) {
    return run.host.current() == run;
  }

  /** Called when a run is no longer its host's current one. */
  void end(ScriptRun run) {
    if (isClosed && run.killError() != null && run.hasWritten()) {
      // Never propagate the partial effects of a killed script.
      run.caller.worker().effects().abandon();
      run.session.cutOff();
    }
    if (slow != null || (context.flags().restrictions() & ServerFlags.BUSY) != 0) {
      // Clear the BUSY state before replying, or the client's next command would be refused.
      findSlow();
    }
  }

  private void scheduleWatchdog() {
    if (!isWatched.get() && isWatched.compareAndSet(false, true)) {
      timers.after(CHECK_MILLIS, this::runWatchdog);
    }
  }

  private void runWatchdog() {
    // Clear isWatched before checking the running scripts, so that a script that starts meanwhile
    // schedules the watchdog again.
    isWatched.set(false);
    findSlow();
    ScriptRun found = slow;
    if (found != null && killRequests.get() > 0) {
      found.tryKill(KILLED);
    }
    List<ScriptRun> runs = running();
    runs.forEach(run -> run.checks = run.checks + 1);
    List<ScriptRun> overdue = runs.stream().filter(run -> millis(run) >= SHORT_MILLIS_MAX).toList();
    hasSeenSlow = !overdue.isEmpty();
    overdue.forEach(ScriptRun::tryAbandon);
    stopIfHeapIsExhausted(runs);
    forgetIdleHosts();
    if (!hosts.isEmpty()) {
      scheduleWatchdog();
    }
  }

  /**
   * Kills long-running scripts that hold much memory, if the heap is exhausted. This covers what
   * their own accounting misses, such as many scripts growing at once.
   */
  private void stopIfHeapIsExhausted(List<ScriptRun> runs) {
    List<ScriptRun> suspects =
        runs.stream()
            .filter(
                run ->
                    millis(run) >= CHECK_MILLIS && run.host.lua().heldBytes() > Heap.UNCHECKED_MAX)
            .toList();
    if (!suspects.isEmpty() && Heap.isExhausted()) {
      // If the heap is full because of stored keys rather than script memory, do not kill scripts
      // that have written: eviction frees memory as they go, and killing them would leave their
      // writes half done.
      boolean isStoreAtFault =
          context.budget().work().available() >= 0 && !context.budget().isWithinLimit();
      for (ScriptRun run : suspects) {
        if (!run.tryKill(NoMemoryException.WORK_ERROR) && !isStoreAtFault) {
          run.kill(NoMemoryException.WORK_ERROR);
        }
      }
    }
  }

  /** Starts or stops refusing other commands, depending on whether a script has run too long. */
  private synchronized void findSlow() {
    long thresholdMillis = context.settings().get(BUSY_REPLY_THRESHOLD);
    ScriptRun oldest = oldest();
    boolean isSlow = oldest != null && thresholdMillis > 0 && millis(oldest) >= thresholdMillis;
    ScriptRun found = isSlow ? oldest : null;
    if (found == slow) {
      return;
    }
    slow = found;
    // Check again: the script may have ended before it was marked as slow.
    if (found != null && !isRunning(found)) {
      findSlow();
      return;
    }
    if (found != null) {
      LOG.warn(
          "Slow script detected: still in execution after {} milliseconds. You can try killing the"
              + " script using the {} command. Script name is: {}.",
          millis(found),
          found.isFunction ? "FUNCTION KILL" : "SCRIPT KILL",
          found.name);
    }
    context.flags().setBusy(busyError());
    if (found != null) {
      context.keyspace().locks().wakeWaiters(); // the suspended commands are now refused
    }
  }

  /** The error for commands that are refused because of a slow script; null when none is slow. */
  @Nullable String busyError() {
    ScriptRun run = slow;
    return run == null ? null : run.isFunction ? BUSY_FUNCTION : BUSY_SCRIPT;
  }

  long millis(ScriptRun run) {
    return TimeUnit.NANOSECONDS.toMillis(context.clock().nanos() - run.beganNanos);
  }

  /** The longest-running script, or null if none is running. */
  private @Nullable ScriptRun oldest() {
    return running().stream().min(OLDEST_FIRST).orElse(null);
  }

  /**
   * Answers a command that is about the running script. Redis runs such a command only between
   * scripts, or once one is slow, so it first waits a moment for the longest-running script to end.
   *
   * @param answer gets that script if it is still running, or else null
   */
  void inspect(
      Request request, RespWriter out, BiConsumer<@Nullable ScriptRun, RespWriter> answer) {
    ScriptRun run = suspect();
    if (run != null && isOverdue(run)) {
      answer.accept(run, out);
    } else if (!request.suspension().mayBlock() || (run == null && !isScriptExpected())) {
      answer.accept(null, out);
    } else {
      AtomicReference<@Nullable ScriptRun> found = new AtomicReference<>();
      request
          .suspension()
          .await(
              () -> found.set(awaitOverdue()), (again, reply) -> answer.accept(found.get(), reply));
    }
  }

  /**
   * Returns the script that an operator is after: the longest-running one. Among slow scripts, one
   * that can be killed comes first.
   */
  private @Nullable ScriptRun suspect() {
    return running().stream()
        .filter(run -> !run.isAbandoned())
        .min(
            Comparator.comparing((ScriptRun run) -> !isOverdue(run))
                .thenComparing(ScriptRun::hasWritten)
                .thenComparing(OLDEST_FIRST))
        .orElse(null);
  }

  private boolean isScriptExpected() {
    return hasSeenSlow || executor.hasLongCommands();
  }

  private boolean isOverdue(ScriptRun run) {
    return run == slow || millis(run) >= SHORT_MILLIS_MAX;
  }

  /** Waits a moment for a script to become overdue. Returns null if all scripts end in time. */
  private @Nullable ScriptRun awaitOverdue() {
    ScriptRun run = suspect();
    long waitedMillis = 0; // counted here as well, because the server's clock may stand still
    for (int i = 0; i < 2 * SHORT_MILLIS_MAX && (run != null || isScriptExpected()); i++) {
      if (run != null && (isOverdue(run) || waitedMillis >= SHORT_MILLIS_MAX)) {
        return run;
      }
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1));
      ScriptRun next = suspect();
      waitedMillis = next == run ? waitedMillis + 1 : 0;
      run = next;
    }
    return null;
  }

  /**
   * Kills the longest-running script, unless it has performed a write. If the server is BUSY, the
   * others that have not written are killed too, because Redis would have refused them.
   *
   * @param isFunction whether it must be a function rather than a script
   */
  void kill(Request request, RespWriter out, boolean isFunction) {
    inspect(request, out, (run, reply) -> reply.okOr(kill(run, isFunction)));
  }

  /** Returns the error reply, or null if the script will stop soon. */
  private @Nullable String kill(@Nullable ScriptRun run, boolean isFunction) {
    boolean isBusy = slow != null;
    if (run == null) {
      return "NOTBUSY No scripts in execution right now.";
    } else if (run.isFunction != isFunction && !run.hasWritten()) {
      return run.isFunction ? BUSY_FUNCTION : BUSY_SCRIPT;
    }
    List<ScriptRun> others = isBusy ? running() : List.of();
    if (!run.tryKill(KILLED)) {
      return "UNKILLABLE Sorry the script already executed write commands against the dataset. You"
          + " can either wait the script termination or kill the server in a hard way using the"
          + " SHUTDOWN NOSAVE command.";
    }
    LOG.info("Lua script killed by user with SCRIPT KILL.");
    others.forEach(each -> each.tryKill(KILLED));
    return null;
  }

  /** Runs a task, and meanwhile kills each slow script that has not written. */
  boolean killingSlowReaders(BooleanSupplier task) {
    killRequests.incrementAndGet();
    try {
      return task.getAsBoolean();
    } finally {
      killRequests.decrementAndGet();
    }
  }

  /**
   * Waits for the currently running scripts to end, for at most about {@code millis} ms. A script
   * that has ended by then no longer makes the server BUSY.
   */
  void awaitEnd(long millis) {
    List<ScriptRun> runs = running();
    for (long i = 0; i < millis && runs.stream().anyMatch(RunningScripts::isRunning); i++) {
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1));
    }
    findSlow(); // the script's own thread may not have come to this yet
  }

  /** Kills all scripts. Those that have performed writes get a short grace period first. */
  void close() {
    isClosed = true;
    running().forEach(run -> run.tryKill(KILLED));
    awaitEnd(CLOSE_MILLIS);
    running().forEach(run -> run.kill(KILLED));
  }

  boolean hasOverdue() {
    return running().stream().anyMatch(this::isOverdue);
  }

  /** Whether a script has occupied a worker's thread for long. */
  boolean occupies(Worker worker) {
    return !hosts.isEmpty()
        && running().stream().anyMatch(run -> run.caller.worker() == worker && isOverdue(run));
  }
}
