package io.hydrion.module.vectorset;

import java.util.function.LongConsumer;

/**
 * The labels that a query of a {@link VectorIndex} may return. It may include labels that have no
 * vector. The querying thread calls it, and holds no lock of the index meanwhile.
 */
public interface LabelFilter {
  boolean contains(long label);

  /** How many labels it contains. An estimate will do: it only chooses between walk and scan. */
  long count();

  /** Passes on each label once, in any order. */
  void forEach(LongConsumer action);
}
