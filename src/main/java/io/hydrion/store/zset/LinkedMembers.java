package io.hydrion.store.zset;

import io.hydrion.memory.NoMemoryException;
import io.hydrion.store.AggregateValue;
import io.hydrion.store.OverflowBlocks;
import io.hydrion.store.arena.Arena;
import io.hydrion.store.arena.DefragCursor;
import io.hydrion.store.index.HashTable;
import io.hydrion.store.index.HashTableLayout;
import io.hydrion.util.Blocks;
import io.hydrion.util.SeededHash;
import java.nio.ByteBuffer;
import java.util.random.RandomGenerator;

/**
 * The members of a large sorted set: a block for each, found by member through a {@link HashTable}
 * and by rank through a {@link RankTree}. Not thread-safe.
 */
final class LinkedMembers {
  /*
   * The root has the fields of OverflowBlocks, then those of the hash table, then those of the
   * tree. A hash table cell holds only the address of the member's block. That address is stable
   * unless a score change reallocates the block.
   */
  static final int ROOT_BYTES = OverflowBlocks.ROOT + HashTable.ROOT_BYTES + RankTree.ROOT_BYTES;

  private static final int TABLE_FIELDS = OverflowBlocks.ROOT;

  /** How many members to prefetch together. */
  private static final int AHEAD = 64;

  private static final int TREE_FIELDS = TABLE_FIELDS + HashTable.ROOT_BYTES;

  /** Receives members one by one; must not change them. */
  @FunctionalInterface
  interface BlockVisitor {
    void visit(ByteBuffer a, int at);
  }

  private final OverflowBlocks overflow;
  private final long seed;
  private final Table table;
  private final RankTree tree;

  // Scratch space for prefetching.
  private final int[] nextBlocks = new int[AHEAD];
  private final long[] nextHashes = new long[AHEAD];
  private final long[] nextPlaces = new long[AHEAD];

  /** A sink for the prefetched bytes, so that the JIT compiler does not eliminate the reads. */
  private final int[] touched = new int[1];

  /** The address of the current member's block. */
  private int address;

  LinkedMembers(OverflowBlocks overflow, long seed) {
    this.overflow = overflow;
    this.seed = seed;
    table = new Table(overflow);
    tree = new RankTree(overflow, TREE_FIELDS);
  }

  private final class Table extends HashTable {
    Table(OverflowBlocks overflow) {
      super(overflow, TABLE_FIELDS, true);
    }

    @Override
    public boolean hasKey(ByteBuffer a, int at, int n, ByteBuffer key, int off, int len) {
      int block = Blocks.getInt(a, at);
      return ScoredMember.hasMember(
          overflowBlocks.chunk(block), overflowBlocks.offset(block), key, off, len);
    }

    @Override
    public long hashOf(ByteBuffer a, int at, int n) {
      int block = Blocks.getInt(a, at);
      return hashOfBlock(overflowBlocks.chunk(block), overflowBlocks.offset(block));
    }

    int cell() {
      return Blocks.getInt(bytes(), offset());
    }

    void setCell(int block) {
      Blocks.putInt(bytes(), offset(), block);
    }
  }

  private long hash(ByteBuffer a, int off, int len) {
    return SeededHash.of(a, off, len, seed);
  }

  private long hashOfBlock(ByteBuffer a, int at) {
    return hash(a, ScoredMember.member(a, at), ScoredMember.length(a, at));
  }

  long size() {
    return table.size();
  }

  /** The buffer that contains the current member, in the layout of {@link ScoredMember}. */
  ByteBuffer bytes() {
    return overflow.chunk(address);
  }

  int offset() {
    return overflow.offset(address);
  }

  /** Returns an identifier for the current member, valid until the set changes. */
  long place() {
    return address;
  }

  /** Looks up a member and makes it the current one. */
  boolean find(ByteBuffer a, int off, int len) {
    if (!table.find(hash(a, off, len), a, off, len)) {
      return false;
    }
    address = table.cell();
    return true;
  }

  /** Adds a member known to be absent, and makes it the current one. */
  void insert(ByteBuffer a, int off, int len, double score) {
    int block = newBlock(a, off, len, score);
    tree.insert(block);
    table.insert(hash(a, off, len), HashTableLayout.FIXED_CELL_BYTES);
    table.setCell(block);
    address = block;
  }

  private int newBlock(ByteBuffer a, int off, int len, double score) {
    long bytes = ScoredMember.bytes(score, len);
    if (bytes > Arena.BLOCK_MAX) {
      throw new NoMemoryException("a member holds at most 2 GiB");
    }
    int block = overflow.allocate((int) bytes);
    ScoredMember.put(overflow.chunk(block), overflow.offset(block), score, a, off, len);
    return block;
  }

  /** Changes the score of the member last found by {@link #find}. */
  void change(ByteBuffer a, int off, int len, double score) {
    int old = address;
    ByteBuffer block = bytes();
    int at = offset();
    int oldBytes = ScoredMember.end(block, at) - at;
    int newBytes = (int) ScoredMember.bytes(score, len);
    if (Arena.blockBytes(oldBytes) == Arena.blockBytes(newBytes)) {
      if (tree.changeInPlace(old, score)) {
        ScoredMember.put(block, at, score, a, off, len);
      } else {
        move(a, off, len, score);
      }
      return;
    }
    int fresh = newBlock(a, off, len, score);
    tree.insert(fresh);
    table.setCell(fresh);
    tree.remove(old);
    tree.freeMember(old);
    address = fresh;
  }

  /**
   * Reinserts the member last looked up in the tree at the position for its new score, reusing its
   * block.
   */
  private void move(ByteBuffer a, int off, int len, double score) {
    tree.removeSought();
    ScoredMember.put(bytes(), offset(), score, a, off, len);
    tree.insert(address);
  }

