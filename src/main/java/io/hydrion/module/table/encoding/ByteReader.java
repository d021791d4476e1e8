package io.hydrion.module.table.encoding;

import io.hydrion.memory.Heap;
import io.hydrion.module.table.data.TableException;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * Reads what {@link ByteWriter} writes. Declared lengths are not trusted: an array grows as its
 * bytes arrive.
 */
public final class ByteReader {
  private static final int STEP_MIN = 1 << 16;

  private final InputStream in;

  public ByteReader(InputStream in) {
    this.in = in;
  }

  /** Reads exactly {@code n} bytes; fails if fewer remain. */
  public byte[] bytes(long n) throws IOException {
    if (n < 0 || n > Integer.MAX_VALUE - 8) {
      throw TableException.format("invalid length %d", n);
    }
    byte[] bytes = Bytes.EMPTY;
    while (bytes.length < n) {
      int read = bytes.length;
      long trusted = Math.max(4L * Math.max(read, STEP_MIN), (long) read + in.available());
      long length = n;
      // Choose array lengths that grow fourfold and end exactly at the requested length.
      while (length > trusted) {
        length = (length + 3) / 4;
      }
      bytes = Heap.copy(bytes, 0, (int) length);
      if (in.readNBytes(bytes, read, bytes.length - read) < bytes.length - read) {
        throw TableException.format("the data end too early");
      }
    }
    return bytes;
  }

  private ByteBuffer buffer(long n) throws IOException {
    return ByteBuffer.wrap(bytes(n)).order(ByteOrder.LITTLE_ENDIAN);
  }

  public int readInt() throws IOException {
    return buffer(4).getInt();
  }

  public long readLong() throws IOException {
    return buffer(8).getLong();
  }

  /** Reads an int that must be within the given bounds. */
  public int readInt(int low, int high) throws IOException {
    int value = readInt();
    if (value < low || value > high) {
      throw TableException.format("%d is not between %d and %d", value, low, high);
    }
    return value;
  }

  public long[] longs(int n) throws IOException {
    ByteBuffer from = buffer(8L * n);
    long[] values = new long[n];
    from.asLongBuffer().get(values);
    return values;
  }

  public int[] ints(int n) throws IOException {
    ByteBuffer from = buffer(4L * n);
    int[] values = Heap.allocate(4L * n, () -> new int[n]);
    from.asIntBuffer().get(values);
    return values;
  }

  public char[] chars(int n) throws IOException {
    ByteBuffer from = buffer(2L * n);
    char[] values = new char[n];
    from.asCharBuffer().get(values);
    return values;
  }

  public double[] doubles(int n) throws IOException {
    ByteBuffer from = buffer(8L * n);
    double[] values = new double[n];
    from.asDoubleBuffer().get(values);
    return values;
  }

  public float[] floats(int n) throws IOException {
    ByteBuffer from = buffer(4L * n);
    float[] values = new float[n];
    from.asFloatBuffer().get(values);
    return values;
  }
}
