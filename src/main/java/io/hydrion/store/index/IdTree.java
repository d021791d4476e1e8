package io.hydrion.store.index;

import io.hydrion.store.AggregateValue;
import io.hydrion.store.OverflowBlocks;
import io.hydrion.store.arena.DefragCursor;
import io.hydrion.util.Buffers;
import java.nio.ByteBuffer;

/**
 * A B+-tree in the blocks of a value, from IDs (pairs of unsigned 64-bit numbers) to values of a
 * fixed length. Lookups move the cursor; data at the cursor is valid until the next change. Not
 * thread-safe.
 */
public final class IdTree {
  /*
   * The header, in the root of the value or in a block of it:
   *   4 bytes   address of the root node; 0 when the tree is empty
   *   4 bytes   height: the number of levels of inner nodes
   *   8 bytes   number of entries
   *
   * A node: number of entries (2), capacity (2), unused (4), then the entries: the ID (16),
   * followed in a leaf by the value, in an inner node by the address of a child (4). An inner
   * entry's ID is at or below all IDs of its child, and above all IDs of the previous children;
   * that of the first entry is undefined.
   *
   * A full node is split in half, except when the new ID is the highest of all: then the new
   * node starts with that entry, so that ascending IDs leave full nodes. Two neighbors are merged
   * when both fit into half a node. Only a leaf that is the root can have a capacity below
   * NODE_MAX.
   */
  public static final int HEAD_BYTES = 16;

  private static final int HEIGHT = 4;
  private static final int SIZE = 8;
  private static final int ENTRIES = 8;
  private static final int ID_BYTES = 16;
  private static final int NODE_MAX = 64;
  private static final int NODE_MIN = 4;
  private static final int LEVELS_MAX = 24;

  private final OverflowBlocks overflow;
  private final int leafStride;

  // The address of the block that holds the tree's header, or 0 if the header is in the value's
  // root.
  private int block;
  private int field;

  // The path from the root to the cursor; level 0 is the leaf.
  private final int[] nodes = new int[LEVELS_MAX];
  private final int[] slots = new int[LEVELS_MAX];

  // The leaf node that the cursor is in.
  private ByteBuffer chunk = Buffers.EMPTY;
  private int base;

  public IdTree(OverflowBlocks overflow, int valueBytes) {
    this.overflow = overflow;
    leafStride = ID_BYTES + valueBytes;
  }

  /**
   * Points this flyweight at the tree whose header is at the given offset in a block, or in the
   * value's root if the block is 0.
   */
  public IdTree at(int inBlock, int offset) {
    block = inBlock;
    field = offset;
    return this;
  }

  // ---- the header

  private int getInt(int at) {
    return block == 0
        ? overflow.getInt(field + at)
        : Buffers.getInt(overflow.chunk(block), overflow.offset(block) + field + at);
  }

  private void putInt(int at, int value) {
    if (block == 0) {
      overflow.putInt(field + at, value);
    } else {
      Buffers.putInt(overflow.chunk(block), overflow.offset(block) + field + at, value);
    }
  }

  /** How many entries there are. */
  public long size() {
    return block == 0
        ? overflow.getLong(field + SIZE)
        : Buffers.getLong(overflow.chunk(block), overflow.offset(block) + field + SIZE);
  }

  private void addSize(long n) {
    long size = size() + n;
    if (block == 0) {
      overflow.putLong(field + SIZE, size);
    } else {
      Buffers.putLong(overflow.chunk(block), overflow.offset(block) + field + SIZE, size);
    }
  }

  private int root() {
    return getInt(0);
  }

  private int height() {
    return getInt(HEIGHT);
  }

  private void setRoot(int address, int height) {
    putInt(0, address);
    putInt(HEIGHT, height);
  }

  // ---- nodes

  private static int count(ByteBuffer a, int at) {
    return Buffers.getShort(a, at);
  }

  private int count(int node) {
    return count(overflow.chunk(node), overflow.offset(node));
  }

