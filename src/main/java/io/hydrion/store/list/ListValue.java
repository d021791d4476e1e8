package io.hydrion.store.list;

import io.hydrion.store.AggregateValue;
import io.hydrion.store.ElementVisitor;
import io.hydrion.store.Encoding;
import io.hydrion.store.Entry;
import io.hydrion.store.OverflowBlocks;
import io.hydrion.store.Partition;
import io.hydrion.store.ValueType;
import io.hydrion.store.arena.Arena;
import io.hydrion.store.arena.DefragCursor;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;

/**
 * A list: packed in its record while it is small, otherwise linked nodes. One element is the
 * current one: the last one looked up or stepped to, until the list changes.
 */
public final class ListValue extends AggregateValue {
  /*
   * A packed list consists of the element count (2 bytes) and the elements in the format of
   * ListElements. The root of a LINKED list has the fields of OverflowBlocks, then those of
   * ListNodes.
   */
  private static final int HEAD = 2;

  /** The maximum length of an element in bytes: with its two lengths, it fills half a block. */
  public static final int ELEMENT_MAX = Arena.BLOCK_MAX / 2 - 10;

  /** A packed list is converted to linked nodes when it exceeds this many bytes. */
  private static final int PACKED_MAX = 512;

  /** A linked list that has shrunk to this many bytes is converted back to the packed encoding. */
  private static final int PACKED_AGAIN = 128;

  /** The maximum size in bytes of the scratch array that is kept for copying list elements. */
  private static final int KEPT_MAX = 64 * 1024;

  private final ListNodes nodes;

  /** The reusable array into which {@link #copied} copies an element. */
  private byte[] copy = Bytes.EMPTY;

  /** Scratch space that holds the tail of a packed list while its record is resized. */
  private byte[] tail = Bytes.EMPTY;

  // The location of the current element of a packed list. Offsets are relative to the value's
  // start, since the key's record may move in memory.
  private int at;
  private int body;
  private int length;

  public ListValue(Owner owner, Partition partition, Entry entry) {
    super(ValueType.LIST, owner, partition, entry);
    nodes = new ListNodes(overflow, OverflowBlocks.ROOT);
  }

  @Override
  public int rootBytes() {
    return OverflowBlocks.ROOT + ListNodes.ROOT_BYTES;
  }

  @Override
  public long size() {
    return !keyEntry.exists() ? 0 : isLinked() ? nodes.size() : count();
  }

  private int count() {
    return Buffers.getShort(record(), keyEntry.valueOffset);
  }

  private void setCount(int n) {
    Buffers.putShort(record(), keyEntry.valueOffset, n);
  }

  // ---- the current element

  /** The buffer that contains the current element. Valid until the partition changes. */
  public ByteBuffer bytes() {
    return isLinked() ? nodes.bytes() : record();
  }

  /** The start of the current element in {@link #bytes}. */
  public int offset() {
    return isLinked() ? nodes.offset() : keyEntry.valueOffset + body;
  }

  /** The length of the current element. */
  public int length() {
    return isLinked() ? nodes.length() : length;
  }

  /** Whether the current element consists of these bytes. */
  public boolean is(ByteBuffer a, int off, int len) {
    return length() == len && Buffers.equal(bytes(), offset(), a, off, len);
  }

  /**
   * Copies the current element to an array that changes of the value do not affect, valid until the
   * next copy. The array may be longer than the element.
   */
  public byte[] copied() {
    int n = length();
    if (n > copy.length || copy.length > KEPT_MAX) {
      copy = new byte[Math.max(n, PACKED_AGAIN)];
    }
    Buffers.copy(bytes(), offset(), copy, 0, n);
    return copy;
  }

  private void pointAt(int place) {
    at = place;
    length = ListElements.length(record(), keyEntry.valueOffset + place);
    body = ListElements.body(place, length);
  }

  /** Selects the first or last element; the list must not be empty. */
  public void end(boolean front) {
    if (isLinked()) {
      nodes.end(front);
    } else if (front) {
      pointAt(HEAD);
    } else {
      pointAt(keyEntry.valueLength - sizeBefore(keyEntry.valueLength));
    }
  }

  /** The size of a packed value's element that ends at a position. */
  private int sizeBefore(int place) {
    return ListElements.size(ListElements.lengthBefore(record(), keyEntry.valueOffset + place));
  }

  /** Selects the element with an index, which must exist. */
  public void seek(long index) {
    if (isLinked()) {
      nodes.seek(index);
    } else {
      pointAt(placeOf(index));
    }
  }

