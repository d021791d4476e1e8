package io.hydrion.module.table.sql;

import io.hydrion.module.table.data.TableException;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import org.apache.calcite.sql.SqlBasicCall;
import org.apache.calcite.sql.SqlCall;
import org.apache.calcite.sql.SqlIdentifier;
import org.apache.calcite.sql.SqlKind;
import org.apache.calcite.sql.SqlLiteral;
import org.apache.calcite.sql.SqlNode;
import org.apache.calcite.sql.SqlNodeList;
import org.apache.calcite.sql.SqlNumericLiteral;
import org.apache.calcite.sql.SqlOrderBy;
import org.apache.calcite.sql.SqlSelect;
import org.apache.calcite.sql.SqlStarExclude;
import org.apache.calcite.sql.SqlStarReplace;
import org.apache.calcite.sql.SqlUtil;
import org.apache.calcite.sql.SqlWindow;
import org.apache.calcite.sql.SqlWith;
import org.apache.calcite.sql.fun.SqlStdOperatorTable;
import org.apache.calcite.sql.parser.SqlParserPos;
import org.apache.calcite.sql.util.SqlShuttle;
import org.apache.calcite.sql.validate.SqlValidator;
import org.apache.calcite.sql.validate.SqlValidatorUtil;
import org.jspecify.annotations.Nullable;

/**
 * Expands GROUP BY ALL, ORDER BY ALL and DISTINCT ON. Calcite's grammar lacks them, so {@link
 * Tokens} first disguises them as an unquoted column named ALL, and a call of an unquoted function
 * named DISTINCT ON.
 */
final class Shorthands {
  static final String DISTINCT_ON = "DISTINCT ON";

  private static final SqlParserPos NOWHERE = SqlParserPos.ZERO;

  private Shorthands() {}

  private static boolean isAll(@Nullable SqlNodeList keys) {
    return keys != null
        && keys.size() == 1
        && Names.withoutDirection(keys.getFirst()) instanceof SqlIdentifier name
        && name.isSimple()
        && !name.isComponentQuoted(0)
        && name.getSimple().equalsIgnoreCase("ALL");
  }

  private static SqlNode position(int index) {
    return SqlLiteral.createExactNumeric(Integer.toString(index + 1), NOWHERE);
  }

  static boolean isStar(SqlNode item) {
    return (item instanceof SqlIdentifier name && name.isStar())
        || item instanceof SqlStarExclude
        || item instanceof SqlStarReplace;
  }

  /**
   * Expands GROUP BY ALL to the select items that use columns but no aggregates. Must run after
   * function names have been resolved.
   */
  static void groupByAll(SqlSelect select, SqlValidator validator) {
    if (!isAll(select.getGroup())) {
      return;
    }
    SqlNodeList keys = new SqlNodeList(NOWHERE);
    for (int i = 0; i < select.getSelectList().size(); i++) {
      SqlNode item = SqlUtil.stripAs(select.getSelectList().get(i));
      if (isStar(item)) {
        throw TableException.invalid("GROUP BY ALL can't be used with *: name the columns");
      }
      if (has(item, part -> part instanceof SqlCall call && call.getOperator().isAggregator())) {
        continue;
      }
      if (has(
          item,
          part -> part instanceof SqlIdentifier name && validator.makeNullaryCall(name) == null)) {
        keys.add(position(i));
      } else if (has(item, part -> part.isA(SqlKind.QUERY))) {
        throw TableException.invalid("GROUP BY ALL can't be used with a subquery: name the keys");
      }
    }
    select.setGroupBy(keys.isEmpty() ? null : keys);
  }

  private static boolean has(SqlNode node, Predicate<SqlNode> wanted) {
    return wanted.test(node) || Names.parts(node).anyMatch(part -> has(part, wanted));
  }

  /** Expands ORDER BY ALL to all selected columns. Must run after {@code *} has been expanded. */
  static void orderByAll(SqlSelect select) {
    SqlNodeList order = select.getOrderList();
    if (order != null && isAll(order)) {
      SqlNodeList keys = new SqlNodeList(order.getParserPosition());
      for (int i = 0; i < select.getSelectList().size(); i++) {
        keys.add(withDirection(order.getFirst(), position(i)));
      }
      select.setOrderBy(keys);
    }
  }

