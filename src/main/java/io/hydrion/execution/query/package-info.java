/**
 * Runs the queries of all modules. {@link io.hydrion.execution.query.QueryRunner} decides where a
 * query runs, {@link io.hydrion.execution.query.QueryScheduler} shares the cores among the long
 * ones, and {@link io.hydrion.execution.query.Cursors} keeps results between commands. Each query
 * has a {@link io.hydrion.memory.Budget}, through which it is paused and ended. All of it is
 * thread-safe.
 */
@NullMarked
package io.hydrion.execution.query;

import org.jspecify.annotations.NullMarked;
