package io.hydrion.module.search.query;

import io.hydrion.memory.Budget;
import io.hydrion.module.search.index.Postings;
import io.hydrion.module.search.schema.IndexDefinition;
import it.unimi.dsi.fastutil.ints.IntArrayList;
import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/** Matches the documents that contain a term, optionally only in certain fields. */
final class TermMatcher extends ClauseMatcher {
  /** Computes a document's score from a term's frequency in it, weighted by field. */
  interface Weigher {
    double weigh(int document, double frequency);
  }

  private final Postings postings;
  private final @Nullable BitSet fields;
  private final IndexDefinition definition;
  private final Weigher weigher;
  private final Budget budget;

  TermMatcher(
      Postings postings,
      @Nullable BitSet fields,
      IndexDefinition definition,
      Weigher weigher,
      Budget budget) {
    super(postings.count());
    this.postings = postings;
    this.fields = fields;
    this.definition = definition;
    this.weigher = weigher;
    this.budget = budget;
  }

  @Override
  int advance(int target) {
    budget.spend(2);
    int next = postings.advance(target);
    while (fields != null && next != END && !isInFields()) {
      next = postings.advance(next + 1);
    }
    return next;
  }

  private boolean isInFields() {
    rewind();
    return nextOccurrence();
  }

  private void rewind() {
    budget.spend(1 + postings.rewind() / 4);
  }

  private boolean nextOccurrence() {
    while (postings.nextOccurrence()) {
      if (fields == null || fields.get(postings.field())) {
        return true;
      }
    }
    return false;
  }

  @Override
  double score() {
    double frequency = 0;
    for (rewind(); nextOccurrence(); ) {
      frequency += definition.weight(postings.field());
    }
    return frequency > 0 ? weigher.weigh(document, frequency) : 0; // tags do not affect the score
  }

  @Override
  void addPositions(IntArrayList to) {
    for (rewind(); nextOccurrence(); ) {
      if (to.size() == to.elements().length) {
        budget.reserve(2L * to.size()); // reserve memory for the full position list to grow by 50 %
      }
      to.add(postings.position());
    }
  }
}
