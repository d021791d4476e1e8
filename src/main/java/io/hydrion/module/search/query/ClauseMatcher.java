package io.hydrion.module.search.query;

import io.hydrion.memory.Budget;
import io.hydrion.module.search.index.Postings;
import it.unimi.dsi.fastutil.ints.IntArrayList;
import java.util.BitSet;
import java.util.function.IntPredicate;
import java.util.function.IntToDoubleFunction;

/** A cursor over the documents of one segment that a clause finds, deleted ones too. */
abstract class ClauseMatcher {
  static final int END = Postings.END;

  /** About how many documents it finds. */
  final int cost;

  /** The current document; -1 before the first. */
  int document = -1;

  ClauseMatcher(int cost) {
    this.cost = cost;
  }

  /** Moves to the first match from a number on, unless it is there or beyond already. */
  final int seek(int target) {
    if (document < target) {
      document = advance(target);
    }
    return document;
  }

  /** The first match from a number on, which is beyond the current one; {@link #END} if none. */
  abstract int advance(int target);

  /** What it adds to the score of the current document. */
  double score() {
    return 0;
  }

  /** Adds the positions of its words in the current document, in any order. */
  void addPositions(IntArrayList to) {}

  /** How far apart its words are in the current document; 1 if they are adjacent. */
  double spread() {
    return 1;
  }

  /** The documents of a set. */
  static ClauseMatcher of(BitSet documents, double score) {
    return new ClauseMatcher(documents.cardinality()) {
      @Override
      int advance(int target) {
        int next = documents.nextSetBit(target);
        return next < 0 ? END : next;
      }

      @Override
      double score() {
        return score;
      }
    };
  }

  /** The documents that pass a test, of so many. It is asked in ascending order. */
  static ClauseMatcher scan(
      int size, IntPredicate test, IntToDoubleFunction scores, Budget budget) {
    return new ClauseMatcher(size) {
      @Override
      int advance(int target) {
        int next = target;
        while (next < size && !test.test(next)) {
          next++;
        }
        budget.spend(1 + next - target);
        return next < size ? next : END;
      }

      @Override
      double score() {
        return scores.applyAsDouble(document);
      }
    };
  }

  /** The same documents, with the score multiplied. */
  final ClauseMatcher times(double weight) {
    return rescored((match, score) -> weight * score);
  }

  /** The same documents, with a score that is computed from this matcher's. */
  final ClauseMatcher rescored(TermMatcher.Weigher weigher) {
    ClauseMatcher inner = this;
    return new ClauseMatcher(cost) {
      @Override
      int advance(int target) {
        return inner.seek(target);
      }

      @Override
      double score() {
        return weigher.weigh(inner.document, inner.score());
      }

      @Override
      void addPositions(IntArrayList to) {
        inner.addPositions(to);
      }

      @Override
      double spread() {
        return inner.spread();
      }
    };
  }
}
