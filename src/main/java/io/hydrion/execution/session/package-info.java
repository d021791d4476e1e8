/**
 * Clients: their state ({@link io.hydrion.execution.session.Session}), the channel for replies and
 * messages ({@link io.hydrion.execution.session.ClientOutput}), their subscriptions, the keys that
 * they watch or wait for, their waits ({@link io.hydrion.execution.session.ClientWait}), and the
 * size of their buffers. A session belongs to the I/O thread of its connection. State about keys is
 * guarded by the locks of their shards.
 */
@NullMarked
package io.hydrion.execution.session;

import org.jspecify.annotations.NullMarked;
