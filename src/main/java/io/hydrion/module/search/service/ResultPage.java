package io.hydrion.module.search.service;

import io.hydrion.module.search.aggregate.SearchValue;
import java.util.ArrayList;
import java.util.List;

/**
 * A page of query results.
 *
 * @param total the total number of matches
 * @param bestScore the highest score among all matches
 * @param isPartial whether a timeout has left matches out
 * @param rows each row holds the key, score, distance and sort key, followed by the requested
 *     values
 */
record ResultPage(long total, double bestScore, boolean isPartial, List<SearchValue[]> rows) {

  static final int KEY = 0;
  static final int SCORE = 1;

  /** The position of the KNN distance in a result row. */
  static final int DISTANCE = 2;

  static final int SORT_KEY = 3;
  static final int VALUES = 4;

  /**
   * Appends this page to a node's {@link QueryJob#part}, as a header row followed by the result
   * rows.
   */
  List<SearchValue[]> addTo(List<SearchValue[]> part) {
    part.add(
        new SearchValue[] {
          SearchValue.of((double) total),
          SearchValue.of(bestScore),
          new SearchValue.Items(List.of()), // unused; keeps the message in its format
          SearchValue.of(rows.size()),
          SearchValue.of(isPartial)
        });
    part.addAll(rows);
    return part;
  }

  /** Decodes page number {@code index} from a node's result rows, as written by {@link #addTo}. */
  static ResultPage of(List<SearchValue[]> part, int index) {
    SearchValue[] head = part.getFirst();
    int end = 1 + (int) head[3].toNumber();
    return index > 0
        ? of(part.subList(end, part.size()), index - 1)
        : new ResultPage(
            (long) head[0].toNumber(), head[1].toNumber(), head[4].isTrue(), part.subList(1, end));
  }

  /** Concatenates result pages without sorting them. */
  static ResultPage concat(List<ResultPage> pages) {
    List<SearchValue[]> rows = new ArrayList<>();
    long total = 0;
    double bestScore = 0;
    for (ResultPage page : pages) {
      rows.addAll(page.rows);
      total += page.total;
      bestScore = Math.max(bestScore, page.bestScore);
    }
    return new ResultPage(total, bestScore, pages.stream().anyMatch(ResultPage::isPartial), rows);
  }
}
