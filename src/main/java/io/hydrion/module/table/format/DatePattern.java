package io.hydrion.module.table.format;

import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Times;
import io.hydrion.module.table.data.Type;
import java.time.LocalDate;
import java.time.Month;
import java.time.Year;
import java.util.List;
import java.util.stream.Stream;

/** A way to write dates, in the notation of strftime. A time of day may always follow. */
final class DatePattern {
  /** What {@link #parse} returns for a text of another form. */
  static final long INVALID = Long.MIN_VALUE;

  static final DatePattern ISO = new DatePattern("%Y-%m-%d");

  /** Those that are tried. None has a year of two digits, whose century would be a guess. */
  static final List<DatePattern> COMMON =
      Stream.of(
              "%Y-%m-%d",
              "%Y/%m/%d",
              "%d/%m/%Y",
              "%m/%d/%Y",
              "%d.%m.%Y",
              "%m.%d.%Y",
              "%d-%m-%Y",
              "%m-%d-%Y",
              "%b %d %Y",
              "%b %d, %Y",
              "%d %b %Y",
              "%d-%b-%Y")
          .map(DatePattern::new)
          .toList();

  private static final List<String> TIMES =
      List.of(" %H:%M:%S%z", " %H:%M%z", " %I:%M:%S %p", " %I:%M %p");
  private static final int LENGTH_MAX = 64;

  private final String pattern;

  DatePattern(String pattern) {
    if (pattern.length() > LENGTH_MAX
        || !pattern.matches("(%[YymdbBHIMSpz]|[ -$&-~])*")
        || !pattern.matches(".*%[Yy].*")) {
      throw TableException.invalid(
          "a date format has a year, and is made of %%Y %%y %%m %%b %%B %%d %%H %%I %%M %%S %%p"
              + " %%z");
    }
    this.pattern = pattern;
  }

  /** The microseconds since 1970 in UTC, or {@link #INVALID}. */
  long parse(CsvScanner.Value value) {
    Parser parser = new Parser(value);
    if (!parser.read(pattern)) {
      return INVALID;
    }
    int dateEnd = parser.at;
    boolean isRead = dateEnd == parser.end;
    for (int i = 0; !isRead && i < TIMES.size() && !pattern.contains("%M"); i++) {
      parser.restartTime(dateEnd);
      isRead = parser.read(TIMES.get(i)) && parser.at == parser.end;
    }
    return isRead ? parser.micros() : INVALID;
  }

  @Override
  public String toString() {
    return pattern;
  }

  private static final class Parser {
    private final byte[] text;
    private final int end;
    private int at;
    private boolean isValid = true;
    private int year;
    private int month = 1;
    private int day = 1;
    private int hour;
    private int minute;
    private long microsOfMinute;
    private int offsetMinutes;

    Parser(CsvScanner.Value value) {
      text = value.bytes();
      at = value.start();
      end = at + value.length();
    }

    void restartTime(int from) {
      at = from;
      isValid = true;
      microsOfMinute = 0;
      offsetMinutes = 0;
    }

    boolean read(String pattern) {
      for (int i = 0; isValid && i < pattern.length(); ) {
        char c = pattern.charAt(i++);
        if (c == '%') {
          readField(pattern.charAt(i++));
        } else {
          isValid = accept(c) || (c == ' ' && accept('T'));
        }
      }
      return isValid;
    }

    private void readField(char field) {
      switch (field) {
        case 'Y' -> year = number(4, 4, 1, 9999);
        case 'y' -> year = 1969 + (number(2, 2, 0, 99) + 31) % 100; // as POSIX says
        case 'm' -> month = number(1, 2, 1, 12);
        case 'b', 'B' -> month = monthByName();
        case 'd' -> day = number(1, 2, 1, 31);
        case 'H' -> hour = number(1, 2, 0, 23);
        case 'I' -> hour = number(1, 2, 1, 12) % 12;
        case 'M' -> minute = number(2, 2, 0, 59);
        case 'S' -> microsOfMinute = number(2, 2, 0, 59) * 1_000_000L + fraction();
        case 'p' -> {
          boolean isAfternoon = accept("PM");
          isValid = isAfternoon || accept("AM");
          hour = hour % 12 + (isAfternoon ? 12 : 0);
        }
        default -> offsetMinutes = offset();
      }
    }

    private int number(int digitsMin, int digitsMax, int min, int max) {
      int start = at;
      int value = 0;
      while (at - start < digitsMax && isDigit()) {
        value = 10 * value + text[at++] - '0';
      }
      isValid &= at - start >= digitsMin && value >= min && value <= max;
      return value;
    }

    /** Digits beyond microseconds must be 0. */
    private int fraction() {
      int micros = 0;
      if (accept('.')) {
        isValid &= isDigit();
        for (int unit = 100_000; isDigit(); unit /= 10) {
          micros += unit * number(1, 1, 0, unit == 0 ? 0 : 9);
        }
      }
      return micros;
    }

    private int monthByName() {
      for (Month each : Month.values()) {
        if (accept(each.name()) || accept(each.name().substring(0, 3))) {
          return each.getValue();
        }
      }
      isValid = false;
      return 1;
    }

    /** Reads Z, UTC, an offset or nothing. */
    private int offset() {
      if (at == end || accept('Z') || accept(" UTC")) {
        return 0;
      }
      int sign = accept('+') || accept(" +") ? 1 : accept('-') || accept(" -") ? -1 : 0;
      isValid &= sign != 0;
      int hours = number(2, 2, 0, 18);
      return sign * (60 * hours + (accept(':') || isDigit() ? number(2, 2, 0, 59) : 0));
    }

    private boolean isDigit() {
      return at < end && text[at] >= '0' && text[at] <= '9';
    }

    private boolean accept(char c) {
      boolean isThere = at < end && text[at] == c;
      at += isThere ? 1 : 0;
      return isThere;
    }

    private boolean accept(String upperCase) {
      int length = upperCase.length();
      for (int i = 0; i < length; i++) {
        if (at + i >= end || Character.toUpperCase(text[at + i] & 0xff) != upperCase.charAt(i)) {
          return false;
        }
      }
      at += length;
      return true;
    }

    long micros() {
      if (day > Month.of(month).length(Year.isLeap(year))) {
        return INVALID;
      }
      long micros =
          LocalDate.of(year, month, day).toEpochDay() * Times.DAY_MICROS
              + (60L * hour + minute - offsetMinutes) * 60_000_000
              + microsOfMinute;
      return Type.TIMESTAMP.holds(micros) ? micros : INVALID;
    }
  }
}
