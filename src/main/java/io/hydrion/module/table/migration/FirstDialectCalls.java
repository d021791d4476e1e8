package io.hydrion.module.table.migration;

import static io.hydrion.module.table.data.Type.F64;
import static io.hydrion.module.table.data.Type.I64;
import static io.hydrion.module.table.data.Type.NUMERIC;
import static io.hydrion.module.table.data.Type.TEXT;

import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.Branch;
import io.hydrion.module.table.expression.Expression.Cast;
import io.hydrion.module.table.expression.Expression.Literal;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.expression.FixedPoint;
import io.hydrion.module.table.expression.Function;
import io.hydrion.module.table.expression.Rewriter;
import io.hydrion.module.table.expression.RowFunction;
import io.hydrion.module.table.expression.RowFunctions;
import io.hydrion.module.table.expression.SqlCasts;
import io.hydrion.module.table.sql.text.Dialect;
import io.hydrion.util.Bytes;
import java.text.BreakIterator;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.DoubleUnaryOperator;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/** The operators and functions that have another result in dialect 1; see {@link Dialect}. */
final class FirstDialectCalls {
  /** The most digits for which {@code ROUND(x::NUMERIC, digits)} is exact. */
  private static final int EXACT_DIGITS_MAX = 6;

  private static final Pattern DATE_UNIT = Pattern.compile("(?i)(YEAR|QUARTER|MONTH|WEEK|DAY)S?");

  private static final Pattern COMPARISON = Pattern.compile("[<>=]+|SEARCH|IS .*DISTINCT FROM");

  /** Matches an escape in the replacement of REGEXP_REPLACE. */
  private static final Pattern ESCAPE = Pattern.compile("\\\\.");

  private FirstDialectCalls() {}

  static Expression translate(
      String name, List<Expression> a, Type declared, Dialect.Current current) {
    if (COMPARISON.matcher(name).matches()) {
      return Rewriter.rewrite(current.call(a), FirstDialectCalls::compareAsReal);
    } else if (SecondDialect.AVERAGE.matcher(name).matches() || name.equals("$EPOCH_OF_MINUS")) {
      return Expressions.cast(current.call(a), F64);
    } else if (a.isEmpty()) {
      return current.call(a);
    }
    Expression first = a.getFirst();
    return switch (name) {
      case "+", "-", "*", "ABS" -> current.call(a.stream().map(e -> widen(e, Type.F32)).toList());
      case "/" -> divide(Expressions.cast(first, F64), Expressions.cast(a.get(1), F64));
      case "%", "MOD" -> current.call(List.of(widen(first, Type.F32), nullIfZero(a.get(1))));
      case "SUM", "SUM OVER" -> first;
      case "EXP" -> current.call(doubles(a));
      case "FLOOR", "CEIL", "TRUNC" -> current.call(with(a, 0, unwidened(first)));
      case "ROUND" -> round(first, a.size() == 1 ? Expressions.literal(0) : a.get(1));
      case "SQRT" -> math(name, first, Math::sqrt);
      case "LN" -> math(name, first, Math::log);
      case "ASIN" -> math(name, first, Math::asin);
      case "ACOS" -> math(name, first, Math::acos);
      case "LOG", "LOG10" -> log(a);
      case "POWER", "POW" ->
          rowByRow(name, F64, doubles(a), x -> Math.pow(x.number(0), x.number(1)));
      case "$NUMERIC" -> numeric(first, current);
      case "CAST", "$CAST", "$TRY_CAST" ->
          name.equals("CAST") && first.type().isFloat() && declared.isDecimal()
              ? first
              : FirstDialectCasts.cast(first, declared, name.equals("$TRY_CAST"), current);
      case "||", "CONCAT", "CONCAT_WS" -> current.call(texts(a));
      case "FORMAT" -> FirstDialectCasts.format(a);
      case "PRINTF" -> FirstDialectCasts.printf(a);
      case "$EXTRACT", "DATE_PART" -> extract(a, current);
      case "TIMESTAMPADD" ->
          a.getLast().type().equals(Type.DATE) && DATE_UNIT.matcher(constant(first)).matches()
              ? Expressions.cast(current.call(a), Type.DATE)
              : current.call(a);
      case "STRFTIME" ->
          current.call(
              a.stream()
                  .map(e -> constant(e).contains("%z") ? replace(e, "%z", "+00") : e)
                  .toList());
      case "$IN_ARRAY" ->
          current.call(with(with(a, 0, asInstant(first)), 2, Expressions.literal("")));
      case "LIKE", "ILIKE" -> current.call(a.size() == 2 ? with(a, 2, Expressions.literal("")) : a);
      case "REGEXP_LIKE" -> current.call(withRe2Rules(a, 2));
      case "REGEXP_REPLACE" -> current.call(withRe2Rules(with(a, 2, replacement(a.get(2))), 3));
      case "$JSON_MEMBER" -> RowFunctions.find("JSON_EXTRACT").orElseThrow().call(a);
      case "$JSON_MEMBER_STRING" -> RowFunctions.find("JSON_EXTRACT_STRING").orElseThrow().call(a);
      case "UPPER" -> current.call(List.of(replace(first, "ß", "ẞ")));
      case "REVERSE" -> rowByRow(name, TEXT, texts(a), x -> reverse(x.text(0)));
      case "SPLIT_PART" -> splitPart(a, current);
      case "SUBSTRING", "SUBSTR" -> Expressions.call(Function.SUBSTRING, a);
      default -> current.call(a);
    };
  }

