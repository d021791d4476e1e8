package io.hydrion.module.table.format;

import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import java.nio.ByteBuffer;
import org.apache.arrow.flatbuf.Date;
import org.apache.arrow.flatbuf.DateUnit;
import org.apache.arrow.flatbuf.Decimal;
import org.apache.arrow.flatbuf.Field;
import org.apache.arrow.flatbuf.FixedSizeBinary;
import org.apache.arrow.flatbuf.FloatingPoint;
import org.apache.arrow.flatbuf.Int;
import org.apache.arrow.flatbuf.Precision;
import org.apache.arrow.flatbuf.TimeUnit;
import org.apache.arrow.flatbuf.Timestamp;
import org.jspecify.annotations.Nullable;

/** A column of an Arrow stream: its physical layout and the table type that it maps to. */
final class ArrowColumn {
  static final long NO_DICTIONARY = -1;

  /** How values are laid out in their buffers. */
  enum Layout {
    NOTHING,
    BITS,
    INTEGERS,
    FLOATS,
    /** Arrow strings delimited by 32-bit offsets. */
    STRINGS,
    /** Arrow strings delimited by 64-bit offsets. */
    LARGE_STRINGS,
    /** Arrow string views: short strings are inline, and longer ones are in separate buffers. */
    VIEWS,
    FIXED_STRINGS
  }

  private final String name;
  private final boolean nullable;
  private final long dictionary;
  private Type type = Type.I64;
  private Layout layout = Layout.INTEGERS;

  /** The size of one value or dictionary code. */
  private int bytes = Long.BYTES;

  private final int codeBytes;
  private boolean signed = true;
  private @Nullable WideNumbers wide;

  /** The multiplier and divisor that convert a stored number to the unit of the table's type. */
  private long factor = 1;

  private long divisor = 1;

  ArrowColumn(Field field) {
    name = field.name() == null ? "" : field.name();
    nullable = field.nullable();
    var encoding = field.dictionary();
    dictionary = encoding == null ? NO_DICTIONARY : encoding.id();
    // In Arrow, an omitted dictionary index type means a signed 32-bit integer.
    codeBytes =
        encoding == null || encoding.indexType() == null
            ? Integer.BYTES
            : encoding.indexType().bitWidth() / 8;
    switch (field.typeType()) {
      case org.apache.arrow.flatbuf.Type.Null -> layout = Layout.NOTHING;
      case org.apache.arrow.flatbuf.Type.Bool -> set(Type.BOOL, Layout.BITS, 0);
      case org.apache.arrow.flatbuf.Type.Int -> {
        Int of = (Int) field.type(new Int());
        signed = of.isSigned();
        boolean small = of.bitWidth() < 32 || (of.bitWidth() == 32 && signed);
        wide = of.bitWidth() == 64 && !signed ? WideNumbers.UNSIGNED : null;
        set(
            small ? Type.I32 : wide == null ? Type.I64 : Type.TEXT,
            Layout.INTEGERS,
            of.bitWidth() / 8);
      }
      case org.apache.arrow.flatbuf.Type.FloatingPoint -> {
        int precision = ((FloatingPoint) field.type(new FloatingPoint())).precision();
        boolean isDouble = precision == Precision.DOUBLE;
        int size = isDouble ? 8 : precision == Precision.SINGLE ? 4 : 2;
        set(isDouble ? Type.F64 : Type.F32, Layout.FLOATS, size);
      }
      case org.apache.arrow.flatbuf.Type.Decimal -> {
        Decimal of = (Decimal) field.type(new Decimal());
        wide = WideNumbers.ofDecimal(of.precision(), of.scale());
        set(
            wide == null ? Type.decimal(of.precision(), of.scale()) : Type.TEXT,
            Layout.INTEGERS,
            of.bitWidth() / 8);
      }
      case org.apache.arrow.flatbuf.Type.Date -> {
        boolean days = ((Date) field.type(new Date())).unit() == DateUnit.DAY;
        set(Type.DATE, Layout.INTEGERS, days ? 4 : 8);
        divisor = days ? 1 : 86_400_000;
      }
      case org.apache.arrow.flatbuf.Type.Timestamp -> {
        Timestamp timestamp = (Timestamp) field.type(new Timestamp());
        int unit = timestamp.unit();
        ByteBuffer zone = timestamp.timezoneAsByteBuffer();
        set(
            zone != null && zone.hasRemaining() ? Type.TIMESTAMPTZ : Type.TIMESTAMP,
            Layout.INTEGERS,
            8);
        factor = unit == TimeUnit.SECOND ? 1_000_000 : unit == TimeUnit.MILLISECOND ? 1000 : 1;
        divisor = unit == TimeUnit.NANOSECOND ? 1000 : 1;
      }
      case org.apache.arrow.flatbuf.Type.Utf8 -> set(Type.TEXT, Layout.STRINGS, 0);
      case org.apache.arrow.flatbuf.Type.LargeUtf8 -> set(Type.TEXT, Layout.LARGE_STRINGS, 0);
      case org.apache.arrow.flatbuf.Type.Utf8View -> set(Type.TEXT, Layout.VIEWS, 0);
      case org.apache.arrow.flatbuf.Type.Binary -> set(Type.BYTES, Layout.STRINGS, 0);
      case org.apache.arrow.flatbuf.Type.LargeBinary -> set(Type.BYTES, Layout.LARGE_STRINGS, 0);
      case org.apache.arrow.flatbuf.Type.BinaryView -> set(Type.BYTES, Layout.VIEWS, 0);
      case org.apache.arrow.flatbuf.Type.FixedSizeBinary ->
          set(
              Type.BYTES,
              Layout.FIXED_STRINGS,
              ((FixedSizeBinary) field.type(new FixedSizeBinary())).byteWidth());
      default ->
          throw TableException.invalid(
              "column '%s' is a %s of Arrow, which tables don't have",
              name, org.apache.arrow.flatbuf.Type.name(field.typeType()));
    }
  }

  private void set(Type as, Layout in, int size) {
    type = as;
    layout = in;
    bytes = size;
  }

  String name() {
    return name;
  }

  Type type() {
    return type;
  }

  @Nullable WideNumbers wide() {
    return wide;
  }

  boolean isNullable() {
    return nullable;
  }

  long dictionary() {
    return dictionary;
  }

  Layout layout() {
    return layout;
  }

  int bytes() {
    return bytes;
  }

  boolean takesNoBytes() {
    return layout == Layout.NOTHING || (layout == Layout.FIXED_STRINGS && bytes == 0);
  }

  int codeBytes() {
    return codeBytes;
  }

  boolean isSigned() {
    return signed;
  }

  /** Returns whether the Arrow values use a different unit from the table's type. */
  boolean isScaled() {
    return factor != 1 || divisor != 1;
  }

  /** Converts a stored Arrow number to the unit of the table's type. */
  long convert(long stored) {
    if (!isScaled()) {
      return stored;
    }
    long product = stored * factor;
    if (Math.multiplyHigh(stored, factor) != product >> 63) {
      throw SqlState.NUMERIC_VALUE_OUT_OF_RANGE.error(
          "%d in column '%s' is out of range", stored, name);
    }
    return Math.floorDiv(product, divisor);
  }
}
