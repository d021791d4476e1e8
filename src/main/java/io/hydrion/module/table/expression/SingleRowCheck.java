package io.hydrion.module.table.expression;

import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;

/** Evaluates {@link Function#SINGLE_ROW}. */
final class SingleRowCheck extends Evaluator {
  private final Evaluator count;

  SingleRowCheck(Evaluator count) {
    super(Type.BOOL);
    this.count = count;
  }

  @Override
  public Vector evaluate(Batch batch) {
    Vector counts = count.evaluate(batch);
    long[] values = counts.longs();
    long[] truth = batch.scratch().longs();
    for (int i = 0; i < batch.size(); i++) {
      if (values[i] > 1 && !counts.isNull(i)) {
        throw SqlState.CARDINALITY_VIOLATION.error("a single row is expected, not %d", values[i]);
      }
      truth[i] = values[i] == 1 ? 1 : 0;
    }
    return Vector.ofLongs(Type.BOOL, batch.size(), truth, counts.nulls());
  }
}
