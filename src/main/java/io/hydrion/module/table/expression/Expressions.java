package io.hydrion.module.table.expression;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.Casts;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Comparison;
import io.hydrion.module.table.data.Decimals;
import io.hydrion.module.table.data.Numerics;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Type.Kind;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.expression.Expression.And;
import io.hydrion.module.table.expression.Expression.Branch;
import io.hydrion.module.table.expression.Expression.Call;
import io.hydrion.module.table.expression.Expression.Case;
import io.hydrion.module.table.expression.Expression.Cast;
import io.hydrion.module.table.expression.Expression.Compare;
import io.hydrion.module.table.expression.Expression.In;
import io.hydrion.module.table.expression.Expression.IsNull;
import io.hydrion.module.table.expression.Expression.Literal;
import io.hydrion.module.table.expression.Expression.Not;
import io.hydrion.module.table.expression.Expression.Or;
import io.hydrion.util.Bytes;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Builds expressions: infers their types, adds implicit casts, and rejects ill-typed ones. */
public final class Expressions {
  public static final Literal TRUE = new Literal(Type.BOOL, 1L);
  public static final Literal FALSE = new Literal(Type.BOOL, 0L);

  /** The most digits that ROUND takes for an integer or a float. */
  private static final int DIGITS = Type.MAX_PRECISION;

  /** The maximum size, in nodes, of an expression that a rewrite may duplicate. */
  static final int REPEATED_MAX = 2000;

  /**
   * The maximum number of arguments of GREATEST and LEAST, which expand to a comparison for every
   * pair of arguments.
   */
  private static final int COMPARED_MAX = 16;

  private Expressions() {}

  public static Literal literal(long value) {
    return new Literal(Type.I64, value);
  }

  public static Literal literal(double value) {
    return new Literal(Type.F64, value);
  }

  public static Literal literal(String value) {
    return new Literal(Type.TEXT, Bytes.utf8(value));
  }

  public static Literal literal(BigDecimal value) {
    return new Literal(Type.NUMERIC, Numerics.encode(value));
  }

  /** Parses text into a constant of the given type. A null text gives NULL. */
  public static Literal literal(Type type, @Nullable String text) {
    ColumnBuilder value = new ColumnBuilder(type, Budget.NONE);
    if (text == null) {
      value.appendNull();
    } else {
      byte[] bytes = Bytes.utf8(text);
      ValueText.append(value, bytes, 0, bytes.length);
    }
    return new Literal(type, value.view().get(0));
  }

  public static Expression compare(Comparison comparison, Expression left, Expression right) {
    Type type = common(left, right);
    return new Compare(comparison, cast(left, type), cast(right, type));
  }

  public static Expression equal(Expression left, Expression right) {
    return compare(Comparison.EQUAL, left, right);
  }

  public static Expression between(Expression value, Expression low, Expression high) {
    return and(
        compare(Comparison.GREATER_OR_EQUAL, repeated(value), low),
        compare(Comparison.LESS_OR_EQUAL, value, high));
  }

  public static Expression in(Expression value, List<Literal> list) {
    Type type = value.type();
    for (Literal one : list) {
      type = one.value() == null ? type : common(type, false, one.type(), true);
    }
    List<Literal> converted = new ArrayList<>();
    for (Literal one : list) {
      converted.add((Literal) cast(one, type));
    }
    return new In(cast(value, type), List.copyOf(converted));
  }

  public static Expression and(Expression... terms) {
    return and(Arrays.asList(terms));
  }

  /** Combines conditions with AND. An empty list gives TRUE. */
  public static Expression and(List<Expression> terms) {
    List<Expression> flat = new ArrayList<>();
    for (Expression term : terms) {
      if (term instanceof And inner) {
        flat.addAll(inner.terms());
      } else if (!term.equals(TRUE)) {
        flat.add(condition(term));
      }
    }
    return flat.isEmpty() ? TRUE : flat.size() == 1 ? flat.getFirst() : new And(List.copyOf(flat));
  }

