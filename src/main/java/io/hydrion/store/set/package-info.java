/** Sets. Guarded by the lock of the value's shard. */
@NullMarked
package io.hydrion.store.set;

import org.jspecify.annotations.NullMarked;
