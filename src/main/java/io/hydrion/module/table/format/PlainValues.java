package io.hydrion.module.table.format;

import io.hydrion.module.table.data.Decimals;
import io.hydrion.module.table.data.Times;
import io.hydrion.util.Bytes;
import java.time.LocalDate;
import java.time.Month;
import java.time.Year;
import java.util.stream.Stream;

/**
 * Fast paths for the values that fill most CSV files: short numbers, and dates and times in ISO's
 * notation. Whatever they do not recognize is left to the general parsers.
 */
final class PlainValues {
  /** The result for a text that is not plain. */
  static final long NONE = Long.MIN_VALUE;

  /** A {@link #shape} is less than this. */
  static final int SHAPES = 1 << 10;

  private static final int DIGITS_MAX = 15;
  private static final int DATE_LENGTH = 10;
  private static final int TIMESTAMP_LENGTH = 19;

  /** The {@link #shape} of a date, and that of a timestamp. */
  private static final int DATE = SHAPES - 1;

  private static final int TIMESTAMP = SHAPES - 2;

  /** The character 0 in each byte. */
  private static final long ZEROS = 0x3030303030303030L;

  /** The text "0000-00-", and the bytes of its dashes. */
  private static final long ZERO_MONTH = 0x2d30302d30303030L;

  private static final long DASHES = 0xff0000ff00000000L;

  private static final int[] MONTH_DAYS =
      Stream.of(Month.values()).mapToInt(Month::minLength).toArray();

  private static final long MARCH_OF_YEAR_0 = LocalDate.of(0, 3, 1).toEpochDay();

  private PlainValues() {}

  /** Returns the index of the first character in a range that is no digit, or its end. */
  static int skipDigits(byte[] text, int start, int end) {
    if (start > text.length - Long.BYTES) {
      return skipSingleDigits(text, start, end);
    }
    // Test eight bytes at once. A loop over single digits would mispredict its end in most fields.
    long others = nonDigits(Bytes.getLong(text, start) ^ ZEROS);
    return others != 0
        ? Math.min(end, start + (Long.numberOfTrailingZeros(others) >>> 3))
        : skipSingleDigits(text, start + Long.BYTES, end);
  }

  private static int skipSingleDigits(byte[] text, int start, int end) {
    int at = start;
    while (at < end && text[at] >= '0' && text[at] <= '9') {
      at++;
    }
    return Math.min(at, end);
  }

  /** Returns a word whose lowest bit lies in the first byte that is above 9, or 0 if none is. */
  private static long nonDigits(long values) {
    return ((values + 0x7676767676767676L) | values) & 0x8080808080808080L;
  }

  /**
   * Classifies a text, such that all texts of a class allow the same types: numbers by their digits
   * before and after the decimal mark, and by that mark. Returns 0 if the text is not plain.
   */
  static int shape(byte[] text, int start, int end) {
    if (end - start >= DATE_LENGTH && text[start + 4] == '-') {
      return day(text, start, end) != NONE
          ? DATE
          : micros(text, start, end) != NONE ? TIMESTAMP : 0;
    }
    int first = end - start > 1 && text[start] == '-' ? start + 1 : start;
    int mark = skipDigits(text, first, end);
    int whole = mark - first;
    if (whole == 0 || whole > DIGITS_MAX) {
      return 0;
    }
    boolean isZero = text[first] == '0';
    if (mark == end) {
      return !isZero ? whole : whole == 1 && first == start ? 1 << 9 : 0;
    }
    int fraction = end - mark - 1;
    if ((text[mark] != '.' && text[mark] != ',')
        || (isZero && whole > 1)
        || fraction == 0
        || whole + fraction > DIGITS_MAX
        || skipDigits(text, mark + 1, end) < end) {
      return 0;
    }
    return (isZero ? 0 : whole) | (fraction << 4) | (text[mark] == ',' ? 1 << 8 : 0);
  }

  /** Reads an integer of up to 18 digits. */
  static long integer(byte[] text, int start, int end) {
    int first = text[start] == '-' ? start + 1 : start;
    long value = first == end || end - first > 18 ? -1 : digits(text, first, end);
    return value < 0 ? NONE : first > start ? -value : value;
  }

