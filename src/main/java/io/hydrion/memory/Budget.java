package io.hydrion.memory;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import io.hydrion.util.time.Clock;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The memory and the time that a command or a query may use. Its code calls {@link #reserve} before
 * it allocates, and {@link #spend} or {@link #check} in its loops. Any of these ends the work by
 * throwing a {@link NoMemoryException} or a {@link BudgetException}.
 *
 * <p>Memory is counted in bytes, and work in steps of up to about ten nanoseconds. The threads of a
 * parallel query may share a budget; its count of steps is then approximate.
 */
public final class Budget {
  /** A budget that counts nothing and never fails, for work that is bounded in some other way. */
  public static final Budget NONE = new Budget();

  /** {@link #spend} calls {@link #check} after this many steps. */
  public static final int STEPS_PER_CHECK = 8192;

  /**
   * Reserving memory also counts towards a budget's work limit: one unit of work (a step) is
   * charged per this many bytes, rounded up.
   */
  private static final int BYTES_PER_STEP = 64;

  /**
   * The interval between checks of free heap. The heap's safety margin covers what a thread
   * allocates in this time, so shorter work never waits for a garbage collection.
   */
  private static final long HEAP_CHECK_NANOS = 1_000_000;

  private static final long NO_LIMIT = Long.MAX_VALUE / 2;

  /** Callbacks that control a running query. They may block, or throw to end the query. */
  public interface Supervisor {
    /** Called at each {@link Budget#check}. */
    void check();

    /** Called before the budget takes more work-memory to reserve {@code bytes}. */
    default void beforeGrowth(long bytes) {}
  }

  private final @Nullable Budget parent;
  private final @Nullable Reservation reservation;
  private final int unreservedMax;
  private final long bytesMax;
  private final Clock clock;
  private final AtomicLong bytes = new AtomicLong();
  private boolean isMandatory;
  private boolean sharesTime = true;

  private long steps;
  private long stepsMax = NO_LIMIT;
  private long nextCheckSteps = STEPS_PER_CHECK;

  private boolean hasChecked;
  private long heapCheckedNanos;
  private volatile long beganNanos;
  private volatile long timeoutNanos = Long.MAX_VALUE;
  private volatile boolean isCancelled;
  private volatile @Nullable Supervisor supervisor;

  /** Creates a budget that only the heap limits, for work outside of commands. */
  public Budget() {
    this(Long.MAX_VALUE);
  }

  /** Creates a standalone budget with a memory limit in bytes. */
  public Budget(long bytesMax) {
    this(bytesMax, Clock.system());
  }

  /** Creates a standalone budget with a memory limit in bytes and a clock for its timeout. */
  public Budget(long bytesMax, Clock clock) {
    this(null, null, 0, bytesMax, clock);
  }

  /**
   * Creates a budget that takes its memory from work-memory.
   *
   * @param unreservedMax how many bytes may be used without reserving them, which keeps small
   *     allocations cheap
   */
  public Budget(Reservation reservation, int unreservedMax, Clock clock) {
    this(null, reservation, unreservedMax, Long.MAX_VALUE, clock);
  }

  private Budget(
      @Nullable Budget parent,
      @Nullable Reservation reservation,
      int unreservedMax,
      long bytesMax,
      Clock clock) {
    this.parent = parent;
    this.reservation = reservation;
    this.unreservedMax = unreservedMax;
    this.bytesMax = bytesMax;
    this.clock = clock;
  }

  /** Returns a part of this budget whose memory can be released by itself. */
  public Budget child() {
    return this == NONE ? NONE : new Budget(this, null, 0, Long.MAX_VALUE, clock);
  }

  /** As {@link #child}, for work that goes on when this budget's time is up. */
  public Budget childWithoutDeadline() {
    Budget child = new Budget(this, null, 0, Long.MAX_VALUE, clock);
    child.sharesTime = false;
    return child;
  }

  // ---- memory

  /**
   * Counts memory that is about to be allocated.
   *
   * @throws NoMemoryException when work-memory or the heap lacks it; nothing is counted then
   */
  public void reserve(long more) {
    reserve(more, true);
  }

  private void reserve(long more, boolean takesTime) {
    if (this == NONE) {
      return;
    } else if (parent != null) {
      parent.reserve(more, takesTime && sharesTime);
    } else {
      spend(takesTime ? Math.ceilDiv(more, BYTES_PER_STEP) : 0);
      acquire(more);
    }
    bytes.addAndGet(more);
  }

  private void acquire(long more) {
    long before = bytes.get();
    long total = before + more;
    if (total > bytesMax) {
      throw NoMemoryException.forWork(
          "the query needs more than its " + bytesMax + " bytes of memory");
    }
    if (reservation != null && total - reservation.bytes() > unreservedMax) {
      growReservation(reservation, more);
    }
    // Also check the actual heap, because reservations are estimates and do not include garbage.
    if (total / Heap.UNCHECKED_MAX != before / Heap.UNCHECKED_MAX
        && !Heap.fits(total, Math.max(more, Heap.UNCHECKED_MAX))) {
      shrinkReservation(before);
      throw NoMemoryException.forWork(more);
    }
  }

  private void growReservation(Reservation held, long more) {
    Supervisor current = supervisor;
    if (current != null) {
      current.beforeGrowth(more);
    }
    long missing = Math.max(0, bytes.get() + more - held.bytes());
    if (isMandatory) {
      held.add(missing);
    } else {
      held.grow(missing);
    }
  }

  /** {@linkplain #reserve Reserves} a zeroed array, and returns it. */
  public byte[] allocate(int length) {
    reserve(length);
    return Copies.make(length, () -> new byte[length]);
  }

  /** Reserves the additional memory, and returns a longer copy that replaces the array. */
  public byte[] grow(byte[] array, int length) {
    reserve(length - array.length);
    return Copies.of(array, 0, length);
  }

  /** Gives back memory that is no longer used. */
  public void release(long fewer) {
    if (this == NONE || fewer == 0) {
      return;
    }
    long left = bytes.addAndGet(-fewer);
    if (parent != null) {
      parent.release(fewer);
    } else if (reservation != null && reservation.bytes() - left > unreservedMax) {
      shrinkReservation(left);
    }
  }

  private void shrinkReservation(long to) {
    if (reservation != null) {
      reservation.shrinkTo(Math.max(0, to));
    }
  }

  /** Gives back all memory. The budget can be used again afterwards. */
  public void releaseAll() {
    long all = bytes.get() == 0 ? 0 : bytes.getAndSet(0);
    if (parent != null) {
      parent.release(all);
    } else if (reservation != null) {
      reservation.close();
    }
  }

  /** Returns the bytes currently reserved through this budget. */
  public long bytes() {
    return bytes.get();
  }

  /**
   * Sets whether the work must be done even when others have used up work-memory, as for a
   * replicated write. Only the heap limits it then.
   */
  public void setMandatory(boolean value) {
    isMandatory = value;
  }

  // ---- time

  /** Counts steps of work, and calls {@link #check} now and then. */
  public void spend(long more) {
    if (this != NONE && (steps += more) >= nextCheckSteps) {
      checkSteps();
    }
  }

  private void checkSteps() {
    if (!hasStepsLeft()) {
      throw BudgetException.tooManySteps();
    }
    nextCheckSteps = Math.min(steps + STEPS_PER_CHECK, stepsMax + 1);
    check();
  }

  /** Begins a new piece of work, for which {@link #spend} fails after this many steps. */
  public void limitSteps(long count) {
    hasChecked = false;
    steps = 0;
    stepsMax = Math.min(count, NO_LIMIT);
    nextCheckSteps = Math.min(STEPS_PER_CHECK, stepsMax + 1);
  }

  /** Returns the number of steps that the current piece of work has spent. */
  public long steps() {
    return steps;
  }

  /** Whether the limit of {@link #limitSteps} has not been exceeded. */
  public boolean hasStepsLeft() {
    return steps <= stepsMax;
  }

  /** Raises the limit of {@link #limitSteps}. */
  public void allowSteps(long more) {
    stepsMax += more;
  }

  /**
   * Throws if the work has been cancelled, has timed out, or has filled the heap. A long query may
   * wait here for its next time slice.
   */
  public void check() {
    if (this == NONE || !sharesTime) {
      return;
    } else if (parent != null) {
      parent.check();
    } else {
      Supervisor current = supervisor;
      if (current != null) {
        current.check();
      }
      long now = clock.nanos();
      checkDeadline(now);
      if (!hasChecked) {
        hasChecked = true;
        heapCheckedNanos = now;
      } else if (now - heapCheckedNanos >= HEAP_CHECK_NANOS) {
        heapCheckedNanos = now;
        if (Heap.isExhausted()) {
          throw NoMemoryException.forWork(0);
        }
      }
    }
  }

  /** Throws if the work has been cancelled or has timed out. It never waits. */
  public void checkDeadline() {
    checkDeadline(clock.nanos());
  }

  private void checkDeadline(long now) {
    if (isCancelled) {
      throw BudgetException.cancelled();
    } else if (now - beganNanos > timeoutNanos) {
      throw BudgetException.timeout(
          "the query took longer than its " + NANOSECONDS.toMillis(timeoutNanos) + " ms");
    }
  }

  /** Makes the timeout and {@link #elapsedNanos} count from now. */
  public void startClock() {
    setElapsedNanos(0);
  }

  /** Sets the elapsed time, so that a wait can be excluded from the timeout. */
  public void setElapsedNanos(long nanos) {
    beganNanos = clock.nanos() - nanos;
  }

  /** Sets how long after {@link #startClock} the work fails. {@link Long#MAX_VALUE} means never. */
  public void setTimeoutNanos(long nanos) {
    timeoutNanos = nanos;
  }

  /** Runs a step whose time does not count towards the timeout. It can still be cancelled. */
  public void runUntimed(Runnable step) {
    long elapsed = elapsedNanos();
    long timeout = timeoutNanos;
    timeoutNanos = Long.MAX_VALUE;
    try {
      step.run();
    } finally {
      setElapsedNanos(elapsed);
      timeoutNanos = timeout;
    }
  }

  public long elapsedNanos() {
    return clock.nanos() - beganNanos;
  }

  /** Makes the next {@link #check} fail. Any thread may call it. */
  public void cancel() {
    isCancelled = true;
  }

  public void setSupervisor(@Nullable Supervisor value) {
    supervisor = value;
  }

  /**
   * Charges all of this budget's bytes to work-memory, including the small amount that is normally
   * exempt.
   *
   * @throws NoMemoryException when not enough is free
   */
  public void requireReservation() {
    if (reservation != null) {
      reservation.grow(bytes.get() - reservation.bytes());
    }
  }

  /** Removes all limits on time, and keeps the memory for later work, as a cursor does. */
  public void suspend() {
    supervisor = null;
    isCancelled = false;
    timeoutNanos = Long.MAX_VALUE;
    limitSteps(NO_LIMIT);
  }
}
