package io.hydrion.module.search.query;

import it.unimi.dsi.fastutil.ints.IntArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Matches the documents found by at least one child matcher. */
final class UnionMatcher extends ClauseMatcher {
  /** The child matchers, in a min-heap ordered by their current document number. */
  private final ClauseMatcher[] heap;

  private final boolean takesBestScore;

  private UnionMatcher(List<ClauseMatcher> parts, int cost, boolean takesBestScore) {
    super(cost);
    heap = parts.toArray(ClauseMatcher[]::new);
    this.takesBestScore = takesBestScore;
  }

  /**
   * Creates the union of the given matchers, or returns null if the list is empty.
   *
   * @param takesBestScore true to use the highest child score, false to add the scores up
   */
  static @Nullable ClauseMatcher of(List<ClauseMatcher> parts, boolean takesBestScore) {
    if (parts.size() < 2) {
      return parts.isEmpty() ? null : parts.getFirst();
    }
    long cost = 0;
    for (ClauseMatcher part : parts) {
      cost += part.cost;
    }
    return new UnionMatcher(parts, (int) Math.min(cost, END), takesBestScore);
  }

  @Override
  int advance(int target) {
    while (heap[0].document < target) {
      ClauseMatcher moved = heap[0];
      moved.seek(target);
      int at = 0;
      for (int child = 1; child < heap.length; child = 2 * at + 1) {
        child += child + 1 < heap.length && heap[child + 1].document < heap[child].document ? 1 : 0;
        if (heap[child].document >= moved.document) {
          break;
        }
        heap[at] = heap[child];
        at = child;
      }
      heap[at] = moved;
    }
    return heap[0].document;
  }

  @Override
  double score() {
    return score(0);
  }

  /**
   * Combines the scores of the child matchers in a heap subtree that are on the current document.
   * Those matchers are always at the top of the heap.
   */
  private double score(int at) {
    if (at >= heap.length || heap[at].document != document) {
      return 0;
    }
    double own = heap[at].score();
    double left = score(2 * at + 1);
    double right = score(2 * at + 2);
    return takesBestScore ? Math.max(own, Math.max(left, right)) : own + left + right;
  }

  @Override
  void addPositions(IntArrayList to) {
    addPositions(0, to);
  }

  private void addPositions(int at, IntArrayList to) {
    if (at < heap.length && heap[at].document == document) {
      heap[at].addPositions(to);
      addPositions(2 * at + 1, to);
      addPositions(2 * at + 2, to);
    }
  }
}
