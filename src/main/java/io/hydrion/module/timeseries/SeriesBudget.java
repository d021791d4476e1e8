package io.hydrion.module.timeseries;

/** What a query may take. Either method may throw to end it. */
public interface SeriesBudget {
  /** For work whose size is bounded, or has been checked before. */
  SeriesBudget UNLIMITED = bytes -> {};

  /** Is called before so many bytes are allocated. */
  void reserve(long bytes);

  /** Is called after every few hundred samples. */
  default void step() {}
}
