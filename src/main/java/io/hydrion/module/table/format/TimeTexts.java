package io.hydrion.module.table.format;

import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.Times;
import io.hydrion.util.Bytes;
import java.time.Duration;
import java.time.LocalTime;
import java.time.format.DateTimeFormatter;

/** Writes times of day and intervals, for which tables have no type, in ISO 8601's notation. */
final class TimeTexts {
  private static final long DAY_NANOS = 1000 * Times.DAY_MICROS;

  private TimeTexts() {}

  /** Returns a text such as 10:30:00.25, for a count of units since midnight. */
  static byte[] timeOfDay(long count, long unitNanos) {
    if (count < 0 || count > DAY_NANOS / unitNanos) {
      throw SqlState.DATETIME_FIELD_OVERFLOW.error("the value is no time of day");
    }
    return Bytes.of(
        count * unitNanos == DAY_NANOS
            ? "24:00:00"
            : DateTimeFormatter.ISO_LOCAL_TIME.format(LocalTime.ofNanoOfDay(count * unitNanos)));
  }

  /** Returns a text such as P1M2DT3H. */
  static byte[] interval(long months, long days, Duration time) {
    String date = (months == 0 ? "" : months + "M") + (days == 0 ? "" : days + "D");
    return Bytes.of(
        "P" + date + (time.isZero() && !date.isEmpty() ? "" : time.toString().substring(1)));
  }
}
