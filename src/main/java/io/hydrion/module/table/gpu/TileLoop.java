package io.hydrion.module.table.gpu;

import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.gpu.PtxCode.Label;
import io.hydrion.module.table.gpu.PtxCode.Register;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Objects;
import java.util.function.IntFunction;
import java.util.function.IntToLongFunction;

/**
 * The loop of a kernel over the rows of some row groups. A block takes one tile of {@link
 * Scratch#ROWS} rows at a time, and adjacent threads take adjacent rows, so that their loads
 * coalesce. What differs between row groups, such as the address of a column, is in a descriptor,
 * which a thread reads once for each tile.
 */
final class TileLoop {
  /** Launches the kernel for its next tiles, and does what must precede or follow that. */
  interface Step {
    /** Runs one launch, which covers at most this many rows. */
    void run(long rows) throws DeviceException, UnsupportedException;
  }

  final Kernel kernel;

  /** The code that a thread runs before its first row of each tile. */
  final PtxCode tile;

  /** The code that runs for each row. */
  final PtxCode body;

  /** The code that a thread runs after its last row. */
  final PtxCode end;

  /** The index of the current row in its row group, in 32 bits. */
  final Register row;

  /** Where the body jumps to when it is done with a row. */
  final Label nextRow;

  private final int[] sizes;
  private final Register descriptor;

  /** The words of a descriptor: for each row group a Long, or an array whose address is wanted. */
  private final List<IntFunction<Object>> fields = new ArrayList<>();

  /** Which rows a loop visits. */
  enum Coverage {
    ALL,

    /**
     * One row for each thread and tile. Its place moves from tile to tile, so that the sample does
     * not miss a value that recurs at regular distances.
     */
    SAMPLE
  }

  /** Creates the loop over row groups with these numbers of rows. */
  TileLoop(String name, int[] sizes, Coverage coverage) {
    this.sizes = sizes;
    kernel = new Kernel(name);
    PtxCode head = kernel.sectionAfter(kernel.start);
    tile = kernel.sectionAfter(head);
    body = kernel.sectionAfter(tile);
    end = kernel.sectionAfter(body);
    nextRow = kernel.label();
    Label nextTile = kernel.label();
    Label done = kernel.label();

    Register tiles = head.b32("cvt.u32.u64", kernel.argument("tiles"));
    Register to = head.b32("cvt.u32.u64", kernel.argument("to"));
    Register from = head.b32("cvt.u32.u64", kernel.argument("from"));
    Register blocks = head.b32("mov.u32", PtxCode.BLOCKS);
    Register number = head.b32("add.s32", from, head.b32("mov.u32", PtxCode.BLOCK));
    Label eachTile = head.here();
    head.jumpIf("ge.u32", number, to, done);
    Register group = head.b64("cvt.u64.u32", head.b32("div.u32", number, tiles));
    descriptor =
        head.b64("mad.lo.s64", group, kernel.argument("stride"), kernel.argument("descriptors"));
    Register first = head.b32("mul.lo.s32", head.b32("rem.u32", number, tiles), Scratch.ROWS);
    fields.add(i -> (long) sizes[i]);
    Register size = head.b32("ld.global.nc.u32", PtxCode.at(descriptor, 0));
    Register last = head.b32("min.u32", size, head.b32("add.s32", first, Scratch.ROWS));
    row = head.b32("add.s32", first, kernel.thread);
    if (coverage == Coverage.SAMPLE) {
      Register place = head.b32("rem.u32", number, Scratch.ROWS / Device.BLOCK);
      head.emit("mad.lo.s32", row, place, Device.BLOCK, row);
    }
    head.jumpIf("ge.u32", row, last, nextTile);

    Label eachRow = body.here();
    end.place(nextRow);
    if (coverage == Coverage.ALL) {
      end.emit("add.s32", row, row, Device.BLOCK);
      end.jumpIf("lt.u32", row, last, eachRow);
    }
    end.place(nextTile);
    end.emit("add.s32", number, number, blocks);
    end.jump(eachTile);
    end.place(done);
  }

  /** Returns a register with a number that depends on the current row group's index. */
  Register number(IntToLongFunction ofGroup) {
    return field(ofGroup::applyAsLong);
  }

