package io.hydrion.module.table.format;

import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import org.apache.arrow.flatbuf.Date;
import org.apache.arrow.flatbuf.DateUnit;
import org.apache.arrow.flatbuf.Decimal;
import org.apache.arrow.flatbuf.Field;
import org.apache.arrow.flatbuf.FixedSizeBinary;
import org.apache.arrow.flatbuf.FixedSizeList;
import org.apache.arrow.flatbuf.FloatingPoint;
import org.apache.arrow.flatbuf.Int;
import org.apache.arrow.flatbuf.Interval;
import org.apache.arrow.flatbuf.IntervalUnit;
import org.apache.arrow.flatbuf.Precision;
import org.apache.arrow.flatbuf.Time;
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
    FIXED_STRINGS,
    /** Times of day and intervals, which become text. */
    TIMES,
    /** Lists that are delimited by offsets. */
    LISTS,
    /** Lists that each have an offset and a size. */
    LIST_VIEWS,
    FIXED_LISTS,
    MAPS,
    STRUCTS
  }

  /** Writes a stored time as text. */
  interface TimeFormat {
    byte[] format(ByteBuffer from, int at);
  }

  private final String name;
  private final boolean nullable;
  private final long dictionary;
  private Type type = Type.I64;
  private Layout layout = Layout.INTEGERS;

  /** The size of one value or offset, or the number of elements of a fixed-size list. */
  private int bytes = Long.BYTES;

  private final int codeBytes;
  private boolean signed = true;
  private boolean isNested;
  private @Nullable WideNumbers wide;

  /** The multiplier and divisor that convert a stored number to the unit of the table's type. */
  private long factor = 1;

  private long divisor = 1;

  private TimeFormat timeFormat = (from, at) -> Bytes.EMPTY;
  private final List<ArrowColumn> children = new ArrayList<>();

  /**
   * @param all receives this column and all that are nested in it
   */
  ArrowColumn(Field field, int depth, List<ArrowColumn> all) {
    all.add(this);
    JsonText.checkSchema(depth, all.size());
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
      case org.apache.arrow.flatbuf.Type.Time,
          org.apache.arrow.flatbuf.Type.Duration,
          org.apache.arrow.flatbuf.Type.Interval ->
          setTimes(field);
      default -> setNested(field, depth, all);
    }
  }

  private void setTimes(Field field) {
    if (field.typeType() == org.apache.arrow.flatbuf.Type.Time) {
      Time of = (Time) field.type(new Time());
      long unitNanos = unit(of.unit()).getDuration().toNanos();
      boolean isLong = of.bitWidth() == Long.SIZE;
      setTimes(
          isLong ? 8 : 4,
          (from, at) ->
              TimeTexts.timeOfDay(isLong ? from.getLong(at) : from.getInt(at), unitNanos));
    } else if (field.typeType() == org.apache.arrow.flatbuf.Type.Duration) {
      var of = new org.apache.arrow.flatbuf.Duration();
      field.type(of);
      ChronoUnit unit = unit(of.unit());
      setTimes(8, (from, at) -> TimeTexts.interval(0, 0, Duration.of(from.getLong(at), unit)));
    } else {
      switch (((Interval) field.type(new Interval())).unit()) {
        case IntervalUnit.YEAR_MONTH ->
            setTimes(4, (from, at) -> TimeTexts.interval(from.getInt(at), 0, Duration.ZERO));
        case IntervalUnit.DAY_TIME ->
            setTimes(
                8,
                (from, at) ->
                    TimeTexts.interval(0, from.getInt(at), Duration.ofMillis(from.getInt(at + 4))));
        default ->
            setTimes(
                16,
                (from, at) ->
                    TimeTexts.interval(
                        from.getInt(at),
                        from.getInt(at + 4),
                        Duration.ofNanos(from.getLong(at + 8))));
      }
    }
  }

  private void setTimes(int size, TimeFormat format) {
    set(Type.TEXT, Layout.TIMES, size);
    timeFormat = format;
  }

  private static ChronoUnit unit(int unit) {
    return switch (unit) {
      case TimeUnit.SECOND -> ChronoUnit.SECONDS;
      case TimeUnit.MILLISECOND -> ChronoUnit.MILLIS;
      case TimeUnit.MICROSECOND -> ChronoUnit.MICROS;
      default -> ChronoUnit.NANOS;
    };
  }

  private void setNested(Field field, int depth, List<ArrowColumn> all) {
    switch (field.typeType()) {
      case org.apache.arrow.flatbuf.Type.List -> set(Type.TEXT, Layout.LISTS, 4);
      case org.apache.arrow.flatbuf.Type.LargeList -> set(Type.TEXT, Layout.LISTS, 8);
      case org.apache.arrow.flatbuf.Type.ListView -> set(Type.TEXT, Layout.LIST_VIEWS, 4);
      case org.apache.arrow.flatbuf.Type.LargeListView -> set(Type.TEXT, Layout.LIST_VIEWS, 8);
      case org.apache.arrow.flatbuf.Type.FixedSizeList ->
          set(
              Type.TEXT,
              Layout.FIXED_LISTS,
              ((FixedSizeList) field.type(new FixedSizeList())).listSize());
      case org.apache.arrow.flatbuf.Type.Map -> set(Type.TEXT, Layout.MAPS, 4);
      case org.apache.arrow.flatbuf.Type.Struct_ -> set(Type.TEXT, Layout.STRUCTS, 0);
      default ->
          throw TableException.invalid(
              "column '%s' is a %s of Arrow, which tables don't have",
              name, org.apache.arrow.flatbuf.Type.name(field.typeType()));
    }
    for (int i = 0; i < field.childrenLength(); i++) {
      children.add(new ArrowColumn(field.children(i), depth + 1, all));
    }
    TableException.checkFormat(
        (layout == Layout.STRUCTS || children.size() == 1)
            && (layout != Layout.MAPS || children.getFirst().children.size() == 2),
        "the Arrow stream is damaged");
    isNested = true;
  }

  List<ArrowColumn> children() {
    return children;
  }

  /** Whether the values are read as TEXT that is JSON. */
  boolean isJson() {
    return isNested || wide != null;
  }

  TimeFormat timeFormat() {
    return timeFormat;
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
    return switch (layout) {
      case NOTHING -> true;
      case FIXED_STRINGS, FIXED_LISTS -> bytes == 0;
      case STRUCTS -> children.isEmpty();
      case BITS, INTEGERS, FLOATS, STRINGS, LARGE_STRINGS, VIEWS, TIMES, LISTS, LIST_VIEWS, MAPS ->
          false;
    };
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
