package io.hydrion.module.table.expression;

import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import java.util.List;

/**
 * Evaluates OR with short-circuiting: each term is evaluated only for rows that no earlier term
 * made true.
 */
final class Disjunction extends Evaluator {
  private final List<Evaluator> terms;

  Disjunction(List<Evaluator> terms) {
    super(Type.BOOL);
    this.terms = terms;
  }

  @Override
  public Vector evaluate(Batch batch) {
    return Conjunction.decide(terms, 1, batch);
  }

  @Override
  public int select(Batch batch, int[] to) {
    Scratch scratch = batch.scratch();
    int[] open = scratch.ints();
    int[] hits = scratch.ints();
    int left = batch.selectAll(open);
    for (Evaluator term : terms) {
      if (left > 0) {
        int hit = term.select(batch.select(open, left), hits);
        left = EvaluatorCompiler.remove(open, left, hits, hit);
      }
    }
    return EvaluatorCompiler.remove(to, batch.selectAll(to), open, left);
  }
}
