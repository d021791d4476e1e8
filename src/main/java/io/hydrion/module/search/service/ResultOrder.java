package io.hydrion.module.search.service;

import io.hydrion.module.search.aggregate.Datum;
import io.hydrion.module.search.query.SearchQuery;
import io.hydrion.module.search.query.VectorQuery;

/**
 * The order of a query's matches.
 *
 * @param property an attribute or the name of a distance; else one of the constants' own
 */
record ResultOrder(Kind kind, String property, boolean isDescending) {
  /** The order in which the documents were written. */
  static final ResultOrder ANY = new ResultOrder(Kind.ANY, "", false);

  static final ResultOrder BEST_FIRST = new ResultOrder(Kind.SCORE, "", false);

  /** What decides. */
  enum Kind {
    ANY,
    SCORE,
    PROPERTY
  }

  static ResultOrder by(String property, boolean isDescending) {
    return new ResultOrder(Kind.PROPERTY, property, isDescending);
  }

  /** The nearest first for a KNN query, and else another order. */
  static ResultOrder of(SearchQuery query, ResultOrder otherwise) {
    VectorQuery nearest = query.nearest();
    return nearest != null ? by(nearest.name(), false) : otherwise;
  }

  /** Compares two matches by their scores and sort keys. One without a sort key comes last. */
  int compare(double score, Datum key, double otherScore, Datum otherKey) {
    return switch (kind) {
      case ANY -> 0;
      case SCORE -> Double.compare(otherScore, score);
      case PROPERTY ->
          key instanceof Datum.None || otherKey instanceof Datum.None
              ? Boolean.compare(key instanceof Datum.None, otherKey instanceof Datum.None)
              : isDescending ? Datum.compare(otherKey, key) : Datum.compare(key, otherKey);
    };
  }
}
