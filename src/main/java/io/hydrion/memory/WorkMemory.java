package io.hydrion.memory;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.util.time.Clock;
import java.util.Comparator;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The memory for everything under way: work-memory, and what the data leaves of its own limit. A
 * running command takes a {@link Reservation}, or fails. A large request waits for its {@link
 * Admission} before it is read. No key is evicted for either. Sizes are in bytes. Thread-safe.
 */
public final class WorkMemory {
  /*
   * The oldest request is admitted first, so that none starves. The others follow by size, so that a
   * small one does not wait until many stalled senders have timed out one after another.
   *
   * A request may ask again while it holds memory, for its next argument or command, and so several
   * could wait for each other. They do not: all but the oldest stop when requests hold a quarter of
   * the memory, or all work holds half. That leaves the rest to the oldest, and to the copies,
   * replies and log records of those that run. Whatever else keeps the oldest waiting ends in a
   * timeout.
   */

  /** Smaller requests never wait, and smaller needs of a command are not reserved. */
  public static final int LARGE_BYTES = 64 * 1024;

  /** Requests are refused when the oldest waiter has not been admitted for so long. */
  public static final long WAIT_MILLIS_MAX = 15_000;

  /** This fraction (one nth) of work-memory is kept for small commands. */
  private static final int SMALL_SHARE = 8;

  /** What has become of a request for memory. */
  public enum Decision {
    ADMITTED,
    WAITING,
    REFUSED
  }

  private final MemoryBudget budget;
  private final Clock clock;
  private final AtomicLong reserved = new AtomicLong();
  private final AtomicLongArray reservedBy = new AtomicLongArray(Part.values().length);

  /** The requests that have asked and not ended, the oldest first. */
  @GuardedBy("this")
  private final NavigableSet<Admission> requests =
      new TreeSet<>(Comparator.comparingLong(each -> each.ticket));

  /** Those among them that wait. */
  @GuardedBy("this")
  private final NavigableSet<Admission> waiters = new TreeSet<>(requests.comparator());

  /** The same waiters, the smallest first. */
  @GuardedBy("this")
  private final NavigableSet<Admission> waitersBySize =
      new TreeSet<>(
          Comparator.<Admission>comparingLong(each -> each.wantedBytes)
              .thenComparingLong(each -> each.ticket));

  @GuardedBy("this")
  private long tickets;

  /** What those requests have been granted. */
  private final AtomicLong admitted = new AtomicLong();

  /** When the queue has last moved, by the monotonic clock. Overtaking does not count. */
  @GuardedBy("this")
  private long movedAtMillis;

  private volatile int waiting;

  /** Until when memory counts as short because of a refusal, by the monotonic clock. */
  private volatile long shortUntilMillis = Long.MIN_VALUE;

  WorkMemory(MemoryBudget budget, Clock clock) {
    this.budget = budget;
    this.clock = clock;
  }

  /** An empty reservation, which is reported as this part. */
  public Reservation reservation(Part part) {
    return new Reservation(this, part);
  }

  /** The setting work-memory, or its default. */
  public long limit() {
    return budget.workLimit();
  }

  /** The most that large work could have together: with what it may borrow from the data. */
  public long max() {
    return Math.max(limit() / 4, limit() + budget.unusedByData()) - limit() / SMALL_SHARE;
  }

  /** What all work holds. */
  public long used() {
    return reserved.get() + budget.reportedWork();
  }

  /** How much more can be reserved now; negative when more than that is in use. */
  public long available() {
    return max() - used();
  }

  /** Whether this much is {@link #available}, which is mostly known without asking the data. */
  boolean hasFree(long bytes) {
    return bytes <= limit() / SMALL_SHARE - used() || bytes <= available();
  }

  /** By how much work exceeds even the share of small commands; not positive unless it does. */
  public long excess() {
    return used() <= limit() / 4 ? 0 : -available() - limit() / SMALL_SHARE;
  }

  /** What is reserved, of all parts. */
  public long reservedBytes() {
    return reserved.get();
  }

  long reservedBytes(Part part) {
    return reservedBy.get(part.ordinal());
  }

  void add(Part part, long delta) {
    reserved.addAndGet(delta);
    reservedBy.addAndGet(part.ordinal(), delta);
  }

  /** Whether somebody waits for memory, or has lately been refused some. */
  public boolean isShort() {
    return waiting > 0 || clock.monotonicMillis() < shortUntilMillis || available() < 0;
  }

  /** Notes a refusal, unless no client that gives way would help. */
  void recordRefusal(long bytes) {
    if (bytes <= max()) {
      shortUntilMillis = clock.monotonicMillis() + WAIT_MILLIS_MAX;
    }
  }

