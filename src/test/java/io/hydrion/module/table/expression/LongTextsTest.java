package io.hydrion.module.table.expression;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.sql.ExpressionParser;
import io.hydrion.testing.Integration;
import io.hydrion.util.Bytes;
import java.util.Locale;
import java.util.concurrent.CancellationException;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests expressions on long strings. All rows of a batch may share one long string, so the batch
 * size limits neither time nor memory.
 */
class LongTextsTest {
  private static final int ROWS = 8;
  private static final int LENGTH = 1 << 20;

  private static Vector evaluate(String expression, Scratch scratch) {
    ColumnBuilder texts = new ColumnBuilder(Type.TEXT, Budget.NONE);
    for (int row = 0; row < ROWS; row++) {
      texts.appendValue(Bytes.utf8("x".repeat(LENGTH)));
    }
    Expression e = ExpressionParser.parse(expression, name -> new Expression.Input(0, Type.TEXT));
    return Evaluator.of(e).evaluate(Batch.of(ROWS, new Vector[] {texts.view()}, scratch));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "SPLIT_PART(s, 'y', 2)",
        "SPLIT_PART('y', s, 2)",
        "RIGHT(s, 1)",
        "REPLACE(s, 'x', '')",
        "LENGTH(s)",
        "s LIKE '%x_y'",
        "s < t",
        "STRPOS(s, 'y')",
        "REGEXP_LIKE(s, 'y')"
      })
  @Integration
  void functions_stopWithinABatch(String expression) {
    Runnable cancelled =
        () -> {
          throw new CancellationException();
        };
    Scratch scratch = new Scratch(Budget.NONE, ROWS, cancelled);
    assertThatThrownBy(() -> evaluate(expression, scratch))
        .isInstanceOf(CancellationException.class);
  }

  @ParameterizedTest
  @ValueSource(strings = {"ä", "€", "𐐨"})
  void pieces_endBetweenCharacters(String letter) {
    Scratch scratch = new Scratch(Budget.NONE, ROWS, () -> {});
    String text = "x" + letter.repeat(TextCall.PIECE_LENGTH);
    assertThat(evaluate("UPPER(CONCAT(LEFT(s, 0), '" + text + "'))", scratch).get(0))
        .isEqualTo(Bytes.utf8(text.toUpperCase(Locale.ROOT)));
    assertThat(evaluate("REGEXP_EXTRACT(CONCAT(LEFT(s, 0), '" + text + "'), '.*')", scratch).get(0))
        .isEqualTo(Bytes.utf8(text));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "COALESCE(s, '')",
        "CONVERT_FROM(CAST(s AS BYTES), 'UTF8')",
        "CONCAT(s, 'y')",
        "REPLACE(s, 'x', 'y')",
        "REGEXP_REPLACE(s, 'x', 'y')"
      })
  @Integration
  void results_countAsMemory(String expression) {
    Scratch scratch = new Scratch(new Budget((ROWS - 1L) * LENGTH), ROWS, () -> {});
    assertThatThrownBy(() -> evaluate(expression, scratch)).hasMessageContaining("bytes of memory");
  }
}
