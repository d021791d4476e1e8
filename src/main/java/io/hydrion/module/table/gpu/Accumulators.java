package io.hydrion.module.table.gpu;

import io.hydrion.module.table.gpu.PtxCode.Register;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The 64-bit accumulators of each group of an aggregation, and the code that updates them. They all
 * start as zero bits, so clearing memory initialises them.
 *
 * <p>They are kept as close to the threads as the number of groups allows. Those of a single group
 * are in registers. Those of few groups are in each block's shared memory, in up to one copy per
 * lane, so that the lanes of a warp do not contend. Only at the end are they added to the result.
 */
final class Accumulators {
  /** How an accumulator combines its values. */
  enum Operation {
    SUM("add.s64", "add.u64"),
    SUM_DOUBLES("add.rn.f64", "add.f64"),
    MAX_UNSIGNED("max.u64", "max.u64");

    private final String plain;
    private final String atomic;

    Operation(String plain, String atomic) {
      this.plain = plain;
      this.atomic = atomic;
    }
  }

  private static final int COUNT_MAX = 64;

  /** The shared memory that a block uses for one copy at most. */
  private static final int SHARED_MAX = 32 << 10;

  /** The same for several copies. Eight such blocks fit into a multiprocessor of most GPUs. */
  private static final int COPIES_BYTES_MAX = 12 << 10;

  private record Cell(Operation operation, Register value, @Nullable Register isNull) {}

  private final TileLoop loop;
  private final Kernel kernel;
  private final List<Cell> cells = new ArrayList<>();

  Accumulators(TileLoop loop) {
    this.loop = loop;
    kernel = loop.kernel;
  }

  /** Returns the index of the accumulator for a value of each row, adding it if it is new. */
  int add(Operation operation, Register value, @Nullable Register isNull)
      throws UnsupportedException {
    Cell cell = new Cell(operation, value, isNull);
    if (!cells.contains(cell)) {
      if (cells.size() == COUNT_MAX) {
        throw new UnsupportedException("more than %d results", COUNT_MAX);
      }
      cells.add(cell);
    }
    return cells.indexOf(cell);
  }

  int count() {
    return cells.size();
  }

  /** Emits the updates of accumulators in global memory, which begin at an offset in bytes. */
  void update(Register address, int offset) {
    update("global", address, offset, 8);
  }

  private void update(String space, Register address, int offset, int stride) {
    for (int i = 0; i < cells.size(); i++) {
      Cell cell = cells.get(i);
      String opcode = "red." + space + "." + cell.operation.atomic;
      loop.body
          .unless(cell.isNull == null ? null : loop.body.opaque(cell.isNull))
          .emit(opcode, PtxCode.at(address, offset + i * stride), cell.value);
    }
  }

  /**
   * Emits the updates of an array that has the accumulators of every possible group.
   *
   * @param group the index of the row's group, or null if there are no keys
   */
  void updateArray(Register array, @Nullable Register group, long groups) {
    long bytes = 8 * groups * cells.size();
    if (group != null && bytes > SHARED_MAX) {
      update(loop.body.address(array, group, 8 * cells.size()), 0);
      return;
    }
    int copies = Integer.highestOneBit(Math.clamp(COPIES_BYTES_MAX / bytes, 1, Device.WARP));
    PtxCode start = kernel.start;
    Register shared = kernel.shared((int) bytes * copies);
    Register thread = start.b64("cvt.u64.u32", kernel.thread);
    start.loop(
        thread,
        kernel.constant(bytes / 8 * copies),
        Device.BLOCK,
        word -> start.emit("st.shared.u64", start.element(shared, word, 8), 0));
    start.emit("bar.sync", 0);
    Register copy = start.address(shared, start.b32("and.b32", kernel.thread, copies - 1), 8);
    if (group == null) {
      updateRegisters(copy, 8 * copies);
    } else {
      update("shared", loop.body.address(copy, group, 8 * copies * cells.size()), 0, 8 * copies);
    }
    loop.end.emit("bar.sync", 0);
    loop.end.loop(
        thread, kernel.constant(groups), Device.BLOCK, i -> flush(shared, copies, array, i));
  }

  private void updateRegisters(Register copy, int stride) {
    for (int i = 0; i < cells.size(); i++) {
      Cell cell = cells.get(i);
      Register own = kernel.start.b64("mov.b64", 0);
      loop.body.unless(cell.isNull).emit(cell.operation.plain, own, own, cell.value);
      loop.end.emit("red.shared." + cell.operation.atomic, PtxCode.at(copy, i * stride), own);
    }
  }

  /** Emits the code that combines a block's copies of a group, and adds them to the result. */
  private void flush(Register shared, int copies, Register array, Register group) {
    PtxCode code = loop.end;
    Register from = code.address(shared, group, 8 * copies * cells.size());
    Register to = code.address(array, group, 8 * cells.size());
    for (int i = 0; i < cells.size(); i++) {
      Operation operation = cells.get(i).operation;
      int offset = 8 * copies * i;
      Register all = code.b64("ld.shared.u64", PtxCode.at(from, offset));
      if (copies > 1) {
        code.loop(
            1,
            copies,
            1,
            copy -> {
              Object address = PtxCode.at(code.address(from, copy, 8), offset);
              code.emit(operation.plain, all, all, code.b64("ld.shared.u64", address));
            });
      }
      code.when(code.predicate("setp.ne.s64", all, 0))
          .emit("red.global." + operation.atomic, PtxCode.at(to, 8 * i), all);
    }
  }
}
