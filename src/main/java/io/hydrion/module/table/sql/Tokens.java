package io.hydrion.module.table.sql;

import io.hydrion.module.table.data.TableException;
import io.hydrion.util.Bytes;
import java.io.Reader;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.apache.calcite.sql.parser.SqlAbstractParserImpl;
import org.apache.calcite.sql.parser.babel.SqlBabelParserImpl;
import org.apache.calcite.sql.parser.babel.Token;

/**
 * Rewrites tokens between Calcite's lexer and parser, to support syntax that its grammar lacks.
 * Working on tokens keeps error positions pointing into the original statement.
 */
final class Tokens {
  /**
   * Names to parse as ordinary functions. Calcite's grammar has special syntax for them, and would
   * mistake some arguments for time units.
   */
  private static final Pattern PLAIN_FUNCTION =
      Pattern.compile("(?i)DATE_?DIFF|DATE_PART|IF|TRANSLATE");

  /**
   * Keywords to accept as identifiers. They are common column names, but Calcite reserves them for
   * literals or for features that we do not support.
   */
  private static final Pattern NAME =
      Pattern.compile(
          "(?i)DATE|TIME|TIMESTAMP|DATETIME|UUID|CALL|CURSOR|FINAL|GRANT|MEASURE|NEW|ORDINAL"
              + "|PATTERN|RUNNING|SKIP|SNAPSHOT|STREAM|VARIANT|(MON|TUES|WEDNES|THURS|FRI|SATUR|SUN)DAY");

  /** Matches the tokens that may follow GROUP BY ALL or ORDER BY ALL. */
  private static final Pattern AFTER_ALL =
      Pattern.compile(
          "(?i)HAVING|WINDOW|QUALIFY|ORDER|LIMIT|OFFSET|FETCH|UNION|EXCEPT|INTERSECT|ASC|DESC|NULLS|\\)|");

  private static final Pattern CAST = Pattern.compile("(?i)(TRY_|SAFE_)?CAST");
  private static final Pattern UNIT =
      Pattern.compile("(?i)(YEAR|QUARTER|MONTH|WEEK|DAY|HOUR|MINUTE|SECOND)S?");
  private static final Pattern BARE_NUMBER = Pattern.compile("'[-+\\d.\\s]+'");
  private static final Pattern SMALL_UNIT = Pattern.compile("(?i)(MILLI|MICRO)SECONDS?");

  private static final List<Integer> CAST_TO_INTERVAL =
      List.of(
          SqlBabelParserImpl.CAST,
          SqlBabelParserImpl.LPAREN,
          SqlBabelParserImpl.QUOTED_STRING,
          SqlBabelParserImpl.AS,
          SqlBabelParserImpl.INTERVAL,
          SqlBabelParserImpl.RPAREN);

  /**
   * The tokens of IGNORE NULLS written inside a function's parentheses. Calcite's grammar expects
   * it after the closing parenthesis.
   */
  private static final List<Integer> IGNORE_NULLS_INSIDE =
      List.of(SqlBabelParserImpl.IGNORE, SqlBabelParserImpl.NULLS, SqlBabelParserImpl.RPAREN);

  private static final List<Integer> DISTINCT_ON =
      List.of(
          SqlBabelParserImpl.SELECT,
          SqlBabelParserImpl.DISTINCT,
          SqlBabelParserImpl.ON,
          SqlBabelParserImpl.LPAREN);

  private Tokens() {}

