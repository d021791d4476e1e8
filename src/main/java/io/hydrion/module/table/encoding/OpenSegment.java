package io.hydrion.module.table.encoding;

import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Comparison;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import org.jspecify.annotations.Nullable;

/** Values that are not encoded yet: a view of a column that may still be appended to. */
public record OpenSegment(Vector values, long memoryBytes) implements Segment {
  private Type type() {
    return values.type();
  }

  @Override
  public int size() {
    return values.size();
  }

  @Override
  public Vector read(int from, int n, Scratch scratch) {
    boolean[] flags = null;
    boolean[] nulls = values.nulls();
    if (nulls != null) {
      flags = scratch.flags();
      System.arraycopy(nulls, from, flags, 0, n);
    }
    return switch (type().storage()) {
      case LONG -> {
        long[] to = scratch.longs();
        System.arraycopy(values.longs(), from, to, 0, n);
        yield Vector.ofLongs(type(), n, to, flags);
      }
      case DOUBLE -> {
        double[] to = scratch.doubles();
        System.arraycopy(values.doubles(), from, to, 0, n);
        yield Vector.ofDoubles(type(), n, to, flags);
      }
      case BYTES -> {
        int[] entries = scratch.ints();
        for (int i = 0; i < n; i++) {
          entries[i] = values.entry(from + i);
        }
        yield Vector.ofStrings(type(), n, values.pool(), entries, flags);
      }
    };
  }

  @Override
  public @Nullable Object get(int row) {
    return values.get(row);
  }

  @Override
  public void copy(int row, ColumnBuilder to) {
    to.append(values, row, 1);
  }

  @Override
  public boolean hasNulls() {
    return NullBits.of(values).length > 0;
  }

  @Override
  public boolean mayMatch(Comparison comparison, Object value) {
    return true;
  }
}
