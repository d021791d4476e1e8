package io.hydrion.module.table.expression;

import static io.hydrion.module.table.data.Times.SECOND_MICROS;
import static io.hydrion.module.table.data.Type.BOOL;
import static io.hydrion.module.table.data.Type.DATE;
import static io.hydrion.module.table.data.Type.F64;
import static io.hydrion.module.table.data.Type.I64;
import static io.hydrion.module.table.data.Type.TEXT;
import static io.hydrion.module.table.data.Type.TIMESTAMP;

import io.hydrion.module.table.data.DatePattern;
import io.hydrion.module.table.data.Doubles;
import io.hydrion.module.table.data.ParsedTime;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Times;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.RowFunction.Kernel;
import io.hydrion.util.text.Printable;
import java.math.BigInteger;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.DoubleUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The registry of {@link RowFunction}s. Adding an entry makes a function available in SQL and in
 * the stages of TABLE.QUERY. Where PostgreSQL has the function, the result is the same. The others
 * follow DuckDB.
 */
public final class RowFunctions {
  private static final long YEAR_2000_SECONDS = 946_684_800;

  public static final List<RowFunction> ALL =
      List.of(
          math("SIN", Math::sin),
          math("COS", Math::cos),
          math("TAN", Math::tan),
          math("COT", x -> 1 / Math.tan(x)),
          math("ASIN", x -> Math.asin(checkRatio(x))),
          math("ACOS", x -> Math.acos(checkRatio(x))),
          math("ATAN", Math::atan),
          math("SINH", Math::sinh),
          math("COSH", Math::cosh),
          math("TANH", Math::tanh),
          math("CBRT", Math::cbrt),
          math("LOG2", RowFunctions::log2),
          math("DEGREES", x -> Doubles.checked(Math.toDegrees(x), x, x)),
          math("RADIANS", x -> Doubles.checkedProduct(Math.toRadians(x), x, x)),
          row("ATAN2", F64, a -> Math.atan2(a.number(0), a.number(1)), F64, F64),
          row("PI", F64, a -> Math.PI),
          row("ISNAN", BOOL, a -> Double.isNaN(a.number(0)), F64),
          row("ISINF", BOOL, a -> Double.isInfinite(a.number(0)), F64),
          row("ISFINITE", BOOL, a -> Double.isFinite(a.number(0)), F64),
          row("GCD", I64, a -> gcd(a.integer(0), a.integer(1)), I64, I64),
          row("LCM", I64, a -> lcm(a.integer(0), a.integer(1)), I64, I64),
          row("LPAD", TEXT, a -> pad(a.text(0), a.integer(1), a.text(2), true), TEXT, I64, TEXT),
          row("RPAD", TEXT, a -> pad(a.text(0), a.integer(1), a.text(2), false), TEXT, I64, TEXT),
          row("REPEAT", TEXT, a -> repeat(a.text(0), a.integer(1)), TEXT, I64),
          row("REVERSE", TEXT, a -> new StringBuilder(a.text(0)).reverse().toString(), TEXT),
          row("TRANSLATE", TEXT, a -> translate(a.text(0), a.text(1), a.text(2)), TEXT, TEXT, TEXT),
          row("ASCII", I64, a -> (long) (a.text(0) + '\0').codePointAt(0), TEXT),
          row("CHR", TEXT, a -> character(a.integer(0)), I64),
          row("MD5", TEXT, a -> digest("MD5", a.bytes(0)), TEXT),
          row("SHA256", TEXT, a -> digest("SHA-256", a.bytes(0)), TEXT),
          row("JSON_VALID", BOOL, a -> JsonFunctions.isValid(a.text(0)), TEXT),
          row(
              "$JSON_MEMBER",
              TEXT,
              a -> JsonFunctions.member(a.text(0), a.text(1), false),
              TEXT,
              TEXT),
          row(
              "$JSON_MEMBER_STRING",
              TEXT,
              a -> JsonFunctions.member(a.text(0), a.text(1), true),
              TEXT,
              TEXT),
          row(
              "JSON_EXTRACT",
              TEXT,
              a -> JsonFunctions.extract(a.text(0), a.text(1), false),
              TEXT,
              TEXT),
          row(
              "JSON_EXTRACT_STRING",
              TEXT,
              a -> JsonFunctions.extract(a.text(0), a.text(1), true),
              TEXT,
              TEXT),
          row("STRFTIME", TEXT, a -> TimeFormats.strftime(a.time(0), a.text(1)), TIMESTAMP, TEXT),
          row(
              "TO_CHAR",
              TEXT,
              a -> a.text(1).isEmpty() ? null : TimeFormats.toChar(a.time(0), a.text(1)),
              TIMESTAMP,
              TEXT),
          row("DAYNAME", TEXT, a -> TimeFormats.strftime(a.time(0), "%A"), TIMESTAMP),
          row("MONTHNAME", TEXT, a -> TimeFormats.strftime(a.time(0), "%B"), TIMESTAMP),
          row("STRPTIME", TIMESTAMP, RowFunctions::strptime, TEXT, TEXT),
          row("TRY_STRPTIME", TIMESTAMP, RowFunctions::tryStrptime, TEXT, TEXT),
          row("MAKE_DATE", DATE, RowFunctions::date, I64, I64, I64),
          row("MAKE_TIMESTAMP", TIMESTAMP, RowFunctions::timestamp, I64, I64, I64, I64, I64, F64),
          row("TO_TIMESTAMP", Type.TIMESTAMPTZ, a -> fromEpoch(a.number(0)), F64));

