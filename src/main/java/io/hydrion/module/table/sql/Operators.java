package io.hydrion.module.table.sql;

import static org.apache.calcite.sql.type.SqlTypeName.BIGINT;
import static org.apache.calcite.sql.type.SqlTypeName.TIMESTAMP;
import static org.apache.calcite.sql.type.SqlTypeName.VARCHAR;

import io.hydrion.module.table.data.CharType;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.sql.text.TypeNames;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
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
import org.apache.calcite.sql.SqlCharStringLiteral;
import org.apache.calcite.sql.SqlDataTypeSpec;
import org.apache.calcite.sql.SqlFunctionCategory;
import org.apache.calcite.sql.SqlIdentifier;
import org.apache.calcite.sql.SqlIntervalQualifier;
import org.apache.calcite.sql.SqlKind;
import org.apache.calcite.sql.SqlLiteral;
import org.apache.calcite.sql.SqlNode;
import org.apache.calcite.sql.SqlOperator;
import org.apache.calcite.sql.SqlOperatorBinding;
import org.apache.calcite.sql.SqlOperatorTable;
import org.apache.calcite.sql.SqlSyntax;
import org.apache.calcite.sql.SqlTypeNameSpec;
import org.apache.calcite.sql.SqlUtil;
import org.apache.calcite.sql.fun.SqlFirstLastValueAggFunction;
import org.apache.calcite.sql.fun.SqlLeadLagAggFunction;
import org.apache.calcite.sql.fun.SqlLibraryOperators;
import org.apache.calcite.sql.fun.SqlNthValueAggFunction;
import org.apache.calcite.sql.fun.SqlStdOperatorTable;
import org.apache.calcite.sql.parser.SqlParserPos;
import org.apache.calcite.sql.type.InferTypes;
import org.apache.calcite.sql.type.OperandTypes;
import org.apache.calcite.sql.type.ReturnTypes;
import org.apache.calcite.sql.type.SqlOperandTypeInference;
import org.apache.calcite.sql.type.SqlReturnTypeInference;
import org.apache.calcite.sql.type.SqlTypeFamily;
import org.apache.calcite.sql.type.SqlTypeName;
import org.apache.calcite.sql.type.SqlTypeTransforms;
import org.apache.calcite.sql.type.SqlTypeUtil;
import org.apache.calcite.sql.validate.SqlNameMatcher;
import org.apache.calcite.sql.validate.SqlValidator;
import org.apache.calcite.sql.validate.SqlValidatorScope;
import org.apache.calcite.sql2rel.SqlRexContext;
import org.apache.calcite.sql2rel.SqlRexConvertlet;
import org.apache.calcite.sql2rel.StandardConvertletTable;
import org.jspecify.annotations.Nullable;

/**
 * The operators and functions of our SQL. Calcite simplifies expressions by its own rules, so each
 * operator whose result differs in our engine is replaced by one that Calcite knows nothing about.
 */
final class Operators implements SqlOperatorTable {
  /**
   * A cast operator that Calcite cannot simplify, so that only our engine evaluates it. The call's
   * type is the target type.
   */
  static final SqlOperator CAST =
      SqlBasicFunction.create("$CAST", ReturnTypes.ARG0, OperandTypes.ANY);

  /**
   * Passes BYTES to a function of texts, such as MD5. A written CAST would give their hex digits.
   */
  private static final SqlOperator DECODE =
      SqlBasicFunction.create("$DECODE", ReturnTypes.ARG0, OperandTypes.ANY);

  static final SqlTypeName TIMESTAMPTZ = SqlTypeName.TIMESTAMP_WITH_LOCAL_TIME_ZONE;

  static final SqlReturnTypeInference REMAINDER_TYPE =
      ReturnTypes.LEAST_RESTRICTIVE.andThen(SqlTypeTransforms.FORCE_NULLABLE);

  /** The division operator. A quotient of integers is an integer. */
  static final SqlOperator DIVIDE = division("/", Operators::quotientType);

  static final SqlOperator REMAINDER = division("%", REMAINDER_TYPE);

