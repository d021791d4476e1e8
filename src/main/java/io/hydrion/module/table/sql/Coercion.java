package io.hydrion.module.table.sql;

import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.apache.calcite.rel.type.RelDataType;
import org.apache.calcite.rel.type.RelDataTypeFactory;
import org.apache.calcite.sql.SqlCallBinding;
import org.apache.calcite.sql.SqlCharStringLiteral;
import org.apache.calcite.sql.SqlIdentifier;
import org.apache.calcite.sql.SqlNode;
import org.apache.calcite.sql.SqlNodeList;
import org.apache.calcite.sql.fun.SqlCase;
import org.apache.calcite.sql.parser.SqlParserPos;
import org.apache.calcite.sql.type.SqlTypeName;
import org.apache.calcite.sql.type.SqlTypeUtil;
import org.apache.calcite.sql.validate.SqlValidator;
import org.apache.calcite.sql.validate.SqlValidatorScope;
import org.apache.calcite.sql.validate.implicit.TypeCoercionImpl;
import org.jspecify.annotations.Nullable;

/** Overrides Calcite's implicit casts where they differ from PostgreSQL's. */
final class Coercion extends TypeCoercionImpl {
  Coercion(RelDataTypeFactory types, SqlValidator validator) {
    super(types, validator);
  }

  /**
   * Makes TRUE equal only 1 when compared with a number. In Calcite, it equals every non-zero
   * constant.
   */
  @Override
  protected boolean booleanEquality(SqlCallBinding call, RelDataType left, RelDataType right) {
    int side = SqlTypeUtil.isBoolean(left) ? 0 : 1;
    RelDataType other = side == 0 ? right : left;
    return SqlTypeUtil.isBoolean(call.getOperandType(side))
        && SqlTypeUtil.isNumeric(other)
        && coerceOperandType(call.getScope(), call.getCall(), side, other);
  }

