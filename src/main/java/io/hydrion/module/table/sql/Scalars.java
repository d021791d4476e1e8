package io.hydrion.module.table.sql;

import io.hydrion.module.table.data.Casts;
import io.hydrion.module.table.data.Comparison;
import io.hydrion.module.table.data.Numerics;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.TimeSettings;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.Branch;
import io.hydrion.module.table.expression.Expression.Literal;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.expression.FixedPoint;
import io.hydrion.module.table.expression.Function;
import io.hydrion.module.table.expression.Rewriter;
import io.hydrion.module.table.expression.RowFunction;
import io.hydrion.module.table.expression.SqlCasts;
import io.hydrion.module.table.sql.text.Dialect;
import io.hydrion.module.table.sql.text.Parameters;
import io.hydrion.module.table.sql.text.SourceText;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.apache.calcite.avatica.util.ByteString;
import org.apache.calcite.avatica.util.TimeUnitRange;
import org.apache.calcite.rel.type.RelDataType;
import org.apache.calcite.rex.RexBuilder;
import org.apache.calcite.rex.RexCall;
import org.apache.calcite.rex.RexDynamicParam;
import org.apache.calcite.rex.RexInputRef;
import org.apache.calcite.rex.RexLiteral;
import org.apache.calcite.rex.RexNode;
import org.apache.calcite.rex.RexUtil;
import org.apache.calcite.sql.SqlOperator;
import org.apache.calcite.sql.fun.SqlLikeOperator;
import org.apache.calcite.sql.fun.SqlStdOperatorTable;
import org.apache.calcite.sql.fun.SqlTrimFunction;
import org.apache.calcite.sql.type.SqlTypeName;
import org.apache.calcite.sql.type.SqlTypeUtil;
import org.apache.calcite.util.Sarg;
import org.apache.calcite.util.TimestampString;
import org.jspecify.annotations.Nullable;

/**
 * Turns Calcite's scalar expressions into ours. Types are inferred again from the columns, so the
 * result contains only explicit casts and those that Calcite needs.
 */
final class Scalars {

  /**
   * The maximum depth of an expression. It bounds stack use, because expressions are traversed
   * recursively.
   */
  private static final int DEPTH_MAX = 250;

  /**
   * The limit on the memory for the elements of arrays, and for the copies of repeated parameters.
   */
  private static final int EXPANDED_BYTES_MAX = 8 << 20;

  private static final long ELEMENT_BYTES = 64;

  private static final RowFunction IS_MINUS_ZERO =
      new RowFunction(
          "IS_MINUS_ZERO",
          Type.BOOL,
          List.of(Type.F64),
          a -> Double.compare(a.number(0), -0.0) == 0);

  private final RexBuilder builder;
  private final Parameters parameters;
  private final List<Integer> indexes;
  private final Literal now;
  private final TimeSettings settings;
  private final Map<Integer, Integer> uses = new HashMap<>();
  private long expandedBytes;
  private int depth;

  /**
   * Creates a translator for one execution of a statement.
   *
   * @param indexes the index of the parameter for each placeholder
   */
  Scalars(RexBuilder builder, Parameters parameters, List<Integer> indexes, long now) {
    this.now = new Literal(Type.TIMESTAMPTZ, now);
    settings = parameters.settings();
    this.builder = builder;
    this.indexes = indexes;
    this.parameters = parameters;
  }

  TimeSettings settings() {
    return settings;
  }

  /** Translates an expression over the given columns. */
  Expression translate(RexNode node, List<Expression> columns) {
    if (++depth > DEPTH_MAX) {
      throw TableException.invalid("an expression can't be deeper than %d", DEPTH_MAX);
    }
    Expression translated = translateNode(node, columns);
    depth--;
    return translated;
  }

  private Expression translateNode(RexNode node, List<Expression> columns) {
    if (SqlTypeUtil.isInterval(node.getType())) {
      throw TimeFunctions.misplacedInterval();
    }
    return switch (node) {
      case RexInputRef input -> columns.get(input.getIndex());
      case RexLiteral literal -> literal(literal);
      case RexDynamicParam parameter -> parameter(parameter, SqlTypes.of(parameter.getType()));
      case RexCall call -> call(call, columns);
      default -> throw unsupported(node.toString());
    };
  }

  static TableException unsupported(String what) {
    String one = Printable.abbreviate(what, 100);
    return SqlState.FEATURE_NOT_SUPPORTED.error("'%s' can't be computed for tables", one);
  }

  private List<Expression> all(List<RexNode> nodes, List<Expression> columns) {
    List<Expression> all = new ArrayList<>();
    for (RexNode node : nodes) {
      all.add(translate(node, columns));
    }
    return all;
  }

