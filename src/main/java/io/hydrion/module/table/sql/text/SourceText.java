package io.hydrion.module.table.sql.text;

import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import java.util.regex.Pattern;

/**
 * Checks the comments and string literals of an SQL statement, which SQL dialects interpret
 * differently. Does not depend on Calcite.
 */
public final class SourceText {
  /** The longest statement, in characters. */
  private static final int LENGTH_MAX = 1 << 16;

  private static final Pattern PLAIN_ESCAPES =
      Pattern.compile("(?:[^\\\\]++|\\\\[bfnrt'\\\\]|\\\\u\\p{XDigit}{4})*+");
  private static final Pattern OFFSET = Pattern.compile(":[\\d.]++\\s*+[+-][0:]*+[1-9]");

  private SourceText() {}

  public static void checkLength(String text) {
    if (text.length() > LENGTH_MAX) {
      throw TableException.invalid("a statement has at most %d characters", LENGTH_MAX);
    }
  }

  /**
   * Replaces block comments by blanks. Calcite fails to find the end of some comments, and mistakes
   * others for optimizer hints.
   *
   * @throws TableException for a comment or a string that would be misread
   */
  public static String withoutComments(String text) {
    return ChangeParser.TOKEN
        .matcher(text)
        .replaceAll(
            found -> {
              String token = found.group();
              check(token);
              return token.startsWith("/*") ? token.replaceAll("\\S", " ") : "$0";
            });
  }

  /** Refuses a token that Calcite would misread. */
  static void check(String token) {
    if (token.startsWith("//")) {
      throw TableException.invalid(
          "// is neither a comment nor an operator: use -- or FLOOR(a / b)");
    }
    if (token.startsWith("/*") && (token.indexOf("/*", 2) > 0 || token.indexOf("*/", 2) < 0)) {
      throw TableException.invalid("a comment must end, and can't contain another");
    }
    if (token.regionMatches(true, 0, "E'", 0, 2) && !PLAIN_ESCAPES.matcher(token).matches()) {
      throw TableException.invalid(
          "the escapes of E'...' are \\b \\f \\n \\r \\t \\' \\\\ and \\uXXXX");
    }
  }

  /**
   * Checks a string that is about to become a value of a type.
   *
   * @throws TableException if DuckDB and PostgreSQL would get another value: they drop the offset
   *     of a time, and decode backslashes in bytes
   */
  public static void check(String text, Type type) {
    if (type.equals(Type.TIMESTAMP) && OFFSET.matcher(text).find()) {
      throw TableException.invalid(
          "a TIMESTAMP in a statement can't have an offset: write it in UTC, or use PARAMS");
    }
    if (type.equals(Type.BYTES) && text.contains("\\")) {
      throw TableException.invalid("BYTES have no escapes: write them as X'5C41', or use PARAMS");
    }
  }
}
