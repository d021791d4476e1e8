package io.hydrion.module.table.sql;

import io.hydrion.module.table.data.SqlState;
import io.hydrion.util.Bytes;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.apache.calcite.sql.parser.babel.SqlBabelParserImpl;
import org.apache.calcite.sql.parser.babel.Token;

/** Rewrites the tokens of PostgreSQL's spellings into those that Calcite's grammar has. */
final class PostgresSyntax {
  static final String ARRAY = "$ARRAY";

  /** Marks the list after IN that was written as {@code ARRAY[1, 2]}. */
  static final String ELEMENTS = "$ELEMENTS";

  private static final Pattern PLACEHOLDER = Pattern.compile("\\?|\\$\\d+");

  private static final String[] ARRAY_CAST = {"::", "\\w+", "\\[", "]"};

  private PostgresSyntax() {}

  static boolean isPlaceholder(Token token) {
    return PLACEHOLDER.matcher(token.image).matches();
  }

  /** Rewrites a statement in place. Its last token is the end of the input. */
  static void respell(List<Token> all) {
    for (int i = 0; i + 1 < all.size(); i++) {
      List<Token> rest = all.subList(i, all.size());
      if (rest.getFirst().kind == SqlBabelParserImpl.INFIX_CAST
          && startsWith(rest, "::", "JSONB?", "->")) {
        if (!remove(rest, "::", "JSON")) { // JSON is kept as TEXT
          throw SqlState.FEATURE_NOT_SUPPORTED.error(
              "there is no JSONB, which would reformat the text: use ::JSON");
        }
      }
      literal(rest.getFirst());
      if (isPlaceholder(rest.getFirst())) {
        rest.getFirst().kind = SqlBabelParserImpl.HOOK;
      }

      switch (Bytes.upper(rest.getFirst().image)) {
        case "TIMESTAMP", "TIMESTAMPTZ" -> timestamp(rest);
        case "LIMIT", "OFFSET" -> count(rest.subList(1, rest.size()));
        case "->" -> arrow(rest);
        case "FETCH" -> count(rest.subList(2, rest.size()));
        case "=", "<>", "!=" -> array(rest);
        default -> {}
      }
    }
    for (int i = 0; i + 1 < all.size(); i++) {
      timeZone(all.subList(i, all.size()));
    }
  }

  /** Marks {@code 2.} as a decimal, and refuses the literals of CHAR and of bit strings. */
  private static void literal(Token token) {
    if (token.kind == SqlBabelParserImpl.DECIMAL_NUMERIC_LITERAL && token.image.endsWith(".")) {
      token.kind = SqlBabelParserImpl.APPROX_NUMERIC_LITERAL;
      token.image += "e0";
    } else if (token.kind == SqlBabelParserImpl.PREFIXED_STRING_LITERAL) {
      throw Scalars.unsupported(token.image);
    } else if (token.kind == SqlBabelParserImpl.BINARY_STRING_LITERAL) {
      throw SqlState.FEATURE_NOT_SUPPORTED.error(
          "there are no bit strings such as X'1f': write bytes as '\\x1f'::BYTEA");
    }
  }

  /**
   * Turns {@code a AT TIME ZONE b} into the subscript {@code a[TIMEZONE(b)]}, which {@link
   * Rewrites} turns into a call with both operands.
   */
  private static void timeZone(List<Token> tokens) {
    Token place = tokens.getFirst();
    if (place.kind != SqlBabelParserImpl.AT || !remove(tokens, "AT", "TIME", "ZONE")) {
      return;
    }
    int end = ColumnNames.endOfOperand(tokens, Tokens.closers(tokens), 0);
    if (end >= tokens.size()) {
      throw SqlState.SYNTAX_ERROR.error("AT TIME ZONE needs a zone");
    }
    subscript(tokens, end, "TIMEZONE", place);
  }

  /** Wraps the first tokens in a call, and the call in square brackets. */
  private static void subscript(List<Token> tokens, int count, String function, Token place) {
    Token name = Tokens.token(SqlBabelParserImpl.IDENTIFIER, place);
    name.image = function;
    tokens.addAll(
        count, Tokens.tokens(place, SqlBabelParserImpl.RPAREN, SqlBabelParserImpl.RBRACKET));
    tokens.addAll(
        0,
        List.of(
            Tokens.token(SqlBabelParserImpl.LBRACKET, place),
            name,
            Tokens.token(SqlBabelParserImpl.LPAREN, place)));
  }

  /**
   * Reduces the names of timestamp types to one word, and turns {@code TIMESTAMPTZ 'text'} into a
   * cast.
   */
  private static void timestamp(List<Token> tokens) {
    Token type = tokens.getFirst();
    List<Token> rest = tokens.subList(1, tokens.size());
    remove(rest, "\\(", "6", "\\)");
    if (!remove(rest, "WITHOUT", "TIME", "ZONE") && remove(rest, "WITH", "TIME", "ZONE")) {
      type.kind = SqlBabelParserImpl.IDENTIFIER;
      type.image = "TIMESTAMPTZ";
    }
    if (startsWith(tokens, "TIMESTAMPTZ", "'.*")) {
      tokens.addAll(
          0, List.of(tokens.remove(1), Tokens.token(SqlBabelParserImpl.INFIX_CAST, type)));
    }
  }

