package io.hydrion.module.event.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.Reservation;
import io.hydrion.memory.SlabAllocator;
import io.hydrion.memory.WorkMemory;
import io.hydrion.module.event.segment.ReadLimitException;
import io.hydrion.module.event.store.ReadMemory.Held;
import io.hydrion.module.event.store.ReadMemory.Reader;
import io.hydrion.testing.ManualClock;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ReadMemoryTest {
  private static final long LARGE = 15 << 20;

  private final WorkMemory work =
      new MemoryBudget(new SlabAllocator(null), new ManualClock(), 1 << 30).work();
  private final Reservation others = work.reservation(MemoryBudget.Part.QUERIES);
  private final ReadMemory memory =
      new ReadMemory(8 << 20, work.reservation(MemoryBudget.Part.WAITING));

  private Held<Long> read(boolean isForwarded, long bytes) throws IOException {
    return read(isForwarded, Reader.INTERNAL, bytes);
  }

  private Held<Long> read(boolean isForwarded, Reader reader, long bytes) throws IOException {
    return memory.read(
        isForwarded,
        reader,
        limit -> {
          if (bytes > limit) {
            throw new ReadLimitException(bytes);
          }
          return bytes;
        });
  }

  /** Starts a read, and returns when it waits for memory. */
  private static <T> FutureTask<T> waiting(Callable<T> read) {
    FutureTask<T> task = new FutureTask<>(read);
    Thread thread = Thread.startVirtualThread(task);
    await()
        .atMost(Duration.ofSeconds(60))
        .pollInterval(Duration.ofMillis(1))
        .until(() -> thread.getState() == Thread.State.TIMED_WAITING);
    return task;
  }

  private FutureTask<?> queue(String user, String address, long bytes, Runnable served) {
    Reader reader = new Reader(List.of(user, address), () -> true);
    return waiting(
        () -> {
          try (Held<Long> held = read(false, reader, bytes)) {
            served.run();
            return held.value();
          }
        });
  }

  @ParameterizedTest
  @CsvSource({"bob, here, 15728640", "alice, there, 15728640", "alice, here, 500000"})
  void readOfAnotherUserAddressOrSize_waitsForOneOfMany(String user, String address, long bytes)
      throws Exception {
    List<String> served = new CopyOnWriteArrayList<>();
    List<FutureTask<?>> reads = new ArrayList<>();
    Held<Long> first = read(false, LARGE);
    for (int i = 0; i < 4; i++) {
      reads.add(queue("alice", "here", LARGE, () -> served.add("many")));
    }
    reads.add(queue(user, address, bytes, () -> served.add("one")));
    first.close();
    for (FutureTask<?> read : reads) {
      read.get();
    }
    assertThat(served).containsExactly("many", "one", "many", "many", "many");
  }

  @Test
  void readOfADisconnectedClient_endsWhileQueued_andKeepsNoMemory() throws Exception {
    AtomicBoolean isThere = new AtomicBoolean(true);
    Held<Long> first = read(false, LARGE);
    FutureTask<?> left = waiting(() -> read(false, new Reader(List.of(), isThere::get), LARGE));
    isThere.set(false);
    assertThatThrownBy(left::get).hasMessageContaining("the client has gone");
    first.close();
    read(false, LARGE).close();
  }

  @Test
  void largeRead_waitsForTheOneBefore_butHoldsUpNoSmallOne() throws Exception {
    Held<Long> first = read(false, LARGE);
    FutureTask<Held<Long>> second = waiting(() -> read(false, LARGE));
    read(false, 100).close();
    first.close();
    assertThat(second.get().value()).isEqualTo(LARGE);
  }

  @Test
  void forwardedRead_leavesMemoryForItsAnswer() throws IOException {
    try (Held<Long> asking = read(true, LARGE);
        Held<Long> answering = read(false, LARGE)) {
      assertThat(answering.value()).isEqualTo(asking.value());
    }
  }

  @Test
  void fullWorkMemory_refusesOnlyLargeReads_whichKeepNothing() throws IOException {
    others.add(work.max());
    assertThatThrownBy(() -> read(false, LARGE)).hasMessageContaining("work-memory");
    read(false, 100).close();
    others.close();
    read(false, LARGE).close();
  }
}
