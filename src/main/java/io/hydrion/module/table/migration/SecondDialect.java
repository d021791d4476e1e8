package io.hydrion.module.table.migration;

import io.hydrion.module.table.data.Numerics;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.Call;
import io.hydrion.module.table.expression.Expression.Input;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.expression.RowFunction;
import io.hydrion.module.table.plan.Field;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.sql.text.Dialect;
import io.hydrion.module.table.sql.text.Parameters;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiFunction;
import java.util.regex.Pattern;

/**
 * Plans the query of a view in SQL dialect 2, in which computed decimals had 18 digits, averages
 * had those of a double, a quotient had no trailing zeros, a SUM of BIGINT values was an integer,
 * and a SMALLINT was an INTEGER.
 */
public final class SecondDialect {
  /** Matches the aggregates that both earlier dialects compute as doubles. */
  static final Pattern AVERAGE = Pattern.compile("AVG( OVER)?|VARIANCE|VAR_.*|STDDEV.*");

  private static final RowFunction TRIM_SCALE =
      new RowFunction(
          "TRIM_SCALE",
          Type.NUMERIC,
          List.of(Type.NUMERIC),
          a ->
              Numerics.encode(
                  a.numeric(0) instanceof BigDecimal x ? x.stripTrailingZeros() : a.numeric(0)));

  private SecondDialect() {}

  /**
   * Returns a plan whose decimals have their saved types.
   *
   * @param planner plans a query of the current dialect on the view's relations
   */
  public static Plan plan(
      String query,
      List<Field> saved,
      Parameters reader,
      BiFunction<String, Parameters, Plan> planner) {
    Plan rows =
        planner.apply(query, reader.forView(Underflows.allowedIn(SecondDialect::translate)));
    List<Expression> values = new ArrayList<>();
    for (Field field : rows.fields()) {
      Type type =
          saved.stream()
              .filter(
                  column ->
                      column.name().equals(field.name())
                          && isSameDecimal(column.type(), field.type()))
              .map(Field::type)
              .findAny()
              .orElse(field.type());
      Expression value = new Input(values.size(), field.type());
      value = type.equals(field.type()) ? value : Expressions.cast(value, type);
      values.add(type.equals(Type.NUMERIC) ? TRIM_SCALE.call(value) : value);
    }
    return new Plan.Project(rows, values, rows.fields().stream().map(Field::name).toList());
  }

  /** Whether the current dialect may have a type where dialect 2 had the saved one. */
  private static boolean isSameDecimal(Type saved, Type now) {
    return saved.isDecimal()
        && now.isDecimal()
        && (saved.isNumeric() || now.isNumeric() || saved.scale() == now.scale());
  }

  private static Expression translate(
      String name, List<Expression> a, Type declared, Dialect.Current current) {
    if (name.equals("$CHAR")) {
      // FirstDialect recognizes its views by this.
      throw TableException.invalid("dialect 2 has no cast to CHAR");
    }
    if (AVERAGE.matcher(name).matches() && declared.isNumeric()) {
      return Expressions.cast(current.call(a), Type.NUMERIC);
    }
    if (declared.equals(Type.TEXT)) {
      return current.call(a.stream().map(e -> wasDouble(e) ? TRIM_SCALE.call(e) : e).toList());
    }
    // A cast to NUMERIC left an exact number as it was.
    return name.equals("$NUMERIC") && a.getFirst().type().isExact()
        ? a.getFirst()
        : current.call(a);
  }

  /** Whether an expression is a NUMERIC that dialect 2 computed as a double. */
  private static boolean wasDouble(Expression e) {
    if (!(e instanceof Call call) || !call.type().isNumeric()) {
      return false;
    }
    return switch (call.function()) {
      case DIVIDE, SQRT, EXP, LN, LOG10, LOG, POWER -> true;
      case ROUND, TRUNC -> false;
      default -> call.arguments().stream().anyMatch(SecondDialect::wasDouble);
    };
  }
}
