package io.hydrion.module.table.gpu;

import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.encoding.Layout;
import java.util.List;

/**
 * A column of the scanned table.
 *
 * @param layouts one per row group
 * @param low the column's minimum, as in {@link Layout}; greater than {@code high} if all values
 *     are NULL. Not meaningful for strings.
 */
record ColumnSource(Type type, List<Layout> layouts, boolean isNullable, long low, long high) {
  /** Creates a column source, and computes its overall bounds. */
  static ColumnSource of(Type type, List<Layout> layouts) {
    boolean isNullable = false;
    long low = Long.MAX_VALUE;
    long high = Long.MIN_VALUE;
    for (Layout layout : layouts) {
      isNullable |= layout.nulls().length > 0;
      if (layout.low() <= layout.high()) {
        low = Math.min(low, layout.low());
        high = Math.max(high, layout.high());
      }
    }
    return new ColumnSource(type, List.copyOf(layouts), isNullable, low, high);
  }

  boolean isText() {
    return type.storage() == Type.Storage.BYTES;
  }

  /** Returns the total number of strings in this column's dictionaries. */
  long texts() {
    long texts = 0;
    for (Layout layout : layouts) {
      texts += layout.dictionary() == null ? 0 : layout.dictionary().size();
    }
    return texts;
  }
}
