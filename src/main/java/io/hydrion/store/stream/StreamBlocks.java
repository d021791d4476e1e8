package io.hydrion.store.stream;

import static io.hydrion.config.Directives.STREAM_NODE_MAX_BYTES;
import static io.hydrion.config.Directives.STREAM_NODE_MAX_ENTRIES;
import static io.hydrion.store.stream.StreamBlock.fieldsAt;
import static io.hydrion.store.stream.StreamBlock.fieldsEnd;
import static io.hydrion.store.stream.StreamBlock.idAt;

import io.hydrion.config.Settings;
import io.hydrion.memory.Copies;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.store.AggregateValue;
import io.hydrion.store.OverflowBlocks;
import io.hydrion.store.arena.Arena;
import io.hydrion.store.arena.DefragCursor;
import io.hydrion.store.index.IdTree;
import io.hydrion.util.Buffers;
import io.hydrion.util.ByteRanges;
import io.hydrion.util.Varint;
import java.nio.ByteBuffer;
import java.util.function.Consumer;

/** The entries of a stream in their blocks, and the statistics about them in the stream's root. */
public final class StreamBlocks {
  /*
   * Fields of the root:
   *   16 bytes  the header of an IdTree of the blocks, from a block's first ID to its address
   *   4 bytes   address of the last block, to which entries are appended; 0 when there is none
   *   4 bytes   unused
   *   8 bytes   number of entries
   *   8 bytes   how many entries have ever been added
   *   16 bytes  the last ID
   *   16 bytes  the first entry's ID
   *   16 bytes  the highest ID deleted by XDEL
   */
  static final int TREE = OverflowBlocks.ROOT;
  static final int LAST_BLOCK = TREE + IdTree.HEAD_BYTES;
  static final int LENGTH = LAST_BLOCK + 8;
  static final int ADDED = LENGTH + 8;
  static final int LAST_ID = ADDED + 8;
  static final int FIRST_ID = LAST_ID + 16;
  static final int DELETED_ID = FIRST_ID + 16;
  static final int ROOT_END = DELETED_ID + 16;

  /**
   * A new stream block is preallocated with the size that the previous block needed, up to this
   * many bytes.
   */
  private static final int PREALLOCATED_MAX = 8192;

  private final OverflowBlocks overflow;
  private final IdTree tree;

  StreamBlocks(OverflowBlocks overflow) {
    this.overflow = overflow;
    tree = new IdTree(overflow, 4).at(0, TREE);
  }

  long length() {
    return overflow.getLong(LENGTH);
  }

  int lastBlock() {
    return overflow.getInt(LAST_BLOCK);
  }

  /** The number of blocks. */
  long count() {
    return tree.size();
  }

  /** Returns a new, independent cursor over the B+-tree of the stream's blocks. */
  IdTree newTree() {
    return new IdTree(overflow, 4).at(0, TREE);
  }

  static int address(IdTree at) {
    return Buffers.getInt(at.bytes(), at.value());
  }

  private void putId(int field, long ms, long seq) {
    overflow.putLong(field, ms);
    overflow.putLong(field + 8, seq);
  }

  public static int compare(long ms, long seq, long otherMs, long otherSeq) {
    int order = Long.compareUnsigned(ms, otherMs);
    return order != 0 ? order : Long.compareUnsigned(seq, otherSeq);
  }

  /** Compares the stream ID in a field of the value's root with the given ID. */
  int compareTo(int field, long ms, long seq) {
    return compare(overflow.getLong(field), overflow.getLong(field + 8), ms, seq);
  }

  // ---- appending

  /**
   * Appends an entry, whose ID must be above all others.
   *
   * @param words the number of ranges, alternating between fields and values, starting at {@code
   *     first}
   */
  void append(Settings limits, long ms, long seq, ByteRanges from, int first, int words) {
    int last = lastBlock();
    long payload = StreamBlock.payload(from, first, words);
    if (last == 0 || isFull(limits, last, payload)) {
      appendToNewBlock(ms, seq, from, first, words);
      if (last != 0) {
        trimBlock(last);
      }
    } else {
      appendToBlock(last, ms, seq, from, first, words);
    }
    putId(LAST_ID, ms, seq);
    long length = length() + 1;
    overflow.putLong(LENGTH, length);
    overflow.putLong(ADDED, overflow.getLong(ADDED) + 1);
    if (length == 1) {
      putId(FIRST_ID, ms, seq);
    }
  }

