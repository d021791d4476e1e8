package io.hydrion.store.list;

import static io.hydrion.config.Directives.LIST_MAX_LISTPACK_SIZE;

import io.hydrion.config.Settings;
import io.hydrion.store.AggregateValue;
import io.hydrion.store.ElementVisitor;
import io.hydrion.store.OverflowBlocks;
import io.hydrion.store.arena.Arena;
import io.hydrion.store.arena.DefragCursor;
import io.hydrion.util.Buffers;
import java.nio.ByteBuffer;

/**
 * The linked nodes of a list that is too large for its record. There is a current element, which
 * {@link #seek}, {@link #end} and steps select, and which insertions and removals keep up to date.
 */
final class ListNodes {
  /*
   * A node is one block of the value's OverflowBlocks:
   *   4 bytes   the previous node, or 0
   *   4 bytes   the next node, or 0
   *   4 bytes   the size of the block
   *   4 bytes   the number of elements, at least 1
   *   4 bytes   the start of the first element, relative to the node
   *   4 bytes   the end of the last element
   *   free space, the elements in the format of ListElements, free space
   *
   * With free space at both ends, elements are added or removed at either without moving the
   * others. If the required end has none, but the node is less than half full, its elements are
   * moved within it. Otherwise the node doubles until it reaches the limit of
   * list-max-listpack-size. After that a new node is added, with a quarter of the list's size, so
   * that a list never consists mostly of free space. An element above the limit has a node to
   * itself, without free space.
   *
   * Neighbors that have become small are merged when together they fill at most half a node: so the
   * cost of copying is amortized over the removals before.
   *
   * The root: the first node (4), the last one (4), the number of elements (8).
   */
  static final int ROOT_BYTES = 16;

  private static final int PREVIOUS = 0;
  private static final int NEXT = 4;
  private static final int CAPACITY = 8;
  private static final int COUNT = 12;
  private static final int START = 16;
  private static final int END = 20;
  private static final int HEAD = 24;

  /** The capacity of a small list's node. */
  private static final int CAPACITY_MIN = 512;

  /**
   * A list's head or tail node is considered for merging with its neighbor when its elements take
   * fewer bytes than this.
   */
  private static final int SMALL = 256;

  /**
   * If a list's only node is larger than this many bytes, it is shrunk when it becomes nearly
   * empty.
   */
  private static final int SHRINKS_FROM = 2048;

  private final OverflowBlocks overflow;
  private final int first;
  private final int last;
  private final int size;

  // The maximum size in bytes and the maximum element count of a list node.
  private int bytesMax;
  private int countMax;

  // The current element: its node, its start in the node, the start of its bytes, and its length.
  private int node;
  private int at;
  private int body;
  private int length;

  /**
   * @param fields the offset of the list's fields within the value's root
   */
  ListNodes(OverflowBlocks overflow, int fields) {
    this.overflow = overflow;
    first = fields;
    last = fields + 4;
    size = fields + 8;
  }

  /**
   * Reads the size limits of list nodes from the settings. Must be called before elements are added
   * or removed.
   */
  void limit(Settings settings) {
    bytesMax = bytesMax(settings);
    countMax = countMax(settings);
  }

  /** The maximum size of a node; Redis also uses it when the limit is a number of elements. */
  static int bytesMax(Settings settings) {
    int fill = settings.get(LIST_MAX_LISTPACK_SIZE);
    return fill >= 0 ? 8192 : 4096 << Math.min(-fill - 1, 4);
  }

  /** The maximum number of elements in a node. */
  static int countMax(Settings settings) {
    int fill = settings.get(LIST_MAX_LISTPACK_SIZE);
    return fill >= 0 ? Math.max(fill, 1) : Integer.MAX_VALUE;
  }

  long size() {
    return overflow.getLong(size);
  }

  private void addSize(long n) {
    overflow.putLong(size, overflow.getLong(size) + n);
  }

  private int first() {
    return overflow.getInt(first);
  }

  private int last() {
    return overflow.getInt(last);
  }

  /** Whether the list consists of a single node. */
  boolean isSingle() {
    return first() == last();
  }

  private int get(int ofNode, int field) {
    return Buffers.getInt(overflow.chunk(ofNode), overflow.offset(ofNode) + field);
  }

