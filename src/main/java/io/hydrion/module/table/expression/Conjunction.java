package io.hydrion.module.table.expression;

import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import java.util.List;

/**
 * Evaluates AND with short-circuiting: each term is evaluated only for rows that no earlier term
 * made false.
 */
final class Conjunction extends Evaluator {
  private final List<Evaluator> terms;

  Conjunction(List<Evaluator> terms) {
    super(Type.BOOL);
    this.terms = terms;
  }

  @Override
  public Vector evaluate(Batch batch) {
    return decide(terms, 0, batch);
  }

  /**
   * Evaluates AND or OR with SQL's three-valued logic. A row's result is {@code decisive} (false
   * for AND, true for OR) as soon as a term has that value. Otherwise it is NULL if any term was
   * NULL, and the opposite value if none was.
   */
  static Vector decide(List<Evaluator> terms, long decisive, Batch batch) {
    Scratch scratch = batch.scratch();
    int n = batch.size();
    long[] truth = scratch.longs();
    boolean[] nulls = scratch.flags();
    int[] open = scratch.ints();
    for (int i = 0; i < n; i++) {
      truth[i] = decisive ^ 1;
      nulls[i] = false;
      open[i] = i;
    }
    int left = n;
    for (Evaluator term : terms) {
      if (left == 0) {
        break;
      }
      Vector values = term.evaluate(batch.select(open, left));
      long[] longs = values.longs();
      int still = 0;
      for (int i = 0; i < left; i++) {
        int row = open[i];
        boolean isNull = values.isNull(i);
        boolean decided = !isNull && longs[i] == decisive;
        nulls[row] = !decided && (nulls[row] || isNull);
        truth[row] = decided ? decisive : truth[row];
        open[still] = row;
        still += decided ? 0 : 1;
      }
      left = still;
    }
    return Vector.ofLongs(Type.BOOL, n, truth, nulls);
  }

  @Override
  public int select(Batch batch, int[] to) {
    int n = terms.getFirst().select(batch, to);
    int[] hits = batch.scratch().ints();
    for (Evaluator term : terms.subList(1, terms.size())) {
      if (n == 0) {
        return 0;
      }
      n = term.select(batch.select(to, n), hits);
      Vector.gather(to, hits, n, to);
    }
    return n;
  }
}
