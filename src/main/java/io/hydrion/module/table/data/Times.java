package io.hydrion.module.table.data;

import io.hydrion.util.Bytes;
import java.time.DateTimeException;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.ZoneOffset;

/** Dates as days and timestamps as microseconds since 1970, from year 1 to year 9999. */
public final class Times {
  public static final long DAY_MICROS = 86_400_000_000L;
  public static final long FIRST_DAY = LocalDate.of(1, 1, 1).toEpochDay();
  public static final long LAST_DAY = LocalDate.of(9999, 12, 31).toEpochDay();
  private static final int[] FRACTION = {1_000_000, 100_000, 10_000, 1000, 100, 10, 1};

  private Times() {}

  /** Reads {@code yyyy-mm-dd}. */
  static long parseDate(byte[] a, int off, int len) {
    if (len != 10) {
      throw ValueText.unreadable(a, off, len, Type.DATE);
    }
    return day(a, off, len, Type.DATE);
  }

  private static long day(byte[] a, int off, int len, Type type) {
    int year = digits(a, off, 4);
    int month = digits(a, off + 5, 2);
    int day = digits(a, off + 8, 2);
    if (year < 1 || month < 0 || day < 0 || a[off + 4] != '-' || a[off + 7] != '-') {
      throw ValueText.unreadable(a, off, len, type);
    }
    try {
      return LocalDate.of(year, month, day).toEpochDay();
    } catch (DateTimeException e) {
      throw ValueText.unreadable(a, off, len, type);
    }
  }

  /**
   * Reads a date, then a space or T and a time of day {@code hh:mm[:ss[.ffffff]]} with an optional
   * Z or offset from UTC.
   */
  static long parseTimestamp(byte[] a, int off, int len) {
    int end = off + Math.min(len, 16);
    while (end < off + len && a[end] != 'Z' && a[end] != '+' && a[end] != '-') {
      end++;
    }
    if (len < 10) {
      throw ValueText.unreadable(a, off, len, Type.TIMESTAMP);
    }
    long us = day(a, off, len, Type.TIMESTAMP) * DAY_MICROS;
    if (len == 10) {
      return us;
    }
    int length = end - off;
    boolean seconds = length >= 19;
    boolean fraction = length > 20;
    int hour = length >= 16 ? digits(a, off + 11, 2) : -1;
    int minute = length >= 16 ? digits(a, off + 14, 2) : -1;
    int second = seconds ? digits(a, off + 17, 2) : 0;
    int part = fraction && length <= 26 ? digits(a, off + 20, length - 20) : 0;
    boolean right =
        (length == 16 || length == 19 || (length > 20 && length <= 26))
            && (a[off + 10] == ' ' || a[off + 10] == 'T')
            && a[off + 13] == ':'
            && (!seconds || a[off + 16] == ':')
            && (!fraction || a[off + 19] == '.');
    if (!right || hour < 0 || hour > 23 || minute < 0 || minute > 59) {
      throw ValueText.unreadable(a, off, len, Type.TIMESTAMP);
    }
    if (second < 0 || second > 59 || part < 0) {
      throw ValueText.unreadable(a, off, len, Type.TIMESTAMP);
    }
    long micros = fraction ? (long) part * FRACTION[length - 20] : 0;
    us += ((hour * 60L + minute) * 60 + second) * 1_000_000 + micros;
    if (length < len) {
      try {
        us -= ZoneOffset.of(Bytes.string(a, end, len - length)).getTotalSeconds() * 1_000_000L;
      } catch (DateTimeException e) {
        throw ValueText.unreadable(a, off, len, Type.TIMESTAMP);
      }
    }
    if (!Type.TIMESTAMP.holds(us)) {
      throw ValueText.unreadable(a, off, len, Type.TIMESTAMP);
    }
    return us;
  }

  private static int digits(byte[] a, int off, int n) {
    int value = 0;
    for (int i = off; i < off + n; i++) {
      if (a[i] < '0' || a[i] > '9') {
        return -1;
      }
      value = 10 * value + a[i] - '0';
    }
    return value;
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
    return fraction == 0 ? text : text + "." + Long.toString(1_000_000 + fraction).substring(1);
  }

  /** Converts microseconds since 1970 to a date and time in UTC. */
  public static LocalDateTime dateTime(long us) {
    return LocalDateTime.ofEpochSecond(
        Math.floorDiv(us, 1_000_000L), (int) Math.floorMod(us, 1_000_000L) * 1000, ZoneOffset.UTC);
  }
}
