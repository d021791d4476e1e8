/**
 * Connects search to a server; the entry point is {@link
 * io.hydrion.module.search.service.SearchModule}.
 *
 * <p>Commands that define an index only change the server's catalog. {@code Indexes} listens to
 * catalog changes and key changes, and keeps a {@code LiveIndex} for each entry. The thread {@code
 * hydrion-search} builds the indexes, merges their segments and links their vectors. {@code
 * IndexQueries} passes each query to the server's runner, and to the other nodes of a cluster.
 *
 * <p>Locks are taken in this order: a shard's, the catalog's, that of {@code Indexes}, an index's.
 */
@NullMarked
package io.hydrion.module.search.service;

import org.jspecify.annotations.NullMarked;
