/**
 * Hydrion, a Redis-compatible server. {@link io.hydrion.Hydrion} starts one inside a process, and
 * {@link io.hydrion.LocalDeployment} several for a test. Everything here is thread-safe.
 */
@NullMarked
package io.hydrion;

import org.jspecify.annotations.NullMarked;
