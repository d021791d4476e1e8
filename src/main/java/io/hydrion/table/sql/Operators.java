package io.hydrion.table.sql;

import io.hydrion.table.data.TableException;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.calcite.rel.type.RelDataType;
import org.apache.calcite.rex.RexNode;
import org.apache.calcite.sql.SqlBasicCall;
import org.apache.calcite.sql.SqlBasicFunction;
import org.apache.calcite.sql.SqlBasicTypeNameSpec;
import org.apache.calcite.sql.SqlBinaryOperator;
import org.apache.calcite.sql.SqlCall;
import org.apache.calcite.sql.SqlDataTypeSpec;
import org.apache.calcite.sql.SqlFunctionCategory;
import org.apache.calcite.sql.SqlIdentifier;
import org.apache.calcite.sql.SqlIntervalLiteral;
import org.apache.calcite.sql.SqlIntervalQualifier;
import org.apache.calcite.sql.SqlKind;
import org.apache.calcite.sql.SqlLiteral;
import org.apache.calcite.sql.SqlNode;
import org.apache.calcite.sql.SqlOperator;
import org.apache.calcite.sql.SqlOperatorBinding;
import org.apache.calcite.sql.SqlOperatorTable;
import org.apache.calcite.sql.SqlSyntax;
import org.apache.calcite.sql.SqlUtil;
import org.apache.calcite.sql.fun.SqlLeadLagAggFunction;
import org.apache.calcite.sql.fun.SqlLibraryOperators;
import org.apache.calcite.sql.fun.SqlStdOperatorTable;
import org.apache.calcite.sql.parser.SqlParserPos;
import org.apache.calcite.sql.type.InferTypes;
import org.apache.calcite.sql.type.OperandTypes;
import org.apache.calcite.sql.type.ReturnTypes;
import org.apache.calcite.sql.type.SqlReturnTypeInference;
import org.apache.calcite.sql.type.SqlTypeFamily;
import org.apache.calcite.sql.type.SqlTypeName;
import org.apache.calcite.sql.type.SqlTypeTransforms;
import org.apache.calcite.sql.type.SqlTypeUtil;
import org.apache.calcite.sql.validate.SqlNameMatcher;
import org.apache.calcite.sql2rel.SqlRexContext;
import org.apache.calcite.sql2rel.SqlRexConvertlet;
import org.apache.calcite.sql2rel.StandardConvertletTable;
import org.jspecify.annotations.Nullable;

/**
 * The operators and functions of our SQL. Calcite simplifies expressions by its own rules, so each
 * operator whose result differs in our engine is replaced by one that Calcite knows nothing about.
 */
final class Operators implements SqlOperatorTable {
  /** A cast that only our engine computes. The call has the target type. */
  static final SqlOperator CAST =
      SqlBasicFunction.create("$CAST", ReturnTypes.ARG0, OperandTypes.ANY);

  private static final SqlReturnTypeInference REMAINDER_TYPE =
      ReturnTypes.LEAST_RESTRICTIVE.andThen(SqlTypeTransforms.FORCE_NULLABLE);

  /** Gives an F64 even for integers, and NULL for a divisor of zero. */
  private static final SqlOperator DIVIDE =
      division(
          "/",
          ReturnTypes.ARG0_INTERVAL
              .orElse(ReturnTypes.DOUBLE)
              .andThen(SqlTypeTransforms.FORCE_NULLABLE));

  private static final SqlOperator REMAINDER = division("%", REMAINDER_TYPE);

  private static final SqlOperator DATE_TRUNC =
      SqlBasicFunction.create(
          "DATE_TRUNC",
          ReturnTypes.TIMESTAMP_NULLABLE,
          OperandTypes.family(SqlTypeFamily.CHARACTER, SqlTypeFamily.DATETIME));

  /** The units that can be added to a DATE without making it a TIMESTAMP. */
  private static final Set<String> DATE_UNITS = Set.of("YEAR", "QUARTER", "MONTH", "WEEK", "DAY");

  /** Calcite's own forms of these two count milliseconds. The unit is a string. */
  private static final SqlOperator TIMESTAMPADD =
      SqlBasicFunction.create(
          "TIMESTAMPADD",
          ReturnTypes.cascade(Operators::shiftedType, SqlTypeTransforms.TO_NULLABLE),
          OperandTypes.family(
              SqlTypeFamily.CHARACTER, SqlTypeFamily.INTEGER, SqlTypeFamily.DATETIME));

