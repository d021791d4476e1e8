package io.hydrion.module.search.aggregate;

import static io.hydrion.module.search.aggregate.SearchValue.None.NULL;
import static java.time.ZoneOffset.UTC;

import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.temporal.IsoFields;
import java.util.List;

/** POSIX's strftime and strptime, in UTC and the C locale, for up to 1,023 characters. */
final class PosixTimeText {
  private static final int LENGTH_MAX = 1023;
  private static final List<String> DAYS =
      List.of("Sunday Monday Tuesday Wednesday Thursday Friday Saturday".split(" "));
  private static final List<String> MONTHS =
      List.of(
          "January February March April May June July August September October November December"
              .split(" "));
  private static final List<String> HALVES = List.of("AM", "PM");

  private PosixTimeText() {}

  /**
   * Expands composite strftime conversions such as %c and %D into basic ones, and drops the E and O
   * modifiers.
   */
  private static String expand(String format) {
    StringBuilder out = new StringBuilder();
    for (int i = 0; i < format.length(); i++) {
      if (format.charAt(i) != '%' || i + 1 == format.length()) {
        out.append(format.charAt(i));
        continue;
      }
      i += "EO".indexOf(format.charAt(i + 1)) >= 0 && i + 2 < format.length() ? 2 : 1;
      out.append(
          switch (format.charAt(i)) {
            case 'c' -> "%a %b %e %H:%M:%S %Y";
            case 'D', 'x' -> "%m/%d/%y";
            case 'F' -> "%Y-%m-%d";
            case 'T', 'X' -> "%H:%M:%S";
            case 'R' -> "%H:%M";
            case 'r' -> "%I:%M:%S %p";
            case 'h' -> "%b";
            case 'n' -> "\n";
            case 't' -> "\t";
            default -> "%" + format.charAt(i);
          });
    }
    return out.toString();
  }

  /**
   * Formats a time like strftime. Returns NULL if the result would be empty or too long. Unknown
   * conversions are copied literally.
   */
  static SearchValue format(LocalDateTime time, String format) {
    if (format.length() > LENGTH_MAX) {
      return NULL;
    }
    String simple = expand(format);
    StringBuilder out = new StringBuilder();
    for (int i = 0; i < simple.length(); i++) {
      if (simple.charAt(i) == '%' && i + 1 < simple.length()) {
        out.append(convert(time, simple.charAt(++i)));
      } else {
        out.append(simple.charAt(i));
      }
    }
    return out.isEmpty() || out.length() > LENGTH_MAX ? NULL : SearchValue.of(out.toString());
  }

  private static String convert(LocalDateTime time, char conversion) {
    int weekday = time.getDayOfWeek().getValue();
    int hourOfHalf = (time.getHour() + 11) % 12 + 1;
    return switch (conversion) {
      case 'Y' -> Integer.toString(time.getYear());
      case 'C' -> pad(Math.floorDiv(time.getYear(), 100), "00");
      case 'y' -> pad(Math.floorMod(time.getYear(), 100), "00");
      case 'G' -> Integer.toString(time.get(IsoFields.WEEK_BASED_YEAR));
      case 'g' -> pad(Math.floorMod(time.get(IsoFields.WEEK_BASED_YEAR), 100), "00");
      case 'm' -> pad(time.getMonthValue(), "00");
      case 'B' -> MONTHS.get(time.getMonthValue() - 1);
      case 'b' -> MONTHS.get(time.getMonthValue() - 1).substring(0, 3);
      case 'V' -> pad(time.get(IsoFields.WEEK_OF_WEEK_BASED_YEAR), "00");
      case 'U' -> pad((time.getDayOfYear() + 6 - weekday % 7) / 7, "00");
      case 'W' -> pad((time.getDayOfYear() + 7 - weekday) / 7, "00");
      case 'j' -> pad(time.getDayOfYear(), "000");
      case 'd' -> pad(time.getDayOfMonth(), "00");
      case 'e' -> pad(time.getDayOfMonth(), "  ");
      case 'A' -> DAYS.get(weekday % 7);
      case 'a' -> DAYS.get(weekday % 7).substring(0, 3);
      case 'u' -> Integer.toString(weekday);
      case 'w' -> Integer.toString(weekday % 7);
      case 'H' -> pad(time.getHour(), "00");
      case 'k' -> pad(time.getHour(), "  ");
      case 'I' -> pad(hourOfHalf, "00");
      case 'l' -> pad(hourOfHalf, "  ");
      case 'p' -> HALVES.get(time.getHour() / 12);
      case 'P' -> time.getHour() < 12 ? "am" : "pm";
      case 'M' -> pad(time.getMinute(), "00");
      case 'S' -> pad(time.getSecond(), "00");
      case 's' -> Long.toString(time.toEpochSecond(UTC));
      case 'z' -> "+0000";
      case 'Z' -> "GMT";
      case '%' -> "%";
      default -> "%" + conversion;
    };
  }

