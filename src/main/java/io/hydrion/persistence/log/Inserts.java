package io.hydrion.persistence.log;

import io.hydrion.memory.Span;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The large arguments of a record, which stay in their spans. The record's array has all other
 * bytes. Not thread-safe.
 */
public final class Inserts {
  /** For a record that is all in its array. Nothing may be added. */
  public static final Inserts NONE = new Inserts(List.of());

  /**
   * @param at the position in the array before which it belongs
   */
  private record Insert(int at, ByteBuffer bytes, Span span) {}

  private final List<Insert> all;

  public Inserts() {
    this(new ArrayList<>());
  }

  private Inserts(List<Insert> all) {
    this.all = all;
  }

  /** Adds one after all others. The caller's reference to the span must outlast it. */
  public void add(int at, ByteBuffer bytes, Span span) {
    all.add(new Insert(at, bytes, span));
  }

  /** Removes those that belong after a position of the array. */
  public void truncate(int at) {
    if (!all.isEmpty()) {
      all.removeIf(insert -> insert.at > at);
    }
  }

  public boolean isEmpty() {
    return all.isEmpty();
  }

  /** Their length in bytes. */
  public long length() {
    return all.isEmpty() ? 0 : all.stream().mapToLong(insert -> insert.bytes.capacity()).sum();
  }

  /** A range of the array that surrounds them all, and they, in order, as new buffers. */
  public List<ByteBuffer> pieces(byte[] a, int from, int to) {
    List<ByteBuffer> pieces = new ArrayList<>();
    forEachPiece(a, from, to, (piece, span) -> pieces.add(piece));
    return pieces;
  }

  /** Passes those pieces on, each with its span; that is null for a piece of the array. */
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

  /** The same for a copy of the record that lies this much further on, until {@link #release}. */
  Inserts retain(int shift) {
    return new Inserts(
        all.stream()
            .map(each -> new Insert(each.at + shift, each.bytes, each.span.retain()))
            .toList());
  }

  /** Drops one reference to each span. */
  public void release() {
    for (int i = 0; i < all.size(); i++) {
      all.get(i).span.release();
    }
  }
}
