/**
 * Keeps memory within the budget: {@code Eviction} removes keys, and the {@code Reclaimer}
 * defragments and returns memory. Thread-safe.
 */
@NullMarked
package io.hydrion.execution.eviction;

import org.jspecify.annotations.NullMarked;
