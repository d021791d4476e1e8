package io.hydrion.memory;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.util.time.Clock;
import java.util.Comparator;
import java.util.List;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Manages the temporary memory of requests and commands in progress: work-memory, plus the unused
 * part of the data limit. A running command takes a {@link Reservation}, or fails. A large request
 * waits for its {@link Admission} before it is read. No key is evicted for either. Sizes are in
 * bytes. Thread-safe.
 */
public final class WorkMemory {
  /*
   * The oldest request may take all that is free, so that it can always finish. That matters because
   * a request may ask again while it holds memory, for its next argument or command.
   *
   * The others together stay within a quarter of what the oldest and all other work leave them. The
   * rest is for their copies, replies and log records. Each also leaves space for smaller ones, so
   * that slow or stalled senders do not hold those up.
   *
   * While the queue moves, requests are admitted in arrival order. If all that fit could overtake, a
   * busy server would soon have every sender waiting with its largest request, and those would
   * starve. Only requests that take little time to read always overtake.
   *
   * Arrival order and the cautious limit pay only while the oldest requests end quickly. Otherwise
   * requests are admitted by size, and each second one more is admitted if there is space for it and
   * one copy. A request that would have to wait beyond its deadline is refused.
   *
   * Either order alone was measured. In arrival order, a write of 400 KB waited for over a minute
   * behind 200 stalled writers of 1 MB. When every request that fitted could overtake, the largest
   * writes starved, although the server took in 80 MB a second.
   */

  /**
   * Requests below this size never wait for memory, and a command need not reserve smaller amounts.
   */
  public static final int LARGE_BYTES = 64 * 1024;

  /** A request may wait for memory until this long after it has begun to arrive. */
  public static final long WAIT_MILLIS_MAX = 15_000;

  /** This fraction (one nth) of work-memory is kept for small commands. */
  private static final int SMALL_SHARE = 8;

  /** Until its command ends, a request may need this many times its size. */
  private static final int GROWTH_FACTOR = 4;

  private static final long SLOW_MILLIS = 1000;

  /** A request up to this size is admitted whenever it fits, even if older ones are waiting. */
  private static final int OVERTAKING_BYTES_MAX = 512 * 1024;

  /** The outcome of a request for memory. */
  public enum Decision {
    ADMITTED,
    WAITING,
    REFUSED
  }

  private final MemoryBudget budget;
  private final Clock clock;
  private final AtomicLong reserved = new AtomicLong();
  private final AtomicLongArray reservedBy = new AtomicLongArray(Part.values().length);

  /** The unfinished requests that have asked for memory, oldest first. */
  @GuardedBy("this")
  private final NavigableSet<Admission> requests =
      new TreeSet<>(Comparator.comparingLong(each -> each.ticket));

  /** The requests that are waiting for memory, oldest first. */
  @GuardedBy("this")
  private final NavigableSet<Admission> waiters =
      new TreeSet<>(Comparator.comparingLong(each -> each.ticket));

  /** The same requests, smallest need first. */
  @GuardedBy("this")
  private final NavigableSet<Admission> waitersBySize =
      new TreeSet<>(
          Comparator.comparingLong(Admission::neededSpace).thenComparingLong(each -> each.ticket));

  @GuardedBy("this")
  private long tickets;

  /** The total bytes granted to unfinished requests. */
  private final AtomicLong admitted = new AtomicLong();

  /** The monotonic time after which the oldest request counts as slow. */
  @GuardedBy("this")
  private long slowFromMillis;

  /** The monotonic time until which the queue counts as moving, because its head was served. */
  @GuardedBy("this")
  private long movingUntilMillis = Long.MIN_VALUE;

  private volatile int waiting;

  /**
   * The monotonic time until which a memory shortage is reported, after a request for work-memory
   * was refused.
   */
  private volatile long shortUntilMillis = Long.MIN_VALUE;

  WorkMemory(MemoryBudget budget, Clock clock) {
    this.budget = budget;
    this.clock = clock;
  }

  /** Returns an empty reservation that is accounted to the given category. */
  public Reservation reservation(Part part) {
    return new Reservation(this, part);
  }

  /** The setting work-memory, or its default. */
  public long limit() {
    return budget.workLimit();
  }

  /**
   * Returns the most memory that large requests and commands can use together, including what they
   * may borrow from the data's share.
   */
  public long max() {
    return Math.max(limit() / 4, limit() + budget.unusedByData()) - limit() / SMALL_SHARE;
  }

  /**
   * Returns how much memory idle clients may keep during a shortage. Idle cursors have the same
   * limit.
   */
  public long idleMax() {
    return max() / 2;
  }

  /** Returns the bytes of work-memory in use. */
  public long used() {
    return reserved.get() + budget.reportedWork();
  }

  /**
   * Returns how many more bytes can be reserved now, or a negative number if work-memory is
   * overcommitted.
   */
  public long available() {
    return max() - used();
  }

  /**
   * Whether {@code bytes} are {@link #available}. A fast path usually avoids computing the size of
   * the data.
   */
  boolean hasFree(long bytes) {
    return bytes <= limit() / SMALL_SHARE - used() || bytes <= available();
  }

  /**
   * Returns by how many bytes usage exceeds all of work-memory, including the share kept for small
   * commands. Zero or negative if it does not.
   */
  public long excess() {
    return used() <= limit() / 4 ? 0 : -available() - limit() / SMALL_SHARE;
  }

  /** Returns the bytes reserved across all categories. */
  public long reservedBytes() {
    return reserved.get();
  }

