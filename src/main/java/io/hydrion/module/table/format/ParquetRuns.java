package io.hydrion.module.table.format;

import io.hydrion.memory.Budget;
import io.hydrion.memory.Heap;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;

/** Decodes Parquet's hybrid of run-length encoding and bit packing, for levels and codes. */
final class ParquetRuns {
  private ParquetRuns() {}

  /** Whether the data begin with one run of a value that covers all numbers. */
  static boolean isConstant(ByteBuffer data, int value, int count) {
    ByteBuffer in = data.duplicate();
    long header = in.hasRemaining() ? varint(in) : 1;
    return (header & 1) == 0 && header >>> 1 >= count && in.get() == value;
  }

  /**
   * Decodes numbers of a bit width.
   *
   * @param limit all numbers must be below it
   * @throws IOException or a RuntimeException if the data are invalid
   */
  static int[] decode(ByteBuffer data, int bits, int count, int limit, Budget memory)
      throws IOException {
    ParquetChunk.require(bits >= 0 && bits <= Integer.SIZE && (count == 0 || limit > 0));
    memory.reserve((long) Integer.BYTES * count);
    int[] to = Heap.allocate((long) Integer.BYTES * count, () -> new int[count]);
    for (int at = 0; bits > 0 && at < count; ) {
      long header = varint(data);
      boolean isPacked = (header & 1) != 0;
      int n = (int) Math.min(count - at, (header >>> 1) * (isPacked ? 8 : 1));
      if (isPacked) {
        unpack(data, bits, to, at, n);
      } else {
        int value = 0;
        for (int shift = 0; shift < bits; shift += Byte.SIZE) {
          value |= (data.get() & 0xff) << shift;
        }
        Arrays.fill(to, at, at + n, value);
      }
      at += n;
    }
    int outside = 0;
    for (int value : to) {
      outside |= value | (limit - 1 - value);
    }
    ParquetChunk.require(outside >= 0);
    return to;
  }

  private static void unpack(ByteBuffer data, int bits, int[] to, int at, int n) {
    int start = data.arrayOffset() + data.position();
    int length = Math.toIntExact(Math.ceilDiv((long) n * bits, Byte.SIZE));
    data.position(data.position() + length);
    byte[] bytes = data.array();
    if (bytes.length - start - length < Long.BYTES) { // each load reads eight bytes
      bytes = Heap.copy(bytes, start, length + Long.BYTES);
      start = 0;
    }
    long mask = (1L << bits) - 1;
    long bit = 0;
    for (int i = at; i < at + n; i++, bit += bits) {
      to[i] = (int) ((Bytes.getLong(bytes, start + (int) (bit >>> 3)) >>> (bit & 7)) & mask);
    }
  }

  /** Reads a number of up to five bytes. */
  private static long varint(ByteBuffer data) {
    long value = 0;
    for (int shift = 0; ; shift += 7) {
      byte b = data.get();
      value |= (long) (b & 0x7f) << shift;
      if (b >= 0 || shift == 28) {
        return value;
      }
    }
  }
}
