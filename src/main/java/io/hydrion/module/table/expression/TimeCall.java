package io.hydrion.module.table.expression;

import static io.hydrion.module.table.data.Times.SECOND_MICROS;

import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.Times;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.module.table.data.Vector;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.temporal.ChronoField;
import java.time.temporal.IsoFields;
import java.util.List;

/** The functions of dates and timestamps. */
final class TimeCall extends Evaluator {
  private static final long HOUR_MICROS = 3_600_000_000L;
  private static final long MINUTE_MICROS = 60_000_000L;

  /**
   * The maximum number of days or months to add to a date. Any larger amount is certain to leave
   * the supported range.
   */
  private static final long SHIFT_MAX = 10_000_000;

  private final Function function;
  private final List<Evaluator> arguments;

  TimeCall(Function function, Type type, List<Evaluator> arguments) {
    super(type);
    this.function = function;
    this.arguments = arguments;
  }

  @Override
  public Vector evaluate(Batch batch) {
    Vector times = arguments.getFirst().evaluate(batch);
    Vector shifts = arguments.size() == 1 ? times : arguments.getLast().evaluate(batch);
    boolean[] nulls = eitherNull(times, shifts, batch.scratch());
    boolean isDate = times.type().kind() == Type.Kind.DATE;
    long[] to = batch.scratch().longs();
    for (int i = 0; i < batch.size(); i++) {
      long time = times.longs()[i];
      long day = isDate ? time : Math.floorDiv(time, Times.DAY_MICROS);
      long rest = isDate ? 0 : Math.floorMod(time, Times.DAY_MICROS);
      to[i] =
          nulls != null && nulls[i]
              ? 0
              : arguments.size() == 1
                  ? field(day, rest)
                  : function == Function.WHOLE_MONTHS
                      ? wholeMonths(time, shifts.longs()[i])
                      : shift(day, rest, shifts.longs()[i], isDate);
    }
    return Vector.ofLongs(type(), batch.size(), to, nulls);
  }

  private long field(long day, long us) {
    return switch (function) {
      case YEAR -> LocalDate.ofEpochDay(day).getYear();
      case QUARTER -> (LocalDate.ofEpochDay(day).getMonthValue() + 2) / 3;
      case MONTH -> LocalDate.ofEpochDay(day).getMonthValue();
      case DAY -> LocalDate.ofEpochDay(day).getDayOfMonth();
      case DAY_OF_YEAR -> LocalDate.ofEpochDay(day).getDayOfYear();
      case WEEK -> LocalDate.ofEpochDay(day).get(IsoFields.WEEK_OF_WEEK_BASED_YEAR);
      case ISO_YEAR -> LocalDate.ofEpochDay(day).get(IsoFields.WEEK_BASED_YEAR);
      case MICROSECOND -> us % MINUTE_MICROS;
      // Add 3 because epoch day 0, 1970-01-01, was a Thursday.
      case DAY_OF_WEEK -> Math.floorMod(day + 3, 7) + 1;
      case HOUR -> us / HOUR_MICROS;
      case MINUTE -> us / MINUTE_MICROS % 60;
      default -> us / SECOND_MICROS % 60;
    };
  }

  /** The most months that can be added to the earlier time without passing the later one. */
  private static long wholeMonths(long from, long to) {
    if (from > to) {
      return -wholeMonths(to, from);
    }
    LocalDateTime start = Times.dateTime(from);
    LocalDateTime end = Times.dateTime(to);
    long months =
        end.getLong(ChronoField.PROLEPTIC_MONTH) - start.getLong(ChronoField.PROLEPTIC_MONTH);
    return start.plusMonths(months).isAfter(end) ? months - 1 : months;
  }

  private long shift(long day, long us, long by, boolean isDate) {
    if (function == Function.ADD_MICROSECONDS) {
      // If this sum overflows, the wrapped value also fails the timestamp range check.
      long to = day * Times.DAY_MICROS + us + by;
      if (Type.TIMESTAMP.holds(to)) {
        return to;
      }
    } else if (by >= -SHIFT_MAX && by <= SHIFT_MAX) {
      long to =
          function == Function.ADD_DAYS
              ? day + by
              : LocalDate.ofEpochDay(day).plusMonths(by).toEpochDay();
      if (to >= Times.FIRST_DAY && to <= Times.LAST_DAY) {
        return isDate ? to : to * Times.DAY_MICROS + us;
      }
    }
    throw SqlState.DATETIME_FIELD_OVERFLOW.error(
        "%s of %s and %d is out of range", function, ValueText.format(Type.DATE, day), by);
  }
}
