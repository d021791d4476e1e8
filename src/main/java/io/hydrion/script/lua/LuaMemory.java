package io.hydrion.script.lua;

import io.hydrion.memory.HeapTrimmer;
import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.memory.Reservation;
import io.hydrion.memory.WorkMemory;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the combined memory of the programs running in several Lua states, in bytes. Thread-safe.
 */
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

  /** Creates a tracker that charges Lua programs to the server's {@code work-memory} budget. */
  public LuaMemory(WorkMemory work) {
    limit = work::max;
    available = work::available;
    reservation = work.reservation(Part.LUA);
  }

  /**
   * Returns the bytes that running Lua programs hold or are about to allocate, excluding programs
   * that use little memory.
   */
  public long claimed() {
    return claimed.get();
  }

  long limit() {
    return limit.getAsLong();
  }

  /**
   * Returns the bytes still available to Lua programs; negative if the shared budget is
   * overcommitted.
   */
  long available() {
    return available.getAsLong();
  }

  void claim(long bytes) {
    claimed.addAndGet(bytes);
    if (reservation != null) {
      reservation.add(bytes);
    }
  }

  /** Returns whether a garbage collection may be requested. */
  boolean canCollect() {
    return HeapTrimmer.isRunning();
  }

  /** Runs a garbage collection, if possible. */
  void collect() {
    HeapTrimmer.collect();
  }
}
