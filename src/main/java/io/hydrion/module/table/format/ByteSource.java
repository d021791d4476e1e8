package io.hydrion.module.table.format;

import io.hydrion.module.table.data.TableException;
import io.hydrion.util.Bytes;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** Random access to the bytes of a file. Thread-safe. */
public interface ByteSource {
  long length();

  /**
   * Reads a range that is known to lie within the file. The result is backed by an array that must
   * not be modified.
   */
  ByteBuffer readInside(long offset, int length);

  /**
   * Reads a range as a little-endian buffer. The offset and length are validated, because they come
   * from the untrusted file.
   */
  default ByteBuffer read(long offset, long length) {
    TableException.checkFormat(
        offset >= 0 && length >= 0 && length <= length() - offset,
        "the file ends too early, or is damaged");
    TableException.checkFormat(
        length <= Compression.BYTES_MAX, "the file has a block of more than 1 GiB");
    return readInside(offset, (int) length).order(ByteOrder.LITTLE_ENDIAN);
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

  /** Copies a range that is known to lie within the file to a buffer's position. */
  default void copy(long offset, int length, ByteBuffer to) {
    to.put(readInside(offset, length));
  }

  /** Returns a stream of the bytes from an offset on. */
  default InputStream stream(long offset) {
    return new InputStream() {
      private long position = offset;

      @Override
      public int read() {
        return available() == 0 ? -1 : readInside(position++, 1).get() & 0xff;
      }

      @Override
      public int read(byte[] to, int at, int length) {
        int n = Math.min(length, available());
        copy(position, n, ByteBuffer.wrap(to, at, n));
        position += n;
        return n == 0 && length > 0 ? -1 : n;
      }

      @Override
      public int available() {
        return (int) Math.min(Integer.MAX_VALUE, length() - position);
      }
    };
  }

  static ByteSource of(byte[] bytes) {
    return of(ByteBuffer.wrap(bytes));
  }

  /** Creates a source over the whole of an array-backed buffer. */
  static ByteSource of(ByteBuffer bytes) {
    return new ByteSource() {
      @Override
      public long length() {
        return bytes.limit();
      }

      @Override
      public ByteBuffer readInside(long offset, int length) {
        return bytes.slice((int) offset, length);
      }
    };
  }
}
