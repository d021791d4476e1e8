package io.hydrion.module.vectorset;

import java.util.function.LongConsumer;

/**
 * The labels that a query of a {@link VectorIndex} may return. It may include labels that have no
 * vector. The querying thread calls it, and holds no lock of the index meanwhile.
 */
public interface LabelFilter {
  boolean contains(long label);

  /**
   * Returns the number of labels in the filter. An estimate is enough, because it is only used to
   * choose between a graph search and a scan.
   */
  long count();

  /** Calls the action once for each label, in any order. */
  void forEach(LongConsumer action);
}
