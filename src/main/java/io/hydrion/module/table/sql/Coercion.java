package io.hydrion.module.table.sql;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.apache.calcite.rel.type.RelDataType;
import org.apache.calcite.rel.type.RelDataTypeFactory;
import org.apache.calcite.sql.SqlCallBinding;
import org.apache.calcite.sql.SqlCharStringLiteral;
import org.apache.calcite.sql.SqlNode;
import org.apache.calcite.sql.SqlNodeList;
import org.apache.calcite.sql.fun.SqlCase;
import org.apache.calcite.sql.type.SqlTypeUtil;
import org.apache.calcite.sql.validate.SqlValidator;
import org.apache.calcite.sql.validate.implicit.TypeCoercionImpl;

/** The implicit casts in which DuckDB differs from Calcite. */
final class Coercion extends TypeCoercionImpl {
  Coercion(RelDataTypeFactory types, SqlValidator validator) {
    super(types, validator);
  }

  /** TRUE equals 1. For Calcite it equals every constant but 0. */
  @Override
  protected boolean booleanEquality(SqlCallBinding call, RelDataType left, RelDataType right) {
    int side = SqlTypeUtil.isBoolean(left) ? 0 : 1;
    RelDataType other = side == 0 ? right : left;
    return SqlTypeUtil.isBoolean(call.getOperandType(side))
        && SqlTypeUtil.isNumeric(other)
        && coerceOperandType(call.getScope(), call.getCall(), side, other);
  }

  /** In {@code COALESCE(n, '10')} the text becomes a number. Calcite would make n a text. */
  @Override
  public boolean caseOrEquivalentCoercion(SqlCallBinding call) {
    if (!(call.getCall() instanceof SqlCase choice)) {
      return super.caseOrEquivalentCoercion(call);
    }
    SqlNodeList branches = choice.getThenOperands();
    List<SqlNode> values = new ArrayList<>(branches);
    values.add(Objects.requireNonNull(choice.getElseOperand()));
    List<RelDataType> types =
        values.stream()
            .filter(value -> !(value instanceof SqlCharStringLiteral))
            .map(value -> validator.deriveType(call.getScope(), value))
            .toList();
    RelDataType type = types.size() == 1 ? types.getFirst() : getWiderTypeFor(types, false);
    if (type == null) {
      return false;
    }
    for (int i = 0; i < branches.size(); i++) {
      coerceColumnType(call.getScope(), branches, i, type);
    }
    coerceOperandType(call.getScope(), choice, choice.operandCount() - 1, type);
    return true;
  }
}
