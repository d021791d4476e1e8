package io.hydrion.memory;

import com.sun.management.ThreadMXBean;
import java.lang.management.ManagementFactory;
import java.util.Arrays;
import java.util.function.LongSupplier;
import org.junit.jupiter.api.function.Executable;

/** Measures how many bytes requests allocate. */
public final class Allocations {
  static final ThreadMXBean THREADS = (ThreadMXBean) ManagementFactory.getThreadMXBean();
  static final int ROUNDS = 12;

  private Allocations() {}

  public static long byOtherThreads() {
    return THREADS.getTotalThreadAllocatedBytes() - THREADS.getCurrentThreadAllocatedBytes();
  }

  /**
   * Returns the bytes allocated per round as a multiple of {@code size}. Uses the median, because
   * the first rounds fill the buffer pools and background work may add to any round.
   */
  public static double copies(int size, LongSupplier allocated, Executable round) throws Throwable {
    long[] bytes = new long[ROUNDS];
    BufferPool.clear(); // pooled arrays from earlier tests would hide a leak
    for (int i = 0; i < ROUNDS; i++) {
      long before = allocated.getAsLong();
      round.execute();
      bytes[i] = allocated.getAsLong() - before;
    }
    Arrays.sort(bytes);
    return (double) bytes[(ROUNDS - 1) / 2] / size;
  }
}
