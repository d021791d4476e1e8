package io.hydrion.module.table.gpu;

import io.hydrion.module.table.data.Doubles;
import io.hydrion.module.table.data.StringTable;
import io.hydrion.module.table.gpu.PtxCode.Register;
import org.jspecify.annotations.Nullable;

/**
 * The registers that hold an expression's result in a kernel, and what is known about it.
 *
 * @param register an integer, the bits of a double, a string's code, or a predicate for the result
 *     of a condition; it holds anything where the result is NULL
 * @param isNull a predicate, or null if the result is never NULL
 * @param low the lower bound of the results that are not NULL; for floating-point numbers, its
 *     {@link Doubles#order order}
 * @param texts the dictionary for string codes
 */
record KernelValue(
    Register register,
    @Nullable Register isNull,
    long low,
    long high,
    @Nullable StringTable texts) {
  static KernelValue truth(Register predicate, @Nullable Register isNull) {
    return new KernelValue(predicate, isNull, 0, 1, null);
  }

  static KernelValue anyDouble(Register bits, @Nullable Register isNull) {
    return new KernelValue(
        bits, isNull, Doubles.order(Double.NEGATIVE_INFINITY), Doubles.order(Double.NaN), null);
  }

  /** Returns whether the expression is known to be always NULL. */
  boolean isEmpty() {
    return low > high;
  }

  /** Returns the distance between the bounds, as an unsigned number. */
  long range() {
    return isEmpty() ? 0 : high - low;
  }

  /** Returns the same value in another form. */
  KernelValue in(Register other) {
    return new KernelValue(other, isNull, low, high, texts);
  }
}
