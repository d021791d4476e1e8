package io.hydrion.memory;

import static io.hydrion.memory.WorkMemory.Decision.ADMITTED;
import static io.hydrion.memory.WorkMemory.Decision.REFUSED;
import static io.hydrion.memory.WorkMemory.Decision.WAITING;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.memory.WorkMemory.Admission;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.TestSeed;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class WorkMemoryTest {
  private static final long MB = 1 << 20;

  private final ManualClock clock = new ManualClock();
  private final SlabAllocator slabs = new SlabAllocator(null);
  private final MemoryBudget budget = new MemoryBudget(slabs, clock, 1000 * MB);
  private final WorkMemory work = budget.work();
  private final List<String> decisions = new ArrayList<>();
  private long keys = 500 * MB;

  /** Simulates a full cache that leaves 70 MB for large reservations. */
  @BeforeEach
  void fill() {
    budget.register(Part.KEYS, () -> keys);
    budget.setLimits(keys, 80 * MB);
  }

  @Test
  void loading_hasMoreThanAFullServerHad() {
    keys = 0;
    MemoryBudget small = new MemoryBudget(slabs, clock, 100 * MB);
    while (slabs.tryAllocate(100_000) != null) {
      keys += 100_000;
    }
    assertThat(slabs.isFull()).isTrue();

    small.setLoading(true);
    assertThat(slabs.isFull()).isFalse();
    assertThat(slabs.tryAllocate(100_000)).isNotNull();

    small.setLoading(false);
    assertThat(slabs.tryAllocate(100_000)).isNull();
  }

  private Admission sender(String name) {
    return work.admission(Part.CLIENTS, decision -> decisions.add(name + " " + decision));
  }

  @ParameterizedTest
  @CsvSource({"32, 0", "334, 0", "1793, 0", "1793, 500", "1793, 100000"})
  void dataAndWork_fitIntoTheMachine(long totalMb, long workMb) {
    MemoryBudget of = new MemoryBudget(slabs, clock, totalMb * MB);
    of.setLimits(Long.MAX_VALUE, workMb * MB);
    assertThat(of.limit()).isPositive();
    assertThat(of.limit() + of.work().limit()).isLessThan(totalMb * MB);
  }

  @Test
  void objects_leaveHeapForGarbageCollection() {
    budget.setLimits(0, 0);
    long before = budget.limit();
    slabs.addObjectBytes(100 * MB);
    assertThat(budget.limit()).isBetween(before - 36 * MB, before - 34 * MB);
  }

  @Test
  void reservation_failsWithoutAChange_andLeavesTheShareOfSmallCommands() {
    try (Reservation query = work.reservation(Part.QUERIES)) {
      query.grow(70 * MB);
      assertThatThrownBy(() -> query.grow(1)).hasMessageContaining("work-memory");
      assertThat(budget.bytes(Part.QUERIES)).isEqualTo(70 * MB);
      assertThat(work.excess()).isEqualTo(-10 * MB);
    }
    assertThat(work.used()).isZero();
  }

  @Test
  void refusal_makesMemoryShortForAWhile_ifOthersHoldIt() {
    try (Reservation held = work.reservation(Part.QUERIES)) {
      held.grow(50 * MB);
      assertThat(work.reservation(Part.COMMANDS).tryGrow(500 * MB)).isFalse();
      assertThat(work.isShort()).isFalse();
      assertThat(work.reservation(Part.COMMANDS).tryGrow(30 * MB)).isFalse();
      assertThat(work.isShort()).isTrue();
      clock.advanceMillis(WorkMemory.WAIT_MILLIS_MAX);
      assertThat(work.isShort()).isFalse();
    }
  }

  @Test
  void work_borrowsWhatTheDataDoesNotUse_untilThatGrows() {
    keys = 200 * MB;
    Reservation query = work.reservation(Part.QUERIES);
    assertThat(query.tryGrow(370 * MB)).isTrue();
    keys = 250 * MB;
    assertThat(query.tryGrow(1)).isFalse();
    assertThat(work.excess()).isEqualTo(40 * MB);
  }

  @Test
  void data_doesNotGrowIntoWhatACursorHasBorrowed() {
    keys = 0;
    budget.setLimits(0, 80 * MB);
    long before = budget.limit();
    try (Reservation cursor = work.reservation(Part.QUERIES)) {
      cursor.grow(380 * MB);
      budget.refresh();
      assertThat(budget.limit()).isEqualTo(before - 300 * MB);
    }
    budget.refresh();
    assertThat(budget.limit()).isEqualTo(before);
  }

  @Test
  void requestThatFits_overtakesOneThatDoesNot() {
    Admission first = sender("first");
    Admission large = sender("large");
    assertThat(first.request(30 * MB, 0)).isEqualTo(ADMITTED);
    assertThat(large.request(60 * MB, 0)).isEqualTo(WAITING);
    assertThat(sender("small").request(MB, 0)).isEqualTo(ADMITTED);
    first.end();
    assertThat(decisions).containsExactly("large ADMITTED");
    assertThat(work.waiting()).isZero();
  }

  @ParameterizedTest
  @CsvSource({"70", "30", "12", "8", "3", "1"})
  void stalledSenders_leaveSpaceForASmallerRequest(long stalledMb) {
    for (int i = 0; i < 100; i++) {
      assertThat(sender("stalled").request(stalledMb * MB, 0)).isNotEqualTo(REFUSED);
    }
    assertThat(work.waiting()).isPositive();
    assertThat(sender("small").request(100_000, 0)).isEqualTo(ADMITTED);
  }

  @Test
  void slowSender_holdsUpARequestThatFitsWithItsCopy_forASecond() {
    assertThat(sender("slow").request(20 * MB, 0)).isEqualTo(ADMITTED);
    assertThat(sender("second").request(20 * MB, 0)).isEqualTo(WAITING);
    assertThat(sender("third").request(20 * MB, 0)).isEqualTo(WAITING);
    clock.advanceMillis(999);
    work.admitWaiting();
    assertThat(decisions).isEmpty();
    for (int i = 0; i < 5; i++) {
      clock.advanceMillis(i == 0 ? 1 : 1000);
      work.admitWaiting();
      assertThat(decisions).containsExactly("second ADMITTED");
    }
  }

  @Test
  void waitingRequests_areAdmittedBySize() {
    Reservation query = work.reservation(Part.QUERIES);
    assertThat(sender("slow").request(10 * MB, 0)).isEqualTo(ADMITTED);
    query.grow(60 * MB);
    assertThat(sender("large").request(13 * MB, 0)).isEqualTo(WAITING);
    assertThat(sender("small").request(5 * MB, 0)).isEqualTo(WAITING);
    query.close();
    assertThat(decisions).containsExactly("small ADMITTED");
  }

  @Test
  void request_hasOneDeadline_fromItsArrival() {
    Admission first = sender("first");
    Admission second = sender("second");
    assertThat(first.request(40 * MB, 0)).isEqualTo(ADMITTED);
    assertThat(second.request(40 * MB, 0)).isEqualTo(WAITING);
    assertThat(sender("third").request(40 * MB, 0)).isEqualTo(WAITING);
    clock.advanceMillis(WorkMemory.WAIT_MILLIS_MAX - 1);
    first.end();
    assertThat(decisions).containsExactly("second ADMITTED");

    clock.advanceMillis(1);
    work.admitWaiting();
    assertThat(decisions).containsExactly("second ADMITTED", "third REFUSED");
    work.reservation(Part.QUERIES).grow(20 * MB);
    assertThat(second.request(20 * MB, 0)).isEqualTo(REFUSED);
    assertThat(second.request(MB / 2, 0)).as("what fits is not refused").isEqualTo(ADMITTED);
  }

  /** Returns 100 senders, each of which adds its index to the queue when its wait has ended. */
  private Admission[] sendersThatMustBeAdmitted(Deque<Integer> admitted) {
    Admission[] senders = new Admission[100];
    Arrays.setAll(
        senders,
        i ->
            work.admission(
                Part.CLIENTS,
                decision -> {
                  assertThat(decision).isEqualTo(ADMITTED);
                  admitted.add(i);
                }));
    return senders;
  }

  /** Simulates 100 senders of 100 KB and more, who share the server's intake for two minutes. */
  @ParameterizedTest
  @CsvSource({"80, 15, 120", "45, 8, 40", "140, 8, 50", "300, 8, 100"})
  void largestRequests_areNotOvertakenUntilTheirDeadline(
      long workMb, long largestMb, long mbPerSecond) {
    budget.setLimits(keys, workMb * MB);
    Random random = new Random(TestSeed.get());
    Deque<Integer> idle = new ArrayDeque<>();
    Deque<Integer> sending = new ArrayDeque<>();
    Admission[] senders = sendersThatMustBeAdmitted(sending);
    long[] bytesLeft = new long[senders.length];
    IntStream.range(0, senders.length).forEach(idle::add);
    for (int millis = 0; millis < 120_000; millis++) {
      for (Integer i; (i = idle.poll()) != null; ) {
        bytesLeft[i] = (long) (100_000 * Math.pow(10.0 * largestMb, random.nextDouble()));
        if (senders[i].request(bytesLeft[i], 0) == ADMITTED) {
          sending.add(i);
        }
      }
      int i = sending.remove();
      bytesLeft[i] -= 1000 * mbPerSecond;
      if (bytesLeft[i] > 0) {
        sending.add(i);
      } else {
        senders[i].end();
        idle.add(i);
      }
      clock.advanceMillis(1);
      work.admitWaiting();
    }
  }

  @ParameterizedTest
  @CsvSource({"10, true, 4000", "100, true, 15000", "100, false, 1000"})
  void requestThatFits_waitsForItsTurn_onlyWhileTheQueueMoves_andUntilItsDeadline(
      int queueLength, boolean queueMoves, long waitMillis) {
    Deque<Admission> queue = new ArrayDeque<>();
    for (int i = 0; i < queueLength; i++) {
      queue.add(sender("large"));
      assertThat(queue.getLast().request(40 * MB, 0)).isNotEqualTo(REFUSED);
    }
    queue.remove().end();
    assertThat(sender("small").request(MB / 2, 0)).isEqualTo(ADMITTED);
    assertThat(sender("medium").request(2 * MB, 0)).isEqualTo(WAITING);
    for (long waited = 0; waited < waitMillis; waited += 500) {
      assertThat(decisions).containsOnly("large ADMITTED");
      clock.advanceMillis(500);
      if (queueMoves) {
        queue.remove().end();
      }
      work.admitWaiting();
    }
    assertThat(decisions).contains("medium ADMITTED");
  }

  @Test
  void requestThatFits_doesNotWaitBehindRequestsThatEndWithoutBeingServed() {
    work.reservation(Part.QUERIES).grow(40 * MB);
    Admission first = sender("first");
    assertThat(first.request(40 * MB, 0)).isEqualTo(WAITING);
    clock.advanceMillis(500);
    assertThat(sender("second").request(40 * MB, 0)).isEqualTo(WAITING);
    clock.advanceMillis(WorkMemory.WAIT_MILLIS_MAX - 500);
    work.admitWaiting();
    assertThat(decisions).containsExactly("first REFUSED");
    first.end();
    assertThat(sender("medium").request(2 * MB, 0)).isEqualTo(ADMITTED);
  }

  @Test
  void sender_doesNotWaitForItsOwnMemory() {
    work.reservation(Part.CLIENTS).grow(60 * MB);
    assertThat(sender("holder").request(20 * MB, 60 * MB)).isEqualTo(REFUSED);
    assertThat(work.isShort()).isTrue();
  }

  @Test
  void connectionsThatHaveNotLoggedIn_takeNothingFromOthers() {
    budget.register(Part.UNAUTHENTICATED, () -> 30 * MB);
    budget.refresh();
    assertThat(sender("user").request(70 * MB, 0)).isEqualTo(ADMITTED);
    assertThat(budget.used()).isEqualTo(keys + 100 * MB);
  }

  @Test
  void requestThatCanNeverFit_isRefusedAtOnce() {
    assertThat(sender("huge").request(70 * MB + 1, 0)).isEqualTo(REFUSED);
    assertThat(work.used()).isZero();
  }

  @Test
  void queueThatDoesNotMove_isRefusedAfterATimeout() {
    work.reservation(Part.QUERIES).grow(60 * MB);
    assertThat(sender("a").request(20 * MB, 0)).isEqualTo(WAITING);
    clock.advanceMillis(WorkMemory.WAIT_MILLIS_MAX - 1);
    work.admitWaiting();
    assertThat(decisions).isEmpty();
    clock.advanceMillis(1);
    work.admitWaiting();
    assertThat(decisions).containsExactly("a REFUSED");
  }

  @Test
  void requestsThatAskAgainWhileTheyHoldMemory_allFinish() {
    Random random = new Random(TestSeed.get());
    Deque<Integer> runnable = new ArrayDeque<>();
    Admission[] senders = sendersThatMustBeAdmitted(runnable);
    int[] partsLeft = new int[senders.length];
    for (int i = 0; i < senders.length; i++) {
      partsLeft[i] = 1 + random.nextInt(10);
      runnable.add(i);
    }
    int finished = 0;
    while (!runnable.isEmpty()) {
      int i = random.nextBoolean() ? runnable.removeFirst() : runnable.removeLast();
      if (partsLeft[i]-- == 0) {
        senders[i].end();
        finished++;
      } else if (senders[i].request(5 * MB, 0) == ADMITTED) {
        runnable.add(i);
      }
      assertThat(work.available()).isNotNegative();
    }
    assertThat(finished).isEqualTo(senders.length);
    assertThat(work.used()).isZero();
  }
}
