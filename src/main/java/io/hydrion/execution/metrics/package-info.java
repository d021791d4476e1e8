/**
 * What a running server reports about itself: statistics, the command logs, the latency monitor,
 * pauses, hot keys, the usage of each user and the clients that use MONITOR. Each thread counts in
 * its own {@link io.hydrion.execution.metrics.WorkerStats}, which are added up when somebody asks.
 * Everything public except {@code WorkerStats} and {@code CommandTimer} is thread-safe. {@code
 * HeavyHitters} is not thread-safe either.
 */
@NullMarked
package io.hydrion.execution.metrics;

import org.jspecify.annotations.NullMarked;
