package io.hydrion.module.table.sql.text;

import io.hydrion.module.table.Schema;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression;
import java.util.List;
import java.util.function.Function;

/** A statement that changes a table. The queries and expressions in it are still text. */
public sealed interface SqlChange {
  /** The name of the table. */
  String table();

  /**
   * Reads a statement; this does not need Calcite.
   *
   * @param parameters the values of its placeholders
   * @throws TableException if it is invalid
   */
  static SqlChange parse(String text, List<String> parameters) {
    return new ChangeParser(text, parameters).parse();
  }

  /** What a column is set to. */
  sealed interface Operand {}

  /** A literal or a placeholder, which is read as a value of its column's type. */
  record Constant(Function<Type, Expression.Literal> as) implements Operand {}

  /** Where the rows of an INSERT or a CREATE TABLE come from. */
  sealed interface RowSource {}

  /** A query or an expression, with the values of its placeholders. */
  record Fragment(String text, List<String> parameters) implements Operand, RowSource {}

  /** The rows after VALUES. */
  record Tuples(List<List<Operand>> rows) implements RowSource {}

  /** No rows, only the definitions of columns. */
  record Columns(Schema schema) implements RowSource {}

  /** What CREATE TABLE does if the table exists. */
  enum IfExists {
    FAIL,
    KEEP,
    REPLACE
  }

  /** CREATE TABLE. */
  record Create(String table, IfExists ifExists, RowSource source) implements SqlChange {}

  /** DROP TABLE. */
  record Drop(String table, boolean mayBeMissing) implements SqlChange {}

  /**
   * INSERT.
   *
   * @param columns empty: all
   */
  record Insert(String table, List<String> columns, RowSource source) implements SqlChange {}

  /** UPDATE, with a value for each column; or DELETE, with none. */
  record Update(
      String table, String alias, List<String> columns, List<Operand> values, Fragment condition)
      implements SqlChange {}
}