  private static String pad(int number, String padding) {
    String digits = Integer.toString(number);
    return padding.substring(Math.min(digits.length(), padding.length())) + digits;
  }

  /**
   * Parses a time like strptime, and returns seconds since the epoch, or NULL if the start of the
   * text does not match the format. Fields absent from the format default to those of the epoch.
   * Week numbers are parsed but ignored.
   */
  static SearchValue parse(String text, String format) {
    if (format.length() > LENGTH_MAX) {
      return NULL;
    }
    String simple = expand(format);
    Reader in = new Reader(text);
    for (int i = 0; i < simple.length() && in.isValid; i++) {
      if (simple.charAt(i) == '%' && i + 1 < simple.length()) {
        in.convert(simple.charAt(++i));
      } else if (simple.charAt(i) <= ' ') {
        in.skipBlanks();
      } else {
        in.isValid = in.accept(simple.charAt(i));
      }
    }
    return in.isValid ? SearchValue.of(in.seconds()) : NULL;
  }

  private static final class Reader {
    private final String text;
    private int at;
    private boolean isValid = true;
    private long year = 1970;
    private long century = -1;
    private long month = 1;
    private long day = 1;
    private long hour;
    private long half;
    private boolean isHourOfHalf;
    private long minute;
    private long second;
    private long offsetMinutes;

    Reader(String text) {
      this.text = text;
    }

    long seconds() {
      long fullYear = century < 0 ? year : century * 100 + year % 100;
      long days = LocalDate.of((int) fullYear, (int) month, 1).toEpochDay() + day - 1;
      long hours = days * 24 + (isHourOfHalf ? hour % 12 + 12 * half : hour);
      return (hours * 60 + minute - offsetMinutes) * 60 + second;
    }

    void convert(char conversion) {
      switch (conversion) {
        case 'Y' -> year = number(0, 9999);
        case 'y' -> year = 1969 + (number(0, 99) + 31) % 100;
        case 'C' -> century = number(0, 99);
        case 'm' -> month = number(1, 12);
        case 'B', 'b' -> month = 1 + name(MONTHS);
        case 'd', 'e' -> day = number(1, 31);
        case 'j' -> {
          month = 1;
          day = number(1, 366);
        }
        case 'H', 'k', 'I', 'l' -> {
          isHourOfHalf = conversion == 'I' || conversion == 'l';
          hour = isHourOfHalf ? number(1, 12) : number(0, 23);
        }
        case 'p', 'P' -> half = name(HALVES);
        case 'M' -> minute = number(0, 59);
        case 'S' -> second = number(0, 61);
        case 's' -> second = number(0, 999_999_999_999_999L);
        case 'z' -> offsetMinutes = offset();
        case 'Z' -> {
          while (at < text.length() && Character.isLetter(text.charAt(at))) {
            at++;
          }
        }
        case 'A', 'a' -> name(DAYS);
        case 'u', 'w' -> number(0, 7);
        case 'U', 'V', 'W' -> number(0, 53);
        default -> isValid = conversion == '%' && accept('%');
      }
    }

    private long offset() {
      skipBlanks();
      if (accept('Z')) {
        return 0;
      }
      boolean isWest = accept('-');
      isValid = isWest || accept('+');
      long minutes = 60 * number(0, 24);
      minutes += accept(':') || isAtDigit() ? number(0, 59) : 0;
      return isWest ? -minutes : minutes;
    }

    /** Parses a number in the given range, reading no more digits than {@code max} has. */
    private long number(long min, long max) {
      skipBlanks();
      isValid &= isAtDigit();
      long number = 0;
      for (long digits = max; digits > 0 && isAtDigit(); digits /= 10) {
        number = 10 * number + text.charAt(at++) - '0';
      }
      isValid &= number >= min && number <= max;
      return number;
    }

    /**
     * Parses a name from the list, such as a month, or its three-letter abbreviation, and returns
     * its index.
     */
    private int name(List<String> names) {
      for (int i = 0; i < names.size(); i++) {
        String name = names.get(i);
        for (int length : new int[] {name.length(), Math.min(3, name.length())}) {
          if (text.regionMatches(true, at, name, 0, length)) {
            at += length;
            return i;
          }
        }
      }
      isValid = false;
      return 0;
    }

    private boolean isAtDigit() {
      return at < text.length() && Character.isDigit(text.charAt(at));
    }

    boolean accept(char c) {
      boolean isNext = at < text.length() && text.charAt(at) == c;
      at += isNext ? 1 : 0;
      return isNext;
    }

    void skipBlanks() {
      while (at < text.length() && text.charAt(at) <= ' ') {
        at++;
      }
    }
  }
}
