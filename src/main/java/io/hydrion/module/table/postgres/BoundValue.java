package io.hydrion.module.table.postgres;

import static io.hydrion.module.table.postgres.PostgresException.INVALID_BINARY;
import static io.hydrion.module.table.postgres.PostgresException.INVALID_TEXT;
import static java.util.Objects.requireNonNull;

import io.hydrion.module.table.data.Numerics;
import io.hydrion.module.table.data.PostgresType;
import io.hydrion.module.table.data.Times;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.module.table.format.PostgresWriter;
import io.hydrion.util.Bytes;
import java.io.ByteArrayOutputStream;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.StringJoiner;
import java.util.UUID;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The value of a parameter, as a client has sent it.
 *
 * @param oid the object identifier of its type
 * @param bytes null for NULL
 */
@SuppressWarnings("ArrayRecordComponent")
record BoundValue(int oid, boolean isBinary, byte @Nullable [] bytes) {
  /** Bounds the digits and the exponent of a binary {@code numeric}, generously for any NUMERIC. */
  private static final int NUMERIC_DIGITS_MAX = Numerics.DIGITS_MAX;

  /** A {@code uuid} without hyphens, as psycopg sends it. */
  private static final Pattern UUID_DIGITS =
      Pattern.compile("^(\\w{8})(\\w{4})(\\w{4})(\\w{4})(\\w{12})$");

  /** Returns the type's name for TYPES of TABLE.SQL. */
  String kind() {
    PostgresType type = PostgresType.find(oid);
    return type == null ? "ANY" : type.kind().name();
  }

  /** Returns the value for PARAMS of TABLE.SQL. */
  byte[] argument() {
    PostgresType type = PostgresType.find(oid);
    if (bytes == null) {
      return Bytes.EMPTY;
    } else if (isBinary && type == null) {
      return fromBinaryArray(ByteBuffer.wrap(bytes));
    } else if (isBinary) {
      return fromBinary(requireNonNull(type), bytes);
    } else if (type == PostgresType.UUID) {
      return Bytes.of(
          UUID_DIGITS.matcher(Bytes.lower(Bytes.string(bytes))).replaceFirst("$1-$2-$3-$4-$5"));
    }
    return type == PostgresType.BYTEA ? parseBytea(bytes) : bytes;
  }

  /** Converts an array to its text, which {@code = ANY} takes. */
  private byte[] fromBinaryArray(ByteBuffer in) {
    PostgresType type = PostgresType.elementOf(oid);
    if (type == null) {
      throw new PostgresException(
          PostgresException.NOT_SUPPORTED,
          "a parameter has an unsupported type (OID " + oid + "): pass it as a text or a number");
    }
    StringJoiner text = new StringJoiner(",", "{", "}");
    try {
      // Skip the number of dimensions, the flags and the elements' type, and each dimension's size
      // and first index.
      in.position(12 + 8 * in.getInt());
      while (in.hasRemaining()) {
        int length = in.getInt();
        if (length < -1 || length > in.remaining() || text.length() > 4L * in.limit()) {
          throw invalid(type);
        }
        byte[] element = new byte[Math.max(0, length)];
        in.get(element);
        text.add(length < 0 ? "NULL" : quoted(type, element));
      }
    } catch (BufferUnderflowException | IllegalArgumentException e) {
      throw invalid(type);
    }
    return Bytes.of(text.toString());
  }

  private static String quoted(PostgresType type, byte[] element) {
    String text =
        type == PostgresType.BYTEA
            ? "\\x" + HexFormat.of().formatHex(element)
            : Bytes.string(fromBinary(type, element));
    return '"' + text.replace("\\", "\\\\").replace("\"", "\\\"") + '"';
  }

  private static byte[] fromBinary(PostgresType type, byte[] bytes) {
    ByteBuffer in = ByteBuffer.wrap(bytes);
    try {
      Object value =
          switch (type) {
            case BYTEA, NAME, TEXT, BPCHAR, VARCHAR -> in.position(in.limit()).array();
            case BOOL -> in.get() != 0;
            case INT2 -> in.getShort();
            case INT4 -> in.getInt();
            case INT8 -> in.getLong();
            case OID -> Integer.toUnsignedLong(in.getInt());
            case UUID -> new UUID(in.getLong(), in.getLong());
            case FLOAT4 -> in.getFloat();
            case FLOAT8 -> in.getDouble();
            case NUMERIC -> Numerics.format(readNumeric(in));
            case DATE -> ValueText.format(Type.DATE, in.getInt() + PostgresWriter.EPOCH_DAY);
            case TIMESTAMP, TIMESTAMPTZ ->
                ValueText.format(
                    new Type(type.kind(), 0, 0),
                    Math.addExact(in.getLong(), PostgresWriter.EPOCH_DAY * Times.DAY_MICROS));
          };
      if (in.hasRemaining()) {
        throw invalid(type);
      }
      return value instanceof byte[] raw ? raw : Bytes.of(value.toString());
    } catch (BufferUnderflowException | ArithmeticException e) {
      throw invalid(type);
    }
  }

  private static Number readNumeric(ByteBuffer in) {
    int digits = in.getChar();
    int weight = in.getShort();
    int sign = in.getChar();
    int scale = in.getChar();
    if (sign == PostgresWriter.NUMERIC_NAN) {
      return Double.NaN;
    } else if (sign == PostgresWriter.NUMERIC_INFINITY) {
      return Double.POSITIVE_INFINITY;
    } else if (sign == PostgresWriter.NUMERIC_MINUS_INFINITY) {
      return Double.NEGATIVE_INFINITY;
    }
    if (Math.max(Math.max(digits, Math.abs(weight)), scale / 4) > NUMERIC_DIGITS_MAX
        || (sign & ~PostgresWriter.NUMERIC_NEGATIVE) != 0) {
      throw invalid(PostgresType.NUMERIC);
    }
    BigDecimal value = BigDecimal.ZERO;
    for (int i = 0; i < digits; i++) {
      value = value.add(BigDecimal.valueOf(in.getChar(), 4 * (i - weight)));
    }
    return (sign == 0 ? value : value.negate()).setScale(scale, RoundingMode.DOWN);
  }

  private static PostgresException invalid(PostgresType type) {
    return new PostgresException(
        INVALID_BINARY, "a binary " + type.typeName() + " is invalid or out of range");
  }

  /** Decodes the text of a BYTEA, in the hex format or the escape format. */
  static byte[] parseBytea(byte[] bytes) {
    String text = Bytes.string(bytes);
    try {
      if (text.startsWith("\\x")) {
        return HexFormat.of().parseHex(text, 2, text.length());
      }
      ByteArrayOutputStream out = new ByteArrayOutputStream(bytes.length);
      for (int i = 0; i < bytes.length; i++) {
        if (bytes[i] != '\\' || bytes[++i] == '\\') {
          out.write(bytes[i]);
        } else {
          out.write(Integer.parseUnsignedInt(text, i, i + 3, 8));
          i += 2;
        }
      }
      return out.toByteArray();
    } catch (IllegalArgumentException | IndexOutOfBoundsException e) {
      throw new PostgresException(INVALID_TEXT, "invalid input syntax for type bytea");
    }
  }
}
