/**
 * Client-side caching: tells clients when keys change that they may have cached. {@link
 * io.hydrion.execution.tracking.Tracking} knows who has read which key, and a {@link
 * io.hydrion.execution.tracking.Tracker} is one client's part. Any thread may queue an
 * invalidation; only the thread of its receiver sends it. No shard's lock is taken here.
 *
 * @see <a href="https://redis.io/docs/latest/develop/reference/client-side-caching/">The
 *     protocol</a>
 */
@NullMarked
package io.hydrion.execution.tracking;

import org.jspecify.annotations.NullMarked;
