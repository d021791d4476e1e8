package io.hydrion.module.table.sql.text;

import io.hydrion.module.table.Schema;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.Literal;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.expression.SqlCasts;
import io.hydrion.module.table.sql.text.SqlChange.Constant;
import io.hydrion.module.table.sql.text.SqlChange.Fragment;
import io.hydrion.module.table.sql.text.SqlChange.IfExists;
import io.hydrion.module.table.sql.text.SqlChange.Operand;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Splits a statement that changes a table into its clauses.
 *
 * <p>Calcite's own INSERT and UPDATE would coerce a VALUES column to one type first, and plan even
 * constants.
 */
final class ChangeParser {
  /** Words that begin a feature of SQL that tables lack, as opposed to a syntax error. */
  private static final Pattern UNSUPPORTED =
      Pattern.compile(
          "(?i)PRIMARY|FOREIGN|UNIQUE|DEFERRABLE|CHECK|CONSTRAINT|REFERENCES|DEFAULT|GENERATED|COLLATE|LIKE|RETURNING|ON|FROM|USING|CASCADE|TEMP(ORARY)?|INDEX|SCHEMA|DATABASE");

  /** The maximum length of a numeric literal that may be an integer. Longer ones are NUMERIC. */
  private static final int EXACT_LENGTH_MAX = 40;

  private final String text;
  private final Parameters parameters;
  private final SqlLexer in;
  private final Placeholders placeholders = new Placeholders();

  /** How many more tokens and list items the statement, or the current row of VALUES, may have. */
  private int tokensLeft = SourceText.LENGTH_MAX;

  ChangeParser(String text, Parameters parameters) {
    this.text = text;
    this.parameters = parameters;
    in = new SqlLexer(text);
  }

  SqlChange parse() {
    if (in.accept("INSERT")) {
      return insert();
    }
    SqlChange change;
    if (in.accept("UPDATE")) {
      change = update();
    } else if (in.accept("DELETE")) {
      change = delete();
    } else if (in.accept("TRUNCATE", "TABLE") || in.accept("TRUNCATE")) {
      String table = table();
      change = new SqlChange.Update(table, table, List.of(), List.of(), new Fragment("TRUE"));
    } else if (in.isAt("CREATE", "UNIQUE") || in.isAt("DROP", "INDEX")) {
      throw SqlState.FEATURE_NOT_SUPPORTED.error(
          "an index is never unique and has no name: use UNIQUE in CREATE TABLE, CREATE INDEX, or"
              + " TABLE.INDEX key column DROP");
    } else if (in.accept("CREATE", "INDEX")) {
      change = createIndex();
    } else if (in.accept("CREATE")) {
      change = create();
    } else {
      expect("DROP");
      expect("TABLE");
      boolean mayBeMissing = in.accept("IF", "EXISTS");
      change = new SqlChange.Drop(table(), mayBeMissing);
    }
    finish();
    return change;
  }

  private void finish() {
    in.accept(";");
    if (!in.isAtEnd()) {
      throw unexpected("the end");
    }
    parameters.checkCount(placeholders.count());
  }

  private SqlChange insert() {
    expect("INTO");
    String table = table();
    String alias = in.accept("AS") ? in.nameAsWritten() : table;
    boolean isQuery = in.isAt("(", "SELECT") || in.isAt("(", "WITH") || in.isAt("(", "(");
    List<String> columns =
        in.isAt("(") && !isQuery ? distinct(bracketed(in::nameAsWritten)) : List.of();
    AtomicReference<SqlChange.@Nullable OnConflict> onConflict = new AtomicReference<>();
    Consumer<ChangeParser> end =
        rest -> {
          onConflict.set(rest.onConflict(table, alias));
          rest.finish();
        };
    SqlChange.RowSource source;
    if (!in.accept("VALUES")) {
      source =
          columns.isEmpty() && in.accept("DEFAULT", "VALUES") ? new SqlChange.Default() : query();
      end.accept(this);
    } else if (text.length() <= SqlChange.SHORT_LENGTH_MAX) {
      List<List<Operand>> all = new ArrayList<>();
      rows(end).forEachRemaining(all::add);
      source = new SqlChange.Tuples(all);
    } else {
      SqlToken first = in.peek(0);
      source =
          new SqlChange.Tuples(
              () -> {
                // The first rows use their parameters before the last ones are counted.
                parameters.checkCount(SqlStatements.parameterCount(text));
                ChangeParser parser = new ChangeParser(text, parameters);
                parser.in.seek(first);
                return parser.rows(end);
              });
    }
    return new SqlChange.Insert(table, columns, source, onConflict::get);
  }

