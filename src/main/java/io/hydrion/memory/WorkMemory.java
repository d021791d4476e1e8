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
 * The memory for everything under way: work-memory, and what the data leaves of its own limit. A
 * running command takes a {@link Reservation}, or fails. A large request waits for its {@link
 * Admission} before it is read. No key is evicted for either. Sizes are in bytes. Thread-safe.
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
   * Requests that do not fit wait, and are admitted by size. That caution pays only while the oldest
   * requests end quickly. So for each second in which the oldest has not ended, one more is admitted
   * if there is space for it and one copy. A request that would have to wait beyond its deadline is
   * refused.
   */

  /** Smaller requests never wait, and smaller needs of a command are not reserved. */
  public static final int LARGE_BYTES = 64 * 1024;

  /** A request may wait for memory until this long after it has begun to arrive. */
  public static final long WAIT_MILLIS_MAX = 15_000;

  /** This fraction (one nth) of work-memory is kept for small commands. */
  private static final int SMALL_SHARE = 8;

  /** Until its command ends, a request may need this many times its size. */
  private static final int GROWTH_FACTOR = 4;

  private static final long SLOW_MILLIS = 1000;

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

  /** Those among them that wait, the one that needs least first. */
  @GuardedBy("this")
  private final NavigableSet<Admission> waiters =
      new TreeSet<>(
          Comparator.comparingLong(Admission::neededSpace).thenComparingLong(each -> each.ticket));

  @GuardedBy("this")
  private long tickets;

  /** What those requests have been granted. */
  private final AtomicLong admitted = new AtomicLong();

  /** From when on the oldest request counts as slow, by the monotonic clock. */
  @GuardedBy("this")
  private long slowFromMillis;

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

  /** During a shortage, idle clients may keep this much, and so may idle cursors. */
  public long idleMax() {
    return max() / 2;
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

  /** What is reserved of one part. */
  public long reservedBytes(Part part) {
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
    for (Admission next : List.of(requests.first(), waiters.first())) {
      if (next.isWaiting && tryAdmit(next)) {
        return () -> next.listener.accept(Decision.ADMITTED);
      }
    }
    long now = clock.monotonicMillis();
    Admission smallest = waiters.first();
    if (now >= slowFromMillis && 2 * smallest.wantedBytes + smallest.heldBytes <= available()) {
      slowFromMillis = now + SLOW_MILLIS;
      admit(smallest);
      return () -> smallest.listener.accept(Decision.ADMITTED);
    }
    for (Admission next : requests) {
      if (now < next.deadlineMillis) {
        break;
      } else if (next.isWaiting) {
        stopWaiting(next);
        return () -> next.listener.accept(Decision.REFUSED);
      }
    }
    return null;
  }

  @GuardedBy("this")
  private void stopWaiting(Admission request) {
    waiters.remove(request);
    request.isWaiting = false;
    waiting = waiters.size();
  }

  @GuardedBy("this")
  private boolean tryAdmit(Admission request) {
    Admission oldest = requests.first();
    long others = admitted.get() - oldest.heldBytes;
    // A command that waits for a thread or the disk is an even older request, and may still grow.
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
    private long deadlineMillis;
    private boolean isWaiting;

    private Admission(Reservation granted, Consumer<Decision> listener) {
      this.granted = granted;
      this.listener = listener;
    }

    /**
     * What has to be free unless it is the oldest: for its growth, and as much again for others.
     */
    private long neededSpace() {
      return 2 * GROWTH_FACTOR * wantedBytes + heldBytes;
    }

    @GuardedBy("WorkMemory.this")
    private void restartSlowTimerIfOldest(long now) {
      slowFromMillis = this == requests.first() ? now + SLOW_MILLIS : slowFromMillis;
    }

    /** What has been admitted. A sender that reports its memory otherwise closes it afterwards. */
    public Reservation granted() {
      return granted;
    }

    /**
     * Asks for more memory for the current request, which keeps its age until it ends. The request
     * must not be waiting.
     *
     * @param keptBytes what the sender holds besides, and will not release while it waits. A
     *     request that could never fit beside that is refused at once.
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
        if (tryAdmit(this)) {
          return Decision.ADMITTED;
        } else if (now >= deadlineMillis || keptBytes + heldBytes + bytes > max()) {
          recordRefusal(heldBytes + bytes);
          return Decision.REFUSED;
        }
        isWaiting = true;
        waiters.add(this);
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
