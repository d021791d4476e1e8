package io.hydrion.execution;

import io.hydrion.memory.BufferPool;
import io.hydrion.memory.Heap;
import io.hydrion.memory.SlabAllocator;
import io.hydrion.memory.Span;
import io.hydrion.persistence.log.Inserts;
import io.hydrion.persistence.log.Journal;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The buffer in which {@link Effects} encodes one journal record. Its array is bounded: whenever
 * that is full, the content moves to a span of the slabs, which the append log and the backlog then
 * share. So a long record takes its own size, once. Belongs to a worker.
 */
final class RecordBuffer {
  private static final int KEPT_MAX = 64 * 1024;
  private static final int ARRAY_MAX = Heap.UNCHECKED_MAX / 2;

  /** The most that {@link #makeSpace} can be asked for. */
  static final int SPACE_MAX = ARRAY_MAX / 2;

  /** A range of a record, with its span unless it is on the heap. */
  record Piece(ByteBuffer bytes, @Nullable Span span) {}

  private final SlabAllocator slabs;

  byte[] bytes = new byte[1024];

  /**
   * The worker's default buffer, kept for reuse while {@link #bytes} refers to a larger pooled
   * array.
   */
  private byte[] kept = bytes;

  /** The parts of the record that are not in the array. */
  Inserts inserts = new Inserts();

  int length = Journal.HEAD;

  RecordBuffer(SlabAllocator slabs) {
    this.slabs = slabs;
  }

  /** The length of the whole record, in bytes. */
  long size() {
    return length - Journal.HEAD + inserts.length();
  }

  /** Makes space in the array for this many bytes, plus the suffix that the journal appends. */
  void makeSpace(int more) {
    if (bytes.length - length < more + Journal.TAIL) {
      grow(more + Journal.TAIL);
    }
  }

  private void grow(int more) {
    if (length + more > ARRAY_MAX) {
      spill();
    }
    if (length + more <= bytes.length) {
      return;
    }
    int capacity = Math.clamp(2L * bytes.length, length + more, ARRAY_MAX);
    if (capacity <= KEPT_MAX) {
      kept = Arrays.copyOf(bytes, capacity);
      bytes = kept;
    } else {
      byte[] larger = BufferPool.take(capacity);
      System.arraycopy(bytes, 0, larger, 0, length);
      BufferPool.release(takePooled());
      bytes = larger;
    }
  }

  /** Empties the array into a new span. */
  private void spill() {
    Span copy = slabs.copyArgument(ByteBuffer.wrap(bytes), Journal.HEAD, length - Journal.HEAD);
    inserts.spill(bytes, Journal.HEAD, length, copy, Journal.HEAD);
    copy.release();
    length = Journal.HEAD;
  }

  /**
   * Appends bytes of any length.
   *
   * @param span the memory that holds them, if the record may refer to it instead of copying
   */
  void put(ByteBuffer a, int off, int len, @Nullable Span span) {
    if (span != null && len >= BufferPool.POOLED_MIN) {
      inserts.add(length, a.slice(off, len), span);
    } else if (len > SPACE_MAX) {
      Span copy = slabs.copyArgument(a, off, len);
      inserts.add(length, copy.buffer().slice(copy.offset(), len), copy);
      copy.release();
    } else {
      makeSpace(len);
      Buffers.copy(a, off, bytes, length, len);
      length += len;
    }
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

  /**
   * Switches back to the worker's own buffer. Returns the pooled buffer that was in use, or an
   * empty array if there was none.
   */
  byte[] takePooled() {
    byte[] pooled = bytes;
    if (pooled == kept) {
      return Bytes.EMPTY;
    }
    bytes = kept;
    return pooled;
  }

  /** Removes the record, so that ranges of it can be appended again. */
  Detached detach() {
    Detached record = new Detached(Arrays.copyOf(bytes, length), inserts);
    inserts = new Inserts();
    clear();
    return record;
  }

  void clear() {
    inserts.release();
    length = Journal.HEAD;
    BufferPool.release(takePooled());
  }

  /** A record that has been taken out of its buffer. */
  final class Detached implements AutoCloseable {
    private final List<Piece> pieces = new ArrayList<>();
    private final Inserts held;

    // The piece at which the last range ended, and its offset in the record.
    private int index;
    private long start;

    private Detached(byte[] array, Inserts held) {
      this.held = held;
      held.forEachPiece(
          array,
          Journal.HEAD,
          array.length,
          (piece, span) -> pieces.add(new Piece(piece.slice(), span)));
    }

    /** Appends a range of this record to the buffer. Ascending ranges take no search. */
    void putBack(long from, long to) {
      if (from < start) {
        index = 0;
        start = 0;
      }
      for (long at = from; at < to; ) {
        Piece piece = pieces.get(index);
        long end = start + piece.bytes.capacity();
        if (at < end) {
          put(piece.bytes, (int) (at - start), (int) (Math.min(to, end) - at), piece.span);
          at = Math.min(to, end);
        } else {
          index++;
          start = end;
        }
      }
    }

    @Override
    public void close() {
      held.release();
    }
  }
}