  static Expression rowByRow(
      String name, Type type, List<Expression> a, RowFunction.Kernel kernel) {
    List<Type> parameters = a.stream().map(Expression::type).toList();
    return Rewriter.fold(new RowFunction(name, type, parameters, kernel).call(a));
  }

  /** Returns a constant text with one character per byte, or an empty text for anything else. */
  private static String constant(Expression e) {
    return e instanceof Literal literal && literal.value() instanceof byte[] text
        ? Bytes.string(text)
        : "";
  }

  /** Replaces an argument, or appends one. */
  private static List<Expression> with(List<Expression> a, int index, Expression value) {
    return IntStream.range(0, Math.max(a.size(), index + 1))
        .mapToObj(i -> i == index ? value : a.get(i))
        .toList();
  }

  // ---- numbers

  private static Expression widen(Expression e, Type narrow) {
    return e.type().equals(narrow) ? Expressions.cast(e, F64) : e;
  }

  /** Undoes the cast with which the current dialect rounds an integer as a float. */
  private static Expression unwidened(Expression e) {
    return e instanceof Cast cast && cast.type().equals(F64) && cast.value().type().isInteger()
        ? cast.value()
        : e;
  }

  /** Compares a REAL with an exact number as a REAL, so that {@code r = 0.1} can be true. */
  private static Expression compareAsReal(Expression e) {
    if (e instanceof Expression.In in && isReal(in.value())) {
      return Expressions.in(in.value(), in.list().stream().map(v -> (Literal) asReal(v)).toList());
    } else if (e instanceof Expression.Compare c && (isReal(c.left()) || isReal(c.right()))) {
      return Expressions.compare(c.comparison(), asReal(c.left()), asReal(c.right()));
    }
    return e;
  }

  private static boolean isReal(Expression e) {
    return e instanceof Cast cast
        && cast.type().equals(F64)
        && cast.value().type().equals(Type.F32);
  }

  /** Rounds an F64 to the precision of a REAL if it stands for an exact number. */
  private static Expression asReal(Expression e) {
    if (e instanceof Literal constant && constant.value() instanceof Double value) {
      return Expressions.literal((double) value.floatValue());
    }
    return e instanceof Cast cast && !cast.value().type().isFloat()
        ? Expressions.cast(Expressions.cast(cast.value(), Type.F32), F64)
        : e;
  }

  private static List<Expression> doubles(List<Expression> a) {
    return a.stream().map(e -> Expressions.cast(e, F64)).toList();
  }

  private static Expression nullIfZero(Expression divisor) {
    Expression isZero = Rewriter.fold(Expressions.equal(divisor, Expressions.literal(0)));
    return isZero.equals(Expressions.FALSE)
        ? divisor
        : Expressions.choose(
            List.of(new Branch(isZero, new Literal(divisor.type(), null))),
            Expressions.repeated(divisor));
  }

  private static Expression divide(Expression dividend, Expression divisor) {
    return Expressions.call(Function.DIVIDE, dividend, nullIfZero(divisor));
  }

  /** Builds a function that gives NaN or an infinity where it is not defined. */
  private static Expression math(String name, Expression value, DoubleUnaryOperator function) {
    return rowByRow(name, F64, doubles(List.of(value)), x -> function.applyAsDouble(x.number(0)));
  }

  private static Expression log(List<Expression> a) {
    Expression decimal = math("LOG10", a.getLast(), Math::log10);
    return a.size() == 1 ? decimal : divide(decimal, math("LOG10", a.getFirst(), Math::log10));
  }

