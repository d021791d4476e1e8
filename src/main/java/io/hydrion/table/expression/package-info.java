/**
 * Typed scalar expressions ({@link io.hydrion.table.expression.Expression}, made by {@link
 * io.hydrion.table.expression.Expressions}) and the evaluators that compute them a batch at a time
 * ({@link io.hydrion.table.expression.Evaluator}). Expressions are immutable; an evaluator belongs
 * to one thread.
 */
@NullMarked
package io.hydrion.table.expression;

import org.jspecify.annotations.NullMarked;