  /**
   * The offset of an element in a packed list. If the index equals the list's size, returns the end
   * of the last element.
   */
  private int placeOf(long index) {
    int value = keyEntry.valueOffset;
    int from = value + HEAD;
    return ListElements.seek(record(), from, value + keyEntry.valueLength, index, count()) - value;
  }

  /** Moves to the next element; false when there is none. */
  public boolean next() {
    return isLinked() ? nodes.next() : pointBehind(at + ListElements.size(length));
  }

  private boolean pointBehind(int place) {
    if (place == keyEntry.valueLength) {
      return false;
    }
    pointAt(place);
    return true;
  }

  /** Moves to the previous element; false when there is none. */
  public boolean previous() {
    return isLinked() ? nodes.previous() : pointBefore(at);
  }

  private boolean pointBefore(int place) {
    if (place == HEAD) {
      return false;
    }
    pointAt(place - sizeBefore(place));
    return true;
  }

  /** Moves to the next or previous element. */
  public boolean step(boolean forward) {
    return forward ? next() : previous();
  }

  /** Whether Redis would store the list as a single listpack; changes the current element. */
  public boolean fitsListpack() {
    if (size() > ListNodes.countMax(owner.limits())) {
      return false;
    }
    long left = ListNodes.bytesMax(owner.limits()) - ListpackSize.FRAME;
    end(true);
    do {
      left -= ListpackSize.element(bytes(), offset(), length());
    } while (left >= 0 && next());
    return left >= 0;
  }

  // ---- changes

  /** Adds an element at an end. Its bytes must not be in this list's memory. */
  public void push(ByteBuffer a, int off, int len, boolean front) {
    int size = ListElements.size(len);
    if (!isLinked()) {
      int old = keyEntry.exists() ? keyEntry.valueLength : HEAD;
      if (old + size <= PACKED_MAX) {
        insertPacked(front ? HEAD : old, a, off, len);
        return;
      }
      unpack(a, off, len, front);
      grew(1);
      return;
    }
    settle();
    nodes.limit(owner.limits());
    nodes.push(a, off, len, front);
    grew(1);
  }

  private void insertPacked(int place, ByteBuffer a, int off, int len) {
    int count = keyEntry.exists() ? count() : 0;
    resizePacked(place, 0, ListElements.size(len));
    setCount(count + 1);
    grew(1);
    ListElements.put(record(), keyEntry.valueOffset + place, a, off, len);
  }

  /**
   * Grows or shrinks a byte range within a packed list. The list is unchanged if there is no
   * memory.
   */
  private void resizePacked(int place, int old, int n) {
    int whole = keyEntry.exists() ? keyEntry.valueLength : HEAD;
    int behind = whole - place - old;
    if (behind > 0) {
      if (tail.length == 0) {
        tail = new byte[PACKED_MAX];
      }
      Buffers.copy(record(), keyEntry.valueOffset + place + old, tail, 0, behind);
    }
    resize(Encoding.PACKED, whole + n - old);
    if (behind > 0) {
      Buffers.copy(tail, 0, record(), keyEntry.valueOffset + place + n, behind);
    }
  }

  /** Converts a packed or missing list to linked nodes, and pushes one more element. */
  private void unpack(ByteBuffer a, int off, int len, boolean front) {
    OverflowBlocks built = new OverflowBlocks(partition, keyEntry);
    built.build(partition, partition.arena(), rootBytes());
    ListNodes into = new ListNodes(built, OverflowBlocks.ROOT);
    into.limit(owner.limits());
    beginWithPacked(into);
    into.push(a, off, len, front);
    link(built);
  }

  /**
   * Creates the first linked node from a packed list's elements. They are copied out of the key's
   * record first, because allocating the node may replace the record's buffer.
   */
  private void beginWithPacked(ListNodes into) {
    if (keyEntry.exists()) {
      ByteBuffer value = ByteBuffer.wrap(keyEntry.copyValue());
      into.begin(value, HEAD, value.capacity() - HEAD, count());
    }
  }

  /** Converts a packed value to nodes, keeping the current element. */
  private void unpack() {
    OverflowBlocks built = new OverflowBlocks(partition, keyEntry);
    built.build(partition, partition.arena(), rootBytes());
    ListNodes into = new ListNodes(built, OverflowBlocks.ROOT);
    beginWithPacked(into);
    link(built);
    nodes.pointAt(at - HEAD);
  }

