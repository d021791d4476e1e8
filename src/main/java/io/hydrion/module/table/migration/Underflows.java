package io.hydrion.module.table.migration;

import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.Call;
import io.hydrion.module.table.expression.Expression.Cast;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.expression.Function;
import io.hydrion.module.table.sql.text.Dialect;
import java.util.Set;

/** In dialects 1 and 2, a float that underflows is 0 instead of an error. */
final class Underflows {
  private static final Set<String> OPERATORS =
      Set.of("*", "/", "EXP", "POWER", "POW", "CAST", "$CAST");

  private static final Set<Function> FUNCTIONS =
      Set.of(
          Function.MULTIPLY,
          Function.DIVIDE,
          Function.CHECKED_DIVIDE,
          Function.EXP,
          Function.POWER);

  private Underflows() {}

  static Dialect allowedIn(Dialect dialect) {
    return (name, arguments, declared, current) -> {
      Expression result = dialect.call(name, arguments, declared, current);
      return OPERATORS.contains(name) ? orZero(result) : result;
    };
  }

  private static Expression orZero(Expression e) {
    if (!e.type().isFloat()) {
      return e;
    } else if (e instanceof Cast cast && mayUnderflow(cast.value().type(), cast.type())) {
      // An operation on REAL values is computed as a double, and then cast.
      return Expressions.call(Function.OR_ZERO, new Cast(orZero(cast.value()), cast.type()));
    }
    return e instanceof Call call && FUNCTIONS.contains(call.function())
        ? Expressions.call(Function.OR_ZERO, e)
        : e;
  }

  private static boolean mayUnderflow(Type from, Type to) {
    return from.isString() || (from.equals(Type.F64) && to.equals(Type.F32));
  }
}
