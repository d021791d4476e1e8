package io.hydrion.module.table.sql;

import io.hydrion.module.table.data.Numerics;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.TimeSettings;
import io.hydrion.module.table.data.Times;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.Literal;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.expression.Function;
import io.hydrion.module.table.expression.Rewriter;
import io.hydrion.module.table.expression.RowFunction;
import io.hydrion.module.table.expression.SqlCasts;
import io.hydrion.util.Bytes;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.List;

/**
 * Builds SQL date and time functions from the engine's primitive functions. Units are given by
 * name, such as MONTH. A zone matters only for a TIMESTAMPTZ.
 */
final class TimeFunctions {
  /** The origin of TIME_BUCKET: Monday, 2000-01-03, as in DuckDB and TimescaleDB. */
  private static final Literal FIRST_BUCKET = Expressions.literal(Type.TIMESTAMP, "2000-01-03");

  /** Checks that a decimal, such as a sum, has no fraction. */
  private static final RowFunction WHOLE =
      new RowFunction(
          "WHOLE",
          Type.NUMERIC,
          List.of(Type.NUMERIC),
          a -> {
            if (!(a.numeric(0) instanceof BigDecimal number)
                || number.stripTrailingZeros().scale() > 0) {
              throw notWhole();
            }
            return Numerics.encode(number);
          });

  private TimeFunctions() {}

  private static TableException notWhole() {
    return TableException.invalid("a time can only be shifted by a whole number of units");
  }

  static TableException misplacedInterval() {
    return TableException.invalid(
        "an interval can only be added to a time, subtracted, or compared with another: for a"
            + " number use DATE_DIFF or EXTRACT(EPOCH FROM a - b)"
            + "; for a parameter, write $1 * INTERVAL '1 second'");
  }

  /** Returns the canonical time unit named by a string constant. */
  static String unit(Expression name) {
    if (name instanceof Literal constant && constant.value() instanceof byte[] text) {
      return unit(new String(text, StandardCharsets.UTF_8));
    }
    throw TableException.invalid("the unit must be a constant");
  }

  /** Returns the canonical name of a time unit, which may be abbreviated or plural. */
  static String unit(String word) {
    String name = Bytes.upper(word);
    return switch (name) {
      case "Y", "YR", "YRS" -> "YEAR";
      case "MON", "MONS" -> "MONTH";
      case "W" -> "WEEK";
      case "D" -> "DAY";
      case "H", "HR", "HRS" -> "HOUR";
      case "M", "MIN", "MINS" -> "MINUTE";
      case "S", "SEC", "SECS" -> "SECOND";
      case "MS" -> "MILLISECOND";
      case "US" -> "MICROSECOND";
      default -> name.endsWith("S") ? name.substring(0, name.length() - 1) : name;
    };
  }

  /** Returns the number of months in a time unit, or 0 for a fixed-length unit such as DAY. */
  static int months(String unit) {
    return switch (unit) {
      case "YEAR" -> 12;
      case "QUARTER" -> 3;
      case "MONTH" -> 1;
      default -> 0;
    };
  }

  static long microseconds(String unit) {
    return switch (unit) {
      case "WEEK" -> 7 * Times.DAY_MICROS;
      case "DAY" -> Times.DAY_MICROS;
      case "HOUR" -> 3_600_000_000L;
      case "MINUTE" -> 60_000_000;
      case "SECOND" -> 1_000_000;
      case "MILLISECOND" -> 1000;
      case "MICROSECOND" -> 1;
      default -> throw Scalars.unsupported(unit);
    };
  }

  /** Builds EXTRACT, whose seconds have a fraction. */
  static Expression extract(String unit, Expression time, ZoneId zone) {
    if (unit.equals("EPOCH")) {
      Literal epoch = new Literal(Type.TIMESTAMP, 0L);
      return time.type().equals(Type.DATE)
          ? Expressions.cast(difference("SECOND", epoch, time), Type.NUMERIC)
          : seconds(difference("MICROSECOND", epoch, inUtc(time)));
    }
    Expression local = SqlCasts.toLocal(time, zone);
    return switch (unit) {
      case "SECOND", "MILLISECOND" ->
          Expressions.call(
              Function.MULTIPLY,
              field("MICROSECOND", local),
              Expressions.literal(BigDecimal.valueOf(1, unit.equals("SECOND") ? 6 : 3)));
      default -> field(unit, local);
    };
  }

