package io.hydrion.module.search.query;

import io.hydrion.memory.Budget;
import io.hydrion.module.search.index.IndexSegment;
import io.hydrion.module.search.index.NumberColumn;
import io.hydrion.module.search.index.SegmentView;
import io.hydrion.module.search.schema.IndexField;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;

/**
 * Splits a query's matches into the top N by a NUMERIC field, and the rest, which all sort strictly
 * after the top N. Numeric columns are presorted, so most values are never read.
 */
public final class Shortlist {
  /**
   * If at most {@code 1/SPARSE} of a segment's documents match, reading each match's value is
   * cheaper than walking the sorted column.
   */
  private static final int SPARSE = 64;

  private final Searcher searcher;
  private final List<SegmentView> views;
  private final int column;
  private final Budget budget;

  /**
   * 1 for ascending order, or -1 for descending. Values are multiplied by it, so that the smallest
   * product always sorts first.
   */
  private final int sign;

  /** The top-ranked matches, as one bit set per segment. */
  private final List<BitSet> best = new ArrayList<>();

  private final List<BitSet> rest;
  private final double cutoff;

  /**
   * Selects the top {@code count} matches, plus any that tie with the last of them. The count must
   * be at least 1. Matches without a value in the field are never selected. The query must not have
   * a KNN clause.
   */
  public Shortlist(
      Searcher searcher,
      Searcher.Scope scope,
      IndexField field,
      boolean isDescending,
      long count,
      Budget budget) {
    this.searcher = searcher;
    this.budget = budget;
    views = searcher.segments();
    column = field.column();
    sign = isDescending ? -1 : 1;
    rest = searcher.matchSets(scope);
    List<Clause.Range> ranges = searcher.requiredRanges(field);
    for (int i = 0; i < views.size(); i++) {
      best.add(candidates(views.get(i), rest.get(i), ranges, count));
    }
    cutoff = findCutoff(count);
    for (int i = 0; i < views.size(); i++) {
      BitSet set = best.get(i);
      for (int document = -1; (document = set.nextSetBit(document + 1)) >= 0; ) {
        set.set(document, sortKey(i, document) <= cutoff);
      }
      rest.get(i).andNot(set);
    }
  }

  /**
   * Returns a subset of a segment's matches that includes at least its top {@code count} and their
   * ties.
   */
  private BitSet candidates(
      SegmentView view, BitSet matches, List<Clause.Range> ranges, long count) {
    NumberColumn numbers = view.segment().numbers(column);
    if (numbers == null) {
      return new BitSet(0);
    }
    budget.reserve(matches.length() / Byte.SIZE);
    BitSet found = new BitSet(matches.length());
    if (matches.cardinality() <= Math.max(count, view.size() / SPARSE)) {
      found.or(matches);
      return found;
    }
    int from = 0;
    int to = numbers.size();
    // A document with several numbers may be in a range by another one than it is sorted by.
    for (int i = 0; numbers.isDense() && i < ranges.size(); i++) {
      budget.spend(40);
      from = Math.max(from, ranges.get(i).firstRank(numbers));
      to = Math.min(to, ranges.get(i).endRank(numbers));
    }
    long taken = 0;
    double last = 0;
    for (int i = 0; i < to - from; i++) {
      budget.spend(1);
      int rank = sign > 0 ? from + i : to - 1 - i;
      int document = numbers.documentAt(rank);
      double value = numbers.valueAt(rank);
      if (taken >= count && value != last) {
        break;
      }
      // A document with several numbers is sorted by its first one.
      if (matches.get(document) && !found.get(document) && numbers.first(document) == value) {
        found.set(document);
        last = value;
        taken++;
      }
    }
    return found;
  }

  private double findCutoff(long count) {
    int size = best.stream().mapToInt(BitSet::cardinality).sum();
    if (size < count) {
      return Double.POSITIVE_INFINITY;
    }
    budget.reserve((long) Double.BYTES * size);
    double[] keys = new double[size];
    int at = 0;
    for (int i = 0; i < views.size(); i++) {
      for (int document = -1; (document = best.get(i).nextSetBit(document + 1)) >= 0; ) {
        keys[at++] = sortKey(i, document);
      }
    }
    Arrays.sort(keys); // missing values (NaN) sort last
    budget.release((long) Double.BYTES * size);
    double last = keys[(int) count - 1];
    return Double.isNaN(last) ? Double.POSITIVE_INFINITY : last;
  }

  private double sortKey(int segment, int document) {
    budget.spend(3);
    return sign * views.get(segment).segment().number(column, document);
  }

  /** Returns the top-ranked matches, in indexing order and without scores. */
  public Searcher.Matches best() {
    return searcher.matchesIn(best);
  }

  /** Returns the matches outside the top N, in indexing order and without scores. */
  public Searcher.Matches rest() {
    return searcher.matchesIn(rest);
  }

  public long restCount() {
    return rest.stream().mapToLong(BitSet::cardinality).sum();
  }

  /** Returns whether a match with this sort value would be among the top N. */
  public boolean admits(double number) {
    return sign * number <= cutoff;
  }

  /** Returns whether a document's sort value equals the cutoff value of the top N. */
  public boolean isLast(IndexSegment segment, int document) {
    return sign * segment.number(column, document) == cutoff;
  }
}
