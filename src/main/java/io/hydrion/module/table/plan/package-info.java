/**
 * The relational algebra: a {@link io.hydrion.module.table.plan.Plan} says what a query computes,
 * whatever language it came in and whichever engine runs it. {@link
 * io.hydrion.module.table.plan.Optimizer} rewrites it into a cheaper equivalent, and {@link
 * io.hydrion.module.table.plan.Explain} prints it. Everything is immutable.
 */
@NullMarked
package io.hydrion.module.table.plan;

import org.jspecify.annotations.NullMarked;
