package io.hydrion.persistence.rdb;

import io.hydrion.util.io.Disk;
import java.nio.ByteBuffer;

/** Reads a buffer from its beginning to its limit, as if it were a file. */
record BufferInput(ByteBuffer bytes) implements Disk.Input {
  @Override
  public int read(byte[] into, int off, int len) {
    int n = Math.min(len, bytes.remaining());
    bytes.get(into, off, n);
    return n == 0 ? -1 : n;
  }

  @Override
  public long size() {
    return bytes.limit();
  }

  @Override
  public void close() {}
}
