package io.hydrion.memory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.testing.Integration;
import io.hydrion.testing.ManualClock;
import io.hydrion.util.time.Clock;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class BudgetTest {
  private static final int MB = 1 << 20;

  private final ManualClock clock = new ManualClock();
  private final MemoryBudget server = new MemoryBudget(new SlabAllocator(null), clock, 100L * MB);
  private final WorkMemory work = server.work();
  private final Budget budget = new Budget(work.reservation(Part.QUERIES), 1000, clock);

  /** Sets the memory limits so that 7 MB are available for large reservations. */
  @BeforeEach
  void fill() {
    server.register(Part.KEYS, () -> MB);
    server.setLimits(MB, 8 * MB);
  }

  @Test
  void smallNeeds_areNotReserved_untilTheyAddUp() {
    budget.reserve(1000);
    assertThat(work.used()).isZero();
    budget.reserve(1);
    assertThat(work.used()).isEqualTo(1001);
    budget.release(1001);
    assertThat(work.used()).isZero();
  }

  @Test
  void refusal_changesNothing_unlessTheWorkIsMandatory() {
    Budget child = budget.child();
    child.reserve(5 * MB);
    assertThatThrownBy(() -> child.reserve(3 * MB)).isInstanceOf(NoMemoryException.class);
    assertThat(child.bytes()).isEqualTo(budget.bytes()).isEqualTo(work.used()).isEqualTo(5 * MB);
    budget.setMandatory(true);
    budget.reserve(3 * MB);
    child.releaseAll();
    assertThat(work.used()).isEqualTo(3 * MB);
    budget.releaseAll();
    assertThat(work.used()).isZero();
  }

  @Test
  void loopOfTinyReservations_canBeCancelled() {
    budget.cancel();
    assertThatThrownBy(
            () -> {
              for (int i = 0; i < Budget.STEPS_PER_CHECK; i++) {
                budget.reserve(1);
              }
            })
        .isInstanceOf(BudgetException.class);
  }

  @Test
  void steps_haveAnExactLimit() {
    budget.limitSteps(20_000);
    budget.spend(19_000);
    budget.allowSteps(5);
    budget.spend(1005);
    assertThatThrownBy(() -> budget.spend(1)).hasMessageContaining("too much work");
  }

  @Test
  void timeoutAndCancellation_endChildrenToo_butNotOneWithoutADeadline() {
    budget.startClock();
    budget.setTimeoutNanos(5_000_000);
    clock.advanceMillis(5);
    budget.child().check();
    clock.advanceMillis(1);
    assertThatThrownBy(() -> budget.child().spend(Budget.STEPS_PER_CHECK))
        .hasMessage("TIMEOUT the query took longer than its 5 ms");
    budget.cancel();
    assertThatThrownBy(budget::check).hasMessage("ERR the query was cancelled");

    Budget untimed = budget.childWithoutDeadline();
    untimed.reserve(MB);
    untimed.check();
    assertThat(work.used()).isEqualTo(MB);
  }

  /**
   * A program that keeps allocating memory without reserving it, until its memory budget throws an
   * exception.
   */
  static final class Leak {
    static void main() {
      MemoryBudget server = new MemoryBudget(new SlabAllocator(null), Clock.system());
      server.open();
      HeapTrimmer.start();
      while (!HeapTrimmer.isRunning()) {
        Thread.onSpinWait();
      }
      Budget budget = new Budget();
      List<byte[]> rows = new ArrayList<>();
      try {
        while (true) {
          rows.add(new byte[1000]);
          budget.spend(100);
        }
      } catch (NoMemoryException e) {
        rows.clear();
        System.out.print("ended; memory is short: " + server.work().isShort());
      }
    }
  }

  /**
   * A nearly full heap must count as a memory shortage, because the server then closes stalled
   * clients, which may be the cause.
   */
  @Test
  @Integration
  void forgottenReservation_endsTheWorkBeforeTheHeapIsFull_andCountsAsAShortage() throws Exception {
    Process process =
        new ProcessBuilder(
                ProcessHandle.current().info().command().orElse("java"),
                "-Xmx128m",
                "-XX:+UseG1GC",
                "-XX:+ExplicitGCInvokesConcurrent",
                "-XX:+ExitOnOutOfMemoryError",
                "-cp",
                System.getProperty("java.class.path"),
                Leak.class.getName())
            .start();
    assertThat(process.getInputStream()).hasContent("ended; memory is short: true");
  }
}
