package io.hydrion.module.search.aggregate;

import java.util.random.RandomGenerator;

/** A parsed aggregation step whose property names have not yet been resolved to row slots. */
@FunctionalInterface
interface AggregateStep {
  /**
   * Resolves the properties that this step reads to row slots, and defines the properties that it
   * produces.
   */
  Stage bind(AggregateScope scope);

  /** An aggregation step that has been bound to row slots and is ready to run. */
  @FunctionalInterface
  interface Stage {
    /** An aggregation stage that passes all rows through unchanged. */
    Stage NONE = (input, context, random) -> input;

    RowSource open(RowSource input, AggregateContext context, RandomGenerator random);
  }
}
