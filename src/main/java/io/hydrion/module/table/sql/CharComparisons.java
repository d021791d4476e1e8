package io.hydrion.module.table.sql;

import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.apache.calcite.rel.type.RelDataType;
import org.apache.calcite.sql.SqlBasicCall;
import org.apache.calcite.sql.SqlCall;
import org.apache.calcite.sql.SqlCharStringLiteral;
import org.apache.calcite.sql.SqlDynamicParam;
import org.apache.calcite.sql.SqlIdentifier;
import org.apache.calcite.sql.SqlKind;
import org.apache.calcite.sql.SqlNode;
import org.apache.calcite.sql.SqlNodeList;
import org.apache.calcite.sql.SqlSelect;
import org.apache.calcite.sql.SqlWith;
import org.apache.calcite.sql.SqlWithItem;
import org.apache.calcite.sql.type.SqlTypeUtil;
import org.apache.calcite.sql.validate.SelectScope;
import org.apache.calcite.sql.validate.SqlQualified;
import org.apache.calcite.sql.validate.SqlValidatorNamespace;
import org.apache.calcite.sql.validate.SqlValidatorScope;
import org.apache.calcite.sql.validate.SqlValidatorTable;
import org.jspecify.annotations.Nullable;

/**
 * Makes comparisons with a CHAR(n) column ignore trailing spaces. Its values are stored without
 * them, so they are removed from the literals and parameters too.
 */
final class CharComparisons {
  private static final Set<SqlKind> WITH_SEVERAL =
      Set.of(SqlKind.IN, SqlKind.NOT_IN, SqlKind.BETWEEN);

  private CharComparisons() {}

  /** Rewrites a call whose operands have their types. */
  static void adapt(Validator validator, SqlValidatorScope scope, SqlBasicCall call) {
    if (!call.isA(SqlKind.BINARY_COMPARISON) && !call.isA(WITH_SEVERAL)) {
      return;
    }
    List<SqlNode> operands = call.getOperandList();
    boolean mayHaveSpaces =
        operands.stream()
            .flatMap(each -> each instanceof SqlNodeList list ? list.stream() : Stream.of(each))
            .anyMatch(each -> mayHaveSpaces(validator, each));
    if (mayHaveSpaces && operands.stream().anyMatch(each -> isChar(validator, scope, each))) {
      for (int i = 0; i < operands.size(); i++) {
        call.setOperand(i, trim(validator, scope, operands.get(i)));
      }
    }
  }

  private static boolean mayHaveSpaces(Validator validator, SqlNode value) {
    if (value instanceof SqlCharStringLiteral text) {
      return text.getValueAs(String.class).endsWith(" ");
    }
    RelDataType type =
        value instanceof SqlDynamicParam ? validator.getValidatedNodeTypeIfKnown(value) : null;
    return type != null && SqlTypeUtil.isCharacter(type);
  }

  private static SqlNode trim(Validator validator, SqlValidatorScope scope, SqlNode value) {
    if (value instanceof SqlNodeList list) {
      for (int i = 0; i < list.size(); i++) {
        list.set(i, trim(validator, scope, list.get(i)));
      }
    } else if (mayHaveSpaces(validator, value)) {
      SqlNode trimmed =
          ScalarFunctions.createCall("RTRIM", value.getParserPosition(), List.of(value));
      validator.deriveType(scope, trimmed);
      return trimmed;
    }
    return value;
  }

  /** Whether an expression is a CHAR(n) column, which subqueries may have passed on. */
  private static boolean isChar(Validator validator, SqlValidatorScope scope, SqlNode value) {
    if (value instanceof SqlCall named && named.getKind() == SqlKind.AS) {
      return isChar(validator, scope, named.operand(0));
    }
    SqlQualified column =
        value instanceof SqlIdentifier name && validator.makeNullaryCall(name) == null
            ? scope.fullyQualify(name)
            : null;
    if (column == null || column.namespace == null || column.suffix().size() != 1) {
      return false;
    }
    int position =
        column.namespace.getRowType().getFieldNames().indexOf(column.suffix().getFirst());
    return position >= 0 && hasChar(validator, column.namespace, position);
  }

  private static boolean hasChar(
      Validator validator, @Nullable SqlValidatorNamespace rows, int position) {
    SqlValidatorNamespace source = rows == null ? null : rows.resolve();
    SqlValidatorTable table = source == null ? null : source.getTable();
    Planner.Relation relation = table == null ? null : table.unwrap(Planner.Relation.class);
    if (relation != null) {
      return relation.columns.get(position).isTrimmed();
    }
    Predicate<SqlNode> inQuery =
        query -> hasChar(validator, validator.getNamespace(query), position);
    return switch (source == null ? null : source.getNode()) {
      case SqlWithItem item -> inQuery.test(item.query);
      case SqlWith with -> inQuery.test(with.body);
      case SqlSelect select -> {
        SelectScope scope = Objects.requireNonNull(validator.getRawSelectScope(select));
        List<SqlNode> items = scope.getExpandedSelectList();
        yield items != null && isChar(validator, scope, items.get(position));
      }
      case SqlCall named when named.getKind() == SqlKind.AS -> inQuery.test(named.operand(0));
      case SqlCall both when both.isA(SqlKind.SET_QUERY) -> inQuery.test(both.operand(0));
      case null, default -> false;
    };
  }
}