  static final SqlOperator DATE_TRUNC =
      SqlBasicFunction.create(
          "DATE_TRUNC",
          call ->
              type(
                  call,
                  call.getOperandType(1).getSqlTypeName() == TIMESTAMP
                      ? Type.TIMESTAMP
                      : Type.TIMESTAMPTZ),
          OperandTypes.family(SqlTypeFamily.CHARACTER, SqlTypeFamily.DATETIME));

  /** AT TIME ZONE, which takes a zone and a time. */
  static final SqlOperator TIMEZONE =
      function(
          "TIMEZONE",
          call ->
              type(
                  call,
                  call.getOperandType(1).getSqlTypeName() == TIMESTAMP
                      ? Type.TIMESTAMPTZ
                      : Type.TIMESTAMP),
          2,
          VARCHAR,
          TIMESTAMPTZ);

  /**
   * Replacements for Calcite's TIMESTAMPADD and TIMESTAMPDIFF, which have only millisecond
   * precision. The unit is passed as a string.
   */
  static final SqlOperator TIMESTAMPADD =
      function("TIMESTAMPADD", Operators::shiftedType, 3, VARCHAR, BIGINT, TIMESTAMP);

  static final SqlOperator TIMESTAMPDIFF = difference("TIMESTAMPDIFF");

  static final SqlOperator DATE_PART =
      function("DATE_PART", ReturnTypes.DOUBLE, 2, VARCHAR, TIMESTAMP);

  /** EXTRACT, which takes its unit as a string. Unlike DATE_PART, it returns a decimal. */
  static final SqlOperator EXTRACT =
      function("$EXTRACT", Operators::fieldType, 2, VARCHAR, TIMESTAMP);

  /**
   * The operator for {@code EXTRACT(EPOCH FROM a - b)}, where the operands are two times, or a date
   * and a number of days.
   */
  static final SqlOperator EPOCH_OF_MINUS =
      SqlBasicFunction.create(
              "$EPOCH_OF_MINUS",
              call -> type(call, Type.NUMERIC),
              OperandTypes.family(SqlTypeFamily.DATETIME, SqlTypeFamily.DATETIME)
                  .or(OperandTypes.family(SqlTypeFamily.DATETIME, SqlTypeFamily.NUMERIC)))
          .withOperandTypeInference(parameters(List.of(TIMESTAMP, TIMESTAMP)));

  /** The internal TIME_BUCKET operator, which takes a bucket width in microseconds and a time. */
  static final SqlOperator TIME_BUCKET =
      function("$TIME_BUCKET", ReturnTypes.ARG1, 2, BIGINT, TIMESTAMP);

  /** The internal TRY_CAST operator, which takes a value and a NULL of the target type. */
  static final SqlOperator TRY_CAST =
      SqlBasicFunction.create(
          "$TRY_CAST",
          ReturnTypes.ARG1.andThen(SqlTypeTransforms.FORCE_NULLABLE),
          OperandTypes.ANY_ANY);

  /**
   * Matches the names of the date difference functions, whose time arguments may be given as
   * strings.
   */
  private static final Pattern DIFFERENCE =
      Pattern.compile("(?i)DATE_?DIFF|DATE_SUB|TIMESTAMPDIFF");

  /**
   * The additional SQL operators that are not defined in {@link ScalarFunctions} or {@link
   * Aggregates}.
   */
  private static final List<SqlOperator> OWN =
      List.of(
          DIVIDE,
          TRY_CAST,
          RandomCalls.OPERATOR,
          function("NOW", ReturnTypes.explicit(TIMESTAMPTZ), 0),
          function("CURRENT_TIMESTAMP", ReturnTypes.explicit(TIMESTAMPTZ), 0),
          function("TODAY", ReturnTypes.DATE, 0),
          edge(SqlKind.FIRST_VALUE),
          edge(SqlKind.LAST_VALUE),
          nth(),
          neighbour(SqlKind.LAG),
          neighbour(SqlKind.LEAD),
          SqlLibraryOperators.BOOL_AND,
          SqlLibraryOperators.BOOL_OR,
          SqlLibraryOperators.ILIKE,
          SqlLibraryOperators.NOT_ILIKE);

