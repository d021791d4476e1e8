package io.hydrion.module.table.gpu;

import io.hydrion.module.table.encoding.Layout;
import io.hydrion.module.table.encoding.Longs;
import io.hydrion.module.table.encoding.Packed;
import io.hydrion.module.table.encoding.Packer;
import java.nio.ByteBuffer;

/**
 * Implements {@link Packer}'s operations on the GPU, with the kernels of {@code gpu/pack.h}. It
 * decodes all encodings, but always encodes with bit packing.
 */
record Packing(Device device, DeviceMemory memory, boolean isDelta, long start) {
  Longs pack(long[] values) throws DeviceException {
    int size = values.length;
    long[] bounds = {Long.MAX_VALUE, Long.MIN_VALUE};
    long boundsAddress = memory.upload(bounds);
    ByteBuffer pack = Structure.buffer(7 * 8);
    pack.putLong(memory.upload(values)).putLong(size).putLong(isDelta ? 1 : 0).putLong(start);
    pack.putLong(boundsAddress);
    device.launch("findBounds", device.blocks(size), 0, pack.duplicate().rewind());
    device.download(boundsAddress, bounds);
    int bits = Packed.bits(bounds[0], bounds[1]);
    long[] words = new long[Packed.words(size, bits)];
    long to = memory.filled(8L * words.length, 0);
    device.launch("packBits", device.blocks(size), 0, pack.putLong(bits).putLong(to).flip());
    device.download(to, words);
    return new Packed(size, bounds[0], bits, words);
  }

  long[] unpack(Longs packed) throws DeviceException {
    int size = packed.size();
    int blocks = device.blocks(size);
    long to = memory.allocate(8L * size);
    Layout layout = Layout.of(packed);
    ByteBuffer unpack = Structure.buffer((Pass.COLUMN_LONGS + 5) * 8);
    unpack.putLong(layout.encoding().ordinal()).putLong(layout.bits()).putLong(layout.base());
    unpack.putLong(memory.upload(layout.data()));
    unpack.putLong(layout.more() == null ? 0 : memory.upload(layout.more()));
    unpack.position(Pass.COLUMN_LONGS * 8).putLong(size).putLong(device.part(size));
    unpack.putLong(start).putLong(to).putLong(memory.allocate(8L * blocks)).flip();
    device.launch("unpackValues", blocks, 0, unpack);
    if (isDelta) {
      device.launch("sumDifferences", blocks, 0, unpack);
    }
    long[] values = new long[size];
    device.download(to, values);
    return values;
  }
}
