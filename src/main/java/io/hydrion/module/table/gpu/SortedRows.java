package io.hydrion.module.table.gpu;

import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.TableSnapshot;
import io.hydrion.module.table.cpu.CpuEngine;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.gpu.PtxCode.Register;
import io.hydrion.module.table.gpu.TileLoop.Coverage;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.module.table.plan.Plan.Sort;
import io.hydrion.module.table.plan.SortKey;
import it.unimi.dsi.fastutil.ints.IntArrayList;
import it.unimi.dsi.fastutil.ints.IntList;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Filters a table's rows on the GPU, and sorts them if there are sort keys. The GPU returns only
 * row numbers; the CPU engine then fetches the values.
 *
 * <p>The first k rows take two passes. In the first, each thread finds its best row in a sample.
 * The k-th best of those is a bound for the result, so the second pass keeps only the few rows up
 * to it. Adjacent rows belong to different threads, so that also holds for a table that is sorted.
 */
final class SortedRows {
  private static final int GROUP_WORDS = RowGroup.ROWS / Long.SIZE;

  private static final int RECORDS_PER_COPY = 1 << 14;

  private final Sort sort;
  private final Pipeline pipeline;
  private final int rowBits;
  private final int words;

  /** The pass that appends the key of each row up to a bound. */
  private final KeyPass rows;

  /** The pass that appends each thread's smallest key. */
  private final KeyPass minima;

  SortedRows(Sort sort, Pipeline pipeline) throws UnsupportedException {
    this.sort = sort;
    this.pipeline = pipeline;
    boolean fits = !sort.fields().isEmpty() && sort.fields().size() <= Schema.COLUMNS_MAX;
    if (!fits && !sort.keys().isEmpty()) {
      throw new UnsupportedException("a sort of %d columns", sort.fields().size());
    }
    rowBits = pipeline.rowBits();
    words = pipeline.rowGroups().size() * GROUP_WORDS;
    rows = new KeyPass("selectRows", Coverage.ALL);
    rows.appendUpToBound();
    minima = new KeyPass("findBestRows", Coverage.SAMPLE);
    minima.appendMinimum();
  }

  /**
   * A pass that packs each row's sort keys into unsigned words, of which the last is the most
   * significant. The lowest bits are the row's number, so no two rows have the same key.
   */
  private final class KeyPass {
    final Pass pass;
    final Kernel kernel;
    final PtxCode code;
    final List<Register> key = new ArrayList<>();

    /** The number of bits in use, for each word of the key. */
    final IntList bits = new IntArrayList();

    KeyPass(String name, Coverage coverage) throws UnsupportedException {
      pass = new Pass(name, pipeline, coverage);
      kernel = pass.kernel;
      code = pass.loop.body;
      key.add(pass.rowNumber());
      bits.add(rowBits);
      for (SortKey by : sort.keys().reversed()) {
        if (Program.isText(by.value())) {
          throw new UnsupportedException("sorting by a text");
        }
        KernelValue value = pass.program.order(pipeline.resolve(by.value()));
        Register distance =
            by.descending()
                ? code.b64("sub.s64", kernel.constant(value.high()), value.register())
                : code.b64("sub.s64", value.register(), kernel.constant(value.low()));
        if (value.isNull() != null) {
          code.when(value.isNull()).emit("mov.b64", distance, 0);
        }
        addField(distance, Long.SIZE - Long.numberOfLeadingZeros(value.range() | 1));
        if (value.isNull() != null) {
          int ofNull = by.nullsFirst() ? 0 : 1;
          addField(code.b64("selp.b64", ofNull, 1 - ofNull, value.isNull()), 1);
        }
      }
    }

    private void addField(Register field, int width) {
      int last = key.size() - 1;
      int used = bits.getInt(last);
      if (used + width > Long.SIZE) {
        key.add(field);
        bits.add(width);
      } else {
        key.set(last, code.b64("mad.lo.s64", field, kernel.constant(1L << used), key.get(last)));
        bits.set(last, used + width);
      }
    }

    private Register isAtMost(List<Register> other) {
      Register holds = code.predicate("setp.le.u64", key.getFirst(), other.getFirst());
      for (int i = 1; i < key.size(); i++) {
        code.when(code.predicate("setp.ne.s64", key.get(i), other.get(i)))
            .emit("setp.lt.u64", holds, key.get(i), other.get(i));
      }
      return holds;
    }

