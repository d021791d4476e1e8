/**
 * Hash tables and B+-trees in arena blocks, on which the collections build. Guarded by the lock of
 * the value's shard.
 */
@NullMarked
package io.hydrion.store.index;

import org.jspecify.annotations.NullMarked;
