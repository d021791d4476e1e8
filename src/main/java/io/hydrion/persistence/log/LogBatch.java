package io.hydrion.persistence.log;

import org.jspecify.annotations.Nullable;

/** Log records that are written to the file together, optionally followed by a file rotation. */
final class LogBatch {
  final byte[] bytes;
  final int from;
  private final int limit;
  int to;

  /** The large arguments stored outside the batch's array, if the batch is one long record. */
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

  long memory() {
    return bytes.length + inserts.length();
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