  /**
   * Declares an SQL function that returns NULL if any argument is NULL. Arguments after the first
   * {@code required} are optional.
   */
  static SqlOperator function(
      String name, SqlReturnTypeInference type, int required, SqlTypeName... operands) {
    List<SqlTypeFamily> families = new ArrayList<>();
    for (SqlTypeName operand : operands) {
      families.add(
          operand == VARCHAR
              ? SqlTypeFamily.CHARACTER
              : operand == BIGINT || operand == SqlTypeName.DOUBLE
                  ? SqlTypeFamily.NUMERIC
                  : SqlTypeFamily.DATETIME);
    }
    return SqlBasicFunction.create(
            name,
            type.andThen(SqlTypeTransforms.TO_NULLABLE),
            OperandTypes.family(families, i -> i >= required))
        .withOperandTypeInference(parameters(List.of(operands)));
  }

  /**
   * Returns the rule that assigns types to {@code ?} placeholders used as a function's arguments.
   */
  static SqlOperandTypeInference parameters(List<SqlTypeName> types) {
    return (call, result, inferred) -> {
      for (int i = 0; i < Math.min(inferred.length, types.size()); i++) {
        inferred[i] = call.getTypeFactory().createSqlType(types.get(i));
      }
    };
  }

  static SqlOperator difference(String name) {
    return function(name, ReturnTypes.BIGINT, 3, VARCHAR, TIMESTAMP, TIMESTAMP);
  }

  /** Returns a type that is nullable if an operand is. */
  static RelDataType type(SqlOperatorBinding call, Type type) {
    return ((SqlTypes) call.getTypeFactory())
        .of(type, call.collectOperandTypes().stream().anyMatch(RelDataType::isNullable));
  }

  private static RelDataType quotientType(SqlOperatorBinding call) {
    List<RelDataType> operands = call.collectOperandTypes();
    SqlTypes types = (SqlTypes) call.getTypeFactory();
    if (operands.stream().allMatch(SqlTypeUtil::isIntType)) {
      return types.createTypeWithNullability(
          Objects.requireNonNull(types.leastRestrictive(operands)), true);
    }
    return types.of(
        operands.stream().anyMatch(SqlTypeUtil::isApproximateNumeric) ? Type.F64 : Type.NUMERIC,
        true);
  }

  private static RelDataType fieldType(SqlOperatorBinding call) {
    return switch (TimeFunctions.unit(constantUnit(call))) {
      case "EPOCH" -> type(call, Type.NUMERIC);
      case "SECOND" -> type(call, Type.decimal(Type.MAX_PRECISION, 6));
      case "MILLISECOND" -> type(call, Type.decimal(Type.MAX_PRECISION, 3));
      default -> ((SqlTypes) call.getTypeFactory()).wholeDecimal(false);
    };
  }

  /** Creates a cast as if it had been written at a position. */
  static SqlNode cast(SqlNode value, Type type, SqlParserPos position) {
    return SqlStdOperatorTable.CAST.createCall(
        position, value, new SqlDataTypeSpec(typeName(type, position), position));
  }

  private static SqlTypeNameSpec typeName(Type type, SqlParserPos position) {
    return type.equals(Type.NUMERIC)
        ? new SqlBasicTypeNameSpec(
            SqlTypeName.DECIMAL, SqlTypes.NUMERIC_PRECISION, SqlTypes.NUMERIC_SCALE, position)
        : new SqlBasicTypeNameSpec(SqlTypes.name(type), position);
  }

  private static String constantUnit(SqlOperatorBinding call) {
    String unit =
        call.isOperandLiteral(0, false) ? call.getOperandLiteralValue(0, String.class) : null;
    if (unit == null) {
      throw TableException.invalid("the unit must be a constant");
    }
    return unit;
  }

  /**
   * Declares FIRST_VALUE or LAST_VALUE with a nullable result, because Calcite wrongly assumes that
   * most window frames are never empty.
   */
  private static SqlOperator edge(SqlKind kind) {
    return new SqlFirstLastValueAggFunction(kind) {
      @Override
      public RelDataType inferReturnType(SqlOperatorBinding call) {
        return call.getTypeFactory().createTypeWithNullability(super.inferReturnType(call), true);
      }
    };
  }

