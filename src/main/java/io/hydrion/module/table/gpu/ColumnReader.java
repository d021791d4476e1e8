package io.hydrion.module.table.gpu;

import io.hydrion.module.table.encoding.Layout;
import io.hydrion.module.table.encoding.Layout.Encoding;
import io.hydrion.module.table.gpu.PtxCode.Label;
import io.hydrion.module.table.gpu.PtxCode.Register;
import io.hydrion.module.table.gpu.PtxCode.Width;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;

/**
 * Emits the code that decodes the current row of a column. Each row group chooses its own encoding,
 * so the kernel gets code for those that occur, and a branch only if there are several.
 */
final class ColumnReader {
  /** The number of adjacent rows whose bits are at the same position in adjacent packed words. */
  static final int LANES = 128;

  private static final long[] NO_ARRAY = {};

  /** An encoding and, if it is bit packing, the width of its values. */
  private record Format(Encoding encoding, int bits) {
    static Format of(Layout layout) {
      boolean isPacked = layout.encoding() == Encoding.PACKED;
      return new Format(layout.encoding(), isPacked ? layout.bits() : 0);
    }
  }

  private final TileLoop loop;
  private final PtxCode code;
  private final List<Layout> layouts;
  private final Register data;
  private final Register value;

  private ColumnReader(TileLoop loop, List<Layout> layouts) {
    this.loop = loop;
    this.layouts = layouts;
    code = loop.body;
    data = loop.array(group -> layouts.get(group).data());
    value = loop.kernel.register(Width.B64);
  }

  /**
   * Returns a register with the row's value: an integer, the bits of a double, or a string's code.
   *
   * @param layouts one for each row group of the loop
   */
  static Register read(TileLoop loop, List<Layout> layouts) {
    return new ColumnReader(loop, layouts).read();
  }

  private Register read() {
    List<Format> formats =
        layouts.stream()
            .map(Format::of)
            .distinct()
            .sorted(Comparator.comparing(Format::encoding).thenComparingInt(Format::bits))
            .toList();
    if (formats.size() <= 1) {
      decode(formats.isEmpty() ? new Format(Encoding.PLAIN, 0) : formats.getFirst());
      return value;
    }
    Register chosen = loop.number(group -> formats.indexOf(Format.of(layouts.get(group))));
    Label done = loop.kernel.label();
    for (Format format : formats.subList(0, formats.size() - 1)) {
      code.ifTrue(
          loop.tile.predicate("setp.eq.s64", chosen, formats.indexOf(format)),
          () -> {
            decode(format);
            code.jump(done);
          });
    }
    decode(formats.getLast());
    code.place(done);
    return value;
  }

  private void decode(Format format) {
    switch (format.encoding) {
      case PLAIN -> code.emit("ld.global.nc.u64", value, code.element(data, loop.row, 8));
      case NARROW8 -> addBase(load(1));
      case NARROW16 -> addBase(load(2));
      case NARROW32 -> addBase(load(4));
      case PACKED -> addBase(unpack(format.bits));
      case RUNS -> findRun();
      case INDEXED -> code.emit("ld.global.nc.u64", value, code.element(more(), load(1), 8));
      case FLOATS ->
          code.emit(
              "cvt.f64.f32", value, code.b32("ld.global.nc.u32", code.element(data, loop.row, 4)));
    }
  }

  private Register load(int bytes) {
    return code.b64("ld.global.nc.u" + 8 * bytes, code.element(data, loop.row, bytes));
  }

  private void addBase(Register offset) {
    code.emit("add.s64", value, offset, loop.number(group -> layouts.get(group).base()));
  }

  private Register more() {
    return loop.array(group -> Objects.requireNonNullElse(layouts.get(group).more(), NO_ARRAY));
  }

  /** Reads an offset of {@link io.hydrion.module.table.encoding.Packed}. A thread has one lane. */
  private Register unpack(int bits) {
    Register lane = loop.tile.address(data, loop.kernel.thread, 8);
    Register bit = code.b32("mul.lo.s32", code.b32("div.u32", loop.row, LANES), bits);
    Register address = code.address(lane, code.b32("shr.u32", bit, 6), 8 * LANES);
    Register shift = code.b32("and.b32", bit, 63);
    Register offset =
        code.b64("shr.u64", code.b64("ld.global.nc.u64", PtxCode.at(address, 0)), shift);
    if (Long.SIZE % bits != 0) {
      code.ifTrue(
          code.predicate("setp.gt.u32", shift, Long.SIZE - bits),
          () -> {
            Register next = code.b64("ld.global.nc.u64", PtxCode.at(address, 8 * LANES));
            Register rest = code.b64("shl.b64", next, code.b32("sub.s32", Long.SIZE, shift));
            code.emit("or.b64", offset, offset, rest);
          });
    }
    return code.b64("and.b64", offset, -1L >>> (Long.SIZE - bits));
  }

  /** Finds a thread's first run of a tile by binary search, and the later ones by moving on. */
  private void findRun() {
    PtxCode tile = loop.tile;
    Register ends = more();
    Register runs =
        loop.number(
            group ->
                layouts.get(group).encoding() == Encoding.RUNS ? layouts.get(group).bits() : 0);
    Register run = tile.b32("mov.b32", 0);
    Register high = tile.b32("sub.s32", tile.b32("cvt.u32.u64", runs), 1);
    Label search = tile.here();
    tile.ifTrue(
        tile.predicate("setp.lt.s32", run, high),
        () -> {
          Register middle = tile.b32("shr.u32", tile.b32("add.s32", run, high), 1);
          Register end = tile.b32("ld.global.nc.u32", tile.element(ends, middle, 4));
          Register isBehind = tile.predicate("setp.le.u32", end, loop.row);
          tile.when(isBehind).emit("add.s32", run, middle, 1);
          tile.unless(isBehind).emit("mov.b32", high, middle);
          tile.jump(search);
        });
    tile.emit("sub.s32", run, run, 1);
    Register end = tile.b32("mov.b32", 0);
    code.ifTrue(
        code.predicate("setp.le.u32", end, loop.row),
        () -> {
          Label advance = code.here();
          code.emit("add.s32", run, run, 1);
          code.emit("ld.global.nc.u32", end, code.element(ends, run, 4));
          code.jumpIf("le.u32", end, loop.row, advance);
          code.emit("ld.global.nc.u64", value, code.element(data, run, 8));
        });
  }
}
