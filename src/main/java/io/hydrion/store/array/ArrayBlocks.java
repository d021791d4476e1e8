package io.hydrion.store.array;

import io.hydrion.store.AggregateValue;
import io.hydrion.store.OverflowBlocks;
import io.hydrion.store.arena.Arena;
import io.hydrion.store.arena.DefragCursor;
import io.hydrion.store.index.IdTree;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * The elements of an array in the blocks of a value, and a cursor that selects one of them. Indexes
 * are unsigned. The memory depends on the number and size of the elements, not on their indexes.
 * Data at the cursor is valid until the next change. Not thread-safe.
 */
final class ArrayBlocks {
  /*
   * Fields of the root:
   *   16 bytes  the header of an IdTree, from the number of a block to its address
   *   8 bytes   number of elements
   *   8 bytes   the index at which ARINSERT goes on
   *
   * Block n has the elements with the indexes from 64 n to 64 n + 63, at least one:
   *   8 bytes   a bit for each index that has an element
   *   2 bytes   for each element, its end relative to the start of the first; FAR is set if the
   *             element is too large for the block
   *   the elements; instead of one that is far, the address (4) and length (4) of its own block
   */
  static final int TREE = OverflowBlocks.ROOT;
  static final int COUNT = TREE + IdTree.HEAD_BYTES;
  static final int NEXT = COUNT + 8;
  static final int ROOT_END = NEXT + 8;

  static final int SHIFT = 6;
  private static final int MASK = (1 << SHIFT) - 1;
  private static final int HEAD = 8;
  private static final int FAR = 1 << 15;
  private static final int FAR_BYTES = 8;

  /**
   * Longer array elements are stored in a separate block. Every change copies the shared block, so
   * it must stay small.
   */
  private static final int NEAR_MAX = 64;

  private static final int BLOCK_MAX = HEAD + (2 + NEAR_MAX << SHIFT);

  private final OverflowBlocks overflow;
  private final IdTree tree;

  /** Scratch space for building the new content of a block. */
  private byte[] draft = Bytes.EMPTY;

  // The cursor: the current block, its bitmap of occupied indexes, and the current element's bit.
  private int block;
  private long bits;
  private int bit;

  // The buffer, offset and length of the array element at the cursor.
  private ByteBuffer bytes = Buffers.EMPTY;
  private int offset;
  private int length;

  ArrayBlocks(OverflowBlocks overflow) {
    this.overflow = overflow;
    tree = new IdTree(overflow, 4).at(0, TREE);
  }

  long count() {
    return overflow.getLong(COUNT);
  }

  private void addCount(int n) {
    overflow.putLong(COUNT, count() + n);
  }

  /** The number of blocks. */
  long blocks() {
    return tree.size();
  }

  // ---- the cursor

  long index() {
    return tree.seq() << SHIFT | bit;
  }

  ByteBuffer bytes() {
    return bytes;
  }

  int offset() {
    return offset;
  }

  int length() {
    return length;
  }

  /** Moves the cursor to the element with the given index. Returns false if there is none. */
  boolean find(long index) {
    if (!tree.find(0, index >>> SHIFT)) {
      return false;
    }
    enter();
    return (bits >>> index & 1) != 0 && select((int) index & MASK);
  }

  /** Selects the first element at or above an index. */
  boolean ceiling(long index) {
    if (!tree.ceiling(0, index >>> SHIFT)) {
      return false;
    }
    enter();
    if (tree.seq() != index >>> SHIFT) {
      return select(Long.numberOfTrailingZeros(bits));
    }
    long rest = bits & -1L << index;
    bit = MASK;
    return rest != 0 ? select(Long.numberOfTrailingZeros(rest)) : next();
  }

  /** Selects the last element at or below an index. */
  boolean floor(long index) {
    if (!tree.floor(0, index >>> SHIFT)) {
      return false;
    }
    enter();
    if (tree.seq() != index >>> SHIFT) {
      return select(MASK - Long.numberOfLeadingZeros(bits));
    }
    long rest = bits & -1L >>> MASK - index;
    bit = 0;
    return rest != 0 ? select(MASK - Long.numberOfLeadingZeros(rest)) : previous();
  }

  /** Selects the next element; the cursor stays in place when there is none. */
  boolean next() {
    long rest = bits & -2L << bit;
    if (rest != 0) {
      return select(Long.numberOfTrailingZeros(rest));
    }
    if (!tree.next()) {
      return false;
    }
    enter();
    return select(Long.numberOfTrailingZeros(bits));
  }

  /** Selects the previous element; the cursor stays in place when there is none. */
  boolean previous() {
    long rest = bits & (1L << bit) - 1;
    if (rest != 0) {
      return select(MASK - Long.numberOfLeadingZeros(rest));
    }
    if (!tree.previous()) {
      return false;
    }
    enter();
    return select(MASK - Long.numberOfLeadingZeros(bits));
  }