  // ---- constants

  static Literal literal(RexLiteral literal) {
    RelDataType sql = literal.getType();
    Type type = SqlTypes.of(sql);
    if (literal.isNull()) {
      return new Literal(type, null);
    }
    return switch (type.kind()) {
      case BOOL -> RexLiteral.booleanValue(literal) ? Expressions.TRUE : Expressions.FALSE;
      case I16, I32, I64 -> Expressions.literal(value(literal, BigDecimal.class).longValueExact());
      case F32 ->
          (Literal) Expressions.cast(Expressions.literal(value(literal, Double.class)), type);
      case F64 -> Expressions.literal(value(literal, Double.class));
      case DECIMAL, NUMERIC -> {
        // Calcite has padded a number that it has converted to NUMERIC.
        BigDecimal number = value(literal, BigDecimal.class);
        yield Expressions.literal(type.equals(Type.NUMERIC) ? number.stripTrailingZeros() : number);
      }
      case TIMESTAMPTZ -> throw unsupported(literal.toString());
      case DATE -> new Literal(type, (long) value(literal, Integer.class));
      case TIMESTAMP -> Expressions.literal(type, value(literal, TimestampString.class).toString());
      case TEXT -> Expressions.literal(value(literal, String.class));
      case BYTES -> new Literal(type, value(literal, ByteString.class).getBytes());
    };
  }

  private static <T> T value(RexLiteral literal, Class<T> type) {
    return Objects.requireNonNull(literal.getValueAs(type));
  }

  /** Casts an expression. A constant text is read as it is in an INSERT. */
  Expression implicitCast(Expression e, Type target) {
    return e.type().equals(Type.TEXT)
            && e instanceof Literal constant
            && constant.value() instanceof byte[] text
        ? parameters.constant(new String(text, StandardCharsets.UTF_8), target)
        : parameters.dialect() == null
            ? SourceText.cast(e, target, settings)
            : SqlCasts.cast(e, target, settings);
  }

  private Literal parameter(RexDynamicParam placeholder, Type context) {
    int index = indexes.get(placeholder.getIndex());
    Literal value = parameters.operand(index, context);
    // Two uses are free, because COALESCE and others repeat an operand.
    if (value.value() instanceof byte[] text && uses.merge(index, 1, Integer::sum) > 2) {
      expand(text.length);
    }
    return value;
  }

  private void expand(long bytes) {
    expandedBytes += bytes;
    if (expandedBytes > EXPANDED_BYTES_MAX) {
      throw TableException.invalid(
          "the arrays and repeated parameters of the statement are too large");
    }
  }

  /**
   * Evaluates a LIMIT or OFFSET argument, which must be an integer. Returns {@code otherwise} if it
   * is missing or NULL.
   */
  long count(@Nullable RexNode node, long otherwise) {
    if (node == null) {
      return otherwise;
    }
    Literal count =
        node instanceof RexDynamicParam placeholder
            ? parameter(placeholder, Type.I64)
            : (Literal) translate(node, List.of());
    if (count.value() == null) {
      return otherwise;
    }
    if (count.type().isExact()
        && Numerics.isLong(Numerics.get(Vector.of(count.type(), count.value()), 0))) {
      return (long) Objects.requireNonNull(((Literal) Expressions.cast(count, Type.I64)).value());
    }
    throw TableException.invalid("LIMIT and OFFSET take whole numbers");
  }

  // ---- calls

  private Expression call(RexCall call, List<Expression> columns) {
    switch (call.getKind()) {
      case SEARCH:
        return inDialect(
            call.getOperator(), call.getType(), List.of(), none -> search(call, columns));
      case EXTRACT:
        // Only functions such as YEAR and SECOND get here; see Operators.EXTRACT.
        return TimeFunctions.field(
            unit(call, 0),
            SqlCasts.toLocal(translate(call.getOperands().get(1), columns), settings.zone()));
      case FLOOR:
        if (call.getOperands().size() == 2) {
          Expression time = translate(call.getOperands().getFirst(), columns);
          return Expressions.cast(
              TimeFunctions.truncate(unit(call, 1), time, settings.zone()), time.type());
        }
        break;
      case TRIM:
        return trim(call, columns);
      default:
        break;
    }
    boolean isChain = call.getOperator().equals(SqlStdOperatorTable.CONCAT);
    List<RexNode> operands = isChain ? chain(call) : CharValues.operands(call);
    List<Expression> arguments = CharValues.arguments(call, operands, all(operands, columns));
    Expression result =
        inDialect(call.getOperator(), call.getType(), arguments, a -> apply(call, a));
    // The engine computes all integers in 64 bits.
    return call.getType().getSqlTypeName() == SqlTypeName.SMALLINT
            && parameters.dialect() == null
            && result instanceof Expression.Call
        ? Expressions.cast(result, Type.I16)
        : result;
  }

