package io.hydrion.module.table.sql;

import io.hydrion.module.table.data.CharType;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import org.apache.calcite.rel.type.RelDataTypeSystem;
import org.apache.calcite.sql.SqlCollation;
import org.apache.calcite.sql.type.BasicSqlType;
import org.apache.calcite.sql.type.SqlTypeName;

/** {@link CharType#VARYING} in Calcite, whose own VARCHAR stands for a TEXT. */
final class SqlVarcharType extends BasicSqlType {
  SqlVarcharType(RelDataTypeSystem rules, boolean nullable) {
    super(rules, SqlTypeName.VARCHAR, nullable);
    computeDigest();
  }

  @Override
  public BasicSqlType createWithNullability(boolean nullable) {
    return new SqlVarcharType(typeSystem, nullable);
  }

  @Override
  public Charset getCharset() {
    return StandardCharsets.UTF_8;
  }

  @Override
  public SqlCollation getCollation() {
    return SqlCollation.IMPLICIT;
  }

  /** Calcite tells types apart by this text. */
  @Override
  protected void generateTypeString(StringBuilder text, boolean withDetail) {
    text.append(withDetail ? "VARCHAR NO PAD" : "VARCHAR");
  }
}
