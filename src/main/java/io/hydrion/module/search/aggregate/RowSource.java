package io.hydrion.module.search.aggregate;

import org.jspecify.annotations.Nullable;

/** Rows that are made when they are asked for. */
@FunctionalInterface
public interface RowSource {
  /** The next row, without null elements; null at the end, after which it is not asked again. */
  Datum @Nullable [] next();
}
