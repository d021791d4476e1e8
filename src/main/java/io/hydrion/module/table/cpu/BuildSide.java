package io.hydrion.module.table.cpu;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.aggregate.KeyTable;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.encoding.OpenSegment;
import java.util.Arrays;
import java.util.List;

/** The right side of a join, held in memory and indexed by key. Immutable once built. */
final class BuildSide {
  /**
   * A join's build side with fewer rows than this fits in the CPU cache, so reordering its rows
   * gains nothing.
   */
  private static final int LARGE = 1 << 16;

  private final Budget memory;
  private final DataChunk rows;

  /** The columns of the join's build side, followed by its join keys. */
  final Vector[] columns;

  final int size;

  /** Maps each join key to an ID. Empty if the join has no keys. */
  final KeyTable keys;

  /**
   * Chains the rows with equal join keys: {@code last} holds each key's last row, and {@code
   * before} each row's predecessor, or -1. Both are empty if the keys are unique, because a row's
   * index then equals its key's ID.
   */
  final int[] last;

  final int[] before;

  private final long taken;

  /** Builds the hash table from rows whose last columns are the join keys. No key may be NULL. */
  BuildSide(DataChunk rows, List<Type> keyTypes, Query query) {
    memory = query.budget();
    this.rows = rows;
    columns = rows.vectors();
    size = rows.size();
    keys = new KeyTable(keyTypes.isEmpty() ? List.of(Type.I64) : keyTypes, memory);
    if (keyTypes.isEmpty()) {
      last = new int[0];
      before = last;
      taken = 0;
      return;
    }
    memory.reserve(4L * size);
    int[] numbers = new int[size];
    Scratch scratch = new Scratch();
    for (int from = 0; from < size; from += Scratch.ROWS) {
      query.check();
      Scratch.Mark mark = scratch.mark();
      int n = Math.min(Scratch.ROWS, size - from);
      Vector[] batch = new Vector[keyTypes.size()];
      for (int i = 0; i < batch.length; i++) {
        Vector column = columns[columns.length - batch.length + i];
        batch[i] = new OpenSegment(column, 0).read(from, n, scratch);
      }
      int[] found = scratch.ints();
      keys.add(batch, n, scratch, found);
      System.arraycopy(found, 0, numbers, from, n);
      scratch.release(mark);
    }
    keys.seal();
    if (keys.size() == size) {
      memory.release(4L * size);
      taken = 0;
      last = new int[0];
      before = last;
      if (size >= LARGE) {
        arrange(columns.length - keyTypes.size());
      }
      return;
    }
    memory.reserve(4L * keys.size());
    taken = 4L * size + 4L * keys.size();
    last = new int[keys.size()];
    Arrays.fill(last, -1);
    // Reuse the array of key IDs for the chain links: a row's ID is not needed once the row is
    // linked.
    before = numbers;
    for (int i = 0; i < size; i++) {
      int key = numbers[i];
      before[i] = last[key];
      last[key] = i;
    }
  }

  /**
   * Reorders the rows by join key if the keys are contiguous, so that probes can compute a row's
   * position without a table lookup.
   */
  private void arrange(int width) {
    for (int i = 0; i < width; i++) {
      if (columns[i].type().storage() == Type.Storage.BYTES) {
        return; // reordering strings would cost more than it saves
      }
    }
    int[] order = keys.arrange();
    if (order != null) {
      rows.arrange(order, width, memory);
      System.arraycopy(rows.vectors(), 0, columns, 0, width);
      memory.release(4L * order.length);
    }
  }

  boolean isUnique() {
    return last.length == 0;
  }

  void release() {
    memory.release(taken);
    keys.release();
    rows.release();
  }
}
