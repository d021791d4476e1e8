package io.hydrion.module.table.sql.text;

import io.hydrion.module.table.Schema;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression.Literal;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.sql.text.SqlChange.Constant;
import io.hydrion.module.table.sql.text.SqlChange.Fragment;
import io.hydrion.module.table.sql.text.SqlChange.IfExists;
import io.hydrion.module.table.sql.text.SqlChange.Operand;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Splits a statement that changes a table into its clauses (decision 148). */
final class ChangeParser {
  private static final String WORD = "[\\p{L}_$][\\p{L}\\p{N}_$]*+";
  private static final String DIGITS = "(?:\\d++\\.?+\\d*+|\\.\\d++)(?:[eE][+-]?\\d++)?";
  static final Pattern TOKEN =
      Pattern.compile(
          String.join(
              "|",
              "(?<blank>\\s++|(?:--|//)[^\\r\\n]*+|/\\*.*?(?:\\*/|\\z))",
              "[eE]'(?:[^'\\\\]++|\\\\.|'')*+'",
              "(?:'[^']*+')++",
              "(?:\"[^\"]*+\")++",
              WORD,
              DIGITS,
              "."),
          Pattern.DOTALL);
  private static final Pattern NAME = Pattern.compile(WORD);
  private static final Pattern SIZED_TYPE =
      Pattern.compile("(DECIMAL|NUMERIC) .*|((VAR)?(CHAR|BINARY)|TEXT) \\d+|TIMESTAMP 6");
  private static final Pattern NUMBER = Pattern.compile("[+-]?" + DIGITS);

  /** The maximum length of a numeric literal that is parsed exactly. Longer literals become F64. */
  private static final int EXACT_LENGTH_MAX = 40;

  /** A token, its position, and how many placeholders precede it. */
  private record Token(String text, int start, int placeholders) {}

  private final String text;
  private final List<String> parameters;

  /** The statement's tokens, ending with an empty sentinel token. */
  private final List<Token> tokens = new ArrayList<>();

  private int at;

  ChangeParser(String text, List<String> parameters) {
    SourceText.checkLength(text);
    this.text = text;
    this.parameters = parameters;
    int placeholders = 0;
    for (Matcher found = TOKEN.matcher(text); found.find(); ) {
      SourceText.check(found.group());
      if (found.start("blank") < 0) {
        tokens.add(new Token(found.group(), found.start(), placeholders));
        placeholders += found.group().equals("?") ? 1 : 0;
      }
    }
    if (!tokens.isEmpty() && tokens.getLast().text.equals(";")) {
      tokens.removeLast();
    }
    tokens.add(new Token("", text.length(), placeholders));
    if (placeholders != parameters.size()) {
      throw TableException.invalid(
          "the statement has %d parameters, not %d", placeholders, parameters.size());
    }
  }

  SqlChange parse() {
    SqlChange change;
    if (accept("INSERT")) {
      change = insert();
    } else if (accept("UPDATE")) {
      change = update();
    } else if (accept("DELETE")) {
      change = delete();
    } else if (accept("CREATE")) {
      change = create();
    } else {
      expect("DROP", "TABLE");
      boolean mayBeMissing = accept("IF", "EXISTS");
      change = new SqlChange.Drop(name(), mayBeMissing);
    }
    if (!isAt("")) {
      throw unexpected("the end");
    }
    return change;
  }

  private SqlChange insert() {
    expect("INTO");
    String table = name();
    boolean isQuery = isAt("(", "SELECT") || isAt("(", "WITH") || isAt("(", "(");
    List<String> columns = isAt("(") && !isQuery ? distinct(bracketed(this::name)) : List.of();
    return new SqlChange.Insert(
        table,
        columns,
        accept("VALUES") ? new SqlChange.Tuples(list(() -> bracketed(this::operand))) : query());
  }

  private SqlChange update() {
    String table = name();
    String alias = accept("AS") || !isAt("SET") ? name() : table;
    expect("SET");
    List<String> columns = new ArrayList<>();
    List<Operand> values = new ArrayList<>();
    do {
      columns.add(name());
      expect("=");
      values.add(operand());
    } while (accept(","));
    return new SqlChange.Update(table, alias, distinct(columns), values, condition());
  }

  private SqlChange delete() {
    expect("FROM");
    String table = name();
    String alias =
        accept("AS") || !(isAt("WHERE") || isAt("LIMIT") || isAt("RETURNING") || isAt(""))
            ? name()
            : table;
    return new SqlChange.Update(table, alias, List.of(), List.of(), condition());
  }

  private SqlChange create() {
    IfExists ifExists = accept("OR", "REPLACE") ? IfExists.REPLACE : IfExists.FAIL;
    expect("TABLE");
    if (ifExists == IfExists.FAIL && accept("IF", "NOT", "EXISTS")) {
      ifExists = IfExists.KEEP;
    }
    String table = name();
    if (accept("AS")) {
      return new SqlChange.Create(table, ifExists, query());
    }
    Schema.Builder schema = Schema.builder();
    expect("(");
    do {
      if (isAt("LIKE")) {
        throw unexpected("a name");
      }
      String column = name();
      Type type = type();
      boolean hasDictionary = accept("DICT");
      schema.add(column, type, accept("NULL") || !accept("NOT", "NULL"), hasDictionary);
    } while (accept(","));
    expect(")");
    return new SqlChange.Create(table, ifExists, new SqlChange.Columns(schema.build()));
  }

