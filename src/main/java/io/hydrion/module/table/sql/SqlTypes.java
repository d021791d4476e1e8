package io.hydrion.module.table.sql;

import io.hydrion.module.table.data.CharType;
import io.hydrion.module.table.data.Numerics;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.sql.text.TypeNames;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.util.Comparator;
import java.util.List;
import org.apache.calcite.rel.type.RelDataType;
import org.apache.calcite.rel.type.RelDataTypeFactory;
import org.apache.calcite.rel.type.RelDataTypeSystemImpl;
import org.apache.calcite.rel.type.StructKind;
import org.apache.calcite.sql.SqlCollation;
import org.apache.calcite.sql.type.SqlTypeFactoryImpl;
import org.apache.calcite.sql.type.SqlTypeMappingRule;
import org.apache.calcite.sql.type.SqlTypeName;
import org.apache.calcite.sql.type.SqlTypeUtil;
import org.jspecify.annotations.Nullable;

/**
 * Maps our column types to Calcite's and back. Each statement has its own instance. Every planning
 * step calls this type factory, so it also aborts planning that grows without bound.
 */
final class SqlTypes extends SqlTypeFactoryImpl {
  /** The maximum number of relations that planning may examine; a TPC-H query needs up to 400. */
  private static final int RELATIONS_MAX = 10_000;

  /** The maximum total number of columns in all relations examined while planning one statement. */
  private static final int COLUMNS_MAX = 1_000_000;

  /** Calcite sees a NUMERIC as a decimal with more digits than a type may declare. */
  static final int NUMERIC_PRECISION = Numerics.DIGITS_MAX + 1;

  static final int NUMERIC_SCALE = 20;

  /** The types of times. Each can be converted to the later ones. */
  private static final List<SqlTypeName> TIMES =
      List.of(SqlTypeName.DATE, SqlTypeName.TIMESTAMP, SqlTypeName.TIMESTAMP_WITH_LOCAL_TIME_ZONE);

  /** The check of the query that plans the statement, or null once planning has ended. */
  private @Nullable Runnable check;

  private int relations;
  private int columns;

  /**
   * Creates the type factory for one statement.
   *
   * @param check called periodically during planning; may throw to abort
   */
  SqlTypes(Runnable check) {
    super(new Rules());
    this.check = check;
  }

  /** The typing rules in which our SQL differs from Calcite's. */
  private static final class Rules extends RelDataTypeSystemImpl {
    private static final int MICROSECONDS = 6;

    @Override
    public int getMaxPrecision(SqlTypeName name) {
      return switch (name) {
        case DECIMAL -> NUMERIC_PRECISION;
        case TIMESTAMP, TIMESTAMP_WITH_LOCAL_TIME_ZONE -> MICROSECONDS;
        default -> super.getMaxPrecision(name);
      };
    }

    @Override
    public int getMaxScale(SqlTypeName name) {
      return name == SqlTypeName.DECIMAL ? Numerics.DIGITS_MAX : super.getMaxScale(name);
    }

    @Override
    public int getDefaultPrecision(SqlTypeName name) {
      return switch (name) {
        case DECIMAL -> Type.MAX_PRECISION;
        case TIMESTAMP, TIMESTAMP_WITH_LOCAL_TIME_ZONE -> MICROSECONDS;
        default -> super.getDefaultPrecision(name);
      };
    }

    @Override
    public RelDataType deriveSumType(RelDataTypeFactory types, RelDataType argument) {
      // As in PostgreSQL, a sum of BIGINT values is a decimal, so dividing it keeps the fraction.
      return switch (argument.getSqlTypeName()) {
        case TINYINT, SMALLINT, INTEGER -> ((SqlTypes) types).of(Type.I64, argument.isNullable());
        case BIGINT -> ((SqlTypes) types).wholeDecimal(argument.isNullable());
        case DECIMAL -> ((SqlTypes) types).of(Type.NUMERIC, argument.isNullable());
        default -> argument;
      };
    }

