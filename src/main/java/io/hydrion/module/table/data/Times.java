package io.hydrion.module.table.data;

import java.math.BigDecimal;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;

/** Dates as days and timestamps as microseconds since 1970, from year 1 to year 9999. */
public final class Times {
  public static final long SECOND_MICROS = 1_000_000L;
  public static final long DAY_MICROS = 86_400_000_000L;
  public static final long FIRST_DAY = LocalDate.of(1, 1, 1).toEpochDay();
  public static final long LAST_DAY = LocalDate.of(9999, 12, 31).toEpochDay();

  /** The forms of a date that mean the same in every {@link TimeSettings.DateOrder}. */
  private static final List<String> UNAMBIGUOUS =
      List.of("%Y-%m-%d", "%Y/%m/%d", "%Y.%m.%d", "%b %d %Y", "%b %d, %Y", "%d %b %Y", "%d-%b-%Y");

  private static final Map<TimeSettings.DateOrder, List<String>> PATTERNS =
      Map.of(
          TimeSettings.DateOrder.YMD, UNAMBIGUOUS,
          TimeSettings.DateOrder.MDY, with("%m/%d/%Y", "%m-%d-%Y", "%m.%d.%Y"),
          TimeSettings.DateOrder.DMY, with("%d/%m/%Y", "%d-%m-%Y", "%d.%m.%Y"));

  private Times() {}

  private static List<String> with(String... more) {
    return Stream.concat(UNAMBIGUOUS.stream(), Stream.of(more)).toList();
  }

  /**
   * Reads a date, with an optional time of day and an optional zone, as a value of a type.
   *
   * @throws TableException if it is invalid or out of range
   */
  public static long parse(byte[] a, int off, int len, Type type, TimeSettings settings) {
    return parseFields(a, off, len, type, settings.order()).as(type, settings.zone());
  }

  /** Like {@link #parse}, but returns all that was written, also what the type would ignore. */
  public static ParsedTime parseFields(
      byte[] a, int off, int len, Type type, TimeSettings.DateOrder order) {
    ValueText.checkLength(type, a, off, len);
    for (String pattern : Objects.requireNonNull(PATTERNS.get(order))) {
      ParsedTime time = TimeParser.parse(a, off, len, pattern);
      if (time != null) {
        return time;
      }
    }
    throw ValueText.unreadable(a, off, len, type);
  }

  /** Returns a timestamp, or throws if it is out of range. */
  public static long checked(long micros) {
    if (!Type.TIMESTAMP.holds(micros)) {
      throw SqlState.DATETIME_FIELD_OVERFLOW.error("the time is out of range for TIMESTAMP");
    }
    return micros;
  }

  static String formatDate(long day) {
    return LocalDate.ofEpochDay(day).toString();
  }

  static String formatTimestamp(long us) {
    LocalDateTime time = dateTime(us);
    String text = time.toLocalDate() + " " + time.toLocalTime().withNano(0);
    // Append ":00" if needed, because LocalTime.toString omits zero seconds.
    text = text.length() == 16 ? text + ":00" : text;
    long fraction = Math.floorMod(us, 1_000_000L);
    return fraction == 0
        ? text
        : text + BigDecimal.valueOf(fraction, 6).stripTrailingZeros().toPlainString().substring(1);
  }

  /** Writes a TIMESTAMPTZ as the time in a zone, followed by the zone's offset. */
  public static String formatInstant(long us, ZoneId zone) {
    return formatTimestamp(TimeZones.toLocal(us, zone))
        + TimeZones.format(TimeZones.offsetAt(us, zone));
  }

  /** Converts microseconds since 1970 to a date and time in UTC. */
  public static LocalDateTime dateTime(long us) {
    return LocalDateTime.ofEpochSecond(
        Math.floorDiv(us, 1_000_000L), (int) Math.floorMod(us, 1_000_000L) * 1000, ZoneOffset.UTC);
  }
}
