package io.hydrion.module.table.sql;

import io.hydrion.module.table.data.TableException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.apache.calcite.sql.SqlIdentifier;
import org.apache.calcite.sql.SqlJoin;
import org.apache.calcite.sql.SqlNode;
import org.apache.calcite.sql.fun.SqlStdOperatorTable;
import org.apache.calcite.sql.parser.SqlParserPos;
import org.apache.calcite.sql.validate.SelectScope;
import org.apache.calcite.sql.validate.SqlValidatorNamespace;
import org.jspecify.annotations.Nullable;

/**
 * The columns of a validated FROM clause. USING and NATURAL joins merge each pair of join columns
 * into one, which comes first.
 */
final class FromColumns {
  /** A column's name, and its expression with table-qualified column references. */
  record Column(String name, SqlNode value) {}

  private final Validator validator;
  private final SelectScope scope;
  private final Set<String> common = new TreeSet<>(String.CASE_INSENSITIVE_ORDER);
  private final List<Column> all;
  private int tables;

  FromColumns(Validator validator, SelectScope scope) {
    this.validator = validator;
    this.scope = scope;
    SqlNode from = scope.getNode().getFrom();
    all = from == null ? List.of() : columns(from);
  }

  /** Returns all columns, in the order of {@code SELECT *}. */
  List<Column> all() {
    return all;
  }

  /** Returns the case-insensitive set of column names merged by USING or NATURAL joins. */
  Set<String> common() {
    return common;
  }

  /**
   * Returns the qualified expression for a column name, or null if the name is unknown or
   * ambiguous.
   */
  @Nullable SqlNode find(SqlIdentifier name) {
    List<Column> found = named(name.getSimple(), all);
    return found.size() == 1 ? found.getFirst().value.clone(name.getParserPosition()) : null;
  }

  private static List<Column> named(String name, List<Column> columns) {
    return columns.stream().filter(column -> column.name.equalsIgnoreCase(name)).toList();
  }

  private List<Column> columns(SqlNode from) {
    SqlParserPos position = from.getParserPosition();
    List<Column> columns = new ArrayList<>();
    if (!(from instanceof SqlJoin join)) {
      SqlValidatorNamespace rows = scope.getChildren().get(tables++);
      String table = validator.alias(rows);
      for (String name : rows.getRowType().getFieldNames()) {
        columns.add(new Column(name, new SqlIdentifier(List.of(table, name), position)));
      }
      return columns;
    }
    List<Column> rest = columns(join.getLeft());
    rest.addAll(columns(join.getRight()));
    for (String name : validator.commonColumns(join)) {
      List<Column> pair = named(name, rest);
      if (pair.size() != 2) {
        throw TableException.invalid("the common column '%s' is ambiguous: use ON", name);
      }
      SqlNode left = pair.getFirst().value;
      SqlNode right = pair.getLast().value;
      SqlNode value =
          switch (join.getJoinType()) {
            case FULL -> SqlStdOperatorTable.COALESCE.createCall(position, left, right);
            case RIGHT -> right;
            default -> left;
          };
      columns.add(new Column(pair.getFirst().name, value));
      rest.removeAll(pair);
      common.add(name);
    }
    columns.addAll(rest);
    return columns;
  }
}
