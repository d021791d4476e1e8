/**
 * The {@link io.hydrion.store.catalog.Catalog}: what modules define beside the keys, such as search
 * indexes. Each keyspace has one. Its entries are immutable, and any thread may read them.
 */
@NullMarked
package io.hydrion.store.catalog;

import org.jspecify.annotations.NullMarked;
