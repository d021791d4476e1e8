package io.hydrion.module.table.sql.text;

import io.hydrion.module.table.Schema;
import io.hydrion.module.table.UniqueKey;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.sql.text.SqlChange.Constant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Reads the columns and constraints of a CREATE TABLE. */
final class TableElements {
  private static final List<String> AFTER_DEFAULT =
      List.of(
          ",",
          ")",
          "NOT",
          "NULL",
          "CONSTRAINT",
          "PRIMARY",
          "UNIQUE",
          "DEFAULT",
          "CHECK",
          "REFERENCES",
          "COLLATE");

  /** A key as it is written. It may name a column that is defined later. */
  private record Key(@Nullable String name, boolean isPrimary, List<String> columns) {}

  private final ChangeParser parser;
  private final SqlLexer in;
  private final String table;
  private final Schema.Builder schema = Schema.builder();
  private final List<Key> keys = new ArrayList<>();

  TableElements(ChangeParser parser, SqlLexer in, String table) {
    this.parser = parser;
    this.in = in;
    this.table = table;
  }

  Schema read() {
    parser.bracketed(this::element);
    Set<String> names = new HashSet<>();
    keys.stream().map(Key::name).filter(Objects::nonNull).forEach(names::add);
    keys.sort(Comparator.comparing(key -> !key.isPrimary));
    List<List<String>> defined = new ArrayList<>();
    for (Key key : keys) {
      // As in PostgreSQL, UNIQUE adds nothing to another key with the same columns.
      if (key.isPrimary || key.name != null || !defined.contains(key.columns)) {
        schema.addKey(
            key.name == null ? newName(key, names) : key.name, key.isPrimary, key.columns);
        defined.add(key.columns);
      }
    }
    return schema.build();
  }

  /** Returns a name such as PostgreSQL's {@code t_pkey} or {@code t_a_b_key}. */
  private String newName(Key key, Set<String> taken) {
    String start = key.isPrimary ? table : table + "_" + String.join("_", key.columns);
    for (int n = 0; ; n++) {
      String suffix = (key.isPrimary ? "_pkey" : "_key") + (n == 0 ? "" : n);
      // Truncating the suffix and the start together leaves room for the suffix.
      String name = SourceText.truncate(suffix + start).substring(suffix.length()) + suffix;
      if (taken.add(name)) {
        return name;
      }
    }
  }

  private Schema.Builder element() {
    String name = constraintName();
    if (in.isAt("PRIMARY", "KEY") || in.isAt("UNIQUE", "(")) {
      keys.add(new Key(name, isPrimary(), parser.bracketed(in::name)));
    } else if (name != null || in.isAt("LIKE") || in.peek(1).is("KEY") || in.peek(1).is("(")) {
      throw parser.unexpected("a column, PRIMARY KEY or UNIQUE");
    } else {
      column();
    }
    return schema;
  }

  private @Nullable String constraintName() {
    return in.accept("CONSTRAINT") ? SourceText.checkNewName(in.name()) : null;
  }

  /** Consumes PRIMARY KEY or UNIQUE. */
  private boolean isPrimary() {
    return !in.accept("UNIQUE") && in.accept("PRIMARY", "KEY");
  }

  private void column() {
    String name = SourceText.checkNewName(in.name());
    String written = TypeNames.read(in);
    int fixedLength = TypeNames.fixedLength(written);
    Type type = fixedLength > 0 ? Type.TEXT : TypeNames.ofColumn(written);
    boolean hasDictionary = in.accept("DICT");
    Boolean isNullable = null;
    Constant otherwise = null;
    while (!in.isAt(",") && !in.isAt(")")) {
      String constraint = constraintName();
      if (isNullable == null && (in.isAt("NULL") || in.isAt("NOT", "NULL"))) {
        isNullable = in.accept("NULL") || !in.accept("NOT", "NULL");
      } else if (otherwise == null && in.accept("DEFAULT")) {
        otherwise = defaultValue();
      } else if (keys.size() <= UniqueKey.COUNT_MAX
          && (in.isAt("PRIMARY", "KEY") || in.isAt("UNIQUE"))) {
        keys.add(new Key(constraint, isPrimary(), List.of(name)));
      } else {
        throw parser.unexpected("')'");
      }
    }
    schema.add(
        name,
        type,
        isNullable == null || isNullable,
        hasDictionary,
        Math.max(fixedLength, TypeNames.maxLength(written)));
    if (fixedLength > 0) {
      schema.trim(name);
    }
    if (otherwise != null) {
      schema.setDefault(name, otherwise.as().andThen(Expression.Literal::value));
    }
  }

  private Constant defaultValue() {
    SqlToken first = in.peek(0);
    List<SqlToken> tokens =
        parser.tokensUntil(
            () ->
                (!first.is("NULL") || !first.equals(in.peek(0)))
                    && AFTER_DEFAULT.stream().anyMatch(in::isAt));
    Constant constant =
        tokens.stream().anyMatch(token -> token.kind() == SqlToken.Kind.PARAMETER)
            ? null
            : parser.constant(tokens);
    if (constant == null) {
      throw SqlState.FEATURE_NOT_SUPPORTED.error("a DEFAULT must be a constant");
    }
    return constant;
  }
}
