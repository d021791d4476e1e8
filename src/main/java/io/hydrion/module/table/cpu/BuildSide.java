package io.hydrion.module.table.cpu;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.aggregate.KeyTable;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.encoding.OpenSegment;
import io.hydrion.module.table.expression.Expression.Input;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The side of a join that is held in memory and indexed by key. Immutable once built. */
final class BuildSide {
  /**
   * A join's build side with fewer rows than this fits in the CPU cache, so reordering its rows
   * gains nothing.
   */
  static final int LARGE = 1 << 16;

  private static final int[] NONE = {};

  private final Budget memory;
  private final DataChunk rows;

  final Vector[] columns;
  final int size;

  /** The values of the first key, if they suit a bitmap. It rules out most rows without a match. */
  final @Nullable KeyBitmap bitmap;

  /** Maps each key to an ID. Null if there are no keys, or the bitmap's ranks are the IDs. */
  final @Nullable KeyTable table;

  /** The last row with each ID. Empty if the IDs are the rows' indexes. */
  private int[] last = NONE;

  /** Each row's predecessor with the same key, or -1. Empty if the keys are unique. */
  private int[] before = NONE;

  /** Indexes rows by some of their columns. A row with a NULL key is never found. */
  BuildSide(DataChunk rows, List<Input> keyColumns, Query query) {
    memory = query.budget();
    this.rows = rows;
    size = rows.size();
    Vector[] all = rows.vectors();
    List<Vector> keys = keyColumns.stream().map(key -> all[key.column()]).toList();
    bitmap = keys.isEmpty() ? null : KeyBitmap.of(keys.getFirst(), memory);
    table =
        keys.size() > (bitmap == null ? 0 : 1)
            ? new KeyTable(keys.stream().map(Vector::type).toList(), memory)
            : null;
    if (table != null) {
      int[] ids = add(keys, table, query);
      link(ids, table.size());
    } else if (bitmap != null) {
      link(rank(keys.getFirst().longs(), bitmap), bitmap.size());
      if (bitmap.isContiguous() && isUnique() && last.length >= LARGE) {
        arrange(all);
      }
    }
    columns = rows.vectors();
  }

  private int[] add(List<Vector> keys, KeyTable to, Query query) {
    memory.reserve(4L * size);
    int[] ids = new int[size];
    Scratch scratch = query.takeScratch();
    for (int from = 0; from < size; from += Scratch.ROWS) {
      query.check();
      Scratch.Mark mark = scratch.mark();
      int n = Math.min(Scratch.ROWS, size - from);
      Vector[] batch = new Vector[keys.size()];
      for (int i = 0; i < batch.length; i++) {
        batch[i] = new OpenSegment(keys.get(i), 0).read(from, n, scratch);
      }
      int[] found = scratch.ints();
      to.add(batch, n, scratch, found);
      System.arraycopy(found, 0, ids, from, n);
      scratch.release(mark);
    }
    query.giveBack(scratch);
    return ids;
  }

  private int[] rank(long[] keys, KeyBitmap among) {
    memory.reserve(4L * size);
    int[] ids = new int[size];
    for (int i = 0; i < ids.length; i++) {
      ids[i] = among.rank(keys[i]);
    }
    return ids;
  }

  /** Chains the rows with equal IDs. The links replace the IDs in their array. */
  private void link(int[] ids, int idCount) {
    if (!isIdentity(ids)) {
      memory.reserve(4L * idCount);
      last = new int[idCount];
      Arrays.fill(last, -1);
      for (int i = 0; i < ids.length; i++) {
        int id = ids[i];
        ids[i] = last[id];
        last[id] = i;
      }
    }
    if (idCount < size) {
      before = ids;
    } else {
      memory.release(4L * size);
    }
  }

  private static boolean isIdentity(int[] ids) {
    int i = 0;
    while (i < ids.length && ids[i] == i) {
      i++;
    }
    return i == ids.length;
  }

  /** Reorders the rows by their unique IDs, which saves each probe a cache miss. */
  private void arrange(Vector[] all) {
    // Reordering strings would cost more than it saves.
    if (Arrays.stream(all).noneMatch(column -> column.type().storage() == Type.Storage.BYTES)) {
      rows.arrange(last, all.length, memory);
      memory.release(4L * last.length);
      last = NONE;
    }
  }

  /** Replaces the IDs of keys by their last rows. */
  void toLastRows(int[] ids, int n) {
    if (last.length > 0) {
      Vector.gather(last, ids, n, ids);
    }
  }

  /** Returns the previous row with the same key, or -1. Without keys, that is any row. */
  int before(int row) {
    return before.length > 0 ? before[row] : hasKeys() ? -1 : row - 1;
  }

  private boolean hasKeys() {
    return bitmap != null || table != null;
  }

  /** Whether no row can have several matches. */
  boolean isUnique() {
    return hasKeys() ? before.length == 0 : size <= 1;
  }

  void release() {
    memory.release(4L * last.length + 4L * before.length);
    if (bitmap != null) {
      memory.release(bitmap.memoryBytes());
    }
    if (table != null) {
      table.release();
    }
    rows.release();
  }
}
