package io.hydrion.module.table.migration;

import static io.hydrion.module.table.data.Type.TEXT;
import static io.hydrion.module.table.migration.FirstDialectCalls.rowByRow;

import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.expression.Rewriter;
import io.hydrion.module.table.expression.TextFormats;
import io.hydrion.module.table.sql.text.Dialect;
import io.hydrion.util.text.Printable;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The casts of dialect 1, and the other ways in which it turns values into texts. */
final class FirstDialectCasts {
  /** Matches a placeholder of FORMAT, or a character that is special in FORMAT or in PRINTF. */
  private static final Pattern PLACEHOLDER =
      Pattern.compile(
          "\\{\\{|}}|%|\\{(?<index>\\d{1,4})?(?::(?<side>[<>])?(?<size>[+ ]?\\d{0,5},?)"
              + "(?<precision>\\.\\d\\d?)?(?<type>[sdxXofeg])?)?}");

  private FirstDialectCasts() {}

  /**
   * @param isTry whether a text that the type can't hold gives NULL
   */
  static Expression cast(Expression value, Type to, boolean isTry, Dialect.Current current) {
    if (to.equals(TEXT)) {
      return toText(value);
    } else if (value.type().equals(TEXT) && !to.equals(Type.BYTES)) {
      return parse(
          value,
          to.equals(Type.NUMERIC)
              ? Type.F64
              : to.isNumeric() ? Type.decimal(Type.MAX_PRECISION, to.scale()) : to,
          isTry);
    }
    // Unlike a float, a NUMERIC becomes a decimal with all its digits.
    boolean keepsDigits = value.type().isFloat() && to.precision() > 0;
    return current.call(
        List.of(
            keepsDigits
                ? Expressions.cast(Expressions.cast(value, Type.F64), Type.NUMERIC)
                : value));
  }

  private static Expression parse(Expression text, Type to, boolean isTry) {
    return rowByRow(
        "CAST",
        to,
        List.of(text),
        a -> {
          Object value = LenientText.parse(a.text(0), to);
          if (value == null && !isTry) {
            throw SqlState.INVALID_TEXT_REPRESENTATION.error(
                "'%s' is not a value of type %s", Printable.abbreviate(a.text(0), 60), to);
          }
          return value;
        });
  }

  static Expression toText(Expression value) {
    Type type = value.type();
    return switch (type.kind()) {
      case F32, F64 -> rowByRow("CAST", TEXT, List.of(value), a -> floatText(type, a.number(0)));
      case TIMESTAMP, TIMESTAMPTZ ->
          rowByRow("CAST", TEXT, List.of(value), a -> timeText(a.integer(0)));
      case BOOL, I16, I32, I64, DECIMAL, NUMERIC, DATE, TEXT, BYTES ->
          Expressions.cast(value, TEXT);
    };
  }

  /** Writes a float with a point or an exponent. */
  private static String floatText(Type type, double value) {
    if (!Double.isFinite(value)) {
      return Double.isNaN(value) ? "nan" : value > 0 ? "inf" : "-inf";
    }
    String shortest =
        type.equals(Type.F32) ? Float.toString((float) value) : Double.toString(value);
    int at = shortest.indexOf('E');
    if (at < 0) {
      return shortest;
    }
    int exponent = Integer.parseInt(shortest.substring(at + 1));
    if (exponent < -4 || exponent >= 16) {
      String digits =
          new BigDecimal(shortest.substring(0, at)).stripTrailingZeros().toPlainString();
      return String.format(Locale.ROOT, "%se%+03d", digits, exponent);
    }
    BigDecimal number = new BigDecimal(shortest).stripTrailingZeros();
    return number.setScale(Math.max(1, number.scale())).toPlainString();
  }

  /** Writes a time without an offset, and with all six decimals or none. */
  private static String timeText(long micros) {
    String text = ValueText.format(Type.TIMESTAMP, micros);
    return text.contains(".") ? text + "0".repeat(text.indexOf('.') + 7 - text.length()) : text;
  }

  static Expression printf(List<Expression> a) {
    return TextFormats.printf(a.stream().map(e -> e.type().isTime() ? toText(e) : e).toList());
  }

  /** Builds {@code FORMAT('{} costs {:.2f}', …)} as a call of PRINTF. */
  static Expression format(List<Expression> a) {
    if (!(Rewriter.fold(a.getFirst()) instanceof Expression.Literal constant)
        || !(constant.value() instanceof byte[] template)) {
      throw SqlState.FEATURE_NOT_SUPPORTED.error("the template of FORMAT must be a constant");
    }
    StringBuilder converted = new StringBuilder();
    Matcher found = PLACEHOLDER.matcher(new String(template, StandardCharsets.UTF_8));
    int used = 0;
    while (found.find()) {
      found.appendReplacement(converted, "");
      converted.append(
          switch (found.group()) {
            case "{{" -> "{";
            case "}}" -> "}";
            case "%" -> "%%";
            default -> conversion(found, ++used, a);
          });
    }
    if (used == 0 && a.size() > 1) {
      throw TableException.value("the placeholder of FORMAT is {} in SQL dialect 1");
    }
    List<Expression> arguments = new ArrayList<>(a);
    arguments.set(0, Expressions.literal(found.appendTail(converted).toString()));
    return printf(arguments);
  }

  private static String conversion(Matcher spec, int position, List<Expression> a) {
    int index = spec.group("index") == null ? position : Integer.parseInt(spec.group("index")) + 1;
    boolean isNumber = index < a.size() && a.get(index).type().isNumber();
    boolean isLeft = spec.group("side") == null ? !isNumber : spec.group("side").equals("<");
    String precision = Objects.requireNonNullElse(spec.group("precision"), "");
    String type = isNumber && !precision.isEmpty() ? "g" : "s";
    return "%%%s$%s%s%s%s"
        .formatted(
            index,
            isLeft ? "-" : "",
            Objects.requireNonNullElse(spec.group("size"), ""),
            precision,
            Objects.requireNonNullElse(spec.group("type"), type));
  }
}
