package io.hydrion.table.data;

import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** Tracks and limits the memory that a query allocates. Thread-safe. */
public final class Memory {
  private final LongSupplier limit;
  private final @Nullable Memory shared;
  private final AtomicLong used = new AtomicLong();

  public Memory(long limit) {
    this(() -> limit);
  }

  /** With a limit that may change. */
  public Memory(LongSupplier limit) {
    this(limit, null);
  }

  private Memory(LongSupplier limit, @Nullable Memory shared) {
    this.limit = limit;
    this.shared = shared;
  }

  /** Tracks one query's use of a shared memory budget. */
  public static Memory of(Memory shared) {
    return new Memory(() -> Long.MAX_VALUE, shared);
  }

  public static Memory unlimited() {
    return new Memory(Long.MAX_VALUE);
  }

  /** Accounts for bytes before they are allocated; fails if they exceed the limit. */
  public void take(long bytes) {
    long now = used.addAndGet(bytes);
    long most = limit.getAsLong();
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

  public void give(long bytes) {
    used.addAndGet(-bytes);
    if (shared != null) {
      shared.give(bytes);
    }
  }

  /** Releases all accounted memory, once none of it is needed. */
  public void giveAll() {
    give(used.get());
  }

  public long used() {
    return used.get();
  }
}