  private RowFunctions() {}

  private static RowFunction row(String name, Type type, Kernel kernel, Type... parameters) {
    return new RowFunction(name, type, List.of(parameters), kernel);
  }

  private static RowFunction math(String name, DoubleUnaryOperator function) {
    return row(name, F64, a -> function.applyAsDouble(a.number(0)), F64);
  }

  /** Looks up a function by its upper-case name. */
  public static Optional<RowFunction> find(String name) {
    return ALL.stream().filter(function -> function.name().equals(name)).findAny();
  }

  // ---- numbers

  private static double checkRatio(double x) {
    if (Math.abs(x) > 1) {
      throw SqlState.NUMERIC_VALUE_OUT_OF_RANGE.error("ASIN and ACOS need a number from -1 to 1");
    }
    return x;
  }

  /**
   * Returns the base-2 logarithm. Unlike {@code log(x) / log(2)}, it is exact for powers of two.
   */
  private static double log2(double x) {
    int exponent = x > 0 && Double.isFinite(x) && Math.abs(x - 1) >= 0.5 ? Math.getExponent(x) : 0;
    return exponent + Math.log(Math.scalb(x, -exponent)) / Math.log(2);
  }

  private static long gcd(long a, long b) {
    return fit(BigInteger.valueOf(a).gcd(BigInteger.valueOf(b)));
  }

  private static long lcm(long a, long b) {
    return a == 0 || b == 0
        ? 0
        : fit(BigInteger.valueOf(a / gcd(a, b)).multiply(BigInteger.valueOf(b)).abs());
  }

  private static long fit(BigInteger value) {
    if (value.bitLength() >= Long.SIZE) {
      throw SqlState.NUMERIC_VALUE_OUT_OF_RANGE.error("%d is out of range for I64", value);
    }
    return value.longValue();
  }

  // ---- string functions

  /** Pads or truncates a string to the given number of characters. */
  private static String pad(String text, long length, String filler, boolean isLeft) {
    RowFunction.checkLength(length);
    int wanted = Math.clamp(length, 0, RowFunction.TEXT_MAX);
    int missing = wanted - text.codePointCount(0, text.length());
    if (missing <= 0) {
      return text.substring(0, text.offsetByCodePoints(0, wanted));
    }
    if (filler.isEmpty()) {
      return text;
    }
    String fill = filler.repeat(missing / filler.codePointCount(0, filler.length()) + 1);
    fill = fill.substring(0, fill.offsetByCodePoints(0, missing));
    return isLeft ? fill + text : text + fill;
  }

