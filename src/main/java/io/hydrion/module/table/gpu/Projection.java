package io.hydrion.module.table.gpu;

import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.cpu.Result;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.StringTable;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.gpu.PtxCode.Register;
import io.hydrion.module.table.plan.Plan;
import java.util.ArrayList;
import java.util.List;

/** Computes all columns of a pipeline's rows, in the order of its table. */
final class Projection {
  /**
   * The maximum number of result columns on the GPU. A record has the row's number, a word with a
   * NULL flag for each column, and then the values.
   */
  private static final int COLUMNS_MAX = Long.SIZE;

  private static final int FLAGS = 1;
  private static final int VALUES = 2;

  private static final int CELLS_PER_PAGE = 1 << 16;

  private final Plan plan;
  private final Pass pass;
  private final List<KernelValue> values = new ArrayList<>();
  private final int rowBits;

  Projection(Plan plan, Pipeline pipeline) throws UnsupportedException {
    this.plan = plan;
    if (plan.fields().size() > COLUMNS_MAX) {
      throw new UnsupportedException("more than %d results", COLUMNS_MAX);
    }
    rowBits = pipeline.rowBits();
    pass = new Pass("projectRows", pipeline);
    PtxCode code = pass.loop.body;
    Register flags = code.b64("mov.b64", 0);
    List<Register> words = new ArrayList<>(List.of(pass.rowNumber(), flags));
    for (Expression column : plan.columns()) {
      KernelValue value = pass.program.number(pipeline.resolve(column));
      if (value.isNull() != null) {
        code.when(value.isNull()).emit("or.b64", flags, flags, 1L << values.size());
      }
      words.add(value.register());
      values.add(value);
    }
    Records.append(pass.kernel, code, words);
    pass.kernel.checkSize();
  }

  /** Sorts and copies the rows of each launch, so the device never holds the whole result. */
  Result run(Launcher launcher) throws DeviceException, UnsupportedException {
    int width = VALUES + values.size();
    int step = CELLS_PER_PAGE / width;
    List<Result.Page> pages = new ArrayList<>();
    pass.run(
        launcher,
        launcher.rowsMax(2 * 8L * width),
        rows -> {
          Records found =
              Records.collect(
                  launcher, pass.kernel, width, rows, () -> launcher.launch(pass.kernel, rows));
          Records sorted = RadixSort.sort(launcher, found, 0, rowBits);
          for (long from = 0; from < sorted.size(); from += step) {
            int n = (int) Math.min(step, sorted.size() - from);
            pages.add(page(sorted.download(launcher, from, n), width, launcher.query()));
          }
          launcher.memory().free(sorted.address());
        });
    return new Result(plan.fields(), pages);
  }

  private Result.Page page(long[] cells, int width, Query query) {
    List<ColumnBuilder> columns =
        plan.fields().stream()
            .map(field -> new ColumnBuilder(field.type(), query.budget()))
            .toList();
    for (int i = 0; i < columns.size(); i++) {
      ColumnBuilder to = columns.get(i);
      StringTable texts = values.get(i).texts();
      for (int at = 0; at < cells.length; at += width) {
        long value = cells[at + VALUES + i];
        if (((cells[at + FLAGS] >> i) & 1) != 0) {
          to.appendNull();
        } else if (texts != null) {
          to.appendValue(texts.pool().get((int) value));
        } else if (to.type().isFloat()) {
          to.append(Double.longBitsToDouble(value));
        } else {
          to.append(value);
        }
      }
    }
    return new Result.Page(
        cells.length / width, columns.stream().map(ColumnBuilder::view).toList());
  }
}