  private void setCount(int node, int n) {
    Buffers.putShort(overflow.chunk(node), overflow.offset(node), n);
  }

  private int capacity(int node) {
    return Buffers.getShort(overflow.chunk(node), overflow.offset(node) + 2);
  }

  private int stride(int level) {
    return level == 0 ? leafStride : ID_BYTES + 4;
  }

  private int nodeBytes(int level, int entries) {
    return ENTRIES + stride(level) * entries;
  }

  private int newNode(int level, int entries) {
    int address = overflow.allocate(nodeBytes(level, entries));
    ByteBuffer a = overflow.chunk(address);
    Buffers.putLong(a, overflow.offset(address), (long) entries << 16);
    return address;
  }

  private void freeNode(int address, int level) {
    overflow.free(address, nodeBytes(level, capacity(address)));
  }

  private int entryAt(int node, int level, int slot) {
    return overflow.offset(node) + ENTRIES + stride(level) * slot;
  }

  private int child(int node, int level, int slot) {
    return Buffers.getInt(overflow.chunk(node), entryAt(node, level, slot) + ID_BYTES);
  }

  private void setChild(int node, int level, int slot, int address) {
    Buffers.putInt(overflow.chunk(node), entryAt(node, level, slot) + ID_BYTES, address);
  }

  private static int compare(ByteBuffer a, int at, long ms, long seq) {
    int order = Long.compareUnsigned(Buffers.getLong(a, at), ms);
    return order != 0 ? order : Long.compareUnsigned(Buffers.getLong(a, at + 8), seq);
  }

  /** How many entries of a node have an ID below the given one, or, if requested, equal to it. */
  private static int rank(ByteBuffer a, int at, int stride, long ms, long seq, boolean orEqual) {
    int high = count(a, at);
    int bound = orEqual ? 0 : -1;
    int entries = at + ENTRIES;
    if (high > 0 && compare(a, entries + stride * (high - 1), ms, seq) <= bound) {
      return high;
    }
    int low = 0;
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (compare(a, entries + stride * middle, ms, seq) <= bound) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }

  // ---- the cursor

  private void enterLeaf(int address) {
    nodes[0] = address;
    chunk = overflow.chunk(address);
    base = overflow.offset(address);
  }

  /** Descends to the leaf for an ID, and to the first entry there that is not below it. */
  private void descend(long ms, long seq) {
    int address = root();
    for (int level = height(); level > 0; level--) {
      ByteBuffer a = overflow.chunk(address);
      int at = overflow.offset(address);
      int slot = Math.max(0, rank(a, at, ID_BYTES + 4, ms, seq, true) - 1);
      nodes[level] = address;
      slots[level] = slot;
      address = child(address, level, slot);
    }
    enterLeaf(address);
    slots[0] = rank(chunk, base, leafStride, ms, seq, false);
  }

  private int entry() {
    return base + ENTRIES + leafStride * slots[0];
  }

  /** The high 64 bits (the milliseconds part) of the ID at the cursor. */
  public long ms() {
    return Buffers.getLong(chunk, entry());
  }

  public long seq() {
    return Buffers.getLong(chunk, entry() + 8);
  }

  /** The buffer that contains the value at the cursor. */
  public ByteBuffer bytes() {
    return chunk;
  }

  /** The start of the value at the cursor. */
  public int value() {
    return entry() + ID_BYTES;
  }

  /** Moves the cursor to an ID, and returns whether it exists. */
  public boolean find(long ms, long seq) {
    if (root() == 0) {
      return false;
    }
    descend(ms, seq);
    return isAt(ms, seq);
  }

  private boolean isAt(long ms, long seq) {
    return slots[0] < count(chunk, base) && compare(chunk, entry(), ms, seq) == 0;
  }

  /** Finds the first ID at or above the given one. */
  public boolean ceiling(long ms, long seq) {
    if (root() == 0) {
      return false;
    }
    descend(ms, seq);
    if (slots[0] < count(chunk, base)) {
      return true;
    }
    slots[0]--;
    return next();
  }