  private static String repeat(String text, long times) {
    int count = Math.clamp(times, 0, Integer.MAX_VALUE);
    RowFunction.checkLength((long) count * text.length());
    return text.repeat(count);
  }

  /**
   * Replaces each character found in {@code from} with the character at the same position in {@code
   * to}, or removes it if {@code to} is too short.
   */
  private static String translate(String text, String from, String to) {
    int[] old = from.codePoints().toArray();
    int[] replacements = to.codePoints().toArray();
    Map<Integer, Integer> map = new HashMap<>();
    for (int i = 0; i < old.length; i++) {
      map.putIfAbsent(old[i], i < replacements.length ? replacements[i] : -1);
    }
    StringBuilder result = new StringBuilder();
    text.codePoints()
        .map(c -> map.getOrDefault(c, c))
        .filter(c -> c >= 0)
        .forEach(result::appendCodePoint);
    return result.toString();
  }

  private static String character(long code) {
    if (code < 0
        || code > Character.MAX_CODE_POINT
        || Character.getType((int) code) == Character.SURROGATE) {
      throw TableException.value("%d is not the code of a character", code);
    }
    return Character.toString((int) code);
  }

  private static String digest(String algorithm, byte[] text) {
    try {
      return HexFormat.of().formatHex(MessageDigest.getInstance(algorithm).digest(text));
    } catch (NoSuchAlgorithmException e) {
      throw TableException.invalid("this Java runtime has no %s", algorithm);
    }
  }

  // ---- date and time functions

  private static @Nullable Long tryStrptime(RowFunction.Row a) {
    ParsedTime time = DatePattern.strptime(a.bytes(0), a.bytes(1));
    return time == null ? null : time.as(Type.TIMESTAMPTZ, ZoneOffset.UTC);
  }

  private static long strptime(RowFunction.Row a) {
    Long micros = tryStrptime(a);
    if (micros == null) {
      throw TableException.value(
          "'%s' is not a time like '%s'",
          Printable.abbreviate(a.text(0), 60), Printable.abbreviate(a.text(1), 60));
    }
    return micros;
  }

  private static long date(RowFunction.Row a) {
    long year = a.integer(0);
    long month = a.integer(1);
    long day = a.integer(2);
    if (year >= 1 && year <= 9999 && month >= 1 && month <= 12) {
      LocalDate first = LocalDate.of((int) year, (int) month, 1);
      if (day >= 1 && day <= first.lengthOfMonth()) {
        return first.toEpochDay() + day - 1;
      }
    }
    throw TableException.value("%d-%d-%d is not a valid DATE", year, month, day);
  }

  private static long timestamp(RowFunction.Row a) {
    long hour = a.integer(3);
    long minute = a.integer(4);
    double second = a.number(5);
    if (!(hour >= 0 && hour < 24 && minute >= 0 && minute < 60 && second >= 0 && second < 60)) {
      throw TableException.value("%d:%d:%s is not a time of day", hour, minute, second);
    }
    long micros = (60 * hour + minute) * 60 * SECOND_MICROS + Math.round(second * SECOND_MICROS);
    return Times.checked(date(a) * Times.DAY_MICROS + micros);
  }

  private static long fromEpoch(double seconds) {
    // Like PostgreSQL, round the time since 2000, so that the last digit is the same.
    double micros = Math.rint((seconds - YEAR_2000_SECONDS) * SECOND_MICROS);
    return Times.checked(
        Math.abs(micros) < 0x1p62
            ? (long) micros + YEAR_2000_SECONDS * SECOND_MICROS
            : Long.MAX_VALUE);
  }
}
