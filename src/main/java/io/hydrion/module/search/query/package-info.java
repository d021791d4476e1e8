/**
 * The query language. {@link io.hydrion.module.search.query.QueryParser} makes a tree of {@link
 * io.hydrion.module.search.query.Clause}s, and a {@link io.hydrion.module.search.query.Searcher}
 * finds and scores their documents in a snapshot, one segment after the other.
 *
 * <p>A query belongs to one thread at a time, and takes no lock. It reports its time and memory to
 * a {@link io.hydrion.memory.Budget}, which may end it.
 */
@NullMarked
package io.hydrion.module.search.query;

import org.jspecify.annotations.NullMarked;