  public static Expression or(Expression... terms) {
    List<Expression> checked = new ArrayList<>();
    for (Expression term : terms) {
      checked.add(condition(term));
    }
    return checked.size() == 1 ? checked.getFirst() : new Or(List.copyOf(checked));
  }

  public static Expression not(Expression term) {
    if (term instanceof Not inner) {
      return inner.term();
    }
    // Negating the comparison operator is also correct for floating-point numbers, because NaN is
    // part of the total order.
    return term instanceof Compare c
        ? new Compare(c.comparison().negated(), c.left(), c.right())
        : new Not(condition(term));
  }

  public static Expression isNull(Expression value) {
    return new IsNull(value);
  }

  /** Returns the term if it is a condition, and rejects anything else. */
  public static Expression condition(Expression term) {
    if (term.type().kind() != Kind.BOOL) {
      throw TableException.invalid("a condition must be BOOL, not %s", term.type());
    }
    return term;
  }

  public static Expression choose(List<Branch> branches, @Nullable Expression otherwise) {
    List<Expression> values = new ArrayList<>(branches.stream().map(Branch::value).toList());
    if (otherwise != null) {
      values.add(otherwise);
    }
    Expression first = values.getFirst();
    for (Expression value : values) {
      // Start type inference from a non-literal branch value if there is one, so that string
      // literals adopt its type.
      first = isNullLiteral(first) || first instanceof Literal ? value : first;
    }
    Type type = first.type();
    for (Expression value : values) {
      if (!isNullLiteral(value)) {
        type = common(type, false, value.type(), value instanceof Literal);
      }
    }
    List<Branch> converted = new ArrayList<>();
    for (Branch branch : branches) {
      converted.add(new Branch(condition(branch.condition()), cast(branch.value(), type)));
    }
    Expression last = otherwise == null ? new Literal(type, null) : cast(otherwise, type);
    return new Case(List.copyOf(converted), last);
  }

  public static Expression coalesce(List<Expression> values) {
    if (values.isEmpty()) {
      throw TableException.invalid("COALESCE needs an argument");
    }
    List<Branch> branches = new ArrayList<>();
    for (Expression value : values.subList(0, values.size() - 1)) {
      branches.add(new Branch(not(isNull(value)), repeated(value)));
    }
    return branches.isEmpty() ? values.getFirst() : choose(branches, values.getLast());
  }

  /** Builds GREATEST, which returns the largest non-NULL argument. */
  public static Expression greatest(List<Expression> values) {
    return extreme(Comparison.GREATER_OR_EQUAL, values);
  }

  /** Builds LEAST, which returns the smallest non-NULL argument. */
  public static Expression least(List<Expression> values) {
    return extreme(Comparison.LESS_OR_EQUAL, values);
  }

  /**
   * Builds GREATEST or LEAST as a CASE that picks the first argument not beaten by any later one. A
   * CASE runs on both the CPU and the GPU.
   */
  private static Expression extreme(Comparison wins, List<Expression> values) {
    if (values.isEmpty() || values.size() > COMPARED_MAX) {
      throw TableException.invalid("GREATEST and LEAST take 1 to %d arguments", COMPARED_MAX);
    }
    List<Branch> branches = new ArrayList<>();
    for (int i = 0; i < values.size() - 1; i++) {
      List<Expression> terms = new ArrayList<>();
      for (Expression later : values.subList(i + 1, values.size())) {
        terms.add(or(isNull(later), compare(wins, values.get(i), later)));
      }
      branches.add(new Branch(and(terms), values.get(i)));
    }
    return branches.isEmpty() ? values.getFirst() : repeated(choose(branches, values.getLast()));
  }

