package io.hydrion.memory;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.memory.SlabAllocator.Promise;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Buffers;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SlabAllocatorTest {
  private static final int MB = 1 << 20;
  private static final int PAGE = VirtualMemory.PAGE;

  /** Fake virtual memory that provides one small slab. Discarded pages lose their content. */
  private static final class SimulatedMemory implements VirtualMemory {
    final BitSet discarded = new BitSet();
    private boolean isReserved;

    @Override
    public @Nullable ByteBuffer reserve(int bytes) {
      ByteBuffer slab = isReserved ? null : ByteBuffer.allocate(32 * MB);
      isReserved = true;
      return slab;
    }

    @Override
    public void discard(ByteBuffer reserved, int offset, int length) {
      Buffers.fill(reserved, offset, offset + length, (byte) 0);
      discarded.set(offset / PAGE, (offset + length) / PAGE);
    }
  }

  private final SimulatedMemory memory = new SimulatedMemory();
  private final SlabAllocator slabs = new SlabAllocator(memory);

  private Span allocate(int length) {
    return requireNonNull(slabs.tryAllocate(length));
  }

  private void decayFor(int ticks) {
    for (int i = 0; i < ticks; i++) {
      slabs.decay(0);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"simulated", "native", "heap"})
  void spans_keepTheirBytes_whileOthersAreFreedAndPurged(String kind) {
    SlabAllocator of =
        kind.equals("simulated")
            ? slabs
            : new SlabAllocator(kind.equals("heap") ? null : NativeMemory.open());
    Random random = new Random(TestSeed.get());
    Span[] spans = new Span[60];
    for (int step = 0; step < 3000; step++) {
      int i = random.nextInt(spans.length);
      if (spans[i] != null) {
        byte[] expected = new byte[spans[i].length()];
        Arrays.fill(expected, (byte) (i + 1));
        assertThat(
                Buffers.equal(spans[i].buffer(), spans[i].offset(), expected, 0, expected.length))
            .isTrue();
        spans[i].release();
      }
      spans[i] = requireNonNull(of.tryAllocate(1 + random.nextInt(1 << random.nextInt(18))));
      Buffers.fill(
          spans[i].buffer(),
          spans[i].offset(),
          spans[i].offset() + spans[i].length(),
          (byte) (i + 1));
      of.decay(0);
    }
    List.of(spans).forEach(Span::release);
    of.purge();
    assertThat(of.residentBytes()).isZero();
    assertThat(of.spanBytes()).isZero();
  }

  @Test
  void holesBetweenSpans_goBackToTheSystem_afterAWhile() {
    List<Span> spans = new ArrayList<>();
    for (int i = 0; i < 20; i++) {
      spans.add(allocate(MB));
    }
    for (int i = 0; i < 20; i += 2) {
      spans.get(i).release();
    }
    assertThat(slabs.residentBytes()).isEqualTo(20L * MB);
    decayFor(30);
    assertThat(slabs.residentBytes()).isEqualTo(10L * MB);
    assertThat(memory.discarded.cardinality()).isEqualTo(10 * MB / PAGE);
  }

  @Test
  void decay_keepsTheRequestedPages() {
    allocate(10 * MB).release();
    for (int i = 0; i < 100; i++) {
      slabs.decay(2 * MB);
    }
    assertThat(slabs.residentBytes()).isEqualTo(2L * MB);
  }

  @Test
  void pagesThatAreReused_stay() {
    for (int i = 0; i < 100; i++) {
      allocate(MB).release();
      slabs.decay(0);
    }
    assertThat(memory.discarded.isEmpty()).isTrue();
    assertThat(slabs.residentBytes()).isEqualTo(MB);
  }

  @Test
  void freeNeighbors_areJoined() {
    List<Span> spans = List.of(allocate(10 * MB), allocate(10 * MB), allocate(10 * MB));
    List.of(0, 2, 1).forEach(i -> spans.get(i).release());
    assertThat(allocate(30 * MB).offset()).isZero();
    assertThat(slabs.tryAllocate(3 * MB)).as("without more address space").isNull();
    assertThat(slabs.activeBytes()).isEqualTo(30L * MB);
  }

  @Test
  void limit_coversFreePagesToo() {
    slabs.setLimit(() -> 10 * MB);
    Span hole = allocate(3 * MB);
    allocate(MB);
    hole.release();
    allocate(8 * MB);
    assertThat(slabs.residentBytes()).isEqualTo(10L * MB);
    assertThat(slabs.isFull()).isTrue();
    assertThat(slabs.tryAllocate(MB + 1)).isNull();
  }

  @Test
  void span_isFreedWithItsLastReference_andCountsByItsUse() {
    Span span = requireNonNull(slabs.tryAllocateArgument(MB));
    assertThat(slabs.inTransitBytes()).isEqualTo(MB);
    span.retain().setUse(Span.Use.RETAINED);
    span.release();
    assertThat(span.isShared()).isFalse();
    assertThat(slabs.retainedBytes()).isEqualTo(MB);
    span.release();
    assertThat(slabs.inTransitBytes()).isZero();
    assertThat(slabs.activeBytes()).isZero();
  }

  @Test
  void growingServer_getsItsPagesInTheBackground() {
    List<Runnable> tasks = new ArrayList<>();
    slabs.prefaultOn(tasks::add);
    for (int i = 0; i < 20; i++) {
      allocate(MB);
    }
    assertThat(tasks).hasSize(1);
    tasks.getFirst().run();
    assertThat(slabs.residentBytes()).isEqualTo(24L * MB);
    allocate(MB);
    assertThat(slabs.residentBytes()).isEqualTo(24L * MB);
  }

  @Test
  void twoPromises_areBothKept_whileTheirThreadsAllocate() throws Exception {
    slabs.setLimit(() -> 24L * MB);
    try (ExecutorService other = Executors.newSingleThreadExecutor();
        Promise own = slabs.promise(12 * MB)) {
      Promise others = other.submit(() -> slabs.promise(12 * MB)).get();
      for (int i = 0; i < 12; i++) {
        assertThat(slabs.tryAllocate(MB)).isNotNull();
        assertThat(other.submit(() -> slabs.tryAllocate(MB)).get()).isNotNull();
      }
      assertThat(slabs.tryAllocate(MB)).isNull();
      other.submit(others::close).get();
    }
  }

  @Test
  void promise_isKeptFromOtherLargeWork_untilItIsClosed() throws Exception {
    slabs.setLimit(() -> 24L * MB);
    try (ExecutorService other = Executors.newSingleThreadExecutor()) {
      try (Promise own = slabs.promise(20 * MB)) {
        slabs.promise(8 * MB).close();
        allocate(8 * MB).release();
        assertThat(other.submit(() -> slabs.tryAllocate(5 * MB)).get()).isNull();
      }
      assertThat(other.submit(() -> slabs.tryAllocate(5 * MB)).get()).isNotNull();
    }
  }
}