    @Override
    public @Nullable RelDataType deriveDecimalPlusType(
        RelDataTypeFactory types, RelDataType a, RelDataType b) {
      return ((SqlTypes) types).numericOf(List.of(a, b));
    }

    @Override
    public @Nullable RelDataType deriveDecimalMultiplyType(
        RelDataTypeFactory types, RelDataType a, RelDataType b) {
      return ((SqlTypes) types).numericOf(List.of(a, b));
    }

    @Override
    public @Nullable RelDataType deriveDecimalDivideType(
        RelDataTypeFactory types, RelDataType a, RelDataType b) {
      return ((SqlTypes) types).numericOf(List.of(a, b));
    }

    @Override
    public RelDataType deriveAvgAggType(RelDataTypeFactory types, RelDataType argument) {
      return ((SqlTypes) types)
          .of(
              SqlTypeUtil.isExactNumeric(argument) ? Type.NUMERIC : Type.F64,
              argument.isNullable());
    }

    @Override
    public boolean shouldConvertRaggedUnionTypesToVarying() {
      return true;
    }
  }

  @Override
  public Charset getDefaultCharset() {
    return StandardCharsets.UTF_8;
  }

  @Override
  public RelDataType createStructType(
      StructKind kind, List<RelDataType> types, List<String> names) {
    if (check != null) {
      check.run();
      relations++;
      columns += names.size();
      if (relations > RELATIONS_MAX || columns > COLUMNS_MAX) {
        throw TableException.invalid("the statement is too complex");
      }
    }
    return super.createStructType(kind, types, names);
  }

  /** Returns NUMERIC if all types are exact and one is a decimal, and otherwise null. */
  @Nullable RelDataType numericOf(List<RelDataType> types) {
    return types.stream().allMatch(SqlTypeUtil::isExactNumeric)
            && types.stream().anyMatch(SqlTypeUtil::isDecimal)
        ? of(Type.NUMERIC, types.stream().anyMatch(RelDataType::isNullable))
        : null;
  }

  /**
   * Finds the common type as PostgreSQL does for times, for decimals of different scales, and for a
   * REAL beside exact numbers.
   */
  @Override
  public @Nullable RelDataType leastRestrictive(List<RelDataType> types, SqlTypeMappingRule rule) {
    RelDataType text = SqlCharType.common(this, types);
    if (text != null) {
      return text;
    }
    List<RelDataType> known = types.stream().filter(type -> !SqlTypeUtil.isNull(type)).toList();
    List<RelDataType> inexact =
        known.stream().filter(type -> !SqlTypeUtil.isExactNumeric(type)).toList();
    RelDataType common =
        !inexact.isEmpty()
                && inexact.stream().allMatch(type -> type.getSqlTypeName() == SqlTypeName.REAL)
            ? inexact.getFirst()
            : widestTime(known);
    if (common == null
        && known.stream().anyMatch(type -> type.getScale() != known.getFirst().getScale())) {
      common = numericOf(known);
    }
    return common == null
        ? super.leastRestrictive(types, rule)
        : createTypeWithNullability(common, types.stream().anyMatch(RelDataType::isNullable));
  }

  /** Returns the common type of times, or null if there is a type of another kind. */
  static @Nullable RelDataType widestTime(List<RelDataType> types) {
    return types.stream().allMatch(type -> TIMES.contains(type.getSqlTypeName()))
        ? types.stream()
            .max(Comparator.comparingInt(type -> TIMES.indexOf(type.getSqlTypeName())))
            .orElse(null)
        : null;
  }

  /**
   * Returns the type of a value that the engine computes as an I64, but that divides like a
   * decimal.
   */
  RelDataType wholeDecimal(boolean nullable) {
    return createTypeWithNullability(
        createSqlType(SqlTypeName.DECIMAL, NUMERIC_PRECISION, 0), nullable);
  }

