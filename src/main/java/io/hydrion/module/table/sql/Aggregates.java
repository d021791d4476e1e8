package io.hydrion.module.table.sql;

import io.hydrion.module.table.data.NumericMath;
import io.hydrion.module.table.data.Numerics;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.Literal;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.expression.Function;
import io.hydrion.module.table.expression.Rewriter;
import io.hydrion.module.table.expression.RowFunction;
import io.hydrion.module.table.plan.AggregateCall;
import io.hydrion.module.table.plan.AggregateCall.Kind;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.SortKey;
import java.math.BigDecimal;
import java.util.List;
import org.apache.calcite.rel.type.RelDataType;
import org.apache.calcite.sql.SqlAggFunction;
import org.apache.calcite.sql.SqlFunctionCategory;
import org.apache.calcite.sql.SqlKind;
import org.apache.calcite.sql.SqlOperator;
import org.apache.calcite.sql.SqlOperatorBinding;
import org.apache.calcite.sql.type.OperandTypes;
import org.apache.calcite.sql.type.ReturnTypes;
import org.apache.calcite.sql.type.SqlOperandTypeChecker;
import org.apache.calcite.sql.type.SqlReturnTypeInference;
import org.apache.calcite.sql.type.SqlTypeFamily;
import org.apache.calcite.sql.type.SqlTypeName;
import org.apache.calcite.sql.type.SqlTypeTransforms;
import org.apache.calcite.util.Optionality;

/** The aggregate functions that we declare to Calcite, and the translation of all of them. */
final class Aggregates {
  /** The name suffix of a percentile or MODE function that sorts its values in descending order. */
  static final String DESCENDING = " DESC";

  /**
   * The name suffix of our window variants of aggregate functions. They are needed because Calcite
   * overlooks that a window frame may be empty.
   */
  static final String OF_FRAME = " OVER";

  private static final SqlOperandTypeChecker ANY_AND_FRACTION =
      OperandTypes.family(SqlTypeFamily.ANY, SqlTypeFamily.NUMERIC);
  private static final SqlOperandTypeChecker ANY_AND_SEPARATOR =
      OperandTypes.family(List.of(SqlTypeFamily.ANY, SqlTypeFamily.CHARACTER), i -> i == 1);

  /** The standard deviation for a NUMERIC variance, which has the same scale. */
  private static final RowFunction DEVIATION =
      new RowFunction(
          "STDDEV",
          Type.NUMERIC,
          List.of(Type.NUMERIC),
          a ->
              Numerics.encode(
                  a.numeric(0) instanceof BigDecimal variance
                      ? NumericMath.sqrt(variance, variance.scale())
                      : a.numeric(0)));

  static final List<SqlOperator> OWN =
      List.of(
          statistic("VARIANCE", Kind.VAR_SAMP),
          statistic("VAR_SAMP", Kind.VAR_SAMP),
          statistic("VAR_POP", Kind.VAR_POP),
          statistic("STDDEV", Kind.VAR_SAMP),
          statistic("STDDEV_SAMP", Kind.VAR_SAMP),
          statistic("STDDEV_POP", Kind.VAR_POP),
          new Own("MEDIAN", Kind.PERCENTILE_CONT, ReturnTypes.DOUBLE, OperandTypes.NUMERIC),
          bivariate(Kind.COVAR_SAMP),
          bivariate(Kind.COVAR_POP),
          bivariate(Kind.CORR),
          bivariate(Kind.REGR_SLOPE),
          bivariate(Kind.REGR_INTERCEPT),
          bivariate(Kind.REGR_R2),
          best("ARG_MIN", Kind.ARG_MIN),
          best("ARGMIN", Kind.ARG_MIN),
          best("MIN_BY", Kind.ARG_MIN),
          best("ARG_MAX", Kind.ARG_MAX),
          best("ARGMAX", Kind.ARG_MAX),
          best("MAX_BY", Kind.ARG_MAX),
          new Own("MODE", Kind.MODE, ReturnTypes.ARG0, OperandTypes.ANY),
          new Own("MODE" + DESCENDING, Kind.MODE, ReturnTypes.ARG0, OperandTypes.ANY),
          new Own("COUNT_IF", Kind.SUM, ReturnTypes.BIGINT, OperandTypes.BOOLEAN),
          new Own("COUNTIF", Kind.SUM, ReturnTypes.BIGINT, OperandTypes.BOOLEAN),
          statistic("AVG" + OF_FRAME, Kind.AVG),
          new Own("SUM" + OF_FRAME, Kind.SUM, ReturnTypes.AGG_SUM, OperandTypes.NUMERIC),
          new Own("MIN" + OF_FRAME, Kind.MIN, Aggregates::extremeType, OperandTypes.ANY),
          new Own("MAX" + OF_FRAME, Kind.MAX, Aggregates::extremeType, OperandTypes.ANY),
          new Own("BOOL_AND" + OF_FRAME, Kind.MIN, ReturnTypes.ARG0, OperandTypes.BOOLEAN),
          new Own("BOOL_OR" + OF_FRAME, Kind.MAX, ReturnTypes.ARG0, OperandTypes.BOOLEAN),
          continuous("QUANTILE_CONT"),
          continuous("QUANTILE_CONT" + DESCENDING),
          discrete("QUANTILE"),
          discrete("QUANTILE_DISC"),
          discrete("QUANTILE_DISC" + DESCENDING),
          new Own("STRING_AGG", Kind.STRING_AGG, ReturnTypes.VARCHAR, ANY_AND_SEPARATOR),
          new Own("LISTAGG", Kind.STRING_AGG, ReturnTypes.VARCHAR, ANY_AND_SEPARATOR));

