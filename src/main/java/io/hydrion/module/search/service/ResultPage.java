package io.hydrion.module.search.service;

import io.hydrion.module.search.aggregate.Datum;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Some matches of a query.
 *
 * @param total how many there are in all
 * @param bestScore the highest score of all
 * @param sharedKeys those of all matches that another node may have counted too
 * @param isPartial whether a timeout has left matches out
 * @param rows each has what the constants here name, and then the values that were asked for
 */
record ResultPage(
    long total, double bestScore, List<Datum> sharedKeys, boolean isPartial, List<Datum[]> rows) {
  static final int KEY = 0;
  static final int SCORE = 1;

  /** That of a KNN query. */
  static final int DISTANCE = 2;

  static final int SORT_KEY = 3;
  static final int VALUES = 4;

  /** Adds it to the rows of a {@link QueryJob#part}. */
  List<Datum[]> addTo(List<Datum[]> part) {
    part.add(
        new Datum[] {
          Datum.of((double) total),
          Datum.of(bestScore),
          new Datum.Items(sharedKeys),
          Datum.of(rows.size()),
          Datum.of(isPartial)
        });
    part.addAll(rows);
    return part;
  }

  /** The page at an index of those that have been added to a part. */
  static ResultPage of(List<Datum[]> part, int index) {
    Datum[] head = part.getFirst();
    int end = 1 + (int) head[3].toNumber();
    return index > 0
        ? of(part.subList(end, part.size()), index - 1)
        : new ResultPage(
            (long) head[0].toNumber(),
            head[1].toNumber(),
            ((Datum.Items) head[2]).items(),
            head[4].isTrue(),
            part.subList(1, end));
  }

  /** Puts pages together, in no order. Of a key that is in two, the later counts. */
  static ResultPage concat(List<ResultPage> pages) {
    Set<Datum> shared = new HashSet<>();
    List<Datum[]> rows = new ArrayList<>();
    long total = 0;
    double bestScore = 0;
    for (ResultPage page : pages) {
      Set<Datum> repeated =
          page.sharedKeys.stream().filter(key -> !shared.add(key)).collect(Collectors.toSet());
      if (!repeated.isEmpty()) {
        Set<Datum> sent =
            page.rows.stream()
                .map(row -> row[KEY])
                .filter(repeated::contains)
                .collect(Collectors.toSet());
        rows.removeIf(row -> sent.contains(row[KEY]));
      }
      rows.addAll(page.rows);
      total += page.total - repeated.size();
      bestScore = Math.max(bestScore, page.bestScore);
    }
    return new ResultPage(
        total, bestScore, List.of(), pages.stream().anyMatch(ResultPage::isPartial), rows);
  }
}
