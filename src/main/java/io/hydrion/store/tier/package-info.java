/**
 * The disk tier, which holds the values that do not fit in a store's memory. A {@link
 * io.hydrion.store.tier.StorageEngine} is a sorted key-value map, and the {@link
 * io.hydrion.store.tier.DiskTier} makes its failures safe; both are thread-safe. Nothing here knows
 * what a record is: see {@code ColdEntries}.
 */
@NullMarked
package io.hydrion.store.tier;

import org.jspecify.annotations.NullMarked;
