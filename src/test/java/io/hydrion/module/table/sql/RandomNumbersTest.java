package io.hydrion.module.table.sql;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.Integration;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.StringJoiner;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Compares random arithmetic on exact numbers with PostgreSQL's, digit by digit. */
@Integration
class RandomNumbersTest extends SqlPortFixture {
  private static final String COLUMNS =
      "id INT, k SMALLINT, i INT, b BIGINT, p NUMERIC(9,2), q NUMERIC(18,6), w NUMERIC(38,10), n"
          + " NUMERIC";

  private final Random random = new Random(TestSeed.get());
  private boolean isExtreme;

  /** Few rows are computed as NUMERIC, and more in 64 bits; extreme values then overflow these. */
  @ParameterizedTest
  @CsvSource({"20, true", "270, false", "270, true"})
  void exactNumbers_haveTheDigitsOfPostgres(int rows, boolean isExtreme) throws Exception {
    this.isExtreme = isExtreme;
    random.setSeed(TestSeed.get() * 1000 + rows + (isExtreme ? 1 : 0));
    Postgres postgres = postgres();
    fill(postgres, rows);
    List<String> wrong = new ArrayList<>();
    int count = TestEffort.times(50);
    int same = 0;
    for (int i = 0; i < count; i++) {
      String sql = query();
      try {
        Postgres.Verdict verdict = postgres.compare(sql, false);
        assertThat(verdict)
            .as("%s: %s", sql, postgres.error)
            .isNotEqualTo(Postgres.Verdict.REFUSED);
        same += verdict == Postgres.Verdict.SAME ? 1 : 0;
      } catch (AssertionError e) {
        wrong.add(e.getMessage());
      }
    }
    assertThat(wrong).isEmpty();
    assertThat(same).as(postgres.error).isGreaterThan(count * 2 / 3);
  }

  private void fill(Postgres postgres, int rows) throws SQLException {
    StringJoiner values = new StringJoiner(", ", "INSERT INTO numbers VALUES ", "");
    for (int id = 0; id < rows; id++) {
      String bigint =
          isExtreme && oneIn(3)
              ? any("9223372036854775807", "-9223372036854775808", "9007199254740993")
              : number(18, 0);
      values.add(
          Stream.of(
                  number(9, 0),
                  bigint,
                  number(7, 2),
                  number(12, 6),
                  number(28, 10),
                  number(50, random.nextInt(isExtreme ? 25 : 4)))
              .map(value -> oneIn(10) ? "NULL" : value)
              .collect(joining(", ", "(" + id + ", " + random.nextInt(-20, 20) + ", ", ")")));
    }
    for (String sql :
        List.of(
            "DROP TABLE IF EXISTS numbers",
            "CREATE TABLE numbers (" + COLUMNS + ")",
            values.toString())) {
      assertThat(port.change(sql)).isEqualTo(postgres.change(sql));
    }
  }

  /**
   * Returns a number with up to some digits before the point. Small ones often tie or divide
   * evenly.
   */
  private String number(int wholeMax, int scale) {
    int whole =
        isExtreme && oneIn(3)
            ? (oneIn(2) ? wholeMax : 1 + random.nextInt(wholeMax))
            : oneIn(4) ? 1 + random.nextInt(5) : 1;
    String fraction =
        oneIn(2) ? digits(scale) : (any("0", "5", "25") + "0".repeat(scale)).substring(0, scale);
    return any("", "", "-") + digits(whole) + (scale == 0 ? "" : "." + fraction);
  }

  private String digits(int count) {
    return oneIn(8)
        ? "9".repeat(count)
        : random.ints(count, 0, 10).mapToObj(Integer::toString).collect(joining());
  }

  private boolean oneIn(int n) {
    return random.nextInt(n) == 0;
  }

  private String any(String... choices) {
    return choices[random.nextInt(choices.length)];
  }

