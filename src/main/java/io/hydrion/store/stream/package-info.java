/** Streams, their consumer groups and producers. Guarded by the lock of the value's shard. */
@NullMarked
package io.hydrion.store.stream;

import org.jspecify.annotations.NullMarked;