  private void put(int ofNode, int field, int value) {
    Buffers.putInt(overflow.chunk(ofNode), overflow.offset(ofNode) + field, value);
  }

  private int used(int ofNode) {
    return get(ofNode, END) - get(ofNode, START);
  }

  // ---- the current element

  ByteBuffer bytes() {
    return overflow.chunk(node);
  }

  int offset() {
    return overflow.offset(node) + body;
  }

  int length() {
    return length;
  }

  private void pointAt(int inNode, int place) {
    node = inNode;
    at = place;
    length = ListElements.length(overflow.chunk(inNode), overflow.offset(inNode) + place);
    body = ListElements.body(place, length);
  }

  /** Selects the first or last element of a node; false when there is no node. */
  private boolean enter(int toNode, boolean front) {
    if (toNode == 0) {
      return false;
    }
    if (front) {
      pointAt(toNode, get(toNode, START));
    } else {
      int end = get(toNode, END);
      int n = ListElements.lengthBefore(overflow.chunk(toNode), overflow.offset(toNode) + end);
      pointAt(toNode, end - ListElements.size(n));
    }
    return true;
  }

  /** Selects the first or last element; the list must not be empty. */
  void end(boolean front) {
    enter(front ? first() : last(), front);
  }

  /** Selects the element with an index, which must exist. */
  void seek(long index) {
    long n = size();
    assert index >= 0 && index < n;
    int to;
    long rank;
    if (index < n / 2) {
      to = first();
      rank = index;
      for (int count = get(to, COUNT); rank >= count; count = get(to, COUNT)) {
        rank -= count;
        to = get(to, NEXT);
      }
    } else {
      to = last();
      long behind = n - index;
      for (int count = get(to, COUNT); behind > count; count = get(to, COUNT)) {
        behind -= count;
        to = get(to, PREVIOUS);
      }
      rank = get(to, COUNT) - behind;
    }
    pointAt(to, placeOf(to, rank));
  }

  private int placeOf(int ofNode, long rank) {
    ByteBuffer a = overflow.chunk(ofNode);
    int base = overflow.offset(ofNode);
    int from = base + Buffers.getInt(a, base + START);
    int to = base + Buffers.getInt(a, base + END);
    return ListElements.seek(a, from, to, rank, Buffers.getInt(a, base + COUNT)) - base;
  }

  /** Selects the next element; false when there is none. */
  boolean next() {
    int to = at + ListElements.size(length);
    if (to == get(node, END)) {
      return enter(get(node, NEXT), true);
    }
    pointAt(node, to);
    return true;
  }

  /** Selects the previous element; false when there is none. */
  boolean previous() {
    if (at == get(node, START)) {
      return enter(get(node, PREVIOUS), false);
    }
    int base = overflow.offset(node);
    int n = ListElements.lengthBefore(overflow.chunk(node), base + at);
    pointAt(node, at - ListElements.size(n));
    return true;
  }

  /** Passes up to this many elements to the visitor, starting with the current one. */
  void visit(long n, ElementVisitor visitor) {
    int from = at;
    long left = n;
    for (int in = node; in != 0 && left > 0; ) {
      ByteBuffer a = overflow.chunk(in);
      int base = overflow.offset(in);
      int end = base + Buffers.getInt(a, base + END);
      left -= ListElements.visit(a, base + from, end, left, visitor);
      in = Buffers.getInt(a, base + NEXT);
      from = in == 0 ? 0 : get(in, START);
    }
  }

  // ---- nodes

  /** Inserts a new, empty node between two others, each of which may be 0. */
  private int insertNode(int before, int behind, int capacity, int start) {
    int fresh = overflow.allocate(capacity);
    ByteBuffer a = overflow.chunk(fresh);
    int base = overflow.offset(fresh);
    Buffers.putInt(a, base + CAPACITY, capacity);
    Buffers.putInt(a, base + COUNT, 0);
    Buffers.putInt(a, base + START, start);
    Buffers.putInt(a, base + END, start);
    join(before, fresh);
    join(fresh, behind);
    return fresh;
  }