  /** Loads the block at the tree's cursor, making it the current block. */
  private void enter() {
    block = Buffers.getInt(tree.bytes(), tree.value());
    bits = Buffers.getLong(overflow.chunk(block), overflow.offset(block));
  }

  private boolean select(int newBit) {
    bit = newBit;
    ByteBuffer a = overflow.chunk(block);
    int at = overflow.offset(block);
    int rank = rank(bits, bit);
    int end = Buffers.getShort(a, at + HEAD + 2 * rank);
    int start = startOf(a, at, rank);
    int first = at + HEAD + 2 * Long.bitCount(bits);
    if ((end & FAR) == 0) {
      bytes = a;
      offset = first + start;
      length = end - start;
    } else {
      int address = Buffers.getInt(a, first + start);
      bytes = overflow.chunk(address);
      offset = overflow.offset(address);
      length = Buffers.getInt(a, first + start + 4);
    }
    return true;
  }

  /** The number of elements that precede the given position in a block's bitmap. */
  private static int rank(long bits, int bit) {
    return Long.bitCount(bits & (1L << bit) - 1);
  }

  /**
   * The offset of an element relative to the block's first element. If {@code rank} is the element
   * count, returns the end of the last element.
   */
  private static int startOf(ByteBuffer a, int at, int rank) {
    return rank == 0 ? 0 : Buffers.getShort(a, at + HEAD + 2 * (rank - 1)) & ~FAR;
  }

  private static int blockBytes(ByteBuffer a, int at) {
    int n = Long.bitCount(Buffers.getLong(a, at));
    return HEAD + 2 * n + startOf(a, at, n);
  }

  // ---- changes

  /**
   * Sets the element with an index; its bytes must not be in this array's memory.
   *
   * @return whether the index was previously empty
   */
  boolean put(long index, ByteBuffer a, int off, int len) {
    if (len <= NEAR_MAX) {
      return put(index, a, off, len, 0);
    }
    int address = overflow.allocate(len);
    Buffers.copy(a, off, overflow.chunk(address), overflow.offset(address), len);
    byte[] reference = new byte[FAR_BYTES];
    Bytes.putInt(reference, 0, address);
    Bytes.putInt(reference, 4, len);
    return put(index, ByteBuffer.wrap(reference), 0, FAR_BYTES, FAR);
  }

  private boolean put(long index, ByteBuffer a, int off, int len, int far) {
    long number = index >>> SHIFT;
    int at = (int) index & MASK;
    if (!tree.find(0, number)) {
      byte[] one = draft();
      Bytes.putLong(one, 0, 1L << at);
      Bytes.putShort(one, HEAD, len | far);
      Buffers.copy(a, off, one, HEAD + 2, len);
      addBlock(number, ByteBuffer.wrap(one), 0, HEAD + 2 + len);
      return true;
    }
    enter();
    boolean isNew = (bits >>> at & 1) == 0;
    splice(1L << at, a, off, len, far);
    addCount(isNew ? 1 : 0);
    return isNew;
  }

  /** Adds a block with the given content. The block number must not be in use. */
  private void addBlock(long number, ByteBuffer a, int off, int n) {
    int address = overflow.allocate(n);
    tree.insert(0, number);
    Buffers.putInt(tree.bytes(), tree.value(), address);
    Buffers.copy(a, off, overflow.chunk(address), overflow.offset(address), n);
    addCount(Long.bitCount(Buffers.getLong(a, off)));
  }

  /**
   * Replaces a contiguous range of elements in the current block with a single element. If {@code
   * from} is null, only removes the range, which must not leave the block empty.
   */
  private void splice(long range, @Nullable ByteBuffer from, int off, int len, int far) {
    ByteBuffer a = overflow.chunk(block);
    int at = overflow.offset(block);
    int n = Long.bitCount(bits);
    int first = rank(bits, Long.numberOfTrailingZeros(range));
    int gone = Long.bitCount(bits & range);
    int start = startOf(a, at, first);
    int end = startOf(a, at, first + gone);
    int old = HEAD + 2 * n + startOf(a, at, n);
    int more = from == null ? 0 : 1;
    int left = n - gone + more;
    int grows = len - (end - start);
    byte[] to = draft();
    Bytes.putLong(to, 0, from == null ? bits & ~range : bits | range);
    Buffers.copy(a, at + HEAD, to, HEAD, 2 * first);
    if (from != null) {
      Bytes.putShort(to, HEAD + 2 * first, start + len | far);
    }
    for (int i = first + gone; i < n; i++) {
      int was = Buffers.getShort(a, at + HEAD + 2 * i);
      Bytes.putShort(to, HEAD + 2 * (i - gone + more), was + grows);
    }
    int fromElements = at + HEAD + 2 * n;
    int toElements = HEAD + 2 * left;
    Buffers.copy(a, fromElements, to, toElements, start);
    if (from != null) {
      Buffers.copy(from, off, to, toElements + start, len);
    }
    Buffers.copy(
        a, fromElements + end, to, toElements + start + len, at + old - fromElements - end);
    replaceBlock(to, old, old + grows + 2 * (left - n), first, gone);
  }

