/** Sorted sets. Guarded by the lock of the value's shard. */
@NullMarked
package io.hydrion.store.zset;

import org.jspecify.annotations.NullMarked;