  /** Removes the member last found by {@link #find}. */
  void removeFound() {
    tree.remove(address);

    table.remove();
    tree.freeMember(address);
  }

  /** Removes this many members, starting at a rank. */
  void removeRange(long rank, long count) {
    for (long i = 0; i < count; i++) {
      pop(rank, size(), (a, off, len, score) -> {});
    }
  }

  /** Passes the member with a rank to a visitor, and then removes it. */
  void pop(long rank, long size, SortedSetValue.PopVisitor visitor) {
    int block = tree.beginRemoval(rank);
    ByteBuffer a = overflow.chunk(block);
    int at = overflow.offset(block);
    int member = ScoredMember.member(a, at);
    int length = ScoredMember.length(a, at);
    try {
      visitor.visit(a, member, length, ScoredMember.score(a, at));
    } catch (RuntimeException | Error e) {
      tree.cancelRemoval();
      throw e;
    }
    int ahead = (int) -size & AHEAD - 1;
    if (ahead == 0) {
      prefetch(rank == size - 1);
    }
    // Try to remove the member from the hash table using its prefetched hash. That hash may belong
    // to an earlier member at the same address, so recompute it if nothing is found.
    if (nextBlocks[ahead] != block || !table.removeAddress(nextHashes[ahead], block)) {
      boolean found = table.removeAddress(hash(a, member, length), block);
      assert found;
    }
    tree.finishRemoval();
    overflow.free(block, member + length - at);
  }

  /**
   * Prefetches the hash table pages of the members that are likely to be popped next, so that their
   * cache misses overlap. Runs once per batch of removals.
   */
  private void prefetch(boolean isBackwards) {
    int n = tree.listFromCurrent(nextBlocks, isBackwards);
    int sum = 0;
    for (int i = 0; i < n; i++) {
      sum += Blocks.get(overflow.chunk(nextBlocks[i]), overflow.offset(nextBlocks[i]));
    }
    for (int i = 0; i < n; i++) {
      nextHashes[i] = hashOfBlock(overflow.chunk(nextBlocks[i]), overflow.offset(nextBlocks[i]));
    }
    touched[0] = sum + table.prefetch(nextHashes, n, nextPlaces);
  }

  // ---- ranks

  RankTree tree() {
    return tree;
  }

  long rank() {
    return tree.rankOf(address);
  }

  void seek(long rank) {
    address = tree.seek(rank);
  }

  boolean next() {
    return moved(tree.next());
  }

  boolean previous() {
    return moved(tree.previous());
  }

  private boolean moved(boolean isThere) {
    if (isThere) {
      address = tree.address();
    }
    return isThere;
  }

  void random(RandomGenerator random) {
    table.random(random);
    address = table.cell();
  }

  /** Passes members from a cursor on to the visitor, as {@link HashTable#scan} does. */
  long scan(long cursor, long count, BlockVisitor visitor) {
    return table.scan(
        cursor,
        count,
        (a, at, n) -> {
          int block = Blocks.getInt(a, at);
          visitor.visit(overflow.chunk(block), overflow.offset(block));
        });
  }

  // ---- the whole set

  /** Fills this set, which must be empty. */
  void build(long members, ScoredSource source) {
    RankTreeBuilder builder = new RankTreeBuilder(tree, overflow, members);
    table.prepareFor(members);
    while (source.next()) {
      ByteBuffer a = source.bytes();
      int member = source.offset();
      int length = source.length();
      int block = newBlock(a, member, length, source.score());
      builder.append(block);
      table.insert(hash(a, member, length), HashTableLayout.FIXED_CELL_BYTES);
      table.setCell(block);
    }
  }

  /** Returns an iterator over the sorted set's members and scores, in ascending order. */
  ScoredSource source() {
    return new ScoredSource() {
      private boolean isWalking;

      @Override
      public boolean next() {
        if (isWalking) {
          return LinkedMembers.this.next();
        }
        isWalking = true;
        if (size() > 0) {
          seek(0);
        }
        return size() > 0;
      }

      @Override
      public ByteBuffer bytes() {
        return LinkedMembers.this.bytes();
      }

      @Override
      public int offset() {
        return ScoredMember.member(bytes(), LinkedMembers.this.offset());
      }

      @Override
      public int length() {
        return ScoredMember.length(bytes(), LinkedMembers.this.offset());
      }

      @Override
      public double score() {
        return ScoredMember.score(bytes(), LinkedMembers.this.offset());
      }
    };
  }

  void freeAll() {
    table.freeAll();
    tree.freeAll();
  }

  /** Defragments the sorted set's hash table and tree. See {@link AggregateValue#relocateParts}. */
  boolean relocate(DefragCursor cursor) {
    return cursor.each(2, section -> section == 0 ? table.relocate(cursor) : relocateTree(cursor));
  }

  /** Defragments the tree and its members, using a rank as the position to resume from. */
  private boolean relocateTree(DefragCursor cursor) {
    while (cursor.high < size()) {
      cursor.high += tree.relocateLeaf(cursor.high, cursor, block -> relocateMember(block, cursor));
      if (cursor.pauses()) {
        return false;
      }
    }
    return true;
  }

  private int relocateMember(int block, DefragCursor cursor) {
    if (!overflow.arena().isEvacuating(block)) {
      cursor.step.kept();
      return block;
    }
    ByteBuffer a = overflow.chunk(block);
    int at = overflow.offset(block);
    boolean found = find(a, ScoredMember.member(a, at), ScoredMember.length(a, at));
    assert found;
    return overflow.relocateAt(table.bytes(), table.offset(), ScoredMember.end(a, at) - at, cursor);
  }
}