    void appendUpToBound() throws UnsupportedException {
      List<Register> bound =
          IntStream.range(0, key.size()).mapToObj(i -> kernel.argument("bound " + i)).toList();
      code.ifTrue(isAtMost(bound), () -> Records.append(kernel, code, key));
      kernel.checkSize();
    }

    void appendMinimum() throws UnsupportedException {
      List<Register> best = key.stream().map(word -> kernel.start.b64("mov.b64", -1)).toList();
      Register isBetter = isAtMost(best);
      for (int i = 0; i < key.size(); i++) {
        code.when(isBetter).emit("mov.b64", best.get(i), key.get(i));
      }
      // No row's number has all bits set, so such a word means that the thread has had no row.
      PtxCode end = pass.loop.end;
      end.ifTrue(
          end.predicate("setp.ne.s64", best.getFirst(), -1),
          () -> Records.append(kernel, end, best));
      kernel.checkSize();
    }

    /** Runs the pass, and sorts its keys without regard to some of their lowest bits. */
    Records sorted(Launcher launcher, int skippedBits)
        throws DeviceException, UnsupportedException {
      long expected = Math.min(pipeline.rows(), launcher.rowsMax(2 * 8L * key.size()));
      Records found =
          Records.collect(launcher, kernel, key.size(), expected, () -> pass.run(launcher));
      return RadixSort.sort(launcher, found, skippedBits, bits.toIntArray());
    }
  }

  /**
   * Runs the filter and sort on the GPU, and returns the row numbers for the given offset and
   * count. Without sort keys, it returns those of all rows, in any order.
   */
  int[] run(Launcher launcher, long offset, long count)
      throws DeviceException, UnsupportedException {
    IntArrayList numbers = new IntArrayList();
    Kernel kernel = rows.kernel;
    long wanted = count > Long.MAX_VALUE - offset ? Long.MAX_VALUE : offset + count;
    if (count == 0) {
      return new int[0];
    }
    long[] bound = bound(launcher, wanted);
    for (int i = 0; i < bound.length; i++) {
      kernel.set("bound " + i, bound[i]);
    }
    if (sort.keys().isEmpty()) {
      rows.pass.run(
          launcher,
          launcher.rowsMax(8),
          n -> {
            Records found =
                Records.collect(launcher, kernel, 1, n, () -> launcher.launch(kernel, n));
            moveNumbers(launcher, found, 0, found.size(), numbers);
          });
    } else {
      Records sorted = rows.sorted(launcher, rowBits);
      moveNumbers(launcher, sorted, offset, Math.min(wanted, sorted.size()), numbers);
    }
    return numbers.toIntArray();
  }

  /**
   * Returns a key that the wanted number of first rows do not exceed. Without a better one, it has
   * all bits set.
   */
  long[] bound(Launcher launcher, long wanted) throws DeviceException, UnsupportedException {
    long[] bound = new long[rows.key.size()];
    Arrays.fill(bound, -1);
    if (wanted <= (long) launcher.device().blocks(pipeline.rows()) * Device.BLOCK) {
      Records best = minima.sorted(launcher, 0);
      if (best.size() >= wanted) {
        bound = best.download(launcher, wanted - 1, 1);
      }
      launcher.memory().free(best.address());
    }
    return bound;
  }

  /** Appends the row numbers of a range of records to a list, and frees the records. */
  private void moveNumbers(Launcher launcher, Records records, long first, long end, IntList to)
      throws DeviceException {
    for (long from = first; from < end; from += RECORDS_PER_COPY) {
      int n = (int) Math.min(RECORDS_PER_COPY, end - from);
      launcher.query().budget().reserve(10L * n);
      long[] keys = records.download(launcher, from, n);
      for (int i = 0; i < keys.length; i += records.width()) {
        to.add((int) (keys[i] & ((1L << rowBits) - 1)));
      }
    }
    launcher.memory().free(records.address());
  }

  /**
   * Returns a plan that produces the rows with the given numbers: in the given order or, without
   * sort keys, in table order. Overwrites the array.
   */
  Plan fetch(int[] numbers, Query query) {
    query.budget().reserve(20L * words);
    long[] wanted = new long[words];
    for (int row : numbers) {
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
    for (int i = 0; i < numbers.length; i++) {
      int word = numbers[i] / Long.SIZE;
      numbers[i] = before[word] + Long.bitCount(wanted[word] & ((1L << numbers[i]) - 1));
    }
    ResultTableBuilder sorted = new ResultTableBuilder(sort.fields(), query.budget());
    CpuEngine.executeInOrder(stored, numbers, query).pages().forEach(sorted::add);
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
