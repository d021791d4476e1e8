package io.hydrion.module.table.format;

import io.hydrion.memory.Heap;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * Decodes Parquet's hybrid of run-length encoding and bit packing, for levels and codes. Invalid
 * data cause an IOException or a RuntimeException.
 */
final class ParquetRuns {
  private final ByteBuffer data;
  private final int bits;
  private final int limit;

  /** How many numbers are left in the current run. */
  private long left;

  private boolean isPacked;
  private int repeated;

  /** In a packed run, the bit of the data's array at which the next number begins. */
  private long bit;

  /** Creates a decoder for numbers of a bit width, which must all be below a limit. */
  ParquetRuns(ByteBuffer data, int bits, int limit) throws IOException {
    ParquetChunk.require(bits >= 0 && bits <= Integer.SIZE);
    this.data = data;
    this.bits = bits;
    this.limit = limit;
    left = bits == 0 ? Long.MAX_VALUE : 0;
  }

  /** Whether the data begin with one run of a value that covers all numbers. */
  static boolean isConstant(ByteBuffer data, int value, int count) {
    ByteBuffer in = data.duplicate();
    long header = in.hasRemaining() ? varint(in) : 1;
    return (header & 1) == 0 && header >>> 1 >= count && in.get() == value;
  }

  /** Decodes the next numbers to the start of an array. */
  void read(int[] to, int count) throws IOException {
    for (int at = 0; at < count; ) {
      if (left == 0) {
        beginRun();
      }
      int n = (int) Math.min(count - at, left);
      if (isPacked) {
        unpack(to, at, n);
      } else {
        Arrays.fill(to, at, at + n, repeated);
      }
      left -= n;
      at += n;
    }
    ParquetChunk.require(areBelow(to, count, limit));
  }

  private static boolean areBelow(int[] numbers, int count, int limit) {
    int outside = 0;
    for (int i = 0; i < count; i++) {
      outside |= numbers[i] | (limit - 1 - numbers[i]);
    }
    return outside >= 0;
  }

  private void beginRun() {
    long header = varint(data);
    isPacked = (header & 1) != 0;
    left = (header >>> 1) * (isPacked ? 8 : 1);
    bit = 8L * (data.arrayOffset() + data.position());
    repeated = 0;
    for (int shift = 0; !isPacked && shift < bits; shift += Byte.SIZE) {
      repeated |= (data.get() & 0xff) << shift;
    }
  }

  private void unpack(int[] to, int at, int n) {
    byte[] bytes = data.array();
    int start = (int) (bit >>> 3);
    int shift = (int) bit & 7;
    bit += (long) n * bits;
    int end = Math.toIntExact((bit + 7) >>> 3);
    data.position(end - data.arrayOffset());
    if (bytes.length - end < Long.BYTES) { // each load reads eight bytes
      bytes = Heap.copy(bytes, start, end - start + Long.BYTES);
      start = 0;
    }
    unpack(bytes, 8L * start + shift, bits, to, at, n);
  }

  private static void unpack(byte[] from, long firstBit, int bits, int[] to, int at, int n) {
    long mask = (1L << bits) - 1;
    long bit = firstBit;
    for (int i = at; i < at + n; i++, bit += bits) {
      to[i] = (int) ((Bytes.getLong(from, (int) (bit >>> 3)) >>> (bit & 7)) & mask);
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
