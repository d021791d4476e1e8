/**
 * Connects search to a server; it begins at {@link io.hydrion.module.search.service.SearchModule}.
 *
 * <p>Commands that define an index only change the server's catalog. {@code Indexes} follows that,
 * and the stream of key changes, and keeps a {@code LiveIndex} for each entry. The thread {@code
 * hydrion-search} builds, merges and links them. {@code IndexQueries} passes each query to the
 * server's runner, and to the other nodes of a cluster.
 *
 * <p>Locks are taken in this order: a shard's, the catalog's, that of {@code Indexes}, an index's.
 */
@NullMarked
package io.hydrion.module.search.service;

import org.jspecify.annotations.NullMarked;
