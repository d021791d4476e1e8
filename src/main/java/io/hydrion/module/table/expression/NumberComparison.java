package io.hydrion.module.table.expression;

import io.hydrion.module.table.data.Comparison;
import io.hydrion.module.table.data.Doubles;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.expression.Expression.Compare;

/** Compares numbers, dates and booleans. */
final class NumberComparison extends Evaluator {
  /*
   * Two loops (not-equal and less-than) implement all six comparisons. They use sign-bit
   * arithmetic, because the C2 JIT compiler vectorises arithmetic but not conditionals.
   */
  private final Comparison comparison;
  private final Evaluator left;
  private final Evaluator right;

  NumberComparison(Compare compare) {
    super(Type.BOOL);
    comparison = compare.comparison();
    left = EvaluatorCompiler.compile(compare.left());
    right = EvaluatorCompiler.compile(compare.right());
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
      case EQUAL -> differ(a, b, n, 1, to);
      case NOT_EQUAL -> differ(a, b, n, 0, to);
      case LESS -> less(a, b, n, 0, to);
      case LESS_OR_EQUAL -> less(b, a, n, 1, to);
      case GREATER -> less(b, a, n, 0, to);
      case GREATER_OR_EQUAL -> less(a, b, n, 1, to);
    }
  }

  private static void differ(long[] a, long[] b, int n, long negated, long[] to) {
    for (int i = 0; i < n; i++) {
      long bits = a[i] ^ b[i];
      to[i] = ((bits | -bits) >>> 63) ^ negated;
    }
  }

  private static void less(long[] a, long[] b, int n, long negated, long[] to) {
    for (int i = 0; i < n; i++) {
      long difference = a[i] - b[i];
      long overflow = (a[i] ^ b[i]) & (difference ^ a[i]);
      to[i] = ((difference ^ overflow) >>> 63) ^ negated;
    }
  }
}
