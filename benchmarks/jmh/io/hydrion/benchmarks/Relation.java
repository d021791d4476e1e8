package io.hydrion.benchmarks;

import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.plan.AggregateCall;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.Plan.Aggregate;
import io.hydrion.module.table.plan.Plan.Filter;
import io.hydrion.module.table.plan.Plan.Join;
import io.hydrion.module.table.plan.Plan.JoinKind;
import io.hydrion.module.table.plan.Plan.Limit;
import io.hydrion.module.table.plan.Plan.Project;
import io.hydrion.module.table.plan.Plan.Sort;
import io.hydrion.module.table.plan.SortKey;
import io.hydrion.module.table.sql.ExpressionParser;
import java.util.ArrayList;
import java.util.List;

/** Builds query plans from expressions that are written as text. */
record Relation(Plan plan) {
  private static final String AS = " AS ";

  private static Expression parse(String text, Plan plan) {
    return ExpressionParser.parse(text, plan::column);
  }

  /** Returns the alias after AS, or the whole text if there is no alias. */
  private static String name(String text) {
    int as = text.lastIndexOf(AS);
    return as < 0 ? text : text.substring(as + AS.length());
  }

  private static String value(String text) {
    int as = text.lastIndexOf(AS);
    return as < 0 ? text : text.substring(0, as);
  }

  Relation where(String condition) {
    return new Relation(new Filter(plan, parse(condition, plan)));
  }

  Relation select(String... columns) {
    List<Expression> expressions = new ArrayList<>();
    List<String> names = new ArrayList<>();
    for (String column : columns) {
      expressions.add(parse(value(column), plan));
      names.add(name(column));
    }
    return new Relation(new Project(plan, expressions, names));
  }

  /**
   * Groups by the space-separated column names in {@code keys}. Each aggregate is written like
   * {@code SUM(a * b) AS c}.
   */
  Relation group(String keys, String... aggregates) {
    List<Expression> expressions = new ArrayList<>();
    List<String> names = new ArrayList<>();
    for (String key : keys.isEmpty() ? new String[0] : keys.split(" ")) {
      expressions.add(plan.column(key));
      names.add(key);
    }
    List<AggregateCall> calls = new ArrayList<>();
    for (String aggregate : aggregates) {
      String text = value(aggregate);
      int open = text.indexOf('(');
      String argument = text.substring(open + 1, text.length() - 1);
      boolean distinct = argument.startsWith("DISTINCT ");
      argument = distinct ? argument.substring("DISTINCT ".length()) : argument;
      calls.add(
          new AggregateCall(
              AggregateCall.Kind.valueOf(text.substring(0, open)),
              argument.equals("*") ? null : parse(argument, plan),
              distinct));
      names.add(name(aggregate));
    }
    return new Relation(new Aggregate(plan, expressions, calls, names));
  }

  /**
   * Joins with another relation. {@code keys} is a space-separated list of column names that
   * alternates between the left and the right side.
   */
  Relation join(JoinKind kind, Relation right, String keys, String condition) {
    List<String> leftNames = new ArrayList<>();
    List<String> rightNames = new ArrayList<>();
    String[] all = keys.isEmpty() ? new String[0] : keys.split(" ");
    for (int i = 0; i < all.length; i += 2) {
      leftNames.add(all[i]);
      rightNames.add(all[i + 1]);
    }
    Join join = Join.on(plan, right.plan, kind, leftNames, rightNames);
    if (condition.isEmpty()) {
      return new Relation(join);
    }
    Plan both = new Join(plan, right.plan, JoinKind.INNER, List.of(), List.of(), Expressions.TRUE);
    return new Relation(
        new Join(
            plan, right.plan, kind, join.leftKeys(), join.rightKeys(), parse(condition, both)));
  }

  Relation join(Relation right, String keys) {
    return join(JoinKind.INNER, right, keys, "");
  }

  /** Sorts by the named columns. A minus sign before a name selects descending order. */
  Relation sort(String... columns) {
    List<SortKey> keys = new ArrayList<>();
    for (String column : columns) {
      boolean descending = column.startsWith("-");
      Expression value = plan.column(descending ? column.substring(1) : column);
      keys.add(descending ? SortKey.descending(value) : SortKey.ascending(value));
    }
    return new Relation(new Sort(plan, keys));
  }

  Relation limit(long rows) {
    return new Relation(new Limit(plan, 0, rows));
  }
}
