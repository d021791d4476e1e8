package io.hydrion.module.table.data;

import io.hydrion.util.Bytes;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.time.ZoneOffset;
import java.util.Locale;
import java.util.regex.Pattern;

/** Converts values to and from text, for client input, CSV and TEXT casts. */
public final class ValueText {
  private static final int SHOWN_MAX = 60;

  /**
   * The maximum text length of a number or time, in bytes. An F64 with all of its digits takes
   * about 1,100 bytes.
   */
  private static final int NUMBER_BYTES_MAX = 4096;

  /**
   * Matches an all-zero fraction after an integer. It is accepted because pandas writes the
   * integers of a column with NULLs as {@code 1.0}.
   */
  private static final Pattern ZERO_FRACTION = Pattern.compile("\\.0++\\z");

  private ValueText() {}

  /** Reads a text as a value of the column's type and adds it. */
  public static void append(ColumnBuilder to, byte[] a, int off, int len) {
    switch (to.type().storage()) {
      case LONG -> to.append(parseLong(to.type(), a, off, len));
      case DOUBLE -> to.append(parseDouble(to.type(), a, off, len));
      case BYTES -> {
        if (to.type().isNumeric()) {
          to.appendValue(Numerics.encode(Numerics.parse(to.type(), a, off, len)));
          return;
        }
        if (to.type().kind() == Type.Kind.TEXT && !Utf8.isValid(a, off, len)) {
          throw TableException.value("a TEXT must be UTF-8; BYTES may hold anything");
        }
        to.append(a, off, len);
      }
    }
  }

  static void checkLength(Type type, byte[] a, int off, int len) {
    if (len > NUMBER_BYTES_MAX) {
      throw unreadable(a, off, len, type);
    }
  }

  static boolean isSpace(byte b) {
    return b == ' ' || (b >= '\t' && b <= '\r');
  }

  /** Reads a value whose storage is a long. Space around it is ignored. */
  public static long parseLong(Type type, byte[] text) {
    return parseLong(type, text, 0, text.length);
  }

  static long parseLong(Type type, byte[] a, int off, int len) {
    checkLength(type, a, off, len);
    return switch (type.kind()) {
      case BOOL -> parseBool(a, off, len);
      case I16, I32, I64 -> parseInteger(type, a, off, len);
      case DECIMAL -> Decimals.parse(a, off, len, type);
      case DATE, TIMESTAMP, TIMESTAMPTZ -> Times.parse(a, off, len, type, TimeSettings.ISO);
      case F32, F64, NUMERIC, TEXT, BYTES -> throw new IllegalArgumentException(type.toString());
    };
  }

  private static long parseBool(byte[] a, int off, int len) {
    return switch (Bytes.lower(Bytes.string(a, off, len).strip())) {
      case "true", "t", "yes", "y", "on", "1" -> 1;
      case "false", "f", "no", "n", "off", "0" -> 0;
      default -> throw unreadable(a, off, len, Type.BOOL);
    };
  }

  private static long parseInteger(Type type, byte[] a, int off, int len) {
    long value;
    if (Bytes.isLong(a, off, len)) {
      value = Bytes.parseLong(a, off, len);
    } else {
      try {
        value =
            Long.parseLong(
                ZERO_FRACTION.matcher(Bytes.string(a, off, len).strip()).replaceFirst(""));
      } catch (NumberFormatException e) {
        throw unreadable(a, off, len, type);
      }
    }
    if (!type.holds(value)) {
      throw Decimals.tooLarge(Long.toString(value), type);
    }
    return value;
  }

  /** Reads a value whose storage is a double. Space around it is ignored. */
  public static double parseDouble(Type type, byte[] text) {
    return parseDouble(type, text, 0, text.length);
  }

  static double parseDouble(Type type, byte[] a, int off, int len) {
    checkLength(type, a, off, len);
    double plain = type.kind() == Type.Kind.F32 ? Double.NaN : Decimals.parseShort(a, off, len);
    if (!Double.isNaN(plain)) {
      return plain;
    }
    String text = Bytes.string(a, off, len).strip();
    switch (Bytes.lower(text)) {
      case "nan" -> {
        return Double.NaN;
      }
      case "inf", "+inf", "infinity", "+infinity" -> {
        return Double.POSITIVE_INFINITY;
      }
      case "-inf", "-infinity" -> {
        return Double.NEGATIVE_INFINITY;
      }
      default -> {
        // Reject hexadecimal numbers, type suffixes and whitespace, which Java's parser would
        // accept.
        for (int i = 0; i < text.length(); i++) {
          if ("0123456789+-.eE".indexOf(text.charAt(i)) < 0) {
            throw unreadable(a, off, len, type);
          }
        }
        try {
          double value =
              type.kind() == Type.Kind.F32 ? Float.parseFloat(text) : Double.parseDouble(text);
          if (Double.isInfinite(value)) {
            throw unreadable(a, off, len, type);
          }
          return value;
        } catch (NumberFormatException e) {
          throw unreadable(a, off, len, type);
        }
      }
    }
  }

  static TableException unreadable(byte[] a, int off, int len, Type type) {
    String text = new String(a, off, Math.min(len, SHOWN_MAX), StandardCharsets.UTF_8);
    return SqlState.INVALID_TEXT_REPRESENTATION.error("'%s' is not a valid %s", text, type);
  }

  /** The text of a value that is not NULL; {@link #append} reads it back. */
  public static byte[] format(Vector values, int row) {
    if (values.type().isNumeric()) {
      return Bytes.of(Numerics.format(Numerics.get(values, row)));
    }
    return values.type().storage() == Type.Storage.BYTES
        ? values.pool().get(values.entry(row))
        : Bytes.of(
            values.type().isFloat()
                ? format(values.type(), values.doubles()[row])
                : format(values.type(), values.longs()[row]));
  }

  /** Writes a float as Java does, with a point, so that a reader of a file infers its type. */
  static String format(Type type, double value) {
    return type.kind() == Type.Kind.F32 ? Float.toString((float) value) : Double.toString(value);
  }

  /**
   * Writes a float as PostgreSQL does: with the fewest digits that identify it, and with an
   * exponent only if that is below -4 or exceeds the type's precision.
   */
  public static String formatSql(Type type, double value) {
    if (!Double.isFinite(value)) {
      return Double.toString(value);
    } else if (value == 0) {
      return 1 / value > 0 ? "0" : "-0";
    }
    BigDecimal number = new BigDecimal(format(type, value)).stripTrailingZeros();
    int exponent = number.precision() - number.scale() - 1;
    return exponent >= -4 && exponent < Decimals.digits(type)
        ? number.toPlainString()
        : String.format(
            Locale.ROOT, "%se%+03d", number.scaleByPowerOfTen(-exponent).toPlainString(), exponent);
  }

  public static String format(Type type, long value) {
    return switch (type.kind()) {
      case BOOL -> value == 0 ? "false" : "true";
      case DECIMAL -> Decimals.format(value, type.scale());
      case DATE -> Times.formatDate(value);
      case TIMESTAMP -> Times.formatTimestamp(value);
      case TIMESTAMPTZ -> Times.formatInstant(value, ZoneOffset.UTC);
      case I16, I32, I64, F32, F64, NUMERIC, TEXT, BYTES -> Long.toString(value);
    };
  }
}
