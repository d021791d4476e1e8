package io.hydrion.module.search.query;

import io.hydrion.memory.Budget;
import io.hydrion.module.search.index.Postings;
import it.unimi.dsi.fastutil.ints.IntArrayList;
import java.util.BitSet;
import java.util.function.IntPredicate;
import java.util.function.IntToDoubleFunction;

/**
 * A cursor over the documents of one segment that match a query clause, including deleted
 * documents.
 */
abstract class ClauseMatcher {
  static final int END = Postings.END;

  /** The estimated number of documents that this matcher finds. */
  final int cost;

  /** The current document; -1 before the first. */
  int document = -1;

  ClauseMatcher(int cost) {
    this.cost = cost;
  }

  /**
   * Moves to the first matching document numbered {@code target} or higher. Does nothing if the
   * cursor is already at or past the target.
   */
  final int seek(int target) {
    if (document < target) {
      document = advance(target);
    }
    return document;
  }

  /**
   * Returns the first matching document numbered {@code target} or higher, or {@link #END}. The
   * target must be past the current document.
   */
  abstract int advance(int target);

  /**
   * Returns all documents at once, in a set that the caller may change. The cursor must be unused,
   * and cannot be used afterwards.
   *
   * @param size the number of documents in the segment
   */
  BitSet toSet(int size, Budget budget) {
    BitSet all = new BitSet(size);
    while (seek(document + 1) != END) {
      budget.spend(1);
      all.set(document);
    }
    return all;
  }

  /** Returns this clause's contribution to the current document's score. */
  double score() {
    return 0;
  }

  /**
   * Adds the positions of this clause's words in the current document to the list, in any order.
   */
  void addPositions(IntArrayList to) {}

  /**
   * Returns how far apart this clause's words are in the current document, or 1 if they are
   * adjacent.
   */
  double spread() {
    return 1;
  }

  /** Creates a matcher over a fixed set of documents, with a constant score. */
  static ClauseMatcher of(BitSet documents, double score) {
    return new ClauseMatcher(documents.cardinality()) {
      @Override
      int advance(int target) {
        int next = documents.nextSetBit(target);
        return next < 0 ? END : next;
      }

      @Override
      BitSet toSet(int size, Budget budget) {
        return documents;
      }

      @Override
      double score() {
        return score;
      }
    };
  }

  /**
   * Creates a matcher that tests documents 0 to {@code size - 1} against a predicate, in ascending
   * order.
   */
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

  /** Returns a matcher for the same documents, with scores multiplied by {@code weight}. */
  final ClauseMatcher times(double weight) {
    return rescored((match, score) -> weight * score);
  }

  /** Returns a matcher for the same documents, with scores transformed by {@code weigher}. */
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