  private static SqlOperator nth() {
    return new SqlNthValueAggFunction(SqlKind.NTH_VALUE) {
      @Override
      public RelDataType inferReturnType(SqlOperatorBinding call) {
        return call.getTypeFactory().createTypeWithNullability(super.inferReturnType(call), true);
      }
    };
  }

  /**
   * Declares a + or - operator for dates and day counts, which Calcite's standard operators reject.
   */
  static SqlOperator ofDates(SqlOperator standard, SqlTypeName type) {
    return new SqlBinaryOperator(
        standard.getName(),
        SqlKind.OTHER,
        standard.getLeftPrec(),
        true,
        ReturnTypes.explicit(type).andThen(SqlTypeTransforms.TO_NULLABLE),
        null,
        OperandTypes.ANY_ANY) {
      // Skip Calcite's operator lookup by name, which would find the standard operator instead of
      // this one.
      @Override
      public RelDataType deriveType(SqlValidator validator, SqlValidatorScope scope, SqlCall call) {
        call.getOperandList().forEach(operand -> validator.deriveType(scope, operand));
        return validateOperands(validator, scope, call);
      }
    };
  }

  private static RelDataType shiftedType(SqlOperatorBinding call) {
    return type(
        call,
        call.getOperandType(2).getSqlTypeName() == TIMESTAMPTZ ? Type.TIMESTAMPTZ : Type.TIMESTAMP);
  }

  /**
   * Declares LAG or LEAD with a nullable result, because Calcite wrongly assumes that they are
   * never NULL if they have a default.
   */
  private static SqlOperator neighbour(SqlKind kind) {
    return new SqlLeadLagAggFunction(kind) {
      @Override
      public RelDataType inferReturnType(SqlOperatorBinding call) {
        CharType own = SqlCharType.declared(call.getOperandType(0));
        if (own != null) {
          return ((SqlTypes) call.getTypeFactory())
              .ofText(
                  call.getOperandCount() < 3 || own.equals(CharType.VARYING)
                      ? own
                      : CharType.RAGGED,
                  true);
        }
        return call.getTypeFactory().createTypeWithNullability(super.inferReturnType(call), true);
      }
    };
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
    for (SqlOperator operator : own().toList()) {
      if (name.isSimple() && operator.getName().equalsIgnoreCase(name.getSimple())) {
        found.add(operator);
        return;
      }
    }
    SqlStdOperatorTable.instance().lookupOperatorOverloads(name, category, syntax, found, matcher);
  }

  @Override
  public List<SqlOperator> getOperatorList() {
    return Stream.concat(own(), SqlStdOperatorTable.instance().getOperatorList().stream()).toList();
  }

  private static Stream<SqlOperator> own() {
    return Stream.of(
            OWN.stream(),
            ScalarFunctions.operators(),
            Aggregates.OWN.stream(),
            Series.OPERATORS.stream())
        .flatMap(some -> some);
  }

  /**
   * Replaces a parsed call's operator with our variant, if there is one. For a cast, normalizes the
   * type name and drops its length.
   */
  static void adapt(SqlBasicCall call) {
    if (call.getOperator().equals(SqlStdOperatorTable.DIVIDE)) {
      call.setOperator(DIVIDE);
    } else if (call.getOperator().equals(SqlStdOperatorTable.PERCENT_REMAINDER)) {
      call.setOperator(REMAINDER);
    } else if (call.getOperator().equals(SqlLibraryOperators.DATE_TRUNC)) {
      call.setOperator(DATE_TRUNC);
      if (call.operand(1) instanceof SqlIntervalQualifier unit) {
        // Turn DATE_TRUNC's second argument back into a column: Calcite's parser mistakes a name
        // such as "day" for a time unit.
        call.setOperand(1, new SqlIdentifier(unit.getStartUnit().name(), unit.getParserPosition()));
      }
    } else if (call.getOperator().equals(SqlStdOperatorTable.TIMESTAMP_ADD)) {
      nameUnit(call, TIMESTAMPADD);
    } else if (call.getOperator().equals(SqlStdOperatorTable.TIMESTAMP_DIFF)) {
      nameUnit(call, TIMESTAMPDIFF);
    } else if (call.getOperator().getName().equalsIgnoreCase("IFNULL")
        && call.operandCount() == 2) {
      call.setOperator(SqlStdOperatorTable.COALESCE);
    } else if (call.getKind() == SqlKind.OVER && call.operand(0) instanceof SqlBasicCall function) {
      String name = Bytes.upper(function.getOperator().getName());
      if (Set.of("SUM", "AVG", "MIN", "MAX", "BOOL_AND", "BOOL_OR").contains(name)) {
        function.setOperator(Aggregates.named(name + Aggregates.OF_FRAME));
      }
    } else if (call.getKind() == SqlKind.CAST && call.operand(1) instanceof SqlDataTypeSpec type) {
      SupportedSyntax.checkCast(call);
      SqlTypeNameSpec name = standardName(type.getTypeNameSpec());
      if (name != null) {
        call.setOperand(1, new SqlDataTypeSpec(name, type.getParserPosition()));
      }
    }
    boolean hasUnit = DIFFERENCE.matcher(call.getOperator().getName()).matches();
    if (hasUnit) {
      for (int i = 1; i < call.operandCount(); i++) {
        if (call.operand(i) instanceof SqlCharStringLiteral time) {
          call.setOperand(i, cast(time, Type.TIMESTAMP, time.getParserPosition()));
        }
      }
    }
  }

