/**
 * Parts of a {@code Worker}, which belong to its thread: its locks, its timer, its prefetching, and
 * its candidates for eviction.
 */
@NullMarked
package io.hydrion.execution.worker;

import org.jspecify.annotations.NullMarked;
