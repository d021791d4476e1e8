package io.hydrion.module.table.catalog;

import static java.util.stream.Collectors.joining;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Doubles;
import io.hydrion.module.table.data.Numerics;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.expression.Arithmetic;
import io.hydrion.module.table.expression.Batch;
import io.hydrion.module.table.expression.Evaluator;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.expression.Function;
import io.hydrion.util.Bytes;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The functions that {@code catalog.sql} declares without a body. Most string functions are those
 * of the table engine, which limits their time and memory.
 */
final class BuiltInFunctions {
  /** How many times larger than a string the array of its parts can be. */
  static final int SPLIT_FACTOR = 32;

  private static final Pattern PLACEHOLDER = Pattern.compile("%(.?)");
  private static final Pattern NAME_PART =
      Pattern.compile("\"((?:[^\"]++|\"\")*+)\"?|[^.\\s][^.]*+");

  /** The names that need no quotes unless they are reserved. */
  private static final Pattern PLAIN_NAME =
      Pattern.compile(
          "(?!(time|timestamp|interval|position|precision|row|values|exists|current_time(stamp)?)$)[a-z_][a-z0-9_]*");

  private static final Map<String, Function> OPERATORS =
      Map.of(
          "+",
          Function.ADD,
          "-",
          Function.SUBTRACT,
          "*",
          Function.MULTIPLY,
          "/",
          Function.DIVIDE,
          "%",
          Function.MODULO);

  /** Computes a function from its arguments. */
  interface Body {
    @Nullable Object apply(Object[] arguments);
  }

  private BuiltInFunctions() {}

  static Body of(String name, List<CatalogType> types, CatalogType result, Budget budget) {
    return switch (name) {
      case "=", "IS" -> a -> CatalogValues.compare(a[0], a[1], budget) == 0;
      case "<>" -> a -> CatalogValues.compare(a[0], a[1], budget) != 0;
      case "<" -> a -> CatalogValues.compare(a[0], a[1], budget) < 0;
      case "<=" -> a -> CatalogValues.compare(a[0], a[1], budget) <= 0;
      case ">" -> a -> CatalogValues.compare(a[0], a[1], budget) > 0;
      case ">=" -> a -> CatalogValues.compare(a[0], a[1], budget) >= 0;
      case "NOT" -> a -> !(boolean) a[0];
      case "+", "-", "*", "/", "%", "&", "|", "<<", ">>" -> operator(name, result, budget);
      case "count" -> a -> values(a[0]).count();
      case "sum" -> {
        Body plus = operator("+", result, budget);
        yield a -> values(a[0]).reduce((x, y) -> plus.apply(new Object[] {x, y})).orElse(null);
      }
      case "[]" -> a -> element(a[0], (long) a[1] - (types.getFirst().isVector() ? 0 : 1));
      case "cardinality" -> a -> (long) ((Object[]) a[0]).length;
      case "pg_typeof" -> a -> (long) types.getFirst().oid();
      case "generate_series" -> a -> series((long) a[0], (long) a[1], budget);
      case "array_to_string" -> a -> join((Object[]) a[0], (String) a[1], budget);
      case "string_to_array" ->
          counted(SPLIT_FACTOR, budget, a -> split((String) a[0], (String) a[1], budget));
      case "parse_ident" -> counted(2 * SPLIT_FACTOR, budget, a -> parseName((String) a[0]));
      case "quote_ident" -> counted(2, budget, a -> quoteName((String) a[0]));
      case "format" -> counted(4, budget, a -> format((Object[]) a[0]));
      case "raise" ->
          a -> {
            boolean isUndefined = a[0].equals("undefined_object");
            throw (isUndefined ? SqlState.UNDEFINED_OBJECT : SqlState.FEATURE_NOT_SUPPORTED)
                .error("%.200s", a[1]);
          };
      case "btrim" -> ofEngine(Function.TRIM, types, budget);
      case "regexp_like" -> ofEngine(Function.REGEXP_MATCHES, types, budget);
      default -> ofEngine(Function.valueOf(Bytes.upper(name)), types, budget);
    };
  }

  private static Body operator(String name, CatalogType type, Budget budget) {
    if (type.equals(CatalogType.NUMERIC) && OPERATORS.containsKey(name)) {
      return ofEngine(OPERATORS.get(name), List.of(type, type), budget);
    } else if (!("+-*/".contains(name) ? CatalogType.FLOAT8 : CatalogType.INT8).accepts(type)) {
      throw SqlState.UNDEFINED_FUNCTION.error("type %s has no operator %s", type.sqlName(), name);
    }
    return a -> arithmetic(name, a[0], a[1], type);
  }

  /** Reserves a multiple of the arguments' size before each call. */
  private static Body counted(int factor, Budget budget, Body body) {
    return arguments -> {
      budget.reserve(factor * CatalogValues.checkSize(CatalogValues.bytes(arguments)));
      return body.apply(arguments);
    };
  }

