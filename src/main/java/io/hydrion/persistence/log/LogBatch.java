package io.hydrion.persistence.log;

import org.jspecify.annotations.Nullable;

/** Records that are written to the file together, and the cut that follows them. */
final class LogBatch {
  final byte[] bytes;
  final int from;
  private final int limit;
  int to;

  /** What belongs between these bytes, if the batch is one long record. */
  Inserts inserts = Inserts.NONE;

  /** The position after the last record; set when the batch is closed. */
  long end;

  /** The timestamp to write before the records, in s since the epoch; 0: none. */
  long second;

  @Nullable LogRotation cut;

  /** An empty batch with space for records between two offsets of the array. */
  LogBatch(byte[] bytes, int from, int limit) {
    this.bytes = bytes;
    this.limit = limit;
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

  void releaseInserts() {
    inserts.release();
    inserts = Inserts.NONE;
  }

  void clear() {
    to = from;
    second = 0;
    cut = null;
  }
}
