package io.hydrion.module.search.query;

import io.hydrion.memory.Budget;
import it.unimi.dsi.fastutil.ints.IntArrayList;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;

/**
 * Matches the documents found by all child matchers, subject to any limits on word distance and
 * order.
 */
final class IntersectionMatcher extends ClauseMatcher {
  private final List<ClauseMatcher> parts;

  /**
   * The child matchers, most selective first. The first proposes candidate documents, and the
   * others skip ahead to them.
   */
  private final ClauseMatcher[] byCost;

  private final Clause.And clause;
  private final Budget budget;
  private final List<IntArrayList> positions = new ArrayList<>();

  IntersectionMatcher(List<ClauseMatcher> parts, Clause.And clause, Budget budget) {
    super(leastCost(parts));
    this.parts = parts;
    this.clause = clause;
    this.budget = budget;
    byCost = parts.toArray(ClauseMatcher[]::new);
    Arrays.sort(byCost, Comparator.comparingInt(part -> part.cost));
  }

  private static int leastCost(List<ClauseMatcher> parts) {
    int least = END;
    for (ClauseMatcher part : parts) {
      least = Math.min(least, part.cost);
    }
    return least;
  }

  @Override
  int advance(int target) {
    int candidate = target;
    for (int agreeing = 0; candidate != END; ) {
      budget.spend(1);
      int found = byCost[agreeing].seek(candidate);
      agreeing = found == candidate || agreeing == 0 ? agreeing + 1 : 0;
      candidate = found;
      if (agreeing == byCost.length && candidate != END) {
        if (!clause.needsPositions() || isNear()) {
          break;
        }
        candidate++;
        agreeing = 0;
      }
    }
    return candidate;
  }

  /**
   * Reads the current document's word positions into one sorted list per child matcher that has
   * any, and returns the number of lists filled.
   */
  private int readPositions() {
    int count = 0;
    for (ClauseMatcher part : parts) {
      if (count == positions.size()) {
        positions.add(new IntArrayList());
      }
      IntArrayList list = positions.get(count);
      list.clear();
      part.addPositions(list);
      budget.spend(1 + list.size());
      Arrays.sort(list.elements(), 0, list.size());
      count += list.isEmpty() ? 0 : 1;
    }
    return count;
  }

  /**
   * Checks the SLOP and INORDER constraints by sliding a window that holds one word position per
   * subclause through the document. As in Redis, one word may satisfy two subclauses.
   */
  private boolean isNear() {
    int count = readPositions();
    int[] next = new int[count];
    while (count > 1) {
      budget.spend(count);
      int first = 0;
      int least = END;
      int greatest = -1;
      for (int i = 0; i < count; i++) {
        IntArrayList list = positions.get(i);
        while (clause.isInOrder() && next[i] < list.size() && list.getInt(next[i]) < greatest) {
          next[i]++;
        }
        if (next[i] == list.size()) {
          return false;
        }
        int position = list.getInt(next[i]);
        first = position < least ? i : first;
        least = Math.min(least, position);
        greatest = Math.max(greatest, position);
      }
      if (greatest - least - (count - 1) <= clause.slop()) {
        break;
      }
      next[first]++;
    }
    return true;
  }

  /**
   * Returns the Euclidean norm of the minimum word distances between consecutive subclauses in the
   * current document.
   */
  @Override
  double spread() {
    double sum = 0;
    for (int i = readPositions() - 1; i > 0; i--) {
      IntArrayList a = positions.get(i - 1);
      IntArrayList b = positions.get(i);
      int least = END;
      for (int x = 0, y = 0; x < a.size() && y < b.size(); ) {
        int difference = a.getInt(x) - b.getInt(y);
        least = Math.min(least, Math.abs(difference));
        x += difference <= 0 ? 1 : 0;
        y += difference > 0 ? 1 : 0;
      }
      sum += (double) least * least;
    }
    return Math.max(1, Math.floor(Math.sqrt(sum)));
  }

  @Override
  double score() {
    double sum = 0;
    for (ClauseMatcher part : byCost) {
      sum += part.score();
    }
    return sum;
  }

  @Override
  void addPositions(IntArrayList to) {
    parts.forEach(part -> part.addPositions(to));
  }
}