  /** Returns our type for one of Calcite's. Earlier dialects take a SMALLINT for an INTEGER. */
  private Type typeOf(RelDataType type) {
    return type.getSqlTypeName() == SqlTypeName.SMALLINT && parameters.dialect() != null
        ? Type.I32
        : SqlTypes.of(type);
  }

  /**
   * Returns whether an aggregate of a type is computed as a NUMERIC. Earlier dialects use 64 bits.
   */
  boolean isExact(RelDataType result) {
    return SqlTypeUtil.isDecimal(result) && parameters.dialect() == null;
  }

  /** Translates a call as the statement's dialect does. */
  Expression inDialect(
      SqlOperator operator, RelDataType type, List<Expression> a, Dialect.Current current) {
    Dialect earlier = parameters.dialect();
    return earlier == null
        ? current.call(a)
        : earlier.call(Bytes.upper(operator.getName()), a, typeOf(type), current);
  }

  private Expression apply(RexCall call, List<Expression> a) {
    if (call.getOperator().equals(SqlStdOperatorTable.CONCAT)) {
      if (a.stream().anyMatch(part -> part.type().equals(Type.BYTES))) {
        throw unsupported("|| of BYTES");
      }
      return Expressions.concat(
          a.stream().map(part -> SqlCasts.cast(part, Type.TEXT, settings)).toList());
    }
    if (call.getOperator().equals(Operators.DIVIDE)) {
      return divide(call, a);
    }
    return switch (call.getKind()) {
      case AND -> Expressions.and(a);
      case OR -> or(a);
      case NOT -> Expressions.not(a.getFirst());
      case EQUALS -> Expressions.equal(a.get(0), a.get(1));
      case NOT_EQUALS -> Expressions.compare(Comparison.NOT_EQUAL, a.get(0), a.get(1));
      case LESS_THAN -> Expressions.compare(Comparison.LESS, a.get(0), a.get(1));
      case LESS_THAN_OR_EQUAL -> Expressions.compare(Comparison.LESS_OR_EQUAL, a.get(0), a.get(1));
      case GREATER_THAN -> Expressions.compare(Comparison.GREATER, a.get(0), a.get(1));
      case GREATER_THAN_OR_EQUAL ->
          Expressions.compare(Comparison.GREATER_OR_EQUAL, a.get(0), a.get(1));
      case IS_NULL, IS_UNKNOWN -> Expressions.isNull(a.getFirst());
      case IS_NOT_NULL -> Expressions.not(Expressions.isNull(a.getFirst()));
      case IS_TRUE -> isTrue(a.getFirst());
      case IS_NOT_TRUE -> Expressions.not(isTrue(a.getFirst()));
      case IS_FALSE -> isTrue(Expressions.not(a.getFirst()));
      case IS_NOT_FALSE -> Expressions.not(isTrue(Expressions.not(a.getFirst())));
      case IS_NOT_DISTINCT_FROM -> same(call, a);
      case IS_DISTINCT_FROM -> Expressions.not(same(call, a));
      case CASE -> choose(a);
      case COALESCE -> Expressions.coalesce(a);
      case CAST -> cast(call, a.getFirst());
      case PLUS -> Expressions.call(Function.ADD, a);
      case MINUS -> Expressions.call(Function.SUBTRACT, a);
      case TIMES -> Expressions.call(Function.MULTIPLY, a);
      case DIVIDE -> divide(call, a);
      case MOD -> Expressions.call(Function.MODULO, a);
      case MINUS_PREFIX -> Expressions.call(Function.NEGATE, a);
      case PLUS_PREFIX -> a.getFirst();
      case FLOOR -> Expressions.call(Function.FLOOR, a);
      case CEIL -> Expressions.call(Function.CEIL, a);
      case LIKE -> like(a, ((SqlLikeOperator) call.getOperator()).isCaseSensitive());
      default -> named(call, a);
    };
  }

  /**
   * Translates a division. Its type decides whether it truncates, since the engine also keeps some
   * decimals as integers.
   */
  private static Expression divide(RexCall call, List<Expression> a) {
    if (!a.stream().allMatch(operand -> operand.type().isInteger())) {
      return Expressions.call(Function.DIVIDE, a);
    }
    return SqlTypeUtil.isIntType(call.getType())
        ? Expressions.call(Function.QUOTIENT, a)
        : Expressions.call(
            Function.DIVIDE, Expressions.cast(a.getFirst(), Type.NUMERIC), a.getLast());
  }

