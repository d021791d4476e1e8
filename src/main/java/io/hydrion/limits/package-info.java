/**
 * Limits on how fast clients may run commands ({@link io.hydrion.limits.RateLimiter}) and guess
 * passwords ({@link io.hydrion.limits.Logins}), shared by all ports. Everything is thread-safe.
 */
@NullMarked
package io.hydrion.limits;

import org.jspecify.annotations.NullMarked;