  private Aggregates() {}

  private static RelDataType extremeType(SqlOperatorBinding call) {
    return SqlCharType.ofCall(
        (SqlTypes) call.getTypeFactory(), call.getOperator(), call.getOperandType(0));
  }

  /**
   * An aggregate function of our own, declared so that Calcite neither expands nor simplifies it.
   */
  private static final class Own extends SqlAggFunction {
    final Kind ours;

    Own(String name, Kind ours, SqlReturnTypeInference type, SqlOperandTypeChecker operands) {
      super(
          name,
          null,
          SqlKind.OTHER_FUNCTION,
          type.andThen(SqlTypeTransforms.FORCE_NULLABLE),
          Operators.parameters(
              List.of(
                  SqlTypeName.DOUBLE,
                  ours == Kind.STRING_AGG ? SqlTypeName.VARCHAR : SqlTypeName.DOUBLE)),
          operands,
          SqlFunctionCategory.SYSTEM,
          false,
          false,
          ours == Kind.STRING_AGG ? Optionality.OPTIONAL : Optionality.FORBIDDEN);
      this.ours = ours;
    }
  }

  private static Own statistic(String name, Kind kind) {
    return new Own(name, kind, ReturnTypes.AVG_AGG_FUNCTION, OperandTypes.NUMERIC);
  }

  private static Own bivariate(Kind kind) {
    return new Own(kind.name(), kind, ReturnTypes.DOUBLE, OperandTypes.NUMERIC_NUMERIC);
  }

  private static Own best(String name, Kind kind) {
    return new Own(name, kind, ReturnTypes.ARG0, OperandTypes.ANY_ANY);
  }

  /** Returns whether an aggregate's second argument is a per-row value rather than a constant. */
  static boolean takesPairs(SqlOperator function) {
    return function instanceof Own own && own.ours.takesPairs();
  }

  private static Own continuous(String name) {
    return new Own(name, Kind.PERCENTILE_CONT, ReturnTypes.DOUBLE, OperandTypes.NUMERIC_NUMERIC);
  }

  private static Own discrete(String name) {
    return new Own(name, Kind.PERCENTILE_DISC, ReturnTypes.ARG0, ANY_AND_FRACTION);
  }

  static SqlOperator named(String name) {
    return OWN.stream().filter(own -> own.getName().equals(name)).findAny().orElseThrow();
  }

