/**
 * Typed scalar expressions ({@link io.hydrion.module.table.expression.Expression}, made by {@link
 * io.hydrion.module.table.expression.Expressions}) and the evaluators that compute them a batch at
 * a time ({@link io.hydrion.module.table.expression.Evaluator}). Expressions are immutable; an
 * evaluator belongs to one thread.
 */
@NullMarked
package io.hydrion.module.table.expression;

import org.jspecify.annotations.NullMarked;
