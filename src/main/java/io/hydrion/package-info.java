/**
 * Hydrion, a Redis-compatible server. {@link io.hydrion.Hydrion} starts one inside a process, and
 * {@link io.hydrion.LocalCluster} several as a cluster. Everything here is thread-safe.
 */
@NullMarked
package io.hydrion;

import org.jspecify.annotations.NullMarked;