  private static SqlNode withDirection(SqlNode key, SqlNode value) {
    return key instanceof SqlCall direction && key.isA(Names.DIRECTIONS)
        ? direction.getOperator().createCall(NOWHERE, withDirection(direction.operand(0), value))
        : value;
  }

  /** Rewrites a parsed query's DISTINCT ON, if any, as a QUALIFY clause. */
  static void distinctOn(SqlNode node) {
    SqlNode query = node instanceof SqlOrderBy sorted ? sorted.query : node;
    if (node instanceof SqlOrderBy && query instanceof SqlWith with) {
      query = with.body;
    }
    if (!(query instanceof SqlSelect select)
        || !(select.getSelectList().getFirst() instanceof SqlBasicCall on)
        || !on.getOperator().getName().equals(DISTINCT_ON)) {
      return;
    }
    if (select.getQualify() != null) {
      throw TableException.invalid("DISTINCT ON can't be used with QUALIFY: use a subquery");
    }
    select.getSelectList().removeFirst();
    List<SqlNode> order = node instanceof SqlOrderBy sorted ? sorted.orderList : List.of();
    SqlWindow window =
        SqlWindow.create(
            null,
            null,
            expressions(on.getOperandList(), select),
            expressions(order, select),
            SqlLiteral.createBoolean(false, NOWHERE),
            null,
            null,
            null,
            NOWHERE);
    SqlNode number =
        SqlStdOperatorTable.OVER.createCall(
            NOWHERE, SqlStdOperatorTable.ROW_NUMBER.createCall(NOWHERE), window);
    select.setQualify(SqlStdOperatorTable.EQUALS.createCall(NOWHERE, number, position(0)));
  }

  /**
   * Copies sort keys, replacing column positions and aliases with the select expressions that they
   * refer to.
   */
  private static SqlNodeList expressions(List<SqlNode> keys, SqlSelect select) {
    SqlNodeList all = new SqlNodeList(NOWHERE);
    for (SqlNode key : keys) {
      all.add(
          withDirection(
              key,
              copy(meaning(Names.withoutDirection(key), select), "DISTINCT ON and its ORDER BY")));
    }
    return all;
  }

  private static SqlNode meaning(SqlNode key, SqlSelect select) {
    List<SqlNode> items = select.getSelectList();
    if (key instanceof SqlNumericLiteral number) {
      int position = number.toValue().matches("\\d{1,9}") ? number.intValue(true) : 0;
      if (position < 1
          || position > items.size()
          || items.stream().limit(position).anyMatch(Shorthands::isStar)) {
        throw TableException.invalid("with DISTINCT ON, name the column %s", number.toValue());
      }
      return SqlUtil.stripAs(items.get(position - 1));
    }
    if (key instanceof SqlIdentifier name && name.isSimple()) {
      for (SqlNode item : items) {
        if (name.getSimple().equalsIgnoreCase(SqlValidatorUtil.alias(item))) {
          return SqlUtil.stripAs(item);
        }
      }
    }
    return key;
  }

  /**
   * Deep-copies a syntax tree. Validation modifies nodes in place, so two clauses must not share a
   * node.
   *
   * @param place names the feature for the error about a subquery
   */
  static SqlNode copy(SqlNode node, String place) {
    SqlShuttle copier =
        new SqlShuttle() {
          @Override
          public @Nullable SqlNode visit(SqlCall call) {
            if (call.isA(SqlKind.QUERY)) {
              throw TableException.invalid("%s can't have a subquery", place);
            }
            CallCopyingArgHandler copy = new CallCopyingArgHandler(call, true);
            call.getOperator().acceptCall(this, call, false, copy);
            return copy.result();
          }

          @Override
          public SqlNode visit(SqlNodeList list) {
            return new SqlNodeList(
                list.stream().map(part -> copy(part, place)).toList(), list.getParserPosition());
          }

          @Override
          public SqlNode visit(SqlIdentifier name) {
            return name.clone(name.getParserPosition());
          }
        };
    return Objects.requireNonNull(node.accept(copier));
  }

  /** Creates {@code SELECT item FROM table}, without any other clause. */
  static SqlSelect select(SqlParserPos position, SqlNode item, SqlNode table) {
    return new SqlSelect(
        position,
        null,
        SqlNodeList.of(item),
        table,
        null,
        null,
        null,
        null,
        null,
        null,
        null,
        null,
        null);
  }
}