  private boolean isFull(Settings limits, int block, long payload) {
    return StreamBlock.isFull(
        overflow.chunk(block),
        overflow.offset(block),
        payload,
        limits.get(STREAM_NODE_MAX_BYTES),
        limits.get(STREAM_NODE_MAX_ENTRIES));
  }

  private void appendToBlock(int last, long ms, long seq, ByteRanges from, int first, int words) {
    int block = last;
    ByteBuffer a = overflow.chunk(block);
    int at = overflow.offset(block);
    long msDelta = ms - Buffers.getLong(a, at + StreamBlock.MS);
    long seqDelta = seq - Buffers.getLong(a, at + StreamBlock.SEQ);
    boolean same = StreamBlock.hasFields(a, at, from, first, words);
    long body = StreamBlock.bodyBytes(from, first, words, same, msDelta, seqDelta);
    long needed = Buffers.getInt(a, at + StreamBlock.USED) + StreamBlock.entryBytes(body);
    if (needed > Buffers.getInt(a, at + StreamBlock.BYTES)) {
      block = grow(block, needed);
      a = overflow.chunk(block);
      at = overflow.offset(block);
    }
    StreamBlock.append(a, at, from, first, words, same, msDelta, seqDelta, (int) body);
  }

  /** Enlarges the last block, at least to twice its size unless it is large. */
  private int grow(int block, long needed) {
    if (needed > Arena.BLOCK_MAX) {
      throw new NoMemoryException("a block of a stream holds at most 2 GiB");
    }
    int old = Buffers.getInt(overflow.chunk(block), overflow.offset(block) + StreamBlock.BYTES);
    long ample = old < 1 << 16 ? 2L * old : old + (old >> 2);
    return moveBlock(block, (int) Math.max(needed, Math.min(ample, Arena.BLOCK_MAX)));
  }

  /** Reallocates a block of stream entries with a different size. */
  private int moveBlock(int block, int bytes) {
    int size = Arena.blockBytes(bytes);
    int fresh = overflow.allocate(size);
    ByteBuffer a = overflow.chunk(block);
    int at = overflow.offset(block);
    ByteBuffer to = overflow.chunk(fresh);
    int toAt = overflow.offset(fresh);
    int old = Buffers.getInt(a, at + StreamBlock.BYTES);
    Buffers.copy(a, at, to, toAt, Buffers.getInt(a, at + StreamBlock.USED));
    Buffers.putInt(to, toAt + StreamBlock.BYTES, size);
    boolean found =
        tree.find(
            Buffers.getLong(to, toAt + StreamBlock.MS),
            Buffers.getLong(to, toAt + StreamBlock.SEQ));
    assert found;
    Buffers.putInt(tree.bytes(), tree.value(), fresh);
    if (block == lastBlock()) {
      overflow.putInt(LAST_BLOCK, fresh);
    }
    overflow.free(block, old);
    return fresh;
  }

  private void appendToNewBlock(long ms, long seq, ByteRanges from, int first, int words) {
    long body = StreamBlock.bodyBytes(from, first, words, true, 0, 0);
    long needed =
        StreamBlock.FIELDS
            + StreamBlock.fieldsBytes(from, first, words)
            + StreamBlock.entryBytes(body);
    if (needed > Arena.BLOCK_MAX) {
      throw new NoMemoryException("a block of a stream holds at most 2 GiB");
    }
    int last = lastBlock();
    if (last != 0) {
      int used = Buffers.getInt(overflow.chunk(last), overflow.offset(last) + StreamBlock.USED);
      needed = Math.max(needed, Math.min(used, PREALLOCATED_MAX));
    }
    int size = Arena.blockBytes((int) needed);
    int block = overflow.allocate(size);
    link(block, ms, seq);
    ByteBuffer a = overflow.chunk(block);
    int at = overflow.offset(block);
    StreamBlock.begin(a, at, size, ms, seq, from, first, words);
    StreamBlock.append(a, at, from, first, words, true, 0, 0, (int) body);
    overflow.putInt(LAST_BLOCK, block);
  }

  private void link(int block, long ms, long seq) {
    tree.insert(ms, seq);
    Buffers.putInt(tree.bytes(), tree.value(), block);
  }

