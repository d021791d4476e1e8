package io.hydrion.module.table.sql.text;

import io.hydrion.module.table.data.SqlState;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A token of an SQL statement.
 *
 * @param text the token as it was written, with its quotes
 * @param start its offset in the statement, in chars
 */
public record SqlToken(Kind kind, String text, int start) {
  private static final Pattern ESCAPE =
      Pattern.compile("''|\\\\(?:u(\\p{XDigit}{4})|.)", Pattern.DOTALL);

  /** The lexical classes. */
  public enum Kind {
    /** A keyword or an unquoted name. */
    WORD,
    QUOTED_NAME,
    /** A string in any of the forms {@code 'a'}, {@code E'a'} and {@code $tag$a$tag$}. */
    STRING,
    /** A number without a sign. */
    NUMBER,
    /** A placeholder: {@code ?} or {@code $1}. */
    PARAMETER,
    /** {@code ::} or any other single character. */
    SYMBOL,
    /** The end of the text, which is an empty token. */
    END
  }

  /** Returns whether this is the given keyword or symbol, in any letter case. */
  public boolean is(String word) {
    return text.equalsIgnoreCase(word);
  }

  public boolean isName() {
    return kind == Kind.WORD || kind == Kind.QUOTED_NAME;
  }

  /** Returns the text. As in PostgreSQL, the ASCII letters of a word become lower case. */
  public String folded() {
    if (kind != Kind.WORD) {
      return text;
    }
    char[] word = text.toCharArray();
    for (int i = 0; i < word.length; i++) {
      word[i] = word[i] <= 'Z' ? Character.toLowerCase(word[i]) : word[i];
    }
    return new String(word);
  }

  /** Returns the offset after the token. */
  public int end() {
    return start + text.length();
  }

  /**
   * Returns the text without its quotes and escapes.
   *
   * @throws TableException for an escape that is not supported
   */
  public String value() {
    if (kind != Kind.STRING && kind != Kind.QUOTED_NAME) {
      return text;
    }
    int last = text.length() - 1;
    return switch (text.charAt(0)) {
      case '"' -> text.substring(1, last).replace("\"\"", "\"");
      case '\'' -> text.substring(1, last).replace("''", "'");
      case '$' -> text.substring(text.indexOf('$', 1) + 1, text.lastIndexOf('$', last - 1));
      default ->
          ESCAPE
              .matcher(text.substring(2, last))
              .replaceAll(found -> Matcher.quoteReplacement(unescape(found)));
    };
  }

  private static String unescape(MatchResult escape) {
    if (escape.group(1) != null) {
      return Character.toString(Integer.parseInt(escape.group(1), 16));
    }
    int known = "bfnrt'\\".indexOf(escape.group().charAt(1));
    if (known < 0) {
      throw SqlState.FEATURE_NOT_SUPPORTED.error(
          "the escapes of E'...' are \\b \\f \\n \\r \\t \\' \\\\ and \\uXXXX");
    }
    return "\b\f\n\r\t'\\".substring(known, known + 1);
  }
}
