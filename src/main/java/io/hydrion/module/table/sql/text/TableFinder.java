package io.hydrion.module.table.sql.text;

import io.hydrion.module.table.data.TableException;
import io.hydrion.util.Bytes;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Finds the table names of a statement in one pass over its tokens. */
final class TableFinder {
  /** The limit on the depth of brackets, on the WITH queries in scope, and on the tables. */
  private static final int COUNT_MAX = 1024;

  private enum Clause {
    NONE,
    WITH,
    SELECT,
    FROM,
    OTHER
  }

  /** The state of one level of brackets. */
  private static final class Scope {
    Clause clause = Clause.NONE;
    boolean expectsName;
    boolean isRecursive;

    /** The WITH query that is being defined. Inside its own definition, its name means a table. */
    @Nullable String pending;

    final List<String> defined = new ArrayList<>();
  }

  private final SqlLexer in;
  private final Set<TableName> tables = new LinkedHashSet<>();
  private final Deque<Scope> outer = new ArrayDeque<>();

  /** For each name of a WITH query, how many definitions are in scope. */
  private final Map<String, Integer> queries = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);

  private Scope scope = new Scope();

  TableFinder(String statement) {
    in = new SqlLexer(statement);
  }

  List<TableName> find() {
    if (skipToTarget() && in.peek(0).isName()) {
      tables.add(TableName.read(in));
    }
    while (!in.isAtEnd()) {
      if (scope.expectsName && in.peek(0).isName() && !in.isAtQuery()) {
        name();
      } else {
        step(in.next());
      }
      if (outer.size() > COUNT_MAX
          || tables.size() + queries.size() + scope.defined.size() > COUNT_MAX) {
        throw TableException.invalid("the statement is too complex");
      }
    }
    return List.copyOf(tables);
  }

  /**
   * Skips the words before the table that is changed or described. Returns false if there is none.
   */
  private boolean skipToTarget() {
    if (in.accept("CREATE") || in.accept("DROP") || in.accept("ALTER")) {
      while (!in.isAtEnd() && !in.accept("TABLE") && !in.accept("VIEW") && !in.accept("ON")) {
        in.next();
      }
      in.accept("IF", "NOT", "EXISTS");
      in.accept("IF", "EXISTS");
      return true;
    }
    return in.accept("INSERT", "INTO")
        || in.accept("UPDATE")
        || in.accept("DELETE", "FROM")
        || in.accept("TRUNCATE", "TABLE")
        || in.accept("TRUNCATE")
        || ((in.accept("DESCRIBE") || in.accept("DESC")) && !in.isAtQuery());
  }

  private void name() {
    if (in.accept("LATERAL")) {
      return;
    }
    scope.expectsName = false;
    if (scope.clause == Clause.WITH) {
      scope.isRecursive |= in.accept("RECURSIVE");
      scope.pending = in.name();
      if (scope.isRecursive) {
        define();
      }
      return;
    }
    boolean isQualified = in.peek(1).is(".");
    TableName table = TableName.read(in);
    if (!in.isAt("(") && (isQualified || !queries.containsKey(table.name()))) {
      tables.add(table);
    }
  }

  private void define() {
    if (scope.pending != null) {
      queries.merge(scope.pending, 1, Integer::sum);
      scope.defined.add(scope.pending);
      scope.pending = null;
    }
  }

  private void step(SqlToken token) {
    boolean expectedName = scope.expectsName;
    scope.expectsName = false;
    switch (token.kind() == SqlToken.Kind.WORD ? Bytes.upper(token.text()) : token.text()) {
      case "(", "[" -> {
        outer.push(scope);
        scope = new Scope();
        beginIf(expectedName, Clause.FROM);
      }
      case ")", "]" -> close();
      case "," -> scope.expectsName = scope.clause == Clause.FROM || scope.clause == Clause.WITH;
      case "." -> in.next(); // a qualified name is never a keyword
      case "DISTINCT" -> in.accept("FROM");
      case "WITH" ->
          beginIf(
              (expectedName || scope.clause == Clause.NONE) && !in.isAt("TIME", "ZONE"),
              Clause.WITH);
      case "SELECT" -> scope.clause = Clause.SELECT;
      case "FROM" -> beginIf(scope.clause == Clause.SELECT, Clause.FROM);
      case "JOIN" -> beginIf(true, Clause.FROM);
      case "TABLE" -> beginIf(scope.clause != Clause.SELECT, Clause.FROM);
      case "UNION", "EXCEPT", "INTERSECT" ->
          scope.clause = in.isAt("(") ? scope.clause : Clause.NONE;
      case "WHERE", "GROUP", "HAVING", "WINDOW", "QUALIFY", "ORDER", "LIMIT", "VALUES", "DO" -> {
        // A select list may contain these words, as in WITHIN GROUP.
        scope.clause = scope.clause == Clause.SELECT ? Clause.SELECT : Clause.OTHER;
      }
      default -> {}
    }
  }

  private void beginIf(boolean begins, Clause clause) {
    if (begins) {
      scope.clause = clause;
      scope.expectsName = true;
    }
  }

  private void close() {
    if (outer.isEmpty()) {
      return;
    }
    scope.defined.forEach(
        name -> queries.computeIfPresent(name, (same, n) -> n == 1 ? null : n - 1));
    scope = outer.pop();
    if (!in.isAt("AS")) { // otherwise, the brackets held the column names of a WITH query
      define();
    }
  }
}