  /** Creates a Calcite parser that is preloaded with the statement's rewritten tokens. */
  static SqlAbstractParserImpl parser(Reader text) {
    SqlBabelParserImpl parser = (SqlBabelParserImpl) SqlBabelParserImpl.FACTORY.getParser(text);
    parser.switchTo(SqlAbstractParserImpl.LexicalState.DQID);
    List<Token> all = new ArrayList<>();
    do {
      all.add(parser.token_source.getNextToken());
    } while (all.getLast().kind != SqlBabelParserImpl.EOF);
    if (all.size() == 1) {
      throw TableException.invalid("there is no query");
    }
    PostgresSyntax.respell(all);
    SampleClauses.respell(all);
    for (int i = 0; i + 2 < all.size(); i++) {
      respell(all.subList(i, all.size()));
    }
    respellWords(all);

    checkComparisons(all);
    addMissingTables(all);
    respellBrackets(all);
    Token last = parser.token;
    for (Token token : all) {
      last.next = token;
      last = token;
    }
    return parser;
  }

  /**
   * Reclassifies the words that Calcite's grammar would confuse between identifiers and keywords.
   * Type names in casts are left unchanged.
   */
  private static void respellWords(List<Token> tokens) {
    BitSet isCast = new BitSet(); // per parenthesis depth: whether it belongs to a CAST
    int depth = tokens.getFirst().kind == SqlBabelParserImpl.LPAREN ? 1 : 0;
    for (int i = 1; i + 1 < tokens.size() && depth >= 0; i++) {
      Token before = tokens.get(i - 1);
      if (tokens.get(i).kind == SqlBabelParserImpl.LPAREN) {
        isCast.set(++depth, CAST.matcher(before.image).matches());
      } else if (tokens.get(i).kind == SqlBabelParserImpl.RPAREN) {
        depth--;
      } else if (before.kind != SqlBabelParserImpl.AS || !isCast.get(depth)) {
        respellWord(before, tokens.subList(i, tokens.size()));
      }
    }
  }

  /**
   * Reclassifies or rejects the word at the start of a token list, which must have at least two
   * tokens.
   */
  private static void respellWord(Token before, List<Token> tokens) {
    Token word = tokens.get(0);
    Token next = tokens.get(1);
    if (NAME.matcher(word.image).matches()
        && !isString(next)
        && next.kind != SqlBabelParserImpl.ZONE
        && next.kind != SqlBabelParserImpl.LPAREN) {
      word.kind = SqlBabelParserImpl.IDENTIFIER;
    }
    if (word.image.regionMatches(true, 0, "U&", 0, 2)
        && (word.image.contains("\\+") || next.kind == SqlBabelParserImpl.UESCAPE)) {
      throw Scalars.unsupported(word.image); // Calcite misreads six-digit Unicode escapes
    }
    if (word.image.startsWith("_")
        && Character.isDigit(before.image.charAt(before.image.length() - 1))
        && before.endLine == word.beginLine
        && before.endColumn + 1 == word.beginColumn) {
      throw TableException.invalid("a number can't contain _");
    }
    switch (Bytes.upper(word.image)) {
      // Calcite's CURRENT_TIMESTAMP has no zone.
      case "CURRENT_TIMESTAMP" -> {
        if (before.kind != SqlBabelParserImpl.AS && next.kind != SqlBabelParserImpl.LPAREN) {
          tokens.addAll(1, tokens(word, SqlBabelParserImpl.LPAREN, SqlBabelParserImpl.RPAREN));
        }
        word.kind = SqlBabelParserImpl.IDENTIFIER;
      }
      case "SEMI", "ANTI" -> {
        if (next.kind == SqlBabelParserImpl.JOIN) {
          throw TableException.invalid("there is no %s JOIN in SQL: use EXISTS", word.image);
        }
      }
      case "ALL" -> {
        if (before.kind == SqlBabelParserImpl.BY && AFTER_ALL.matcher(next.image).matches()) {
          word.kind = SqlBabelParserImpl.IDENTIFIER;
        }
      }

      case "COUNT" -> {
        if (next.kind == SqlBabelParserImpl.LPAREN
            && tokens.get(2).kind == SqlBabelParserImpl.RPAREN) {
          tokens.add(2, token(SqlBabelParserImpl.STAR, next));
        }
      }
      case "UNKNOWN" -> word.kind = SqlBabelParserImpl.IDENTIFIER;
      case "IS" -> {
        Token value = next.kind == SqlBabelParserImpl.NOT ? tokens.get(2) : next;
        if (value.kind == SqlBabelParserImpl.UNKNOWN) {
          tokens.set(tokens.indexOf(value), token(SqlBabelParserImpl.NULL, value));
        }
      }
      case "ARRAY" -> {
        if (before.kind == SqlBabelParserImpl.RBRACKET) {
          throw Scalars.unsupported("ARRAY");
        }
      }
      case "SECOND" -> {
        if (next.kind == SqlBabelParserImpl.LPAREN
            && (isString(before) || before.kind == SqlBabelParserImpl.TO)) {
          throw Scalars.unsupported("an interval with a precision");
        }
      }
      case "ISNULL", "NOTNULL" -> {
        if (before.kind != SqlBabelParserImpl.AS
            && before.kind != SqlBabelParserImpl.DOT
            && next.kind != SqlBabelParserImpl.LPAREN) {
          tokens.set(0, token(SqlBabelParserImpl.NULL, word));
          if (word.image.equalsIgnoreCase("NOTNULL")) {
            tokens.addFirst(token(SqlBabelParserImpl.NOT, word));
          }
          tokens.addFirst(token(SqlBabelParserImpl.IS, word));
        }
      }
      default -> {}
    }
  }