  /**
   * In a template, # is a value, @ an aggregate and ~ a comparison. Of equal values with different
   * scales, either server may pick any, so those are shown with one scale.
   */
  private String query() {
    String template =
        any(
            "SELECT id, #, #, # FROM numbers",
            "SELECT id, (#)::TEXT, #::NUMERIC(30,3), (# % 1000)::INT, (# % 1000)::NUMERIC(9,1) FROM"
                + " numbers",
            "SELECT id FROM numbers WHERE # ~ #",
            "SELECT id, # ~ # / NULLIF(#, 0), p / 4 ~ k, # IN (0, 1.50, 2, 0.333), # ~ 1 / 3.0 FROM"
                + " numbers",
            "SELECT id, FLOOR(# / "
                + any("3", "0.25", "-7", "300")
                + "), CEIL(p / 0.3) FROM numbers",
            "SELECT @, @, @ FROM numbers",
            "SELECT k, @, @ / NULLIF(@, 0), FLOOR(@ * 100) FROM numbers GROUP BY k",
            "SELECT k, @ FROM numbers GROUP BY ROLLUP(k) HAVING @ ~ @",
            "SELECT k, @ AS a FROM numbers GROUP BY k ORDER BY a, k LIMIT 5",
            "SELECT ROUND(v, 70), COUNT(*) FROM (SELECT # AS v FROM numbers) t GROUP BY v",
            "SELECT COUNT(DISTINCT v), ROUND(MIN(v), 70), ROUND(MAX(v), 70), ROUND(SUM(DISTINCT v),"
                + " 70) FROM (SELECT # AS v FROM numbers) t",
            "SELECT id FROM numbers ORDER BY # DESC, id LIMIT 20",
            "SELECT v, v / 3 FROM (SELECT # AS v FROM numbers UNION ALL SELECT # FROM numbers) t",
            "SELECT ROUND(v, 70) FROM (SELECT # AS v FROM numbers UNION SELECT # FROM numbers) t",
            "SELECT a.id, COUNT(*), SUM(b.v) FROM (SELECT id, # AS v FROM numbers) a LEFT JOIN"
                + " (SELECT # AS v FROM numbers) b ON a.v = b.v GROUP BY a.id",
            "SELECT id FROM numbers o WHERE # ~ (SELECT "
                + any("", "0.2 * ", "1.2 * ", "3 * ")
                + "AVG(#) FROM numbers WHERE k = o.k)",
            "SELECT id, RANK() OVER (ORDER BY #), "
                + any("SUM", "AVG", "STDDEV")
                + "(#) OVER (ORDER BY id ROWS 3 PRECEDING) FROM numbers",
            "SELECT id, SUM(b) OVER (ORDER BY "
                + any("p", "w", "n")
                + " RANGE 1.25 PRECEDING), LAG(#, 1, 0.5) OVER (ORDER BY id) FROM numbers",
            "SELECT id, SQRT(ABS(#)), EXP(# % 50), LN(ABS(#) + 0.001), LOG(ABS(#) + 0.95) FROM"
                + " numbers WHERE id < 20",
            "SELECT id, POWER(# % 100, ABS(k)), POWER(ABS(#) % 9 + 0.01, # % 9), LOG(ABS(k) + 1.5,"
                + " ABS(#) + 0.1) FROM numbers WHERE id < 20");
    StringBuilder sql = new StringBuilder();
    for (char c : template.toCharArray()) {
      sql.append(
          switch (c) {
            case '#' -> value(random.nextInt(3));
            case '@' -> aggregate();
            case '~' -> comparison();
            default -> String.valueOf(c);
          });
    }
    return sql.toString();
  }

  private String comparison() {
    return any("=", "<>", "<", "<=", ">", ">=");
  }

  private String aggregate() {
    return any("SUM", "SUM", "AVG", "AVG", "VARIANCE", "STDDEV", "STDDEV_POP")
        + "("
        + (oneIn(4) ? "b" : value(random.nextInt(3)))
        + ")"
        + any("", "", "", " FILTER (WHERE p > 0)");
  }

  /** Returns a decimal expression. Only some use the wide columns, which have no 64-bit form. */
  private String value(int depth) {
    if (depth == 0) {
      return oneIn(5) ? any("w", "n") : any("p", "p", "q", "b::NUMERIC", "k::NUMERIC");
    }
    String a = value(depth - 1);
    String b =
        oneIn(2)
            ? value(random.nextInt(depth))
            : any(
                "0",
                "1",
                "7",
                "100",
                "0.0",
                "1.0",
                "1.50",
                "0.001",
                "2e3",
                "k",
                "i",
                "b",
                isExtreme ? "123456789012345678901234567890.5" : "0.25");
    return any(
            "(%s + %s)",
            "(%s - %s)",
            "(%s * %s)",
            "(%2$s * %1$s)",
            "(%s / NULLIF(%s, 0))",
            "(%2$s / NULLIF(%1$s, 0))",
            "(%s %% NULLIF(%s, 0))",
            "(-%s)",
            "ABS(%s)",
            "SIGN(%s)",
            "FLOOR(%s)",
            "CEIL(%s)",
            "ROUND(%s)",
            "TRUNC(%s)",
            any("ROUND(%s, ", "TRUNC(%s, ") + any("1", "3", "8", "-1", "k") + ")",
            "COALESCE(%s, %s)",
            "CASE WHEN k > 0 THEN %s ELSE %s END",
            "CASE WHEN p " + comparison() + " 1.5 THEN %s END")
        .formatted(a, b);
  }
}
