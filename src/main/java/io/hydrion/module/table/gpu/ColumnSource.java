package io.hydrion.module.table.gpu;

import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.encoding.Layout;
import java.util.List;

/**
 * A column that kernels read.
 *
 * @param join the join that finds its rows, or -1 for a column of the scanned table
 * @param layouts one for each row group of the table, or a single one for a build side
 * @param low the smallest value of all, as in {@link Layout}; above {@code high} when all are NULL.
 *     Strings have none.
 */
record ColumnSource(
    Type type, int join, List<Layout> layouts, boolean isNullable, long low, long high) {
  /**
   * @param isOptional whether there may be no row
   */
  static ColumnSource of(Type type, int join, List<Layout> layouts, boolean isOptional) {
    boolean isNullable = isOptional;
    long low = Long.MAX_VALUE;
    long high = Long.MIN_VALUE;
    for (Layout layout : layouts) {
      isNullable |= layout.nulls().length > 0;
      if (layout.low() <= layout.high()) {
        low = Math.min(low, layout.low());
        high = Math.max(high, layout.high());
      }
    }
    return new ColumnSource(type, join, List.copyOf(layouts), isNullable, low, high);
  }

  boolean isText() {
    return type.storage() == Type.Storage.BYTES;
  }

  /** How many strings its dictionaries have. */
  long texts() {
    long texts = 0;
    for (Layout layout : layouts) {
      texts += layout.dictionary() == null ? 0 : layout.dictionary().size();
    }
    return texts;
  }
}
