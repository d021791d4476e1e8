package io.hydrion.module.table.expression;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.expression.RowFunction.Kernel;
import io.hydrion.module.table.expression.RowFunction.Row;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.DecimalText;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The functions that make a text from any number of values of any type. FORMAT follows PostgreSQL,
 * and PRINTF follows DuckDB.
 */
public final class TextFormats {
  private static final String SIZE = "(?<width>\\d{1,4})?,?(?:\\.(?<precision>\\d\\d?))?";

  /** Matches a conversion, an escape, or a lone sign, which is an error. */
  private static final Pattern PRINTF =
      Pattern.compile(
          "(?<escape>%%)|%(?:(?<index>\\d{1,4})\\$)?(?<flags>[-+ 0,]{0,5}+)"
              + SIZE
              + "(?<type>[sdixXofeg])|%");

  private static final Pattern FORMAT = Pattern.compile("%.?|[^%]++");

  private static final Pattern THOUSANDS = Pattern.compile("(?<=\\d)(?=(\\d{3})+$)");

  /** The longest F64 with 99 digits after the point. */
  private static final int NUMBER_BYTES_MAX = 512;

  /** Bounds the work for one row, since placeholders may repeat a long value. */
  private static final int PLACEHOLDERS_MAX = 100;

  private TextFormats() {}

  /** Builds {@code FORMAT('%s costs %s', …)} from texts. The template must be a constant. */
  public static Expression format(List<Expression> texts) {
    if (!(texts.getFirst() instanceof Expression.Literal constant)
        || !(constant.value() instanceof byte[] template)) {
      throw SqlState.FEATURE_NOT_SUPPORTED.error("the template of FORMAT must be a constant");
    }
    List<Expression> parts = new ArrayList<>(List.of(Expressions.literal("")));
    int used = 1;
    for (Matcher part = FORMAT.matcher(new String(template, StandardCharsets.UTF_8));
        part.find(); ) {
      if (part.group().equals("%s") && used < texts.size()) {
        parts.add(texts.get(used++));
      } else if (part.group().equals("%%") || !part.group().startsWith("%")) {
        parts.add(Expressions.literal(part.group().replace("%%", "%")));
      } else {
        throw TableException.value("FORMAT takes %%s and a value for each: use PRINTF for numbers");
      }
    }
    return Expressions.call(Function.CONCAT, parts);
  }

  /** Builds {@code PRINTF('%s costs %.2f', …)}. */
  public static Expression printf(List<Expression> arguments) {
    return call("PRINTF", withTemplate(arguments), TextFormats::fill);
  }

  /**
   * Builds a text that is the same for two rows exactly if their values are not distinct. It is
   * never NULL.
   */
  public static Expression rowKey(List<Expression> values) {
    List<Expression> parts = new ArrayList<>();
    for (Expression value : values) {
      parts.add(call("KEY", List.of(value), TextFormats::key));
      parts.add(Expressions.literal(","));
    }
    return Expressions.call(Function.CONCAT, parts);
  }

  private static String key(Row value) {
    return switch (value.type(0).storage()) {
      case LONG -> Long.toString(value.integer(0));
      case DOUBLE -> Double.toString(value.number(0) + 0.0); // the sum turns -0 into 0
      case BYTES -> {
        byte[] bytes = Vector.of(value.type(0), value.bytes(0)).keys(Budget.NONE).pool().get(0);
        yield bytes.length + ":" + Bytes.string(bytes);
      }
    };
  }

  private static List<Expression> withTemplate(List<Expression> arguments) {
    List<Expression> all = new ArrayList<>(arguments);
    all.set(0, Expressions.cast(all.getFirst(), Type.TEXT));
    return all;
  }

  private static Expression call(String name, List<Expression> arguments, Kernel kernel) {
    return new RowFunction(
            name, Type.TEXT, arguments.stream().map(Expression::type).toList(), kernel)
        .call(arguments);
  }