  /** Returns the standard form of an SQL type name, or null if the name needs no change. */
  private static @Nullable SqlTypeNameSpec standardName(SqlTypeNameSpec type) {
    SqlParserPos position = type.getParserPos();
    String written = Bytes.upper(type.getTypeName().toString());
    if (isPlainNumeric(type)) {
      return typeName(Type.NUMERIC, position);
    }
    // TINYINT keeps its name, because TRY_CAST must refuse it.
    Type known = written.equals("TINYINT") ? null : TypeNames.find(written);
    return known == null ? null : new SqlBasicTypeNameSpec(SqlTypes.name(known), position);
  }

  /** Whether a type is a NUMERIC or DECIMAL without a precision. */
  static boolean isPlainNumeric(SqlTypeNameSpec type) {
    return type instanceof SqlBasicTypeNameSpec decimal
        && decimal.getTypeName().getSimple().equals("DECIMAL")
        && decimal.getPrecision() == RelDataType.PRECISION_NOT_SPECIFIED;
  }

  private static void nameUnit(SqlBasicCall call, SqlOperator operator) {
    SqlIntervalQualifier unit = call.operand(0);
    call.setOperator(operator);
    call.setOperand(0, SqlLiteral.createCharString(unit(unit), unit.getParserPosition()));
  }

  /** Returns the name of an interval qualifier's first unit, such as DAY for DAY TO MINUTE. */
  static String unit(SqlIntervalQualifier unit) {
    String name = unit.timeFrameName == null ? unit.getStartUnit().name() : unit.timeFrameName;
    return Bytes.upper(name).replace("SQL_TSI_", "");
  }

  /** Whether a call is one of the five binary operators of arithmetic. */
  static boolean isArithmetic(SqlCall call) {
    return call.operandCount() == 2
        && (call.isA(SqlKind.BINARY_ARITHMETIC)
            || call.getOperator().equals(DIVIDE)
            || call.getOperator().equals(REMAINDER));
  }

  /**
   * Returns the Calcite converter that turns a validated call into an expression, with custom
   * handling for casts.
   */
  static @Nullable SqlRexConvertlet convertlet(SqlCall call) {
    if (call.getOperator().getName().equals("SQRT")) {
      return StandardConvertletTable.INSTANCE::convertCall; // Calcite would make it a POWER
    }
    SqlRexConvertlet standard = StandardConvertletTable.INSTANCE.get(call);
    if (standard == null || call.getKind() != SqlKind.CAST || call.operandCount() != 2) {
      return standard;
    }
    return (context, cast) -> convertCast(context, cast, standard);
  }

  /**
   * Converts a CAST to our own cast operator. Casts that only assign a type, and widening casts
   * that Calcite added itself, are left to Calcite.
   */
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
    boolean decodes = !isWritten && SqlTypeUtil.isBinary(from);
    return context.getRexBuilder().makeCall(type, decodes ? DECODE : CAST, List.of(value));
  }
}