  /** Links two nodes; 0 stands for the list's end. */
  private void join(int before, int behind) {
    if (before == 0) {
      overflow.putInt(first, behind);
    } else {
      put(before, NEXT, behind);
    }
    if (behind == 0) {
      overflow.putInt(last, before);
    } else {
      put(behind, PREVIOUS, before);
    }
  }

  private void removeNode(int gone) {
    join(get(gone, PREVIOUS), get(gone, NEXT));
    overflow.free(gone, get(gone, CAPACITY));
  }

  /** Copies a node's elements to a position in another node. */
  private void copy(int from, int to, int place) {
    Buffers.copy(
        overflow.chunk(from),
        overflow.offset(from) + get(from, START),
        overflow.chunk(to),
        overflow.offset(to) + place,
        used(from));
  }

  /**
   * Moves a list node to a block with a new capacity. If the capacity is unchanged, shifts the
   * elements within the node instead.
   */
  private int rebuild(int old, int capacity, int start) {
    int used = used(old);
    int moved = old;
    if (capacity == get(old, CAPACITY)) {
      copy(old, old, start);
      overflow.wipe(old, HEAD, start);
      overflow.wipe(old, start + used, capacity);
    } else {
      int before = get(old, PREVIOUS);
      int behind = get(old, NEXT);
      moved = insertNode(before, old, capacity, start);
      copy(old, moved, start);
      put(moved, COUNT, get(old, COUNT));
      join(moved, behind);
    }
    if (node == old) {
      node = moved;
      at += start - get(old, START);
      body = ListElements.body(at, length);
    }
    if (moved != old) {
      overflow.free(old, get(old, CAPACITY));
    }
    put(moved, START, start);
    put(moved, END, start + used);
    return moved;
  }

  private boolean fits(int inNode, int more) {
    return get(inNode, COUNT) < countMax && (long) HEAD + used(inNode) + more <= bytesMax;
  }

  // ---- changes at the head and tail

  /** Adds an element at the head or tail of the list. */
  void push(ByteBuffer a, int off, int n, boolean front) {
    int need = ListElements.size(n);
    int to = front ? first() : last();
    if (to == 0 || !hasSpace(to, need, front)) {
      to = extend(to, need, front);
    }
    ByteBuffer chunk = overflow.chunk(to);
    int base = overflow.offset(to);
    Buffers.putInt(chunk, base + COUNT, Buffers.getInt(chunk, base + COUNT) + 1);
    int field = base + (front ? START : END);
    int place = Buffers.getInt(chunk, field);
    if (front) {
      Buffers.putInt(chunk, field, place - need);
      ListElements.put(chunk, base + place - need, a, off, n);
    } else {
      Buffers.putInt(chunk, field, place + need);
      ListElements.put(chunk, base + place, a, off, n);
    }
    addSize(1);
  }

  private boolean hasSpace(int inNode, int need, boolean front) {
    ByteBuffer a = overflow.chunk(inNode);
    int base = overflow.offset(inNode);
    int space =
        front
            ? Buffers.getInt(a, base + START) - HEAD
            : Buffers.getInt(a, base + CAPACITY) - Buffers.getInt(a, base + END);
    return space >= need && Buffers.getInt(a, base + COUNT) < countMax;
  }

  /** Reserves space at an end of the list, in the existing node or a new one; returns that node. */
  private int extend(int old, int need, boolean front) {
    if (old != 0 && fits(old, need)) {
      int capacity = get(old, CAPACITY);
      int used = used(old);
      if (used + need <= (capacity - HEAD) / 2) {
        return rebuild(old, capacity, startFor(capacity, used, need, front, isSingle()));
      }
      if (capacity < bytesMax) {
        int grown = Math.min(bytesMax, Math.max(2 * capacity, HEAD + used + need));
        return rebuild(old, grown, startFor(grown, used, need, front, isSingle()));
      }
    }
    int capacity = capacityFor(need);
    int start = startFor(capacity, 0, need, front, old == 0);
    return front ? insertNode(0, first(), capacity, start) : insertNode(last(), 0, capacity, start);
  }

  /** The capacity of a new node whose first element has this size. */
  private int capacityFor(int need) {
    long wanted = Math.max(CAPACITY_MIN, overflow.bytes() / 4);
    if (countMax < CAPACITY_MIN) {
      wanted = Math.min(wanted, HEAD + (long) need * countMax);
    }
    return (int) Math.max(HEAD + (long) need, Math.min(wanted, bytesMax));
  }

