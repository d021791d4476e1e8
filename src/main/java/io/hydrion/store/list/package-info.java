/** Lists. Guarded by the lock of the value's shard. */
@NullMarked
package io.hydrion.store.list;

import org.jspecify.annotations.NullMarked;
