package io.hydrion.persistence.rdb.encoding;

import io.hydrion.memory.BufferPool;
import io.hydrion.memory.Heap;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Writes the primitives of the RDB format into an array that grows, or that is drained whenever it
 * is full.
 */
public final class RdbOutput {
  private static final int COMPRESSED_FROM = 20;

  /** Longer strings are not compressed, since that would take too much time and memory. */
  private static final int COMPRESSED_MAX = 16 << 20;

  private static final int INTEGER_TEXT_MAX = 11;
  private static final int FIRST = 256;

  /** The largest buffer that {@link #clear} keeps for reuse. */
  private static final int KEPT_MAX = 1 << 20;

  /** Receives the encoded RDB bytes whenever the output buffer is full. */
  @FunctionalInterface
  public interface Drain {
    /**
     * Consumes the first {@code length} bytes of the array. The caller reuses the array afterwards.
     */
    void take(byte[] a, int length);
  }

  private final boolean compresses;
  private final @Nullable Drain drain;
  private final LzfCompressor compressor = new LzfCompressor();
  private byte[] a;
  private int length;
  private long drained;

  /** Creates an output whose array grows. */
  public RdbOutput(boolean compresses) {
    this(compresses, FIRST, null);
  }

  /**
   * @param compresses whether to compress strings that become shorter
   * @param capacity the length of the array
   * @param drain takes the array when it is full, possibly in the middle of a value; null: the
   *     array grows
   */
  public RdbOutput(boolean compresses, int capacity, @Nullable Drain drain) {
    this.compresses = compresses;
    this.drain = drain;
    a = new byte[Math.max(capacity, FIRST)];
  }

  public byte[] array() {
    return a;
  }

  /** How many bytes have been written to the array. */
  public int size() {
    return length;
  }

  /** How many bytes have been written, including those that have been drained. */
  public long position() {
    return drained + length;
  }

  public boolean compresses() {
    return compresses;
  }

  public boolean isDrained() {
    return drain != null;
  }

  /** Grows the buffer once for {@code bytes} bytes that will be written in several pieces. */
  public void expect(long bytes) {
    if (drain == null && bytes > a.length - length) {
      grow((int) Math.min(bytes, Integer.MAX_VALUE));
    }
  }

  /** Reserves space for this many bytes, and returns where they begin. */
  private int extend(int n) {
    int from = length;
    if (n > a.length - from) {
      if (drain != null) {
        from = 0;
        drain();
      } else {
        grow(n);
      }
    }
    length = from + n;
    return from;
  }

  private void grow(int n) {
    int from = length;
    // Leave slack, so that a few bytes after a long string do not double the array.
    long needed = (long) from + n + FIRST;
    long wanted = Math.max(needed, Math.min(2L * a.length, (long) a.length + (64 << 20)));
    byte[] larger = wanted > Integer.MAX_VALUE - 64 ? null : tryTake((int) wanted);
    if (larger == null) {
      throw NoMemoryException.forWork(wanted);
    }
    System.arraycopy(a, 0, larger, 0, from);
    a = larger;
  }

  private static byte @Nullable [] tryTake(int length) {
    byte[] idle = BufferPool.reuse(length, length + length / 8L);
    if (idle != null) {
      return idle;
    }
    // Small buffers skip the free-heap check, because a snapshot cannot proceed without them.
    return length <= KEPT_MAX ? new byte[length] : Heap.tryBytes(length);
  }

  /** Returns the buffer to the pool. This output must not be used afterwards. */
  public void release() {
    a = BufferPool.release(a);
    length = 0;
  }

  public void u8(int b) {
    int at = extend(1);
    a[at] = (byte) b;
  }

  public void int16(int n) {
    int at = extend(2);
    Bytes.putShort(a, at, n);
  }

  public void int32(int n) {
    int at = extend(4);
    Bytes.putInt(a, at, n);
  }

  public void int64(long n) {
    int at = extend(8);
    Bytes.putLong(a, at, n);
  }

  public void binaryDouble(double d) {
    int64(Double.doubleToRawLongBits(d));
  }

  public void bytes(byte[] from, int off, int len) {
    bytes(ByteBuffer.wrap(from), off, len);
  }

  public void bytes(ByteBuffer from, int off, int len) {
    int done = 0;
    if (drain != null) {
      for (int space; (space = a.length - length) < len - done; done += space) {
        from.get(off + done, a, length, space);
        length = a.length;
        drain();
      }
    }
    int at = extend(len - done);
    from.get(off + done, a, at, len - done);
  }

  /** Writes an unsigned number in RDB length encoding. */
  public void length(long n) {
    if (n >= 0 && n < 1 << 6) {
      u8((int) n);
    } else if (n >= 0 && n < 1 << 14) {
      u8(0x40 | (int) (n >> 8));
      u8((int) n);
    } else if (n >= 0 && n <= 0xffffffffL) {
      u8(0x80);
      int32(Integer.reverseBytes((int) n));
    } else {
      u8(0x81);
      int64(Long.reverseBytes(n));
    }
  }

  /**
   * Writes an RDB string: integer-encoded if possible, otherwise compressed if that saves space.
   */
  public void string(byte[] from, int off, int len) {
    string(ByteBuffer.wrap(from), off, len);
  }

  /**
   * Writes a buffer range as an RDB string: integer-encoded if possible, otherwise compressed if
   * that saves space.
   */
  public void string(ByteBuffer from, int off, int len) {
    if (len <= INTEGER_TEXT_MAX && Buffers.isLong(from, off, len)) {
      long n = Buffers.parseLong(from, off, len);
      if (n == (int) n) {
        integer((int) n);
        return;
      }
    }
    boolean tries = compresses && len > COMPRESSED_FROM && len <= COMPRESSED_MAX;
    if (!tries || !compressed(from, off, len)) {
      length(len);
      bytes(from, off, len);
    }
  }

  private void integer(int n) {
    if (n == (byte) n) {
      u8(0xc0);
      u8(n);
    } else if (n == (short) n) {
      u8(0xc1);
      int16(n);
    } else {
      u8(0xc2);
      int32(n);
    }
  }

  private boolean compressed(ByteBuffer from, int off, int len) {
    int n = compressor.compress(from, off, len);
    if (n > 0) {
      u8(0xc3);
      length(n);
      length(len);
      bytes(compressor.output(), 0, n);
    }
    compressor.release();
    return n > 0;
  }

  /** Flushes the buffered bytes to the {@link Drain}, which must not be null. */
  public void drain() {
    assert drain != null;
    drain.take(a, length);
    drained += length;
    length = 0;
  }

  /** Discards the output, and releases the memory that a large value needed. */
  public void clear() {
    length = 0;
    if (drain == null && a.length > KEPT_MAX) {
      a = new byte[KEPT_MAX];
    }
  }
}
