package io.hydrion.module.table.sql;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.Column;
import io.hydrion.module.table.RandomTables;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.cpu.CpuEngine;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.cpu.Result;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.module.table.sql.text.Parameterized;
import io.hydrion.module.table.sql.text.Parameters;
import io.hydrion.module.table.sql.text.SourceText;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests that SQL statements that differ only in their literals share a cached plan without any
 * effect on their results.
 */
class LookUpTest {
  private static final Schema SCHEMA =
      Schema.builder()
          .column("i", Type.I32)
          .nullable("l", Type.I64)
          .nullable("n", Type.decimal(9, 2))
          .column("d", Type.F64)
          .column("f", Type.F32)
          .nullable("s", Type.TEXT)
          .column("bytes", Type.BYTES)
          .nullable("b", Type.BOOL)
          .column("born", Type.DATE)
          .nullable("seen", Type.TIMESTAMP)
          .column("user", Type.TEXT)
          .column("true", Type.I64)
          .column("a \"b", Type.I64)
          .build();

  /**
   * SQL literals at and beyond the limits of their types, and strings that only look like literals.
   */
  private static final List<String> AWKWARD =
      """
      0|-0|007|- 1|+1|--1|2147483647|2147483648|-2147483649|999999999999999999|9223372036854775807
      -9223372036854775808|9223372036854775808|1.0|1.50|0.07|0.075|-0.0|1.|.5|1e2|0.1|1.75000000000000001
      9999999.99|10000000|123456789012345|0.25000000000001|''|' '|'a'|'a '|'A'|'it''s'|'?'|'a\\'|'\\u0061'
      '--'|'"'|'a' 'b'|'grün'|'日本語'|'7'|' 7'|'7.0'|E'a'|x'61'|N'a'|_UTF8'a'|U&'a'|NULL|TRUE|false|?|1 + 1
      '1994-08-30'|DATE '1994-08-30'|date'1994-08-30'|'1994-8-30'|'1994-02-30'|DATE '1994-02-30'|'1582-10-10'
      DATE '1000-01-01'|'1994-08-30 03:00:00'|TIMESTAMP '1994-08-30 03:00:00'|'1994-08-30T03:00:00'
      TIMESTAMP '1994-08-30 03:00:00.000001'|TIMESTAMP '1994-08-30 03:00:00.10'|'1994-08-30 24:00:00'
      TIMESTAMP '1994-08-30'|'1994-08-30 03:00:00.1234567'|7 /* 8 */|(7)|'a' COLLATE x
      7::INT|'7'::INT|7 ::TEXT|'1994-08-30'::DATE|DATE '1994-08-30' + 1|'1 day'::INTERVAL|NOW()\
      """
          .lines()
          .flatMap(line -> List.of(line.split("\\|", -1)).stream())
          .toList();

  private static final List<String> SHAPES =
      List.of(
          "SELECT * FROM t WHERE %s",
          "select i, 1, 'a  ', 2.50 from t where %s;",
          "SELECT l, s FROM t AS t WHERE %s ORDER BY 2, 1 LIMIT 3",
          "SELECT DISTINCT i, s, n, d, born FROM \"t\" t WHERE %s ORDER BY 1, 2, 3, 4, 5 OFFSET 1",
          "SELECT COUNT(*) FILTER (WHERE i = 7), SUM(n), EXTRACT(YEAR FROM MIN(born)) FROM t WHERE"
              + " %s",
          "SELECT i + 1, COUNT(*) FROM t WHERE %s GROUP BY i + 1 HAVING COUNT(*) > 1 ORDER BY 1",
          "SELECT CAST(s AS INTEGER) FROM t WHERE %s",
          "SELECT CAST('x' AS INTEGER) FROM t WHERE %s",
          "SELECT i FROM t WHERE %s ORDER BY missing",
          "SELECT i::TEXT, born + INTERVAL '1 day', NOW(), POSITION('a' IN s) FROM t WHERE %s ORDER"
              + " BY seen - '1 h'::INTERVAL, 1, 2, 4",
          "SELECT STRING_AGG(s, '?' ORDER BY s), QUANTILE_DISC(n, 0.3) FROM t WHERE %s",
          "SELECT SUM(i) OVER (ORDER BY born RANGE INTERVAL 9 DAY PRECEDING), NTILE(3) OVER (ORDER"
              + " BY i) FROM t WHERE %s",
          "SELECT i FROM t WHERE %s + INTERVAL 1 DAY",
          "SELECT i FROM t WHERE %s LIMIT",
          "SELECT t.*, (l + 1) FROM t WHERE (%s)",
          "SELECT i FROM t WHERE (%s) IS NULL",
          "SELECT i FROM t WHERE %s OR i = 1");

