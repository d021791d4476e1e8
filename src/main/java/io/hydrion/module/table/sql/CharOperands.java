package io.hydrion.module.table.sql;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.apache.calcite.sql.SqlBasicCall;
import org.apache.calcite.sql.SqlCall;
import org.apache.calcite.sql.SqlCharStringLiteral;
import org.apache.calcite.sql.SqlDynamicParam;
import org.apache.calcite.sql.SqlIdentifier;
import org.apache.calcite.sql.SqlKind;
import org.apache.calcite.sql.SqlLiteral;
import org.apache.calcite.sql.SqlNode;
import org.apache.calcite.sql.SqlNodeList;
import org.apache.calcite.sql.fun.SqlCase;
import org.apache.calcite.sql.type.SqlTypeUtil;
import org.apache.calcite.sql.validate.SqlValidatorScope;
import org.jspecify.annotations.Nullable;

/** Adapts the literals and texts beside a CHAR(n) while a statement is validated. */
final class CharOperands {
  private static final Set<SqlKind> WITH_SEVERAL =
      Set.of(SqlKind.IN, SqlKind.NOT_IN, SqlKind.BETWEEN);

  private CharOperands() {}

  /**
   * Trims the literals that a call compares with a CHAR, before Calcite draws conclusions from
   * them. The call's operands must have their types.
   */
  static void trimLiterals(Validator validator, SqlValidatorScope scope, SqlBasicCall call) {
    if (call.isA(SqlKind.BINARY_COMPARISON) || call.isA(WITH_SEVERAL)) {
      for (int i = 1; i < call.operandCount(); i++) {
        call.setOperand(i, trim(validator, scope, call.operand(i), call.operand(0)));
        call.setOperand(0, trim(validator, scope, call.operand(0), call.operand(i)));
      }
    }
  }

  /** Gives the constants after IN the left side's kind of text if there are several. */
  static void unifyConstants(
      Validator validator, SqlValidatorScope scope, SqlNode left, SqlNodeList list) {
    if (!SqlTypeUtil.isCharacter(validator.deriveType(scope, left))
        || left instanceof SqlLiteral
        || list.stream().filter(CharOperands::isConstant).count() < 2) {
      return;
    }
    String cast = castTo(validator, scope, left);
    for (int i = 0; i < list.size(); i++) {
      SqlNode value = list.get(i);
      if (value instanceof SqlCall
          && isConstant(value)
          && SqlTypeUtil.isCharacter(validator.deriveType(scope, value))
          && !cast.equals(castTo(validator, scope, value))) {
        list.set(i, ScalarFunctions.createCall(cast, value.getParserPosition(), List.of(value)));
        validator.deriveType(scope, list.get(i));
      }
    }
  }

  private static boolean isConstant(@Nullable SqlNode node) {
    return node instanceof SqlCall call
        ? call.getOperandList().stream().allMatch(CharOperands::isConstant)
        : !(node instanceof SqlIdentifier || node instanceof SqlNodeList);
  }

  private static SqlNode trim(
      Validator validator, SqlValidatorScope scope, SqlNode value, SqlNode other) {
    if (value instanceof SqlNodeList list && !Coercion.isArray(list)) {
      for (int i = 0; i < list.size(); i++) {
        list.set(i, trim(validator, scope, list.get(i), other));
      }
    } else if (value instanceof SqlCall row
        && other instanceof SqlCall otherRow
        && row.getKind() == SqlKind.ROW
        && otherRow.getKind() == SqlKind.ROW) {
      for (int i = 0; i < Math.min(row.operandCount(), otherRow.operandCount()); i++) {
        row.setOperand(i, trim(validator, scope, row.operand(i), otherRow.operand(i)));
      }
    } else if (value instanceof SqlCharStringLiteral literal
        && literal.getValueAs(String.class).endsWith(" ")
        && isChar(validator, scope, other)) {
      return SqlLiteral.createCharString(
          literal.getValueAs(String.class).replaceFirst("(?<! ) ++\\z", ""),
          literal.getParserPosition());
    }
    return value;
  }

  /** Whether an expression is a CHAR, or else the first column of a subquery is. */
  private static boolean isChar(Validator validator, SqlValidatorScope scope, SqlNode value) {
    if (value instanceof SqlNodeList list) {
      return list.stream().anyMatch(each -> isChar(validator, scope, each));
    }
    var type = validator.deriveType(scope, value);
    return (type.isStruct() ? type.getFieldList().getFirst().getType() : type)
        instanceof SqlCharType;
  }

  /**
   * Lets the right value of a CASE decide between CHAR, VARCHAR and TEXT, by giving its type to the
   * first. PostgreSQL passes over parameters, and begins with ELSE unless the CASE was a COALESCE.
   */
  static void chooseType(Validator validator, SqlValidatorScope scope, SqlCase choice) {
    SqlNodeList branches = choice.getThenOperands();
    List<SqlNode> values = new ArrayList<>(branches);
    values.add(
        branches.getFirst().getKind() == SqlKind.CAST_NOT_NULL ? values.size() : 0,
        Objects.requireNonNull(choice.getElseOperand()));
    if (values.stream().allMatch(value -> castTo(validator, scope, value).equals("$TEXT"))) {
      return;
    }
    String cast =
        values.stream()
            .filter(
                value ->
                    !(bare(value) instanceof SqlLiteral || bare(value) instanceof SqlDynamicParam))
            .findFirst()
            .map(value -> castTo(validator, scope, value))
            .orElse("$BPCHAR");
    for (int i = 0; i < branches.size(); i++) {
      SqlNode value = branches.get(i);
      if (!(bare(value) instanceof SqlLiteral)) {
        if (!cast.equals(castTo(validator, scope, value))
            && SqlTypeUtil.isCharacter(validator.deriveType(scope, value))) {
          branches.set(
              i, ScalarFunctions.createCall(cast, value.getParserPosition(), List.of(value)));
        }
        return;
      }
    }
  }

  /** Returns the name of the function that casts another text to the kind of a value. */
  private static String castTo(Validator validator, SqlValidatorScope scope, SqlNode value) {
    return isChar(validator, scope, value)
        ? "$BPCHAR"
        : validator.deriveType(scope, value) instanceof SqlVarcharType ? "$VARCHAR" : "$TEXT";
  }

  private static SqlNode bare(SqlNode value) {
    return value.getKind() == SqlKind.CAST_NOT_NULL ? ((SqlCall) value).operand(0) : value;
  }
}
