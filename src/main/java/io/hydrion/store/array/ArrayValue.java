package io.hydrion.store.array;

import io.hydrion.store.AggregateValue;
import io.hydrion.store.Entry;
import io.hydrion.store.OverflowBlocks;
import io.hydrion.store.Partition;
import io.hydrion.store.ValueType;
import io.hydrion.store.arena.DefragCursor;
import java.nio.ByteBuffer;

/**
 * An array: elements at any index from 0 to 2^64 - 2. Indexes are unsigned. Memory is only needed
 * for the elements that exist.
 *
 * <p>{@link #find}, {@link #seek} and {@link #step} select an element, which stays selected until
 * the next change.
 */
public final class ArrayValue extends AggregateValue {
  /*
   * An array always has the LINKED encoding. Its root consists of the fields of OverflowBlocks and
   * of ArrayBlocks.
   */

  /** The number of consecutive array indexes that one block covers. */
  public static final int BLOCK_INDEXES = 1 << ArrayBlocks.SHIFT;

  private final ArrayBlocks blocks;

  public ArrayValue(Owner owner, Partition partition, Entry entry) {
    super(ValueType.ARRAY, owner, partition, entry);
    blocks = new ArrayBlocks(overflow);
  }

  @Override
  public int rootBytes() {
    return ArrayBlocks.ROOT_END;
  }

  /** The number of elements. */
  @Override
  public long size() {
    return keyEntry.exists() ? blocks.count() : 0;
  }

  /** The highest index plus 1. */
  public long span() {
    return seek(-1, false) ? blocks.index() + 1 : 0;
  }

  /** The number of blocks that contain the elements. */
  public long blockCount() {
    return keyEntry.exists() ? blocks.blocks() : 0;
  }

  /**
   * The index at which ARINSERT continues: 0 if nothing has been inserted, and -1 if the last
   * insertion used the highest possible index.
   */
  public long nextIndex() {
    return keyEntry.exists() ? overflow.getLong(ArrayBlocks.NEXT) : 0;
  }

  public void setNextIndex(long index) {
    overflow.putLong(ArrayBlocks.NEXT, index);
  }

  // ---- the selected element

  /** Selects the element with an index; false when there is none. */
  public boolean find(long index) {
    return keyEntry.exists() && blocks.find(index);
  }

  /**
   * Selects the first element at or above an index, or, backward, the last one at or below it;
   * false when there is none.
   */
  public boolean seek(long index, boolean forward) {
    return keyEntry.exists() && (forward ? blocks.ceiling(index) : blocks.floor(index));
  }

  /** Selects the next or previous element; false when there is none. */
  public boolean step(boolean forward) {
    return forward ? blocks.next() : blocks.previous();
  }

  /** The index of the selected element. */
  public long index() {
    return blocks.index();
  }

  /** The buffer that contains the selected element. */
  public ByteBuffer bytes() {
    return blocks.bytes();
  }

  /** The start of the selected element in {@link #bytes}. */
  public int offset() {
    return blocks.offset();
  }

  /** The length of the selected element. */
  public int length() {
    return blocks.length();
  }

  // ---- changes

  /**
   * Sets the element at an index, which must not be -1. Its bytes must not be in this array's
   * memory.
   *
   * @return whether the index was previously empty
   */
  public boolean put(long index, ByteBuffer a, int off, int len) {
    if (keyEntry.exists()) {
      settle();
      return blocks.put(index, a, off, len);
    }
    OverflowBlocks built = new OverflowBlocks(partition, keyEntry);
    built.build(partition, partition.arena(), rootBytes());
    ArrayBlocks own = new ArrayBlocks(built);
    own.put(index, a, off, len);
    link(built);
    return true;
  }

  /** Removes all elements from one index to another, both included; returns how many. */
  public long remove(long from, long to) {
    long removed = keyEntry.exists() ? blocks.remove(from, to) : 0;
    if (removed > 0) {
      settle();
    }
    return removed;
  }

  // ---- the whole array

  @Override
  public void copyTo(OverflowBlocks to) {
    blocks.copyTo(new ArrayBlocks(to));
  }

  @Override
  public void freeParts() {
    blocks.clear();
  }

  @Override
  public boolean relocateParts(DefragCursor from) {
    return blocks.relocate(from);
  }
}