  /** Whether a unit is a day or longer, so that its length depends on the time zone. */
  private static boolean isCalendarUnit(String unit) {
    return months(unit) > 0 || microseconds(unit) >= Times.DAY_MICROS;
  }

  private static Expression inUtc(Expression time) {
    return SqlCasts.toLocal(time, ZoneOffset.UTC);
  }

  private static Expression seconds(Expression micros) {
    return Expressions.call(
        Function.MULTIPLY, micros, Expressions.literal(BigDecimal.valueOf(1, 6)));
  }

  /** Returns a field of a DATE or TIMESTAMP as an integer. */
  static Expression field(String unit, Expression from) {
    return switch (unit) {
      case "YEAR", "QUARTER", "MONTH", "WEEK", "DAY", "HOUR", "MINUTE", "SECOND", "MICROSECOND" ->
          Expressions.call(Function.valueOf(unit), from);
      case "ISOYEAR" -> Expressions.call(Function.ISO_YEAR, from);
      case "DOY" -> Expressions.call(Function.DAY_OF_YEAR, from);
      case "ISODOW" -> Expressions.call(Function.DAY_OF_WEEK, from);
      case "DOW" -> with(Function.MODULO, field("ISODOW", from), 7);

      default -> throw Scalars.unsupported("EXTRACT(" + unit + ")");
    };
  }

  /**
   * Builds {@code EXTRACT(EPOCH FROM left - right)}: the seconds between two times, or the epoch
   * seconds of a date minus a number of days.
   */
  static Expression epochOfMinus(Expression left, Expression right, TimeSettings settings) {
    boolean isDays = left.type().equals(Type.DATE) && right.type().isInteger();
    if (right.type().isNumber() && !isDays) {
      throw TableException.invalid(
          "only whole days can be subtracted from a DATE: use an INTERVAL");
    }
    return isDays
        ? extract("EPOCH", Expressions.call(Function.SUBTRACT, left, right), settings.zone())
        : seconds(difference("MICROSECOND", right, left, settings));
  }

  /**
   * Truncates a time to the start of a unit. The result is a TIMESTAMP unless the time has a zone.
   */
  static Expression truncate(String unit, Expression time, ZoneId zone) {
    if (!time.type().equals(Type.TIMESTAMPTZ)) {
      return truncate(unit, time);
    }
    Expression local = SqlCasts.toLocal(Expressions.repeated(time), zone);
    if (zone instanceof ZoneOffset || isCalendarUnit(unit)) {
      return SqlCasts.toInstant(truncate(unit, local), zone);
    }
    // Within a day the offset is kept, so that an hour that occurs twice stays two hours.
    return add("MICROSECOND", difference("MICROSECOND", local, truncate(unit, local)), time, zone);
  }

  private static Expression truncate(String unit, Expression time) {
    return Expressions.call(Function.DATE_TRUNC, Expressions.literal(unit), time);
  }

  private static boolean isWhole(Expression number) {
    if (number instanceof Expression.Cast cast
        && (cast.type().isFloat() || cast.type().isNumeric())) {
      return isWhole(cast.value());
    }
    if (number instanceof Expression.Call call
        && (call.function() == Function.MULTIPLY || call.function() == Function.OR_ZERO)) {
      return call.arguments().stream().allMatch(TimeFunctions::isWhole);
    }
    return number.type().isInteger()
        || (number instanceof Expression.Call call && call.function() == Function.FLOOR)
        || (number instanceof Expression.Literal literal
            && literal.value() instanceof Double value
            && value == Math.rint(value));
  }

  /** Adds a number of units to a time. Days and months are those of the zone's calendar. */
  static Expression add(String unit, Expression amount, Expression time, ZoneId zone) {
    if (!time.type().equals(Type.TIMESTAMPTZ)) {
      return add(unit, amount, Expressions.cast(time, Type.TIMESTAMP));
    }
    ZoneId calendar = isCalendarUnit(unit) ? zone : ZoneOffset.UTC;
    Expression sum =
        SqlCasts.toInstant(add(unit, amount, SqlCasts.toLocal(time, calendar)), calendar);
    if (calendar instanceof ZoneOffset) {
      return sum;
    }
    // Adding nothing must not move a time that occurs twice to its later instant.
    Expression isZero = Rewriter.fold(Expressions.equal(amount, Expressions.literal(0)));
    return isZero.equals(Expressions.FALSE)
        ? sum
        : Expressions.choose(
            List.of(new Expression.Branch(isZero, Expressions.repeated(time))), sum);
  }

