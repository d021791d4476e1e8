package io.hydrion.module.table.sql;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.Column;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Rewriter;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.sql.text.Parameterized;
import io.hydrion.module.table.sql.text.Parameters;
import io.hydrion.module.table.sql.text.SourceText;
import io.hydrion.module.table.sql.text.SqlLexer;
import io.hydrion.module.table.sql.text.SqlToken;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;

/**
 * Reads the expressions of TABLE.QUERY, TABLE.UPDATE and TABLE.DELETE. Each is planned as the
 * select list of an SQL query, so it means what it means in TABLE.SQL, and its plan is cached.
 */
public final class ExpressionParser {
  private static final String TABLE = "input";
  private static final String LOOK_UP = "SELECT * FROM " + TABLE + " WHERE ";

  /** Plans a query on one table. */
  public interface QueryPlanner {
    Plan plan(String text, List<Plan.Scan> tables, Parameters parameters);
  }

  private final QueryPlanner planner;

  public ExpressionParser(QueryPlanner planner) {
    this.planner = planner;
  }

  /** Creates a parser for a query, whose NOW() has the given TIMESTAMPTZ. */
  public static ExpressionParser of(long now, Budget budget) {
    return new ExpressionParser(
        (text, tables, parameters) -> Sql.plan(text, tables, parameters, now, budget));
  }

  /** Reads an expression that does not use the clock, without a time limit. */
  public static Expression parse(String text, Function<String, Expression> columns) {
    return of(0, new Budget()).read(text, columns);
  }

  /**
   * Reads an expression. One that is only a column's name does not need Calcite.
   *
   * @param columns finds a column by its name, and fails for an unknown one
   * @throws TableException for syntax and type errors, aggregates and subqueries
   */
  public Expression read(String text, Function<String, Expression> columns) {
    Map<String, Expression> used = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
    String sql = findColumns(text, columns, used);
    if (used.size() == 1 && SqlLexer.tokens(sql).size() == 1) {
      return used.values().iterator().next();
    }
    Schema.Builder schema = Schema.builder();
    used.forEach((name, column) -> schema.nullable(name, column.type()));
    if (used.isEmpty()) {
      schema.nullable(Column.ROW_NUMBER.name(), Type.I64); // a table needs a column
    }
    List<Plan.Scan> tables = List.of(new Plan.Scan(TABLE, Table.empty(schema.build())));
    // Conditions that differ only in their constants share a plan.
    Parameterized lookUp = Parameterized.of(LOOK_UP + sql, tables);
    String select =
        "SELECT (%s\n) AS \"?column?\" FROM %s"
            .formatted(lookUp == null ? sql : lookUp.text().substring(LOOK_UP.length()), TABLE);
    try {
      Plan plan =
          planner.plan(
              select, tables, Parameters.of(lookUp == null ? List.of() : lookUp.parameters()));
      List<Expression> values = values(plan, tables.getFirst(), List.copyOf(used.values()));
      if (values.size() != 1) {
        throw notScalar();
      }
      return values.getFirst();
    } catch (TableException e) {
      throw e.withoutPosition();
    }
  }

  /**
   * Collects the columns that a text names. Returns it with quotes around the names that have a
   * dot, as those of a joined table do.
   */
  private static String findColumns(
      String text, Function<String, Expression> columns, Map<String, Expression> used) {
    SourceText.checkLength(text);
    StringBuilder sql = new StringBuilder();
    int copied = 0;
    int depth = 0;
    for (SqlLexer in = new SqlLexer(text); !in.isAtEnd(); ) {
      SqlToken first = in.next();
      depth += first.is("(") ? 1 : first.is(")") ? -1 : 0;
      if (depth < 0) {
        throw SqlState.SYNTAX_ERROR.error("a bracket is closed that was not opened");
      }
      SqlToken last = first;
      StringBuilder name = new StringBuilder(first.isName() ? first.value() : "");
      while (first.isName() && in.peek(1).isName() && in.accept(".")) {
        last = in.next();
        name.append('.').append(last.value());
      }
      if (first.isName()
          && !in.isAt("(")
          && collect(name.toString(), columns, used)
          && !last.equals(first)) {
        sql.append(text, copied, first.start())
            .append('"')
            .append(name.toString().replace("\"", "\"\""))
            .append('"');
        copied = last.end();
      }
    }
    return sql.append(text, copied, text.length()).toString();
  }

  private static boolean collect(
      String name, Function<String, Expression> columns, Map<String, Expression> used) {
    try {
      used.computeIfAbsent(name, columns);
      return true;
    } catch (TableException e) {
      if (e.state() != SqlState.UNDEFINED_COLUMN) {
        throw e;
      }
      return false; // a keyword, or a mistake that the planner will report
    }
  }

  /** Returns what a plan of projections computes from the columns of its table. */
  private static List<Expression> values(Plan plan, Plan.Scan table, List<Expression> columns) {
    if (plan.equals(table)) {
      return columns;
    } else if (!(plan instanceof Plan.Project project)) {
      throw notScalar();
    } else {
      List<Expression> inputs = values(project.input(), table, columns);
      return project.expressions().stream().map(e -> Rewriter.substitute(e, inputs)).toList();
    }
  }

  private static TableException notScalar() {
    return SqlState.FEATURE_NOT_SUPPORTED.error(
        "an expression can't have an aggregate, a window, a subquery or RANDOM: use TABLE.SQL");
  }
}
