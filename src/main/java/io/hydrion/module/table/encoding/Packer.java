package io.hydrion.module.table.encoding;

import io.hydrion.module.table.data.Scratch;

/** Encodes a non-empty sequence of integers. Any packer can unpack the output of any other. */
public interface Packer {
  /** The packer that runs on the CPU. It chooses among all encodings of {@link Longs}. */
  Packer CPU =
      new Packer() {
        @Override
        public Longs pack(long[] values, boolean isDelta, long start) {
          long last = start;
          for (int i = 0; isDelta && i < values.length; i++) {
            long value = values[i];
            values[i] = value - last;
            last = value;
          }
          return Longs.encode(values, values.length);
        }

        @Override
        public long[] unpack(Longs packed, boolean isDelta, long start) {
          long[] values = new long[packed.size()];
          long[] batch = new long[Scratch.ROWS];
          long last = start;
          for (int at = 0; at < values.length; at += Scratch.ROWS) {
            int n = Math.min(Scratch.ROWS, values.length - at);
            packed.read(at, n, batch);
            for (int i = 0; isDelta && i < n; i++) {
              last += batch[i];
              batch[i] = last;
            }
            System.arraycopy(batch, 0, values, at, n);
          }
          return values;
        }
      };

  /**
   * Encodes values, and may overwrite them.
   *
   * @param isDelta whether to store each value's difference from the one before it
   * @param start for differences, the value before the first
   */
  Longs pack(long[] values, boolean isDelta, long start);

  /** Decodes values that {@link #pack} has encoded. */
  long[] unpack(Longs packed, boolean isDelta, long start);
}