  /**
   * Rejects chained comparisons such as {@code a IS DISTINCT FROM b < c} and {@code a < b = ANY
   * (...)}, which Calcite groups unconventionally. This must use the tokens, because the syntax
   * tree does not record parentheses.
   */
  private static void checkComparisons(List<Token> tokens) {
    // These bit sets are indexed by the nesting depth of parentheses and CASE.
    BitSet isCompared = new BitSet();
    BitSet awaitsAnd = new BitSet();
    int depth = 0;
    for (int i = 1; i < tokens.size(); i++) {
      switch (Bytes.upper(tokens.get(i).image)) {
        case "(", "CASE" -> isCompared.clear(++depth);
        case ")", "END" -> depth = Math.max(0, depth - 1);
        case "=", "<>", "!=", "<", "<=", ">", ">=", "<=>" -> {
          if (isCompared.get(depth)) {
            throw TableException.invalid(
                "a chain of comparisons needs brackets, as in (a < b) = c");
          }
          isCompared.set(depth);
        }
        case "FROM" -> isCompared.set(depth, tokens.get(i - 1).kind == SqlBabelParserImpl.DISTINCT);
        case "LIKE", "ILIKE", "~" -> isCompared.set(depth);
        case "BETWEEN" -> {
          isCompared.set(depth);
          awaitsAnd.set(depth);
        }
        case "AND" -> (awaitsAnd.get(depth) ? awaitsAnd : isCompared).clear(depth);
        case ",", "OR", "IS", "WHEN", "THEN", "ELSE" -> isCompared.clear(depth);
        case "SELECT", "ON", "WHERE", "BY", "HAVING", "QUALIFY" -> isCompared.clear(depth);
        default -> {}
      }
    }
  }

  /**
   * Maps each opening bracket to the token index of its closing one, and each CASE to its END.
   * Every other token maps to its own index.
   */
  static int[] closers(List<Token> tokens) {
    int[] closers = new int[tokens.size()];
    Deque<Integer> open = new ArrayDeque<>();
    for (int i = 0; i < closers.length; i++) {
      closers[i] = i;
      boolean isKeyword =
          i == 0
              || (tokens.get(i - 1).kind != SqlBabelParserImpl.AS
                  && tokens.get(i - 1).kind != SqlBabelParserImpl.DOT);
      switch (tokens.get(i).kind) {
        case SqlBabelParserImpl.LPAREN, SqlBabelParserImpl.LBRACKET -> open.push(i);
        case SqlBabelParserImpl.RPAREN, SqlBabelParserImpl.RBRACKET -> {
          if (!open.isEmpty()) {
            closers[open.pop()] = i;
          }
        }
        case SqlBabelParserImpl.CASE -> {
          if (isKeyword) {
            open.push(i);
          }
        }
        case SqlBabelParserImpl.END -> {
          if (isKeyword
              && !open.isEmpty()
              && tokens.get(open.peek()).kind == SqlBabelParserImpl.CASE) {
            closers[open.pop()] = i;
          }
        }
        default -> {}
      }
    }
    return closers;
  }

