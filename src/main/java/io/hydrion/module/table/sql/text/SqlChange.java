package io.hydrion.module.table.sql.text;

import io.hydrion.module.table.Schema;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression;
import java.util.List;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** A statement that changes a table. The queries and expressions in it are still text. */
public sealed interface SqlChange {
  /** The length of the longest statement that an event loop parses whole. */
  int SHORT_LENGTH_MAX = 2048;

  /** The name of the table. */
  String table();

  /**
   * Reads a statement; this does not need Calcite.
   *
   * @param parameters the values of its placeholders
   * @throws TableException if it is invalid
   */
  static SqlChange parse(String text, Parameters parameters) {
    return new ChangeParser(text, parameters).parse();
  }

  /** The value that an INSERT or UPDATE assigns to a column. */
  sealed interface Operand {}

  /** A literal or a placeholder, which is read as a value of its column's type. */
  record Constant(Function<Type, Expression.Literal> as) implements Operand {}

  /** The word DEFAULT in place of a value, or DEFAULT VALUES in place of the rows. */
  record Default() implements Operand, RowSource {}

  /** Where the rows of an INSERT or a CREATE TABLE come from. */
  sealed interface RowSource {}

  /**
   * A query or an expression. Its placeholders have the form {@code $n}, numbered as in the whole
   * statement.
   */
  record Fragment(String text) implements Operand, RowSource {}

  /**
   * The rows of a VALUES clause. Those of a long statement are parsed as they are iterated, which
   * may throw {@link TableException}.
   */
  record Tuples(Iterable<List<Operand>> rows) implements RowSource {}

  /** The column definitions of a CREATE TABLE that creates an empty table. */
  record Columns(Schema schema) implements RowSource {}

  /** What CREATE TABLE does if the table exists. */
  enum IfExists {
    FAIL,
    KEEP,
    REPLACE
  }

  /** A parsed CREATE TABLE statement. */
  record Create(String table, IfExists ifExists, RowSource source) implements SqlChange {}

  /** A parsed CREATE INDEX statement. */
  record CreateIndex(String table, String column) implements SqlChange {}

  /** A parsed DROP TABLE statement. */
  record Drop(String table, boolean mayBeMissing) implements SqlChange {}

  /**
   * A parsed INSERT statement.
   *
   * @param columns the target columns, or empty for all columns
   * @param onConflict returns null without that clause. It follows the {@link Tuples}, so read
   *     those first.
   */
  record Insert(
      String table,
      List<String> columns,
      RowSource source,
      Supplier<@Nullable OnConflict> onConflict)
      implements SqlChange {
    /** Whether it needs no planner, since it has no query or expression. This reads all rows. */
    public boolean hasOnlyConstants() {
      if (source instanceof Tuples tuples) {
        for (List<Operand> row : tuples.rows) {
          for (Operand value : row) {
            if (value instanceof Fragment) {
              return false;
            }
          }
        }
      }
      OnConflict clause = onConflict.get();
      return !(source instanceof Fragment) && (clause == null || clause.update == null);
    }
  }

  /**
   * An ON CONFLICT clause. It is about the key with a name or with some columns, or else about all
   * keys.
   *
   * @param update null for DO NOTHING
   */
  record OnConflict(@Nullable String constraint, List<String> columns, @Nullable Update update) {}

  /**
   * A parsed UPDATE, with one value per assigned column, or a DELETE, which has no columns or
   * values.
   */
  record Update(
      String table, String alias, List<String> columns, List<Operand> values, Fragment condition)
      implements SqlChange {}
}
