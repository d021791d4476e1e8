package io.hydrion.memory;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.memory.Fragmentation.Effort;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestSeed;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.IntSupplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class SlabAllocatorTest {
  private static final int MB = 1 << 20;

  private long heapLeft = Long.MAX_VALUE;
  private int arrays;
  private long movedBytes;
  private final Deque<Runnable> tasks = new ArrayDeque<>();
  private final SlabAllocator slabs =
      new SlabAllocator(
          (length, usesReserve) -> {
            if (length > heapLeft + (usesReserve ? MB : 0)) {
              return null;
            }
            heapLeft -= length;
            arrays++;
            return new byte[length];
          });

  private Span allocate(int bytes) {
    return requireNonNull(slabs.tryAllocate(bytes));
  }

  @Test
  void largeSpan_usesTheReserve_onlyForAWriteThatHasBegun() {
    heapLeft = 3 * MB;
    assertThat(slabs.tryAllocate(3 * MB)).isNull();
    slabs.promise(3 * MB);
    assertThat(slabs.tryAllocate(3 * MB)).isNotNull();
  }

  @ParameterizedTest
  @ValueSource(ints = {MB + 64, 1_400_000, 2 * MB, 2_300_000, 3 * MB, 4 * MB, 6 * MB, 8 * MB})
  void heapWithNothingToSpare_isAskedForShortSlabsThatGetFull(int size) {
    SlabAllocator tight =
        new SlabAllocator(
            new SlabAllocator.Source() {
              @Override
              public byte[] allocate(int length, boolean usesReserve) {
                assertThat(length).isLessThanOrEqualTo(13 * MB);
                return new byte[length];
              }

              @Override
              public boolean canSpare(int length) {
                return false;
              }
            });
    tight.prepareOn(Runnable::run);
    while (tight.reservedBytes() < 200 * MB) {
      assertThat(tight.tryAllocate(size)).isNotNull();
    }
    assertThat(tight.spanBytes()).isGreaterThan(tight.activeBytes() / 6 * 5);
  }

  @Test
  void randomSpans_neverOverlap_andCoalesceCompletely() {
    long seed = TestSeed.get();
    SplittableRandom random = new SplittableRandom(seed);
    Span[] spans = new Span[100];
    for (int step = 0; step < 10_000; step++) {
      int i = random.nextInt(spans.length);
      Span old = spans[i];
      if (old != null) {
        for (int at = 0; at < old.length(); at += 64) {
          if (old.array()[old.offset() + at] != i) {
            throw new AssertionError("overwritten, seed " + seed);
          }
        }
        old.release();
      }
      Span span = allocate(1 + random.nextInt(1 << random.nextInt(1, 21)));
      Arrays.fill(span.array(), span.offset(), span.offset() + span.length(), (byte) i);
      spans[i] = span;
      if (step % 500 == 0) {
        slabs.beginEvacuation(Effort.EVERYTHING);
      } else if (step % 500 == 100) {
        slabs.endEvacuation();
      }
    }
    Arrays.stream(spans).forEach(Span::release);
    assertThat(slabs.activeBytes()).isZero();
    slabs.releaseEmpty();
    assertThat(slabs.reservedBytes()).isZero();
  }

  @Test
  void largeValuesThatComeAndGo_leaveNoGarbage() {
    for (int size : new int[] {100_000, MB + 100, 20 * MB}) {
      allocate(size).release();
      int before = arrays;
      for (int i = 0; i < 30; i++) {
        allocate(size).release();
        slabs.trim();
      }
      assertThat(arrays).isEqualTo(before);
    }
  }

  @Test
  void retainedSpan_isNotReused() {
    Span span = allocate(1024).retain();
    span.release();
    assertThat(slabs.spanBytes()).isEqualTo(1024);
    span.release();
    assertThat(slabs.spanBytes()).isZero();
  }

  @Test
  void fullHeap_lowersTheLimitBeforeAnAllocationFails_untilThereIsRoomAgain() {
    MemoryBudget budget = new MemoryBudget(slabs);
    budget.register(MemoryBudget.Part.KEYS, slabs::spanBytes);
    budget.refresh();
    heapLeft = 20 * MB;
    List<Span> spans = new ArrayList<>();
    while (budget.isWithinLimit()) {
      spans.add(allocate(50_000));
    }
    assertThat(spans.size() * 50_000).isGreaterThan(15 * MB);
    heapLeft = 20 * MB;
    slabs.trim();
    assertThat(budget.isWithinLimit()).isTrue();
  }

  @ParameterizedTest
  @CsvSource({"60000, false", "500000, false", "1100000, false", "500000, true"})
  void halfEmptySlabs_areCompacted_alsoInAFullHeap(int size, boolean isFull) {
    List<Span> kept = new ArrayList<>();
    List<Span> freed = new ArrayList<>();
    while (slabs.spanBytes() < 200 * MB) {
      kept.add(allocate(size));
      freed.add(allocate(isFull ? size : size * 3 / 4));
    }
    freed.forEach(Span::release);
    heapLeft = isFull ? -MB : heapLeft;
    compact(kept);
    assertThat(slabs.activeBytes()).isLessThan(slabs.spanBytes() * 11 / 10 + 24 * MB);
  }

  @ParameterizedTest
  @ValueSource(ints = {3 * MB + 100, 4 * MB + 100, 5_800_000, 7 * MB})
  void largeValuesThatReplaceSmallOnes_fillTheirSlabs(int size) {
    Deque<Span> cache = new ArrayDeque<>();
    for (long written = 0; written < 500 * MB; written += cache.getLast().length()) {
      cache.add(allocate(written < 200 * MB ? 60_000 : size));
      while (slabs.spanBytes() > 200 * MB) {
        cache.removeFirst().release();
      }
    }
    compact(new ArrayList<>(cache));
    assertThat(slabs.activeBytes()).isLessThan(236L * MB);
  }

  @ParameterizedTest
  @CsvSource({"1, 8, 20", "8, 14, 20", "1, 20, 20"})
  @Integration
  void largeValuesOfMixedSizes_mostlyReuseSlabs(int leastMb, int mostMb, int newPercentMax) {
    slabs.prepareOn(tasks::add);
    SplittableRandom random = new SplittableRandom(1);
    List<Span> cache = new ArrayList<>();
    IntSupplier sizes = () -> random.nextInt(leastMb * MB, mostMb * MB);
    churn(cache, 400, sizes);
    assertThat(churn(cache, 1000, sizes)).isLessThan(10L * MB * newPercentMax);
  }

  @Test
  void largeValuesOfMixedSizes_areSeldomMoved() {
    SplittableRandom random = new SplittableRandom(1);
    churn(new ArrayList<>(), 1000, () -> random.nextInt(MB, 8 * MB));
    assertThat(movedBytes).isLessThan(500L * MB);
  }

  @Test
  void smallValuesThatReplaceLargeOnes_takeTheirSlabs() {
    List<Span> cache = new ArrayList<>();
    churn(cache, 256, () -> 9 * MB);
    assertThat(churn(cache, 256, () -> 100_000)).isLessThan(32L * MB);
  }

  @Test
  void valueThatKeepsGrowing_leavesNoPileOfEmptySlabs() {
    for (int size = 9 * MB; size < 20 * MB; size += 2 * MB) {
      allocate(size).release();
      assertThat(slabs.reservedBytes()).isLessThan(size + 2L * MB);
    }
  }

  /** Writes to a cache of 256 MB, and returns how many bytes that has taken from the heap. */
  private long churn(List<Span> cache, long megabytes, IntSupplier sizes) {
    long before = heapLeft;
    for (long written = 0; written < megabytes * MB; written += cache.getLast().length()) {
      cache.add(allocate(sizes.getAsInt()));
      while (slabs.spanBytes() > 256 * MB) {
        cache.removeFirst().release();
      }
      if (cache.getLast().length() > MB && slabs.beginEvacuation(Effort.NORMAL)) {
        cache.replaceAll(span -> span.isEvacuating() ? move(span) : span);
        slabs.endEvacuation();
      }
      while (!tasks.isEmpty()) {
        tasks.remove().run();
      }
    }
    return before - heapLeft;
  }

  private void compact(List<Span> kept) {
    for (int pass = 0; slabs.beginEvacuation(Effort.NORMAL); pass++) {
      assertThat(pass).isLessThan(200);
      kept.replaceAll(span -> span.isEvacuating() ? move(span) : span);
      slabs.endEvacuation();
    }
  }

  private Span move(Span span) {
    movedBytes += span.length();
    Span moved = allocate(span.length());
    span.release();
    return moved;
  }
}
