package io.hydrion.store.zset;

import io.hydrion.util.Buffers;
import io.hydrion.util.Varint;
import java.nio.ByteBuffer;

/** The layout of a member and its score in an array: the score, the member's length, the member. */
final class ScoredMember {
  private ScoredMember() {}

  /** The number of bytes that {@link #put} writes for a member and its score. */
  static long bytes(double score, int length) {
    return Score.size(score) + Varint.size(length) + (long) length;
  }

  static int put(ByteBuffer a, int at, double score, ByteBuffer member, int off, int length) {
    int to = Varint.put(a, Score.put(a, at, score), length);
    Buffers.copy(member, off, a, to, length);
    return to + length;
  }

  static double score(ByteBuffer a, int at) {
    return Score.get(a, at);
  }

  /** The offset of the member's length prefix, which follows the score. */
  private static int lengthAt(ByteBuffer a, int at) {
    return at + Score.sizeAt(a, at);
  }

  static int length(ByteBuffer a, int at) {
    return (int) Varint.get(a, lengthAt(a, at));
  }

  /** The offset of the member's bytes, after its score and length prefix. */
  static int member(ByteBuffer a, int at) {
    int length = lengthAt(a, at);
    return length + Varint.size(Varint.get(a, length));
  }

  /** The position after the member. */
  static int end(ByteBuffer a, int at) {
    int lengthAt = lengthAt(a, at);
    int length = (int) Varint.get(a, lengthAt);
    return lengthAt + Varint.size(length) + length;
  }

  static boolean hasMember(ByteBuffer a, int at, ByteBuffer member, int off, int length) {
    int lengthAt = lengthAt(a, at);
    int n = (int) Varint.get(a, lengthAt);
    return n == length && Buffers.equal(a, lengthAt + Varint.size(n), member, off, length);
  }

  static int compareMember(ByteBuffer a, int at, ByteBuffer member, int off, int length) {
    int lengthAt = lengthAt(a, at);
    int n = (int) Varint.get(a, lengthAt);
    return Buffers.compare(a, lengthAt + Varint.size(n), n, member, off, length);
  }
}