  /**
   * Removes the brackets, quotes and cast that drivers put around a number of rows: {@code
   * ('5'::int4)}, {@code $1::INTEGER}.
   */
  private static void count(List<Token> tokens) {
    String value = "\\?|\\$?\\d+|'\\d+'";
    String integer = "INT[248]?|INTEGER|BIGINT";
    int at = startsWith(tokens, "\\(") ? 1 : 0;
    if (!startsWith(tokens.subList(at, tokens.size()), value)) {
      return;
    }
    Token count = tokens.get(at);
    remove(tokens.subList(at + 1, tokens.size()), "::", integer);
    if (remove(tokens, "\\(", value, "\\)")) {
      tokens.addFirst(count);
    }
    if (count.kind == SqlBabelParserImpl.QUOTED_STRING) {
      count.kind = SqlBabelParserImpl.UNSIGNED_INTEGER_LITERAL;
      count.image = count.image.replace("'", "");
    }
  }

  /**
   * Turns {@code = ANY (array)} into IN, and {@code <> ALL (array)} into NOT IN. Drivers write the
   * array as {@code ARRAY[1, 2]}, or as a string or parameter like <code>{1,2}</code>, which is
   * marked by a call of {@link #ARRAY}. Its second argument is the name of the elements' type,
   * which is empty without a cast.
   */
  private static void array(List<Token> tokens) {
    Token sign = tokens.getFirst();
    boolean isNegated = !sign.image.equals("=");
    if (!startsWith(
        tokens, ".*", isNegated ? "ALL" : "ANY|SOME", "\\(", "ARRAY|'.*|" + PLACEHOLDER)) {
      return;
    }
    List<Token> array = tokens.subList(3, tokens.size());
    if (remove(array, "ARRAY", "\\[")) {
      array.stream()
          .filter(token -> token.image.equals("]"))
          .findFirst()
          .ifPresent(
              end -> array.set(array.indexOf(end), Tokens.token(SqlBabelParserImpl.RPAREN, end)));
      Token name = Tokens.token(SqlBabelParserImpl.IDENTIFIER, sign);
      name.image = ELEMENTS;
      if (startsWith(array, "\\)")) {
        array.removeFirst();
      } else {
        array.addAll(0, List.of(name, Tokens.token(SqlBabelParserImpl.LPAREN, sign)));
      }
    } else {
      List<Token> cast = array.subList(1, array.size());
      String typeName = startsWith(cast, ARRAY_CAST) ? Bytes.upper(cast.get(1).image) : "";
      remove(cast, ARRAY_CAST);
      Token type = Tokens.token(SqlBabelParserImpl.QUOTED_STRING, sign);
      type.image = "'" + typeName + "'";
      Token name = Tokens.token(SqlBabelParserImpl.IDENTIFIER, sign);
      name.image = ARRAY;
      array.addAll(1, Tokens.tokens(sign, SqlBabelParserImpl.COMMA, SqlBabelParserImpl.RPAREN));
      array.add(2, type);
      array.addAll(0, List.of(name, Tokens.token(SqlBabelParserImpl.LPAREN, sign)));
    }
    tokens.set(1, Tokens.token(SqlBabelParserImpl.IN, sign));
    if (isNegated) {
      tokens.set(0, Tokens.token(SqlBabelParserImpl.NOT, sign));
    } else {
      tokens.removeFirst();
    }
  }

  /**
   * Turns {@code a -> b} and {@code a ->> b} into subscripts such as {@code a[JSON_EXTRACT(b)]},
   * which {@link Rewrites} turns into calls with both operands.
   */
  private static void arrow(List<Token> tokens) {
    Token sign = tokens.removeFirst();
    String suffix = remove(tokens, ">") ? "_STRING" : "";
    Token operand = tokens.getFirst();
    boolean isIndex = operand.kind == SqlBabelParserImpl.UNSIGNED_INTEGER_LITERAL;
    if (isIndex) {
      operand.kind = SqlBabelParserImpl.QUOTED_STRING;
      operand.image = "'$[" + operand.image + "]'";
    } else if (operand.kind != SqlBabelParserImpl.QUOTED_STRING && !isPlaceholder(operand)) {
      throw Scalars.unsupported("-> without a string, an index or a parameter after it");
    }
    subscript(tokens, 1, (isIndex ? "JSON_EXTRACT" : "$JSON_MEMBER") + suffix, sign);
  }

  /** Returns whether the first tokens match some regular expressions, in any letter case. */
  static boolean startsWith(List<Token> tokens, String... patterns) {
    return tokens.size() > patterns.length
        && IntStream.range(0, patterns.length)
            .allMatch(i -> tokens.get(i).image.matches("(?is)" + patterns[i]));
  }

  /** Removes the first tokens if they match, and returns whether they did. */
  static boolean remove(List<Token> tokens, String... patterns) {
    boolean isThere = startsWith(tokens, patterns);
    if (isThere) {
      tokens.subList(0, patterns.length).clear();
    }
    return isThere;
  }
}
