package io.hydrion.module.search.query;

import io.hydrion.memory.Budget;
import io.hydrion.module.search.index.NumberColumn;
import java.util.BitSet;

/**
 * Matches a range of ranks in a dense column by testing each candidate. For a range with many
 * documents, that is cheaper than collecting them, unless all of them are needed.
 */
final class WideRangeMatcher extends ClauseMatcher {
  private final NumberColumn column;
  private final int from;
  private final int to;
  private final double least;
  private final double greatest;
  private final Budget budget;

  WideRangeMatcher(NumberColumn column, int from, int to, Budget budget) {
    super(column.size());
    this.column = column;
    this.from = from;
    this.to = to;
    this.budget = budget;
    least = column.valueAt(from);
    greatest = column.valueAt(to - 1);
  }

  @Override
  int advance(int target) {
    int next = target;
    while (next < column.size()
        && !(column.first(next) >= least && column.first(next) <= greatest)) {
      next++;
    }
    budget.spend(1 + next - target);
    return next < column.size() ? next : END;
  }

  @Override
  BitSet toSet(int size, Budget budget) {
    return column.documentsAt(from, to, size, budget);
  }
}