  /**
   * Translates a Calcite aggregate call into an {@link AggregateCall}.
   *
   * @param a the arguments, over the columns of {@code input}
   * @param isExact whether the result is a NUMERIC also for integers, and for averages and
   *     variances
   */
  static AggregateCall call(
      SqlOperator function,
      List<Expression> a,
      boolean isExact,
      boolean distinct,
      List<SortKey> order,
      Plan input) {
    Kind kind = kind(function);
    Expression second = a.size() > 1 ? a.get(1) : null;
    Literal parameter =
        switch (kind) {
          case PERCENTILE_CONT, PERCENTILE_DISC ->
              second == null ? Expressions.literal(0.5) : fraction(second, input);
          case STRING_AGG -> second == null ? Expressions.literal(",") : separator(second, input);
          default -> null;
        };
    if (parameter == null && ((second != null && !kind.takesPairs()) || !order.isEmpty())) {
      throw Scalars.unsupported(function.getName() + " with several arguments or an order");
    }
    if (a.isEmpty()) {
      return AggregateCall.count();
    }
    Expression argument = a.getFirst();
    Type type =
        switch (kind) {
          case VAR_SAMP, VAR_POP -> isExact && argument.type().isExact() ? Type.NUMERIC : Type.F64;
          case AVG -> isExact && argument.type().isExact() ? Type.NUMERIC : argument.type();
          case PERCENTILE_CONT -> Type.F64;
          case STRING_AGG -> Type.TEXT;
          case SUM ->
              argument.type().equals(Type.BOOL)
                  ? Type.I64
                  : argument.type().isDecimal() || (argument.type().isInteger() && isExact)
                      ? Type.NUMERIC
                      : argument.type();
          default -> kind.isBivariate() ? Type.F64 : argument.type();
        };
    List<SortKey> keys =
        function.getName().endsWith(DESCENDING) ? List.of(SortKey.descending(argument)) : order;
    Expression paired =
        second == null || !kind.takesPairs()
            ? null
            : kind.isBivariate() ? Expressions.cast(second, Type.F64) : second;
    return new AggregateCall(
        kind, Expressions.cast(argument, type), paired, distinct, parameter, keys);
  }

  private static Kind kind(SqlOperator function) {
    if (function instanceof Own own) {
      return own.ours;
    }
    return switch (function.getKind()) {
      case COUNT -> Kind.COUNT;
      case SUM, SUM0 -> Kind.SUM;
      case MIN, ANY_VALUE -> Kind.MIN;
      case MAX -> Kind.MAX;
      case AVG -> Kind.AVG;
      case SINGLE_VALUE -> Kind.SINGLE;
      default -> throw Scalars.unsupported(function.getName());
    };
  }

  /**
   * Derives an SQL aggregate's result from the underlying aggregate's value, such as STDDEV from
   * the variance.
   */
  static Expression result(SqlOperator function, List<Expression> arguments, Expression column) {
    // The engine adds REAL values as F64.
    boolean isReal =
        function.getName().contains("SUM") && arguments.getLast().type().equals(Type.F32);
    Expression value = isReal ? Expressions.cast(column, Type.F32) : column;
    if (function.getKind() == SqlKind.SUM0) {
      return Expressions.coalesce(
          List.of(value, Expressions.cast(Expressions.literal(0), value.type())));
    }
    if (!function.getName().startsWith("STDDEV")) {
      return value;
    }
    return value.type().isNumeric()
        ? DEVIATION.call(value)
        : Expressions.call(Function.SQRT, value);
  }

  /** As in PostgreSQL, a NULL separator is an empty one. */
  private static Literal separator(Expression e, Plan input) {
    return origin(e, input) instanceof Literal constant && constant.value() == null
        ? Expressions.literal("")
        : constant(e, Type.TEXT, input);
  }

  private static Literal fraction(Expression e, Plan input) {
    Literal constant = constant(e, Type.F64, input);
    if (constant.value() instanceof Double share && share >= 0 && share <= 1) {
      return constant;
    }
    throw TableException.invalid("the fraction of a percentile is between 0 and 1");
  }

  /**
   * Returns the value of an aggregate argument that must be constant. Calcite turns such arguments
   * into columns, so the column is traced back to its literal.
   */
  static Literal constant(Expression e, Type type, Plan input) {
    if (!(origin(e, input) instanceof Literal constant) || constant.value() == null) {
      throw TableException.invalid(
          "a fraction, separator or count of rows must be a constant, and not NULL");
    }
    return (Literal) Expressions.cast(constant, type);
  }

  /**
   * Traces a column reference down through the plan. Returns a literal if the column is constant,
   * and some other expression if it is not.
   */
  private static Expression origin(Expression e, Plan input) {
    if (!(e instanceof Expression.Input column)) {
      return Rewriter.fold(e);
    }
    if (input instanceof Plan.Project project) {
      return origin(project.expressions().get(column.column()), project.input());
    }
    int i = column.column();
    for (Plan below : input.inputs()) {
      boolean keepsColumns =
          input instanceof Plan.Filter
              || input instanceof Plan.Window
              || input instanceof Plan.Shared
              || (input instanceof Plan.Join join && join.kind() == Plan.JoinKind.INNER);
      if (keepsColumns && i >= 0 && i < below.fields().size()) {
        return origin(below.column(i), below);
      }
      i -= below.fields().size();
    }
    return e;
  }
}