  /** Throws if the query that plans the statement has been cancelled or has timed out. */
  void checkPlanning() {
    if (check != null) {
      check.run();
    }
  }

  /**
   * Detaches this factory from the query that has planned the statement. The cached plan still
   * creates types when other queries use it, and they must not fail because that query has ended.
   */
  void endPlanning() {
    check = null;
  }

  /** Returns the number of columns in all row types that planning has created. */
  int columns() {
    return columns;
  }

  RelDataType of(Type type, boolean nullable) {
    RelDataType sql =
        type.precision() > 0
            ? createSqlType(SqlTypeName.DECIMAL, type.precision(), type.scale())
            : type.equals(Type.NUMERIC)
                ? createSqlType(SqlTypeName.DECIMAL, NUMERIC_PRECISION, NUMERIC_SCALE)
                : createSqlType(name(type));
    return createTypeWithNullability(sql, nullable);
  }

  /** Returns the type of a CHAR or a VARCHAR, or of a TEXT if {@code type} is null. */
  RelDataType ofText(@Nullable CharType type, boolean nullable) {
    return type == null
        ? of(Type.TEXT, nullable)
        : canonize(
            type.equals(CharType.VARYING)
                ? new SqlVarcharType(typeSystem, nullable)
                : new SqlCharType(typeSystem, type, nullable));
  }

  @Override
  public RelDataType createTypeWithCharsetAndCollation(
      RelDataType type, Charset charset, SqlCollation collation) {
    return SqlCharType.declared(type) != null
        ? type
        : super.createTypeWithCharsetAndCollation(type, charset, collation);
  }

  static SqlTypeName name(Type type) {
    return switch (type.kind()) {
      case BOOL -> SqlTypeName.BOOLEAN;
      case I16 -> SqlTypeName.SMALLINT;
      case I32 -> SqlTypeName.INTEGER;
      case I64 -> SqlTypeName.BIGINT;
      case F32 -> SqlTypeName.REAL;
      case F64 -> SqlTypeName.DOUBLE;
      case DECIMAL, NUMERIC -> SqlTypeName.DECIMAL;
      case TIMESTAMPTZ -> SqlTypeName.TIMESTAMP_WITH_LOCAL_TIME_ZONE;
      case DATE -> SqlTypeName.DATE;
      case TIMESTAMP -> SqlTypeName.TIMESTAMP;
      case TEXT -> SqlTypeName.VARCHAR;
      case BYTES -> SqlTypeName.VARBINARY;
    };
  }

  /** Our type for an SQL type. An interval is the number of its months or milliseconds. */
  static Type of(RelDataType type) {
    SqlTypeName name = type.getSqlTypeName();
    if (SqlTypeName.INTERVAL_TYPES.contains(name)) {
      return Type.I64;
    }
    return switch (name) {
      case BOOLEAN -> Type.BOOL;
      case SMALLINT -> Type.I16;
      case TINYINT, INTEGER -> Type.I32;
      case BIGINT -> Type.I64;
      case REAL -> Type.F32;
      case FLOAT, DOUBLE -> Type.F64;
      case DECIMAL -> decimal(type);
      case DATE -> Type.DATE;
      case TIMESTAMP -> Type.TIMESTAMP;
      case TIMESTAMP_WITH_LOCAL_TIME_ZONE -> Type.TIMESTAMPTZ;
      case CHAR, VARCHAR, NULL -> Type.TEXT;
      case BINARY, VARBINARY -> Type.BYTES;
      case TIME, TIME_TZ, TIME_WITH_LOCAL_TIME_ZONE -> throw TypeNames.noTime();
      default -> throw SqlState.FEATURE_NOT_SUPPORTED.error("there is no type %s in tables", name);
    };
  }

  private static Type decimal(RelDataType type) {
    return type.getPrecision() >= NUMERIC_PRECISION
        ? Type.NUMERIC
        : Type.decimal(Math.max(type.getPrecision(), type.getScale()), type.getScale());
  }
}
