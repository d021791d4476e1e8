package io.hydrion.module.search.service;

import io.hydrion.module.search.aggregate.SearchValue;
import io.hydrion.module.search.query.SearchQuery;
import io.hydrion.module.search.query.VectorQuery;

/**
 * The sort order of a query's matches.
 *
 * @param property the attribute or vector distance to sort by; empty if the order is not by
 *     property
 */
record ResultOrder(Kind kind, String property, boolean isDescending) {
  /** No sorting: matches are returned in the order in which the documents were written. */
  static final ResultOrder ANY = new ResultOrder(Kind.ANY, "", false);

  static final ResultOrder BEST_FIRST = new ResultOrder(Kind.SCORE, "", false);

  /** The criterion by which matches are sorted. */
  enum Kind {
    ANY,
    SCORE,
    PROPERTY
  }

  static ResultOrder by(String property, boolean isDescending) {
    return new ResultOrder(Kind.PROPERTY, property, isDescending);
  }

  /** Returns nearest-first order for a KNN query, and {@code otherwise} for any other query. */
  static ResultOrder of(SearchQuery query, ResultOrder otherwise) {
    VectorQuery nearest = query.nearest();
    return nearest != null ? by(nearest.name(), false) : otherwise;
  }

  /** Compares two matches by their scores and sort keys. One without a sort key comes last. */
  int compare(double score, SearchValue key, double otherScore, SearchValue otherKey) {
    return switch (kind) {
      case ANY -> 0;
      case SCORE -> Double.compare(otherScore, score);
      case PROPERTY ->
          key instanceof SearchValue.None || otherKey instanceof SearchValue.None
              ? Boolean.compare(
                  key instanceof SearchValue.None, otherKey instanceof SearchValue.None)
              : isDescending
                  ? SearchValue.compare(otherKey, key)
                  : SearchValue.compare(key, otherKey);
    };
  }
}
