package io.hydrion.module.search.aggregate;

import org.jspecify.annotations.Nullable;

/**
 * A row source that reads documents from the keyspace only for the rows that end up in the reply.
 * Until then, a reference to the document takes the place of each {@linkplain
 * AggregatePlan#isDeferrable deferrable} value. The plan must have at least one such value.
 */
public interface DeferringSource extends RowSource {
  /** All current values of a document; null if it no longer matches. */
  SearchValue @Nullable [] load(SearchValue reference);
}