  /** Frees the unused space of a block. */
  private void trimBlock(int block) {
    ByteBuffer a = overflow.chunk(block);
    int at = overflow.offset(block);
    int used = Buffers.getInt(a, at + StreamBlock.USED);
    if (Arena.blockBytes(used) < Buffers.getInt(a, at + StreamBlock.BYTES)) {
      moveBlock(block, used);
    }
  }

  // ---- deleting

  /**
   * Deletes the entry that a cursor has found; the cursor then has no position. The stream's first
   * ID is not updated until {@link #findFirstId}.
   */
  void delete(StreamCursor cursor) {
    int block = cursor.block();
    ByteBuffer a = overflow.chunk(block);
    int at = overflow.offset(block);
    int live = StreamBlock.liveCount(a, at) - 1;
    if (live == 0) {
      boolean found =
          tree.find(
              Buffers.getLong(a, at + StreamBlock.MS), Buffers.getLong(a, at + StreamBlock.SEQ));
      assert found;
      dropBlock(block);
    } else {
      markDeleted(block, cursor.entry());
      Buffers.putInt(a, at + StreamBlock.LIVE, live);
      Buffers.putInt(a, at + StreamBlock.DELETED, StreamBlock.deletedCount(a, at) + 1);
      compact(block);
    }
    overflow.putLong(LENGTH, length() - 1);
  }

  /** Marks the entry at a position in a block as deleted. Only its ID is still needed. */
  private void markDeleted(int block, int entry) {
    ByteBuffer a = overflow.chunk(block);
    int at = overflow.offset(block);
    Buffers.put(a, entry, (byte) (Buffers.get(a, entry) | StreamBlock.GONE));
    overflow.wipe(block, fieldsAt(a, entry) - at, fieldsEnd(a, entry) - at);
  }

  /** Frees the deleted entries of a block once they take a quarter of it. The block may move. */
  private void compact(int block) {
    ByteBuffer a = overflow.chunk(block);
    int at = overflow.offset(block);
    int used = Buffers.getInt(a, at + StreamBlock.USED);
    if (StreamBlock.deletedBytes(a, at) >= used / 4) {
      overflow.wipe(block, StreamBlock.removeDeleted(a, at), used);
      trimBlock(block);
    }
  }

  /** Frees the block at the tree's cursor. */
  private void dropBlock(int block) {
    overflow.free(
        block, Buffers.getInt(overflow.chunk(block), overflow.offset(block) + StreamBlock.BYTES));
    tree.remove();
    if (block == lastBlock()) {
      overflow.putInt(LAST_BLOCK, tree.last() ? address(tree) : 0);
    }
  }

  /** Updates the stream's highest deleted ID. */
  void recordDeleted(long ms, long seq) {
    if (compareTo(DELETED_ID, ms, seq) < 0) {
      putId(DELETED_ID, ms, seq);
    }
  }

  /** Determines the first entry's ID. */
  void findFirstId(StreamCursor cursor) {
    cursor.seek(0, 0, -1, -1, false);
    if (cursor.next()) {
      putId(FIRST_ID, cursor.ms(), cursor.seq());
    } else {
      putId(FIRST_ID, 0, 0);
    }
  }

  /**
   * Deletes the oldest entries: those with an ID below the given one, or those in excess of {@code
   * length}.
   *
   * @param byId whether to delete by ID
   * @param wholeBlocks whether to delete only whole blocks
   * @param limit how many entries may be deleted, block by block; 0: as many as needed
   * @return how many were deleted
   */
  long trim(
      boolean byId,
      long length,
      long ms,
      long seq,
      boolean wholeBlocks,
      long limit,
      StreamCursor cursor) {
    long deleted = 0;
    while ((byId || length() > length) && tree.first()) {
      int block = address(tree);
      int live = StreamBlock.liveCount(overflow.chunk(block), overflow.offset(block));
      if (limit > 0 && deleted + live > limit) {
        break;
      }
      if (byId ? cursor.isBlockBelow(block, ms, seq) : length() - live >= length) {
        dropBlock(block);
        overflow.putLong(LENGTH, length() - live);
        deleted += live;
        continue;
      }
      if (!wholeBlocks) {
        deleted += trimWithin(block, byId, length, ms, seq, (entryMs, entrySeq) -> true);
      }
      break;
    }
    if (deleted > 0) {
      findFirstId(cursor);
    }
    return deleted;
  }