  /** Finds the last ID at or below the given one. */
  public boolean floor(long ms, long seq) {
    if (root() == 0) {
      return false;
    }
    descend(ms, seq);
    return isAt(ms, seq) || previous();
  }

  public boolean first() {
    if (root() == 0) {
      return false;
    }
    descendToEdge(height(), root(), false);
    return true;
  }

  public boolean last() {
    if (root() == 0) {
      return false;
    }
    descendToEdge(height(), root(), true);
    return true;
  }

  private void descendToEdge(int fromLevel, int from, boolean last) {
    int address = from;
    for (int level = fromLevel; level > 0; level--) {
      nodes[level] = address;
      slots[level] = last ? count(address) - 1 : 0;
      address = child(address, level, slots[level]);
    }
    enterLeaf(address);
    slots[0] = last ? count(chunk, base) - 1 : 0;
  }

  /** Moves to the next ID; the cursor stays in place when there is none. */
  public boolean next() {
    if (slots[0] + 1 < count(chunk, base)) {
      slots[0]++;
      return true;
    }
    int height = height();
    for (int level = 1; level <= height; level++) {
      if (slots[level] + 1 < count(nodes[level])) {
        slots[level]++;
        descendToEdge(level - 1, child(nodes[level], level, slots[level]), false);
        return true;
      }
    }
    return false;
  }

  /** Moves to the previous ID; the cursor stays in place when there is none. */
  public boolean previous() {
    if (slots[0] > 0) {
      slots[0]--;
      return true;
    }
    int height = height();
    for (int level = 1; level <= height; level++) {
      if (slots[level] > 0) {
        slots[level]--;
        descendToEdge(level - 1, child(nodes[level], level, slots[level]), true);
        return true;
      }
    }
    return false;
  }

  // ---- growing

  /**
   * Adds an ID, or finds an existing one, and moves the cursor there; the caller writes the value.
   *
   * @return whether the ID is new
   */
  public boolean insert(long ms, long seq) {
    if (root() == 0) {
      setRoot(newNode(0, NODE_MIN), 0);
      enterLeaf(root());
      slots[0] = 0;
    } else {
      descend(ms, seq);
      if (isAt(ms, seq)) {
        return false;
      }
      int count = count(chunk, base);
      if (count == NODE_MAX) {
        split(ms, seq);
        addSize(1);
        descend(ms, seq);
        return true;
      }
      if (count == capacity(nodes[0])) {
        resizeRootLeaf(count * 2);
      }
    }
    open(nodes[0], 0, slots[0], ms, seq);
    addSize(1);
    return true;
  }

  /** Inserts an entry into a node that has space, and writes its ID. */
  private void open(int node, int level, int slot, long ms, long seq) {
    ByteBuffer a = overflow.chunk(node);
    int at = entryAt(node, level, slot);
    int stride = stride(level);
    int n = count(node);
    Buffers.copy(a, at, a, at + stride, (n - slot) * stride);
    Buffers.putLong(a, at, ms);
    Buffers.putLong(a, at + 8, seq);
    setCount(node, n + 1);
  }

  /** Changes the capacity of the leaf that is the root. */
  private void resizeRootLeaf(int entries) {
    int old = nodes[0];
    int fresh = newNode(0, entries);
    int n = count(old);
    copyEntries(old, 0, fresh, 0, n, 0);
    setCount(fresh, n);
    freeNode(old, 0);
    setRoot(fresh, 0);
    enterLeaf(fresh);
  }

  private void copyEntries(int from, int fromSlot, int to, int toSlot, int n, int level) {
    Buffers.copy(
        overflow.chunk(from),
        entryAt(from, level, fromSlot),
        overflow.chunk(to),
        entryAt(to, level, toSlot),
        n * stride(level));
  }

