package io.hydrion.module.table.format;

import dev.hardwood.internal.thrift.ThriftCompactReader;
import io.hydrion.memory.Budget;
import io.hydrion.memory.Heap;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;

/** Reads Parquet's metadata with bounds on lengths, nesting and memory. */
final class ThriftReader extends ThriftCompactReader {
  private static final int DEPTH_MAX = 32;
  private static final int STRUCT = 12;

  /**
   * The estimated heap bytes per list element in Parquet metadata, for structs and for other
   * elements.
   */
  private static final long STRUCT_BYTES = 400;

  private static final long ELEMENT_BYTES = 32;

  private final int length;
  private final Budget memory;
  private int depth;
  private int skipped;

  ThriftReader(ByteBuffer bytes, Budget memory) {
    super(bytes);
    this.length = bytes.remaining();
    this.memory = memory;
  }

  private int fitting(long size) throws EOFException {
    if (size < 0 || size > length - getBytesRead()) {
      throw new EOFException();
    }
    return (int) size;
  }

  @Override
  public byte[] readBinary() throws IOException {
    int size = fitting(readVarint());
    memory.reserve(2L * size);
    byte[] bytes = Heap.newBytes(size);
    readBytes(bytes);
    return bytes;
  }

  @Override
  public CollectionHeader readListHeader() throws IOException {
    CollectionHeader header = super.readListHeader();
    int size = fitting(header.size());
    memory.reserve(size * (header.elementType() == STRUCT ? STRUCT_BYTES : ELEMENT_BYTES));
    return header;
  }

  @Override
  public void skipField(byte type) throws IOException {
    // Limit the number of skipped fields, because the Parquet library (Hardwood) skips a
    // collection's booleans without consuming input.
    if (++depth > DEPTH_MAX || ++skipped > length) {
      throw new IOException("too many fields");
    }
    super.skipField(type);
    depth--;
  }
}
