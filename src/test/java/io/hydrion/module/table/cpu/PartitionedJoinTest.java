package io.hydrion.module.table.cpu;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.plan.AggregateCall;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.Plan.JoinKind;
import io.hydrion.module.table.plan.PlanTest;
import io.hydrion.module.table.sql.ExpressionParser;
import io.hydrion.testing.Integration;
import io.hydrion.util.time.Clock;
import java.util.List;
import java.util.concurrent.ForkJoinPool;
import java.util.function.LongUnaryOperator;
import org.junit.jupiter.api.Test;

/**
 * Tests that a large partitioned join on sparse keys returns the same result as the equivalent join
 * on dense keys.
 */
@Integration
class PartitionedJoinTest {
  private static final int ROWS = 2_200_000;
  private static final long SPREAD = 4_294_967_311L;

  /** A memory limit that is too small to hold all sparse join keys in a single hash table. */
  private static final long MEMORY_BYTES = 220_000_000;

  private static Plan table(String name, int size, LongUnaryOperator keys) {
    Schema schema =
        Schema.builder()
            .nullable("dense", Type.I64)
            .nullable("sparse", Type.I64)
            .column(name, Type.I64)
            .build();
    Rows rows = new Rows(schema);
    for (long i = 0; i < size; i++) {
      long key = keys.applyAsLong(i);
      if (i % 1000 == 7) {
        rows.add(null, null, i);
      } else {
        rows.add(key, key * SPREAD, i);
      }
    }
    Table table = Table.empty(schema);
    table = table.with(rows);
    return new Plan.Scan(name, table);
  }

  private static List<List<Object>> totals(Plan left, Plan right, JoinKind kind, String key) {
    Plan join = Plan.Join.on(left, right, kind, List.of(key), List.of(key));
    String value = kind == JoinKind.SEMI || kind == JoinKind.ANTI ? "l" : "l % 1000 * r";
    AggregateCall sum =
        AggregateCall.of(AggregateCall.Kind.SUM, ExpressionParser.parse(value, join::column));
    Plan plan =
        new Plan.Aggregate(join, List.of(), List.of(AggregateCall.count(), sum), List.of("n", "s"));
    Query query =
        new Query(ForkJoinPool.commonPool(), 2, MEMORY_BYTES, Long.MAX_VALUE, Clock.system());
    return PlanTest.rows(CpuEngine.execute(plan, query));
  }

  /**
   * The join keys include NULLs, unmatched keys and duplicates. One key is frequent enough to fill
   * its partition's buffer.
   */
  @Test
  void allKindsOfJoins() {
    Plan left = table("l", ROWS + 100_000, i -> i % 10 == 0 ? 5 : i);
    Plan right = table("r", ROWS, i -> i % (ROWS - 1000));
    for (JoinKind kind : JoinKind.values()) {
      assertThat(totals(left, right, kind, "sparse"))
          .as("%s", kind)
          .isEqualTo(totals(left, right, kind, "dense"));
    }
  }
}
