package io.hydrion.module.table.data;

import io.hydrion.util.Bytes;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The type of a column or an expression. Precision and scale are those of a DECIMAL or of a NUMERIC
 * that declares them, and 0 for others.
 */
public record Type(Kind kind, int precision, int scale) {
  /** The kind of a type; the id is what is written to disk. */
  public enum Kind {
    BOOL(1, Storage.LONG),
    I32(2, Storage.LONG),
    I64(3, Storage.LONG),
    F32(4, Storage.DOUBLE),
    F64(5, Storage.DOUBLE),
    /** A decimal stored as an unscaled 64-bit integer, and thus limited to 18 digits. */
    DECIMAL(6, Storage.LONG),
    /** Days since 1970-01-01. */
    DATE(7, Storage.LONG),
    /** A date and a time of day without a zone, as microseconds since 1970-01-01 00:00:00. */
    TIMESTAMP(8, Storage.LONG),
    /** A string of valid UTF-8. */
    TEXT(9, Storage.BYTES),
    BYTES(10, Storage.BYTES),
    /** An instant, as microseconds since 1970-01-01 00:00:00 UTC. */
    TIMESTAMPTZ(11, Storage.LONG),
    /**
     * A decimal of any length, encoded by {@link Numerics}. Each value has its own scale, unless
     * the type declares one.
     */
    NUMERIC(12, Storage.BYTES),
    I16(13, Storage.LONG);

    private final int id;
    private final Storage storage;

    Kind(int id, Storage storage) {
      this.id = id;
      this.storage = storage;
    }

    public int id() {
      return id;
    }
  }

  /** The kind of array that holds a type's values during computation. */
  public enum Storage {
    LONG,
    DOUBLE,
    BYTES
  }

  /** The maximum precision of a DECIMAL. */
  public static final int MAX_PRECISION = 18;

  public static final Type BOOL = new Type(Kind.BOOL, 0, 0);
  public static final Type I16 = new Type(Kind.I16, 0, 0);
  public static final Type I32 = new Type(Kind.I32, 0, 0);
  public static final Type I64 = new Type(Kind.I64, 0, 0);
  public static final Type F32 = new Type(Kind.F32, 0, 0);
  public static final Type F64 = new Type(Kind.F64, 0, 0);
  public static final Type DATE = new Type(Kind.DATE, 0, 0);
  public static final Type TIMESTAMP = new Type(Kind.TIMESTAMP, 0, 0);
  public static final Type TIMESTAMPTZ = new Type(Kind.TIMESTAMPTZ, 0, 0);
  public static final Type NUMERIC = new Type(Kind.NUMERIC, 0, 0);
  public static final Type TEXT = new Type(Kind.TEXT, 0, 0);
  public static final Type BYTES = new Type(Kind.BYTES, 0, 0);

  private static final Pattern DECIMAL =
      Pattern.compile("(?:DECIMAL|NUMERIC)\\s*\\(\\s*(\\d{1,9})\\s*(?:,\\s*(\\d{1,9})\\s*)?\\)");

  public Type {
    boolean isValid =
        switch (kind) {
          case DECIMAL -> precision >= 1 && precision <= MAX_PRECISION + 1;
          case NUMERIC ->
              precision == 0 || (precision > MAX_PRECISION && precision <= Numerics.DIGITS_MAX);
          default -> precision == 0;
        };
    if (!isValid || scale < 0 || scale > precision) {
      throw TableException.invalid(
          "invalid type %s(%d,%d): a decimal has 1 to %d digits, and no more than those after the"
              + " point",
          kind, precision, scale, Numerics.DIGITS_MAX);
    }
  }

  /** Returns a DECIMAL if its digits fit into 64 bits, and otherwise a NUMERIC. */
  public static Type decimal(int precision, int scale) {
    return new Type(precision > MAX_PRECISION ? Kind.NUMERIC : Kind.DECIMAL, precision, scale);
  }

  /** Returns the DECIMAL that takes all 64 bits. Only intermediate results have it. */
  public static Type fixedPoint(int scale) {
    return new Type(Kind.DECIMAL, MAX_PRECISION + 1, scale);
  }

