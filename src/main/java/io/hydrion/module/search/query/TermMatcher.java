package io.hydrion.module.search.query;

import io.hydrion.memory.Budget;
import io.hydrion.module.search.index.Postings;
import io.hydrion.module.search.schema.IndexDefinition;
import it.unimi.dsi.fastutil.ints.IntArrayList;
import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/** The documents that have a term, in any field or in one of some. */
final class TermMatcher extends ClauseMatcher {
  /** The score of a document that has the term so often, counted with the weights of its fields. */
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
    return frequency > 0 ? weigher.weigh(document, frequency) : 0; // a tag has no occurrences
  }

  @Override
  void addPositions(IntArrayList to) {
    for (rewind(); nextOccurrence(); ) {
      if (to.size() == to.elements().length) {
        budget.reserve(2L * to.size()); // it grows by half
      }
      to.add(postings.position());
    }
  }
}
