/**
 * The disk below the memory of stores. A {@link io.hydrion.store.tier.StorageEngine} keeps sorted
 * bytes, and the {@link io.hydrion.store.tier.DiskTier} makes its failures safe; both are
 * thread-safe. Nothing here knows what a record is: see {@code ColdKeys}.
 */
@NullMarked
package io.hydrion.store.tier;

import org.jspecify.annotations.NullMarked;