  /** Adds an ID when the leaf, and possibly nodes above it, are full. */
  private void split(long newMs, long newSeq) {
    int height = height();
    int full = 1;
    while (full <= height && count(nodes[full]) == NODE_MAX) {
      full++;
    }
    boolean isHighest = slots[0] == NODE_MAX;
    for (int level = 1; level <= height; level++) {
      isHighest &= slots[level] == count(nodes[level]) - 1;
    }
    int kept = isHighest ? NODE_MAX : NODE_MAX / 2;
    long ms = newMs;
    long seq = newSeq;
    int child = 0;
    int slot = slots[0];
    for (int level = 0; level < full; level++) {
      int left = nodes[level];
      int right = newNode(level, NODE_MAX);
      copyEntries(left, kept, right, 0, NODE_MAX - kept, level);
      setCount(left, kept);
      setCount(right, NODE_MAX - kept);
      boolean goesRight = slot > kept || isHighest;
      int into = goesRight ? right : left;
      int at = goesRight ? slot - kept : slot;
      open(into, level, at, ms, seq);
      if (level > 0) {
        setChild(into, level, at, child);
      }
      ByteBuffer a = overflow.chunk(right);
      int first = entryAt(right, level, 0);
      ms = Buffers.getLong(a, first);
      seq = Buffers.getLong(a, first + 8);
      child = right;
      slot = slots[level + 1] + 1;
    }
    if (full > height) {
      int top = newNode(full, NODE_MAX);
      open(top, full, 0, 0, 0);
      setChild(top, full, 0, root());
      open(top, full, 1, ms, seq);
      setChild(top, full, 1, child);
      setRoot(top, full);
    } else {
      open(nodes[full], full, slot, ms, seq);
      setChild(nodes[full], full, slot, child);
    }
  }

  // ---- shrinking

  /** Removes the entry at the cursor, which then has no position. */
  public void remove() {
    close(nodes[0], 0, slots[0]);
    addSize(-1);
    rebalance(0);
  }

  private void close(int node, int level, int slot) {
    ByteBuffer a = overflow.chunk(node);
    int at = entryAt(node, level, slot);
    int stride = stride(level);
    int n = count(node) - 1;
    Buffers.copy(a, at + stride, a, at, (n - slot) * stride);
    setCount(node, n);
  }

  /**
   * Rebalances the tree after the node at the given level has lost an entry, freeing the node if it
   * is empty or merging it if it is sparse.
   */
  private void rebalance(int level) {
    int node = nodes[level];
    int n = count(node);
    int height = height();
    if (level == height) {
      collapseRoot(node, n, level);
    } else if (n == 0) {
      freeNode(node, level);
      close(nodes[level + 1], level + 1, slots[level + 1]);
      rebalance(level + 1);
    } else if (n <= NODE_MAX / 4) {
      mergeWithNeighbour(level);
    }
  }

  private void collapseRoot(int node, int n, int level) {
    if (n == 0) {
      freeNode(node, level);
      setRoot(0, 0);
    } else if (level > 0) {
      if (n == 1) {
        int child = child(node, level, 0);
        freeNode(node, level);
        setRoot(child, level - 1);
        nodes[level - 1] = child;
        collapseRoot(child, count(child), level - 1);
      }
    } else if (capacity(node) > NODE_MIN && n <= capacity(node) / 4) {
      nodes[0] = node;
      resizeRootLeaf(capacity(node) / 2);
    }
  }

  private void mergeWithNeighbour(int level) {
    int parent = nodes[level + 1];
    int slot = slots[level + 1];
    int n = count(nodes[level]);
    int siblings = count(parent);
    if (slot + 1 < siblings && n + count(child(parent, level + 1, slot + 1)) <= NODE_MAX / 2) {
      merge(level, slot);
    } else if (slot > 0 && n + count(child(parent, level + 1, slot - 1)) <= NODE_MAX / 2) {
      merge(level, slot - 1);
    }
  }