  /**
   * Returns the offset at which to place a list node's elements, so that the free space is at the
   * end being pushed to. If {@code both} is true, up to a quarter of that space is left at the
   * other end.
   */
  private static int startFor(int capacity, int used, int need, boolean front, boolean both) {
    int free = capacity - HEAD - used;
    int other = both ? Math.min(free / 4, free - need) : 0;
    return HEAD + (front ? free - other : other);
  }

  /** Removes the first or last element. */
  void pop(boolean front) {
    int from = front ? first() : last();
    ByteBuffer a = overflow.chunk(from);
    int base = overflow.offset(from);
    int count = Buffers.getInt(a, base + COUNT);
    addSize(-1);
    if (count == 1) {
      removeNode(from);
      return;
    }
    int start = Buffers.getInt(a, base + START);
    int end = Buffers.getInt(a, base + END);
    if (front) {
      int gone = ListElements.size(ListElements.length(a, base + start));
      overflow.wipe(from, start, start + gone);
      start += gone;
      Buffers.putInt(a, base + START, start);
    } else {
      int gone = ListElements.size(ListElements.lengthBefore(a, base + end));
      overflow.wipe(from, end - gone, end);
      end -= gone;
      Buffers.putInt(a, base + END, end);
    }
    Buffers.putInt(a, base + COUNT, count - 1);
    if (end - start < SMALL) {
      mergeSmall(from);
    }
  }

  // ---- changes in the middle of the list

  /**
   * Grows or shrinks a byte range within a list node, shifting the side that has less data.
   *
   * @return the range's new position, or -1 if the node has no space
   */
  private int resize(int inNode, int place, int old, int n) {
    ByteBuffer a = overflow.chunk(inNode);
    int base = overflow.offset(inNode);
    int start = Buffers.getInt(a, base + START);
    int end = Buffers.getInt(a, base + END);
    int more = n - old;
    int before = place - start;
    int behind = end - place - old;
    boolean spaceBefore = start - HEAD >= more;
    boolean spaceBehind = Buffers.getInt(a, base + CAPACITY) - end >= more;
    if (spaceBefore && (before < behind || !spaceBehind)) {
      Buffers.copy(a, base + start, a, base + start - more, before);
      Buffers.putInt(a, base + START, start - more);
      overflow.wipe(inNode, start, start - more);
      return place - more;
    }
    if (spaceBehind) {
      int from = base + place + old;
      Buffers.copy(a, from, a, from + more, behind);
      Buffers.putInt(a, base + END, end + more);
      overflow.wipe(inNode, end + more, end);
      return place;
    }
    return -1;
  }

  /**
   * Opens a gap for an element within a list node, growing the node if necessary, and makes it the
   * current position.
   */
  private void open(int inNode, int place, int old, int n) {
    int to = resize(inNode, place, old, n);
    node = inNode;
    at = place;
    if (to < 0) {
      int grown = HEAD + used(inNode) + n - old;
      rebuild(inNode, Math.max(grown, Math.min(bytesMax, grown + grown / 2)), HEAD);
      to = resize(node, at, old, n);
    }
    at = to;
  }

  /** Writes an element where space has been reserved for it. */
  private void write(ByteBuffer a, int off, int n) {
    ListElements.put(overflow.chunk(node), overflow.offset(node) + at, a, off, n);
    length = n;
    body = ListElements.body(at, n);
  }

  /** Replaces the current element by bytes of any length. */
  void set(ByteBuffer a, int off, int n) {
    int old = ListElements.size(length);
    int size = ListElements.size(n);
    if (size <= old || (long) HEAD + used(node) - old + size <= bytesMax) {
      open(node, at, old, size);
      write(a, off, n);
      if (size < old) {
        shrink(node);
      }
      return;
    }
    insert(a, off, n, true);
    next();
    remove(false);
  }

