package io.hydrion.module.table.cpu;

import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Batch;
import io.hydrion.module.table.expression.Expression.Input;
import io.hydrion.module.table.plan.Field;
import io.hydrion.module.table.plan.Plan.Join;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.jspecify.annotations.Nullable;

/**
 * A radix-partitioned hash join, for a right side whose hash table would not fit in the cache. Its
 * stages buffer the left rows, and {@link #finish} joins the partitions in parallel. A buffer that
 * reaches its limit is joined early. The order of the rows is lost.
 *
 * <p>With 10 million keys, partitioning takes a join from 9.9 to 13.9 million rows a second.
 * Groupings gain nothing from it.
 */
final class PartitionedJoin implements Stage.Factory {
  private static final int ROWS_MIN = 1 << 21;

  /**
   * The buffer size for the join's left rows, in bytes per right row. It equals the minimum memory
   * that an unpartitioned hash table would use.
   */
  private static final long BUFFER_BYTES_PER_RIGHT_ROW = 32;

  private final Join join;
  private final Input key;
  private final Query query;
  private final Stage.Factory to;
  private final long bufferBytesMax;
  private final Partitions right;
  private final Queue<Partitions> left = new ConcurrentLinkedQueue<>();
  private final Map<Integer, BuildSide> builds = new ConcurrentHashMap<>(Partitions.COUNT);

  /**
   * Partitions the right side of a join.
   *
   * @param rows the rows of the right side, which this constructor releases
   */
  PartitionedJoin(
      Join join, List<Field> fields, Input key, DataChunk rows, Query query, Stage.Factory to) {
    this.join = join;
    this.key = key;
    this.query = query;
    this.to = to;
    bufferBytesMax = BUFFER_BYTES_PER_RIGHT_ROW * rows.size() / Partitions.COUNT / query.threads();
    right = new Partitions(fields, key, query.budget());
    drain(rows, new QueryWorker(query), right);
  }

  /**
   * Returns whether partitioning the join pays off: the right side is large, and has a single
   * numeric key that is too sparse for a bitmap.
   */
  static boolean isWorthwhile(List<Input> keys, DataChunk rows) {
    return rows.size() >= ROWS_MIN
        && keys.size() == 1
        && keys.getFirst().type().storage() != Type.Storage.BYTES
        && !KeyBitmap.fits(rows.vectors()[keys.getFirst().column()]);
  }

  @Override
  public Stage create(QueryWorker worker) {
    return new Buffer(worker);
  }

  /** Buffers one worker's rows from the left side of the join. */
  private final class Buffer implements Stage {
    private final Partitions rows =
        new Partitions(join.left().fields(), join.leftKeys().getFirst(), query.budget());
    private final QueryWorker worker;

    /**
     * The downstream stage. It is created lazily, because even an unused stage may have to be
     * merged with those of other workers.
     */
    private @Nullable Stage next;

    Buffer(QueryWorker worker) {
      this.worker = worker;
      left.add(rows);
    }

    @Override
    public void accept(Batch batch) {
      rows.accept(batch);
      for (int part = 0; part < Partitions.COUNT; part++) {
        if (rows.memoryBytes(part) > bufferBytesMax) {
          if (next == null) {
            next = to.create(worker);
          }
          drain(rows.take(part), worker, new Probe(join, build(part), query, next));
        }
      }
    }
  }

  /** Joins the buffered rows, once all left rows have arrived. */
  void finish() {
    PipelineSource partitions =
        new PipelineSource() {
          @Override
          public int morsels() {
            return Partitions.COUNT;
          }

          @Override
          public void run(int part, QueryWorker worker, Stage next) {
            BuildSide build = build(part);
            Probe probe = new Probe(join, build, query, next);
            left.forEach(rows -> drain(rows.take(part), worker, probe));
            builds.remove(part);
            build.release();
          }
        };
    MorselScheduler.run(query, partitions, to, MorselScheduler.Demand.UNORDERED);
  }

  private BuildSide build(int part) {
    return builds.computeIfAbsent(
        part, unused -> new BuildSide(right.take(part), List.of(key), query));
  }

  private static void drain(DataChunk rows, QueryWorker worker, Stage to) {
    new ChunkSource(rows.vectors(), rows.size()).runAll(worker, to);
    rows.release();
  }
}
