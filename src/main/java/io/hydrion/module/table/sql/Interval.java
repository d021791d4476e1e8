package io.hydrion.module.table.sql;

import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Times;
import io.hydrion.util.text.Printable;
import java.math.BigDecimal;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.List;
import java.util.Locale;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.calcite.avatica.util.TimeUnit;
import org.apache.calcite.sql.SqlBasicCall;
import org.apache.calcite.sql.SqlIntervalLiteral;
import org.apache.calcite.sql.SqlIntervalQualifier;
import org.apache.calcite.sql.SqlLiteral;
import org.apache.calcite.sql.SqlNode;
import org.apache.calcite.sql.SqlNumericLiteral;
import org.apache.calcite.sql.fun.SqlStdOperatorTable;
import org.apache.calcite.sql.parser.SqlParserPos;
import org.jspecify.annotations.Nullable;

/**
 * An SQL interval, as separate expressions for its months, days and microseconds. Absent parts are
 * null. There is no interval column type, so intervals can be recognized from syntax alone.
 *
 * <p>Such a type would have to be known to every encoding, file format and kernel.
 */
record Interval(@Nullable SqlNode months, @Nullable SqlNode days, @Nullable SqlNode micros) {
  private static final SqlParserPos NOWHERE = SqlParserPos.ZERO;
  private static final Interval NONE = new Interval(null, null, null);
  private static final int TEXT_MAX = 200;
  private static final int DIGITS = 9;
  private static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("HH:mm:ss.SSS", Locale.ROOT);
  private static final String NUMBER = "[+-]?\\d+(?:\\.\\d+)?";
  private static final Pattern PART =
      Pattern.compile("\\s*(?:([+-]?\\d+:[\\d:.]+)|(" + NUMBER + ")\\s*([A-Za-z]+))\\s*");
  private static final Pattern FIELD = Pattern.compile("\\d+(?:\\.\\d+)?");

  /** The fields of intervals such as {@code '1 2:03' DAY TO MINUTE}. */
  private static final List<String> FIELDS =
      List.of("YEAR", "MONTH", "DAY", "HOUR", "MINUTE", "SECOND");

  /** Converts a syntax node to an interval, or returns null if it is not an interval expression. */
  static @Nullable Interval of(SqlNode node) {
    if (node instanceof SqlIntervalLiteral literal) {
      var value = literal.getValueAs(SqlIntervalLiteral.IntervalValue.class);
      Interval written = parse(value.getIntervalLiteral().strip(), value.getIntervalQualifier());
      return value.getSign() < 0 ? written.negated() : written;
    }
    if (!(node instanceof SqlBasicCall call) || call.operandCount() == 0) {
      return null;
    }
    SqlNode first = call.getOperandList().getFirst();
    SqlNode last = call.getOperandList().getLast();
    return switch (call.getKind()) {
      case INTERVAL -> {
        String unit = Operators.unit((SqlIntervalQualifier) last);
        yield first instanceof SqlNumericLiteral n && n.isExact()
            ? ofUnit(n.getValueAs(BigDecimal.class), unit)
            : of(BigDecimal.ONE, unit).times(first);
      }
      case MINUS_PREFIX -> {
        Interval positive = of(first);
        yield positive == null ? null : positive.negated();
      }
      case PLUS, MINUS -> {
        Interval right = signed(call);
        Interval left = right == null ? null : of(first);
        yield right == null || left == null ? null : left.plus(right);
      }
      case TIMES -> {
        Interval right = of(last);
        Interval left = right == null ? of(first) : null;
        yield right != null ? right.times(first) : left != null ? left.times(last) : null;
      }
      default -> null;
    };
  }

  /**
   * Returns the right operand of a sum or difference as an interval, negated for a difference.
   * Returns null if that operand is not an interval.
   */
  static @Nullable Interval signed(SqlBasicCall sum) {
    Interval right = of(sum.getOperandList().getLast());
    return right == null || sum.getOperator().equals(SqlStdOperatorTable.PLUS)
        ? right
        : right.negated();
  }

