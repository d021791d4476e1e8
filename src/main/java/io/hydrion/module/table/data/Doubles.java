package io.hydrion.module.table.data;

/**
 * Maps floating-point numbers to longs with the same ordering: both zeros are equal, and NaN equals
 * itself and is larger than all others.
 */
public final class Doubles {
  private Doubles() {}

  public static long order(double value) {
    long bits = Double.doubleToLongBits(value + 0.0);
    return bits ^ ((bits >> 63) >>> 1);
  }

  public static double value(long order) {
    return Double.longBitsToDouble(order ^ ((order >> 63) >>> 1));
  }

  /** An order-preserving long for each row of a vector whose values are longs or doubles. */
  public static long[] order(Vector values, Scratch scratch) {
    if (values.type().storage() == Type.Storage.LONG) {
      return values.longs();
    }
    double[] from = values.doubles();
    long[] to = scratch.longs();
    for (int i = 0; i < values.size(); i++) {
      to[i] = order(from[i]);
    }
    return to;
  }
}