  /** Returns the number that a range of digits stands for, or -1 if it has another character. */
  private static long digits(byte[] text, int start, int end) {
    if (start < end && end - start <= Long.BYTES && start <= text.length - Long.BYTES) {
      // Shift the digits to the top, and combine them in twos, fours and eights.
      long word = (Bytes.getLong(text, start) ^ ZEROS) << (Long.SIZE - Byte.SIZE * (end - start));
      long twos = ((word * (10 * 0x100 + 1)) >>> 8) & 0x00ff00ff00ff00ffL;
      long fours = ((twos * (100 * 0x10000 + 1)) >>> 16) & 0x0000ffff0000ffffL;
      return nonDigits(word) != 0 ? -1 : (fours * (10_000 * 0x100000000L + 1)) >>> 32;
    }
    long value = 0;
    for (int i = start; i < end; i++) {
      int digit = text[i] - '0';
      if (digit < 0 || digit > 9) {
        return -1;
      }
      value = 10 * value + digit;
    }
    return value;
  }

  /** Reads a number of up to 15 digits, with at most one point. Returns NaN for any other text. */
  static double toDouble(byte[] text, int start, int end) {
    int first = text[start] == '-' ? start + 1 : start;
    int point = skipDigits(text, first, end);
    int scale = Math.max(0, end - point - 1);
    if (point == first
        || point - first + scale > DIGITS_MAX
        || (point < end && text[point] != '.')) {
      return Double.NaN;
    }
    long fraction = digits(text, end - scale, end);
    double value =
        Decimals.toDouble(digits(text, first, point) * Decimals.power(scale) + fraction, scale);
    return fraction < 0 ? Double.NaN : first > start ? -value : value;
  }

  /** Whether a text is digits with at most one point, after an optional minus. */
  static boolean isDecimal(byte[] text, int start, int end) {
    int first = text[start] == '-' ? start + 1 : start;
    int point = skipDigits(text, first, end);
    return point > first
        && (point == end || (text[point] == '.' && skipDigits(text, point + 1, end) == end));
  }

  /** Reads a date such as 2026-01-31, as days since 1970. */
  static long day(byte[] text, int start, int end) {
    if (end - start != DATE_LENGTH) {
      return NONE;
    }
    long digits = Bytes.getLong(text, start) ^ ZERO_MONTH;
    long pairs = 10 * digits + (digits >>> Byte.SIZE);
    int year = 100 * ((int) pairs & 0xff) + ((int) (pairs >>> 16) & 0xff);
    int month = (int) (pairs >>> 40) & 0xff;
    int day = pair(text, start + 8);
    if ((nonDigits(digits) | (digits & DASHES)) != 0
        || year < 1
        || month < 1
        || month > 12
        || day < 1
        || (day > MONTH_DAYS[month - 1] && !(month == 2 && day == 29 && Year.isLeap(year)))) {
      return NONE;
    }
    // LocalDate would mispredict its branches. With years that begin in March, none is needed.
    int early = (month - 3) >> 31;
    int years = year + early;
    int months = month - 3 + (early & 12);
    int leapDays = years / 4 - years / 100 + years / 400;
    return 365L * years + leapDays + (153 * months + 2) / 5 + day - 1 + MARCH_OF_YEAR_0;
  }

  /** Reads a timestamp such as 2026-01-31 23:59:00, as microseconds since 1970. */
  static long micros(byte[] text, int start, int end) {
    int time = start + DATE_LENGTH;
    if (end - start != TIMESTAMP_LENGTH
        || (text[time] != ' ' && text[time] != 'T')
        || text[time + 3] != ':'
        || text[time + 6] != ':') {
      return NONE;
    }
    long day = day(text, start, time);
    int hour = pair(text, time + 1);
    int minute = pair(text, time + 4);
    int second = pair(text, time + 7);
    return day == NONE || (hour | minute | second) < 0 || hour > 23 || minute > 59 || second > 59
        ? NONE
        : day * Times.DAY_MICROS + ((60L * hour + minute) * 60 + second) * 1_000_000;
  }

  /** Returns the number that two digits stand for, or -1 if they are no digits. */
  private static int pair(byte[] text, int at) {
    int tens = text[at] - '0';
    int ones = text[at + 1] - '0';
    return (tens | ones | (9 - tens) | (9 - ones)) < 0 ? -1 : 10 * tens + ones;
  }
}
