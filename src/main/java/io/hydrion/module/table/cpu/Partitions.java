package io.hydrion.module.table.cpu;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.Doubles;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.expression.Batch;
import io.hydrion.module.table.expression.Evaluator;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.plan.Field;
import io.hydrion.util.SeededHash;
import java.util.Arrays;
import java.util.List;

/**
 * Buffers rows in partitions, by the top bits of a numeric key's hash. For one thread at a time.
 */
final class Partitions implements Stage {
  private static final int BITS = 7;
  static final int COUNT = 1 << BITS;

  private final List<Field> fields;
  private final Evaluator key;
  private final Budget memory;
  private final DataChunk[] parts = new DataChunk[COUNT];

  Partitions(List<Field> fields, Expression key, Budget memory) {
    this.fields = fields;
    this.key = Evaluator.of(key);
    this.memory = memory;
    Arrays.setAll(parts, part -> new DataChunk(fields, memory));
  }

  /**
   * Distributes a batch's rows to the hash partitions. A row with a NULL key may go to any
   * partition.
   */
  @Override
  public void accept(Batch batch) {
    Scratch scratch = batch.scratch();
    int n = batch.size();
    long[] keys = Doubles.order(key.evaluate(batch), scratch);
    int[] places = new int[COUNT + 1];
    for (int i = 0; i < n; i++) {
      places[partOf(keys[i]) + 1]++;
    }
    for (int part = 0; part < COUNT; part++) {
      places[part + 1] += places[part];
    }
    int[] order = scratch.ints();
    for (int i = 0; i < n; i++) {
      order[places[partOf(keys[i])]++] = i;
    }
    Vector[] columns = new Vector[fields.size()];
    Arrays.setAll(columns, i -> batch.column(i).gather(order, n, false, scratch));
    int from = 0;
    for (int part = 0; part < COUNT; part++) {
      parts[part].append(columns, from, places[part] - from);
      from = places[part];
    }
  }

  private static int partOf(long key) {
    return (int) (SeededHash.of(key) >>> (Long.SIZE - BITS));
  }

  long memoryBytes(int part) {
    return parts[part].memoryBytes();
  }

  /**
   * Empties a partition and returns its rows. Threads may take different partitions concurrently.
   */
  DataChunk take(int part) {
    DataChunk rows = parts[part];
    parts[part] = new DataChunk(fields, memory);
    return rows;
  }
}
