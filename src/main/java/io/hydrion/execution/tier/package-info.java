/**
 * The work for stores with ENGINE hybrid or disk that does not belong on an event loop: {@code
 * Tiering} loads values for waiting clients, and expires and evicts on disk; {@code TierDirectory}
 * has the files. Thread-safe.
 */
@NullMarked
package io.hydrion.execution.tier;

import org.jspecify.annotations.NullMarked;
