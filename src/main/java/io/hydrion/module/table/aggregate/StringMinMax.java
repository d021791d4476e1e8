package io.hydrion.module.table.aggregate;

import io.hydrion.memory.Budget;
import io.hydrion.memory.Heap;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.StringPool;
import io.hydrion.module.table.data.Vector;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** MIN and MAX of texts, byte strings and NUMERIC values, by their bytes. */
final class StringMinMax extends Accumulator {
  /** The overhead of an array, including the reference to it. */
  private static final int ARRAY_BYTES = 24;

  private final boolean isMax;
  private final Budget memory;
  private byte[] @Nullable [] best = new byte[0][];
  private long taken;

  StringMinMax(boolean isMax, Budget memory) {
    this.isMax = isMax;
    this.memory = memory;
  }

  private void reserve(int known) {
    if (known > best.length) {
      best = Arrays.copyOf(best, (int) Math.min(Integer.MAX_VALUE - 8L, known + known / 2L + 8));
    }
  }

  @Override
  public void add(List<Vector> arguments, int @Nullable [] groups, int n, int known) {
    Vector values = arguments.getFirst();
    reserve(known);
    StringPool pool = values.pool();
    for (int i = 0; i < n; i++) {
      if (!values.isNull(i)) {
        int entry = values.entry(i);
        int start = pool.start(entry);
        offer(groups == null ? 0 : groups[i], pool.bytes(), start, start + pool.length(entry));
      }
    }
  }

  private void offer(int group, byte[] from, int start, int end) {
    byte[] old = best[group];
    if (old != null) {
      int order = Arrays.compareUnsigned(from, start, end, old, 0, old.length);
      if (isMax ? order <= 0 : order >= 0) {
        return;
      }
    }
    long more = end - start + (long) (old == null ? ARRAY_BYTES : -old.length);
    memory.reserve(more);
    taken += more;
    best[group] = Heap.copy(from, start, end - start);
  }

  @Override
  public void merge(Accumulator other, int[] groups, int known) {
    StringMinMax more = (StringMinMax) other;
    reserve(known);
    for (int i = 0; i < Math.min(groups.length, more.best.length); i++) {
      byte[] value = more.best[i];
      if (groups[i] >= 0 && value != null) {
        offer(groups[i], value, 0, value.length);
      }
    }
  }

  @Override
  public void finish(int known, ColumnBuilder to) {
    reserve(known);
    for (int i = 0; i < known; i++) {
      to.appendValue(best[i]);
    }
  }

  @Override
  public void release() {
    memory.release(taken);
    taken = 0;
  }
}
