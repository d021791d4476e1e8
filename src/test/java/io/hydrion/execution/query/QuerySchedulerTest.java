package io.hydrion.execution.query;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.SlabAllocator;
import io.hydrion.memory.WorkMemory;
import io.hydrion.testing.Integration;
import io.hydrion.util.time.Clock;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class QuerySchedulerTest {
  /**
   * The test measures time by counting the long queries' time slices, so a busy machine does not
   * affect the result.
   */
  @Test
  @Integration
  void longQueriesOnAllCarriers_letOtherVirtualThreadsStart() throws InterruptedException {
    int cores = Runtime.getRuntime().availableProcessors();
    WorkMemory work = new MemoryBudget(new SlabAllocator(null), Clock.system(), 1 << 30).work();
    QueryScheduler scheduler = new QueryScheduler(cores, Clock.system(), work, () -> false);
    AtomicLong slices = new AtomicLong();
    AtomicLong lastSlice = new AtomicLong(2000L * cores);
    CountDownLatch begun = new CountDownLatch(cores);
    Runnable query =
        () -> {
          QueryScheduler.Usage usage = new QueryScheduler.Usage();
          begun.countDown();
          while (slices.incrementAndGet() < lastSlice.get()) {
            for (long began = System.nanoTime();
                System.nanoTime() - began < QueryScheduler.SLICE_NANOS; ) {
              Thread.onSpinWait();
            }
            scheduler.yieldIfDue(usage, () -> {});
          }
        };
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (int i = 0; i < cores; i++) {
        threads.execute(() -> scheduler.run(query));
      }
      begun.await();
      for (int i = 0; i < 100; i++) {
        // Submit from many platform threads, since each may use a different queue of the virtual
        // thread scheduler.
        Thread.ofPlatform()
            .start(() -> CompletableFuture.runAsync(() -> {}, threads).join())
            .join();
      }
      assertThat(slices.get()).isLessThan(lastSlice.getAndSet(0));
    }
  }
}
