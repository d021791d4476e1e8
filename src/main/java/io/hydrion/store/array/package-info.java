/** Sparse arrays. Guarded by the lock of the value's shard. */
@NullMarked
package io.hydrion.store.array;

import org.jspecify.annotations.NullMarked;
