package io.hydrion.module.table.sql;

import static java.util.stream.Collectors.joining;

import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.util.text.Printable;
import io.hydrion.util.text.Spelling;
import java.util.List;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.calcite.sql.parser.SqlParserPos;
import org.apache.calcite.sql.parser.babel.SqlBabelParserImpl;
import org.apache.calcite.sql.parser.babel.Token;
import org.apache.calcite.sql.parser.babel.TokenMgrError;

/** Words the errors of Calcite's lexer and parser for the person who wrote the statement. */
final class SyntaxErrors {
  /** The keywords that are suggested for a misspelled word. */
  private static final List<String> KEYWORDS =
      List.of(
          ("SELECT DISTINCT FROM JOIN LEFT INNER WHERE AND BETWEEN LIKE GROUP HAVING ORDER DESC"
                  + " LIMIT OFFSET UNION WHEN THEN ELSE")
              .split(" "));

  private static final Pattern LEXICAL =
      Pattern.compile("at line (\\d+), column (\\d+)\\.\\s+Encountered: \".+?\" \\((\\d+)\\)");

  private SyntaxErrors() {}

  /** Returns the error for a character that begins no token. */
  static TableException of(TokenMgrError error) {
    String message = String.valueOf(error.getMessage());
    Matcher found = LEXICAL.matcher(message);
    return found.find()
        ? at(
            Integer.parseInt(found.group(1)),
            Integer.parseInt(found.group(2)),
            near(Character.toString(Integer.parseInt(found.group(3)))))
        : SqlState.SYNTAX_ERROR.error("%s", message);
  }

  /**
   * Returns the error for a statement that the parser has given up on.
   *
   * @param tokens those of the statement, including the end of the input
   * @param parses tells whether a corrected statement is well-formed
   */
  static TableException of(List<Token> tokens, SqlParserPos place, Predicate<String> parses) {
    int index = 0;
    while (index + 1 < tokens.size() && isBefore(tokens.get(index), place)) {
      index++;
    }
    // A misspelled keyword may pass for an alias, so that the parser stops only at the next token.
    // With its lookahead, it may also stop one token early.
    for (Token word : tokens.subList(Math.max(0, index - 1), Math.min(index + 2, tokens.size()))) {
      for (String keyword : KEYWORDS) {
        if (word.kind == SqlBabelParserImpl.IDENTIFIER
            && Spelling.resembles(word.image, keyword)
            && parses.test(replace(tokens, word, keyword))) {
          return at(word, ": did you mean " + keyword + "?");
        }
      }
    }
    Token token = tokens.get(index);
    if (tokens.stream().skip(index).allMatch(SyntaxErrors::isEnd)) {
      return at(tokens.get(Math.max(0, index - 1)), ": the statement is incomplete");
    }
    return at(token, isEnd(token) ? ": send one statement at a time" : "");
  }

  private static boolean isBefore(Token token, SqlParserPos place) {
    return token.beginLine == place.getLineNum()
        ? token.beginColumn < place.getColumnNum()
        : token.beginLine < place.getLineNum();
  }

  private static boolean isEnd(Token token) {
    return token.kind == SqlBabelParserImpl.EOF || token.kind == SqlBabelParserImpl.SEMICOLON;
  }

  private static String replace(List<Token> tokens, Token word, String keyword) {
    return tokens.stream()
        .map(each -> each.equals(word) ? keyword : each.image)
        .collect(joining(" "));
  }

  private static TableException at(Token token, String advice) {
    return at(token.beginLine, token.beginColumn, near(token.image) + advice);
  }

  private static TableException at(int line, int column, String reason) {
    return SqlState.SYNTAX_ERROR.error("line %s, column %s: %s", line, column, reason);
  }

  private static String near(String text) {
    return "syntax error at or near \"" + Printable.abbreviate(text, 64) + "\"";
  }
}
