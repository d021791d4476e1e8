package io.hydrion.module.table.gpu;

import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.Input;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.expression.Rewriter;
import io.hydrion.module.table.gpu.PtxCode.Label;
import io.hydrion.module.table.gpu.PtxCode.Register;
import io.hydrion.module.table.gpu.TileLoop.Coverage;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The kernel for one pass over a pipeline's rows. It has the scan, the filters and the probes; its
 * user appends what happens to a row that gets through them. A row stays in registers all the way,
 * and a column is read only when the row reaches its first use.
 */
final class Pass implements Program.Sources {
  final TileLoop loop;
  final Kernel kernel;
  final Program program;

  private final Pipeline pipeline;
  private final Map<Integer, KernelValue> columns = new HashMap<>();

  /** For each join, the register with the matching row of its build side. */
  private final List<Register> matches = new ArrayList<>();

  /** The lookup and join tables, which are copied to the device for the time of the pass. */
  private final List<Object> arrays = new ArrayList<>();

  private Label rejected;
  private boolean mayDivideByZero;

  Pass(String name, Pipeline pipeline) throws UnsupportedException {
    this(name, pipeline, Coverage.ALL);
  }

  Pass(String name, Pipeline pipeline, Coverage coverage) throws UnsupportedException {
    this.pipeline = pipeline;
    List<RowGroup> groups = pipeline.rowGroups();
    loop = new TileLoop(name, groups.stream().mapToInt(RowGroup::size).toArray(), coverage);
    kernel = loop.kernel;
    program = new Program(kernel, loop.body, this);
    rejected = loop.nextRow;
    if (groups.stream().anyMatch(group -> group.deleted().length > 0)) {
      rejectIf(loop.bit(group -> groups.get(group).deleted()));
    }
    for (Pipeline.Step step : pipeline.steps()) {
      switch (step) {
        case Pipeline.Condition condition -> filter(condition.expression());
        case Pipeline.Probe probe -> {
          List<KernelValue> key = new ArrayList<>();
          for (Expression part : probe.keys()) {
            key.add(program.order(part));
          }
          matches.add(probe.table().probe(this, key));
        }
      }
    }
  }

  private void filter(Expression condition) throws UnsupportedException {
    for (Expression term : Rewriter.terms(condition)) {
      if (!term.equals(Expressions.TRUE)) {
        KernelValue value = program.truth(term);
        if (value.isNull() != null) {
          rejectIf(value.isNull());
        }
        rejectIf(loop.body.predicate("not.pred", value.register()));
      }
    }
  }

  /** Emits the jump that drops a row: to the next match of a join, or to the next row. */
  void rejectIf(Register predicate) {
    loop.body.when(loop.body.opaque(predicate)).jump(rejected);
  }

  /**
   * Makes the rest of a row's code the body of a loop.
   *
   * @return the section that runs after that body, also for a rejected row
   */
  PtxCode beginInnerLoop() {
    PtxCode tail = kernel.sectionAfter(loop.body);
    rejected = tail.here();
    return tail;
  }

  /** Returns a register with the address that an array will have on the device. */
  Register array(Object array) {
    arrays.add(array);
    return kernel.argument("array " + (arrays.size() - 1));
  }

  /** Emits the row's number, which has {@link Pipeline#rowBits} bits. */
  Register rowNumber() {
    return loop.body.address(loop.number(group -> (long) group * RowGroup.ROWS), loop.row, 1);
  }

  @Override
  public KernelValue read(Input column) throws UnsupportedException {
    return pipeline.joinOf(column.column()) >= 0 ? lookUp(column) : read(column.column());
  }

  private KernelValue read(int column) throws UnsupportedException {
    KernelValue value = columns.get(column);
    if (value == null) {
      ColumnSource source = pipeline.source(column);
      Register isNull =
          source.isNullable() ? loop.bit(group -> source.layouts().get(group).nulls()) : null;
      Register bits = ColumnReader.read(loop, source.layouts());
      value = new KernelValue(bits, isNull, source.low(), source.high(), null);
      columns.put(column, value);
    }
    return value;
  }

  @Override
  public KernelValue lookUp(Expression e) throws UnsupportedException {
    Lookup lookup = pipeline.lookup(e);
    int column = Rewriter.inputs(e).getInt(0);
    int join = pipeline.joinOf(column);
    Register index;
    if (join >= 0) {
      index = matches.get(join);
    } else {
      KernelValue value = read(column);
      index = loop.body.b64("add.s64", value.register(), loop.number(lookup::offset));
      if (value.isNull() != null) {
        loop.body.when(value.isNull()).emit("mov.b64", index, 0);
      }
    }
    return lookup.read(loop.body, array(lookup.entries()), index);
  }

  @Override
  public Register divisionFlag() {
    mayDivideByZero = true;
    return kernel.argument("flag");
  }

  /** Runs the kernel over all rows. */
  void run(Launcher launcher) throws DeviceException, UnsupportedException {
    run(launcher, Launcher.ROWS_MAX, rows -> launcher.launch(kernel, rows));
  }

  /**
   * Runs the kernel over all rows, in launches that the caller makes.
   *
   * @param rowsMax the rows that one launch should yield at most, counting each match of a join
   * @param step is told how many rows the next launch can yield
   */
  void run(Launcher launcher, long rowsMax, TileLoop.Step step)
      throws DeviceException, UnsupportedException {
    long[] addresses = new long[arrays.size()];
    for (int i = 0; i < addresses.length; i++) {
      addresses[i] = launcher.memory().upload(arrays.get(i));
      kernel.set("array " + i, addresses[i]);
    }
    long flag = 0;
    if (mayDivideByZero) {
      flag = launcher.memory().zeroed(8);
      kernel.set("flag", flag);
    }
    long perRow = pipeline.matchesMax();
    boolean isPinned = pipeline.scan().table().isPinned();
    loop.run(launcher, isPinned, rowsMax / perRow, rows -> step.run(rows * perRow));
    launcher.memory().free(addresses);
    if (mayDivideByZero && launcher.download(flag, 1)[0] != 0) {
      throw new UnsupportedException("a division by zero");
    }
  }
}
