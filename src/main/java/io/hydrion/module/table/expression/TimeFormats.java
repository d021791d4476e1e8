package io.hydrion.module.table.expression;

import io.hydrion.module.table.data.TableException;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import java.time.LocalDateTime;
import java.time.temporal.ChronoField;
import java.time.temporal.IsoFields;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Writes times by the patterns of strftime, or by those of PostgreSQL's TO_CHAR. */
final class TimeFormats {
  /** Matches one token of a TO_CHAR format: a field, a quoted string, or any other character. */
  private static final Pattern TEMPLATE =
      Pattern.compile(
          "(?is)(FM)?(YYYY|YY|IYYY|MONTH|MON|MM|DDD|DD|DAY|DY|HH24|HH12|HH|MI|SS(?!SS)|MS|US|[AP]M"
              + "|IW|ID(?!DD)|D|Q)|\"([^\"\\\\]*+)\"|.");

  private static final Pattern FIELD_CASE = Pattern.compile("[^a-z]+|[^A-Z]+|Month|Mon|Day|Dy");

  /** TO_CHAR pads the names of months and days to the length of the longest. */
  private static final int NAME_LENGTH = 9;

  private TimeFormats() {}

  static String strftime(LocalDateTime time, String pattern) {
    StringBuilder text = new StringBuilder();
    for (int at = 0; at < pattern.length(); ) {
      char c = pattern.charAt(at++);
      if (c != '%') {
        text.append(c);
        continue;
      }
      boolean isUnpadded = pattern.startsWith("-", at);
      at += isUnpadded ? 1 : 0;
      if (at == pattern.length()) {
        throw TableException.invalid("a format can't end with %s", "%");
      }
      String field = field(time, pattern.charAt(at++));
      text.append(isUnpadded ? withoutZeros(field) : field);
    }
    return text.toString();
  }

  private static String field(LocalDateTime time, char letter) {
    return switch (letter) {
      case 'Y' -> digits(time.getYear(), 4);
      case 'y' -> digits(time.getYear() % 100, 2);
      case 'G' -> digits(time.get(IsoFields.WEEK_BASED_YEAR), 4);
      case 'm' -> digits(time.getMonthValue(), 2);
      case 'B' -> capitalized(time.getMonth().name());
      case 'b', 'h' -> field(time, 'B').substring(0, 3);
      case 'd' -> digits(time.getDayOfMonth(), 2);
      case 'j' -> digits(time.getDayOfYear(), 3);
      case 'A' -> capitalized(time.getDayOfWeek().name());
      case 'a' -> field(time, 'A').substring(0, 3);
      case 'u' -> digits(time.getDayOfWeek().getValue(), 1);
      case 'w' -> digits(time.getDayOfWeek().getValue() % 7, 1);
      case 'V' -> digits(time.get(IsoFields.WEEK_OF_WEEK_BASED_YEAR), 2);
      case 'U' -> digits((time.getDayOfYear() + 6 - time.getDayOfWeek().getValue() % 7) / 7, 2);
      case 'W' -> digits((time.getDayOfYear() + 7 - time.getDayOfWeek().getValue()) / 7, 2);
      case 'H' -> digits(time.getHour(), 2);
      case 'I' -> digits((time.getHour() + 11) % 12 + 1, 2);
      case 'p' -> time.getHour() < 12 ? "AM" : "PM";
      case 'M' -> digits(time.getMinute(), 2);
      case 'S' -> digits(time.getSecond(), 2);
      case 'g' -> digits(time.get(ChronoField.MILLI_OF_SECOND), 3);
      case 'f' -> digits(time.get(ChronoField.MICRO_OF_SECOND), 6);

      case 'x', 'F' -> strftime(time, "%Y-%m-%d");
      case 'X', 'T' -> strftime(time, "%H:%M:%S");
      case 'c' -> strftime(time, "%x %X");
      case '%' -> "%";
      default -> throw TableException.invalid("STRFTIME has no format %%%c", letter);
    };
  }

  static String toChar(LocalDateTime time, String template) {
    StringBuilder text = new StringBuilder();
    for (Matcher part = TEMPLATE.matcher(template); part.find(); ) {
      if (part.group(2) != null && isField(part.group(2))) {
        text.append(templateField(time, part.group(2), part.group(1) != null));
      } else if (part.group(3) != null) {
        text.append(part.group(3));
      } else if (part.group(2) != null || part.group().matches("[A-Za-z\"\\\\%]")) {
        throw TableException.invalid(
            "TO_CHAR has no pattern at '%s': write fields like YYYY-MM-DD HH24:MI:SS, and other"
                + " letters in double quotes",
            Printable.abbreviate(template.substring(part.start()), 20));
      } else {
        text.append(part.group());
      }
    }
    return text.toString();
  }

  /** A field is in one letter case, but the name of a month or a day may also be capitalized. */
  private static boolean isField(String word) {
    return FIELD_CASE.matcher(word).matches();
  }

  private static String templateField(LocalDateTime time, String word, boolean isUnpadded) {
    String name = Bytes.upper(word);
    String text =
        switch (name) {
          case "YYYY" -> field(time, 'Y');
          case "YY" -> field(time, 'y');
          case "IYYY" -> field(time, 'G');
          case "Q" -> digits((time.getMonthValue() + 2) / 3, 1);
          case "MONTH" -> field(time, 'B');
          case "MON" -> field(time, 'b');
          case "MM" -> field(time, 'm');
          case "IW" -> field(time, 'V');
          case "DDD" -> field(time, 'j');
          case "DD" -> field(time, 'd');
          case "DAY" -> field(time, 'A');
          case "DY" -> field(time, 'a');
          case "ID" -> field(time, 'u');
          case "D" -> digits(time.getDayOfWeek().getValue() % 7 + 1, 1);
          case "HH24" -> field(time, 'H');
          case "HH12", "HH" -> field(time, 'I');
          case "MI" -> field(time, 'M');
          case "SS" -> field(time, 'S');
          case "MS" -> field(time, 'g');
          case "US" -> field(time, 'f');
          default -> field(time, 'p');
        };
    if (isUnpadded) {
      text = name.equals("MS") || name.equals("US") ? text : withoutZeros(text);
    } else if (name.equals("MONTH") || name.equals("DAY")) {
      text += " ".repeat(NAME_LENGTH - text.length());
    }
    // Month and day names copy the letter case of the format field: MONTH, Month or month.
    return word.equals(name)
        ? Bytes.upper(text)
        : Character.isLowerCase(word.charAt(0)) ? Bytes.lower(text) : text;
  }

  private static String digits(int value, int count) {
    String text = Integer.toString(value);
    return "0".repeat(Math.max(0, count - text.length())) + text;
  }

  private static String withoutZeros(String field) {
    int start = 0;
    while (start + 1 < field.length() && field.charAt(start) == '0') {
      start++;
    }
    return field.substring(start);
  }

  private static String capitalized(String name) {
    return name.charAt(0) + Bytes.lower(name.substring(1));
  }
}
