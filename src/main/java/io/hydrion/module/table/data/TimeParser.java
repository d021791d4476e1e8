package io.hydrion.module.table.data;

import static io.hydrion.module.table.data.Times.SECOND_MICROS;

import io.hydrion.util.Bytes;
import java.time.DayOfWeek;
import java.time.LocalDate;
import java.time.Month;
import java.time.Year;
import java.time.ZoneId;
import java.time.ZoneOffset;
import org.jspecify.annotations.Nullable;

/**
 * Reads one text as a date or timestamp, by a pattern in strftime's notation. Literals, casts,
 * parameters, files and STRPTIME all use it.
 */
final class TimeParser {

  private final byte[] text;
  private final int end;

  /**
   * Whether leading zeros are optional, and a name must have the form that the pattern asks for.
   */
  private final boolean isStrptime;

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
  private boolean isRounded;
  private @Nullable ZoneId zone;

  private TimeParser(byte[] text, int start, int end, boolean isStrptime) {
    this.text = text;
    this.end = end;
    this.isStrptime = isStrptime;
    at = start;
  }

  /**
   * Reads a pattern, then an optional time of day and an optional zone. Returns null if that fails.
   */
  static @Nullable ParsedTime parse(byte[] text, int start, int length, String pattern) {
    TimeParser parser = new TimeParser(text, start, start + length, false);
    if (parser.read(pattern) && parser.at < parser.end && !pattern.contains("%M")) {
      parser.readTimeOfDay();
    }
    return parser.finish();
  }

  /** Reads only the fields of a pattern. Returns null if that fails. */
  static @Nullable ParsedTime strptime(byte[] text, String pattern) {
    TimeParser parser = new TimeParser(text, 0, text.length, true);
    parser.read(pattern);
    return parser.finish();
  }

  private boolean read(String pattern) {
    skipSpace();
    for (int i = 0; isValid && i < pattern.length(); ) {
      char c = pattern.charAt(i++);
      if (c == '%') {
        i += pattern.charAt(i) == '-' ? 1 : 0;
        readField(pattern.charAt(i++));
      } else if (c == ' ') {
        isValid =
            skipSpace() || i == 1 || pattern.charAt(i - 2) == ' ' || (!isStrptime && accept('T'));
      } else {
        isValid = accept(c);
      }
    }
    return isValid;
  }

  private void readTimeOfDay() {
    if ((skipSpace() || accept("T")) && isDigit()) {
      hour = number(1, 2, 0, 24);
      isValid &= accept(':');
      minute = number(1, 2, 0, 59);
      if (accept(':')) {
        readField('S');
      }
      skipSpace();
      readHalfDay();
    }
    readZone();
  }

  private void readHalfDay() {
    halfDay = accept("PM") ? 12 : accept("AM") ? 0 : -1;
  }

  private boolean skipSpace() {
    int start = at;
    while (at < end && ValueText.isSpace(text[at])) {
      at++;
    }
    return at > start;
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
      case 'S' ->
          microsOfMinute =
              number(1, 2, 0, 59) * SECOND_MICROS
                  + (!isStrptime && accept('.') ? fraction(Integer.MAX_VALUE) : 0);
      case 'f', 'g' -> microsOfMinute += fraction(field == 'f' ? 6 : 3);
      case '%' -> isValid = accept('%');
      case 'p' -> {
        readHalfDay();
        isValid = halfDay >= 0;
      }
      default -> {
        readZone();
        isValid &= zone != null || !isStrptime;
      }
    }
  }

  private int number(int digitsMin, int digitsMax, int min, int max) {
    int start = at;
    int value = 0;
    while (at - start < digitsMax && isDigit()) {
      value = 10 * value + text[at++] - '0';
    }
    isValid &= at - start >= (isStrptime ? 1 : digitsMin) && value >= min && value <= max;
    return value;
  }

  /** Reads the decimals of a second as microseconds, which it rounds as PostgreSQL does. */
  private long fraction(int digitsMax) {
    int start = at;
    long micros = number(1, Math.min(6, digitsMax), 0, 999_999) * Decimals.power(6 - (at - start));
    while (at - start < digitsMax && isDigit()) {
      isRounded |= text[at++] != '0';
    }
    return isRounded
        ? (long)
            Math.rint(
                Double.parseDouble("." + Bytes.string(text, start, at - start)) * SECOND_MICROS)
        : micros;
  }

  /** Reads the name of a month or weekday, and returns its index. */
  private int name(Enum<?>[] all, boolean isFull) {
    for (int i = 0; i < all.length; i++) {
      String name = all[i].name();
      if (((isFull || !isStrptime) && accept(name))
          || (!(isFull && isStrptime) && accept(name.substring(0, 3)))) {
        return i;
      }
    }
    isValid = false;
    return 0;
  }

  /** Reads an optional offset, which counts eastwards, or the name of a zone. */
  private void readZone() {
    skipSpace();
    int sign = accept('+') ? 1 : accept('-') ? -1 : 0;
    if (sign != 0) {
      int seconds = 3600 * number(1, 2, 0, 15);
      seconds += accept(':') || isDigit() ? 60 * number(2, 2, 0, 59) : 0;
      seconds += accept(':') ? number(2, 2, 0, 59) : 0;
      zone = isValid ? ZoneOffset.ofTotalSeconds(sign * seconds) : null;
    } else if (at < end) {
      int start = at;
      while (at < end && !ValueText.isSpace(text[at])) {
        at++;
      }
      zone =
          at == start + 1 && text[start] == 'Z'
              ? ZoneOffset.UTC
              : TimeZones.find(Bytes.string(text, start, at - start));
      isValid &= zone != null;
    }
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

  private @Nullable ParsedTime finish() {
    skipSpace();
    if (!isValid
        || at < end
        || day > Month.of(month).length(Year.isLeap(year))
        || dayOfYear > Year.of(year).length()
        || (halfDay >= 0 && hour > 12)) {
      return null;
    }
    LocalDate date =
        dayOfYear > 0 ? LocalDate.ofYearDay(year, dayOfYear) : LocalDate.of(year, month, day);
    int hours = halfDay < 0 ? hour : hour % 12 + halfDay;
    long micros = (60L * hours + minute) * 60 * SECOND_MICROS + microsOfMinute;
    return micros > Times.DAY_MICROS
        ? null
        : new ParsedTime(date.toEpochDay(), micros, zone, isRounded);
  }
}