  /** Parses a text such as {@code 5 minutes}. */
  static Interval parse(String text) {
    return parse(text, new SqlIntervalQualifier(TimeUnit.SECOND, null, NOWHERE));
  }

  private static Interval parse(String text, SqlIntervalQualifier units) {
    if (text.isEmpty() || text.length() > TEXT_MAX) {
      throw unreadable(text);
    }
    String first = Operators.unit(units);
    if (units.getEndUnit() != null) {
      return fields(text, first, units.getEndUnit().name());
    }
    if (text.matches(NUMBER)) {
      return ofUnit(new BigDecimal(text), first);
    }
    Interval sum = NONE;
    Matcher part = PART.matcher(text);
    for (int at = 0; at < text.length(); at = part.end()) {
      if (!first.equals("SECOND") || !part.region(at, text.length()).lookingAt()) {
        throw unreadable(text);
      }
      String time = part.group(1);
      sum =
          sum.plus(
              time == null
                  ? of(new BigDecimal(part.group(2)), TimeFunctions.unit(part.group(3)))
                  : fields(
                      time,
                      "HOUR",
                      time.indexOf(':') == time.lastIndexOf(':') ? "MINUTE" : "SECOND"));
    }
    return sum;
  }

  private static Interval fields(String text, String first, String last) {
    String[] fields = text.replaceFirst("^[+-]", "").split("[-: ]", -1);
    int start = FIELDS.indexOf(first);
    // In PostgreSQL, the sign of '-1 2:03' applies only to the days, unlike in the standard.
    if (fields.length != FIELDS.indexOf(last) - start + 1
        || (text.startsWith("-") && first.equals("DAY"))) {
      throw unreadable(text);
    }
    Interval sum = NONE;
    for (int i = 0; i < fields.length; i++) {
      if (!FIELD.matcher(fields[i]).matches()) {
        throw unreadable(text);
      }
      BigDecimal n = new BigDecimal(fields[i]);
      sum = sum.plus(of(text.startsWith("-") ? n.negate() : n, FIELDS.get(start + i)));
    }
    return sum;
  }

  private static TableException unreadable(String text) {
    return TableException.invalid("'%s' is not a valid interval", Printable.abbreviate(text, 60));
  }

  /**
   * Creates an interval whose unit is outside the quotes. Fractions of units other than seconds are
   * rejected, because DuckDB and PostgreSQL would silently drop them.
   */
  private static Interval ofUnit(BigDecimal n, String unit) {
    Interval interval = of(n, unit);
    if (n.stripTrailingZeros().scale() > 0 && !unit.equals("SECOND")) {
      throw TableException.invalid("a fraction needs its unit in the quotes: INTERVAL '1.5 days'");
    }
    return interval;
  }

  private static Interval of(BigDecimal n, String unit) {
    int months = TimeFunctions.months(unit);
    if (months > 0) {
      return new Interval(whole(n, months, "month"), null, null);
    }
    long micros = TimeFunctions.microseconds(unit);
    if (micros < Times.DAY_MICROS) {
      return new Interval(null, null, whole(n, micros, "microsecond"));
    }
    // Whole days are kept apart, because a day need not have 24 hours.
    BigDecimal[] days =
        n.multiply(BigDecimal.valueOf(micros / Times.DAY_MICROS))
            .divideAndRemainder(BigDecimal.ONE);
    return new Interval(
        null,
        whole(days[0], 1, "day"),
        days[1].signum() == 0 ? null : whole(days[1], Times.DAY_MICROS, "microsecond"));
  }

  private static SqlNode whole(BigDecimal n, long factor, String unit) {
    try {
      return number(n.multiply(BigDecimal.valueOf(factor)).longValueExact());
    } catch (ArithmeticException e) {
      throw TableException.invalid("an interval has a part of a %s, or too many", unit);
    }
  }

