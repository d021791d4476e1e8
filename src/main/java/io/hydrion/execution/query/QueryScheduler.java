package io.hydrion.execution.query;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.memory.WorkMemory;
import io.hydrion.util.time.Clock;
import java.util.Comparator;
import java.util.HashSet;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Shares the cores and the work-memory among the queries that run in the background, so that a
 * short query overtakes long ones. Thread-safe.
 */
final class QueryScheduler {
  /*
   * A thread gets its first time slice at once, so most queries never queue. After each slice it
   * queues for one of the slots, of which there are as many as cores. Its queue priority is the
   * current time plus the time that its query has used, up to a limit: short queries come first,
   * and long ones do not starve.
   *
   * A thread that is blocked, on a lock, the network or its helpers, does not occupy its slot. So a
   * query may wait for anything without telling the scheduler, and nothing can deadlock here. Nor
   * does a thread that has run far beyond its slice, in code that never yields.
   *
   * Queries that advance together need their memory together, and could all fail although each
   * would fit alone. So once queries hold a quarter of what they could have, one at a time gets a
   * head start, and the others wait before they grow beyond a fair share. The head start is
   * limited, since that query may never end, or may wait for the others.
   *
   * Thread.yield between the slices of virtual threads is no substitute. It has no priorities, so a
   * new query waited for up to four seconds behind two long ones.
   */
  static final long SLICE_NANOS = 2_000_000;

  private static final long IDLE_NANOS = 20_000;
  private static final long OVERDUE_NANOS = 10 * SLICE_NANOS;
  private static final long PENALTY_NANOS_MAX = 200_000_000;

  private static final long HEAD_START_NANOS = 2_000_000_000;

  /** How often a waiting thread checks its query's deadline, and looks for blocked threads. */
  static final long POLL_NANOS = 20_000_000;

  /** The CPU time used by all threads of one query, and its scheduling state. */
  static final class Usage {
    private final AtomicLong nanos = new AtomicLong();
    private volatile boolean isQueued;

    /**
     * Whether the query has been given priority for memory (its head start). From then on it never
     * waits for memory.
     */
    private volatile boolean mayGrow;

    /** Whether one of the query's threads is waiting for a time slice or for memory. */
    boolean isQueued() {
      return isQueued;
    }
  }

  /** A thread that works for queries. */
  private static final class Participant {
    final Thread thread = Thread.currentThread();
    volatile long sliceBeganNanos;
    long priority;
    long sequence;
    boolean hasQueued;

    /** True from when the thread is granted a CPU slot until it has woken up. */
    volatile boolean isWaking;

    boolean occupiesSlot(long now) {
      return isWaking
          || (thread.getState() == Thread.State.RUNNABLE && now - sliceBeganNanos < OVERDUE_NANOS);
    }
  }

  private final int slots;
  private final Clock clock;
  private final WorkMemory work;
  private final BooleanSupplier holdsLocks;
  private final AtomicInteger participants = new AtomicInteger();

  // Each server needs its own ThreadLocal, and its values are removed after use.
  @SuppressWarnings("ThreadLocalUsage")
  private final ThreadLocal<@Nullable Participant> current = new ThreadLocal<>();

  /** The query that currently has priority for memory, and when that priority ends. */
  @GuardedBy("this")
  private @Nullable Usage leader;

  @GuardedBy("this")
  private long headStartEndNanos;

  @GuardedBy("this")
  private final Set<Participant> running = new HashSet<>();

  @GuardedBy("this")
  private final NavigableSet<Participant> queue =
      new TreeSet<>(
          Comparator.<Participant>comparingLong(each -> each.priority)
              .thenComparingLong(each -> each.sequence));

  @GuardedBy("this")
  private long sequence;

  /**
   * @param holdsLocks whether the calling thread holds a shard's lock; it is never paused then
   */
  QueryScheduler(int slots, Clock clock, WorkMemory work, BooleanSupplier holdsLocks) {
    this.slots = slots;
    this.clock = clock;
    this.work = work;
    this.holdsLocks = holdsLocks;
  }