  private static final SqlOperator TIMESTAMPDIFF =
      SqlBasicFunction.create(
          "TIMESTAMPDIFF",
          ReturnTypes.BIGINT_NULLABLE,
          OperandTypes.family(
              SqlTypeFamily.CHARACTER, SqlTypeFamily.DATETIME, SqlTypeFamily.DATETIME));

  private static final Pattern BELOW_MILLISECONDS = Pattern.compile("\\.\\d{3}0*[1-9]");

  private static final List<SqlOperator> OWN =
      List.of(
          DIVIDE,
          REMAINDER,
          SqlBasicFunction.create("MOD", REMAINDER_TYPE, OperandTypes.NUMERIC_NUMERIC)
              .withOperandTypeInference(InferTypes.FIRST_KNOWN),
          DATE_TRUNC,
          TIMESTAMPADD,
          TIMESTAMPDIFF,
          neighbour(SqlKind.LAG),
          neighbour(SqlKind.LEAD),
          extreme("GREATEST"),
          extreme("LEAST"),
          SqlBasicFunction.create(
              "LEFT", ReturnTypes.VARCHAR_NULLABLE, OperandTypes.STRING_INTEGER),
          SqlBasicFunction.create(
              "RIGHT", ReturnTypes.VARCHAR_NULLABLE, OperandTypes.STRING_INTEGER),
          SqlLibraryOperators.CONCAT_FUNCTION_WITH_NULL,
          SqlLibraryOperators.ENDS_WITH,
          SqlLibraryOperators.ILIKE,
          SqlLibraryOperators.LENGTH,
          SqlLibraryOperators.NOT_ILIKE,
          SqlLibraryOperators.STARTS_WITH,
          SqlBasicFunction.create(
              "SUBSTR",
              ReturnTypes.VARCHAR_NULLABLE,
              OperandTypes.STRING_INTEGER_OPTIONAL_INTEGER));

  private static RelDataType shiftedType(SqlOperatorBinding call) {
    return DATE_UNITS.contains(call.getOperandLiteralValue(0, String.class))
        ? call.getOperandType(2)
        : call.getTypeFactory().createSqlType(SqlTypeName.TIMESTAMP);
  }

  /** Calcite believes that LAG and LEAD with a default are never NULL. */
  private static SqlOperator neighbour(SqlKind kind) {
    return new SqlLeadLagAggFunction(kind) {
      @Override
      public RelDataType inferReturnType(SqlOperatorBinding call) {
        return call.getTypeFactory().createTypeWithNullability(super.inferReturnType(call), true);
      }
    };
  }

  private static SqlOperator extreme(String name) {
    return SqlBasicFunction.create(name, ReturnTypes.LEAST_RESTRICTIVE, OperandTypes.SAME_VARIADIC)
        .withOperandTypeInference(InferTypes.FIRST_KNOWN);
  }

  private static SqlOperator division(String name, SqlReturnTypeInference type) {
    int precedence = SqlStdOperatorTable.DIVIDE.getLeftPrec();
    return new SqlBinaryOperator(
        name,
        SqlKind.OTHER,
        precedence,
        true,
        type,
        InferTypes.FIRST_KNOWN,
        OperandTypes.DIVISION_OPERATOR);
  }

  @Override
  public void lookupOperatorOverloads(
      SqlIdentifier name,
      @Nullable SqlFunctionCategory category,
      SqlSyntax syntax,
      List<SqlOperator> found,
      SqlNameMatcher matcher) {
    for (SqlOperator operator : OWN) {
      if (name.isSimple() && operator.getName().equalsIgnoreCase(name.getSimple())) {
        found.add(operator);
        return;
      }
    }
    SqlStdOperatorTable.instance().lookupOperatorOverloads(name, category, syntax, found, matcher);
  }

  @Override
  public List<SqlOperator> getOperatorList() {
    return Stream.concat(OWN.stream(), SqlStdOperatorTable.instance().getOperatorList().stream())
        .toList();
  }

