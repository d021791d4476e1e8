package io.hydrion.module.table.gpu;

import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.TableSnapshot;
import io.hydrion.module.table.cpu.CpuEngine;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.gpu.Program.Operation;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.module.table.plan.Plan.Sort;
import io.hydrion.module.table.plan.SortKey;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Filters a table's rows on the GPU, and sorts them if there are sort keys. The GPU returns only
 * row numbers; the CPU engine then fetches the values.
 */
final class SortedRows {
  private static final int GROUP_WORDS = RowGroup.ROWS / Long.SIZE;

  private final Sort sort;
  private final Pipeline pipeline;
  private final Program program;
  private final long keys;
  private final int words;

  SortedRows(Sort sort, Pipeline pipeline) throws UnsupportedException {
    this.sort = sort;
    this.pipeline = pipeline;
    boolean fits = !sort.fields().isEmpty() && sort.fields().size() <= Schema.COLUMNS_MAX;
    if (!fits && !sort.keys().isEmpty()) {
      throw new UnsupportedException("a sort of %d columns", sort.fields().size());
    }
    words = (int) (pipeline.rowNumbers() / Long.SIZE);
    program = new Program(pipeline, pipeline.rows());
    pipeline.compile(program);
    List<SortKey> by = new ArrayList<>();
    for (SortKey key : sort.keys()) {
      by.add(new SortKey(pipeline.resolve(key.value()), key.descending(), key.nullsFirst()));
    }
    if (by.isEmpty()) {
      program.emit(Operation.CONSTANT, 0, 0);
    }
    keys = program.sortKey(by);
    program.emit(Operation.EMIT, 0, 0);
  }

  /**
   * Runs the filter and sort on the GPU, and returns the row numbers for the given offset and
   * count.
   */
  int[] run(Device device, DeviceMemory memory, long offset, long count, Query query)
      throws DeviceException, UnsupportedException {
    Pass pass = new Pass(device, memory, pipeline, program, query);
    Pass.Emitted all = pass.emit(pipeline.rows(), 0);
    int size = (int) Math.clamp(all.size() - offset, 0, count);
    if (size == 0) {
      return new int[0];
    }
    query.budget().reserve(8L * size);
    // GPU memory is downloaded as longs, each of which holds two 32-bit row numbers.
    long[] pairs = new long[(size + 1) / 2];
    device.download(pass.sort(all, keys - 1) + Integer.BYTES * offset, pairs);
    int[] rows = new int[size];
    Arrays.setAll(rows, i -> (int) (pairs[i / 2] >>> (Integer.SIZE * (i % 2))));
    return rows;
  }

  /**
   * Returns a plan that produces the rows with the given numbers: in the given order or, without
   * sort keys, in table order. Overwrites the array.
   */
  Plan fetch(int[] rows, Query query) {
    query.budget().reserve(20L * words);
    long[] wanted = new long[words];
    for (int row : rows) {
      wanted[row / Long.SIZE] |= 1L << row;
    }
    int[] before = new int[words + 1];
    for (int i = 0; i < words; i++) {
      before[i + 1] = before[i] + Long.bitCount(wanted[i]);
    }
    Plan stored = Pipeline.withScan(sort.input(), scanOf(wanted, before));
    if (sort.keys().isEmpty()) {
      return stored;
    }
    // The selected rows are fetched in table order, which is fastest, and then rearranged. So
    // convert each sorted row number to its index among the fetched rows.
    for (int i = 0; i < rows.length; i++) {
      int word = rows[i] / Long.SIZE;
      rows[i] = before[word] + Long.bitCount(wanted[word] & ((1L << rows[i]) - 1));
    }
    ResultTableBuilder sorted = new ResultTableBuilder(sort.fields(), query.budget());
    CpuEngine.executeInOrder(stored, rows, query).pages().forEach(sorted::add);
    return new Scan("sorted", sorted.build());
  }

  /**
   * Scans only the rows that are set in a bitmap.
   *
   * @param before for each word of the bitmap, how many bits are set in the words before it
   */
  private Scan scanOf(long[] wanted, int[] before) {
    List<RowGroup> groups = new ArrayList<>();
    for (int i = 0; i < pipeline.rowGroups().size(); i++) {
      int first = i * GROUP_WORDS;
      int live = before[first + GROUP_WORDS] - before[first];
      if (live > 0) {
        long[] others = new long[GROUP_WORDS];
        Arrays.setAll(others, word -> ~wanted[first + word]);
        groups.add(pipeline.rowGroups().get(i).withDeleted(others, live));
      }
    }
    Scan scan = pipeline.scan();
    return new Scan(scan.name(), Table.of(new TableSnapshot(scan.schema(), groups)));
  }
}
