package io.hydrion.store.list;

import io.hydrion.memory.NoMemoryException;
import io.hydrion.store.ElementVisitor;
import io.hydrion.util.Buffers;
import io.hydrion.util.Varint;
import java.nio.ByteBuffer;

/**
 * The elements of a list, concatenated in a byte array. Each is enclosed by its length on both
 * sides, so that iteration works in both directions.
 */
final class ListElements {
  /*
   * An element: its length as a Varint, its bytes, and the Varint again with its bytes reversed, to
   * be read backwards.
   */
  private ListElements() {}

  /** The encoded size of a list element with this content length. */
  static int size(int length) {
    if (length > ListValue.ELEMENT_MAX) {
      throw new NoMemoryException("a list element holds at most 1 GiB");
    }
    return 2 * Varint.size(length) + length;
  }

  /** The length of the element that starts at a position. */
  static int length(ByteBuffer a, int at) {
    return (int) Varint.get(a, at);
  }

  /** The offset of an element's content, which follows its length prefix. */
  static int body(int at, int length) {
    return at + Varint.size(length);
  }

  /** The length of the element that ends at a position. */
  static int lengthBefore(ByteBuffer a, int end) {
    int b = Buffers.get(a, end - 1);
    if (b >= 0) {
      return b;
    }
    int n = b & 0x7f;
    int i = end - 2;
    for (int shift = 7; ; shift += 7) {
      b = Buffers.get(a, i--);
      n |= (b & 0x7f) << shift;
      if (b >= 0) {
        return n;
      }
    }
  }

  /** Writes an element, and returns the position after it. */
  static int put(ByteBuffer a, int at, ByteBuffer from, int off, int length) {
    if (length < 1 << 7) {
      Buffers.put(a, at, (byte) length);
      Buffers.copy(from, off, a, at + 1, length);
      Buffers.put(a, at + 1 + length, (byte) length);
      return at + length + 2;
    }
    int body = Varint.put(a, at, length);
    Buffers.copy(from, off, a, body, length);
    int end = body + length + (body - at);
    int rest = length;
    for (int i = end - 1; ; i--) {
      if (rest < 1 << 7) {
        Buffers.put(a, i, (byte) rest);
        return end;
      }
      Buffers.put(a, i, (byte) (rest | 0x80));
      rest >>>= 7;
    }
  }

  /** The start of the n-th element after a position. */
  static int skip(ByteBuffer a, int from, long n) {
    int at = from;
    for (long i = 0; i < n; i++) {
      at += size(length(a, at));
    }
    return at;
  }

  /** The start of the n-th element before a position. */
  static int skipBack(ByteBuffer a, int end, long n) {
    int at = end;
    for (long i = 0; i < n; i++) {
      at -= size(lengthBefore(a, at));
    }
    return at;
  }

  /** Returns the offset of the n-th of {@code count} elements, searching from the nearer end. */
  static int seek(ByteBuffer a, int from, int end, long rank, long count) {
    return rank <= count / 2 ? skip(a, from, rank) : skipBack(a, end, count - rank);
  }

  /** Passes up to {@code most} elements between two positions to the visitor; returns how many. */
  static long visit(ByteBuffer a, int from, int end, long most, ElementVisitor visitor) {
    long shown = 0;
    for (int at = from; at < end && shown < most; shown++) {
      int length = length(a, at);
      int head = Varint.size(length);
      visitor.visit(a, at + head, length);
      at += length + 2 * head;
    }
    return shown;
  }
}
