package io.hydrion.module.table.format;

import io.hydrion.module.table.data.TableException;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** The bytes of a file, which are read in any order. */
public interface ByteSource {
  long length();

  /** A range that lies inside of the file, backed by an array that must not be changed. */
  ByteBuffer readInside(long offset, int length);

  /** A range that the file itself has named, in little-endian order. */
  default ByteBuffer read(long offset, long length) {
    TableException.checkFormat(
        offset >= 0 && length >= 0 && length <= length() - offset,
        "the file ends too early, or is damaged");
    TableException.checkFormat(
        length <= Compression.BYTES_MAX, "the file has a block of more than 1 GiB");
    return readInside(offset, (int) length).order(ByteOrder.LITTLE_ENDIAN);
  }

  /** Whether the file has these bytes, a character for each, at an offset. */
  default boolean has(long offset, String magic) {
    return offset >= 0
        && offset + magic.length() <= length()
        && read(offset, magic.length()).equals(ByteBuffer.wrap(Bytes.of(magic)));
  }

  static ByteSource of(byte[] bytes) {
    return of(ByteBuffer.wrap(bytes));
  }

  /** All of a buffer that is backed by an array. */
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