  private static String fill(Row row) {
    Matcher found = PRINTF.matcher(row.text(0));
    StringBuilder text = new StringBuilder();
    int used = 0;
    while (found.find()) {
      found.appendReplacement(text, "");
      if (found.group("escape") != null) {
        text.append(found.group().charAt(0));
        continue;
      }
      if (++used > PLACEHOLDERS_MAX) {
        throw TableException.value("a format has at most %d placeholders", PLACEHOLDERS_MAX);
      }
      int index = found.group("index") == null ? used : number(found, "index", 0);
      if (found.group().length() == 1 || index < 1 || index >= row.size()) {
        throw TableException.value(
            "placeholder %d of the format is invalid, or has no value", used);
      }
      text.append(padded(found, convert(found, row, index), row.type(index).isNumber()));
      RowFunction.checkLength(text.length());
    }

    return found.appendTail(text).toString();
  }

  private static String convert(Matcher spec, Row row, int index) {
    Type type = row.type(index);
    String plain = new String(row.formatted(index), StandardCharsets.UTF_8);
    boolean hasDigits = type.isNumber() && spec.group("precision") != null;
    char letter = spec.group("type").charAt(0);
    if (letter == 's') {
      int length =
          Math.min(
              number(spec, "precision", Integer.MAX_VALUE),
              plain.codePointCount(0, plain.length()));
      return plain.substring(0, plain.offsetByCodePoints(0, length));
    } else if ("feg".indexOf(letter) >= 0 && type.isNumber()) {
      return real(
          type.isFloat() ? row.number(index) : Double.parseDouble(plain),
          letter,
          number(spec, "precision", 6));
    } else if (type.isInteger() && !hasDigits) {
      long value = row.integer(index);
      int radix = letter == 'o' ? 8 : letter == 'x' || letter == 'X' ? 16 : 10;
      String digits =
          radix != 10 ? Long.toUnsignedString(value, radix) : Long.toString(value, radix);
      return letter == 'X' ? Bytes.upper(digits) : digits;
    }
    throw TableException.value("%s can't format a value of type %s", spec.group(), type);
  }

  private static String real(double value, char letter, int digits) {
    String sign = Double.compare(value, 0) < 0 ? "-" : "";
    if (!Double.isFinite(value)) {
      return Double.isNaN(value) ? "nan" : sign + "inf";
    }
    byte[] text = new byte[NUMBER_BYTES_MAX];
    double size = Math.abs(value);
    int end =
        switch (letter) {
          case 'f' -> DecimalText.fixed(text, 0, size, digits, false);
          case 'e' -> DecimalText.scientific(text, 0, size, digits, false);
          default -> DecimalText.general(text, 0, size, digits, false);
        };
    return sign + Bytes.string(text, 0, end);
  }

  /** Applies the sign, the separators of thousands and the width. */
  private static String padded(Matcher spec, String value, boolean isNumber) {
    String flags = Objects.requireNonNullElse(spec.group("flags"), "");
    String sign = "";
    String body = value;
    if (isNumber) {
      sign =
          value.startsWith("-") ? "-" : flags.contains("+") ? "+" : flags.contains(" ") ? " " : "";
      body = value.substring(sign.equals("-") ? 1 : 0);
      if (spec.group().contains(",")) {
        int point = (body + ".").indexOf('.');
        body = THOUSANDS.matcher(body.substring(0, point)).replaceAll(",") + body.substring(point);
      }
    }
    int missing =
        Math.max(
            0, number(spec, "width", 0) - sign.length() - body.codePointCount(0, body.length()));
    if (flags.contains("-")) {
      return sign + body + " ".repeat(missing);
    }
    return isNumber && flags.contains("0")
        ? sign + "0".repeat(missing) + body
        : " ".repeat(missing) + sign + body;
  }

  private static int number(Matcher spec, String group, int otherwise) {
    return spec.group(group) == null ? otherwise : Integer.parseInt(spec.group(group));
  }
}