  /** Inserts an element before or after the current one, and makes it the current one. */
  void insert(ByteBuffer a, int off, int n, boolean before) {
    int size = ListElements.size(n);
    int into = node;
    int place = before ? at : at + ListElements.size(this.length);
    if (!fits(into, size)) {
      int left = place == get(into, START) ? get(into, PREVIOUS) : into;
      int right = place == get(into, END) ? get(into, NEXT) : into;
      if (left == right) {
        right = split(into, place);
      }
      if (left != 0 && fits(left, size)) {
        into = left;
        place = get(left, END);
      } else if (right != 0 && fits(right, size)) {
        into = right;
        place = get(right, START);
      } else {
        into = insertNode(left, right, HEAD + size, HEAD);
        place = HEAD;
      }
    }
    open(into, place, 0, size);
    write(a, off, n);
    put(node, COUNT, get(node, COUNT) + 1);
    addSize(1);
  }

  /** Moves a node's elements after a position to a new node, which is returned. */
  private int split(int left, int place) {
    int moved = get(left, END) - place;
    int right = insertNode(left, get(left, NEXT), HEAD + moved + moved / 4, HEAD);
    ByteBuffer a = overflow.chunk(left);
    int base = overflow.offset(left);
    Buffers.copy(a, base + place, overflow.chunk(right), overflow.offset(right) + HEAD, moved);
    int count = 0;
    for (int i = base + place; i < base + place + moved; count++) {
      i += ListElements.size(ListElements.length(a, i));
    }
    put(right, END, HEAD + moved);
    put(right, COUNT, count);
    put(left, END, place);
    overflow.wipe(left, place, place + moved);
    put(left, COUNT, get(left, COUNT) - count);
    return right;
  }

  /**
   * Removes the current element and selects the next or previous one.
   *
   * @return false when there is none
   */
  boolean remove(boolean forward) {
    addSize(-1);
    int count = get(node, COUNT);
    if (count == 1) {
      int to = get(node, forward ? NEXT : PREVIOUS);
      removeNode(node);
      return enter(to, forward);
    }
    int size = ListElements.size(length);
    put(node, COUNT, count - 1);
    at = resize(node, at, size, 0);
    if (used(node) < bytesMax / 4) {
      mergeSmall(node);
    }
    shrink(node);
    if (!forward) {
      return previous();
    }
    if (at == get(node, END)) {
      return enter(get(node, NEXT), true);
    }
    pointAt(node, at);
    return true;
  }

  /** Moves a node that is mostly empty to a smaller block. */
  private void shrink(int sparse) {
    int bytes = HEAD + used(sparse);
    if (get(sparse, CAPACITY) > CAPACITY_MIN && bytes < get(sparse, CAPACITY) / 4) {
      rebuild(sparse, bytes + bytes / 2, HEAD + bytes / 4);
    }
  }

  /** Merges a node with a neighbor if both are small. */
  private void mergeSmall(int small) {
    int before = get(small, PREVIOUS);
    if (before != 0 && merge(before, small)) {
      return;
    }
    int behind = get(small, NEXT);
    if (behind != 0) {
      merge(small, behind);
    }
  }

  private boolean merge(int left, int right) {
    int ofLeft = used(left);
    int ofRight = used(right);
    long count = (long) get(left, COUNT) + get(right, COUNT);
    long bytes = (long) HEAD + ofLeft + ofRight;
    if (bytes > bytesMax / 2 || count > countMax) {
      return false;
    }
    int capacity = (int) (bytes + bytes / 2);
    int merged = insertNode(get(left, PREVIOUS), left, capacity, HEAD + (int) bytes / 4);
    int start = get(merged, START);
    copy(left, merged, start);
    copy(right, merged, start + ofLeft);
    put(merged, END, start + ofLeft + ofRight);
    put(merged, COUNT, (int) count);
    if (node == left) {
      at += start - get(left, START);
      node = merged;
    } else if (node == right) {
      at += start + ofLeft - get(right, START);
      node = merged;
    }
    body = ListElements.body(at, length);
    join(merged, get(right, NEXT));
    overflow.free(left, get(left, CAPACITY));
    overflow.free(right, get(right, CAPACITY));
    return true;
  }