  /** Casts to NUMERIC. A float stays an F64, with an idle cast that marks it for {@link #round}. */
  private static Expression numeric(Expression value, Dialect.Current current) {
    if (value.type().isFloat()) {
      Expression wide = Expressions.cast(value, F64);
      return wide instanceof Literal ? wide : new Cast(wide, F64);
    } else if (value.type().isNumber()) {
      return value;
    }
    return constant(value).matches("[+-]?\\d+(\\.\\d*)?")
        ? current.call(List.of(value))
        : numeric(FirstDialectCasts.cast(value, F64, false, current), current);
  }

  /** Rounds halves away from zero. A float that was cast to NUMERIC is rounded as a decimal. */
  private static Expression round(Expression value, Expression digits) {
    return value instanceof Cast cast
            && cast.type().equals(F64)
            && cast.value().type().equals(F64)
            && digits instanceof Literal constant
            && constant.value() instanceof Long n
            && n >= 0
            && n <= EXACT_DIGITS_MAX
        ? Expressions.cast(
            Expressions.cast(value, NUMERIC), Type.decimal(Type.MAX_PRECISION, n.intValue()))
        : roundAsItIs(unwidened(value), digits);
  }

  /** A decimal keeps its scale if that is smaller than the number of digits. */
  private static Expression roundAsItIs(Expression value, Expression digits) {
    FixedPoint form =
        FixedPoint.of(
            FixedPoint.narrow(
                Expressions.cast(value, value.type().isDecimal() ? NUMERIC : value.type())));
    return form != null
            && digits instanceof Literal constant
            && constant.value() instanceof Long n
            && n >= form.digits()
        ? value
        : Expressions.call(Function.ROUND, value, digits);
  }

  /** Extracts the EPOCH as an F64, and any other field as a whole number. */
  private static Expression extract(List<Expression> a, Dialect.Current current) {
    Expression field = unwidened(current.call(a));
    if (constant(a.getFirst()).equalsIgnoreCase("EPOCH")) {
      return Expressions.cast(field, F64);
    }
    return field.type().isInteger()
        ? field
        : Expressions.cast(Expressions.call(Function.FLOOR, field), I64);
  }

  /** Makes a time an instant, so that an offset counts in the texts that it is compared with. */
  private static Expression asInstant(Expression e) {
    return e.type().equals(Type.TIMESTAMP) ? SqlCasts.toInstant(e, ZoneOffset.UTC) : e;
  }

  // ---- texts

  private static List<Expression> texts(List<Expression> a) {
    return a.stream().map(FirstDialectCasts::toText).toList();
  }

  private static Expression replace(Expression text, String part, String by) {
    return Expressions.call(
        Function.REPLACE, text, Expressions.literal(part), Expressions.literal(by));
  }

  /** Respells {@code \0}, which stands for the whole match. */
  private static Expression replacement(Expression by) {
    String respelled =
        ESCAPE
            .matcher(constant(by))
            .replaceAll(escape -> escape.group().equals("\\0") ? "\\\\&" : "$0");
    return respelled.isEmpty() ? by : new Literal(TEXT, Bytes.of(respelled));
  }

  private static List<Expression> withRe2Rules(List<Expression> a, int options) {
    List<Expression> parts = new ArrayList<>(a.subList(options, a.size()));
    parts.add(Expressions.literal(String.valueOf(Function.RE2_OPTION)));
    return with(a, options, Rewriter.fold(Expressions.concat(parts)));
  }

  /** Reverses by grapheme, so that a combining accent stays with its letter. */
  private static String reverse(String text) {
    BreakIterator graphemes = BreakIterator.getCharacterInstance(Locale.ROOT);
    graphemes.setText(text);
    StringBuilder reversed = new StringBuilder();
    for (int end = graphemes.last(); end > 0; end = graphemes.current()) {
      reversed.append(text, graphemes.previous(), end);
    }
    return reversed.toString();
  }

  /** An empty separator splits a text into its characters, and part 0 is empty. */
  private static Expression splitPart(List<Expression> a, Dialect.Current current) {
    Expression text = Expressions.repeated(a.getFirst());
    Expression part = Expressions.repeated(a.getLast());
    Expression character =
        rowByRow(
            "SPLIT_PART",
            TEXT,
            List.of(text, Expressions.cast(part, I64)),
            x -> {
              int[] all = x.text(0).codePoints().toArray();
              long at = x.integer(1) < 0 ? all.length + x.integer(1) : x.integer(1) - 1;
              return at >= 0 && at < all.length ? Character.toString(all[(int) at]) : "";
            });
    Expression isSpecial =
        Expressions.or(
            Expressions.equal(Expressions.repeated(a.get(1)), Expressions.literal("")),
            Expressions.equal(part, Expressions.literal(0)));
    return Expressions.choose(List.of(new Branch(isSpecial, character)), current.call(a));
  }
}
