package io.hydrion.simulation;

import static io.hydrion.simulation.SimulatedProcess.current;
import static java.util.Objects.requireNonNull;

import java.util.IdentityHashMap;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Replaces the Java object monitors of a simulated process. The JVM's own monitors would wake
 * waiters from a real thread, which is not deterministic.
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

  @SuppressWarnings("LockNotBeforeTry") // exit() releases the lock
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
  @SuppressWarnings("WaitNotInLoop") // the caller waits in a loop
  public static void wait(Object object) throws InterruptedException {
    of(object).notified.await();
  }

  /**
   * Simulates a timed {@code Object.wait}. The timeout wakes all waiters, which is a spurious
   * wake-up for the others.
   */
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