  /**
   * Deletes the first entries of the first block, which stays even if none is left, as in Redis.
   */
  private int trimWithin(
      int block, boolean byId, long length, long ms, long seq, StreamValue.Trimming trimming) {
    ByteBuffer a = overflow.chunk(block);
    int at = overflow.offset(block);
    int end = at + Buffers.getInt(a, at + StreamBlock.USED);
    long left = length();
    int deleted = 0;
    for (int i = at + Buffers.getInt(a, at + StreamBlock.START);
        i < end && (byId ? compareEntry(a, at, i, ms, seq) < 0 : left > length);
        i = StreamBlock.behind(a, i)) {
      if ((Buffers.get(a, i) & StreamBlock.GONE) == 0
          && trimming.allows(entryMs(a, at, i), entrySeq(a, at, i))) {
        a = overflow.chunk(block); // the trim callback may have replaced the block's buffer
        markDeleted(block, i);
        deleted++;
        left--;
      }
    }
    int live = StreamBlock.liveCount(a, at) - deleted;
    Buffers.putInt(a, at + StreamBlock.LIVE, live);
    Buffers.putInt(a, at + StreamBlock.DELETED, StreamBlock.deletedCount(a, at) + deleted);
    overflow.putLong(LENGTH, left);
    return deleted;
  }

  /**
   * Deletes the oldest stream entries that the callback allows. See {@link
   * StreamValue#trimAllowed}.
   */
  long trimAllowed(
      boolean byId,
      long length,
      long ms,
      long seq,
      long limit,
      StreamValue.Trimming trimming,
      StreamCursor cursor) {
    long deleted = 0;
    IdTree at = newTree();
    boolean more = at.first();
    while (more && (byId || length() > length)) {
      int block = address(at);
      int live = StreamBlock.liveCount(overflow.chunk(block), overflow.offset(block));
      if (limit > 0 && deleted + live > limit) {
        break;
      }
      boolean isWhole = byId ? cursor.isBlockBelow(block, ms, seq) : length() - live >= length;
      long blockMillis = at.ms();
      long blockSeq = at.seq();
      deleted += trimWithin(block, byId, length, ms, seq, trimming);
      if (isWhole && StreamBlock.liveCount(overflow.chunk(block), overflow.offset(block)) == 0) {
        tree.find(blockMillis, blockSeq);
        dropBlock(block);
        more = at.ceiling(blockMillis, blockSeq);
      } else {
        compact(block);
        more = isWhole && at.next();
      }
    }
    if (deleted > 0) {
      findFirstId(cursor);
    }
    return deleted;
  }

  /** Compares the ID of the entry at a position in a block with another. */
  static int compareEntry(ByteBuffer a, int block, int entry, long ms, long seq) {
    return compare(entryMs(a, block, entry), entrySeq(a, block, entry), ms, seq);
  }

  private static long entryMs(ByteBuffer a, int block, int entry) {
    return Buffers.getLong(a, block + StreamBlock.MS) + StreamBlock.getWide(a, idAt(a, entry));
  }

  private static long entrySeq(ByteBuffer a, int block, int entry) {
    int place = idAt(a, entry);
    int seqAt = place + StreamBlock.wideSize(StreamBlock.getWide(a, place));
    return Buffers.getLong(a, block + StreamBlock.SEQ)
        + Varint.unzigzag(StreamBlock.getWide(a, seqAt));
  }

  // ---- Redis's memory layout

  /**
   * The maximum number of blocks examined to count the radix tree nodes that Redis would have. For
   * longer streams the count is extrapolated.
   */
  private static final int RADIX_BLOCKS_MAX = 1 << 16;

  /**
   * The number of nodes in a radix tree of the blocks' IDs: one for each ID, one for each
   * branching, and one for each stretch of bytes between those.
   */
  long radixNodes() {
    long blocks = tree.size();
    if (!tree.first()) {
      return 1;
    }
    // The depths of the radix tree's branch nodes on the path to the last ID.
    int[] open = new int[ID_LENGTH + 1];
    int depth = 0;
    open[0] = -1;
    long nodes = 0;
    long leaves = 0;
    boolean more = true;
    while (more && leaves < RADIX_BLOCKS_MAX) {
      long ms = tree.ms();
      long seq = tree.seq();
      more = tree.next();
      int parts = more ? common(ms ^ tree.ms(), seq ^ tree.seq()) : -1;
      leaves++;
      nodes += ID_LENGTH - 1 - Math.max(open[depth], parts) > 0 ? 2 : 1;
      while (open[depth] > parts) {
        int above = Math.max(open[depth - 1], parts);
        nodes += open[depth] - 1 - above > 0 ? 2 : 1;
        depth--;
      }
      if (more && open[depth] < parts) {
        open[++depth] = parts;
      }
    }
    return leaves < blocks ? nodes * (blocks / leaves) : nodes;
  }