  /** What the requests that have not ended have been granted. */
  public long admittedBytes() {
    return admitted.get();
  }

  /** How many requests wait. */
  public int waiting() {
    return waiting;
  }

  /**
   * How much the oldest request lacks, if it waits and the queue has not moved for this long;
   * otherwise 0.
   */
  public synchronized long shortfall(long millis) {
    if (!isOldestWaiting() || clock.monotonicMillis() - movedAtMillis < millis) {
      return 0;
    }
    return Math.max(0, requests.first().wantedBytes - available());
  }

  /**
   * Admits the requests that fit now, and refuses those that have waited for too long. To be called
   * often, and when much has been released.
   */
  public void admitWaiting() {
    for (Runnable decided; waiting > 0 && (decided = decideFirst()) != null; ) {
      decided.run();
    }
  }

  private synchronized @Nullable Runnable decideFirst() {
    if (waiters.isEmpty()) {
      return null;
    }
    Admission next = nextToAdmit();
    if (tryAdmit(next)) {
      stopWaiting(next);
      return () -> next.listener.accept(Decision.ADMITTED);
    }
    Admission first = waiters.first();
    if (clock.monotonicMillis() - movedAtMillis >= WAIT_MILLIS_MAX || first.isBeyond(max())) {
      stopWaiting(first);
      return () -> first.listener.accept(Decision.REFUSED);
    }
    return null;
  }

  @GuardedBy("this")
  private boolean isOldestWaiting() {
    return !waiters.isEmpty() && waiters.first() == requests.first();
  }

  /** Chooses among the waiters, of which there must be one. */
  @GuardedBy("this")
  private Admission nextToAdmit() {
    return isOldestWaiting() ? waiters.first() : waitersBySize.first();
  }

  @GuardedBy("this")
  private void stopWaiting(Admission request) {
    waiters.remove(request);
    waitersBySize.remove(request);
    waiting = waiters.size();
  }

  @GuardedBy("this")
  private boolean tryAdmit(Admission request) {
    long most = max();
    long wanted = request.wantedBytes;
    // A command that waits for a thread or the disk is an older request, too.
    boolean isOldest = request == requests.first() && reservedBytes(Part.WAITING) < wanted / 4;
    boolean fits =
        used() + wanted <= (isOldest ? most : most / 2)
            && (request == requests.first() || admitted.get() + wanted <= most / 4);
    if (fits) {
      admitted.addAndGet(wanted);
      request.heldBytes += wanted;
      request.granted.add(request.wantedBytes);
      if (request == waiters.first()) {
        movedAtMillis = clock.monotonicMillis();
      }
    }
    return fits;
  }

  /**
   * A place in the queue, for the requests of one sender.
   *
   * @param listener gets the decision after a wait, on any thread; it must not block
   */
  public Admission admission(Part part, Consumer<Decision> listener) {
    return new Admission(reservation(part), listener);
  }

  /** Backpressure for a sender of large requests. For one thread at a time. */
  public final class Admission {
    private final Reservation granted;
    private final Consumer<Decision> listener;

    /** The age of the current request; 0 when there is none. */
    private long ticket;

    private long wantedBytes;
    private long heldBytes;

    private Admission(Reservation granted, Consumer<Decision> listener) {
      this.granted = granted;
      this.listener = listener;
    }

    private boolean isBeyond(long most) {
      return heldBytes + wantedBytes > most;
    }

    /** What has been admitted. A sender that reports its memory otherwise closes it afterwards. */
    public Reservation granted() {
      return granted;
    }

    /**
     * Asks for more memory for the current request, which keeps its age until it ends. The request
     * must not be waiting.
     */
    public Decision request(long bytes) {
      synchronized (WorkMemory.this) {
        if (ticket == 0) {
          ticket = ++tickets;
          requests.add(this);
        }
        wantedBytes = bytes;
        waiters.add(this);
        waitersBySize.add(this);
        boolean isAdmitted = nextToAdmit() == this && tryAdmit(this);
        if (isAdmitted || isBeyond(max())) {
          stopWaiting(this);
          return isAdmitted ? Decision.ADMITTED : Decision.REFUSED;
        } else if (waiters.size() == 1) {
          movedAtMillis = clock.monotonicMillis();
        }
        waiting = waiters.size();
        return Decision.WAITING;
      }
    }

    /** Ends the current request or its wait, if there is one, and releases its memory. */
    public void end() {
      if (ticket != 0) {
        synchronized (WorkMemory.this) {
          requests.remove(this);
          stopWaiting(this);
          admitted.addAndGet(-heldBytes);
          heldBytes = 0;
          ticket = 0;
        }
        granted.close();
        admitWaiting();
      }
    }
  }
}
