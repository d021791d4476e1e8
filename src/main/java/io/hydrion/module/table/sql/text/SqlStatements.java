package io.hydrion.module.table.sql.text;

import io.hydrion.module.table.data.TableException;
import java.util.ArrayList;
import java.util.List;

/**
 * Finds out what is needed to turn SQL text into commands. The methods take linear time and do not
 * check the grammar; they throw {@link TableException} as {@link SqlLexer} does.
 */
public final class SqlStatements {
  private static final int STATEMENTS_MAX = 100_000;

  private SqlStatements() {}

  /**
   * Splits a text at its semicolons. Leaves out empty statements, and the comments between
   * statements.
   */
  public static List<String> split(String text) {
    List<String> statements = new ArrayList<>();
    for (SqlLexer in = new SqlLexer(text); !in.isAtEnd(); in.next()) {
      int start = in.peek(0).start();
      int end = start;
      while (!in.isAtEnd() && !in.isAt(";")) {
        end = in.next().end();
      }
      if (end > start) {
        statements.add(text.substring(start, end));
      }
      if (statements.size() > STATEMENTS_MAX) {
        throw TableException.invalid("a request has at most %d statements", STATEMENTS_MAX);
      }
    }
    return statements;
  }

  /** Returns the highest {@code $n} of a statement, or the number of its {@code ?} placeholders. */
  public static int parameterCount(String statement) {
    Placeholders placeholders = new Placeholders();
    for (SqlLexer in = new SqlLexer(statement); !in.isAtEnd(); ) {
      SqlToken token = in.next();
      if (token.kind() == SqlToken.Kind.PARAMETER) {
        placeholders.index(token.text());
      }
    }
    return placeholders.count();
  }

  /**
   * Returns the distinct tables that a statement names, beginning with the one that it changes.
   * WITH queries and table functions are left out. Permissions do not depend on this method,
   * because a statement can use only the keys of its command.
   */
  public static List<TableName> tables(String statement) {
    return new TableFinder(statement).find();
  }
}
