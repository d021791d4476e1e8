/**
 * The block allocator for records and collections. An {@code Arena} is guarded by the lock of its
 * shard.
 */
@NullMarked
package io.hydrion.store.arena;

import org.jspecify.annotations.NullMarked;
