package io.hydrion.table.expression;

import io.hydrion.table.data.Comparison;
import io.hydrion.table.data.Doubles;
import io.hydrion.table.data.Type;
import io.hydrion.table.data.Vector;
import io.hydrion.table.expression.Expression.Compare;

/** Compares numbers, dates and booleans. */
final class NumberComparison extends Evaluator {
  /*
   * Four loops cover six comparisons, since a > b is b < a. The loops add the result of a
   * comparison to an index instead of branching on it: an unpredictable branch costs more than all
   * the rest.
   */
  private final Comparison comparison;
  private final Evaluator left;
  private final Evaluator right;

  NumberComparison(Compare compare) {
    super(Type.BOOL);
    boolean swap =
        compare.comparison() == Comparison.GREATER
            || compare.comparison() == Comparison.GREATER_OR_EQUAL;
    comparison = swap ? compare.comparison().mirrored() : compare.comparison();
    left = Compiler.compile(swap ? compare.right() : compare.left());
    right = Compiler.compile(swap ? compare.left() : compare.right());
  }

  @Override
  public Vector evaluate(Batch batch) {
    Vector a = left.evaluate(batch);
    Vector b = right.evaluate(batch);
    long[] to = batch.scratch().longs();
    int n = batch.size();
    compare(
        comparison, Doubles.order(a, batch.scratch()), Doubles.order(b, batch.scratch()), n, to);
    return Vector.ofLongs(Type.BOOL, n, to, eitherNull(a, b, batch.scratch()));
  }

  /** Writes 1 for each matching row, else 0. */
  static void compare(Comparison comparison, long[] a, long[] b, int n, long[] to) {
    switch (comparison) {
      case EQUAL -> {
        for (int i = 0; i < n; i++) {
          to[i] = a[i] == b[i] ? 1 : 0;
        }
      }
      case NOT_EQUAL -> {
        for (int i = 0; i < n; i++) {
          to[i] = a[i] != b[i] ? 1 : 0;
        }
      }
      case LESS -> {
        for (int i = 0; i < n; i++) {
          to[i] = a[i] < b[i] ? 1 : 0;
        }
      }
      case LESS_OR_EQUAL -> {
        for (int i = 0; i < n; i++) {
          to[i] = a[i] <= b[i] ? 1 : 0;
        }
      }
      case GREATER -> compare(Comparison.LESS, b, a, n, to);
      case GREATER_OR_EQUAL -> compare(Comparison.LESS_OR_EQUAL, b, a, n, to);
    }
  }

  @Override
  public int select(Batch batch, int[] to) {
    Vector a = left.evaluate(batch);
    Vector b = right.evaluate(batch);
    long[] x = Doubles.order(a, batch.scratch());
    long[] y = Doubles.order(b, batch.scratch());
    int n = select(comparison, x, y, batch.size(), to);
    boolean[] nulls = eitherNull(a, b, batch.scratch());
    return nulls == null ? n : dropNulls(nulls, to, n);
  }

  private static int select(Comparison comparison, long[] a, long[] b, int n, int[] to) {
    return switch (comparison) {
      case EQUAL -> equal(a, b, n, to);
      case NOT_EQUAL -> notEqual(a, b, n, to);
      case LESS -> less(a, b, n, to);
      case LESS_OR_EQUAL -> lessOrEqual(a, b, n, to);
      case GREATER -> less(b, a, n, to);
      case GREATER_OR_EQUAL -> lessOrEqual(b, a, n, to);
    };
  }

  private static int equal(long[] a, long[] b, int n, int[] to) {
    int found = 0;
    for (int i = 0; i < n; i++) {
      to[found] = i;
      found += a[i] == b[i] ? 1 : 0;
    }
    return found;
  }

  private static int notEqual(long[] a, long[] b, int n, int[] to) {
    int found = 0;
    for (int i = 0; i < n; i++) {
      to[found] = i;
      found += a[i] != b[i] ? 1 : 0;
    }
    return found;
  }

  private static int less(long[] a, long[] b, int n, int[] to) {
    int found = 0;
    for (int i = 0; i < n; i++) {
      to[found] = i;
      found += a[i] < b[i] ? 1 : 0;
    }
    return found;
  }

  private static int lessOrEqual(long[] a, long[] b, int n, int[] to) {
    int found = 0;
    for (int i = 0; i < n; i++) {
      to[found] = i;
      found += a[i] <= b[i] ? 1 : 0;
    }
    return found;
  }
}