  /**
   * Runs a task on the calling thread, and registers the thread so that this scheduler can pause
   * it.
   */
  void run(Runnable task) {
    Participant self = new Participant();
    self.sliceBeganNanos = clock.nanos();
    current.set(self);
    participants.incrementAndGet();
    try {
      task.run();
    } finally {
      participants.decrementAndGet();
      current.remove();
      if (self.hasQueued) {
        leave(self);
      }
    }
  }

  /**
   * Waits for the next time slice if the current one is over.
   *
   * @param check called periodically during the wait; may throw to abort it
   */
  void yieldIfDue(Usage usage, Runnable check) {
    Participant self = current.get();
    long now = self == null ? 0 : clock.nanos();
    if (self == null || now - self.sliceBeganNanos < SLICE_NANOS || holdsLocks.getAsBoolean()) {
      return;
    }
    long usedNanos = usage.nanos.addAndGet(now - self.sliceBeganNanos);
    enqueue(self, now + Math.min(usedNanos, PENALTY_NANOS_MAX));
    try {
      while (!self.isWaking) {
        pause(usage, check);
        dispatch();
      }
    } finally {
      usage.isQueued = false;
    }
    if (self.thread.isVirtual()) {
      // Park briefly so that other virtual threads can run. Thread.yield is not enough: the carrier
      // thread would resume this one, and picks up new ones only when idle.
      LockSupport.parkNanos(IDLE_NANOS);
    }
    self.sliceBeganNanos = clock.nanos();
    self.isWaking = false;
  }

  private void pause(Usage usage, Runnable check) {
    check.run();
    usage.isQueued = true;
    LockSupport.parkNanos(POLL_NANOS);
  }

  private synchronized void enqueue(Participant self, long priority) {
    running.remove(self);
    queue.remove(self); // The thread may still be in the queue if its last wait threw an exception.
    self.isWaking = false;
    self.hasQueued = true;
    self.priority = priority;
    self.sequence = ++sequence;
    queue.add(self);
    dispatch();
  }

  private synchronized void leave(Participant self) {
    running.remove(self);
    queue.remove(self);
    dispatch();
  }

  private synchronized void dispatch() {
    int free = slots;
    long now = clock.nanos();
    for (Participant each : running) {
      free -= each.occupiesSlot(now) ? 1 : 0;
    }
    for (; free > 0 && !queue.isEmpty(); free--) {
      Participant next = queue.removeFirst();
      running.add(next);
      next.isWaking = true;
      if (next.thread != Thread.currentThread()) {
        LockSupport.unpark(next.thread);
      }
    }
  }

  /**
   * Waits until a query may take more work-memory.
   *
   * @param check called periodically during the wait; may throw to abort it
   */
  void awaitMemory(Usage usage, long heldBytes, long moreBytes, Runnable check) {
    Participant self = current.get();
    if (self == null || mayGrow(usage, heldBytes, moreBytes) || holdsLocks.getAsBoolean()) {
      return;
    }

    try {
      do {
        pause(usage, check);
      } while (!mayGrow(usage, heldBytes, moreBytes));
    } finally {
      usage.isQueued = false;
    }
    self.sliceBeganNanos = clock.nanos();
  }

  private boolean mayGrow(Usage usage, long heldBytes, long moreBytes) {
    if (usage.mayGrow) {
      return true;
    }
    long ofQueries = work.reservedBytes(Part.QUERIES);
    long most = ofQueries + work.available();
    long wanted = heldBytes + moreBytes;
    return ofQueries + moreBytes <= most / 4
        || wanted <= most / 8 / Math.max(1, participants.get())
        // Do not wait for more memory than can ever be available; let the reservation fail at once.
        || wanted > most
        || tryLead(usage);
  }

  private synchronized boolean tryLead(Usage usage) {
    long now = clock.nanos();
    if (leader == null || now - headStartEndNanos >= 0) {
      leader = usage;
      headStartEndNanos = now + HEAD_START_NANOS;
      usage.mayGrow = true;
    }
    return usage.mayGrow;
  }

  /** Records that a query has released its memory, so that the next may grow. */
  void end(Usage usage) {
    if (usage.mayGrow) {
      synchronized (this) {
        leader = leader == usage ? null : leader;
      }
    }
  }
}
