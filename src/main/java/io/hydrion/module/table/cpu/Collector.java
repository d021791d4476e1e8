package io.hydrion.module.table.cpu;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.memory.Budget;
import io.hydrion.module.table.plan.Field;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Collects result rows in the order of their morsels (the input chunks that workers process).
 * Morsels start in order and always complete, so once enough rows have arrived, they include the
 * first rows of the result.
 */
final class Collector implements Stage.Factory {
  private final List<Field> fields;
  private final Budget memory;
  private final long wanted;
  private final int chunkRows;
  private final AtomicLong collected = new AtomicLong();

  /** The rows of each morsel. The chunks are small, so that their arrays seldom have to grow. */
  @GuardedBy("this")
  private final TreeMap<Long, MorselRows> morsels = new TreeMap<>();

  private static final class MorselRows {
    final List<DataChunk> chunks = new ArrayList<>();
    long size;
  }

  /**
   * Creates a collector.
   *
   * @param wanted the number of rows after which no more input is requested; more may still arrive
   * @param chunkRows the size from which a chunk takes no further batch
   */
  Collector(List<Field> fields, Budget memory, long wanted, int chunkRows) {
    this.chunkRows = chunkRows;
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
      MorselRows rows;
      synchronized (this) {
        rows = morsels.computeIfAbsent(worker.morsel, morsel -> new MorselRows());
      }
      if (rows.size < wanted) {
        if (rows.chunks.isEmpty() || rows.chunks.getLast().size() >= chunkRows) {
          rows.chunks.add(new DataChunk(fields, memory));
        }
        rows.chunks.getLast().append(batch);
        rows.size += batch.size();
        collected.addAndGet(batch.size());
      }
    };
  }

  synchronized List<DataChunk> chunks() {
    return morsels.values().stream().flatMap(rows -> rows.chunks.stream()).toList();
  }

  Result result() {
    List<Result.Page> pages = new ArrayList<>();
    for (DataChunk chunk : chunks()) {
      pages.add(new Result.Page(chunk.size(), List.of(chunk.vectors())));
    }
    return new Result(fields, pages);
  }
}
