package io.hydrion.table.sql;

import org.apache.calcite.rel.type.RelDataType;
import org.apache.calcite.sql.SqlBasicCall;
import org.apache.calcite.sql.SqlCall;
import org.apache.calcite.sql.SqlDynamicParam;
import org.apache.calcite.sql.SqlKind;
import org.apache.calcite.sql.SqlNode;
import org.apache.calcite.sql.type.SqlTypeName;
import org.apache.calcite.sql.type.SqlTypeUtil;
import org.apache.calcite.sql.validate.SqlValidatorCatalogReader;
import org.apache.calcite.sql.validate.SqlValidatorImpl;
import org.apache.calcite.sql.validate.SqlValidatorScope;

/** Checks names and types. A parameter in arithmetic gets the type of the other operand. */
final class Validator extends SqlValidatorImpl {
  private final Runnable check;

  Validator(SqlValidatorCatalogReader catalog, SqlTypes types, Config config, Runnable check) {
    super(new Operators(), catalog, types, config);
    this.check = check;
  }

  @Override
  public RelDataType deriveType(SqlValidatorScope scope, SqlNode node) {
    check.run();
    if (node instanceof SqlCall call
        && getValidatedNodeTypeIfKnown(node) == null
        && Operators.isArithmetic(call)) {
      inferParameters(scope, call);
      if (call instanceof SqlBasicCall sum
          && (call.getKind() == SqlKind.PLUS || call.getKind() == SqlKind.MINUS)) {
        adaptToDates(scope, sum);
      }
    }
    return super.deriveType(scope, node);
  }

  /** A parameter whose context gives it no type is a text, as in {@code '%' || ?}. */
  @Override
  protected void inferUnknownTypes(RelDataType type, SqlValidatorScope scope, SqlNode node) {
    if (node instanceof SqlCall call && Operators.isArithmetic(call)) {
      inferParameters(scope, call); // before Calcite takes the days beside a date for a date
    }
    if (!(node instanceof SqlDynamicParam)) {
      super.inferUnknownTypes(type, scope, node);
    } else if (!isTyped(node)) {
      super.inferUnknownTypes(
          type.equals(unknownType) ? typeFactory.createSqlType(SqlTypeName.VARCHAR) : type,
          scope,
          node);
    }
  }

  private boolean isTyped(SqlNode node) {
    RelDataType type = getValidatedNodeTypeIfKnown(node);
    return type != null && !type.equals(unknownType);
  }

  private void adaptToDates(SqlValidatorScope scope, SqlBasicCall sum) {
    RelDataType left = deriveType(scope, sum.operand(0));
    RelDataType right = deriveType(scope, sum.operand(1));
    boolean isPlus = sum.getKind() == SqlKind.PLUS;
    if ((SqlTypeUtil.isDate(left) && SqlTypeUtil.isIntType(right))
        || (isPlus && SqlTypeUtil.isIntType(left) && SqlTypeUtil.isDate(right))) {
      sum.setOperator(Operators.ofDates(sum.getOperator(), SqlTypeName.DATE));
    } else if (!isPlus && SqlTypeUtil.isDate(left) && SqlTypeUtil.isDate(right)) {
      sum.setOperator(Operators.ofDates(sum.getOperator(), SqlTypeName.BIGINT));
    } else if (!isPlus && SqlTypeUtil.isDatetime(left) && SqlTypeUtil.isDatetime(right)) {
      throw TimeFunctions.misplacedInterval();
    }
  }

  private void inferParameters(SqlValidatorScope scope, SqlCall call) {
    inferParameter(scope, call.operand(0), call.operand(1), call.getKind() == SqlKind.PLUS);
    inferParameter(scope, call.operand(1), call.operand(0), true);
  }

  private void inferParameter(
      SqlValidatorScope scope, SqlNode operand, SqlNode other, boolean mayBeDays) {
    if (operand instanceof SqlDynamicParam && !isTyped(operand)) {
      RelDataType type = deriveType(scope, other);
      if (SqlTypeUtil.isNumeric(type)) {
        inferUnknownTypes(type, scope, operand);
      } else if (SqlTypeUtil.isDate(type)) {
        inferUnknownTypes(
            mayBeDays ? typeFactory.createSqlType(SqlTypeName.INTEGER) : type, scope, operand);
      }
    }
  }
}
