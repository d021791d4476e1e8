package io.hydrion.module.table.encoding;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** Writes numbers and arrays of numbers in little-endian order. */
public final class ByteWriter {
  private static final int BUFFER = 1 << 16;

  private final OutputStream out;
  private final ByteBuffer buffer;

  public ByteWriter(OutputStream out) {
    this(out, BUFFER);
  }

  /** Uses a buffer of the given size (at least 8 bytes), for callers that write little. */
  public ByteWriter(OutputStream out, int buffered) {
    this.out = out;
    this.buffer = ByteBuffer.allocate(buffered).order(ByteOrder.LITTLE_ENDIAN);
  }

  /** Writes out any buffered bytes. */
  public void flush() throws IOException {
    out.write(buffer.array(), 0, buffer.position());
    buffer.clear();
  }

  private ByteBuffer ensureCapacity(int bytes) throws IOException {
    if (buffer.remaining() < bytes) {
      flush();
    }
    return buffer;
  }

  public void write(int value) throws IOException {
    ensureCapacity(4).putInt(value);
  }

  public void write(long value) throws IOException {
    ensureCapacity(8).putLong(value);
  }

  /** Writes bytes without a length prefix, as for all arrays. */
  public void write(byte[] values, int from, int n) throws IOException {
    flush();
    out.write(values, from, n);
  }

  public void write(long[] values) throws IOException {
    write(
        values.length, Long.BYTES, (from, count) -> buffer.asLongBuffer().put(values, from, count));
  }

  public void write(int[] values, int n) throws IOException {
    write(n, Integer.BYTES, (from, count) -> buffer.asIntBuffer().put(values, from, count));
  }

  public void write(char[] values) throws IOException {
    write(
        values.length,
        Character.BYTES,
        (from, count) -> buffer.asCharBuffer().put(values, from, count));
  }

  public void write(double[] values) throws IOException {
    write(
        values.length,
        Double.BYTES,
        (from, count) -> buffer.asDoubleBuffer().put(values, from, count));
  }

  public void write(float[] values) throws IOException {
    write(
        values.length,
        Float.BYTES,
        (from, count) -> buffer.asFloatBuffer().put(values, from, count));
  }

  /** Copies a range of an array to the buffer's position. */
  private interface Copy {
    void run(int from, int count);
  }

  private void write(int length, int elementBytes, Copy copy) throws IOException {
    for (int from = 0; from < length; ) {
      int count = Math.min(length - from, ensureCapacity(elementBytes).remaining() / elementBytes);
      copy.run(from, count);
      buffer.position(buffer.position() + count * elementBytes);
      from += count;
    }
  }
}
