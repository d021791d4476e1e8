package io.hydrion.module.table.sql;

import io.hydrion.module.table.data.CharType;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;
import org.apache.calcite.rel.type.RelDataType;
import org.apache.calcite.rel.type.RelDataTypeSystem;
import org.apache.calcite.sql.SqlCollation;
import org.apache.calcite.sql.SqlFunction;
import org.apache.calcite.sql.SqlKind;
import org.apache.calcite.sql.SqlOperator;
import org.apache.calcite.sql.type.BasicSqlType;
import org.apache.calcite.sql.type.SqlTypeName;
import org.apache.calcite.sql.type.SqlTypeUtil;
import org.jspecify.annotations.Nullable;

/**
 * A {@link CharType} in Calcite. It takes it for a VARCHAR without a length, and so passes it on
 * without padding or truncating anything. Calcite's own CHAR is the type of string literals.
 */
final class SqlCharType extends BasicSqlType {
  /** The scalar functions whose result may be a CHAR or a VARCHAR. */
  private static final Pattern KEEPS_TYPE =
      Pattern.compile("CAST.*|COALESCE|GREATEST|LEAST|\\$(CHAR|BPCHAR|VARCHAR|SINGLE)");

  private final CharType charType;

  SqlCharType(RelDataTypeSystem rules, CharType charType, boolean nullable) {
    super(rules, SqlTypeName.VARCHAR, nullable);
    this.charType = charType;
    computeDigest();
  }

  static @Nullable CharType of(@Nullable RelDataType type) {
    return type instanceof SqlCharType own ? own.charType : null;
  }

  /** Like {@link #of}, but also knows a VARCHAR. */
  static @Nullable CharType declared(RelDataType type) {
    return type instanceof SqlVarcharType ? CharType.VARYING : of(type);
  }

  static boolean isRagged(RelDataType type) {
    return CharType.RAGGED.equals(of(type));
  }

  /** Corrects the type of a call such as UPPER, to which Calcite gives that of its argument. */
  static RelDataType ofCall(SqlTypes types, SqlOperator operator, RelDataType derived) {
    if (declared(derived) == null) {
      return derived;
    }
    boolean isText =
        operator.isAggregator()
            // PostgreSQL has these for a CHAR, but not for a VARCHAR.
            ? derived instanceof SqlVarcharType && operator.getName().matches("(MIN|MAX)\\b.*")
            : (operator instanceof SqlFunction || operator.getKind() == SqlKind.OTHER)
                && !KEEPS_TYPE.matcher(operator.getName()).matches();
    return isText ? types.ofText(null, derived.isNullable()) : derived;
  }

  /**
   * Returns the common type of texts among which is a CHAR or a VARCHAR, and otherwise null. As in
   * PostgreSQL, the first that is not a literal decides between CHAR, VARCHAR and TEXT.
   */
  static @Nullable RelDataType common(SqlTypes types, List<RelDataType> all) {
    if (all.stream().allMatch(type -> declared(type) == null)) {
      return null;
    }
    List<RelDataType> known = all.stream().filter(type -> !SqlTypeUtil.isNull(type)).toList();
    if (!known.stream().allMatch(SqlTypeUtil::isCharacter)) {
      return null;
    }
    CharType first =
        declared(
            known.stream()
                .filter(type -> type.getSqlTypeName() != SqlTypeName.CHAR)
                .findFirst()
                .orElseThrow());
    return types.ofText(
        first == null
                || first.equals(CharType.VARYING)
                || known.stream().allMatch(type -> Objects.equals(of(type), first))
            ? first
            : CharType.RAGGED,
        all.stream().anyMatch(RelDataType::isNullable));
  }

  @Override
  public BasicSqlType createWithNullability(boolean nullable) {
    return new SqlCharType(typeSystem, charType, nullable);
  }

  @Override
  public Charset getCharset() {
    return StandardCharsets.UTF_8;
  }

  @Override
  public SqlCollation getCollation() {
    return SqlCollation.IMPLICIT;
  }

  /** Calcite tells types apart by this text, so it must differ from that of its own CHAR(n). */
  @Override
  protected void generateTypeString(StringBuilder text, boolean withDetail) {
    text.append(charType).append(withDetail ? " PAD SPACE" : "");
  }
}
