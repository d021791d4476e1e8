package io.hydrion.memory;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.time.Clock;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.LongSupplier;

/**
 * Backpressure for large replies that are made whole before they are sent. While many are under way
 * the next ones wait, so that clients which read promptly are not closed for their memory. No read
 * waits for slow readers: the clients' allowance bounds those. Thread-safe.
 */
public final class LargeReplies {
  /** A reader is slow if its reply takes longer than this, and a second per megabyte under way. */
  static final long LEASE_MILLIS = 2000;

  private static final long LEASE_MILLIS_MAX = 10_000;
  private static final long BYTES_PER_MILLI = 1000;

  private final LongSupplier bytesMax;
  private final Clock clock;

  @GuardedBy("this")
  private final Set<Lease> leases = new HashSet<>();

  @GuardedBy("this")
  private final Queue<Runnable> waiters = new ArrayDeque<>();

  @GuardedBy("this")
  private long leasedBytes;

  /** Until then no read waits, since a lease has expired while there was no room. */
  @GuardedBy("this")
  private long openUntilMillis = Long.MIN_VALUE;

  /** Then all waiters ask again in any case, so that those who have gone are forgotten. */
  @GuardedBy("this")
  private long nextSweepMillis = Long.MIN_VALUE;

  /** Counts one reply as under way. */
  public final class Lease {
    private long bytes;
    private long expiresAtMillis;

    private Lease() {}

    /** As {@link #resize}, but never to fewer bytes. */
    public void growTo(long least) {
      synchronized (LargeReplies.this) {
        resize(Math.max(bytes, least));
      }
    }

    /** Renews it for a reply of this many bytes, even if it has expired. */
    public void resize(long newBytes) {
      synchronized (LargeReplies.this) {
        leasedBytes -= leases.add(this) ? 0 : bytes;
        bytes = newBytes;
        leasedBytes += bytes;
        long millis = Math.min(LEASE_MILLIS + leasedBytes / BYTES_PER_MILLI, LEASE_MILLIS_MAX);
        expiresAtMillis = clock.monotonicMillis() + millis;
      }
    }

    /** The reply has been sent or dropped. Further calls do nothing. */
    public void release() {
      Runnable next;
      synchronized (LargeReplies.this) {
        if (!leases.remove(this)) {
          return;
        }
        leasedBytes -= bytes;
        next = isBusy() ? null : waiters.poll();
      }
      if (next != null) {
        wake(next);
      }
    }
  }

  /**
   * @param bytesMax how much may be under way before others wait
   */
  public LargeReplies(LongSupplier bytesMax, Clock clock) {
    this.bytesMax = bytesMax;
    this.clock = clock;
  }

  /** Counts a reply of this many bytes, whether it has asked first or not. */
  public synchronized Lease lease(long bytes) {
    if (hasSlowReaders() && isFull()) { // a crowd is still coming
      openUntilMillis = clock.monotonicMillis() + LEASE_MILLIS;
    }
    Lease lease = new Lease();
    lease.resize(bytes);
    return lease;
  }

  /**
   * Whether the next reply has to wait.
   *
   * @param sinceMillis when it first asked, by the monotonic clock; after ten seconds it goes on
   * @param retry in that case runs once, on any thread, when it is worth asking again; must not
   *     block
   */
  public synchronized boolean defers(long sinceMillis, Runnable retry) {
    long now = clock.monotonicMillis();
    if (isBusy() && now - sinceMillis >= LEASE_MILLIS_MAX) {
      openUntilMillis = now + LEASE_MILLIS;
    }
    return isBusy() && waiters.add(retry);
  }

  /**
   * As above, for a write. What it removes would be lost with its reply, so it never goes on in a
   * crowd, however long it has waited.
   */
  public synchronized boolean defersWrite(Runnable retry) {
    return isFull() && waiters.add(retry);
  }

  /** Whether more is under way than should be. */
  public synchronized boolean isFull() {
    return leasedBytes > bytesMax.getAsLong();
  }

  /** Whether a lease has expired lately, so that no read waits. */
  public synchronized boolean hasSlowReaders() {
    return clock.monotonicMillis() < openUntilMillis;
  }

  /** How much is under way to readers that are not known to be slow. */
  public synchronized long promptBytes() {
    long largest = leases.stream().mapToLong(lease -> lease.bytes).max().orElse(0);
    return hasSlowReaders() ? 0 : Math.min(leasedBytes, bytesMax.getAsLong() + largest);
  }

  /** How many wait. */
  public synchronized int waiting() {
    return waiters.size();
  }

  @GuardedBy("this")
  private boolean isBusy() {
    return isFull() && !hasSlowReaders();
  }

  /** Expires leases, and wakes the waiters that no release has. To be called often. */
  public void tick() {
    takeDue().forEach(LargeReplies::wake);
  }

  private synchronized List<Runnable> takeDue() {
    long now = clock.monotonicMillis();
    long before = leasedBytes;
    if (leases.removeIf(lease -> lease.expiresAtMillis <= now)) {
      leasedBytes = leases.stream().mapToLong(lease -> lease.bytes).sum();
      if (before > bytesMax.getAsLong()) {
        openUntilMillis = now + LEASE_MILLIS;
      }
    }
    if (isBusy() && now < nextSweepMillis) {
      return List.of();
    }
    nextSweepMillis = now + LEASE_MILLIS;
    List<Runnable> due = List.copyOf(waiters);
    waiters.clear();
    return due;
  }

  private static void wake(Runnable waiter) {
    try {
      waiter.run();
    } catch (RejectedExecutionException e) {
      // Its thread has shut down with the server.
    }
  }
}
