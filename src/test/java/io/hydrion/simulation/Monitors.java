package io.hydrion.simulation;

import static io.hydrion.simulation.SimulatedProcess.current;
import static java.util.Objects.requireNonNull;

import java.util.IdentityHashMap;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Stands in for the monitors of a process. The JVM's own would wake their waiters from a real
 * thread, at a moment that no seed decides.
 */
public final class Monitors {
  private static final class Monitor {
    final ReentrantLock lock = new ReentrantLock();
    final Condition notified = lock.newCondition();
    int entries;
  }

  private final IdentityHashMap<Object, Monitor> inUse = new IdentityHashMap<>();

  Monitors() {}

  private static Monitor of(Object object) {
    return requireNonNull(current().monitors.inUse.get(object));
  }

  @SuppressWarnings("LockNotBeforeTry") // exit unlocks it
  public static void enter(Object object) {
    Monitor monitor = current().monitors.inUse.computeIfAbsent(object, any -> new Monitor());
    monitor.entries++;
    monitor.lock.lock();
  }

  public static void exit(Object object) {
    Monitor monitor = of(object);
    monitor.lock.unlock();
    if (--monitor.entries == 0) {
      current().monitors.inUse.remove(object);
    }
  }

  @Replaces(Thread.class)
  public static boolean holdsLock(Object object) {
    Monitor monitor = current().monitors.inUse.get(object);
    return monitor != null && monitor.lock.isHeldByCurrentThread();
  }

  @Replaces(Object.class)
  @SuppressWarnings("WaitNotInLoop") // the caller has the loop
  public static void wait(Object object) throws InterruptedException {
    of(object).notified.await();
  }

  /** Its timeout is a spurious wake-up for other waiters. */
  @Replaces(Object.class)
  public static void wait(Object object, long millis) throws InterruptedException {
    Runnable cancel =
        current()
            .schedule(
                millis == 0 ? Long.MAX_VALUE : millis * Timeline.MILLI,
                current()::spawn,
                () -> {
                  enter(object);
                  notifyAll(object);
                  exit(object);
                });
    try {
      wait(object);
    } finally {
      cancel.run();
    }
  }

  @Replaces(Object.class)
  public static void notify(Object object) {
    of(object).notified.signal();
  }

  @Replaces(Object.class)
  public static void notifyAll(Object object) {
    of(object).notified.signalAll();
  }
}