  /** Merges two adjacent sibling nodes. The left one is at {@code slot} in their parent. */
  private void merge(int level, int slot) {
    int parent = nodes[level + 1];
    int left = child(parent, level + 1, slot);
    int right = child(parent, level + 1, slot + 1);
    int n = count(left);
    int more = count(right);
    copyEntries(right, 0, left, n, more, level);
    // An inner node's first entry has no valid ID. After the merge, the right node's first entry
    // needs one, so copy the separator ID from the parent.
    if (level > 0) {
      ByteBuffer from = overflow.chunk(parent);
      int at = entryAt(parent, level + 1, slot + 1);
      Buffers.copy(from, at, overflow.chunk(left), entryAt(left, level, n), ID_BYTES);
    }
    setCount(left, n + more);
    freeNode(right, level);
    close(parent, level + 1, slot + 1);
    rebalance(level + 1);
  }

  /** Frees all nodes, which leaves the tree empty. */
  public void clear() {
    if (root() != 0) {
      free(root(), height());
      setRoot(0, 0);
      addSize(-size());
    }
  }

  private void free(int address, int level) {
    if (level > 0) {
      for (int slot = count(address) - 1; slot >= 0; slot--) {
        free(child(address, level, slot), level - 1);
      }
    }
    freeNode(address, level);
  }

  // ---- defragmentation

  /**
   * Defragments the tree's nodes, using an ID as the position to resume from. See {@link
   * AggregateValue#relocateParts}.
   */
  public boolean relocate(DefragCursor cursor) {
    return relocate(cursor, () -> {});
  }

  /**
   * Defragments the tree's nodes, and runs {@code each} at every entry to relocate the blocks that
   * its value refers to.
   */
  public boolean relocate(DefragCursor cursor, Runnable each) {
    int leaf = 0;
    for (boolean more = ceiling(cursor.high, cursor.low); more; more = next()) {
      if (leaf != 0 && cursor.pauses()) {
        cursor.high = ms();
        cursor.low = seq();
        return false;
      }
      if (nodes[0] != leaf) {
        relocatePath(cursor);
        leaf = nodes[0];
      }
      each.run();
    }
    return true;
  }

  private void relocatePath(DefragCursor cursor) {
    int height = height();
    for (int level = height; level >= 0; level--) {
      nodes[level] =
          overflow.relocate(nodes[level], nodeBytes(level, capacity(nodes[level])), cursor);
      if (level == height) {
        setRoot(nodes[level], height);
      } else {
        setChild(nodes[level + 1], level + 1, slots[level + 1], nodes[level]);
      }
    }
    enterLeaf(nodes[0]);
  }

  /** Checks the tree's invariants, for tests. */
  boolean isSound() {
    long[] seen = new long[1];
    boolean sound = root() == 0 ? height() == 0 : isSound(root(), height(), 0, 0, -1, -1, seen);
    return sound && seen[0] == size();
  }

  /** Checks that the IDs below a node are within the given bounds. */
  private boolean isSound(
      int node, int level, long lowMs, long lowSeq, long highMs, long highSeq, long[] seen) {
    ByteBuffer a = overflow.chunk(node);
    int n = count(node);
    boolean sound = n > 0 && n <= capacity(node);
    for (int i = 0; i < n && sound; i++) {
      int at = entryAt(node, level, i);
      boolean free = level > 0 && i == 0;
      long ms = free ? lowMs : Buffers.getLong(a, at);
      long seq = free ? lowSeq : Buffers.getLong(a, at + 8);
      sound = free || (compare(a, at, lowMs, lowSeq) >= 0 && compare(a, at, highMs, highSeq) <= 0);
      if (level > 0) {
        boolean isLast = i + 1 == n;
        long toMs = isLast ? highMs : Buffers.getLong(a, entryAt(node, level, i + 1));
        long toSeq = isLast ? highSeq : Buffers.getLong(a, entryAt(node, level, i + 1) + 8);
        sound &= isSound(child(node, level, i), level - 1, ms, seq, toMs, toSeq, seen);
      } else {
        seen[0]++;
      }
    }
    return sound;
  }
}