  /**
   * Turns DISTINCT ON and its keys into the first select item, for {@link Shorthands} to expand.
   * Also wraps GENERATE_SERIES and RANGE in TABLE(), because Calcite would otherwise parse some
   * arguments as column definitions.
   */
  private static void respellBrackets(List<Token> tokens) {
    int[] closers = closers(tokens);
    Map<Integer, Integer> kindsBehind = new HashMap<>();
    List<Token> all = new ArrayList<>(tokens.subList(0, 1));
    for (int i = 1; i < tokens.size(); i++) {
      Token token = tokens.get(i);
      if (startsWith(tokens.subList(i - 1, tokens.size()), DISTINCT_ON)) {
        tokens.get(i + 1).kind = SqlBabelParserImpl.IDENTIFIER;
        tokens.get(i + 1).image = Shorthands.DISTINCT_ON;
        kindsBehind.put(closers[i + 2], SqlBabelParserImpl.COMMA);
        continue;
      }
      if (Series.isName(token.image)
          && tokens.get(i + 1).kind == SqlBabelParserImpl.LPAREN
          && tokens.get(i - 1).image.matches("(?i)FROM|JOIN|,")) {
        token.kind = SqlBabelParserImpl.IDENTIFIER;
        all.addAll(tokens(token, SqlBabelParserImpl.TABLE, SqlBabelParserImpl.LPAREN));
        kindsBehind.put(closers[i + 1], SqlBabelParserImpl.RPAREN);
      }
      all.add(token);
      Integer kind = kindsBehind.get(i);
      if (kind != null) {
        all.add(token(kind, token));
      }
    }
    tokens.clear();
    tokens.addAll(all);
  }

  /**
   * Adds a one-row table to each SELECT that has WHERE but no FROM, which Calcite's grammar does
   * not allow.
   */
  private static void addMissingTables(List<Token> tokens) {
    // For each depth of brackets, whether a SELECT there has had no FROM so far.
    BitSet lacksTable = new BitSet();
    int depth = 0;
    for (int i = 0; i < tokens.size() && depth >= 0; i++) {
      Token token = tokens.get(i);
      switch (token.kind) {
        case SqlBabelParserImpl.LPAREN -> lacksTable.clear(++depth);
        case SqlBabelParserImpl.RPAREN -> depth--;
        case SqlBabelParserImpl.SELECT -> lacksTable.set(depth);
        case SqlBabelParserImpl.FROM -> {
          if (i > 0 && tokens.get(i - 1).kind != SqlBabelParserImpl.DISTINCT) {
            lacksTable.clear(depth);
          }
        }
        case SqlBabelParserImpl.WHERE -> {
          if (lacksTable.get(depth)) {
            lacksTable.clear(depth);
            tokens.addAll(
                i,
                tokens(
                    token,
                    SqlBabelParserImpl.FROM,
                    SqlBabelParserImpl.LPAREN,
                    SqlBabelParserImpl.VALUES,
                    SqlBabelParserImpl.TRUE,
                    SqlBabelParserImpl.RPAREN));
          }
        }
        default -> {}
      }
    }
  }

