package io.hydrion.module.table.format;

import dev.hardwood.metadata.LogicalType;
import dev.hardwood.metadata.PhysicalType;
import dev.hardwood.schema.ColumnSchema;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.StringPool;
import io.hydrion.module.table.data.Times;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.util.Bytes;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/** A column of a Parquet file: its physical type, and how its values become those of a table. */
final class ParquetColumn {
  private static final long JULIAN_DAY_OF_1970 = 2_440_588;
  private static final int DECIMAL_BYTES_MAX = 32;

  /** Converts a stored Parquet value, and appends it to a table column. */
  private interface Converter {
    void append(Vector stored, int row, ColumnBuilder to);
  }

  /**
   * The table type for a Parquet column, and the converter for its values.
   *
   * @param keepsValues whether the converter only checks ranges and leaves values unchanged
   */
  private record Mapping(
      Type type, Converter converter, @Nullable WideNumbers wide, boolean keepsValues) {
    Mapping(Type type, Converter converter) {
      this(type, converter, null, false);
    }
  }

  private final ColumnSchema column;
  private final Mapping mapping;

  ParquetColumn(ColumnSchema column) {
    this.column = column;
    mapping = mapping(column);
  }

  private static Mapping mapping(ColumnSchema column) {
    PhysicalType physical = column.type();
    LogicalType logical = column.logicalType();
    Type stored = storedType(physical);
    boolean isBytes = stored.equals(Type.BYTES);
    if (physical == PhysicalType.INT96) {
      return new Mapping(Type.TIMESTAMP, (from, row, to) -> to.append(int96(bytes(from, row))));
    } else if (logical instanceof LogicalType.IntType of && stored.isInteger()) {
      return of.isSigned() || of.bitWidth() < 32
          ? unchanged(stored)
          : stored.equals(Type.I32)
              ? new Mapping(
                  Type.I64, (from, row, to) -> to.append(from.longs()[row] & 0xffff_ffffL))
              : asText(WideNumbers.UNSIGNED);
    } else if (logical instanceof LogicalType.DecimalType of && (stored.isInteger() || isBytes)) {
      WideNumbers wide = WideNumbers.ofDecimal(of.precision(), of.scale());
      return wide == null
          ? decimal(Type.decimal(of.precision(), of.scale()), !isBytes)
          : asText(wide);
    } else if (logical instanceof LogicalType.DateType && stored.isInteger()) {
      return scaled(Type.DATE, 1, 1);
    } else if (logical instanceof LogicalType.TimestampType of && stored.isInteger()) {
      Type type = of.isAdjustedToUTC() ? Type.TIMESTAMPTZ : Type.TIMESTAMP;
      return switch (of.unit()) {
        case MILLIS -> scaled(type, 1000, 1);
        case MICROS -> scaled(type, 1, 1);
        case NANOS -> scaled(type, 1, 1000);
      };
    } else if (isBytes
        && (logical instanceof LogicalType.StringType
            || logical instanceof LogicalType.EnumType
            || logical instanceof LogicalType.JsonType)) {
      return unchanged(Type.TEXT);
    } else if (logical instanceof LogicalType.TimeType of && stored.isInteger()) {
      long unitNanos =
          switch (of.unit()) {
            case MILLIS -> 1_000_000;
            case MICROS -> 1000;
            case NANOS -> 1;
          };
      byte[] zone = Bytes.of(of.isAdjustedToUTC() ? "+00" : "");
      return new Mapping(
          Type.TEXT,
          (from, row, to) ->
              to.appendValue(
                  Bytes.concat(TimeTexts.timeOfDay(from.longs()[row], unitNanos), zone)));
    } else if (isBytes && logical instanceof LogicalType.IntervalType) {
      return new Mapping(Type.TEXT, (from, row, to) -> to.appendValue(interval(bytes(from, row))));
    } else if (isBytes && logical instanceof LogicalType.UuidType) {
      return new Mapping(Type.TEXT, (from, row, to) -> to.appendValue(uuid(bytes(from, row))));
    } else if (isBytes && logical instanceof LogicalType.Float16Type) {
      return new Mapping(
          Type.F32,
          (from, row, to) ->
              to.append(Float.float16ToFloat(Short.reverseBytes(bytes(from, row).getShort()))));
    }
    // The type is not annotated, is a kind of bytes such as a geometry, or is wrongly annotated.
    return unchanged(stored);
  }

  private static Type storedType(PhysicalType physical) {
    return switch (physical) {
      case BOOLEAN -> Type.BOOL;
      case INT32 -> Type.I32;
      case INT64 -> Type.I64;
      case FLOAT -> Type.F32;
      case DOUBLE -> Type.F64;
      case INT96, BYTE_ARRAY, FIXED_LEN_BYTE_ARRAY -> Type.BYTES;
    };
  }

