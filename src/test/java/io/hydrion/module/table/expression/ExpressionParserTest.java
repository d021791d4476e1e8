package io.hydrion.module.table.expression;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.cpu.CpuEngine;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.Plan.Project;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.module.table.sql.ExpressionParser;
import io.hydrion.util.Bytes;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ExpressionParserTest {
  private static Table TABLE =
      Table.empty(
          Schema.builder()
              .column("n", Type.I32)
              .column("price", Type.decimal(9, 2))
              .nullable("none", Type.I64)
              .column("word", Type.TEXT)
              .column("day", Type.DATE)
              .build());

  static {
    TABLE =
        TABLE.with(
            new Rows(TABLE.schema())
                .addTexts(
                    Bytes.of("7"),
                    Bytes.of("12.50"),
                    null,
                    Bytes.utf8("Grün"),
                    Bytes.of("2024-01-31")));
  }

  private static Expression parse(String text) {
    return ExpressionParser.parse(text, new Scan("t", TABLE)::column);
  }

  @ParameterizedTest
  @CsvSource(
      quoteCharacter = '`',
      delimiter = '|',
      value = {
        "1 + 2 * 3 | 7",
        "(1 + 2) * -n | -21",
        "price * (1 - 0.1) | 11.250",
        "price / 5 | 2.5000000000000000",
        "n % 4 = 3 AND NOT n > 7 | true",
        "none = 1 OR n = 7 | true",
        "none = 1 OR n = 8 | NULL",
        "none IS NULL | true",
        "n IN (1, 2 + 5) | true",
        "n NOT IN (1, NULL) | NULL",
        "n BETWEEN 7 AND 7 | true",
        "word LIKE 'Gr_n' | true",
        "word NOT LIKE '%x%' | true",
        "UPPER(SUBSTRING(word, 1, 3)) | GRÜ",
        "LENGTH(word) | 4",
        "CONCAT(word, '''s ', n) | Grün's 7",
        "day >= '2024-01-31' | true",
        "day + INTERVAL '1 month' | 2024-02-29 00:00:00",
        "day - DATE '2024-01-01' | 30",
        "CASE WHEN n < 5 THEN 'low' WHEN n < 10 THEN 'mid' ELSE 'high' END | mid",
        "CASE WHEN n < 5 THEN 1 END | NULL",
        "COALESCE(none, n, 3) | 7",
        "CAST(price AS I32) | 13",
        "CAST('3.14159' AS DECIMAL(4, 2)) | 3.14",
        "ROUND(2.675, 2) | 2.68",
        "1e3 | 1000",
        "n / 2 | 3",
        "word ILIKE 'gR%' | true",
        "price::INT | 13",
        "NULLIF(n, 7) | NULL",
        "EXTRACT(MONTH FROM day + INTERVAL '1 day') | 2",
        "\"word\" = word | true",
      })
  void expression_hasItsValue(String text, String expected) {
    Plan plan = new Project(new Scan("t", TABLE), List.of(parse(text)), List.of("x"));
    Vector x = CpuEngine.execute(plan, Query.unlimited()).pages().getFirst().columns().getFirst();
    String value =
        x.isNull(0) ? "NULL" : new String(ValueText.format(x, 0), StandardCharsets.UTF_8);
    assertThat(value).isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource(
      quoteCharacter = '`',
      delimiter = '|',
      value = {
        "1 + | syntax error",
        "n = 1) OR (TRUE | not opened",
        "1 2 | syntax error at or near \"2\"",
        "n # 2 | syntax error at or near \"#\"",
        "nope | Column 'nope' not found",
        "nope(1) | No match found for function signature nope",
        "n AND TRUE | Cannot apply 'AND'",
        "LENGTH(word, 1) | Invalid number of arguments",
        "day = 'x' | 'x' is not a valid DATE",
        "SUM(n) | can't have an aggregate",
        "(SELECT MAX(n) FROM input) | a subquery",
        "RANDOM() | RANDOM",
        "n) FROM input UNION ALL SELECT (1 | not opened",
      })
  void nonsense_isRefused(String text, String message) {
    assertThatThrownBy(() -> parse(text)).hasMessageContaining(message);
  }

  @Test
  void deepExpression_isRefused() {
    assertThatThrownBy(() -> parse("(".repeat(30_000) + "1")).hasMessageContaining("deep");
    assertThatThrownBy(() -> parse("1" + "+1".repeat(30_000))).hasMessageContaining("deep");
  }
}
