package io.hydrion.module.table.gpu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.hydrion.module.table.gpu.KernelWork.Distribution;
import io.hydrion.module.table.gpu.KernelWork.PerRow;
import io.hydrion.testing.Nightly;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Bounds the instructions that kernels run per row. {@code benchmarks/gpu} prints them. */
@Tag("gpu")
class GpuWorkTest {
  private static KernelWork work;

  @BeforeAll
  static void start() {
    assumeTrue(CudaDriver.isInterpreted(), "the interpreter counts");
    work = new KernelWork();
  }

  @AfterAll
  static void stop() {
    if (work != null) {
      work.close();
    }
  }

  /** The kernels of {@code benchmarks/lib/handwritten.cu} take 20, 25 and 21 instructions. */
  @Test
  void queries_areCloseToHandWrittenKernels() {
    assertThat(work.measure(KernelWork.FILTER).instructions()).isLessThan(1.25 * 20);
    assertThat(work.measure(KernelWork.GROUPS).instructions()).isLessThan(1.25 * 25);
    assertThat(work.measure(KernelWork.JOIN).instructions()).isLessThan(1.25 * 21);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "amount DESC, id",
        "id",
        "id DESC",
        "k, amount * 1e0 DESC, id",
        "id % 2048 DESC, id",
        "NULLIF(amount, 3) * 1e0 DESC NULLS LAST, NULLIF(g, 3) * 1e0, id"
      })
  void topTen_doesNotSortAllRows(String order) {
    assertThat(work.measure("SELECT * FROM t ORDER BY " + order + " LIMIT 10").instructions())
        .isLessThan(100);
  }

  @Test
  void limitOfZero_sortsNothing() {
    assertThat(work.measure("SELECT * FROM t ORDER BY amount LIMIT 0").instructions()).isZero();
  }

  @Nightly
  @ParameterizedTest
  @CsvSource({
    "false, DENSE",
    "false, SPARSE",
    "false, SKEWED",
    "true, DENSE",
    "true, SPARSE",
    "true, SKEWED"
  })
  void workPerRow_hardlyGrowsWithTheKeys(boolean isJoin, Distribution distribution) {
    PerRow few = work.measureKeys(isJoin, distribution, 1000);
    PerRow many = work.measureKeys(isJoin, distribution, 1_000_000);
    assertThat(many.instructions()).isBetween(few.instructions() / 3, 3 * few.instructions());
  }
}
