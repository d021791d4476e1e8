package io.hydrion.event.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.event.segment.ReadLimitException;
import io.hydrion.event.store.ReadMemory.Held;
import java.io.IOException;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;

class ReadMemoryTest {
  private static final long LARGE = 15 << 20;

  private boolean hasRoom = true;
  private final ReadMemory memory = new ReadMemory(256 << 20, bytes -> hasRoom);

  private Held<Long> read(boolean isForwarded, long bytes) throws IOException {
    return memory.read(
        isForwarded,
        () -> true,
        limit -> {
          if (bytes > limit) {
            throw new ReadLimitException(bytes);
          }
          return bytes;
        });
  }

  @Test
  void largeRead_waitsForTheOneBefore_butHoldsUpNoSmallOne() throws Exception {
    Held<Long> first = read(false, LARGE);
    FutureTask<Held<Long>> second = new FutureTask<>(() -> read(false, LARGE));
    Thread waiting = Thread.startVirtualThread(second);
    await().until(() -> waiting.getState() == Thread.State.WAITING);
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
  void fullHeap_refusesOnlyLargeReads_whichKeepNothing() throws IOException {
    hasRoom = false;
    assertThatThrownBy(() -> read(false, LARGE)).hasMessageContaining("no memory");
    read(false, 100).close();
    hasRoom = true;
    read(false, LARGE).close();
  }
}
