package io.hydrion.module.table.data;

import io.hydrion.util.Bytes;
import org.jspecify.annotations.Nullable;

/**
 * The PostgreSQL types that the PostgreSQL port knows. Results use one for each {@link Type.Kind}; the others
 * are accepted as parameters.
 */
public enum PostgresType {
  BOOL(16, 1, "boolean", Type.Kind.BOOL),
  BYTEA(17, -1, "bytea", Type.Kind.BYTES),
  NAME(19, 64, "name", Type.Kind.TEXT),
  INT8(20, 8, "bigint", Type.Kind.I64),
  INT2(21, 2, "smallint", Type.Kind.I32),
  INT4(23, 4, "integer", Type.Kind.I32),
  TEXT(25, -1, "text", Type.Kind.TEXT),
  OID(26, 4, "oid", Type.Kind.I64),
  FLOAT4(700, 4, "real", Type.Kind.F32),
  FLOAT8(701, 8, "double precision", Type.Kind.F64),
  BPCHAR(1042, -1, "character", Type.Kind.TEXT),
  VARCHAR(1043, -1, "character varying", Type.Kind.TEXT),
  DATE(1082, 4, "date", Type.Kind.DATE),
  TIMESTAMP(1114, 8, "timestamp without time zone", Type.Kind.TIMESTAMP),
  TIMESTAMPTZ(1184, 8, "timestamp with time zone", Type.Kind.TIMESTAMP),
  NUMERIC(1700, -1, "numeric", Type.Kind.DECIMAL);

  /** PostgreSQL adds the size of a value's header to each type modifier. */
  private static final int MODIFIER_OFFSET = 4;

  private final int oid;
  private final int length;
  private final String sqlName;
  private final Type.Kind kind;

  PostgresType(int oid, int length, String sqlName, Type.Kind kind) {
    this.oid = oid;
    this.length = length;
    this.sqlName = sqlName;
    this.kind = kind;
  }

  /** Returns the type that clients see for a column. */
  public static PostgresType of(Type type) {
    return switch (type.kind()) {
      case BOOL -> BOOL;
      case I32 -> INT4;
      case I64 -> INT8;
      case F32 -> FLOAT4;
      case F64 -> FLOAT8;
      case DECIMAL -> NUMERIC;
      case DATE -> DATE;
      case TIMESTAMP -> TIMESTAMPTZ;
      case TEXT -> TEXT;
      case BYTES -> BYTEA;
    };
  }

  /** Returns the type with an object identifier, or null if the port does not know it. */
  public static @Nullable PostgresType find(int oid) {
    for (PostgresType type : values()) {
      if (type.oid == oid) {
        return type;
      }
    }
    return null;
  }

  /** Returns a column's {@code atttypmod}: the precision and scale of a DECIMAL, or else -1. */
  public static int modifier(Type type) {
    return type.kind() == Type.Kind.DECIMAL
        ? (type.precision() << 16 | type.scale()) + MODIFIER_OFFSET
        : -1;
  }

  public int oid() {
    return oid;
  }

  /** Returns {@code typlen}: the size of a value in bytes, or -1 if it varies. */
  public int length() {
    return length;
  }

  /** Returns {@code typname}, such as {@code int8}. */
  public String typeName() {
    return Bytes.lower(name());
  }

  /** Returns the name in the SQL standard, such as {@code bigint}. */
  public String sqlName() {
    return sqlName;
  }

  /** Returns the kind of column that can hold this type's values. */
  public Type.Kind kind() {
    return kind;
  }
}