  /**
   * Converts string literals in CASE and COALESCE to the type of the other values. In {@code
   * COALESCE(n, '10')}, Calcite would instead convert the number n to a string.
   */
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
    for (int i = 0; SqlTypeUtil.isDecimal(type) && i < values.size(); i++) {
      if (values.get(i) instanceof SqlCharStringLiteral text) {
        if (i < branches.size()) {
          branches.set(i, asNumber(text, type));
        } else {
          choice.setOperand(choice.operandCount() - 1, asNumber(text, type));
        }
        // The number may have more digits than the others.
        type = ((SqlTypes) factory).of(Type.NUMERIC, type.isNullable());
      }
    }
    for (int i = 0; i < branches.size(); i++) {
      coerceColumnType(call.getScope(), branches, i, type);
    }
    coerceOperandType(call.getScope(), choice, choice.operandCount() - 1, type);
    return true;
  }

  /** Converts a value to a type of number. As a decimal, it keeps all its digits. */
  static SqlNode asNumber(SqlNode value, RelDataType type) {
    return SqlTypeUtil.isDecimal(type)
        ? ScalarFunctions.createCall("$NUMERIC", value.getParserPosition(), List.of(value))
        : Operators.cast(value, SqlTypes.of(type), value.getParserPosition());
  }

  /**
   * Refuses to convert a query's column to text. In {@code SELECT 1 UNION SELECT '01'}, PostgreSQL
   * converts the string to a number instead.
   */
  @Override
  public boolean rowTypeCoercion(
      @Nullable SqlValidatorScope scope, SqlNode query, int column, RelDataType target) {
    RelDataType own = validator.getValidatedNodeType(query).getFieldList().get(column).getType();
    if (SqlTypeUtil.isCharacter(target) && !SqlTypeUtil.isString(own) && !SqlTypeUtil.isNull(own)) {
      throw TableException.invalid(
          "%s and TEXT have no common type: CAST one of them", SqlTypes.of(own));
    }
    // Relations converts the inputs of a set operation to a CHAR.
    return !(target instanceof SqlCharType) && super.rowTypeCoercion(scope, query, column, target);
  }

  @Override
  public @Nullable RelDataType getWiderTypeFor(List<RelDataType> types, boolean promotesStrings) {
    RelDataType text = SqlCharType.common((SqlTypes) factory, types);
    return text == null ? super.getWiderTypeFor(types, promotesStrings) : text;
  }

  /** Marks a list after IN as the elements of an array. Calcite's copies keep only its position. */
  static SqlNodeList asArray(List<SqlNode> elements) {
    return new SqlNodeList(elements, SqlParserPos.QUOTED_ZERO);
  }

  static boolean isArray(SqlNodeList list) {
    return list.getParserPosition().isQuoted() && list.getParserPosition().getLineNum() == 0;
  }

  /**
   * As in PostgreSQL, the values after IN that are not columns share one type with the left side,
   * if there are several. That decides how a number beside a REAL, or the text of a time, is read.
   * The elements of an array share a type only with each other.
   */
  @Override
  public boolean inOperationCoercion(SqlCallBinding call) {
    if (call.operand(1) instanceof SqlNodeList list) {
      if (!isArray(list)) {
        CharOperands.unifyConstants((Validator) validator, call.getScope(), call.operand(0), list);
      }
      List<SqlNode> values = list.stream().filter(v -> !(v instanceof SqlIdentifier)).toList();
      List<RelDataType> types = new ArrayList<>(List.of(call.getOperandType(0)));
      values.stream()
          .filter(value -> !(value instanceof SqlCharStringLiteral))
          .forEach(value -> types.add(validator.deriveType(call.getScope(), value)));

      boolean isReal = types.getFirst().getSqlTypeName() == SqlTypeName.REAL;
      boolean areReals =
          isArray(list)
              ? types.stream().skip(1).anyMatch(type -> type.getSqlTypeName() == SqlTypeName.REAL)
              : isReal;
      RelDataType time = SqlTypes.widestTime(types);
      for (int i = 0; values.size() > 1 && i < list.size(); i++) {
        SqlNode value = list.get(i);
        if (isReal
            && !(value instanceof SqlIdentifier)
            && SqlTypeUtil.isExactNumeric(validator.deriveType(call.getScope(), value))) {
          list.set(
              i, Operators.cast(value, areReals ? Type.F32 : Type.F64, value.getParserPosition()));
        } else if (time != null && value instanceof SqlCharStringLiteral) {
          list.set(i, Operators.cast(value, SqlTypes.of(time), value.getParserPosition()));
        }
      }
    }
    return super.inOperationCoercion(call);
  }

  /**
   * Compares BYTES with a text as bytes, a REAL with another number as a DOUBLE, a CHAR as a TEXT,
   * and two times as the wider one. Calcite would convert the bytes to text, and the number to a
   * REAL.
   */
  @Override
  public @Nullable RelDataType commonTypeForBinaryComparison(
      @Nullable RelDataType a, @Nullable RelDataType b) {
    if (a == null || b == null) {
      return null;
    }
    SqlTypes types = (SqlTypes) factory;
    boolean isNullable = a.isNullable() || b.isNullable();
    if (SqlTypeUtil.isString(a)
        && SqlTypeUtil.isString(b)
        && SqlTypeUtil.isBinary(a) != SqlTypeUtil.isBinary(b)) {
      return types.of(Type.BYTES, isNullable);
    } else if (SqlCharType.common(types, List.of(a, b)) != null) {
      return types.of(Type.TEXT, isNullable);
    } else if (SqlTypeUtil.isNumeric(a)
        && SqlTypeUtil.isNumeric(b)
        && (a.getSqlTypeName() == SqlTypeName.REAL) != (b.getSqlTypeName() == SqlTypeName.REAL)) {
      return types.of(Type.F64, isNullable);
    }
    return SqlTypes.widestTime(List.of(a, b)) == null
        ? super.commonTypeForBinaryComparison(a, b)
        : types.leastRestrictive(List.of(a, b));
  }

  @Override
  public @Nullable RelDataType getTightestCommonType(
      @Nullable RelDataType a, @Nullable RelDataType b) {
    return a == null || b == null || SqlTypes.widestTime(List.of(a, b)) == null
        ? super.getTightestCommonType(a, b)
        : factory.leastRestrictive(List.of(a, b));
  }
}