  private final long seed = TestSeed.get();
  private final Random random = new Random(seed);
  private final Scan table = new Scan("t", new RandomTables(random).fill(Table.empty(SCHEMA), 200));
  private final Result rows = CpuEngine.execute(table, Query.unlimited());

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          l = 1                                | l = -20
          t.i IN (1, 2) AND s IS NOT NULL      | t.i IN (3, 3000000000) AND s IS NOT NULL
          (l = 1 AND s = 'a')                  | (l = 2 AND s = 'b')
          s = 'a' AND b = TRUE                 | s = 'it''s' AND b = TRUE
          n BETWEEN 1 AND 2.5 AND d < 1        | n BETWEEN 0.01 AND 7 AND d < 0.5
          born = '2024-01-31' LIMIT 1          | born = DATE '2024-02-29' LIMIT 1
          seen >= '2024-01-31 10:00:00'        | seen >= TIMESTAMP '2024-01-31 10:00:00.5'
          """)
  void otherValues_needNoPlanning(String first, String second) {
    cached("SELECT * FROM t WHERE " + first);
    assertThat(
            Sql.planIfShort(
                "SELECT * FROM t WHERE " + second, List.of(table), Parameters.of(List.of()), 0))
        .isNotNull();
  }

  @Test
  @Integration
  void awkwardValues_changeNoAnswerAndNoError() {
    for (Column column : SCHEMA.columns()) {
      for (String value : AWKWARD) {
        String sql = "SELECT i FROM t WHERE " + Duck.quoted(column.name().replace("\"", "\"\""));
        isCompared(sql + (random.nextBoolean() ? " = " : " < ") + value);
      }
    }
  }

  @Test
  @Integration
  void randomLookUps_changeNoAnswerAndNoError() {
    int statements = TestEffort.times(300);
    int compared = 0;
    for (int i = 0; i < statements; i++) {
      List<String> terms = new ArrayList<>();
      int column = random.nextInt(SCHEMA.columns().size());
      do {
        terms.add(condition(column));
        column = random.nextBoolean() ? column : random.nextInt(SCHEMA.columns().size());
      } while (random.nextInt(3) == 0);
      compared += isCompared(any(SHAPES).replace("%s", String.join(" AND ", terms))) ? 1 : 0;
    }
    assertThat(compared).as("seed %d", seed).isGreaterThan(statements / 4);
  }

  private String any(List<String> all) {
    return all.get(random.nextInt(all.size()));
  }

  private String condition(int column) {
    String name = SCHEMA.columns().get(column).name();
    String quoted = Duck.quoted(name.replace("\"", "\"\""));
    return (name.contains(" ") ? quoted : any(List.of(name, name, "t." + name, quoted)))
        + switch (random.nextInt(8)) {
          case 0 -> " IN (" + value(column) + ", " + value(column) + "," + value(column) + ")";
          case 1 -> " BETWEEN " + value(column) + " AND " + value(column);
          case 2 -> any(List.of(" IS NULL", " IS NOT NULL", " IN (" + value(column) + ")"));
          default -> any(List.of("=", " = ", " <> ", "!=", "<", " <= ", ">", ">=")) + value(column);
        };
  }

  /** Returns a random literal for a column, usually a value that occurs in the table. */
  private String value(int column) {
    Vector values = rows.pages().getFirst().columns().get(column);
    int row = random.nextInt(values.size());
    if (values.isNull(row) || random.nextInt(8) == 0) {
      return any(AWKWARD);
    }
    String text = new String(ValueText.format(values, row), StandardCharsets.UTF_8);
    return switch (values.type().kind()) {
      case TEXT, BYTES -> "'" + text + any(List.of("", "", " ")) + "'";
      case DATE, TIMESTAMP, TIMESTAMPTZ ->
          any(List.of("", " " + values.type() + " ")) + "'" + text + "'";
      case BOOL -> any(List.of("TRUE", "FALSE"));
      case I16, I32, I64, F32, F64, NUMERIC, DECIMAL -> text;
    };
  }

  /**
   * Compares a statement with its parameterized form. Returns false if it cannot be parameterized.
   */
  private boolean isCompared(String sql) {
    if (Parameterized.of(sql, List.of(table)) == null) {
      return false;
    }
    Map<String, Scan> tables = Map.of("t", table);
    assertThat(outcome(() -> cached(sql)))
        .as("seed %d: %s", seed, sql)
        .isEqualTo(
            outcome(
                () ->
                    Planner.plan(
                            SourceText.normalize(sql, tables.values()), tables, Map.of(), () -> {})
                        .plan(tables, Parameters.of(List.of()), 0)));
    return true;
  }

  private Plan cached(String sql) {
    return Sql.plan(sql, List.of(table), List.of(), 0, new Budget());
  }

  private static String outcome(Supplier<Plan> plan) {
    try {
      Result result = CpuEngine.execute(plan.get(), Query.unlimited());
      return result.fields() + " " + Duck.rows(result);
    } catch (TableException e) {
      return e.reason() + " " + e.getMessage();
    }
  }
}
