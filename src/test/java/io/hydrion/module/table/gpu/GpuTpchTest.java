package io.hydrion.module.table.gpu;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.gpu.GpuEngine.Choice;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.module.table.sql.Duck;
import io.hydrion.module.table.sql.Sql;
import io.hydrion.module.table.sql.Tpch;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Each query of TPC-H uses the GPU, and gives the rows that the CPU gives. */
@Tag("gpu")
class GpuTpchTest {
  private static GpuEngine engine;
  private static List<Scan> tables;

  @BeforeAll
  static void start() {
    CudaDriver.install();
    engine = new GpuEngine(Clock.system());
    tables = Tpch.scans(0.01);
  }

  @AfterAll
  static void stop() {
    if (engine != null) {
      engine.close();
    }
  }

  static IntStream numbers() {
    return IntStream.rangeClosed(1, 22);
  }

  @ParameterizedTest
  @MethodSource("numbers")
  void query_givesTheAnswerOfTheCpu(int number) throws IOException {
    Plan plan = Sql.plan(Tpch.queries().get(number - 1), tables, List.of(), 0, new Budget());
    assertThat(Duck.rows(engine.execute(plan, Query.unlimited(), Choice.GPU)))
        .isNotEmpty()
        .isEqualTo(Duck.rows(engine.execute(plan, Query.unlimited(), Choice.CPU)));
    assertThat(engine.status().state()).isEqualTo(GpuStatus.State.READY);
  }
}