  /** The operator {@code ||}: unlike CONCAT, it is NULL if any part is. */
  public static Expression concat(List<Expression> a) {
    List<Branch> unknown = new ArrayList<>();
    List<Expression> texts = new ArrayList<>();
    for (Expression part : a) {
      Expression text = cast(part, Type.TEXT);
      texts.add(repeated(text));
      unknown.add(new Branch(isNull(text), new Literal(Type.TEXT, null)));
    }
    return choose(unknown, call(Function.CONCAT, texts));
  }

  /**
   * Rejects an operand that is too large to duplicate. Nested duplication would double the
   * expression's size at each level.
   */
  public static Expression repeated(Expression operand) {
    if (Rewriter.size(operand) > REPEATED_MAX) {
      throw TableException.invalid("the expression is too complex");
    }
    return operand;
  }

  /**
   * Casts an expression to a type. Constants are converted immediately. A cast that depends on the
   * time zone is refused: {@link SqlCasts} has those.
   */
  public static Expression cast(Expression value, Type type) {
    if (value.type().equals(Type.TIMESTAMPTZ) != type.equals(Type.TIMESTAMPTZ)
        && !isNullLiteral(value)) {
      throw TableException.invalid(
          "%s can't be converted to %s here: use CAST", value.type(), type);
    }
    return convert(value, type);
  }

  /** Casts an expression as {@link Casts} does, for which the time zone is UTC. */
  static Expression convert(Expression value, Type type) {
    if (value.type().equals(type)) {
      return value;
    }
    if (!Casts.exists(value.type(), type)) {
      throw TableException.invalid("%s can't be converted to %s", value.type(), type);
    }
    if (value instanceof Literal constant) {
      return new Literal(
          type,
          Casts.cast(vector(constant), type, Casts.OnError.FAIL, new Scratch(Budget.NONE, 1))
              .get(0));
    }
    Expression exact = withoutCastToNumeric(value);
    return exact.type().equals(type) ? exact : new Cast(exact, type);
  }

  /** Returns the exact number that an expression only casts to NUMERIC, or else the expression. */
  public static Expression withoutCastToNumeric(Expression e) {
    return e instanceof Cast cast
            && cast.type().equals(Type.NUMERIC)
            && cast.value().type().isExact()
        ? cast.value()
        : e;
  }

  static Vector vector(Literal constant) {
    return Vector.of(constant.type(), constant.value());
  }

  /** A cast that is NULL for the values that the type can't hold. */
  public static Expression tryCast(Expression value, Type type) {
    return Casts.exists(value.type(), type)
        ? call(Function.TRY_CAST, type, List.of(value))
        : cast(value, type);
  }

  private static Type common(Expression left, Expression right) {
    if (isNullLiteral(left) || isNullLiteral(right)) {
      return isNullLiteral(left) ? right.type() : left.type();
    }
    return common(left.type(), left instanceof Literal, right.type(), right instanceof Literal);
  }

  /**
   * Returns the common type that can represent values of both types. A string constant adopts the
   * other operand's type.
   */
  private static Type common(Type a, boolean isConstantA, Type b, boolean isConstantB) {
    if (a.equals(b)) {
      return a;
    }
    if (a.isNumber() && b.isNumber()) {
      return commonNumber(a, b);
    }
    if (isConstantB && b.kind() == Kind.TEXT) {
      return a;
    }
    if (isConstantA && a.kind() == Kind.TEXT) {
      return b;
    }
    if (a.isTime() && b.isTime()) {
      return a.equals(Type.DATE) || b.equals(Type.TIMESTAMPTZ) ? b : a;
    }
    if (a.isString() && b.isString()) {
      return Type.BYTES;
    }
    throw TableException.invalid("%s and %s have no common type: CAST one of them", a, b);
  }

  static boolean isNullLiteral(Expression e) {
    return e instanceof Literal literal && literal.value() == null;
  }

  private static Type commonNumber(Type a, Type b) {
    if (a.isFloat() || b.isFloat()) {
      return Type.F64;
    }
    return a.isInteger() && b.isInteger() ? Type.I64 : Type.NUMERIC;
  }

