package io.hydrion.store.zset;

import io.hydrion.util.Blocks;
import io.hydrion.util.Buffers;
import java.nio.ByteBuffer;

/** The byte layout of the nodes of a {@link RankTree}. */
final class RankNode {
  /*
   * The layout of a tree node: 1 byte: 0 for a leaf, 1 for an inner node 1 byte: the capacity, in
   * entries or children 1 byte: the number of entries or children 4 bytes at offset 4: in a leaf,
   * the address of the previous leaf, or 0 4 bytes at offset 8: in a leaf, the address of the next
   * leaf From offset 16, a leaf has its entries (8 bytes each). An inner node has three arrays as
   * long as its capacity: separators (8 bytes each), child addresses (4), and subtree sizes (4).
   */
  static final int LEAF_MAX = 64;

  /**
   * The capacity of an inner node. It keeps the node just under 1 KiB, above which the arena rounds
   * block sizes up more coarsely.
   */
  static final int INNER_MAX = 62;

  private static final int PREVIOUS = 4;
  private static final int NEXT = 8;
  static final int HEAD = 16;

  private RankNode() {}

  static int bytes(boolean inner, int capacity) {
    return HEAD + capacity * (inner ? 16 : 8);
  }

  static int bytesAt(ByteBuffer a, int at) {
    return bytes(isInner(a, at), capacity(a, at));
  }

  static void init(ByteBuffer a, int at, boolean inner, int capacity) {
    Blocks.putLong(a, at, (inner ? 1 : 0) | capacity << 8);
    Blocks.putLong(a, at + NEXT, 0);
  }

  static boolean isInner(ByteBuffer a, int at) {
    return Blocks.get(a, at) != 0;
  }

  static int capacity(ByteBuffer a, int at) {
    return Blocks.get(a, at + 1);
  }

  static int count(ByteBuffer a, int at) {
    return Blocks.get(a, at + 2);
  }

  static void setCount(ByteBuffer a, int at, int count) {
    Blocks.put(a, at + 2, (byte) count);
  }

  static int previous(ByteBuffer a, int at) {
    return Blocks.getInt(a, at + PREVIOUS);
  }

  static void setPrevious(ByteBuffer a, int at, int address) {
    Blocks.putInt(a, at + PREVIOUS, address);
  }

  static int next(ByteBuffer a, int at) {
    return Blocks.getInt(a, at + NEXT);
  }

  static void setNext(ByteBuffer a, int at, int address) {
    Blocks.putInt(a, at + NEXT, address);
  }

  /** Returns the i-th entry of a leaf, or the i-th separator key of an inner node. */
  static long entry(ByteBuffer a, int at, int i) {
    return Blocks.getLong(a, at + HEAD + (i << 3));
  }

  static void setEntry(ByteBuffer a, int at, int i, long entry) {
    Blocks.putLong(a, at + HEAD + (i << 3), entry);
  }

  /**
   * Returns the index of the first entry in the range whose upper 32 bits are at least {@code
   * upper}, or {@code to} if there is none. Checks every eighth entry first, and then one group of
   * eight. These loads are independent, and no branch depends on their results.
   */
  static int lowerBound(ByteBuffer a, int at, int from, int to, long upper) {
    int eights = 0;
    for (int last = from + 7; last < to; last += 8) {
      eights += below(entry(a, at, last), upper);
    }
    int first = from + (eights << 3);
    int below = 0;
    for (int i = first, end = Math.min(first + 8, to); i < end; i++) {
      below += below(entry(a, at, i), upper);
    }
    return first + below;
  }

  private static int below(long entry, long upper) {
    return (int) ((entry >>> 32) - upper >>> 63);
  }

  private static int childrenAt(ByteBuffer a, int at) {
    return at + HEAD + (capacity(a, at) << 3);
  }

  private static int sizesAt(ByteBuffer a, int at) {
    return at + HEAD + capacity(a, at) * 12;
  }

  static int child(ByteBuffer a, int at, int i) {
    return Blocks.getInt(a, childrenAt(a, at) + (i << 2));
  }

  static void setChild(ByteBuffer a, int at, int i, int address) {
    Blocks.putInt(a, childrenAt(a, at) + (i << 2), address);
  }

  /** The number of entries in the i-th child's subtree. */
  static int size(ByteBuffer a, int at, int i) {
    return Blocks.getInt(a, sizesAt(a, at) + (i << 2));
  }

  static void addSize(ByteBuffer a, int at, int i, int n) {
    int place = sizesAt(a, at) + (i << 2);
    Blocks.putInt(a, place, Blocks.getInt(a, place) + n);
  }

  /** The total number of entries in the subtrees of a range of children. */
  static long sizes(ByteBuffer a, int at, int from, int to) {
    int first = sizesAt(a, at);
    long sum = 0;
    for (int i = first + (from << 2), end = first + (to << 2); i < end; i += 4) {
      sum += Blocks.getInt(a, i);
    }
    return sum;
  }

  /** The number of entries in or below a node. */
  static int total(ByteBuffer a, int at) {
    int count = count(a, at);
    return isInner(a, at) ? (int) sizes(a, at, 0, count) : count;
  }

  /**
   * Copies entries or children from one node to another, or within a node, without changing the
   * nodes' counts.
   */
  static void copy(ByteBuffer a, int at, int from, ByteBuffer b, int bt, int to, int n) {
    Buffers.copy(a, at + HEAD + (from << 3), b, bt + HEAD + (to << 3), n << 3);
    if (isInner(a, at)) {
      Buffers.copy(a, childrenAt(a, at) + (from << 2), b, childrenAt(b, bt) + (to << 2), n << 2);
      Buffers.copy(a, sizesAt(a, at) + (from << 2), b, sizesAt(b, bt) + (to << 2), n << 2);
    }
  }

  /**
   * Shifts a node's entries to open a gap for an insertion, or to close the gap after a removal.
   */
  static void shift(ByteBuffer a, int at, int from, int by) {
    int count = count(a, at);
    setCount(a, at, count + by);
    copy(a, at, from, a, at, from + by, count - from);
  }

  static void setSlot(ByteBuffer a, int at, int i, long separator, int child, int size) {
    setEntry(a, at, i, separator);
    setChild(a, at, i, child);
    Blocks.putInt(a, sizesAt(a, at) + (i << 2), size);
  }
}
