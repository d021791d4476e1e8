/** Hashes, with fields that may expire. Guarded by the lock of the value's shard. */
@NullMarked
package io.hydrion.store.hash;

import org.jspecify.annotations.NullMarked;
