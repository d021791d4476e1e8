package io.hydrion.store;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.util.NonBlockingThreads;
import io.hydrion.util.Uninterruptibles;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Waits for shard locks on behalf of one command or task, without holding any lock. Until it is
 * closed, the waiter has a reservation on the locks that it has missed, so that younger commands
 * {@linkplain ShardLocks#yieldToWaiters let it go first}. Thread-safe.
 */
public final class LockWaiter implements AutoCloseable {
  /**
   * After this many misses, the waiter keeps all its reservations instead of only the latest. A
   * single miss may only mean that the holder was descheduled, which is no reason to hold up
   * others.
   */
  private static final int KEEPING_MISSES = 3;

  private static final AtomicLong TICKETS = new AtomicLong();

  @GuardedBy("this")
  private final List<ShardLock> reserved = new ArrayList<>(1);

  @GuardedBy("this")
  private int misses;

  @GuardedBy("this")
  private @Nullable ShardBusyException awaited;

  @GuardedBy("this")
  private @Nullable ShardLock starvingFor;

  /**
   * The waiter's place in the order of arrival, or {@link Long#MAX_VALUE} before its first wait.
   */
  private volatile long ticket = Long.MAX_VALUE;

  long ticket() {
    return ticket;
  }

  /**
   * Calls {@code retry} once, when another attempt to lock is worthwhile. The call may come at once
   * or from a thread that holds other locks, so it must only wake or schedule the real work.
   */
  public synchronized void whenFree(ShardBusyException miss, Runnable retry) {
    cancelCallback();
    awaited = miss;
    if (ticket == Long.MAX_VALUE) {
      ticket = TICKETS.incrementAndGet();
    }
    if (miss.hasYielded) {
      if (!miss.lock.reserved.awaitTurn(ticket, retry)) {
        retry.run();
      }
      return;
    }
    boolean isRepeated = reserved.contains(miss.lock);
    // Quick commands need not leave a lock idle while this waiter waits for another one.
    setStarving(isRepeated ? miss.lock : null);
    if (!isRepeated) {
      if (++misses <= KEEPING_MISSES) {
        cancelReservations();
      }
      reserved.add(miss.lock);
      miss.lock.reserved.add(ticket);
    }
    miss.lock.whenReleased(ticket, retry);
  }

  /**
   * Blocks the calling thread until another attempt to lock is worthwhile. Interrupts do not end
   * the wait.
   *
   * @param givesUp whether to return without waiting. The thread that makes it true must then call
   *     {@link ShardLocks#wakeWaiters}.
   */
  public void await(ShardBusyException miss, BooleanSupplier givesUp) {
    assert !NonBlockingThreads.isCurrent();
    CountDownLatch isFree = new CountDownLatch(1);
    whenFree(miss, isFree::countDown);
    if (!givesUp.getAsBoolean()) {
      Uninterruptibles.run(isFree::await);
    }
  }

  /**
   * Repeats an attempt to lock until it no longer throws {@link ShardBusyException}, and blocks the
   * calling thread in between.
   *
   * @param miss what the first attempt has thrown
   */
  public static void retry(ShardBusyException miss, Runnable attempt) {
    try (LockWaiter waiter = new LockWaiter()) {
      while (true) {
        waiter.await(miss, () -> false);
        try {
          attempt.run();
          return;
        } catch (ShardBusyException again) {
          miss = again;
        }
      }
    }
  }

  /** Stops waiting and gives up the reservations. The waiter may then be used again. */
  @Override
  public synchronized void close() {
    cancelCallback();
    setStarving(null);
    cancelReservations();
    misses = 0;
    ticket = Long.MAX_VALUE;
  }

  @GuardedBy("this")
  private void setStarving(@Nullable ShardLock lock) {
    if (lock != null) {
      lock.starving.incrementAndGet();
    }
    if (starvingFor != null) {
      starvingFor.starving.decrementAndGet();
    }
    starvingFor = lock;
  }

  @GuardedBy("this")
  private void cancelCallback() {
    if (awaited != null && awaited.hasYielded) {
      awaited.lock.reserved.cancel(ticket);
    } else if (awaited != null) {
      awaited.lock.cancel(ticket);
    }
    awaited = null;
  }

  @GuardedBy("this")
  private void cancelReservations() {
    reserved.forEach(lock -> lock.reserved.remove(ticket).forEach(Runnable::run));
    reserved.clear();
  }
}
