package io.hydrion.persistence.log;

import io.hydrion.memory.Span;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The large arguments of a log record, which are referenced in native memory instead of being
 * copied into the record's byte array. Not thread-safe.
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

  public Inserts() {
    this(new ArrayList<>());
  }

  private Inserts(List<Insert> all) {
    this.all = all;
  }

  /**
   * Appends a large argument. The caller must keep its reference to the memory span while the
   * argument is in use.
   */
  public void add(int at, ByteBuffer bytes, Span span) {
    all.add(new Insert(at, bytes, span));
  }

  /**
   * Removes the large arguments that are positioned after index {@code at} of the record's array.
   */
  public void truncate(int at) {
    if (!all.isEmpty()) {
      all.removeIf(insert -> insert.at > at);
    }
  }

  public boolean isEmpty() {
    return all.isEmpty();
  }

  /** Returns the total length of the large arguments, in bytes. */
  public long length() {
    return all.isEmpty() ? 0 : all.stream().mapToLong(insert -> insert.bytes.capacity()).sum();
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
   * Returns these large arguments with their positions moved by {@code shift}, for a copy of the
   * record. Their memory is retained until {@link #release}.
   */
  Inserts retain(int shift) {
    return new Inserts(
        all.stream()
            .map(each -> new Insert(each.at + shift, each.bytes, each.span.retain()))
            .toList());
  }

  /** Releases one reference to the native memory of each large argument. */
  public void release() {
    for (int i = 0; i < all.size(); i++) {
      all.get(i).span.release();
    }
  }
}