  private SqlChange.@Nullable OnConflict onConflict(String table, String alias) {
    if (!in.accept("ON", "CONFLICT")) {
      return null;
    }
    String constraint = in.accept("ON", "CONSTRAINT") ? in.name() : null;
    List<String> columns =
        constraint == null && in.isAt("(") ? bracketed(in::nameAsWritten) : List.of();
    expect("DO");
    if (in.accept("NOTHING")) {
      return new SqlChange.OnConflict(constraint, columns, null);
    } else if (in.isAt("UPDATE") && constraint == null && columns.isEmpty()) {
      throw SqlState.SYNTAX_ERROR.error(
          "ON CONFLICT DO UPDATE needs the columns or the name of a key");
    }
    expect("UPDATE");
    return new SqlChange.OnConflict(constraint, columns, assignments(table, alias));
  }

  /**
   * Parses one row at a time, so that a long list takes little memory, and no time while the table
   * is locked.
   *
   * @param end parses what follows the last row
   */
  private Iterator<List<Operand>> rows(Consumer<ChangeParser> end) {
    return new Iterator<>() {
      private boolean hasNext = true;

      @Override
      public boolean hasNext() {
        return hasNext;
      }

      @Override
      public List<Operand> next() {
        tokensLeft = SourceText.LENGTH_MAX;
        List<Operand> row = bracketed(ChangeParser.this::operand);
        hasNext = in.accept(",");
        if (!hasNext) {
          end.accept(ChangeParser.this);
        }
        return row;
      }
    };
  }

  private SqlChange update() {
    String table = table();
    String alias = in.accept("AS") || !in.isAt("SET") ? in.nameAsWritten() : table;
    return assignments(table, alias);
  }

  private SqlChange.Update assignments(String table, String alias) {
    expect("SET");
    List<String> columns = new ArrayList<>();
    List<Operand> values = new ArrayList<>();
    do {
      columns.add(in.nameAsWritten());
      expect("=");
      values.add(operand());
    } while (in.accept(","));
    return new SqlChange.Update(table, alias, distinct(columns), values, condition());
  }

  private SqlChange delete() {
    expect("FROM");
    String table = table();
    boolean hasAlias = in.accept("AS") || !(isAfterValue() || in.isAt("LIMIT") || in.isAt("USING"));
    String alias = hasAlias ? in.nameAsWritten() : table;
    return new SqlChange.Update(table, alias, List.of(), List.of(), condition());
  }

  /** An index is identified by its column, so its name is not kept. */
  private SqlChange createIndex() {
    if (in.accept("IF", "NOT", "EXISTS") || !in.isAt("ON")) {
      in.name();
    }
    expect("ON");
    String table = table();
    in.accept("USING", "HASH");
    List<String> columns = bracketed(in::nameAsWritten);
    if (columns.size() > 1) {
      throw SqlState.FEATURE_NOT_SUPPORTED.error("an index has one column");
    }
    return new SqlChange.CreateIndex(table, columns.getFirst());
  }

  private SqlChange create() {
    IfExists ifExists = in.accept("OR", "REPLACE") ? IfExists.REPLACE : IfExists.FAIL;
    expect("TABLE");
    if (ifExists == IfExists.FAIL && in.accept("IF", "NOT", "EXISTS")) {
      ifExists = IfExists.KEEP;
    }
    String table = SourceText.checkNewName(table());
    if (in.accept("AS")) {
      return new SqlChange.Create(table, ifExists, query());
    }
    Schema schema = new TableElements(this, in, table).read();
    return new SqlChange.Create(table, ifExists, new SqlChange.Columns(schema));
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
    String before = text.substring(0, in.peek(0).start());
    SourceText.checkLength(before);
    return new Fragment(
        SourceText.blank(before) + fragment(tokensUntil(this::isAfterQuery)).text());
  }

  private Fragment condition() {
    return in.accept("WHERE") ? fragment(tokensUntil(this::isAfterValue)) : new Fragment("TRUE");
  }

  private boolean isAfterQuery() {
    return in.isAtEnd()
        || in.isAt(";")
        || in.isAt("RETURNING")
        || (in.isAt("ON", "CONFLICT")
            && (in.peek(2).is("(") || in.peek(2).is("ON") || in.peek(2).is("DO")));
  }

  private boolean isAfterValue() {
    return in.isAt(",") || in.isAt(")") || in.isAt("WHERE") || isAfterQuery();
  }

  /** Consumes at least one token, and stops where a condition holds outside all brackets. */
  List<SqlToken> tokensUntil(BooleanSupplier isDone) {
    List<SqlToken> tokens = new ArrayList<>();
    for (int depth = 0; !in.isAtEnd() && (depth > 0 || !isDone.getAsBoolean()); ) {
      count();
      SqlToken token = in.next();
      depth += token.is("(") || token.is("[") ? 1 : token.is(")") || token.is("]") ? -1 : 0;
      tokens.add(token);
    }
    if (tokens.isEmpty()) {
      throw unexpected("a value or a query");
    }
    return tokens;
  }