  private byte[] draft() {
    if (draft.length == 0) {
      draft = new byte[BLOCK_MAX];
    }
    return draft;
  }

  /**
   * Replaces the current block's content, and frees the separately stored elements that were
   * removed from it.
   */
  private void replaceBlock(byte[] by, int old, int n, int first, int gone) {
    int target = Arena.blockBytes(n) == Arena.blockBytes(old) ? block : overflow.allocate(n);
    freeFar(first, gone);
    if (target != block) {
      overflow.free(block, old);
      Buffers.putInt(tree.bytes(), tree.value(), target);
    }
    Buffers.copy(by, 0, overflow.chunk(target), overflow.offset(target), n);
    if (target == block) {
      overflow.wipe(block, n, old);
    }
  }

  /** Frees the separate blocks of the large elements within a range of the current block. */
  private void freeFar(int first, int n) {
    ByteBuffer a = overflow.chunk(block);
    int at = overflow.offset(block);
    int elements = at + HEAD + 2 * Long.bitCount(bits);
    for (int i = first; i < first + n; i++) {
      if ((Buffers.getShort(a, at + HEAD + 2 * i) & FAR) != 0) {
        int reference = elements + startOf(a, at, i);
        overflow.free(Buffers.getInt(a, reference), Buffers.getInt(a, reference + 4));
      }
    }
  }

  /** Removes all elements from one index to another, and returns how many there were. */
  long remove(long from, long to) {
    long before = count();
    long firstBlock = from >>> SHIFT;
    long lastBlock = to >>> SHIFT;
    while (tree.ceiling(0, firstBlock) && Long.compareUnsigned(tree.seq(), lastBlock) <= 0) {
      long number = tree.seq();
      long range = number == from >>> SHIFT ? -1L << from : -1L;
      if (number == lastBlock) {
        range &= -1L >>> MASK - to;
      }
      enter();
      removeBits(range);
      if (number == lastBlock) {
        break;
      }
      firstBlock = number + 1;
    }
    return before - count();
  }

  private void removeBits(long range) {
    int gone = Long.bitCount(bits & range);
    if ((bits & ~range) == 0) {
      freeBlock();
      tree.remove();
    } else if (gone > 0) {
      splice(range, null, 0, 0, 0);
    }
    addCount(-gone);
  }

  private void freeBlock() {
    freeFar(0, Long.bitCount(bits));
    overflow.free(block, blockBytes(overflow.chunk(block), overflow.offset(block)));
  }

  // ---- the whole array

  /** Frees all blocks of the array. */
  void clear() {
    for (boolean more = tree.first(); more; more = tree.next()) {
      enter();
      freeBlock();
    }
    tree.clear();
  }

  /** Copies all elements to an empty array. */
  void copyTo(ArrayBlocks to) {
    to.overflow.putLong(NEXT, overflow.getLong(NEXT));
    for (boolean more = tree.first(); more; more = tree.next()) {
      enter();
      ByteBuffer a = overflow.chunk(block);
      int at = overflow.offset(block);
      if (hasFar(a, at)) {
        for (long rest = bits; rest != 0; rest &= rest - 1) {
          select(Long.numberOfTrailingZeros(rest));
          to.put(index(), bytes, offset, length);
        }
      } else {
        to.addBlock(tree.seq(), a, at, blockBytes(a, at));
      }
    }
  }

  private boolean hasFar(ByteBuffer a, int at) {
    int any = 0;
    for (int i = Long.bitCount(bits) - 1; i >= 0; i--) {
      any |= Buffers.getShort(a, at + HEAD + 2 * i);
    }
    return (any & FAR) != 0;
  }

  /** Defragments the array's blocks. See {@link AggregateValue#relocateParts}. */
  boolean relocate(DefragCursor cursor) {
    return tree.relocate(cursor, () -> relocateBlock(cursor));
  }

  private void relocateBlock(DefragCursor cursor) {
    enter();
    int size = blockBytes(overflow.chunk(block), overflow.offset(block));
    block = overflow.relocateAt(tree.bytes(), tree.value(), size, cursor);
    ByteBuffer a = overflow.chunk(block);
    int at = overflow.offset(block);
    int n = Long.bitCount(bits);
    for (int i = 0; i < n; i++) {
      if ((Buffers.getShort(a, at + HEAD + 2 * i) & FAR) != 0) {
        int reference = at + HEAD + 2 * n + startOf(a, at, i);
        overflow.relocateAt(a, reference, Buffers.getInt(a, reference + 4), cursor);
      }
    }
  }
}