  /** Whether a type has calendar fields. A TIMESTAMPTZ has none until it is given a zone. */
  private static boolean isTime(Type type) {
    return type.kind() == Kind.DATE || type.kind() == Kind.TIMESTAMP;
  }

  public static Expression call(Function function, Expression... arguments) {
    return call(function, Arrays.asList(arguments));
  }

  public static Expression call(Function function, List<Expression> arguments) {
    List<Expression> a = arguments;
    return switch (function) {
      case ADD, SUBTRACT, MODULO -> sum(function, checked(function, a, 2));
      case MULTIPLY -> product(checked(function, a, 2));
      case DIVIDE, CHECKED_DIVIDE -> division(checked(function, a, 2));
      case POWER, LOG -> inexact(function, checked(function, a, 2));
      case QUOTIENT -> {
        boolean whole = checked(function, a, 2).stream().allMatch(e -> e.type().isInteger());
        yield call(function, Type.I64, whole ? a : refuse(function, a));
      }
      case NEGATE, ABS, SIGN, FLOOR, CEIL -> {
        Type type = number(function, checked(function, a, 1).getFirst());
        boolean keepsType =
            type.isFloat() && (function == Function.NEGATE || function == Function.ABS);
        yield call(
            function,
            keepsType ? type : widened(type),
            type.isDecimal() ? casted(a, Type.NUMERIC) : a);
      }
      case ROUND ->
          a.size() != 1
              ? round(function, a)
              : a.getFirst().type().isFloat()
                  ? call(Function.ROUND_EVEN, a)
                  : round(function, List.of(a.getFirst(), literal(0)));
      case TRUNC, WITH_SCALE ->
          checked(function, a, 2).getFirst().type().isDecimal()
              ? round(function, a)
              : call(function, Type.NUMERIC, refuse(function, a));
      case ROUND_EVEN -> inDoubles(function, checked(function, a, 1), Type.F64);
      case SQRT, EXP, LN, LOG10 -> inexact(function, checked(function, a, 1));
      case TRIM, LTRIM, RTRIM ->
          call(
              function,
              Type.TEXT,
              texts(function, a.size() == 1 ? List.of(a.getFirst(), literal(" ")) : a, 2));
      case LOWER, UPPER -> call(function, Type.TEXT, texts(function, a, 1));
      case LENGTH ->
          checked(function, a, 1).getFirst().type().isString()
              ? call(function, Type.I64, a)
              : call(function, Type.I64, refuse(function, a));
      case SUBSTRING -> {
        List<Expression> full =
            a.size() == 2 ? List.of(a.get(0), a.get(1), literal(Integer.MAX_VALUE)) : a;
        Expression text = texts(function, checked(function, full, 3).subList(0, 1), 1).getFirst();
        yield call(
            function,
            Type.TEXT,
            List.of(text, cast(full.get(1), Type.I64), cast(full.get(2), Type.I64)));
      }
      case LEFT, RIGHT -> {
        boolean fits = checked(function, a, 2).getFirst().type().equals(Type.TEXT);
        yield call(
            function,
            Type.TEXT,
            fits ? List.of(a.get(0), cast(a.get(1), Type.I64)) : refuse(function, a));
      }
      case CONCAT -> call(function, Type.TEXT, casted(a, Type.TEXT));
      case REPLACE -> call(function, Type.TEXT, texts(function, a, 3));
      case LIKE_ESCAPE -> call(function, Type.TEXT, typed(function, a, Type.TEXT, Type.TEXT));
      case SPLIT_PART ->
          call(function, Type.TEXT, typed(function, a, Type.TEXT, Type.TEXT, Type.I64));
      case REGEXP_MATCHES, REGEXP_FULL_MATCH ->
          regex(function, Type.BOOL, a, Type.TEXT, Type.TEXT, Type.TEXT);
      case REGEXP_EXTRACT ->
          regex(
              function,
              Type.TEXT,
              a.size() == 2 ? List.of(a.get(0), a.get(1), literal(0)) : a,
              Type.TEXT,
              Type.TEXT,
              Type.I64,
              Type.TEXT);
      case REGEXP_REPLACE ->
          regex(function, Type.TEXT, a, Type.TEXT, Type.TEXT, Type.TEXT, Type.TEXT);
      case OR_ZERO -> call(function, a.getFirst().type(), a);
      case TRY_CAST -> throw TableException.invalid("%s is a function of SQL", function);
      case SINGLE_ROW -> call(function, Type.BOOL, typed(function, a, Type.I64));
      case STRPOS -> call(function, Type.I64, texts(function, a, 2));
      case CONTAINS, STARTS_WITH, ENDS_WITH, LIKE ->
          call(function, Type.BOOL, texts(function, a, 2));
      case WHOLE_MONTHS ->
          call(function, Type.I64, casted(checked(function, a, 2), Type.TIMESTAMP));
      case YEAR,
          QUARTER,
          MONTH,
          DAY,
          DAY_OF_YEAR,
          WEEK,
          ISO_YEAR,
          DAY_OF_WEEK,
          HOUR,
          MINUTE,
          SECOND,
          MICROSECOND ->
          call(
              function,
              Type.I64,
              isTime(checked(function, a, 1).getFirst().type()) ? a : refuse(function, a));
      case DATE_TRUNC -> truncation(checked(function, a, 2));
      case ADD_DAYS, ADD_MONTHS, ADD_MICROSECONDS -> {
        boolean right =
            isTime(checked(function, a, 2).getFirst().type()) && a.get(1).type().isInteger();
        Type type = function == Function.ADD_MICROSECONDS ? Type.TIMESTAMP : a.getFirst().type();
        yield call(
            function, type, right ? List.of(cast(a.get(0), type), a.get(1)) : refuse(function, a));
      }
    };
  }