  /** Returns the bytes reserved for one category. */
  public long reservedBytes(Part part) {
    return reservedBy.get(part.ordinal());
  }

  void add(Part part, long delta) {
    reserved.addAndGet(delta);
    reservedBy.addAndGet(part.ordinal(), delta);
  }

  /**
   * Whether work-memory is scarce: it is overcommitted, or a request is waiting for it or was
   * recently refused.
   */
  public boolean isShort() {
    return waiting > 0 || clock.monotonicMillis() < shortUntilMillis || available() < 0;
  }

  /**
   * Marks memory as short after a refusal, unless the request was so large that closing other
   * clients would not help.
   */
  void recordRefusal(long bytes) {
    if (bytes <= max()) {
      shortUntilMillis = clock.monotonicMillis() + WAIT_MILLIS_MAX;
    }
  }

  /** Returns the total bytes granted to unfinished requests. */
  public long admittedBytes() {
    return admitted.get();
  }

  /** Returns how many requests are waiting for memory. */
  public int waiting() {
    return waiting;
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
    long now = clock.monotonicMillis();
    Admission first = waiters.first();
    Admission smallest = waitersBySize.first();
    for (Admission next : List.of(first, smallest)) {
      if (tryAdmit(next, now)) {
        return () -> next.listener.accept(Decision.ADMITTED);
      }
    }
    if (now >= slowFromMillis && 2 * smallest.wantedBytes + smallest.heldBytes <= available()) {
      slowFromMillis = now + SLOW_MILLIS;
      admit(smallest);
      return () -> smallest.listener.accept(Decision.ADMITTED);
    }
    if (now >= first.deadlineMillis) {
      stopWaiting(first);
      return () -> first.listener.accept(Decision.REFUSED);
    }
    return null;
  }

  @GuardedBy("this")
  private boolean mustYield(Admission request, long now) {
    return now < Math.min(movingUntilMillis, request.deadlineMillis)
        && request.wantedBytes > OVERTAKING_BYTES_MAX
        && waiters.lower(request) != null;
  }

  @GuardedBy("this")
  private void stopWaiting(Admission request) {
    waiters.remove(request);
    waitersBySize.remove(request);
    waiting = waiters.size();
  }

  @GuardedBy("this")
  private boolean tryAdmit(Admission request, long now) {
    if (mustYield(request, now)) {
      return false;
    }
    Admission oldest = requests.first();
    long others = admitted.get() - oldest.heldBytes;
    // Leave headroom for commands that wait for a thread or the disk: they were admitted earlier,
    // and may still need more memory.
    long promised = (GROWTH_FACTOR - 1) * reservedBytes(Part.WAITING);
    long free = available();
    free -= Math.clamp(free, 0, promised);
    boolean fits =
        (request == oldest && request.wantedBytes <= free)
            || request.neededSpace() + GROWTH_FACTOR * others
                <= free + others + limit() / SMALL_SHARE;
    if (fits) {
      admit(request);
    }
    return fits;
  }

  @GuardedBy("this")
  private void admit(Admission request) {
    stopWaiting(request);
    admitted.addAndGet(request.wantedBytes);
    request.heldBytes += request.wantedBytes;
    request.granted.add(request.wantedBytes);
  }

  /**
   * Creates the handle through which one sender's large requests queue for memory.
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

    /** The current request's sequence number in arrival order, or 0 if there is no request. */
    private long ticket;

    private long wantedBytes;
    private long heldBytes;
    private long deadlineMillis;

    private Admission(Reservation granted, Consumer<Decision> listener) {
      this.granted = granted;
      this.listener = listener;
    }

    /**
     * Returns the free memory needed to admit this request if it is not the oldest: enough for its
     * growth, and as much again for other requests.
     */
    private long neededSpace() {
      return 2 * GROWTH_FACTOR * wantedBytes + heldBytes;
    }

    @GuardedBy("WorkMemory.this")
    private void restartSlowTimerIfOldest(long now) {
      if (this == requests.first()) {
        slowFromMillis = now + SLOW_MILLIS;
        if (heldBytes > 0) {
          movingUntilMillis = slowFromMillis;
        }
      }
    }

    /**
     * Returns the reservation for the admitted bytes. A sender that accounts for its memory in
     * another way closes it after doing so.
     */
    public Reservation granted() {
      return granted;
    }

    /**
     * Asks for more memory for the current request, which keeps its queue position until it ends.
     * The request must not be waiting.
     *
     * @param keptBytes other memory that the sender holds and will not release while waiting. A
     *     request that could never fit alongside it is refused immediately.
     */
    public Decision request(long bytes, long keptBytes) {
      synchronized (WorkMemory.this) {
        long now = clock.monotonicMillis();
        if (ticket == 0) {
          ticket = ++tickets;
          deadlineMillis = now + WAIT_MILLIS_MAX;
          requests.add(this);
          restartSlowTimerIfOldest(now);
        }
        wantedBytes = bytes;
        if (tryAdmit(this, now)) {
          return Decision.ADMITTED;
        } else if (now >= deadlineMillis || keptBytes + heldBytes + bytes > max()) {
          recordRefusal(heldBytes + bytes);
          return Decision.REFUSED;
        }
        waiters.add(this);
        waitersBySize.add(this);
        waiting = waiters.size();
        return Decision.WAITING;
      }
    }

    /** Ends the current request or its wait, if there is one, and releases its memory. */
    public void end() {
      if (ticket != 0) {
        synchronized (WorkMemory.this) {
          restartSlowTimerIfOldest(clock.monotonicMillis());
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