  private static Mapping unchanged(Type type) {
    return new Mapping(type, (from, row, to) -> to.append(from, row, 1), null, true);
  }

  private static Mapping asText(WideNumbers wide) {
    return new Mapping(
        Type.TEXT,
        (from, row, to) -> {
          boolean isLong = from.type().isInteger();
          requireRange(isLong || from.pool().length(row) <= DECIMAL_BYTES_MAX, Type.TEXT);
          wide.append(
              isLong
                  ? ByteBuffer.allocate(Long.BYTES).putLong(from.longs()[row]).array()
                  : from.pool().get(row),
              to);
        },
        wide,
        false);
  }

  private static Mapping scaled(Type type, long factor, long divisor) {
    long min = type.min() / factor;
    long max = type.max() / factor;
    return new Mapping(
        type,
        (from, row, to) -> {
          long value = Math.floorDiv(from.longs()[row], divisor);
          requireRange(value >= min && value <= max, type);
          to.append(value * factor);
        },
        null,
        factor == divisor);
  }

  private static Mapping decimal(Type type, boolean isInteger) {
    return new Mapping(
        type,
        (from, row, to) -> {
          long value;
          if (isInteger) {
            value = from.longs()[row];
          } else if (from.pool().length(row) <= Long.BYTES) {
            value = bigEndian(from.pool(), row);
          } else {
            requireRange(from.pool().length(row) <= DECIMAL_BYTES_MAX, type);
            BigInteger wide = new BigInteger(from.pool().get(row));
            requireRange(wide.bitLength() < Long.SIZE, type);
            value = wide.longValue();
          }
          requireRange(type.holds(value), type);
          to.append(value);
        },
        null,
        isInteger);
  }

  private static ByteBuffer bytes(Vector from, int row) {
    return ByteBuffer.wrap(from.pool().bytes(), from.pool().start(row), from.pool().length(row));
  }

  /** Reads a signed number of up to eight bytes. */
  private static long bigEndian(StringPool pool, int entry) {
    int start = pool.start(entry);
    int end = start + pool.length(entry);
    long value = start < end && pool.bytes()[start] < 0 ? -1 : 0;
    for (int i = start; i < end; i++) {
      value = (value << Byte.SIZE) | (pool.bytes()[i] & 0xff);
    }
    return value;
  }

  private static byte[] interval(ByteBuffer bytes) {
    bytes.order(ByteOrder.LITTLE_ENDIAN);
    long months = Integer.toUnsignedLong(bytes.getInt());
    long days = Integer.toUnsignedLong(bytes.getInt());
    return TimeTexts.interval(
        months, days, Duration.ofMillis(Integer.toUnsignedLong(bytes.getInt())));
  }

  private static long int96(ByteBuffer bytes) {
    long nanos = bytes.order(ByteOrder.LITTLE_ENDIAN).getLong();
    long day = bytes.getInt() - JULIAN_DAY_OF_1970;
    long micros = day * Times.DAY_MICROS + Math.floorDiv(nanos, 1000);
    requireRange(Type.DATE.holds(day) && Type.TIMESTAMP.holds(micros), Type.TIMESTAMP);
    return micros;
  }

  private static byte[] uuid(ByteBuffer bytes) {
    return Bytes.of(new UUID(bytes.getLong(), bytes.getLong()).toString());
  }

  private static void requireRange(boolean fits, Type type) {
    if (!fits) {
      throw SqlState.NUMERIC_VALUE_OUT_OF_RANGE.error("the value is out of range for %s", type);
    }
  }

  Type type() {
    return mapping.type;
  }

  @Nullable WideNumbers wide() {
    return mapping.wide;
  }

  /** Converts a stored value and appends it to a column. The row -1 stands for NULL. */
  void append(Vector stored, int row, ColumnBuilder to) {
    if (row < 0) {
      to.appendNull();
    } else {
      mapping.converter.append(stored, row, to);
    }
  }

  /** Whether all stored values are those of the table's type as they are. */
  boolean keeps(Vector stored) {
    return mapping.keepsValues && stored.isWithin(type());
  }

  int definitionMax() {
    return column.maxDefinitionLevel();
  }

  int repetitionMax() {
    return column.maxRepetitionLevel();
  }

  PhysicalType physicalType() {
    return column.type();
  }

  /** Returns the table type that holds this column's physical Parquet values without conversion. */
  Type storedType() {
    return storedType(column.type());
  }

  /**
   * Returns the size in bytes of a PLAIN-encoded value, or 0 for booleans and variable-length
   * values.
   */
  int width() {
    return switch (column.type()) {
      case BOOLEAN, BYTE_ARRAY -> 0;
      case INT32, FLOAT -> 4;
      case INT64, DOUBLE -> 8;
      case INT96 -> 12;
      case FIXED_LEN_BYTE_ARRAY -> column.typeLength();
    };
  }
}
