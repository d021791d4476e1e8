/**
 * Limits on how fast clients may run commands ({@link io.hydrion.security.limits.RateLimiter}) and
 * guess passwords ({@link io.hydrion.security.limits.Logins}), shared by all ports. Everything is
 * thread-safe.
 */
@NullMarked
package io.hydrion.security.limits;

import org.jspecify.annotations.NullMarked;
