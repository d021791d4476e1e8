package io.hydrion.module.table.sql.text;

import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.sql.text.SqlChange.IfExists;
import java.util.ArrayList;
import java.util.List;

/** A CREATE VIEW or DROP VIEW statement. */
public sealed interface ViewChange {
  /** The view's name, which is in lower case unless it was quoted. */
  String name();

  /** A parsed CREATE VIEW. A list of column names has become part of the query. */
  record Create(String name, IfExists ifExists, String query) implements ViewChange {}

  /** A parsed DROP VIEW. With CASCADE or RESTRICT, it must leave no view that reads this one. */
  record Drop(String name, boolean mayBeMissing, boolean mustBeUnused) implements ViewChange {}

  /**
   * Parses a statement, apart from its query.
   *
   * @throws TableException if it is invalid
   */
  static ViewChange parse(String text) {
    SourceText.checkLength(text);
    SqlLexer in = new SqlLexer(text);
    ViewChange change;
    if (in.accept("DROP", "VIEW")) {
      boolean mayBeMissing = in.accept("IF", "EXISTS");
      change = new Drop(name(in), mayBeMissing, in.accept("CASCADE") || in.accept("RESTRICT"));
    } else {
      change = create(text, in);
    }
    in.accept(";");
    if (!in.isAtEnd()) {
      throw in.unexpected("the end");
    }
    return change;
  }

  private static Create create(String text, SqlLexer in) {
    in.expect("CREATE");
    boolean replaces = in.accept("OR", "REPLACE");
    in.expect("VIEW");
    IfExists ifExists =
        replaces
            ? IfExists.REPLACE
            : in.accept("IF", "NOT", "EXISTS") ? IfExists.KEEP : IfExists.FAIL;
    String name = SourceText.checkNewName(name(in));
    List<String> columns = new ArrayList<>();
    if (in.accept("(")) {
      do {
        columns.add(SourceCall.quote(in.nameAsWritten()));
      } while (in.accept(","));
      in.expect(")");
    }
    in.expect("AS");
    String query = query(text, in);
    return new Create(
        name,
        ifExists,
        columns.isEmpty()
            ? query
            : "SELECT * FROM (" + query + ") AS v (" + String.join(", ", columns) + ")");
  }

  private static String name(SqlLexer in) {
    TableName view = TableName.read(in);
    if (view.schema() != null) {
      throw SqlState.FEATURE_NOT_SUPPORTED.error(
          "all views are in the schema public: quote a name that contains a dot");
    }
    return view.name();
  }

  private static String query(String text, SqlLexer in) {
    if (!in.isAtQuery() && !in.isAt("(")) {
      throw in.unexpected("a query");
    }
    int start = in.peek(0).start();
    int end = start;
    while (!in.isAtEnd() && !in.isAt(";")) {
      if (in.peek(0).kind() == SqlToken.Kind.PARAMETER) {
        throw SqlState.FEATURE_NOT_SUPPORTED.error("a view can't have parameters");
      }
      end = in.next().end();
    }
    return text.substring(start, end);
  }
}
