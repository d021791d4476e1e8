package io.hydrion.module.table.sql.text;

import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.sql.text.SqlToken.Kind;
import io.hydrion.util.text.Printable;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntPredicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Reads the tokens of SQL text on demand, and skips comments. All methods throw {@link
 * TableException} for an unterminated string or comment, and for comments that dialects read
 * differently.
 */
public final class SqlLexer {
  private static final Pattern DOLLAR_QUOTE = Pattern.compile("\\$[\\p{L}\\w]{0,63}+\\$");

  private final String text;

  private final List<SqlToken> ahead = new ArrayList<>();
  private int at;

  public SqlLexer(String text) {
    this.text = text;
  }

  /** Returns all tokens but END. Refuses a text that is longer than a query may be. */
  public static List<SqlToken> tokens(String text) {
    SourceText.checkLength(text);
    List<SqlToken> tokens = new ArrayList<>();
    for (SqlLexer lexer = new SqlLexer(text); !lexer.isAtEnd(); ) {
      tokens.add(lexer.next());
    }
    return tokens;
  }

  /** Consumes a token. At the end of the text, every call returns END. */
  public SqlToken next() {
    return ahead.isEmpty() ? scan() : ahead.removeFirst();
  }

  /** Looks ahead; {@code peek(0)} is the token that {@link #next} will return. */
  public SqlToken peek(int distance) {
    while (ahead.size() <= distance) {
      ahead.add(scan());
    }
    return ahead.get(distance);
  }

  public boolean isAtEnd() {
    return peek(0).kind() == Kind.END;
  }

  /** Returns whether the first keyword of a query follows. */
  boolean isAtQuery() {
    return isAt("SELECT") || isAt("WITH") || isAt("VALUES") || isAt("TABLE");
  }

  /** Returns whether this sequence of keywords or symbols follows. */
  public boolean isAt(String... words) {
    for (int i = 0; i < words.length; i++) {
      if (!peek(i).is(words[i])) {
        return false;
      }
    }
    return true;
  }

  /** Consumes a sequence of keywords or symbols if all of it follows. */
  public boolean accept(String... words) {
    boolean isThere = isAt(words);
    if (isThere) {
      ahead.subList(0, words.length).clear();
    }
    return isThere;
  }

  /** Consumes a sequence of keywords or symbols, or throws a syntax error. */
  public void expect(String... words) {
    for (String word : words) {
      if (!accept(word)) {
        throw unexpected("'" + word + "'");
      }
    }
  }

  /** Consumes a name. As in PostgreSQL, its ASCII letters become lower case unless it is quoted. */
  public String name() {
    SqlToken token = peek(0);
    String name = nameAsWritten();
    return token.kind() == Kind.WORD ? token.folded() : name;
  }

  /** Consumes a name, and keeps its letter case. */
  public String nameAsWritten() {
    if (!peek(0).isName()) {
      throw unexpected("a name");
    }
    return next().value();
  }

  /** Creates the syntax error for the next token. */
  public TableException unexpected(String wanted) {
    return SqlState.SYNTAX_ERROR.error(
        "syntax error: %s is expected, not %s",
        wanted, isAtEnd() ? "the end" : "'" + Printable.abbreviate(peek(0).text(), 64) + "'");
  }

  /** Continues reading at a token of the same text. */
  void seek(SqlToken token) {
    ahead.clear();
    at = token.start();
  }

  private SqlToken scan() {
    skipBlanks();
    int start = at;
    Kind kind = at == text.length() ? Kind.END : skipToken(text.charAt(at));
    return new SqlToken(kind, text.substring(start, at), start);
  }

  private void skipBlanks() {
    while (true) {
      skipWhile(Character::isWhitespace);
      if (text.startsWith("--", at)) {
        skipWhile(c -> c != '\n' && c != '\r');
      } else if (text.startsWith("/*", at)) {
        int end = text.indexOf("*/", at + 2);
        if (end < 0 || text.indexOf("/*", at + 2, end + 1) >= 0) {
          throw SqlState.SYNTAX_ERROR.error("a comment must end, and can't contain another");
        }
        at = end + 2;
      } else if (text.startsWith("//", at)) {
        throw SqlState.SYNTAX_ERROR.error(
            "// is neither a comment nor an operator: use -- or FLOOR(a / b)");
      } else {
        return;
      }
    }
  }

  private Kind skipToken(char first) {
    char second = charAt(at + 1);
    boolean hasEscapes = (first == 'E' || first == 'e') && second == '\'';
    if (first == '\'' || first == '"' || hasEscapes) {
      at += hasEscapes ? 2 : 1;
      skipQuoted(text.charAt(at - 1), hasEscapes);
      return first == '"' ? Kind.QUOTED_NAME : Kind.STRING;
    } else if (first == '?' || (first == '$' && isDigit(second))) {
      at++;
      skipWhile(c -> first == '$' && isDigit(c));
      return Kind.PARAMETER;
    } else if (first == '$' && skipDollarQuoted()) {
      return Kind.STRING;
    } else if (isDigit(first) || (first == '.' && isDigit(second))) {
      skipNumber();
      return Kind.NUMBER;
    } else if (isInWord(first)) {
      skipWhile(SqlLexer::isInWord);
      return Kind.WORD;
    }
    at += first == ':' && second == ':' ? 2 : 1;
    return Kind.SYMBOL;
  }

  /** Returns a character of the text, or a space after its end. */
  private char charAt(int index) {
    return index < text.length() ? text.charAt(index) : ' ';
  }

  private void skipNumber() {
    skipWhile(SqlLexer::isDigit);
    at += charAt(at) == '.' ? 1 : 0;
    skipWhile(SqlLexer::isDigit);
    int exponent = at + (charAt(at + 1) == '+' || charAt(at + 1) == '-' ? 2 : 1);
    if ((charAt(at) == 'e' || charAt(at) == 'E') && isDigit(charAt(exponent))) {
      at = exponent;
      skipWhile(SqlLexer::isDigit);
    }
  }

  private void skipQuoted(char quote, boolean hasEscapes) {
    while (at < text.length()) {
      char c = text.charAt(at++);
      if (c == quote && (at == text.length() || text.charAt(at) != quote)) {
        return;
      }
      at += c == quote || (hasEscapes && c == '\\') ? 1 : 0;
    }
    throw unterminated();
  }

  private boolean skipDollarQuoted() {
    Matcher quote = DOLLAR_QUOTE.matcher(text).region(at, text.length());
    if (!quote.lookingAt()) {
      return false;
    }
    int end = text.indexOf(quote.group(), quote.end());
    if (end < 0) {
      throw unterminated();
    }
    at = end + quote.group().length();
    return true;
  }

  private static TableException unterminated() {
    return SqlState.SYNTAX_ERROR.error("syntax error: a closing quote is missing");
  }

  private void skipWhile(IntPredicate isSkipped) {
    while (at < text.length() && isSkipped.test(text.charAt(at))) {
      at++;
    }
  }

  private static boolean isDigit(int c) {
    return c >= '0' && c <= '9';
  }

  private static boolean isInWord(int c) {
    return Character.isLetterOrDigit(c)
        || c == '_'
        || c == '$'
        || (c > 127 && !Character.isWhitespace(c));
  }
}
