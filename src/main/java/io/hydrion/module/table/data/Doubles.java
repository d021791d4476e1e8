package io.hydrion.module.table.data;

/**
 * Maps floating-point numbers to longs with the same ordering: both zeros are equal, and NaN equals
 * itself and is larger than all others.
 */
public final class Doubles {
  private Doubles() {}

  public static long order(double value) {
    return totalOrder(value + 0.0);
  }

  /** Like {@link #order(double)}, but -0 is below 0, so that {@link #value} restores either. */
  public static long totalOrder(double value) {
    long bits = Double.doubleToLongBits(value);
    return bits ^ ((bits >> 63) >>> 1);
  }

  public static double value(long order) {
    return Double.longBitsToDouble(order ^ ((order >> 63) >>> 1));
  }

  /** An order-preserving long for each row of a vector whose values are longs or doubles. */
  public static long[] order(Vector values, Scratch scratch) {
    return order(values, 0.0, scratch);
  }

  /** The same in {@link #totalOrder(double)}. */
  public static long[] totalOrder(Vector values, Scratch scratch) {
    return order(values, -0.0, scratch);
  }

  /** Adding 0 turns -0 into 0, and adding -0 changes nothing. */
  private static long[] order(Vector values, double zero, Scratch scratch) {
    if (values.type().storage() == Type.Storage.LONG) {
      return values.longs();
    }
    double[] from = values.doubles();
    long[] to = scratch.longs();
    for (int i = 0; i < values.size(); i++) {
      to[i] = totalOrder(from[i] + zero);
    }
    return to;
  }

  /** Returns the result of an operation on two floats, unless it has overflowed. */
  public static double checked(double result, double x, double y) {
    if (Double.isInfinite(result) && Double.isFinite(x) && Double.isFinite(y)) {
      throw overflow();
    }
    return result;
  }

  /** Like {@link #checked}, for a product, a quotient or a power, which may also underflow to 0. */
  public static double checkedProduct(double result, double x, double y) {
    if (result == 0 && x != 0 && y != 0 && Double.isFinite(x) && Double.isFinite(y)) {
      throw underflow(Type.F64);
    }
    return checked(result, x, y);
  }

  /** Fails if a text that has been read as 0 stands for a number that is too small for its type. */
  public static void checkZero(byte[] text, Type type) {
    for (int i = 0; i < text.length && text[i] != 'e' && text[i] != 'E'; i++) {
      if (text[i] >= '1' && text[i] <= '9') {
        throw underflow(type);
      }
    }
  }

  private static TableException underflow(Type type) {
    return SqlState.NUMERIC_VALUE_OUT_OF_RANGE.error("the result is too close to 0 for %s", type);
  }

  public static TableException overflow() {
    return SqlState.NUMERIC_VALUE_OUT_OF_RANGE.error("the result is out of range for F64");
  }
}
