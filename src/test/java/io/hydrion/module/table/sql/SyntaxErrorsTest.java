package io.hydrion.module.table.sql;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.memory.Budget;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SyntaxErrorsTest {
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          SELECT city FORM sales | line 1, column 13: syntax error at or near "form": did you mean FROM?
          SELECT\ta\t/*\t*/ FORM t | column 16: syntax error at or near "form": did you mean FROM?
          SELECT * FRM sales; | column 10: syntax error at or near "frm": did you mean FROM?
          SELECT a FROM t WHRE a = 'x' | "whre": did you mean WHERE?
          SELECT a FROM t WHERE a > 1 GRUOP BY a | "gruop": did you mean GROUP?
          SELECT a FROM t ORDERR BY a | "orderr": did you mean ORDER?
          SELECT a FROM t WHERE a = 1 ADN b | "adn": did you mean AND?
          SELECT a FROM t LIMT 5 | "limt": did you mean LIMIT?
          SELECT a FROM t orders x | column 24: syntax error at or near "x"
          SELECT a FROM t WHERE | column 17: syntax error at or near "where"
          SELECT (1; | "1": the statement is incomplete
          SELECT 1; SELECT 2 | ";": send one statement at a time
          SELECT a # 2 | column 10: syntax error at or near "#"
          SHOW TABLES | SCAN 0 TYPE table, and the columns of one with the statement DESCRIBE name
          SHOW COLUMNS FROM t | DESCRIBE name
          BEGIN | only queries can be run, not BEGIN
          """)
  void error_namesThePlace_andWhatToDo(String statement, String ending) {
    assertThatThrownBy(() -> Sql.plan(statement, List.of(), List.<String>of(), 0, new Budget()))
        .hasMessageEndingWith(ending);
  }
}
