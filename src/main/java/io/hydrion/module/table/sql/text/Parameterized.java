package io.hydrion.module.table.sql.text;

import io.hydrion.module.table.Column;
import io.hydrion.module.table.data.Numerics;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.plan.Plan.Scan;
import java.time.LocalDate;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A simple lookup query whose literals have been replaced by parameters, so that one cached plan
 * serves all values.
 *
 * <p>Literals and parameters follow different typing rules. The rewrite is therefore limited to
 * queries where it cannot change the meaning or fail: a single-table SELECT whose WHERE is an AND
 * of columns compared with values of their own types.
 *
 * <p>Planning each lookup takes about 2,700 µs of CPU, against 29 µs with a shared plan. The
 * rewrite works on text, because Calcite's parser needs a thread with a large stack, and a lookup
 * runs on its client's thread.
 */
public record Parameterized(String text, List<String> parameters) {
  private static final int LENGTH_MAX = 4096;

  /**
   * Matches a name, number, string or symbol. It deliberately does not match comments, parameters,
   * prefixed strings or other quoting styles, which Calcite might tokenize differently.
   */
  private static final Pattern TOKEN =
      Pattern.compile(
          "[ \\t\\r\\n]*+((?:[A-Za-z_]\\w*+(?![\"'&])|\\d++(?:\\.\\d++)?+(?![\\w.])"
              + "|(?:'[^']*+')++|(?:\"[^\"\\\\]*+\")++"
              + "|<[=>]|[>!]=|-(?!-)|/(?![*/])|[(),.*+%|:;<=>]))");

  /** Names that SQL reads as constants or functions, even if a column has the same name. */
  private static final Pattern RESERVED =
      Pattern.compile("(?i)TRUE|FALSE|NULL|UNKNOWN|PI|(\\w+_)?USER|CURRENT_\\w+|LOCALTIME(STAMP)?");

  private static final Pattern DAY = Pattern.compile("[12]\\d{3}-\\d\\d-\\d\\d");
  private static final Pattern TIME =
      Pattern.compile(DAY.pattern() + " ([01]\\d|2[0-3]):[0-5]\\d:[0-5]\\d(\\.\\d{1,6})?");

  /**
   * The maximum digits of an F64 literal that is replaced by a parameter. Up to this length, both
   * forms convert to the same double.
   */
  private static final int DOUBLE_DIGITS = 15;

  /**
   * Replaces a statement's literals with parameters, or returns null if it is not a simple
   * single-table lookup.
   */
  public static @Nullable Parameterized of(String text, List<Scan> tables) {
    if (tables.isEmpty() || text.length() > LENGTH_MAX) {
      return null;
    }
    List<Token> tokens = new ArrayList<>();
    Matcher matcher = TOKEN.matcher(text);
    int end = 0;
    while (matcher.region(end, text.length()).lookingAt()) {
      end = matcher.end();
      tokens.add(new Token(matcher.group(1), matcher.start(1), end));
    }
    return text.substring(end).isBlank() ? new Parser(text, tokens, tables).statement() : null;
  }

  private record Token(String text, int start, int end) {
    boolean is(String word) {
      return text.equalsIgnoreCase(word);
    }

    boolean isName() {
      return text.startsWith("\"") || text.startsWith("_") || Character.isLetter(text.charAt(0));
    }

    String unquoted(String quote) {
      return text.startsWith(quote)
          ? text.substring(1, text.length() - 1).replace(quote + quote, quote)
          : text;
    }
  }

  /**
   * A recursive-descent parser for simple lookup queries. Each method parses one grammar rule, and
   * returns whether it matched.
   */
  private static final class Parser {
    private static final Token END = new Token(";", 0, 0);

    private final String text;
    private final List<Token> tokens;
    private final List<Scan> tables;
    private final StringBuilder template = new StringBuilder();
    private final List<String> values = new ArrayList<>();
    private List<Column> columns = List.of();
    private int at;
    private int copied;

    Parser(String text, List<Token> tokens, List<Scan> tables) {
      this.text = text;
      this.tokens = tokens;
      this.tables = tables;
    }

    private Token peek() {
      return at < tokens.size() ? tokens.get(at) : END;
    }

    private Token next() {
      Token token = peek();
      at++;
      return token;
    }

    private boolean accept(String... words) {
      for (String word : words) {
        if (peek().is(word)) {
          at++;
          return true;
        }
      }
      return false;
    }

