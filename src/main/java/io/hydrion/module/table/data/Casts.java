package io.hydrion.module.table.data;

import io.hydrion.memory.Budget;
import io.hydrion.util.Bytes;
import java.math.BigDecimal;
import java.math.MathContext;
import java.util.Arrays;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Conversions between types, a vector at a time. A TIMESTAMPTZ is converted in UTC. */
public final class Casts {
  /** How a cast handles a value that the target type cannot represent. */
  public enum OnError {
    FAIL,
    /** Fails, except that a number that is too small for a float becomes 0. */
    FAIL_UNLESS_UNDERFLOW,
    NULL
  }

  private Casts() {}

  /** Returns whether a cast between the two types is supported. */
  public static boolean exists(Type from, Type to) {
    if (from.equals(to) || from.kind() == Type.Kind.TEXT || to.kind() == Type.Kind.TEXT) {
      return true;
    }
    return from.isTime() == to.isTime() && from.isString() == to.isString();
  }

  /** Whether every value of one type can be represented in the other. */
  public static boolean isLossless(Type from, Type to) {
    if (from.equals(to) || (from.isExact() && to.equals(Type.NUMERIC))) {
      return true;
    }
    if (to.isFixedPoint()) {
      return from.isExact() && !from.isNumeric() && from.scale() == to.scale();
    }
    return switch (from.kind()) {
      case BOOL -> to.isNumber() && to.precision() == 0;
      case I16 -> to.isInteger() || to.isFloat();
      case I32 -> to.kind() == Type.Kind.I64 || to.kind() == Type.Kind.F64;
      case F32 -> to.kind() == Type.Kind.F64;
      case DATE -> to.isTime();
      case TIMESTAMP, TIMESTAMPTZ -> to.isTime() && to.kind() != Type.Kind.DATE;
      case DECIMAL, NUMERIC ->
          from.precision() > 0
              && to.isDecimal()
              && to.scale() >= from.scale()
              && to.precision() - to.scale() >= from.precision() - from.scale();
      case TEXT -> to.kind() == Type.Kind.BYTES;

      case I64, F64, BYTES -> false;
    };
  }

  /**
   * Casts a vector of at most {@link Scratch#ROWS} values. The cast must be supported; see {@link
   * #exists}.
   */
  public static Vector cast(Vector from, Type to, OnError onError, Scratch scratch) {

    Type type = from.type();
    if (type.equals(to)) {
      return from;
    }
    if (isWidening(type, to)) {
      return from.as(to);
    }
    if (to.isFloat() && to.kind() != Type.Kind.F32 && type.storage() == Type.Storage.LONG) {
      return toDoubles(from, scratch).as(to);
    }
    int n = from.size();
    boolean[] nulls = scratch.flags();
    if (from.nulls() == null) {
      Arrays.fill(nulls, 0, n, false);
    } else {
      System.arraycopy(from.nulls(), 0, nulls, 0, n);
    }
    long[] longs = to.storage() == Type.Storage.LONG ? scratch.longs() : null;
    double[] doubles = to.storage() == Type.Storage.DOUBLE ? scratch.doubles() : null;
    ColumnBuilder strings =
        to.storage() == Type.Storage.BYTES
            ? new ColumnBuilder(to, to.isNumeric() ? scratch.texts() : Budget.NONE)
            : null;
    for (int i = 0; i < n; i++) {
      if (!nulls[i]) {
        try {
          convert(from, i, to, longs, doubles, strings);
          // Stored rows of a retyped column keep the 0 that they have always got.
          if (doubles != null && doubles[i] == 0 && onError == OnError.FAIL) {
            checkZero(from, i, to);
          }
          continue;
        } catch (TableException e) {
          if (onError != OnError.NULL) {
            throw e;
          }
          nulls[i] = true;
        }
      }
      clear(i, longs, doubles, strings);
    }
    if (longs != null) {
      return Vector.ofLongs(to, n, longs, nulls);
    }
    return doubles != null
        ? Vector.ofDoubles(to, n, doubles, nulls)
        : Vector.ofStrings(to, n, Objects.requireNonNull(strings).view().pool(), null, nulls);
  }

  /** Fails if a value that has become a float's 0 was not zero. */
  private static void checkZero(Vector from, int row, Type to) {
    if (from.type().isFloat()
        ? from.doubles()[row] != 0
        : from.type().storage() == Type.Storage.BYTES) {
      Doubles.checkZero(ValueText.format(from, row), to);
    }
  }

  /** Returns whether a cast leaves the stored values unchanged, so that it needs no conversion. */
  public static boolean isWidening(Type from, Type to) {
    return switch (from.kind()) {
      case BOOL -> to.isInteger();
      case I16, I32, I64, DECIMAL ->
          to.storage() == Type.Storage.LONG && isLossless(from, to) && from.scale() == to.scale();
      case F32 -> to.kind() == Type.Kind.F64;
      case TEXT -> to.kind() == Type.Kind.BYTES;
      case NUMERIC -> to.equals(Type.NUMERIC);
      case TIMESTAMP, TIMESTAMPTZ -> isLossless(from, to);
      case F64, DATE, BYTES -> false;
    };
  }

  private static Vector toDoubles(Vector from, Scratch scratch) {
    long[] values = from.longs();
    double[] to = scratch.doubles();
    int scale = from.type().scale();
    if (scale == 0) {
      for (int i = 0; i < from.size(); i++) {
        to[i] = values[i];
      }
    } else {
      for (int i = 0; i < from.size(); i++) {
        to[i] = Decimals.toDouble(values[i], scale);
      }
    }
    return Vector.ofDoubles(Type.F64, from.size(), to, from.nulls());
  }

