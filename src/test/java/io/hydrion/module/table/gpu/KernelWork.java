package io.hydrion.module.table.gpu;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.cpu.Result;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.gpu.GpuEngine.Choice;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.module.table.sql.Sql;
import io.hydrion.util.time.Clock;
import java.util.List;
import java.util.Random;
import java.util.function.LongUnaryOperator;
import java.util.stream.LongStream;

/** Counts what the kernels of a query do in the PTX interpreter. */
final class KernelWork implements AutoCloseable {
  static final int ROWS = 200_000;

  static final String FILTER = "SELECT sum(amount) FROM t WHERE g < 1500";
  static final String GROUPS = "SELECT k, sum(amount) FROM t GROUP BY k";
  static final String JOIN = "SELECT sum(v), count(*) FROM t JOIN d ON t.g = d.g";
  static final String TOP_TEN = "SELECT * FROM t ORDER BY amount DESC, id LIMIT 10";

  /** The instructions, and the bytes that they read or write in global memory. */
  record PerRow(double instructions, double bytes) {
    static PerRow of(long rows, Runnable work) {
      long instructions = CudaDriver.count("instructions");
      long bytes = CudaDriver.count("globalBytes");
      work.run();
      return new PerRow(
          (CudaDriver.count("instructions") - instructions) / (double) rows,
          (CudaDriver.count("globalBytes") - bytes) / (double) rows);
    }
  }

  /** How the keys of a table are distributed. */
  enum Distribution {
    DENSE,
    SPARSE,
    /** Every other row has the same key; the others are sparse. */
    SKEWED
  }

  private final GpuEngine engine = new GpuEngine(Clock.system());
  private final Random random = new Random(1);

  final long[] g = random.longs(ROWS, 0, 3000).toArray();
  final long[] k = random.longs(ROWS, 0, 7).toArray();
  final long[] amount = random.longs(ROWS, 0, 1000).toArray();

  /** The value for each key of the joined table, or -1 for the 1 % of keys that it lacks. */
  final long[] v = random.longs(4096, -1, 99).toArray();

  private final List<Scan> tables;

  KernelWork() {
    CudaDriver.install();
    long[] keys = LongStream.range(0, v.length).filter(i -> v[(int) i] >= 0).toArray();
    tables =
        List.of(
            table("t", ROWS, "id g k amount", i -> i, at(g), at(k), at(amount)),
            table("d", keys.length, "g v", at(keys), i -> v[(int) keys[(int) i]]));
    engine.execute(plan(FILTER, tables), Query.unlimited(), Choice.GPU); // runs the self-test
  }

  private static LongUnaryOperator at(long[] values) {
    return i -> values[(int) i];
  }

  private static Scan table(String name, int size, String names, LongUnaryOperator... columns) {
    Schema.Builder schema = Schema.builder();
    for (String column : names.split(" ", -1)) {
      schema.column(column, Type.I64);
    }
    Rows rows = new Rows(schema.build());
    for (int i = 0; i < columns.length; i++) {
      for (int row = 0; row < size; row++) {
        rows.column(i).append(columns[i].applyAsLong(row));
      }
    }
    return new Scan(name, Table.empty(schema.build()).with(rows));
  }

  private static Plan plan(String sql, List<Scan> tables) {
    return Sql.plan(sql, tables, List.of(), 0, new Budget());
  }

  /** Measures a query over the tables t (id, g, k, amount) and d (g, v). */
  PerRow measure(String sql) {
    return measure(sql, tables, ROWS);
  }

  /** Measures a query, and checks that the CPU gives the same numbers. */
  PerRow measure(String sql, List<Scan> scans, long rows) {
    Plan plan = plan(sql, scans);
    long expected = digest(engine.execute(plan, Query.unlimited(), Choice.CPU));
    return PerRow.of(
        rows,
        () ->
            assertThat(digest(engine.execute(plan, Query.unlimited(), Choice.GPU)))
                .as(sql)
                .isEqualTo(expected));
  }

  /** Returns a hash of a result's integers that does not depend on the order of its rows. */
  private static long digest(Result result) {
    long digest = result.rows();
    for (Result.Page page : result.pages()) {
      for (int row = 0; row < page.size(); row++) {
        long hash = 0;
        for (var column : page.columns()) {
          boolean isInteger = column.type().storage() == Type.Storage.LONG && !column.isNull(row);
          hash = 31 * hash + (isInteger ? column.longs()[row] : 0);
        }
        digest += hash * hash;
      }
    }
    return digest;
  }

  /** Measures a grouping or a join of a million rows with up to this many different keys. */
  PerRow measureKeys(boolean isJoin, Distribution distribution, int keys) {
    int rows = 1_000_000;
    long factor = distribution == Distribution.DENSE ? 1 : 1_000_003;
    LongUnaryOperator key =
        i -> distribution == Distribution.SKEWED && i % 2 == 0 ? 0 : i * 7919 % keys * factor;
    Scan facts = table("t", rows, "g amount", key, i -> i % 1000);
    if (!isJoin) {
      return measure("SELECT g, sum(amount) FROM t GROUP BY g", List.of(facts), rows);
    }
    Scan joined = table("d", keys, "g v", i -> i * factor, i -> i % 100);
    // An outer join keeps the planner from swapping the sides.
    return measure(JOIN.replace("JOIN", "LEFT JOIN"), List.of(facts, joined), rows);
  }

  @Override
  public void close() {
    engine.close();
  }
}