  public boolean isFixedPoint() {
    return kind == Kind.DECIMAL && precision > MAX_PRECISION;
  }

  /** Parses a case-insensitive type name: {@code i32}, {@code DECIMAL(12,2)}. */
  public static Type parse(String text) {
    String name = Bytes.upper(text.strip());
    Matcher decimal = DECIMAL.matcher(name);
    if (decimal.matches()) {
      String scale = decimal.group(2);
      return decimal(
          Integer.parseInt(decimal.group(1)), scale == null ? 0 : Integer.parseInt(scale));
    }
    for (Kind kind : Kind.values()) {
      if (kind != Kind.DECIMAL && kind.name().equals(name)) {
        return new Type(kind, 0, 0);
      }
    }
    throw TableException.invalid(
        "unknown type '%s': there are BOOL, I16, I32, I64, F32, F64, DECIMAL(p,s), NUMERIC, DATE,"
            + " TIMESTAMP, TIMESTAMPTZ, TEXT, BYTES",
        text);
  }

  /** Restores a type from its serialized form. */
  public static Type of(int id, int precision, int scale) {
    for (Kind kind : Kind.values()) {
      if (kind.id == id && (kind != Kind.DECIMAL || precision <= MAX_PRECISION)) {
        return new Type(kind, precision, scale);
      }
    }
    throw TableException.format("unknown type %d", id);
  }

  public Storage storage() {
    return kind.storage;
  }

  /** Returns whether a stored long is within this type's range. */
  public boolean holds(long value) {
    return value >= min() && value <= max();
  }

  /** The smallest stored integer that is a value of the type. */
  public long min() {
    return switch (kind) {
      case BOOL -> 0;
      case I16 -> Short.MIN_VALUE;
      case I32 -> Integer.MIN_VALUE;
      case DECIMAL -> isFixedPoint() ? Long.MIN_VALUE : 1 - Decimals.power(precision);
      case DATE -> Times.FIRST_DAY;
      case TIMESTAMP, TIMESTAMPTZ -> Times.FIRST_DAY * Times.DAY_MICROS;
      case I64, F32, F64, NUMERIC, TEXT, BYTES -> Long.MIN_VALUE;
    };
  }

  /** The largest stored integer that is a value of the type. */
  public long max() {
    return switch (kind) {
      case BOOL -> 1;
      case I16 -> Short.MAX_VALUE;
      case I32 -> Integer.MAX_VALUE;
      case DECIMAL -> isFixedPoint() ? Long.MAX_VALUE : Decimals.power(precision) - 1;
      case DATE -> Times.LAST_DAY;
      case TIMESTAMP, TIMESTAMPTZ -> (Times.LAST_DAY + 1) * Times.DAY_MICROS - 1;
      case I64, F32, F64, NUMERIC, TEXT, BYTES -> Long.MAX_VALUE;
    };
  }

  public boolean isInteger() {
    return kind == Kind.I16 || kind == Kind.I32 || kind == Kind.I64;
  }

  /** Whether this is a DECIMAL or a NUMERIC. */
  public boolean isDecimal() {
    return kind == Kind.DECIMAL || isNumeric();
  }

  /** Whether this is a NUMERIC, with or without a precision. */
  public boolean isNumeric() {
    return kind == Kind.NUMERIC;
  }

  /** Whether this is an integer or a decimal. */
  public boolean isExact() {
    return isInteger() || isDecimal();
  }

  public boolean isString() {
    return kind == Kind.TEXT || kind == Kind.BYTES;
  }

  public boolean isFloat() {
    return kind.storage == Storage.DOUBLE;
  }

  public boolean isTime() {
    return kind == Kind.DATE || kind == Kind.TIMESTAMP || kind == Kind.TIMESTAMPTZ;
  }

  public boolean isNumber() {
    return isExact() || isFloat();
  }

  @Override
  public String toString() {
    return precision > 0 ? kind + "(" + precision + "," + scale + ")" : kind.name();
  }
}
