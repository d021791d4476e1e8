package io.hydrion.script.lua;

import io.hydrion.memory.HeapTrimmer;
import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.memory.Reservation;
import io.hydrion.memory.WorkMemory;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** The memory of the running programs of several states, in bytes. Thread-safe. */
public class LuaMemory {
  private final LongSupplier limit;
  private final LongSupplier available;
  private final @Nullable Reservation reservation;
  private final AtomicLong claimed = new AtomicLong();

  /**
   * @param limit how much one program may hold before it fails with "not enough memory"
   */
  public LuaMemory(LongSupplier limit) {
    this.limit = limit;
    available = limit;
    reservation = null;
  }

  /** For programs that share a server's work-memory. */
  public LuaMemory(WorkMemory work) {
    limit = work::max;
    available = work::available;
    reservation = work.reservation(Part.LUA);
  }

  /** What the running programs, except small ones, hold or are about to allocate. */
  public long claimed() {
    return claimed.get();
  }

  long limit() {
    return limit.getAsLong();
  }

  /** Negative when more has been claimed than other work leaves. */
  long available() {
    return available.getAsLong();
  }

  void claim(long bytes) {
    claimed.addAndGet(bytes);
    if (reservation != null) {
      reservation.add(bytes);
    }
  }

  /** Whether it may ask for a collection. */
  boolean canCollect() {
    return HeapTrimmer.isRunning();
  }

  /** Finds out what is garbage, if that is possible. */
  void collect() {
    HeapTrimmer.collect();
  }
}
