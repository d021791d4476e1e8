package io.hydrion.module.table.postgres;

import io.hydrion.module.table.catalog.CatalogType;
import static io.hydrion.module.table.postgres.PostgresException.INVALID_BINARY;
import static io.hydrion.module.table.postgres.PostgresException.INVALID_TEXT;
import static io.hydrion.module.table.postgres.PostgresException.NOT_SUPPORTED;
import static java.util.Objects.requireNonNull;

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
  /** Bounds the digits and the exponent of a binary {@code numeric}, generously for any F64. */
  private static final int NUMERIC_DIGITS_MAX = 300;

  private static final Pattern OFFSET = Pattern.compile("^(.{16,30}?) ?(Z|[-+][\\d:]{2,8})$");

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
      return Bytes.utf8(CatalogType.fromBinary(oid, bytes)); // such as an array for ANY
    } else if (isBinary) {
      return fromBinary(requireNonNull(type), bytes);
    } else if (type == PostgresType.TIMESTAMP) {
      // PostgreSQL ignores the offset in this type, and pgJDBC relies on that.
      return Bytes.of(OFFSET.matcher(Bytes.string(bytes)).replaceFirst("$1"));
    }
    return type == PostgresType.BYTEA ? parseBytea(bytes) : bytes;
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
            case FLOAT4 -> in.getFloat();
            case FLOAT8 -> in.getDouble();
            case NUMERIC -> readNumeric(in).toPlainString();
            case DATE -> ValueText.format(Type.DATE, in.getInt() + PostgresWriter.EPOCH_DAY);
            case TIMESTAMP, TIMESTAMPTZ ->
                ValueText.format(
                    Type.TIMESTAMP,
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

  private static BigDecimal readNumeric(ByteBuffer in) {
    int digits = in.getChar();
    int weight = in.getShort();
    int sign = in.getChar();
    int scale = in.getChar();
    if (Math.max(Math.max(digits, Math.abs(weight)), scale / 4) > NUMERIC_DIGITS_MAX
        || (sign & ~PostgresWriter.NUMERIC_NEGATIVE) != 0) {
      throw invalid(PostgresType.NUMERIC); // other signs stand for NaN and the infinities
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

  /** Decodes the text of a {@code bytea}, in the hex format or the escape format. */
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