  /**
   * Rewrites syntax that Calcite lacks at the start of a token list, which must have at least three
   * tokens.
   */
  private static void respell(List<Token> tokens) {
    if (isString(tokens.get(0))
        && tokens.get(1).image.equals("::")
        && tokens.get(2).kind == SqlBabelParserImpl.INTERVAL) {
      tokens.remove(1);
      tokens.addFirst(tokens.remove(1));
    } else if (startsWith(tokens, CAST_TO_INTERVAL)) {
      List<Token> cast = tokens.subList(0, CAST_TO_INTERVAL.size());
      List<Token> interval = List.of(cast.get(4), cast.get(2));
      cast.clear();
      cast.addAll(interval);
    } else if (startsWith(tokens, IGNORE_NULLS_INSIDE)) {
      tokens.addFirst(tokens.remove(2));
    }
    Token first = tokens.get(0);
    Token second = tokens.get(1);
    Token third = tokens.get(2);
    if (first.image.equals("::")) {
      cast(tokens);
    }
    if (second.kind == SqlBabelParserImpl.LPAREN && PLAIN_FUNCTION.matcher(first.image).matches()) {
      first.kind = SqlBabelParserImpl.IDENTIFIER;
    }
    if (first.kind != SqlBabelParserImpl.INTERVAL) {
      return;
    }
    // Calcite requires a unit after an interval string, so add a dummy SECOND if the units are
    // inside the string.
    if (SMALL_UNIT.matcher(third.image).matches()
        && (isString(second) || second.kind == SqlBabelParserImpl.UNSIGNED_INTEGER_LITERAL)) {
      second.kind = SqlBabelParserImpl.QUOTED_STRING;
      second.image = "'" + second.image.replace("'", "") + " " + third.image + "'";
      tokens.set(2, token(SqlBabelParserImpl.SECOND, third));
    } else if (isString(second) && !UNIT.matcher(third.image).matches()) {
      if (BARE_NUMBER.matcher(second.image).matches()) {
        throw TableException.invalid("an interval needs a unit from YEAR to MICROSECOND");
      }
      tokens.add(2, token(SqlBabelParserImpl.SECOND, second));
    }
  }

  private static boolean startsWith(List<Token> tokens, List<Integer> kinds) {
    return tokens.stream().limit(kinds.size()).map(token -> token.kind).toList().equals(kinds);
  }

  private static boolean isString(Token token) {
    return token.kind == SqlBabelParserImpl.QUOTED_STRING;
  }

  /**
   * Fixes the precedence of {@code ::}, because Calcite would parse {@code a + b::INT} as {@code (a
   * + b)::INT}. The cast becomes a subscript, {@code b[CAST(NULL AS INT)]}, which {@link Rewrites}
   * later turns back into a cast.
   */
  private static void cast(List<Token> tokens) {
    int end = tokens.get(2).image.matches("(?i)PRECISION|VARYING") ? 3 : 2;
    if (tokens.get(end).kind == SqlBabelParserImpl.LPAREN) {
      // Include the type's parenthesized length, or precision and scale.
      end +=
          end + 2 < tokens.size() && tokens.get(end + 2).kind == SqlBabelParserImpl.COMMA ? 5 : 3;
    }
    if (end < tokens.size()) {
      Token sign = tokens.getFirst();
      tokens.addAll(end, tokens(sign, SqlBabelParserImpl.RPAREN, SqlBabelParserImpl.RBRACKET));
      tokens.removeFirst();
      tokens.addAll(
          0,
          tokens(
              sign,
              SqlBabelParserImpl.LBRACKET,
              SqlBabelParserImpl.CAST,
              SqlBabelParserImpl.LPAREN,
              SqlBabelParserImpl.NULL,
              SqlBabelParserImpl.AS));
    }
  }

  static List<Token> tokens(Token place, int... kinds) {
    return Arrays.stream(kinds).mapToObj(kind -> token(kind, place)).toList();
  }

  static Token token(int kind, Token place) {
    Token token = new Token();
    token.kind = kind;
    token.image = SqlBabelParserImpl.tokenImage[kind].replace("\"", "");
    token.beginLine = place.beginLine;
    token.beginColumn = place.beginColumn;
    token.endLine = place.endLine;
    token.endColumn = place.endColumn;
    return token;
  }
}