  private static Expression add(String unit, Expression amount, Expression time) {
    boolean isWhole = isWhole(amount);
    if (!isWhole && !amount.type().isDecimal()) {
      throw notWhole();
    }
    Expression count = Expressions.cast(isWhole ? amount : WHOLE.call(amount), Type.I64);
    if (months(unit) > 0) {
      return Expressions.call(
          Function.ADD_MONTHS, time, with(Function.MULTIPLY, count, months(unit)));
    }
    long length = microseconds(unit);
    return length >= Times.DAY_MICROS
        ? Expressions.call(
            Function.ADD_DAYS, time, with(Function.MULTIPLY, count, length / Times.DAY_MICROS))
        : Expressions.call(Function.ADD_MICROSECONDS, time, with(Function.MULTIPLY, count, length));
  }

  /** Builds an expression for the number of whole units between two times. */
  static Expression difference(String unit, Expression from, Expression to, TimeSettings settings) {
    if (months(unit) == 0
        && (from.type().equals(Type.TIMESTAMPTZ) || to.type().equals(Type.TIMESTAMPTZ))) {
      return difference(
          unit,
          inUtc(SqlCasts.cast(from, Type.TIMESTAMPTZ, settings)),
          inUtc(SqlCasts.cast(to, Type.TIMESTAMPTZ, settings)));
    }
    return difference(
        unit, SqlCasts.toLocal(from, settings.zone()), SqlCasts.toLocal(to, settings.zone()));
  }

  private static Expression difference(String unit, Expression from, Expression to) {
    if (months(unit) > 0) {
      return with(
          Function.QUOTIENT, Expressions.call(Function.WHOLE_MONTHS, from, to), months(unit));
    }
    Expression all =
        Expressions.call(
            Function.SUBTRACT,
            Expressions.cast(to, Type.TIMESTAMP),
            Expressions.cast(from, Type.TIMESTAMP));
    return with(Function.QUOTIENT, all, microseconds(unit));
  }

  /**
   * Builds an expression for the number of unit boundaries crossed between two times. As in DuckDB,
   * a week counts as seven day boundaries.
   */
  static Expression boundaries(String unit, Expression from, Expression to) {
    String start = unit.equals("WEEK") ? "DAY" : unit;
    return difference(unit, truncate(start, from), truncate(start, to));
  }

  /** Converts a time to milliseconds since 1970, or a number of milliseconds to a time. */
  static Expression epochMillis(Expression value) {
    Literal epoch = new Literal(Type.TIMESTAMP, 0L);
    return value.type().isNumber()
        ? add("MILLISECOND", value, epoch)
        : boundaries("MILLISECOND", epoch, inUtc(value));
  }

  /**
   * Builds TIME_BUCKET, which rounds a time down to the start of its bucket. The width is in
   * microseconds.
   */
  static Expression bucket(Expression width, Expression time) {
    if (time.type().equals(Type.TIMESTAMPTZ)) {
      return SqlCasts.toInstant(bucket(width, inUtc(time)), ZoneOffset.UTC);
    }
    if (!(Rewriter.fold(width) instanceof Literal constant)
        || !constant.type().isInteger()
        || !(constant.value() instanceof Long micros)
        || micros <= 0) {
      throw TableException.invalid("the width of TIME_BUCKET is a positive constant");
    }
    Expression elapsed = difference("MICROSECOND", FIRST_BUCKET, Expressions.repeated(time));
    // Use a floor modulo, because the plain remainder is negative for times before the bucket
    // origin.
    Expression rest =
        with(
            Function.MODULO,
            with(Function.ADD, with(Function.MODULO, elapsed, micros), micros),
            micros);
    return Expressions.cast(
        add("MICROSECOND", Expressions.call(Function.NEGATE, rest), time), time.type());
  }

  static Expression lastDay(Expression time) {
    Expression first = Expressions.cast(truncate("MONTH", time), Type.DATE);
    return add("DAY", Expressions.literal(-1), add("MONTH", Expressions.literal(1), first));
  }

  private static Expression with(Function function, Expression value, long constant) {
    return Expressions.call(function, value, Expressions.literal(constant));
  }
}