  /** Removes {@code n} elements from the head or tail. At least one element must remain. */
  void trim(long n, boolean front) {
    long left = n;
    addSize(-n);
    while (left > 0) {
      int from = front ? first() : last();
      int count = get(from, COUNT);
      if (left >= count) {
        removeNode(from);
        left -= count;
        continue;
      }
      int place = placeOf(from, front ? left : count - left);
      if (front) {
        overflow.wipe(from, get(from, START), place);
        put(from, START, place);
      } else {
        overflow.wipe(from, place, get(from, END));
        put(from, END, place);
      }
      put(from, COUNT, (int) (count - left));
      if (used(from) < SMALL) {
        mergeSmall(from);
      }
      return;
    }
  }

  /**
   * Removes all elements. If the list has a dedicated arena, its nodes are freed only when the key
   * is deleted.
   */
  void clear() {
    if (!overflow.isOwn()) {
      freeAll();
    }
    overflow.putInt(first, 0);
    overflow.putInt(last, 0);
    overflow.putLong(size, 0);
  }

  // ---- the whole list

  /** Shrinks the list's only node if it is nearly empty. */
  void shrink() {
    int only = first();
    int capacity = get(only, CAPACITY);
    if (capacity >= SHRINKS_FROM && used(only) < capacity / 8) {
      rebuild(only, capacity / 4, HEAD + (capacity / 4 - HEAD - used(only)) / 2);
    }
  }

  /** The total size of the elements in the list's only node, in bytes. */
  int singleBytes() {
    return used(first());
  }

  /** Returns a copy of the elements in the list's only node. */
  byte[] copySingle() {
    int only = first();
    int from = overflow.offset(only) + get(only, START);
    return Buffers.copy(overflow.chunk(only), from, used(only));
  }

  /** Frees a list's only node after the list has been converted to the packed encoding. */
  static void freeSingle(Arena arena, int only) {
    ByteBuffer a = arena.chunk(only);
    arena.free(only, Buffers.getInt(a, arena.offset(only) + CAPACITY));
  }

  /** The address of the list's only node. */
  int single() {
    return first();
  }

  /**
   * Creates the first node with a copy of {@code count} elements.
   *
   * @return where they start in the node
   */
  int begin(ByteBuffer a, int from, int n, int count) {
    int start = HEAD + n / 4;
    int only = insertNode(0, 0, HEAD + n + n / 2, start);
    Buffers.copy(a, from, overflow.chunk(only), overflow.offset(only) + start, n);
    put(only, END, start + n);
    put(only, COUNT, count);
    addSize(count);
    return start;
  }

  /** Selects the element at an offset from the list's start, in its first node. */
  void pointAt(int bytes) {
    pointAt(first(), get(first(), START) + bytes);
  }

  /** Copies all nodes. */
  void copyTo(ListNodes to) {
    for (int from = first(); from != 0; from = get(from, NEXT)) {
      int used = used(from);
      int space = Math.min(get(from, CAPACITY) - HEAD - used, used / 4);
      int copy = to.insertNode(to.last(), 0, HEAD + used + space, HEAD + space / 2);
      Buffers.copy(
          overflow.chunk(from),
          overflow.offset(from) + get(from, START),
          to.overflow.chunk(copy),
          to.overflow.offset(copy) + HEAD + space / 2,
          used);
      to.put(copy, END, HEAD + space / 2 + used);
      to.put(copy, COUNT, get(from, COUNT));
    }
    to.addSize(size());
  }

  /** Frees all nodes. */
  void freeAll() {
    for (int gone = first(); gone != 0; ) {
      int next = get(gone, NEXT);
      overflow.free(gone, get(gone, CAPACITY));
      gone = next;
    }
  }

  /**
   * Defragments the list's nodes; see {@link AggregateValue#relocateParts}. Resumes at a node
   * address saved in the arena, because seeking to an element index would be too slow.
   */
  boolean relocate(DefragCursor cursor) {
    int next = overflow.arena().bookmark() != 0 ? overflow.arena().bookmark() : first();
    while (next != 0) {
      int moved = overflow.relocate(next, get(next, CAPACITY), cursor);
      next = get(moved, NEXT);
      join(get(moved, PREVIOUS), moved);
      join(moved, next);
      if (cursor.pauses()) {
        break;
      }
    }
    overflow.arena().setBookmark(next);
    return next == 0;
  }
}
