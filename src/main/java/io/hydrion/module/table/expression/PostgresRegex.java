package io.hydrion.module.table.expression;

import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Translates PostgreSQL's regular expressions for RE2. It rewrites or refuses the tokens that both
 * accept with different meanings. Most are classes, which have only ASCII in RE2.
 */
final class PostgresRegex {
  private static final String ESCAPE = "\\\\x\\p{XDigit}*+|\\\\.";

  /** A bracket that directly follows the opening one is a member of the set. */
  private static final Pattern TOKEN = Pattern.compile("(?s)\\[\\^?]?|" + ESCAPE + "|.");

  private static final Pattern MEMBER = Pattern.compile("(?s)\\[:\\^?\\w++:]|" + ESCAPE + "|.");
  private static final Pattern MULTILINE = Pattern.compile("\\(\\?i?mi?\\)");

  /** White space, without the spaces that forbid a line break. */
  private static final String SPACE =
      "\\t-\\r \\x{1680}\\x{2000}-\\x{2006}\\x{2008}-\\x{200a}\\x{2028}\\x{2029}\\x{205f}\\x{3000}";

  private PostgresRegex() {}

  /** Whether a dot and a negated set must not match a line break. */
  static boolean isMultiline(String pattern) {
    return MULTILINE.matcher(pattern).lookingAt();
  }

  static String toRe2(String pattern, boolean ignoresCase) {
    StringBuilder re2 = new StringBuilder();
    Matcher next = TOKEN.matcher(pattern);
    boolean isInSet = false;
    while (next.usePattern(isInSet ? MEMBER : TOKEN).find()) {
      String token = next.group();
      if (token.equals("\\b") || token.equals("\\B") || token.matches("\\\\x.{3,}")) {
        throw refusal(token);
      } else if (isInSet) {
        re2.append(member(token, ignoresCase));
        isInSet = !token.equals("]");
      } else if (token.startsWith("[")) {
        // The line break is a range, so that a hyphen after it does not make one.
        re2.append(token.replace("]", "\\]").replace("^", isMultiline(pattern) ? "^\\n-\\n" : "^"));
        isInSet = true;
      } else {
        re2.append(
            switch (token) {
              case "\\w", "\\s" -> "[" + member(token, ignoresCase) + "]";
              case "\\W" -> "[^" + member("\\w", ignoresCase) + "]";
              case "\\S" -> "[^" + SPACE + "]";
              default -> token;
            });
      }
    }
    return re2.toString();
  }

  private static String member(String token, boolean ignoresCase) {
    return switch (token) {
      case "\\W" -> throw refusal(token);
      case "\\w", "[:word:]" -> "\\pL_\\d";
      // Ending with a class keeps a hyphen after it from making a range.
      case "\\s", "[:space:]" -> SPACE + "\\s";
      case "[:alpha:]" -> "\\pL";
      case "[:alnum:]" -> "\\pL\\d";
      case "[:upper:]" -> ignoresCase ? "\\pL" : "\\p{Lu}";
      case "[:lower:]" -> ignoresCase ? "\\pL" : "\\p{Ll}";
      case "[:punct:]" -> "\\pP\\pS";
      case "[:graph:]" -> "\\pL\\pM\\pN\\pP\\pS";
      case "[:print:]" -> "\\P{Cc}";
      case "[:cntrl:]" -> "\\p{Cc}";
      default -> token;
    };
  }

  private static TableException refusal(String token) {
    return SqlState.FEATURE_NOT_SUPPORTED.error(
        "%s has another meaning in PostgreSQL: use REGEXP_EXTRACT or REGEXP_FULL_MATCH", token);
  }
}
