package io.hydrion.module.table.data;

import io.hydrion.util.Bytes;
import java.time.DayOfWeek;
import java.time.LocalDate;
import java.time.Month;
import java.time.Year;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** A date format in strftime notation. When parsing, a time of day may always follow the date. */
public final class DatePattern {
  /** The result of {@link #parse} for text that does not match the date format. */
  public static final long INVALID = Long.MIN_VALUE;

  public static final DatePattern ISO = new DatePattern("%Y-%m-%d");

  /**
   * The date formats tried by auto-detection. None has a two-digit year, because its century would
   * be a guess.
   */
  public static final List<DatePattern> COMMON =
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
  private static final Pattern SQL_PATTERN =
      Pattern.compile("(?:%-?[ymdjHIMS]|%[YbBaApfgz%]|[^%])++");

  private final String pattern;

  public DatePattern(String pattern) {
    if (pattern.length() > LENGTH_MAX
        || !pattern.matches("(%[YymdbBHIMSpz]|[ -$&-~])*")
        || !pattern.matches(".*%[Yy].*")) {
      throw TableException.invalid(
          "a date format has a year, and is made of %%Y %%y %%m %%b %%B %%d %%H %%I %%M %%S %%p"
              + " %%z");
    }
    this.pattern = pattern;
  }

  /** Parses a date or timestamp into microseconds since 1970 UTC, or returns {@link #INVALID}. */
  public long parse(byte[] text, int start, int length) {
    Parser parser = new Parser(text, start, start + length, false);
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

  /**
   * Parses text like DuckDB's {@code strptime}: only the pattern's fields are accepted, a blank
   * matches any amount of whitespace, and leading zeros are optional.
   *
   * @return microseconds since 1970 UTC, or {@link #INVALID}
   */
  public static long strptime(byte[] text, byte[] pattern) {
    String fields = Bytes.string(pattern, 0, pattern.length);
    if (pattern.length > LENGTH_MAX || !SQL_PATTERN.matcher(fields).matches()) {
      throw TableException.invalid(
          "a format of STRPTIME has up to %d bytes, and the fields %%Y %%y %%m %%b %%B %%d %%j %%a"
              + " %%A %%H %%I %%p %%M %%S %%f %%g %%z",
          LENGTH_MAX);
    }
    Parser parser = new Parser(text, 0, text.length, true);
    parser.skipSpace();
    boolean isRead = parser.read(fields);
    parser.skipSpace();
    return isRead && parser.at == parser.end ? parser.micros() : INVALID;
  }

  @Override
  public String toString() {
    return pattern;
  }

  private static final class Parser {
    private final byte[] text;
    private final int end;

    /**
     * Whether this parser follows the rules of SQL's {@link #strptime} rather than those for
     * imported files.
     */
    private final boolean isSql;

    private int at;
    private boolean isValid = true;
    private int year = 1900;
    private int month = 1;
    private int day = 1;
    private int dayOfYear;
    private int hour;

    /** The hours to add to a 12-hour time: 0 for AM and 12 for PM, or -1 if neither was parsed. */
    private int halfDay = -1;

    private int minute;
    private long microsOfMinute;
    private int offsetMinutes;

    Parser(byte[] text, int start, int end, boolean isSql) {
      this.text = text;
      this.end = end;
      this.isSql = isSql;
      at = start;
    }

    void restartTime(int from) {
      at = from;
      isValid = true;
      microsOfMinute = 0;
      offsetMinutes = 0;
      halfDay = -1;
    }

    boolean read(String pattern) {
      for (int i = 0; isValid && i < pattern.length(); ) {
        char c = pattern.charAt(i++);
        if (c == '%') {
          i += pattern.charAt(i) == '-' ? 1 : 0;
          readField(pattern.charAt(i++));
        } else if (c == ' ' && isSql) {
          int before = at;
          skipSpace();
          isValid = at > before || (i > 1 && pattern.charAt(i - 2) == ' ');
        } else {
          isValid = accept(c) || (c == ' ' && accept('T'));
        }
      }
      return isValid;
    }

    void skipSpace() {
      while (at < end && LenientText.isSpace(text[at])) {
        at++;
      }
    }

    private void readField(char field) {
      switch (field) {
        case 'Y' -> year = number(4, 4, 1, 9999);
        // As in POSIX, two-digit years mean 1969 to 2068.
        case 'y' -> year = 1969 + (number(2, 2, 0, 99) + 31) % 100;
        case 'm' -> month = number(1, 2, 1, 12);
        case 'b', 'B' -> month = 1 + name(Month.values(), field == 'B');
        case 'a', 'A' -> {
          name(DayOfWeek.values(), field == 'A');
        }
        case 'j' -> dayOfYear = number(1, 3, 1, 366);
        case 'd' -> day = number(1, 2, 1, 31);
        case 'H' -> hour = number(1, 2, 0, 23);
        case 'I' -> hour = number(1, 2, 1, 12);
        case 'M' -> minute = number(2, 2, 0, 59);
        case 'S' -> microsOfMinute = number(2, 2, 0, 59) * 1_000_000L + (isSql ? 0 : fraction());
        case 'f', 'g' -> microsOfMinute += fractionDigits(field == 'f' ? 6 : 3);
        case '%' -> isValid = accept('%');
        case 'p' -> {
          boolean isAfternoon = accept("PM");
          isValid = isAfternoon || accept("AM");
          halfDay = isAfternoon ? 12 : 0;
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
      isValid &= at - start >= (isSql ? 1 : digitsMin) && value >= min && value <= max;
      return value;
    }

    /**
     * Parses optional fractional seconds as microseconds. Any digits beyond microseconds must be 0.
     */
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

    private long fractionDigits(int digitsMax) {
      int start = at;
      long value = number(1, digitsMax, 0, 999_999);
      return value * Decimals.power(6 - (at - start));
    }

    /**
     * Parses a month or weekday name, and returns its index. Imported files may use either the full
     * or the abbreviated name.
     */
    private int name(Enum<?>[] all, boolean isFull) {
      for (int i = 0; i < all.length; i++) {
        String name = all[i].name();
        if (((isFull || !isSql) && accept(name))
            || (!(isFull && isSql) && accept(name.substring(0, 3)))) {
          return i;
        }
      }
      isValid = false;
      return 0;
    }

    /**
     * Parses an optional time zone (Z, UTC or a numeric offset), and returns the offset in minutes.
     */
    private int offset() {
      if ((at == end && !isSql) || accept('Z') || accept(" UTC")) {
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
      boolean isThere = at < end && (text[at] & 0xff) == c;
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
      if (day > Month.of(month).length(Year.isLeap(year))
          || dayOfYear > Year.of(year).length()
          || (isSql && halfDay >= 0 && hour > 12)) {
        return INVALID;
      }
      LocalDate date =
          dayOfYear > 0 ? LocalDate.ofYearDay(year, dayOfYear) : LocalDate.of(year, month, day);
      int hours = halfDay < 0 ? hour : hour % 12 + halfDay;
      long micros =
          date.toEpochDay() * Times.DAY_MICROS
              + (60L * hours + minute - offsetMinutes) * 60_000_000
              + microsOfMinute;
      return Type.TIMESTAMP.holds(micros) ? micros : INVALID;
    }
  }
}