  /** Gives a parsed call our operator, and removes the length from the string type of a cast. */
  static void adapt(SqlBasicCall call) {
    if (call.getOperator().equals(SqlStdOperatorTable.DIVIDE)) {
      call.setOperator(DIVIDE);
    } else if (call.getOperator().equals(SqlStdOperatorTable.PERCENT_REMAINDER)) {
      call.setOperator(REMAINDER);
    } else if (call.getOperator().equals(SqlLibraryOperators.DATE_TRUNC)) {
      call.setOperator(DATE_TRUNC);
      if (call.operand(1) instanceof SqlIntervalQualifier unit) {
        // The parser mistakes a column with a name such as "day" for a unit.
        call.setOperand(1, new SqlIdentifier(unit.getStartUnit().name(), unit.getParserPosition()));
      }
    } else if (call.getOperator().equals(SqlStdOperatorTable.TIMESTAMP_ADD)) {
      nameUnit(call, TIMESTAMPADD);
    } else if (call.getOperator().equals(SqlStdOperatorTable.TIMESTAMP_DIFF)) {
      nameUnit(call, TIMESTAMPDIFF);
    } else if (call.getKind() == SqlKind.CAST && call.operand(1) instanceof SqlDataTypeSpec type) {
      SqlTypeName name =
          switch (type.getTypeName().toString().toUpperCase(Locale.ROOT)) {
            case "CHAR", "VARCHAR", "TEXT" -> SqlTypeName.VARCHAR;
            case "BINARY", "VARBINARY", "BYTES" -> SqlTypeName.VARBINARY;
            default -> null;
          };
      if (name != null) {
        SqlParserPos position = type.getParserPosition();
        call.setOperand(1, new SqlDataTypeSpec(new SqlBasicTypeNameSpec(name, position), position));
      }
    }
  }

  private static void nameUnit(SqlBasicCall call, SqlOperator operator) {
    SqlIntervalQualifier unit = call.operand(0);
    String name = unit.timeFrameName == null ? unit.getStartUnit().name() : unit.timeFrameName;
    name = name.toUpperCase(Locale.ROOT).replace("SQL_TSI_", "");
    call.setOperator(operator);
    call.setOperand(0, SqlLiteral.createCharString(name, unit.getParserPosition()));
  }

  /** Refuses an interval with digits that Calcite would drop. */
  static void check(SqlIntervalLiteral interval) {
    if (BELOW_MILLISECONDS.matcher(String.valueOf(interval.getValue())).find()) {
      throw TableException.invalid("an interval has whole milliseconds: use TIMESTAMPADD");
    }
  }

  /** Whether a call is one of the five binary operators of arithmetic. */
  static boolean isArithmetic(SqlCall call) {
    return call.operandCount() == 2
        && (call.isA(SqlKind.BINARY_ARITHMETIC)
            || call.getOperator().equals(DIVIDE)
            || call.getOperator().equals(REMAINDER));
  }

  /** How a validated call becomes an expression. */
  static @Nullable SqlRexConvertlet convertlet(SqlCall call) {
    SqlRexConvertlet standard = StandardConvertletTable.INSTANCE.get(call);
    if (standard == null || call.getKind() != SqlKind.CAST || call.operandCount() != 2) {
      return standard;
    }
    return (context, cast) -> convertCast(context, cast, standard);
  }

  /** Calcite keeps the casts that only give a type, and those that it added to widen a value. */
  private static RexNode convertCast(
      SqlRexContext context, SqlCall cast, SqlRexConvertlet standard) {
    SqlNode operand = cast.operand(0);
    RelDataType from = context.getValidator().getValidatedNodeTypeIfKnown(operand);
    RelDataType to = context.getValidator().getValidatedNodeTypeIfKnown(cast);
    if (from == null
        || to == null
        || SqlUtil.isNullLiteral(operand, false)
        || SqlTypeUtil.isInterval(from)
        || SqlTypeUtil.isInterval(to)) {
      return standard.convertCall(context, cast);
    }
    boolean isWritten = cast.operand(1).getParserPosition().getLineNum() > 0;
    if (!isWritten && SqlTypeUtil.isCharacter(from) == SqlTypeUtil.isCharacter(to)) {
      return standard.convertCall(context, cast);
    }
    RexNode value = context.convertExpression(operand);
    RelDataType type =
        context
            .getTypeFactory()
            .createTypeWithNullability(to, to.isNullable() || value.getType().isNullable());
    return context.getRexBuilder().makeCall(type, CAST, List.of(value));
  }
}