  private static Body ofEngine(Function function, List<CatalogType> types, Budget budget) {
    List<Expression> inputs = new ArrayList<>();
    types.forEach(
        type ->
            inputs.add(
                new Expression.Input(
                    inputs.size(),
                    type.equals(CatalogType.TEXT)
                        ? Type.TEXT
                        : type.equals(CatalogType.NUMERIC) ? Type.NUMERIC : Type.I64)));
    Evaluator evaluator = Evaluator.of(Expressions.call(function, inputs));
    Scratch scratch = new Scratch(budget, 1, budget::check);
    return arguments -> {
      Scratch.Mark mark = scratch.mark();
      Vector[] columns = new Vector[arguments.length];
      for (int i = 0; i < columns.length; i++) {
        ColumnBuilder column = new ColumnBuilder(inputs.get(i).type(), scratch.texts());
        column.appendValue(
            arguments[i] instanceof String text
                ? Bytes.utf8(text)
                : column.type().isNumeric()
                    ? Numerics.encode((Number) arguments[i])
                    : arguments[i]);
        columns[i] = column.view();
      }
      Object value = evaluator.evaluate(Batch.of(1, columns, scratch)).get(0);
      if (value instanceof byte[] text) {
        budget.reserve(48 + 2L * text.length);
        value =
            evaluator.type().isNumeric()
                ? Numerics.decode(text)
                : new String(text, StandardCharsets.UTF_8);
      }
      scratch.release(mark);
      return value instanceof Long truth && evaluator.type().equals(Type.BOOL)
          ? (Object) (truth != 0)
          : value;
    };
  }

  private static Object arithmetic(String operator, Object left, Object right, CatalogType type) {
    if (left instanceof Double x && right instanceof Double y) {
      double binary =
          switch (operator) {
            case "+" -> x + y;
            case "-" -> x - y;
            case "*" -> x * y;
            default -> Arithmetic.divide(x, y);
          };
      return operator.equals("+") || operator.equals("-")
          ? Doubles.checked(binary, x, y)
          : Doubles.checkedProduct(binary, x, y);
    }
    try {
      return CatalogValues.checkRange(arithmetic(operator, (long) left, (long) right), type);
    } catch (ArithmeticException e) {
      throw TableException.value("bigint out of range");
    }
  }

  private static long arithmetic(String operator, long x, long y) {
    return switch (operator) {
      case "+" -> Math.addExact(x, y);
      case "-" -> Math.subtractExact(x, y);
      case "*" -> Math.multiplyExact(x, y);
      case "/" -> Arithmetic.divide(x, y);
      case "%" -> Arithmetic.remainder(x, y);
      case "&" -> x & y;
      case "|" -> x | y;
      case "<<" -> x << y;
      default -> x >> y;
    };
  }

  /** Returns the element at an offset from an array's start, or null if there is none. */
  static @Nullable Object element(Object array, long offset) {
    Object[] elements = (Object[]) array;
    return offset < 0 || offset >= elements.length ? null : elements[(int) offset];
  }

  private static Stream<Object> values(Object array) {
    return Arrays.stream((Object[]) array).filter(Objects::nonNull);
  }

  private static Object[] series(long first, long last, Budget budget) {
    budget.reserve(CatalogValues.checkSize(32 * Math.max(0, last - first + 1)));
    return LongStream.rangeClosed(first, last).boxed().toArray();
  }

  private static String join(Object[] parts, String separator, Budget budget) {
    long bytes = CatalogValues.bytes(parts) + 2L * parts.length * separator.length();
    budget.reserve(CatalogValues.checkSize(bytes));
    return values(parts).map(String.class::cast).collect(joining(separator));
  }

  private static Object[] split(String text, String separator, Budget budget) {
    List<String> parts = new ArrayList<>();
    for (int from = 0, at = 0;
        at <= text.length() && !text.isEmpty();
        at = Math.max(at + 1, from)) {
      budget.spend(separator.length());
      if (at == text.length() || (!separator.isEmpty() && text.startsWith(separator, at))) {
        parts.add(text.substring(from, at));
        from = at + separator.length();
      }
    }
    return parts.toArray();
  }

  /**
   * Splits a qualified name. As in a {@code regclass}, a part without quotes may have any symbols.
   */
  private static Object[] parseName(String text) {
    return NAME_PART
        .matcher(text)
        .results()
        .map(
            part ->
                part.group(1) == null
                    ? Bytes.lower(part.group().strip())
                    : part.group(1).replace("\"\"", "\""))
        .toArray();
  }

  private static String quoteName(String name) {
    return PLAIN_NAME.matcher(name).matches() && !CatalogTokens.RESERVED.contains(name)
        ? name
        : '"' + name.replace("\"", "\"\"") + '"';
  }

  private static @Nullable String format(Object[] arguments) {
    Iterator<Object> rest = Arrays.asList(arguments).iterator();
    return rest.hasNext() && rest.next() instanceof String template
        ? PLACEHOLDER
            .matcher(template)
            .replaceAll(found -> Matcher.quoteReplacement(substitute(found.group(1), rest)))
        : null;
  }

  private static String substitute(String style, Iterator<Object> rest) {
    if (style.equals("%")) {
      return style;
    } else if (!style.matches("[sIL]") || !rest.hasNext()) {
      throw TableException.value("format() takes %%s, %%I and %%L, and an argument for each");
    }
    String value = (String) rest.next();
    return switch (style) {
      case "L" -> value == null ? "NULL" : "'" + value.replace("'", "''") + "'";
      case "I" -> quoteName(Objects.toString(value, ""));
      default -> Objects.toString(value, "");
    };
  }
}