  /**
   * Returns the text of some tokens, with numbered placeholders. It shortens {@code public.t.c} to
   * {@code t.c}, because the query for a change knows its table by an alias.
   */
  private Fragment fragment(List<SqlToken> tokens) {
    StringBuilder copy = new StringBuilder();
    int end = tokens.getFirst().start();
    for (int i = 0; i < tokens.size(); i++) {
      SqlToken token = tokens.get(i);
      copy.append(text, end, token.start());
      if (token.kind() == SqlToken.Kind.PARAMETER) {
        copy.append(" $").append(placeholders.index(token.text()) + 1).append(' ');
      } else if (i + 3 < tokens.size()
          && tokens.get(i + 1).is(".")
          && tokens.get(i + 3).is(".")
          && token.value().equalsIgnoreCase(TableName.PUBLIC)) {
        copy.append(' ');
        i++;
      } else {
        copy.append(token.text());
      }
      end = tokens.get(i).end();
    }
    return new Fragment(copy.toString());
  }

  private Operand operand() {
    if (in.accept("DEFAULT")) {
      return new SqlChange.Default();
    }
    List<SqlToken> tokens = tokensUntil(this::isAfterValue);
    Constant constant = constant(tokens);
    return constant == null ? fragment(tokens) : constant;
  }

  /**
   * Reads a literal or a placeholder, also with the cast and the brackets that drivers add. Returns
   * null for any other expression, which then needs the planner.
   */
  @Nullable Constant constant(List<SqlToken> all) {
    boolean isBracketed = all.size() > 2 && all.getFirst().is("(") && all.getLast().is(")");
    List<SqlToken> tokens = isBracketed ? all.subList(1, all.size() - 1) : all;
    SqlToken first = tokens.getFirst();
    if (tokens.size() == 1) {
      return constant(first);
    }
    SqlToken second = tokens.get(1);
    if (tokens.size() == 2
        && (first.is("-") || first.is("+"))
        && second.kind() == SqlToken.Kind.NUMBER) {
      return number(first.text() + second.text());
    }
    if (tokens.size() == 2
        && first.kind() == SqlToken.Kind.WORD
        && second.kind() == SqlToken.Kind.STRING) {
      return cast(second, new SqlLexer(first.text()));
    }
    return second.is("::")
        ? cast(first, new SqlLexer(text.substring(second.end(), tokens.getLast().end())))
        : null;
  }

  private @Nullable Constant constant(SqlToken token) {
    if (token.kind() == SqlToken.Kind.PARAMETER) {
      int index = placeholders.index(token.text());
      return new Constant(type -> parameters.assigned(index, type));
    } else if (token.kind() == SqlToken.Kind.STRING) {
      return new Constant(type -> SourceText.literal(token.value(), type, parameters.settings()));
    } else if (token.kind() == SqlToken.Kind.NUMBER) {
      return number(token.text());
    } else if (token.is("TRUE") || token.is("FALSE")) {
      return converted(() -> Expressions.literal(Type.BOOL, token.text()));
    }
    return token.is("NULL") ? new Constant(type -> new Literal(type, null)) : null;
  }

  private @Nullable Constant cast(SqlToken value, SqlLexer rest) {
    String written = TypeNames.read(rest);
    // A cast with a size may round or truncate, so it is left to the planner.
    Type type = rest.isAtEnd() && !written.contains("(") ? TypeNames.of(written) : null;
    if (type == null) {
      return null;
    }
    Constant constant = constant(value);
    return constant == null ? null : converted(() -> constant.as().apply(type));
  }

  private Constant converted(Supplier<Expression> value) {
    return new Constant(type -> (Literal) SqlCasts.cast(value.get(), type, parameters.settings()));
  }

  private Constant number(String text) {
    return new Constant(
        type -> (Literal) SqlCasts.cast(literal(text), type, parameters.settings()));
  }

  private static Literal literal(String text) {
    if (text.length() > EXACT_LENGTH_MAX || text.contains("e") || text.contains("E")) {
      return Expressions.literal(Type.NUMERIC, text);
    }
    BigDecimal number = new BigDecimal(text);
    return number.scale() == 0 && number.toBigInteger().bitLength() < Long.SIZE
        ? Expressions.literal(number.longValueExact())
        : Expressions.literal(number);
  }

  // ---- tokens

  <T> List<T> bracketed(Supplier<T> item) {
    expect("(");
    List<T> items = new ArrayList<>();
    do {
      count();
      items.add(item.get());
    } while (in.accept(","));
    expect(")");
    return items;
  }

  private void count() {
    if (--tokensLeft < 0) {
      throw TableException.invalid("the statement is too complex");
    }
  }

  private String table() {
    return TableName.readAsWritten(in);
  }

  void expect(String word) {
    if (!in.accept(word)) {
      throw unexpected("'" + word + "'");
    }
  }

  TableException unexpected(String wanted) {
    String found = in.peek(0).text();
    return UNSUPPORTED.matcher(found).matches()
        ? SqlState.FEATURE_NOT_SUPPORTED.error(
            "'%s' is not supported here: %s is expected", found, wanted)
        : in.unexpected(wanted);
  }
}
