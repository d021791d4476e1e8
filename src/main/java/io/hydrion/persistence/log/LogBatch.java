package io.hydrion.persistence.log;

import io.hydrion.memory.BufferPool;
import org.jspecify.annotations.Nullable;

/** Records that are written to the file together, and the cut that follows them. */
final class LogBatch {
  final byte[] bytes;
  final int from;
  private final int limit;
  int to;

  /** The position after the last record; set when the batch is closed. */
  long end;

  /** The timestamp to write before the records, in s since the epoch; 0: none. */
  long second;

  @Nullable LogRotation cut;

  /**
   * @param from bytes left free before the records
   * @param capacity bytes for records
   * @param behind bytes left free after them
   */
  LogBatch(int from, int capacity, int behind) {
    limit = from + capacity;
    bytes = BufferPool.take(limit + behind);
    this.from = from;
    to = from;
  }

  boolean isEmpty() {
    return to == from;
  }

  int capacity() {
    return limit - from;
  }

  int free() {
    return limit - to;
  }

  void clear() {
    to = from;
    second = 0;
    cut = null;
  }
}
