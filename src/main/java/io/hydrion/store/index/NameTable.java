package io.hydrion.store.index;

import io.hydrion.memory.NoMemoryException;
import io.hydrion.store.OverflowBlocks;
import io.hydrion.store.arena.Arena;
import io.hydrion.store.arena.DefragCursor;
import io.hydrion.util.Buffers;
import java.nio.ByteBuffer;

/**
 * A table of named blocks within a value, such as a stream's consumer groups. It is an array of
 * addresses sorted by name, suitable for up to thousands of names.
 */
public final class NameTable {
  /*
   * The table is one arena block: the capacity (4 bytes), the number of addresses (4), and the
   * addresses. Its own address is stored in the value's root or in another block, and is 0 when the
   * table is empty. A named block begins with the name's length (4), and has the name at a fixed
   * offset.
   */
  private static final int HEAD = 8;
  private static final int CAPACITY_MIN = 4;

  private final OverflowBlocks overflow;
  private final int nameOffset;

  // The block that stores the table's address, or 0 if it is stored in the value's root.
  private int block;
  private int field;

  public NameTable(OverflowBlocks overflow, int nameOffset) {
    this.overflow = overflow;
    this.nameOffset = nameOffset;
  }

  /**
   * Points this flyweight at the table whose address is stored at the given offset in a block, or
   * in the value's root if the block is 0.
   */
  public NameTable at(int inBlock, int offset) {
    block = inBlock;
    field = offset;
    return this;
  }

  private int table() {
    return block == 0
        ? overflow.getInt(field)
        : Buffers.getInt(overflow.chunk(block), overflow.offset(block) + field);
  }

  private void setTable(int address) {
    if (block == 0) {
      overflow.putInt(field, address);
    } else {
      Buffers.putInt(overflow.chunk(block), overflow.offset(block) + field, address);
    }
  }

  public int size() {
    int table = table();
    return table == 0 ? 0 : Buffers.getInt(overflow.chunk(table), overflow.offset(table) + 4);
  }

  /** Returns the address of the n-th block in name order. */
  public int get(int rank) {
    int table = table();
    return Buffers.getInt(overflow.chunk(table), overflow.offset(table) + HEAD + 4 * rank);
  }

  public int nameLength(int named) {
    return Buffers.getInt(overflow.chunk(named), overflow.offset(named));
  }

  private int compare(int named, ByteBuffer name, int off, int len) {
    ByteBuffer a = overflow.chunk(named);
    int at = overflow.offset(named) + nameOffset;
    return Buffers.compare(a, at, nameLength(named), name, off, len);
  }

  /** The rank of a name; if it does not exist, -1 minus the rank that it would have. */
  public int rank(ByteBuffer name, int off, int len) {
    int low = 0;
    int high = size();
    while (low < high) {
      int middle = (low + high) >>> 1;
      int order = compare(get(middle), name, off, len);
      if (order == 0) {
        return middle;
      }
      if (order < 0) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return -1 - low;
  }

  /** Returns the address of the block with this name, or 0 if there is none. */
  public int find(ByteBuffer name, int off, int len) {
    int rank = rank(name, off, len);
    return rank < 0 ? 0 : get(rank);
  }

  /** Allocates a zeroed block with the given name, and inserts it at position {@code rank}. */
  public int add(int rank, ByteBuffer name, int off, int len) {
    if (len > Arena.BLOCK_MAX - nameOffset) {
      throw new NoMemoryException("a name holds at most 2 GiB");
    }
    int named = overflow.allocate(nameOffset + len);
    ensureCapacity();
    ByteBuffer a = overflow.chunk(named);
    int at = overflow.offset(named);
    Buffers.fill(a, at, at + nameOffset, (byte) 0);
    Buffers.putInt(a, at, len);
    Buffers.copy(name, off, a, at + nameOffset, len);
    int table = table();
    ByteBuffer t = overflow.chunk(table);
    int head = overflow.offset(table);
    int n = Buffers.getInt(t, head + 4);
    int place = head + HEAD + 4 * rank;
    Buffers.copy(t, place, t, place + 4, 4 * (n - rank));
    Buffers.putInt(t, place, named);
    Buffers.putInt(t, head + 4, n + 1);
    return named;
  }

  private void ensureCapacity() {
    int old = table();
    int n = size();
    int capacity = old == 0 ? 0 : Buffers.getInt(overflow.chunk(old), overflow.offset(old));
    if (n < capacity) {
      return;
    }
    resize(old, n, Math.max(CAPACITY_MIN, capacity * 2));
  }

  private void resize(int old, int n, int capacity) {
    int table = overflow.allocate(HEAD + 4 * capacity);
    ByteBuffer t = overflow.chunk(table);
    int head = overflow.offset(table);
    Buffers.putInt(t, head, capacity);
    Buffers.putInt(t, head + 4, n);
    if (old != 0) {
      Buffers.copy(overflow.chunk(old), overflow.offset(old) + HEAD, t, head + HEAD, 4 * n);
      freeTable(old);
    }
    setTable(table);
  }

  private void freeTable(int table) {
    overflow.free(table, tableBytes(table));
  }

  private int tableBytes(int table) {
    return HEAD + 4 * Buffers.getInt(overflow.chunk(table), overflow.offset(table));
  }

  /** Frees a block and removes its name. */
  public void remove(int rank) {
    int table = table();
    ByteBuffer t = overflow.chunk(table);
    int head = overflow.offset(table);
    int n = Buffers.getInt(t, head + 4) - 1;
    int place = head + HEAD + 4 * rank;
    int named = Buffers.getInt(t, place);
    Buffers.copy(t, place + 4, t, place, 4 * (n - rank));
    Buffers.putInt(t, head + 4, n);
    overflow.free(named, nameOffset + nameLength(named));
    int capacity = Buffers.getInt(t, head);
    if (n == 0) {
      freeTable(table);
      setTable(0);
    } else if (capacity > CAPACITY_MIN && n <= capacity / 4) {
      resize(table, n, capacity / 2);
    }
  }

  /** Defragments the table and its n-th named block, and returns that block's address. */
  public int relocate(int rank, DefragCursor cursor) {
    int table = overflow.relocate(table(), tableBytes(table()), cursor);
    setTable(table);
    int bytes = nameOffset + nameLength(get(rank));
    return overflow.relocateAt(
        overflow.chunk(table), overflow.offset(table) + HEAD + 4 * rank, bytes, cursor);
  }
}