  private static final int ID_LENGTH = 16;

  /** The length of the common prefix of two IDs in bytes. */
  private static int common(long msDifference, long seqDifference) {
    return msDifference != 0
        ? Long.numberOfLeadingZeros(msDifference) / 8
        : 8 + Long.numberOfLeadingZeros(seqDifference) / 8;
  }

  // ---- all blocks

  /** Copies all blocks and statistics to a stream under construction. */
  void copyTo(OverflowBlocks to) {
    for (int field = LENGTH; field < ROOT_END; field += 8) {
      to.putLong(field, overflow.getLong(field));
    }
    StreamBlocks copy = new StreamBlocks(to);
    for (boolean more = tree.first(); more; more = tree.next()) {
      copy.addCopy(overflow.chunk(address(tree)), overflow.offset(address(tree)));
    }
  }

  /**
   * Passes copies of the stream's blocks to a callback, in order. See {@link
   * StreamValue#exportBlocks}.
   */
  void export(Consumer<byte[]> to) {
    for (boolean more = tree.first(); more; more = tree.next()) {
      ByteBuffer a = overflow.chunk(address(tree));
      int at = overflow.offset(address(tree));
      ByteBuffer block =
          ByteBuffer.wrap(Copies.of(a, at, Buffers.getInt(a, at + StreamBlock.USED)));
      for (int i = Buffers.getInt(block, StreamBlock.START);
          i < block.capacity();
          i = StreamBlock.behind(block, i)) {
        if ((Buffers.get(block, i) & StreamBlock.GONE) != 0) {
          Buffers.fill(block, fieldsAt(block, i), fieldsEnd(block, i), (byte) 0);
        }
      }
      to.accept(block.array());
    }
  }

  /**
   * Appends an exported block to the stream, and returns where it ends. See {@link
   * StreamValue#importBlock}.
   */
  int importBlock(ByteBuffer a, int at) {
    addCopy(a, at);
    overflow.putLong(LENGTH, length() + StreamBlock.liveCount(a, at));
    return at + Buffers.getInt(a, at + StreamBlock.USED);
  }

  private void addCopy(ByteBuffer a, int at) {
    int used = Buffers.getInt(a, at + StreamBlock.USED);
    int size = Arena.blockBytes(used);
    int copy = overflow.allocate(size);
    link(copy, Buffers.getLong(a, at + StreamBlock.MS), Buffers.getLong(a, at + StreamBlock.SEQ));
    ByteBuffer to = overflow.chunk(copy);
    Buffers.copy(a, at, to, overflow.offset(copy), used);
    Buffers.putInt(to, overflow.offset(copy) + StreamBlock.BYTES, size);
    overflow.putInt(LAST_BLOCK, copy);
  }

  /** Frees all blocks, but keeps the statistics. */
  void free() {
    for (boolean more = tree.first(); more; more = tree.next()) {
      int block = address(tree);
      overflow.free(
          block, Buffers.getInt(overflow.chunk(block), overflow.offset(block) + StreamBlock.BYTES));
    }
    tree.clear();
    overflow.putInt(LAST_BLOCK, 0);
  }

  /** Defragments the stream's entry blocks. See {@link AggregateValue#relocateParts}. */
  boolean relocate(DefragCursor cursor) {
    return tree.relocate(cursor, () -> relocateBlock(cursor));
  }

  private void relocateBlock(DefragCursor cursor) {
    int block = address(tree);
    int size = Buffers.getInt(overflow.chunk(block), overflow.offset(block) + StreamBlock.BYTES);
    int moved = overflow.relocateAt(tree.bytes(), tree.value(), size, cursor);
    if (block == lastBlock()) {
      overflow.putInt(LAST_BLOCK, moved);
    }
  }
}
