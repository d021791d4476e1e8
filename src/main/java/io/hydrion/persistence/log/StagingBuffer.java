package io.hydrion.persistence.log;

import io.hydrion.util.Bytes;

/**
 * The records that one writer has {@linkplain Journal#tryStage staged} and not yet committed.
 * Belongs to that writer, although the thread that drains the journal reads its bytes.
 */
public final class StagingBuffer {
  private static final int CAPACITY = 16 * 1024;

  private final int capacity;
  private byte[] bytes = Bytes.EMPTY;
  private int length;

  public StagingBuffer() {
    this(CAPACITY);
  }

  StagingBuffer(int capacity) {
    this.capacity = capacity;
  }

  public boolean isEmpty() {
    return length == 0;
  }

  int freeBytes() {
    return capacity - length;
  }

  byte[] bytes() {
    return bytes;
  }

  /** Copies a record into this buffer, and returns its offset in {@link #bytes}. */
  int add(byte[] a, int off, int len) {
    if (bytes.length == 0) {
      bytes = new byte[capacity];
    }
    System.arraycopy(a, off, bytes, length, len);
    length += len;
    return length - len;
  }

  void clear() {
    length = 0;
  }
}
