package io.hydrion.module.table.expression;

import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.expression.Expression.Compare;

/** Compares two NUMERIC values, or two texts or byte strings of which neither is a constant. */
final class TextComparison extends Evaluator {
  private final Compare compare;
  private final Evaluator left;
  private final Evaluator right;

  TextComparison(Compare compare) {
    super(Type.BOOL);
    this.compare = compare;
    left = EvaluatorCompiler.compile(compare.left());
    right = EvaluatorCompiler.compile(compare.right());
  }

  @Override
  public Vector evaluate(Batch batch) {
    Vector a = left.evaluate(batch);
    Vector b = right.evaluate(batch);
    long[] to = batch.scratch().longs();
    for (int i = 0; i < batch.size(); i++) {
      spend(a, i, batch.scratch());
      int order = a.compare(i, b, i);
      to[i] = compare.comparison().holds(order) ? 1 : 0;
    }
    return Vector.ofLongs(Type.BOOL, batch.size(), to, eitherNull(a, b, batch.scratch()));
  }
}
