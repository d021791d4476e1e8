package io.hydrion.execution;

import io.hydrion.memory.BufferPool;
import io.hydrion.memory.Heap;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.Reservation;
import io.hydrion.memory.WorkMemory;
import io.hydrion.persistence.log.Inserts;
import io.hydrion.persistence.log.Journal;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;

/**
 * The growing buffer in which {@link Effects} encodes one journal record. A large buffer comes from
 * the pool and counts against work-memory. Belongs to a worker.
 */
final class RecordBuffer {
  private static final int KEPT_MAX = 64 * 1024;

  /**
   * Spare bytes for the small arguments that follow a large one, and for the suffix that the
   * journal appends.
   */
  static final int OPTIONS_BYTES = 256;

  static final long RECORD_MAX = Integer.MAX_VALUE - 128;
  private final Reservation reservation;

  byte[] bytes = new byte[1024];

  /**
   * The worker's default buffer, kept for reuse while {@link #bytes} refers to a larger pooled
   * array.
   */
  private byte[] kept = bytes;

  /**
   * Large arguments that the record references instead of copying. They are valid only until their
   * command ends, like the record itself.
   */
  final Inserts inserts = new Inserts();

  int length = Journal.HEAD;

  RecordBuffer(WorkMemory work) {
    reservation = work.reservation(MemoryBudget.Part.LOG);
  }

  /**
   * Whether the buffer has space for {@code more} bytes plus the suffix that the journal appends.
   */
  boolean hasSpace(long more) {
    return bytes.length - length >= more + Journal.TAIL;
  }

  private long capacityFor(long more) {
    long wanted = length + more + Journal.TAIL + OPTIONS_BYTES;
    return Math.max(wanted, Math.min(bytes.length * 3L / 2, RECORD_MAX));
  }

  /**
   * Grows the record's buffer.
   *
   * @param mayFail if false, the buffer grows even beyond the free work-memory
   */
  boolean grow(long more, boolean mayFail) {
    long capacity = capacityFor(more);
    if (capacity <= KEPT_MAX) {
      kept = Arrays.copyOf(bytes, (int) capacity);
      bytes = kept;
      return true;
    } else if (!mayFail || capacity <= Heap.UNCHECKED_MAX) {
      reservation.add(capacity);
    } else if (!reservation.tryGrow(capacity)) {
      return false;
    }
    byte[] larger = capacity > RECORD_MAX ? null : BufferPool.tryTake((int) capacity);
    reservation.add((larger == null ? 0 : larger.length) - capacity);
    if (larger != null) {
      System.arraycopy(bytes, 0, larger, 0, length);
      BufferPool.release(takePooled());
      bytes = larger;
    }
    return larger != null;
  }

  /**
   * Switches back to the worker's own buffer. Returns the pooled buffer that was in use, or an
   * empty array if there was none.
   */
  byte[] takePooled() {
    byte[] pooled = bytes;
    if (pooled == kept) {
      return Bytes.EMPTY;
    }
    reservation.add(-pooled.length);
    bytes = kept;
    return pooled;
  }

  void putCount(char prefix, int n) {
    bytes[length++] = (byte) prefix;
    if (n < 10) {
      bytes[length++] = (byte) ('0' + n);
    } else {
      length = Bytes.putDecimal(bytes, length, n);
    }
    putLineEnd();
  }

  void putLineEnd() {
    bytes[length++] = '\r';
    bytes[length++] = '\n';
  }

  /** Copies the referenced large arguments into the array, which must have space for them. */
  void copyInserts() {
    List<ByteBuffer> pieces = inserts.pieces(bytes, 0, length);
    length += (int) inserts.length();
    int end = length;
    for (ByteBuffer piece : pieces.reversed()) {
      end -= piece.remaining();
      Buffers.copy(piece, piece.position(), bytes, end, piece.remaining());
    }
    inserts.truncate(0);
  }

  /** Returns the record's bytes in an array that the caller owns, and must release to the pool. */
  byte[] detach() {
    return bytes == kept ? Arrays.copyOf(kept, length) : takePooled();
  }

  void clear() {
    inserts.truncate(0);
    length = Journal.HEAD;
    BufferPool.release(takePooled());
  }
}