  private Type type() {
    String name = accept("DOUBLE", "PRECISION") ? "F64" : Bytes.upper(name());
    String digits = isAt("(") ? String.join(",", bracketed(this::next)) : "";
    if (!digits.isEmpty() && !SIZED_TYPE.matcher(name + " " + digits).matches()) {
      throw TableException.invalid(
          "there is no type %s in tables", Printable.abbreviate(name + "(" + digits + ")", 64));
    }
    return switch (name) {
      case "BOOLEAN" -> Type.BOOL;
      case "TINYINT", "SMALLINT", "INT", "INTEGER" -> Type.I32;
      case "BIGINT" -> Type.I64;
      case "REAL" -> Type.F32;
      case "FLOAT", "DOUBLE" -> Type.F64;
      case "DECIMAL", "NUMERIC" ->
          Type.parse("DECIMAL(" + (digits.isEmpty() ? "18,3" : digits) + ")");
      case "CHAR", "VARCHAR" -> Type.TEXT;
      case "BINARY", "VARBINARY", "BLOB", "BYTEA" -> Type.BYTES;
      default -> Type.parse(name);
    };
  }

  private static List<String> distinct(List<String> columns) {
    Set<String> seen = new TreeSet<>(String.CASE_INSENSITIVE_ORDER);
    for (String column : columns) {
      if (!seen.add(column)) {
        throw TableException.invalid("column '%s' is named twice", column);
      }
    }
    return columns;
  }

  // ---- queries and expressions

  /**
   * Returns the rest of the statement as a query. The preceding text is replaced by spaces, so that
   * error positions still match the original.
   */
  private Fragment query() {
    int from = at;
    at = tokens.size() - 1;
    Fragment query = fragment(from);
    String before = text.substring(0, tokens.get(from).start).replaceAll("\\S", " ");
    return new Fragment(before + query.text(), query.parameters());
  }

  private Fragment condition() {
    return accept("WHERE") ? expression() : new Fragment("TRUE", List.of());
  }

  private Fragment expression() {
    int from = at;
    int depth = 0;
    while (!isAt("") && (depth > 0 || !(isAt(",") || isAt(")") || isAt("WHERE")))) {
      depth += isAt("(") ? 1 : isAt(")") ? -1 : 0;
      at++;
    }
    return fragment(from);
  }

  /**
   * Returns the SQL text and parameter values from token {@code from} through the last token
   * consumed.
   */
  private Fragment fragment(int from) {
    if (from == at) {
      throw unexpected("a value or a query");
    }
    Token first = tokens.get(from);
    Token last = tokens.get(at - 1);
    return new Fragment(
        text.substring(first.start, last.start + last.text.length()),
        parameters.subList(first.placeholders, tokens.get(at).placeholders));
  }

  private Operand operand() {
    int from = at;
    Fragment value = expression();
    String written = value.text();
    if (written.equals("?")) {
      return new Constant(type -> Expressions.literal(type, value.parameters().getFirst()));
    } else if (written.equalsIgnoreCase("NULL")) {
      return new Constant(type -> new Literal(type, null));
    } else if (at == from + 1 && isQuoted(written, '\'')) {
      return new Constant(
          type -> {
            SourceText.check(written, type);
            return Expressions.literal(type, unquoted(written));
          });
    } else if (written.equalsIgnoreCase("TRUE") || written.equalsIgnoreCase("FALSE")) {
      return constant(Expressions.literal(Type.BOOL, written));
    }
    return NUMBER.matcher(written).matches() ? constant(number(written)) : value;
  }

  private static Constant constant(Literal value) {
    return new Constant(type -> (Literal) Expressions.cast(value, type));
  }

  private static Literal number(String text) {
    if (text.length() > EXACT_LENGTH_MAX || text.contains("e") || text.contains("E")) {
      return Expressions.literal(Type.F64, text);
    }
    BigDecimal number = new BigDecimal(text);
    return number.scale() == 0 && number.toBigInteger().bitLength() < Long.SIZE
        ? Expressions.literal(number.longValueExact())
        : Expressions.literal(number);
  }

  // ---- tokens

  private <T> List<T> list(Supplier<T> item) {
    List<T> items = new ArrayList<>();
    do {
      items.add(item.get());
    } while (accept(","));
    return items;
  }

  private <T> List<T> bracketed(Supplier<T> item) {
    expect("(");
    List<T> items = list(item);
    expect(")");
    return items;
  }

  private String name() {
    String name = tokens.get(at).text;
    if (!isQuoted(name, '"') && !NAME.matcher(name).matches()) {
      throw unexpected("a name");
    }
    return isQuoted(next(), '"') ? unquoted(name) : name;
  }

  static boolean isQuoted(String token, char quote) {
    return token.length() > 1 && token.charAt(0) == quote;
  }

  static String unquoted(String token) {
    String quote = token.substring(0, 1);
    return token.substring(1, token.length() - 1).replace(quote + quote, quote);
  }

  private String next() {
    if (isAt("")) {
      throw unexpected("more");
    }
    return tokens.get(at++).text;
  }

  private boolean isAt(String... words) {
    for (int i = 0; i < words.length; i++) {
      if (!tokens.get(at + i).text.equalsIgnoreCase(words[i])) {
        return false;
      }
    }
    return true;
  }

  private boolean accept(String... words) {
    boolean isThere = isAt(words);
    at += isThere ? words.length : 0;
    return isThere;
  }

  private void expect(String... words) {
    for (String word : words) {
      if (!accept(word)) {
        throw unexpected("'" + word + "'");
      }
    }
  }

  private TableException unexpected(String wanted) {
    String found = Printable.abbreviate(tokens.get(at).text, 64);
    return TableException.invalid(
        "syntax error: %s is expected, not %s",
        wanted, found.isEmpty() ? "the end" : "'" + found + "'");
  }
}
