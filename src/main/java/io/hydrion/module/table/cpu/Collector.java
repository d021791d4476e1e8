package io.hydrion.module.table.cpu;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.memory.Budget;
import io.hydrion.module.table.plan.Field;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Collects rows in morsel order. Morsels start in order and always run to completion, so once
 * enough rows have arrived, they include the first ones.
 */
final class Collector implements Stage.Factory {
  private final List<Field> fields;
  private final Budget memory;
  private final long wanted;
  private final AtomicLong collected = new AtomicLong();

  @GuardedBy("this")
  private final TreeMap<Integer, DataChunk> chunks = new TreeMap<>();

  /**
   * @param wanted how many rows are enough; more may come
   */
  Collector(List<Field> fields, Budget memory, long wanted) {
    this.fields = fields;
    this.memory = memory;
    this.wanted = wanted;
  }

  boolean needsMore() {
    return collected.get() < wanted;
  }

  @Override
  public Stage create(QueryWorker worker) {
    return batch -> {
      DataChunk chunk;
      synchronized (this) {
        chunk = chunks.computeIfAbsent(worker.morsel, morsel -> new DataChunk(fields, memory));
      }
      if (chunk.size() < wanted) {
        chunk.append(batch);
        collected.addAndGet(batch.size());
      }
    };
  }

  synchronized List<DataChunk> chunks() {
    return new ArrayList<>(chunks.values());
  }

  Result result() {
    List<Result.Page> pages = new ArrayList<>();
    for (DataChunk chunk : chunks()) {
      pages.add(new Result.Page(chunk.size(), List.of(chunk.vectors())));
    }
    return new Result(fields, pages);
  }
}