  /** Removes the first or last element. Removing the only one leaves an empty value. */
  public void pop(boolean front) {
    if (isLinked()) {
      nodes.limit(owner.limits());
      nodes.pop(front);
      grew(-1);
      compact();
    } else {
      int place = front ? HEAD : keyEntry.valueLength - sizeBefore(keyEntry.valueLength);
      int behind =
          front
              ? HEAD + ListElements.size(ListElements.length(record(), keyEntry.valueOffset + HEAD))
              : keyEntry.valueLength;
      removePacked(place, behind, 1);
    }
  }

  private void removePacked(int place, int behind, int elements) {
    int count = count();
    resizePacked(place, behind - place, 0);
    setCount(count - elements);
    grew(-elements);
  }

  /**
   * Replaces the current element by other bytes, which must not be in this list's memory. There is
   * no current element then.
   */
  public void set(ByteBuffer a, int off, int len) {
    if (!isLinked()) {
      int old = ListElements.size(length);
      int size = ListElements.size(len);
      if (keyEntry.valueLength - old + size <= PACKED_MAX) {
        resizePacked(at, old, size);
        ListElements.put(record(), keyEntry.valueOffset + at, a, off, len);
        return;
      }
      unpack();
    }
    nodes.limit(owner.limits());
    nodes.set(a, off, len);
    settle();
  }

  /**
   * Inserts an element, whose bytes must not be in this list's memory, before or after the current
   * one. There is no current element then.
   */
  public void insert(ByteBuffer a, int off, int len, boolean before) {
    if (!isLinked()) {
      if (keyEntry.valueLength + ListElements.size(len) <= PACKED_MAX) {
        insertPacked(before ? at : at + ListElements.size(length), a, off, len);
        return;
      }
      unpack();
    }
    nodes.limit(owner.limits());
    nodes.insert(a, off, len, before);
    grew(1);
    settle();
  }

  /**
   * Removes the current element and moves to the next or previous one. After the last removal, call
   * {@link #compact}.
   *
   * @return false when there is none
   */
  public boolean remove(boolean forward) {
    if (isLinked()) {
      nodes.limit(owner.limits());
      boolean more = nodes.remove(forward);
      grew(-1);
      return more;
    }
    removePacked(at, at + ListElements.size(length), 1);
    return forward ? pointBehind(at) : pointBefore(at);
  }

  /** Removes this many elements from an end, or all if there are fewer. */
  public void trim(long n, boolean front) {
    if (n <= 0 || !keyEntry.exists()) {
      return;
    }
    if (isLinked()) {
      if (n >= nodes.size()) {
        long all = nodes.size();
        nodes.clear();
        grew(-all);
        return;
      }
      nodes.limit(owner.limits());
      nodes.trim(n, front);
      grew(-n);
      compact();
      return;
    }
    int count = count();
    int gone = (int) Math.min(n, count);
    if (front) {
      removePacked(HEAD, placeOf(gone), gone);
    } else {
      removePacked(placeOf(count - gone), keyEntry.valueLength, gone);
    }
  }

  /** Frees memory if the list has become small; there is no current element then. */
  public void compact() {
    if (!isLinked()) {
      return;
    }
    if (nodes.isSingle()) {
      compactSingle();
    } else {
      settle();
    }
  }

  private void compactSingle() {
    if (nodes.size() == 0) {
      return;
    }
    settle();
    int n = nodes.singleBytes();
    if (n > PACKED_AGAIN || overflow.isOwn()) {
      nodes.shrink();
      return;
    }
    byte[] elements = nodes.copySingle();
    int count = (int) nodes.size();
    int node = nodes.single();
    resize(Encoding.PACKED, HEAD + n);
    ListNodes.freeSingle(partition.arena(), node);
    Buffers.copy(elements, 0, record(), keyEntry.valueOffset + HEAD, n);
    setCount(count);
  }

  /** Passes all elements to the visitor, in order. */
  public void forEach(ElementVisitor visitor) {
    if (!isEmpty()) {
      end(true);
      visit(Long.MAX_VALUE, visitor);
    }
  }

  /**
   * Passes up to this many elements to the visitor, starting with the current one, which stays the
   * current one.
   */
  public void visit(long n, ElementVisitor visitor) {
    if (isLinked()) {
      nodes.visit(n, visitor);
    } else {
      int value = keyEntry.valueOffset;
      ListElements.visit(record(), value + at, value + keyEntry.valueLength, n, visitor);
    }
  }

  @Override
  public void freeParts() {
    nodes.freeAll();
  }

  @Override
  public boolean relocateParts(DefragCursor from) {
    return nodes.relocate(from);
  }

  @Override
  public void copyTo(OverflowBlocks to) {
    nodes.copyTo(new ListNodes(to, OverflowBlocks.ROOT));
  }
}
