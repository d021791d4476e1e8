package io.hydrion.module.table.format;

import io.hydrion.memory.Heap;
import io.hydrion.module.table.data.TableException;
import io.hydrion.util.Bytes;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.function.IntFunction;

/** Random access to the bytes of a file. Thread-safe. */
public interface ByteSource {
  long length();

  /** Copies a range that is known to lie within the file to a buffer's position. */
  void copy(long offset, int length, ByteBuffer to);

  /** Like {@link #read(long, long, IntFunction)}, for a range that lies within the file. */
  default ByteBuffer readInside(long offset, int length, IntFunction<byte[]> arrays) {
    ByteBuffer bytes = ByteBuffer.wrap(arrays.apply(length)).slice(0, length);
    copy(offset, length, bytes);
    return bytes.flip();
  }

  /** Reads a range into a new array, unless the file is on the heap. */
  default ByteBuffer read(long offset, long length) {
    return read(offset, length, Heap::newBytes);
  }

  /**
   * Reads a range as a little-endian buffer, whose array must not be modified. The offset and
   * length are validated, because they come from the untrusted file.
   *
   * @param arrays returns an array of at least the given length, if the range has to be copied
   */
  default ByteBuffer read(long offset, long length, IntFunction<byte[]> arrays) {
    TableException.checkFormat(
        offset >= 0 && length >= 0 && length <= length() - offset,
        "the file ends too early, or is damaged");
    TableException.checkFormat(
        length <= Compression.BYTES_MAX, "the file has a block of more than 1 GiB");
    return readInside(offset, (int) length, arrays).order(ByteOrder.LITTLE_ENDIAN);
  }

  /**
   * Returns whether the file contains the magic bytes at an offset. {@code magic} has one char per
   * byte.
   */
  default boolean has(long offset, String magic) {
    return offset >= 0
        && offset + magic.length() <= length()
        && read(offset, magic.length()).equals(ByteBuffer.wrap(Bytes.of(magic)));
  }

  /** Returns a stream of the bytes from an offset on. */
  default Stream stream(long offset) {
    return new Stream(this, offset);
  }

  /** Reads a file in order. Not thread-safe. */
  final class Stream extends InputStream {
    private final ByteSource file;
    private long position;

    private Stream(ByteSource file, long position) {
      this.file = file;
      this.position = position;
    }

    long position() {
      return position;
    }

    @Override
    public int read() {
      return available() == 0 ? -1 : file.read(position++, 1).get() & 0xff;
    }

    @Override
    public int read(byte[] to, int at, int length) {
      int n = Math.min(length, available());
      file.copy(position, n, ByteBuffer.wrap(to, at, n));
      position += n;
      return n == 0 && length > 0 ? -1 : n;
    }

    @Override
    public int available() {
      return (int) Math.min(Integer.MAX_VALUE, file.length() - position);
    }
  }

  /** Returns a view of a range that is known to lie within the file. */
  default ByteSource slice(long start, long size) {
    return new ByteSource() {
      @Override
      public long length() {
        return size;
      }

      @Override
      public void copy(long offset, int length, ByteBuffer to) {
        ByteSource.this.copy(start + offset, length, to);
      }
    };
  }

  static ByteSource of(byte[] bytes) {
    return of(ByteBuffer.wrap(bytes));
  }

  /** Creates a source over the whole of a buffer. */
  static ByteSource of(ByteBuffer bytes) {
    return new ByteSource() {
      @Override
      public long length() {
        return bytes.limit();
      }

      @Override
      public void copy(long offset, int length, ByteBuffer to) {
        to.put(bytes.slice((int) offset, length));
      }

      @Override
      public ByteBuffer readInside(long offset, int length, IntFunction<byte[]> arrays) {
        return bytes.hasArray()
            ? bytes.slice((int) offset, length)
            : ByteSource.super.readInside(offset, length, arrays);
      }
    };
  }
}
