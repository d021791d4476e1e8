package io.hydrion.persistence.log;

import io.hydrion.memory.Span;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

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
    int at = from;
    for (Insert insert : all) {
      pieces.add(ByteBuffer.wrap(a, at, insert.at - at));
      pieces.add(insert.bytes.duplicate());
      at = insert.at;
    }
    pieces.add(ByteBuffer.wrap(a, at, to - at));
    return pieces;
  }

  /** The same for a copy of the record that lies this much further on, until {@link #release}. */
  Inserts retain(int shift) {
    return new Inserts(
        all.stream()
            .map(each -> new Insert(each.at + shift, each.bytes, each.span.retain()))
            .toList());
  }

  void release() {
    all.forEach(insert -> insert.span.release());
  }
}
