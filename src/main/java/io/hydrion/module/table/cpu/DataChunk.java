package io.hydrion.module.table.cpu;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.expression.Batch;
import io.hydrion.module.table.plan.Field;
import java.util.ArrayList;
import java.util.List;

/** Intermediate query rows held in growable in-memory columns. Used by one thread at a time. */
final class DataChunk {
  private final List<ColumnBuilder> columns = new ArrayList<>();
  private int size;

  DataChunk(List<Field> fields, Budget memory) {
    for (Field field : fields) {
      columns.add(new ColumnBuilder(field.type(), memory));
    }
  }

  void append(Batch batch) {
    for (int i = 0; i < columns.size(); i++) {
      columns.get(i).append(batch.column(i));
    }
    size += batch.size();
  }

  void append(Vector[] values, int from, int n) {
    for (int i = 0; i < columns.size(); i++) {
      columns.get(i).append(values[i], from, n);
    }
    size += n;
  }

  long memoryBytes() {
    long bytes = 0;
    for (ColumnBuilder column : columns) {
      bytes += column.memoryBytes();
    }
    return bytes;
  }

  int size() {
    return size;
  }

  Vector[] vectors() {
    return columns.stream().map(ColumnBuilder::view).toArray(Vector[]::new);
  }

  /** Applies a row permutation to the first {@code n} columns. */
  void arrange(int[] order, int n, Budget memory) {
    Scratch scratch = new Scratch();
    int[] places = scratch.ints();
    for (int column = 0; column < n; column++) {
      ColumnBuilder old = columns.get(column);
      Vector values = old.view();
      ColumnBuilder next = new ColumnBuilder(old.type(), memory);
      for (int from = 0; from < size; from += Scratch.ROWS) {
        Scratch.Mark mark = scratch.mark();
        int rows = Math.min(Scratch.ROWS, size - from);
        System.arraycopy(order, from, places, 0, rows);
        next.append(values.gather(places, rows, false, scratch));
        scratch.release(mark);
      }
      columns.set(column, next);
      old.release();
    }
  }

  /** Releases this chunk's memory to the query's budget. The chunk must not be used afterwards. */
  void release() {
    columns.forEach(ColumnBuilder::release);
    columns.clear();
  }

  /** Concatenates all rows into one chunk and releases the other chunks. */
  static DataChunk concat(List<DataChunk> chunks, List<Field> fields, Budget memory) {
    if (chunks.size() == 1) {
      return chunks.getFirst();
    }
    DataChunk all = new DataChunk(fields, memory);
    all.size = chunks.stream().mapToInt(DataChunk::size).sum();
    // A column at a time, so that only one is held twice.
    for (int i = 0; i < fields.size(); i++) {
      List<ColumnBuilder> parts = new ArrayList<>();
      for (DataChunk chunk : chunks) {
        parts.add(chunk.columns.removeFirst());
      }
      all.columns.get(i).takeAll(parts);
    }
    return all;
  }
}
