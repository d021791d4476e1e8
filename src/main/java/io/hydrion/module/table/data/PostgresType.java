package io.hydrion.module.table.data;

import io.hydrion.util.Bytes;
import org.jspecify.annotations.Nullable;

/**
 * The PostgreSQL types that the PostgreSQL port knows. Results use one for each {@link Type.Kind},
 * and BPCHAR for a {@link CharType}. The others are accepted as parameters.
 */
public enum PostgresType {
  BOOL(16, 1000, 1, Type.Kind.BOOL),
  BYTEA(17, 1001, -1, Type.Kind.BYTES),
  NAME(19, 1003, 64, Type.Kind.TEXT),
  INT8(20, 1016, 8, Type.Kind.I64),
  INT2(21, 1005, 2, Type.Kind.I32),
  INT4(23, 1007, 4, Type.Kind.I32),
  TEXT(25, 1009, -1, Type.Kind.TEXT),
  OID(26, 1028, 4, Type.Kind.I64),
  FLOAT4(700, 1021, 4, Type.Kind.F32),
  FLOAT8(701, 1022, 8, Type.Kind.F64),
  BPCHAR(1042, 1014, -1, Type.Kind.TEXT),
  VARCHAR(1043, 1015, -1, Type.Kind.TEXT),
  DATE(1082, 1182, 4, Type.Kind.DATE),
  TIMESTAMP(1114, 1115, 8, Type.Kind.TIMESTAMP),
  TIMESTAMPTZ(1184, 1185, 8, Type.Kind.TIMESTAMPTZ),
  NUMERIC(1700, 1231, -1, Type.Kind.DECIMAL),
  UUID(2950, 2951, 16, Type.Kind.TEXT);

  /** PostgreSQL adds the size of a value's header to each type modifier. */
  private static final int MODIFIER_OFFSET = 4;

  private final int oid;
  private final int arrayOid;
  private final int length;
  private final Type.Kind kind;

  PostgresType(int oid, int arrayOid, int length, Type.Kind kind) {
    this.oid = oid;
    this.arrayOid = arrayOid;
    this.length = length;
    this.kind = kind;
  }

  /** Returns the type that clients see for a column. */
  public static PostgresType of(Type type) {
    return switch (type.kind()) {
      case BOOL -> BOOL;
      case I16 -> INT2;
      case I32 -> INT4;
      case I64 -> INT8;
      case F32 -> FLOAT4;
      case F64 -> FLOAT8;
      case DECIMAL, NUMERIC -> NUMERIC;
      case DATE -> DATE;
      case TIMESTAMP -> TIMESTAMP;
      case TIMESTAMPTZ -> TIMESTAMPTZ;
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

  /** Returns the type of an array's elements, or null if the port knows no such array. */
  public static @Nullable PostgresType elementOf(int arrayOid) {
    for (PostgresType type : values()) {
      if (type.arrayOid == arrayOid) {
        return type;
      }
    }
    return null;
  }

  /** Returns a column's {@code atttypmod}: the precision and scale of a decimal, or else -1. */
  public static int modifier(Type type) {
    return type.precision() > 0 ? (type.precision() << 16 | type.scale()) + MODIFIER_OFFSET : -1;
  }

  /** Returns the {@code atttypmod} of a {@code bpchar}. */
  public static int modifier(CharType type) {
    return type.length() > 0 ? type.length() + MODIFIER_OFFSET : -1;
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

  public int arrayOid() {
    return arrayOid;
  }

  /** Returns the kind of column that can hold this type's values. */
  public Type.Kind kind() {
    return kind;
  }
}