  private static Call call(Function function, Type type, List<Expression> arguments) {
    return new Call(function, List.copyOf(arguments), type);
  }

  /**
   * Builds a call of a regular expression function, whose final options argument may be omitted.
   */
  private static Call regex(Function function, Type type, List<Expression> a, Type... types) {
    List<Expression> all = new ArrayList<>(a);
    if (all.size() == types.length - 1) {
      all.add(literal(""));
    }
    return call(function, type, typed(function, all, types));
  }

  /** Casts a function's arguments to its parameter types, allowing only lossless conversions. */
  private static List<Expression> typed(Function function, List<Expression> a, Type... types) {
    List<Expression> all = new ArrayList<>();
    for (Expression e : checked(function, a, types.length)) {
      Type type = types[all.size()];
      if (!isNullLiteral(e) && !Casts.isLossless(e.type(), type)) {
        refuse(function, a);
      }
      all.add(cast(e, type));
    }
    return all;
  }

  /**
   * Builds an addition, subtraction or modulo, converting both operands to one type. Date
   * arithmetic is in days.
   */
  private static Expression sum(Function function, List<Expression> a) {
    Type left = a.get(0).type();
    Type right = a.get(1).type();
    if (left.kind() == Kind.DATE && right.isInteger() && function != Function.MODULO) {
      Expression days = a.get(1);
      return call(
          Function.ADD_DAYS,
          a.get(0),
          function == Function.ADD ? days : call(Function.NEGATE, days));
    }
    if (isTime(left) && left.equals(right) && function == Function.SUBTRACT) {
      return call(function, Type.I64, a);
    }
    number(function, a.get(0));
    number(function, a.get(1));
    Type type = commonNumber(left, right);
    return type.isFloat()
        ? inDoubles(function, a, operatorType(a))
        : call(function, type, casted(a, type));
  }

  /** Computes a function of F64 values, and converts its result. */
  private static Expression inDoubles(Function function, List<Expression> a, Type type) {
    return cast(call(function, Type.F64, casted(a, Type.F64)), type);
  }

