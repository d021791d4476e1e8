package io.hydrion.module.search.aggregate;

import java.util.random.RandomGenerator;

/** A step as it was parsed, with properties still known by their names. */
@FunctionalInterface
interface AggregateStep {
  /** Finds the slots of the properties that it reads, and defines those that it makes. */
  Stage bind(AggregateScope scope);

  /** A step of a plan. */
  @FunctionalInterface
  interface Stage {
    /** Passes all rows on as they are. */
    Stage NONE = (input, context, random) -> input;

    RowSource open(RowSource input, AggregateContext context, RandomGenerator random);
  }
}
