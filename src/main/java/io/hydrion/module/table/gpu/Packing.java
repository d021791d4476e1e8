package io.hydrion.module.table.gpu;

import static io.hydrion.module.table.gpu.ColumnReader.LANES;

import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.encoding.Layout;
import io.hydrion.module.table.encoding.Longs;
import io.hydrion.module.table.encoding.Packed;
import io.hydrion.module.table.encoding.Packer;
import io.hydrion.module.table.gpu.PtxCode.Register;
import java.util.List;

/**
 * Implements {@link Packer}'s operations on the GPU. It decodes all encodings, but always encodes
 * with bit packing. Differences and sums wrap around.
 */
record Packing(Launcher launcher, boolean isDelta, long start) {
  private static final int VALUES_PER_LANE = Scratch.ROWS / LANES;

  Longs pack(long[] values) throws DeviceException {
    int size = values.length;
    long from = launcher.memory().upload(values);
    long boundsAddress = launcher.memory().upload(new long[] {Long.MAX_VALUE, Long.MIN_VALUE});
    launcher.forEach(findBounds(from, boundsAddress), size, 1);
    long[] bounds = launcher.download(boundsAddress, 2);
    int bits = Packed.bits(bounds[0], bounds[1]);
    int words = Packed.words(size, bits);
    long to = launcher.memory().allocate(8L * words);
    long lanes = (long) Math.ceilDiv(size, Scratch.ROWS) * LANES;
    launcher.forEach(packBits(from, size, bounds[0], bits, to), lanes, VALUES_PER_LANE);
    return new Packed(size, bounds[0], bits, launcher.download(to, words));
  }

  /** Emits the code that reads a value, or its difference from the one before it. */
  private Register numberToStore(Kernel kernel, Register values, Register index) {
    PtxCode code = kernel.start;
    Register address = code.address(values, index, 8);
    Register number = code.b64("ld.global.nc.u64", PtxCode.at(address, 0));
    if (isDelta) {
      Register before = code.b64("mov.b64", kernel.constant(start));
      code.when(code.predicate("setp.ne.s64", index, 0))
          .emit("ld.global.nc.u64", before, PtxCode.at(address, -8));
      code.emit("sub.s64", number, number, before);
    }
    return number;
  }

  private Kernel findBounds(long values, long bounds) {
    Kernel kernel = new Kernel("findBounds");
    PtxCode code = kernel.start;
    Register low = code.b64("mov.b64", Long.MAX_VALUE);
    Register high = code.b64("mov.b64", Long.MIN_VALUE);
    kernel.forEachItem(
        1,
        index -> {
          Register number = numberToStore(kernel, kernel.constant(values), index);
          code.emit("min.s64", low, low, number);
          code.emit("max.s64", high, high, number);
        });
    Register address = kernel.constant(bounds);
    code.emit("red.global.min.s64", PtxCode.at(address, 0), low);
    code.emit("red.global.max.s64", PtxCode.at(address, 8), high);
    return kernel;
  }

  /** Each item is one lane of a block of {@link Packed}, whose words no other thread writes. */
  private Kernel packBits(long values, int size, long base, int bits, long words) {
    Kernel kernel = new Kernel("packBits");
    PtxCode code = kernel.start;
    Register from = kernel.constant(values);
    Register end = kernel.constant(size);
    Register low = kernel.constant(base);
    kernel.forEachItem(
        1,
        item -> {
          Register block = code.b64("div.s64", item, LANES);
          Register lane = code.b64("rem.s64", item, LANES);
          Register first = code.b64("mad.lo.s64", block, Scratch.ROWS, lane);
          Register firstWord = code.b64("mad.lo.s64", block, Packed.words(1, bits), lane);
          Register to = code.address(kernel.constant(words), firstWord, 8);
          Register word = code.b64("mov.b64", 0);
          for (int i = 0; i < VALUES_PER_LANE; i++) {
            Register index = code.b64("add.s64", first, i * LANES);
            Register offset = code.b64("mov.b64", 0);
            code.ifTrue(
                code.predicate("setp.lt.s64", index, end),
                () -> code.emit("sub.s64", offset, numberToStore(kernel, from, index), low));
            int shift = i * bits % Long.SIZE;
            code.emit("or.b64", word, word, code.b64("shl.b64", offset, shift));
            if (shift + bits >= Long.SIZE) {
              code.emit("st.global.u64", PtxCode.at(to, i * bits / Long.SIZE * LANES * 8), word);
              // Unlike in Java, a shift by 64 bits gives 0.
              code.emit("shr.u64", word, offset, Long.SIZE - shift);
            }
          }
        });
    return kernel;
  }

  long[] unpack(Longs packed) throws DeviceException, UnsupportedException {
    int size = packed.size();
    long to = launcher.memory().allocate(8L * size);
    TileLoop loop = new TileLoop("unpackValues", new int[] {size}, TileLoop.Coverage.ALL);
    Register value = ColumnReader.read(loop, List.of(Layout.of(packed)));
    loop.body.emit(
        "st.global.u64", loop.body.element(loop.kernel.constant(to), loop.row, 8), value);
    loop.run(launcher, false, Launcher.ROWS_MAX, rows -> launcher.launch(loop.kernel, rows));
    if (isDelta) {
      PrefixSum.run(launcher, to, size, start);
    }
    return launcher.download(to, size);
  }
}
