package io.hydrion.module.table.data;

import io.hydrion.memory.Heap;
import io.hydrion.memory.Reservation;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Tracks and limits the memory that a query allocates. Thread-safe. */
public final class MemoryTracker {
  /** The heap's margin covers smaller allocations. */
  private static final int CHECKED_MIN = 1 << 20;

  /** Smaller allocations are not worth a shared counter. */
  private static final int COUNTED_MIN = 1 << 10;

  /** The sum of the allocations between those two sizes, of all servers in the process. */
  private static final AtomicLong UNCHECKED = new AtomicLong();

  private final LongSupplier limit;
  private final @Nullable MemoryTracker shared;
  private final @Nullable Reservation reservation;
  private final AtomicLong used = new AtomicLong();

  public MemoryTracker(long limit) {
    this(() -> limit);
  }

  /** With a limit that may change. */
  public MemoryTracker(LongSupplier limit) {
    this(limit, null, null);
  }

  /** For all queries of a server, whose limit is its work-memory. */
  public MemoryTracker(Reservation reservation) {
    this(() -> Long.MAX_VALUE, null, reservation);
  }

  private MemoryTracker(
      LongSupplier limit, @Nullable MemoryTracker shared, @Nullable Reservation reservation) {
    this.limit = limit;
    this.reservation = reservation;
    this.shared = shared;
  }

  /** Tracks one query's use of a shared memory budget. */
  public static MemoryTracker of(MemoryTracker shared) {
    return of(shared, Long.MAX_VALUE);
  }

  /** As above, with a limit of its own. */
  public static MemoryTracker of(MemoryTracker shared, long limit) {
    return new MemoryTracker(() -> limit, shared, null);
  }

  public static MemoryTracker unlimited() {
    return new MemoryTracker(Long.MAX_VALUE);
  }

  /** Accounts for bytes before they are allocated; fails if they exceed the limit. */
  public void take(long bytes) {
    if (reservation != null && !reservation.tryGrow(bytes)) {
      throw new TableException(
          TableException.Reason.MEMORY,
          "the query needs more memory than 'work-memory' has free: queries hold %d bytes, %d more"
              + " are wanted",
          used.get(),
          bytes);
    }
    long before = used.get();
    long most = limit.getAsLong();
    if (shared != null
        && before + bytes <= most
        && (before + bytes) / CHECKED_MIN != before / CHECKED_MIN) {
      requireHeap(Math.max(bytes, CHECKED_MIN)); // the accounts are estimates
    }
    long now = used.addAndGet(bytes);
    if (now > most) {
      used.addAndGet(-bytes);
      throw new TableException(
          TableException.Reason.MEMORY,
          "the query needs more than its %d bytes of memory: %d are in use, %d more are wanted",
          most,
          now - bytes,
          bytes);
    }
    if (shared != null) {
      try {
        shared.take(bytes);
      } catch (TableException e) {
        used.addAndGet(-bytes);
        throw e;
      }
    }
  }

  /**
   * Fails unless the heap has space for an allocation. Limits do not suffice: they know nothing of
   * garbage, or of an array that is copied in order to grow. Small ones are checked by their sum,
   * since a table may have a thousand columns.
   */
  public static void requireHeap(long bytes) {
    if (bytes >= CHECKED_MIN ? !Heap.fits(bytes, bytes) : isCheckDue(bytes) && Heap.isExhausted()) {
      throw noMemory();
    }
  }

  private static boolean isCheckDue(long bytes) {
    return bytes >= COUNTED_MIN && UNCHECKED.addAndGet(bytes) % CHECKED_MIN < bytes;
  }

  /**
   * Allocates something whose size depends on the data.
   *
   * @param bytes the most that it needs at a time
   * @param allocation must neither wait nor ask the heap itself
   * @throws TableException if the heap is full
   */
  public static <T> T allocate(long bytes, Supplier<T> allocation) {
    if (bytes < CHECKED_MIN) {
      requireHeap(bytes);
      return allocation.get();
    }
    T allocated = Heap.tryAllocate(bytes, allocation);
    if (allocated == null) {
      throw noMemory();
    }
    return allocated;
  }

  /** As {@link #allocate}, for zeroes. */
  public static byte[] newBytes(int length) {
    return allocate(length, () -> new byte[length]);
  }

  /** As {@link #allocate}, for a copy of a range. It may be longer than the source. */
  public static byte[] copy(byte[] from, int offset, int length) {
    return allocate(length, () -> Arrays.copyOfRange(from, offset, offset + length));
  }

  private static TableException noMemory() {
    return new TableException(
        TableException.Reason.MEMORY, "'work-memory' has too little left for the rows");
  }

  public void free(long bytes) {
    if (reservation != null) {
      reservation.add(-bytes);
    }
    used.addAndGet(-bytes);
    if (shared != null) {
      shared.free(bytes);
    }
  }

  /** Releases all accounted memory, once none of it is needed. */
  public void releaseAll() {
    free(used.get());
  }

  public long used() {
    return used.get();
  }
}
