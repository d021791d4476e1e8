package io.hydrion.persistence.log;

import io.hydrion.memory.Span;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The parts of a log record that are referenced in native memory instead of being in its byte
 * array: large arguments, and the bulk of a long record. Not thread-safe.
 */
public final class Inserts {
  /** The immutable empty instance, for log records without separately stored large arguments. */
  public static final Inserts NONE = new Inserts(List.of());

  /**
   * One large argument of a log record.
   *
   * @param at the index in the record's array at which the argument is logically inserted
   */
  private record Insert(int at, ByteBuffer bytes, Span span) {}

  private final List<Insert> all;
  private long length;

  public Inserts() {
    this(new ArrayList<>());
  }

  private Inserts(List<Insert> all) {
    this.all = all;
    length = all.stream().mapToLong(insert -> insert.bytes.capacity()).sum();
  }

  /** Appends bytes, and retains their span until {@link #release}. */
  public void add(int at, ByteBuffer bytes, Span span) {
    all.add(new Insert(at, bytes, span.retain()));
    length += bytes.capacity();
  }

  public boolean isEmpty() {
    return all.isEmpty();
  }

  /** Returns the total length of the large arguments, in bytes. */
  public long length() {
    return length;
  }

  /**
   * Returns the log record as a list of buffers: slices of the array range, interleaved with the
   * large arguments. The range must include all their positions.
   */
  public List<ByteBuffer> pieces(byte[] a, int from, int to) {
    List<ByteBuffer> pieces = new ArrayList<>();
    forEachPiece(a, from, to, (piece, span) -> pieces.add(piece));
    return pieces;
  }

  /**
   * Calls the action for each piece of the log record in order: array slices with a null span, and
   * large arguments with their memory span.
   */
  public void forEachPiece(
      byte[] a, int from, int to, BiConsumer<ByteBuffer, @Nullable Span> action) {
    int at = from;
    for (Insert insert : all) {
      action.accept(ByteBuffer.wrap(a, at, insert.at - at), null);
      action.accept(insert.bytes.duplicate(), insert.span);
      at = insert.at;
    }
    action.accept(ByteBuffer.wrap(a, at, to - at), null);
  }

  /**
   * Makes the whole record consist of inserts, so that its array can be used again.
   *
   * @param copy has the bytes of the array's range, and is retained
   * @param at the position of all inserts afterwards
   */
  public void spill(byte[] a, int from, int to, Span copy, int at) {
    Inserts before = new Inserts(List.copyOf(all));
    all.clear();
    length = 0;
    before.forEachPiece(
        a,
        from,
        to,
        (piece, span) -> {
          if (span != null) {
            add(at, piece, span);
            span.release();
          } else if (piece.hasRemaining()) {
            int offset = copy.offset() + piece.position() - from;
            add(at, copy.buffer().slice(offset, piece.remaining()), copy);
          }
        });
  }

  /**
   * Returns these large arguments with their positions moved by {@code shift}, for a copy of the
   * record. Their memory is retained until {@link #release}.
   */
  Inserts retain(int shift) {
    return new Inserts(
        all.stream()
            .map(each -> new Insert(each.at + shift, each.bytes, each.span.retain()))
            .collect(Collectors.toCollection(ArrayList::new)));
  }

  /** Removes all large arguments, and releases their memory. */
  public void release() {
    if (!all.isEmpty()) {
      all.forEach(insert -> insert.span.release());
      all.clear();
      length = 0;
    }
  }
}