  /**
   * Translates a function that has no specific {@code SqlKind} in Calcite, by looking up its name.
   */
  private Expression named(RexCall call, List<Expression> a) {
    String name = Bytes.upper(call.getOperator().getName());
    ScalarFunctions.InSession function = ScalarFunctions.find(name);
    if (function != null) {
      Expression result = function.of(a, settings);
      expand(result instanceof Expression.In array ? ELEMENT_BYTES * array.list().size() : 0);
      return name.equals("$IN_ARRAY")
          ? CharValues.inArray(result, call.getOperands().getFirst().getType(), a.getLast())
          : result;
    }
    return switch (name) {
      case "$CAST" -> implicitCast(a.getFirst(), typeOf(call.getType()));
      case "$DECODE" -> Expressions.cast(a.getFirst(), Type.TEXT);
      // In an earlier dialect, what Calcite takes for a NUMERIC may be a double.
      case "$SCALE" ->
          a.getFirst().type().isExact() ? FixedPoint.SCALE.call(a) : Expressions.literal(0);
      case "$IS_MINUS_ZERO" -> IS_MINUS_ZERO.call(a);
      case "$SINGLE" ->
          Expressions.choose(
              List.of(new Branch(Expressions.call(Function.SINGLE_ROW, a.get(1)), a.get(0))), null);
      case "NOW", "CURRENT_TIMESTAMP", "LOCALTIMESTAMP" -> {
        if (!a.isEmpty()) {
          throw unsupported(call.toString());
        }
        yield name.equals("LOCALTIMESTAMP") ? SqlCasts.toLocal(now, settings.zone()) : now;
      }
      case "CURRENT_DATE", "TODAY" -> SqlCasts.cast(now, Type.DATE, settings);
      case "+" ->
          Expressions.call(Function.ADD, a.getFirst().type().isInteger() ? a.reversed() : a);
      case "-" -> Expressions.call(Function.SUBTRACT, a);
      case "$TRY_CAST" -> tryCast(a.getFirst(), call.getType());
      default -> throw unsupported(name);
    };
  }

  /**
   * Builds an OR. If the terms compare one value with constants for equality, builds an IN instead,
   * which can use an index.
   */
  private static Expression or(List<Expression> terms) {
    List<Literal> list = new ArrayList<>();
    Expression value =
        terms.getFirst() instanceof Expression.Compare first ? first.left() : terms.getFirst();
    for (Expression term : terms) {
      if (term instanceof Expression.Compare c
          && c.comparison() == Comparison.EQUAL
          && c.left().equals(value)
          && c.right() instanceof Literal constant) {
        list.add(constant);
      }
    }
    return list.size() == terms.size()
        ? Expressions.in(value, list)
        : Expressions.or(terms.toArray(Expression[]::new));
  }

  /** The operands of a chain such as {@code a || b || c}. */
  private static List<RexNode> chain(RexCall call) {
    Deque<RexNode> operands = new ArrayDeque<>();
    RexNode rest = call;
    while (rest instanceof RexCall link && link.getOperator().equals(call.getOperator())) {
      operands.addFirst(link.getOperands().getLast());
      rest = link.getOperands().getFirst();
    }
    operands.addFirst(rest);
    return List.copyOf(operands);
  }

  private static Expression isTrue(Expression condition) {
    return Expressions.choose(List.of(new Branch(condition, Expressions.TRUE)), Expressions.FALSE);
  }

  /**
   * Translates IS NOT DISTINCT FROM. For nullable operands, it uses two plain equalities, one for
   * the values and one for their nullness, so that a join can use them as keys.
   */
  private static Expression same(RexCall call, List<Expression> a) {
    Expression.Compare equal = (Expression.Compare) Expressions.equal(a.get(0), a.get(1));
    if (call.getOperands().stream().noneMatch(node -> node.getType().isNullable())) {
      return equal;
    }
    return Expressions.and(
        Expressions.equal(withoutNull(equal.left()), withoutNull(equal.right())),
        Expressions.equal(Expressions.isNull(a.get(0)), Expressions.isNull(a.get(1))));
  }

  /** Wraps an expression so that NULL is replaced by an arbitrary constant of its type. */
  private static Expression withoutNull(Expression value) {
    Type type = value.type();
    Object some =
        switch (type.storage()) {
          case LONG -> 0L;
          case DOUBLE -> 0.0;
          case BYTES -> type.isNumeric() ? Numerics.encode(0, type.scale()) : new byte[0];
        };
    return Expressions.coalesce(List.of(value, new Literal(type, some)));
  }

