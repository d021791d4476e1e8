package io.hydrion.module.search.aggregate;

import org.jspecify.annotations.Nullable;

/**
 * A source that reads keys only for the rows that are returned. In its rows, a reference to the
 * document stands in for each {@linkplain AggregatePlan#isDeferrable deferrable} value. The plan
 * must have at least one such value.
 */
public interface DeferringSource extends RowSource {
  /** All current values of a document; null if it no longer matches. */
  Datum @Nullable [] load(Datum reference);
}
