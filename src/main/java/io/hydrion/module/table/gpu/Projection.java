package io.hydrion.module.table.gpu;

import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.cpu.Result;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.StringTable;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.gpu.Program.Operation;
import io.hydrion.module.table.gpu.Program.Value;
import io.hydrion.module.table.plan.Plan;
import java.util.ArrayList;
import java.util.List;

/**
 * Computes all columns of a pipeline's rows, in the order of its table. A first pass counts the
 * rows, so that the second allocates no more than they need.
 */
final class Projection {
  /**
   * The maximum number of result columns on the GPU. The first 64-bit word of each output row has
   * one flag bit per column.
   */
  private static final int COLUMNS_MAX = Long.SIZE - 1;

  private static final int CELLS_PER_PAGE = 1 << 16;

  private final Plan plan;
  private final Pipeline pipeline;
  private final Program program;
  private final List<Value> values = new ArrayList<>();
  private final long rowNumbers;

  Projection(Plan plan, Pipeline pipeline) throws UnsupportedException {
    this.plan = plan;
    this.pipeline = pipeline;
    if (plan.fields().size() > COLUMNS_MAX) {
      throw new UnsupportedException("more than %d results", COLUMNS_MAX);
    }
    rowNumbers = pipeline.rowNumbers();
    program = new Program(pipeline, pipeline.rows());
    pipeline.compile(program);
    program.emit(Operation.EMIT, 1, 0);
    for (Expression column : plan.columns()) {
      Value value = program.compile(pipeline.resolve(column));
      program.emit(Operation.STORE, values.size(), 0);
      values.add(value);
    }
  }

  Result run(Device device, DeviceMemory memory, Query query)
      throws DeviceException, UnsupportedException {
    Pass pass = new Pass(device, memory, pipeline, program, query);
    int width = 1 + values.size();
    long size = pass.emit(0, width).size();
    List<Result.Page> pages = new ArrayList<>();
    if (size > 0) {
      query.check();
      long address = pass.gather(pass.emit(size, width), width, rowNumbers - 1);
      int step = CELLS_PER_PAGE / width;
      for (long from = 0; from < size; from += step) {
        query.check();
        long[] cells = new long[(int) Math.min(step, size - from) * width];
        device.download(address + 8 * from * width, cells);
        pages.add(page(cells, width, query));
      }
    }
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
        long value = cells[at + 1 + i];
        if (((cells[at] >> i) & 1) != 0) {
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
