package io.hydrion.lua;

import io.hydrion.memory.HeapTrimmer;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;

/** The memory of the running programs of several states, in bytes. Thread-safe. */
public class LuaMemory {
  private final LongSupplier limit;
  private final AtomicLong claimed = new AtomicLong();

  /**
   * @param limit how much one program may hold before it fails with "not enough memory"
   */
  public LuaMemory(LongSupplier limit) {
    this.limit = limit;
  }

  /** What the running programs, except small ones, hold or are about to allocate. */
  public long claimed() {
    return claimed.get();
  }

  long limit() {
    return limit.getAsLong();
  }

  void claim(long bytes) {
    claimed.addAndGet(bytes);
  }

  /** Whether old garbage can be found without a full collection. */
  boolean canCollect() {
    return HeapTrimmer.isRunning();
  }

  /** Finds out which of this many bytes are garbage, if that is possible. */
  void collect(long bytes) {
    HeapTrimmer.awaitCycle(bytes);
  }
}