  /** Builds a CASE from alternating conditions and values, followed by the ELSE value. */
  private static Expression choose(List<Expression> a) {
    List<Branch> branches = new ArrayList<>();
    for (int i = 0; i + 1 < a.size(); i += 2) {
      branches.add(new Branch(a.get(i), a.get(i + 1)));
    }
    return Expressions.choose(branches, a.getLast());
  }

  /**
   * Translates a cast that Calcite has added. It is meant to widen, so it is skipped if the value,
   * whose actual type Calcite may not know, could lose digits.
   */
  private Expression cast(RexCall call, Expression value) {
    Type type = typeOf(call.getType());
    Type from = value.type();
    if (!type.isNumber() || !from.isNumber()) {
      return SqlCasts.cast(value, type, settings);
    } else if (type.isDecimal()) {
      boolean isInteger = SqlTypeUtil.isIntType(call.getOperands().getFirst().getType());
      return isInteger && from.isInteger() ? Expressions.cast(value, Type.NUMERIC) : value;
    }
    boolean widens = type.isFloat() ? !from.equals(Type.F64) : Casts.isLossless(from, type);
    return widens ? Expressions.cast(value, type) : value;
  }

  /**
   * Translates TRY_CAST, rejecting target types that tables lack. An ordinary cast uses the closest
   * supported type, but for TRY_CAST its different range would change which values become NULL.
   */
  private Expression tryCast(Expression value, RelDataType to) {
    if (to.getSqlTypeName() == SqlTypeName.TINYINT) {
      throw SqlState.FEATURE_NOT_SUPPORTED.error("there is no type %s in tables", to);
    }
    Type type = SqlTypes.of(to);
    return type.equals(Type.BYTES) && value instanceof Literal
        ? implicitCast(value, type)
        : SqlCasts.tryCast(value, type, settings);
  }

  private Expression trim(RexCall call, List<Expression> columns) {
    List<RexNode> a = call.getOperands();
    Function function =
        switch (value((RexLiteral) a.getFirst(), SqlTrimFunction.Flag.class)) {
          case BOTH -> Function.TRIM;
          case LEADING -> Function.LTRIM;
          case TRAILING -> Function.RTRIM;
        };
    return Expressions.call(function, asText(a.get(2), columns), asText(a.get(1), columns));
  }

  private Expression asText(RexNode node, List<Expression> columns) {
    return CharValues.asText(translate(node, columns), node.getType());
  }

  /**
   * Translates LIKE or ILIKE. The escape character is a backslash unless the ESCAPE clause gives
   * another.
   */
  private static Expression like(List<Expression> a, boolean isCaseSensitive) {
    Expression pattern =
        a.size() == 2 ? a.get(1) : Expressions.call(Function.LIKE_ESCAPE, a.get(1), a.get(2));
    Expression text = CharValues.forPattern(a.getFirst(), pattern);
    if (!isCaseSensitive) {
      text = Expressions.call(Function.LOWER, text);
      pattern = Expressions.call(Function.LOWER, pattern);
    }
    return Expressions.call(Function.LIKE, text, Rewriter.fold(pattern));
  }

  /**
   * Translates Calcite's SEARCH operator, a test against a set of ranges that Calcite derives from
   * comparisons with constants.
   */
  private Expression search(RexCall call, List<Expression> columns) {
    RexLiteral ranges = (RexLiteral) call.getOperands().get(1);
    Sarg<?> sarg = value(ranges, Sarg.class);
    if (!sarg.isPoints() || sarg.pointCount < 2) {
      return translate(RexUtil.expandSearch(builder, null, call), columns);
    }
    Expression value = asText(call.getOperands().getFirst(), columns);
    List<Literal> list = new ArrayList<>();
    for (var range : sarg.rangeSet.asRanges()) {
      RexNode point = builder.makeLiteral(range.lowerEndpoint(), ranges.getType(), true, true);
      list.add((Literal) translate(point, List.of()));
    }
    Expression in = Expressions.in(value, list);
    return switch (sarg.nullAs) {
      case UNKNOWN -> in;
      case TRUE -> Expressions.or(Expressions.isNull(value), in);
      case FALSE -> Expressions.and(Expressions.not(Expressions.isNull(value)), in);
    };
  }

  private static String unit(RexCall call, int operand) {
    return value((RexLiteral) call.getOperands().get(operand), TimeUnitRange.class).name();
  }
}
