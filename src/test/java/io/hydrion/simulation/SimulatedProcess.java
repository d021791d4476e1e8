package io.hydrion.simulation;

import static java.util.Objects.requireNonNull;

import io.hydrion.util.time.Clock;
import java.lang.reflect.Constructor;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A process with a clock of its own. Its threads are virtual threads, which the {@link Timeline}
 * runs one at a time until they block. A kill or a pause stops them wherever they are.
 */
public final class SimulatedProcess implements Clock {
  /**
   * The maximum random delay before a runnable thread is scheduled. It varies the order of the
   * threads.
   */
  private static final long LATENCY_NANOS_MAX = 50_000;

  private static @Nullable SimulatedProcess current;

  final Timeline timeline;
  final Host host;
  final long startedNanos;
  final Monitors monitors = new Monitors();
  final SimulatedSockets sockets = new SimulatedSockets(this);
  private final long originNanos;
  private final List<Runnable> exitListeners = new ArrayList<>();
  private final Thread.Builder threads;
  private long resumeNanos;
  private boolean isAlive = true;

  SimulatedProcess(Timeline timeline, Host host) {
    this.timeline = timeline;
    this.host = host;
    startedNanos = timeline.nanos();
    originNanos = timeline.random.nextLong(1L << 50);
    threads = threadsOn(task -> at(timeline.random.nextLong(LATENCY_NANOS_MAX), task));
  }

  /**
   * Uses reflection to give virtual threads a custom scheduler, for which the JDK has no public
   * API. Child threads inherit the scheduler.
   */
  private static Thread.Builder threadsOn(Executor scheduler) {
    try {
      Constructor<?> constructor =
          Thread.ofVirtual().getClass().getDeclaredConstructor(Executor.class);
      constructor.setAccessible(true);
      return (Thread.Builder) constructor.newInstance(scheduler);
    } catch (ReflectiveOperationException e) {
      throw new LinkageError("This JDK lets nobody schedule virtual threads", e);
    }
  }

  /** Returns the simulated process to which the calling thread belongs. */
  public static SimulatedProcess current() {
    return requireNonNull(current);
  }

  public Host host() {
    return host;
  }

  public Random random() {
    return timeline.random;
  }

  private Timeline.Event at(long delayNanos, Runnable task) {
    return timeline.after(
        delayNanos,
        () -> {
          if (isAlive && !isRunning()) {
            at(resumeNanos - timeline.nanos(), task);
          } else if (isAlive) {
            current = this;
            task.run();
          }
        });
  }

  Thread newThread(Runnable task) {
    return threads.unstarted(task);
  }

  /** Runs a task in a new thread. */
  void spawn(Runnable task) {
    threads.start(task);
  }

  /** Creates a single-threaded executor in this simulated process. */
  public Executor newLoop() {
    return new ThreadPoolExecutor(
        1, 1, 0, TimeUnit.SECONDS, new LinkedBlockingQueue<>(), this::newThread);
  }

  /**
   * Submits a task to an executor after a delay on this process's clock. Returns an action that
   * cancels it.
   */
  public Runnable schedule(long nanos, Executor executor, Runnable task) {
    return at((long) Math.ceil(nanos / host.clockRate), () -> executor.execute(task))::cancel;
  }

  @Override
  public void park(long nanos) {
    if (nanos > 0) {
      Thread thread = Thread.currentThread();
      Runnable cancel = schedule(nanos, Runnable::run, () -> LockSupport.unpark(thread));
      LockSupport.park();
      cancel.run();
    }
  }

  /**
   * Polls a condition at the given period until it holds, and returns false on timeout. Like a sync
   * on a frozen disk, it ignores interrupts: an interrupted thread would never park, and so the
   * simulated time would stand still.
   */
  boolean await(BooleanSupplier condition, long periodNanos, long nanosMax) {
    long began = nanos();
    boolean isInterrupted = false;
    try {
      while (!condition.getAsBoolean()) {
        long left = nanosMax - (nanos() - began);
        if (left <= 0) {
          return false;
        }
        isInterrupted |= Thread.interrupted();
        park(Math.min(left, periodNanos));
      }
      return true;
    } finally {
      if (isInterrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  @Override
  public long nanos() {
    return originNanos + (long) (timeline.nanos() * host.clockRate);
  }

  @Override
  public long micros() {
    return host.micros();
  }

  @Override
  public long millis() {
    return micros() / 1000;
  }

  /** Returns whether this process is alive and not paused. */
  public boolean isRunning() {
    return isAlive && timeline.nanos() >= resumeNanos;
  }

  boolean isAlive() {
    return isAlive;
  }

  void pause(long nanos) {
    resumeNanos = Math.max(resumeNanos, timeline.nanos() + nanos);
  }

  void onExit(Runnable listener) {
    exitListeners.add(listener);
  }

  void kill() {
    isAlive = false;
    exitListeners.forEach(Runnable::run);
    exitListeners.clear();
  }
}