  private static void clear(
      int row,
      long @Nullable [] longs,
      double @Nullable [] doubles,
      @Nullable ColumnBuilder strings) {
    if (longs != null) {
      longs[row] = 0;
    } else if (doubles != null) {
      doubles[row] = 0;
    } else if (strings != null) {
      strings.appendNull();
    }
  }

  private static void convert(
      Vector from,
      int row,
      Type to,
      long @Nullable [] longs,
      double @Nullable [] doubles,
      @Nullable ColumnBuilder strings) {
    if (longs != null) {
      longs[row] = toLong(from, row, to);
    } else if (doubles != null) {
      doubles[row] = toDouble(from, row, to);
    } else if (strings != null && to.isNumeric() && !from.type().isString()) {
      strings.appendValue(toNumeric(from, row, to));
    } else if (strings != null) {
      byte[] text =
          from.type().isFloat()
              ? Bytes.of(ValueText.formatSql(from.type(), from.doubles()[row]))
              : ValueText.format(from, row);
      ValueText.append(strings, text, 0, text.length);
    }
  }

  /** A float becomes the shortest decimal that identifies it, unless the type declares a scale. */
  private static byte[] toNumeric(Vector from, int row, Type to) {
    Type type = from.type();
    if (type.isFloat()) {
      double value = from.doubles()[row];
      return Numerics.encode(
          to.precision() == 0
              ? Numerics.ofDouble(value)
              : Numerics.fit(Decimals.ofFloat(value, type), to));
    }
    return to.precision() == 0
        ? Numerics.encode(from.longs()[row], type.scale())
        : Numerics.encode(Numerics.fit(Numerics.get(from, row), to));
  }

  private static double toDouble(Vector from, int row, Type to) {
    if (from.type().isNumeric()) {
      Number number = Numerics.get(from, row);
      double value = to.kind() == Type.Kind.F32 ? number.floatValue() : number.doubleValue();
      if (number instanceof BigDecimal finite && Double.isInfinite(value)) {
        throw Decimals.tooLarge(finite.round(MathContext.DECIMAL32).toString(), to);
      }
      return value;
    }
    double value =
        switch (from.type().storage()) {
          case LONG -> Decimals.toDouble(from.longs()[row], from.type().scale());
          case DOUBLE -> from.doubles()[row];
          case BYTES -> {
            StringPool pool = from.pool();
            int entry = from.entry(row);
            yield ValueText.parseDouble(to, pool.bytes(), pool.start(entry), pool.length(entry));
          }
        };
    return to.kind() == Type.Kind.F32 ? toFloat(value) : value;
  }

  /** Rounds to a float, and fails when a finite number would become infinite. */
  static double toFloat(double value) {
    float single = (float) value;
    if (Float.isInfinite(single) && !Double.isInfinite(value)) {
      throw SqlState.NUMERIC_VALUE_OUT_OF_RANGE.error("%s is out of range for F32", value);
    }
    return single;
  }

  private static long toLong(Vector from, int row, Type to) {
    if (from.type().isNumeric()) {
      Number number = Numerics.get(from, row);
      if (to.kind() == Type.Kind.BOOL) {
        return number instanceof BigDecimal finite && finite.signum() == 0 ? 0 : 1;
      }
      return Decimals.of(number, to);
    }
    return switch (from.type().storage()) {
      case LONG -> toLong(from.longs()[row], from.type(), to);
      case DOUBLE -> toLong(from.doubles()[row], from.type(), to);
      case BYTES -> {
        StringPool pool = from.pool();
        int entry = from.entry(row);
        yield ValueText.parseLong(to, pool.bytes(), pool.start(entry), pool.length(entry));
      }
    };
  }

  /** Converts one stored value; rounds halves away from zero. */
  public static long toLong(long value, Type from, Type to) {
    return switch (to.kind()) {
      case BOOL -> value == 0 ? 0 : 1;
      case I16, I32, I64 -> {
        long whole =
            from.scale() == 0 ? value : Decimals.divide(value, Decimals.power(from.scale()));
        if (!to.holds(whole)) {
          throw Decimals.tooLarge(Long.toString(whole), to);
        }
        yield whole;
      }
      case DECIMAL -> rescale(value, from, to);
      case DATE -> Math.floorDiv(value, Times.DAY_MICROS);
      case TIMESTAMP, TIMESTAMPTZ -> value * Times.DAY_MICROS;
      case F32, F64, NUMERIC, TEXT, BYTES -> throw new IllegalArgumentException(to.toString());
    };
  }

  private static long rescale(long value, Type from, Type to) {
    int more = to.scale() - from.scale();
    long factor = Decimals.power(Math.abs(more));

    boolean fits = more < 0 || Math.multiplyHigh(value, factor) == (value * factor) >> 63;
    long scaled = more < 0 ? Decimals.divide(value, factor) : value * factor;
    if (!fits || !to.holds(scaled)) {
      throw Decimals.tooLarge(Decimals.format(value, from.scale()), to);
    }
    return scaled;
  }

  /** Converts one float. Halves go to the even integer. */
  public static long toLong(double value, Type from, Type to) {
    if (to.kind() == Type.Kind.BOOL) {
      return value == 0 ? 0 : 1;
    }
    if (!Double.isFinite(value)) {
      throw SqlState.NUMERIC_VALUE_OUT_OF_RANGE.error("%s is out of range for %s", value, to);
    }
    if (to.kind() == Type.Kind.DECIMAL) {
      return Decimals.of(Decimals.ofFloat(value, from), to);
    }
    double whole = Math.rint(value);
    double limit = -(double) to.min();
    if (whole < -limit || whole >= limit) {
      throw SqlState.NUMERIC_VALUE_OUT_OF_RANGE.error("%s is out of range for %s", value, to);
    }
    return (long) whole;
  }
}