  private static SqlNode number(long n) {
    return SqlLiteral.createExactNumeric(Long.toString(n), NOWHERE);
  }

  private Interval map(UnaryOperator<SqlNode> by) {
    return new Interval(
        months == null ? null : by.apply(months),
        days == null ? null : by.apply(days),
        micros == null ? null : by.apply(micros));
  }

  private Interval negated() {
    return map(part -> SqlStdOperatorTable.UNARY_MINUS.createCall(NOWHERE, part));
  }

  private Interval times(SqlNode factor) {
    return map(part -> SqlStdOperatorTable.MULTIPLY.createCall(NOWHERE, part, factor));
  }

  private Interval plus(Interval other) {
    return new Interval(
        sum(months, other.months), sum(days, other.days), sum(micros, other.micros));
  }

  private static @Nullable SqlNode sum(@Nullable SqlNode a, @Nullable SqlNode b) {
    if (a instanceof SqlNumericLiteral x && b instanceof SqlNumericLiteral y) {
      return whole(x.getValueAs(BigDecimal.class).add(y.getValueAs(BigDecimal.class)), 1, "unit");
    }
    return a == null ? b : b == null ? a : SqlStdOperatorTable.PLUS.createCall(NOWHERE, a, b);
  }

  /**
   * Builds an expression that adds this interval to a time: first the months, then the days, then
   * the microseconds.
   */
  SqlNode addTo(SqlNode time, SqlParserPos position) {
    return add(
        "MICROSECOND",
        micros,
        add("DAY", days, add("MONTH", months, time, position), position),
        position);
  }

  private static SqlNode add(
      String unit, @Nullable SqlNode count, SqlNode time, SqlParserPos position) {
    return count == null
        ? time
        : Operators.TIMESTAMPADD.createCall(
            position, SqlLiteral.createCharString(unit, position), count, time);
  }

  /**
   * Builds an expression for this interval's length in microseconds. Fails if the interval has
   * months.
   */
  SqlNode length() {
    SqlNode ofDays =
        days instanceof SqlNumericLiteral n
            ? whole(n.getValueAs(BigDecimal.class), Times.DAY_MICROS, "microsecond")
            : times(number(Times.DAY_MICROS)).days;
    SqlNode all = sum(ofDays, micros);
    if (months != null || all == null) {
      throw TableException.invalid("months have no fixed length: add the interval to a time");
    }
    return all;
  }

  /** Returns this interval as the offset of a time zone. */
  ZoneOffset asOffset() {
    if (months == null
        && days == null
        && micros instanceof SqlNumericLiteral constant
        && Math.abs(constant.longValue(true)) <= 1_000_000L * ZoneOffset.MAX.getTotalSeconds()) {
      return ZoneOffset.ofTotalSeconds((int) (constant.longValue(true) / 1_000_000));
    }
    throw TableException.invalid("the offset of a time zone is a constant of up to 18 hours");
  }

  /** Converts this interval to a Calcite interval literal, as required for a window frame bound. */
  SqlNode literal(SqlParserPos position) {
    boolean isMonths = days == null && micros == null;
    SqlNode amount = isMonths ? months : length();
    long n = amount instanceof SqlNumericLiteral constant ? constant.longValue(true) : -1;
    if (n < 0 || (!isMonths && n % 1000 != 0)) {
      throw TableException.invalid("a frame's interval is a constant of months or milliseconds");
    }
    if (isMonths) {
      return SqlLiteral.createInterval(
          1,
          Long.toString(n),
          new SqlIntervalQualifier(TimeUnit.MONTH, DIGITS, null, -1, position),
          position);
    }
    String text = n / Times.DAY_MICROS + " " + TIME.format(Times.dateTime(n % Times.DAY_MICROS));
    return SqlLiteral.createInterval(
        1,
        text,
        new SqlIntervalQualifier(TimeUnit.DAY, DIGITS, TimeUnit.SECOND, 3, position),
        position);
  }
}
