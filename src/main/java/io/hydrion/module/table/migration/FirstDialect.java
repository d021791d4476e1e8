package io.hydrion.module.table.migration;

import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.TimeSettings;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.SqlCasts;
import io.hydrion.module.table.plan.Field;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.sql.text.Parameters;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiFunction;

/**
 * Plans the query of a view in SQL dialect 1, which was close to DuckDB's and knew no time zone but
 * UTC.
 *
 * <p>Such a view fails if it needs a DATE or an integer from {@code day + INTERVAL}, FLOOR, ROUND
 * or SUM; unites numbers and texts; uses a name that the planner made up; or has FORMAT with a
 * template that is not constant. It differs silently where an exact number is combined with a REAL,
 * where a float becomes a text without a cast, in JSON paths with a number as a name, and in TRUNC
 * of a float.
 *
 * <p>A change that gives a valid query another answer, or refuses it, needs a new dialect and a
 * class like this one. Keeping the old planner instead would miss every later fix.
 */
public final class FirstDialect {
  /** The version of a view that is written in this dialect. */
  public static final int VERSION = 1;

  private FirstDialect() {}

  /**
   * Whether dialect 2 cannot have created a view, because it refuses the query or gives it other
   * columns than the saved ones.
   *
   * @param planner plans a query of the current dialect on the view's relations
   */
  public static boolean isEvident(
      String query, List<Field> saved, BiFunction<String, Parameters, Plan> planner) {
    try {
      return !SecondDialect.plan(query, saved, Parameters.of(List.of()), planner)
          .fields()
          .containsAll(saved);
    } catch (TableException refused) {
      return true;
    }
  }

  /**
   * Returns a plan with the view's saved columns. It does not depend on the reader's settings.
   *
   * @param planner plans a query of the current dialect on the view's relations
   */
  public static Plan plan(
      String query, List<Field> saved, BiFunction<String, Parameters, Plan> planner) {
    Plan rows =
        planner.apply(
            FirstDialectText.respell(query),
            Parameters.in(Underflows.allowedIn(FirstDialectCalls::translate)));
    if (rows.fields().size() != saved.size()) {
      throw SqlState.INVALID_OBJECT_DEFINITION.error(
          "the query no longer has %d columns; use CREATE OR REPLACE VIEW", saved.size());
    }
    // The dialects name columns differently, so they are matched by position.
    Plan.Project select =
        rows instanceof Plan.Project project
            ? project
            : new Plan.Project(rows, rows.columns(), names(saved));
    List<Expression> values = new ArrayList<>();
    for (Field column : saved) {
      Expression value = select.expressions().get(values.size());
      // The current dialect narrows some results, such as the product of two INTEGER values.
      values.add(
          value instanceof Expression.Cast cast && cast.value().type().equals(column.type())
              ? cast.value()
              : SqlCasts.cast(value, column.type(), TimeSettings.DEFAULT));
    }
    return new Plan.Project(select.input(), values, names(saved));
  }

  private static List<String> names(List<Field> columns) {
    return columns.stream().map(Field::name).toList();
  }
}