  /** Returns a register with the address of a row group's immutable array, or 0 if it is empty. */
  Register array(IntFunction<Object> ofGroup) {
    return field(ofGroup);
  }

  private Register field(IntFunction<Object> ofGroup) {
    fields.add(ofGroup);
    return tile.b64("ld.global.nc.u64", PtxCode.at(descriptor, 8 * (fields.size() - 1)));
  }

  /** Returns a predicate with the current row's bit of a bitmap. An empty bitmap has no bit set. */
  Register bit(IntFunction<long[]> bitmapOfGroup) {
    Register bitmap = array(bitmapOfGroup::apply);
    Register isPresent = tile.predicate("setp.ne.s64", bitmap, 0);
    Register word = tile.b32("mov.b32", 0);
    // A thread's rows are a multiple of 32 apart, so they all have the same bit of their words.
    Register mask = kernel.start.b32("shl.b32", 1, kernel.start.b32("and.b32", kernel.thread, 31));
    Object address = body.element(bitmap, body.b32("shr.u32", row, 5), 4);
    body.when(isPresent).emit("ld.global.nc.u32", word, address);
    return body.predicate("setp.ne.s32", body.b32("and.b32", word, mask), 0);
  }

  /**
   * Runs the kernel over all rows, in their order. The row groups are taken in parts that fit into
   * the device's memory, and each part in launches of bounded length.
   *
   * @param isPinned whether the arrays should stay on the device
   * @param rowsMax the maximum number of rows per launch; at least one tile is taken
   */
  void run(Launcher launcher, boolean isPinned, long rowsMax, Step step)
      throws DeviceException, UnsupportedException {
    DeviceMemory memory = launcher.memory();
    long tilesMax = Math.max(1, rowsMax / Scratch.ROWS);
    for (int first = 0; first < sizes.length; ) {
      int count = partSize(first, memory.partBytes());
      int[] part = Arrays.copyOfRange(sizes, first, first + count);
      long rows = Arrays.stream(part).asLongStream().sum();
      long tiles = Math.ceilDiv(Arrays.stream(part).max().orElseThrow(), Scratch.ROWS);
      long descriptors = memory.upload(describe(launcher, first, count, isPinned));
      kernel.set("descriptors", descriptors).set("stride", 8L * fields.size()).set("tiles", tiles);
      for (long from = 0; from < count * tiles; from += tilesMax) {
        long to = Math.min(count * tiles, from + tilesMax);
        kernel.set("from", from).set("to", to);
        step.run(Math.min(rows, (to - from) * Scratch.ROWS));
      }
      memory.free(descriptors);
      memory.freeEvicted();
      first += count;
    }
  }

  /** Returns how many row groups from this one on fit into some memory, but at least one. */
  private int partSize(int first, long bytesMax) {
    long bytes = 0;
    for (int group = first; group < sizes.length; group++) {
      for (IntFunction<Object> field : fields) {
        Object value = field.apply(group);
        bytes += value instanceof Long ? 8 : Device.aligned(DeviceMemory.bytes(value));
      }
      if (bytes > bytesMax && group > first) {
        return group - first;
      }
    }
    return sizes.length - first;
  }

  /** Loads the arrays of some row groups onto the device, and returns their descriptors. */
  private long[] describe(Launcher launcher, int first, int count, boolean isPinned)
      throws DeviceException {
    // List the arrays column by column, so that arrays which share a GPU allocation are used and
    // evicted together.
    List<Object> arrays = new ArrayList<>();
    for (IntFunction<Object> field : fields) {
      for (int group = first; group < first + count; group++) {
        arrays.add(field.apply(group));
      }
    }
    arrays.removeIf(Long.class::isInstance);
    IdentityHashMap<Object, Long> addresses =
        launcher.memory().load(arrays, isPinned, launcher.query()::check);
    long[] words = new long[count * fields.size()];
    for (int i = 0; i < words.length; i++) {
      Object value = fields.get(i % fields.size()).apply(first + i / fields.size());
      words[i] = value instanceof Long n ? n : Objects.requireNonNull(addresses.get(value));
    }
    return words;
  }
}