    @Nullable Parameterized statement() {
      if (!accept("SELECT") || tokens.stream().filter(t -> t.is("SELECT")).count() > 1 || !from()) {
        return null;
      }
      boolean isBracketed = accept("(");
      do {
        if (!condition()) {
          return null;
        }
      } while (accept("AND"));
      return !values.isEmpty()
              && (!isBracketed || accept(")"))
              && accept(";", "GROUP", "ORDER", "LIMIT", "OFFSET", "FETCH")
          ? new Parameterized(template.append(text, copied, text.length()).toString(), values)
          : null;
    }

    /** Parses the select list and the FROM clause, up to and including the WHERE keyword. */
    private boolean from() {
      int depth = 0;
      while (at < tokens.size() && !(depth == 0 && peek().is("FROM"))) {
        Token token = next();
        depth += token.is("(") ? 1 : token.is(")") ? -1 : 0;
      }
      if (!accept("FROM") || !table()) {
        return false;
      }
      if (accept("AS") || !peek().is("WHERE")) {
        return next().isName() && accept("WHERE");
      }
      return accept("WHERE");
    }

    private boolean table() {
      String name = next().unquoted("\"");
      List<Scan> named = tables.stream().filter(it -> it.name().equalsIgnoreCase(name)).toList();
      if (named.size() == 1) {
        columns = named.getFirst().schema().columns();
      }
      return named.size() == 1;
    }

    private boolean condition() {
      Type type = column();
      if (type == null) {
        return false;
      }
      if (accept("IS")) {
        return accept("NULL") || (accept("NOT") && accept("NULL"));
      }
      if (accept("BETWEEN")) {
        return value(type) && accept("AND") && value(type);
      }
      if (accept("IN")) {
        boolean isList = accept("(") && value(type);
        while (isList && accept(",")) {
          isList = value(type);
        }
        return isList && accept(")");
      }
      return accept("=", "<>", "!=", "<", "<=", ">", ">=") && value(type);
    }

    private @Nullable Type column() {
      Token name = next();
      if (name.isName() && accept(".")) {
        name = next();
      }
      if (!name.isName() || RESERVED.matcher(name.text).matches()) {
        return null;
      }
      String wanted = name.unquoted("\"");
      for (Column column : columns) {
        if (column.name().equalsIgnoreCase(wanted)) {
          return column.type();
        }
      }
      return null;
    }

    private boolean value(Type type) {
      if (type.kind() == Type.Kind.BOOL) {
        // Do not replace boolean literals with parameters: their two values need only two cached
        // plans.
        return accept("TRUE", "FALSE");
      }
      int start = peek().start;
      String value =
          switch (type.kind()) {
            case I16, I32, I64 -> number(Type.MAX_PRECISION, 0, Type.MAX_PRECISION);
            case DECIMAL -> number(type.precision() - type.scale(), type.scale(), type.precision());
            case NUMERIC -> number(Numerics.DIGITS_MAX, Numerics.DIGITS_MAX, Numerics.DIGITS_MAX);
            case F64 -> number(DOUBLE_DIGITS, DOUBLE_DIGITS, DOUBLE_DIGITS);
            case TEXT -> string();
            case DATE -> time("DATE", DAY);
            case TIMESTAMP -> time("TIMESTAMP", TIME);
            case TIMESTAMPTZ -> time("TIMESTAMPTZ", TIME);
            case BOOL, F32, BYTES -> null;
          };
      if (value == null) {
        return false;
      }
      values.add(value);
      template.append(text, copied, start).append('?');
      copied = tokens.get(at - 1).end;
      return true;
    }

    /**
     * Parses a number, or returns null if it exceeds the limits on its integer, fractional or total
     * digits.
     */
    private @Nullable String number(int wholeMax, int fractionMax, int digitsMax) {
      String sign = accept("-") ? "-" : "";
      String digits = next().text;
      int point = digits.indexOf('.');
      int whole = point < 0 ? digits.length() : point;
      int fraction = point < 0 ? 0 : digits.length() - point - 1;
      boolean fits = whole <= wholeMax && fraction <= fractionMax && whole + fraction <= digitsMax;
      return Character.isDigit(digits.charAt(0)) && fits ? sign + digits : null;
    }

    private @Nullable String string() {
      Token token = next();
      return token.text.startsWith("'") ? token.unquoted("'") : null;
    }

    private @Nullable String time(String keyword, Pattern format) {
      accept(keyword);
      String value = string();
      if (value == null || !format.matcher(value).matches()) {
        return null;
      }
      try {
        LocalDate.parse(value.substring(0, "2000-01-01".length()));
        return value;
      } catch (DateTimeParseException e) {
        return null;
      }
    }
  }
}