  /** Returns whether some numbers are exact, but not all of them integers. */
  private static boolean areDecimals(List<Expression> a) {
    return a.stream().allMatch(e -> e.type().isExact())
        && a.stream().anyMatch(e -> e.type().isDecimal());
  }

  /**
   * Builds a function whose result is rounded: as a NUMERIC for decimals, and otherwise as an F64.
   */
  private static Expression inexact(Function function, List<Expression> a) {
    Type type = areDecimals(a) ? Type.NUMERIC : Type.F64;
    return call(function, type, casted(a, type));
  }

  private static Type operatorType(List<Expression> a) {
    return a.stream().allMatch(e -> e.type().equals(Type.F32)) ? Type.F32 : Type.F64;
  }

  private static Expression division(List<Expression> a) {
    if (areDecimals(a)) {
      return inexact(Function.DIVIDE, a);
    }
    List<Expression> operands = casted(a, Type.F64);
    Expression divisor = Rewriter.fold(operands.getLast());
    boolean cannotFail =
        divisor instanceof Literal constant && constant.value() instanceof Double by && by != 0;
    return inDoubles(
        cannotFail ? Function.DIVIDE : Function.CHECKED_DIVIDE,
        List.of(operands.getFirst(), divisor),
        operatorType(a));
  }

  private static Expression product(List<Expression> a) {
    Type left = number(Function.MULTIPLY, a.get(0));
    Type right = number(Function.MULTIPLY, a.get(1));
    if (left.isFloat() || right.isFloat()) {
      return inDoubles(Function.MULTIPLY, a, operatorType(a));
    }
    return areDecimals(a)
        ? call(Function.MULTIPLY, Type.NUMERIC, casted(a, Type.NUMERIC))
        : call(Function.MULTIPLY, Type.I64, a);
  }

  private static Expression truncation(List<Expression> a) {
    Literal unit = literal(TimeTruncation.unit(a.getFirst()).name());
    return call(
        Function.DATE_TRUNC, Type.TIMESTAMP, List.of(unit, cast(a.getLast(), Type.TIMESTAMP)));
  }

  private static Expression round(Function function, List<Expression> a) {
    Type type = widened(number(function, checked(function, a, 2).getFirst()));
    if (type.isNumeric()) {
      return call(function, type, typed(function, a, type, Type.I64));
    }
    if (!(a.get(1) instanceof Literal digits)
        || !digits.type().isInteger()
        || !(digits.value() instanceof Long n)
        || n < -DIGITS
        || n > DIGITS) {
      throw TableException.invalid(
          "ROUND needs a constant number of digits, %d to %d", -DIGITS, DIGITS);
    }
    return call(function, type, a);
  }

  private static Type widened(Type type) {
    return commonNumber(type, type);
  }

  private static Type number(Function function, Expression argument) {
    if (!argument.type().isNumber()) {
      refuse(function, List.of(argument));
    }
    return argument.type();
  }

  private static List<Expression> checked(Function function, List<Expression> a, int n) {
    if (a.size() != n) {
      throw TableException.invalid("%s takes %d arguments, not %d", function, n, a.size());
    }
    return a;
  }

  private static List<Expression> refuse(Function function, List<Expression> a) {
    throw TableException.invalid(
        "%s can't be computed of %s", function, a.stream().map(Expression::type).toList());
  }

  private static List<Expression> casted(List<Expression> a, Type type) {
    return a.stream().map(e -> cast(e, type)).toList();
  }

  private static List<Expression> texts(Function function, List<Expression> a, int n) {
    for (Expression e : checked(function, a, n)) {
      if (!e.type().isString()) {
        refuse(function, a);
      }
    }
    return a;
  }

  /** Ten to the power of a type's scale, which is the unscaled value of 1. */
  static long one(Type type) {
    return Decimals.power(type.scale());
  }
}
