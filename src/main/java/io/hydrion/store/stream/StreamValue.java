package io.hydrion.store.stream;

import io.hydrion.store.AggregateValue;
import io.hydrion.store.Entry;
import io.hydrion.store.OverflowBlocks;
import io.hydrion.store.Partition;
import io.hydrion.store.ValueType;
import io.hydrion.store.arena.DefragCursor;
import io.hydrion.store.index.NameTable;
import io.hydrion.util.ByteRanges;
import java.nio.ByteBuffer;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * A stream: entries of fields and values in the order of their IDs, and the consumer groups that
 * read them. Unlike other values, it may exist while empty. After changes, call {@link #rehome}
 * once the stream's cursor and groups are no longer in use.
 */
public final class StreamValue extends AggregateValue {
  /*
   * A stream always has the LINKED encoding. Its root has the fields of OverflowBlocks and of
   * StreamBlocks, the address of the consumer group table (4 bytes), and the address of the
   * StreamProducers data (4).
   */
  private static final int GROUPS = StreamBlocks.ROOT_END;
  private static final int PRODUCERS = GROUPS + 4;
  private static final int ROOT_BYTES = PRODUCERS + 4;

  private final StreamBlocks blocks;
  private final StreamCursor cursor;
  private final NameTable groups;
  private final ConsumerGroup group;
  private final StreamProducers producers;

  public StreamValue(Owner owner, Partition partition, Entry entry) {
    super(ValueType.STREAM, owner, partition, entry);
    blocks = new StreamBlocks(overflow);
    cursor = new StreamCursor(overflow, blocks);
    groups = new NameTable(overflow, ConsumerGroup.NAME).at(0, GROUPS);
    group = new ConsumerGroup(overflow);
    producers = new StreamProducers(overflow, PRODUCERS);
  }

  @Override
  public int rootBytes() {
    return ROOT_BYTES;
  }

  /** The number of entries. */
  @Override
  public long size() {
    return keyEntry.exists() ? blocks.length() : 0;
  }

  // ---- statistics

  public long lastMs() {
    return keyEntry.exists() ? overflow.getLong(StreamBlocks.LAST_ID) : 0;
  }

  public long lastSeq() {
    return keyEntry.exists() ? overflow.getLong(StreamBlocks.LAST_ID + 8) : 0;
  }

  public void setLastId(long ms, long seq) {
    overflow.putLong(StreamBlocks.LAST_ID, ms);
    overflow.putLong(StreamBlocks.LAST_ID + 8, seq);
  }

  /** The ID of the first entry; 0-0 when there is none. */
  public long firstMs() {
    return overflow.getLong(StreamBlocks.FIRST_ID);
  }

  public long firstSeq() {
    return overflow.getLong(StreamBlocks.FIRST_ID + 8);
  }

  public void setFirstId(long ms, long seq) {
    overflow.putLong(StreamBlocks.FIRST_ID, ms);
    overflow.putLong(StreamBlocks.FIRST_ID + 8, seq);
  }

  /** The highest ID deleted other than by trimming; 0-0 when there is none. */
  public long deletedMs() {
    return overflow.getLong(StreamBlocks.DELETED_ID);
  }

  public long deletedSeq() {
    return overflow.getLong(StreamBlocks.DELETED_ID + 8);
  }

  public void setDeletedId(long ms, long seq) {
    overflow.putLong(StreamBlocks.DELETED_ID, ms);
    overflow.putLong(StreamBlocks.DELETED_ID + 8, seq);
  }

  /** How many entries have ever been added. */
  public long entriesAdded() {
    return overflow.getLong(StreamBlocks.ADDED);
  }

  public void setEntriesAdded(long n) {
    overflow.putLong(StreamBlocks.ADDED, n);
  }

  /** The number of blocks that contain the entries. */
  public long blockCount() {
    return blocks.count();
  }

  /** The number of nodes in a radix tree of the blocks' IDs, as Redis would have. */
  public long radixNodes() {
    return blocks.radixNodes();
  }

  /** Compares the stream's last ID with the given ID. */
  public int compareLast(long ms, long seq) {
    return compareIds(lastMs(), lastSeq(), ms, seq);
  }

  public static int compareIds(long ms, long seq, long otherMs, long otherSeq) {
    return StreamBlocks.compare(ms, seq, otherMs, otherSeq);
  }

  /** Returns the stream's producers and their idempotent IDs. The stream must exist. */
  public StreamProducers producers() {
    return producers;
  }

  // ---- entries

  /** The stream's cursor, shared by all its iterations. */
  public StreamCursor cursor() {
    return cursor;
  }

  /** Whether fields and values are too large for a stream. */
  public static boolean isTooLarge(ByteRanges from, int first, int words) {
    return StreamBlock.isTooLarge(StreamBlock.payload(from, first, words));
  }

  private OverflowBlocks build() {
    OverflowBlocks built = new OverflowBlocks(partition, keyEntry);
    built.build(partition, partition.arena(), ROOT_BYTES);
    return built;
  }

  /** Creates an empty stream. The key must not exist yet. */
  public void create() {
    link(build());
  }

  /**
   * Appends an entry, whose ID must be above the last one; creates the stream if necessary.
   *
   * @param words the number of ranges, alternating between fields and values, starting at {@code
   *     first}
   */
  public void append(long ms, long seq, ByteRanges from, int first, int words) {
    if (keyEntry.exists()) {
      settle();
      blocks.append(owner.limits(), ms, seq, from, first, words);
      return;
    }
    OverflowBlocks built = build();
    StreamBlocks own = new StreamBlocks(built);
    own.append(owner.limits(), ms, seq, from, first, words);
    link(built);
  }

  /**
   * Appends an entry with a producer's idempotent ID, which must be new. Creates the stream if
   * necessary.
   */
  public void append(
      long ms, long seq, ByteRanges from, int first, int words, StreamProducers.NewId id) {
    append(ms, seq, from, first, words);
    producers.add(id, ms, seq);
  }

  /** Deletes the entry with an ID, if it exists. */
  public boolean delete(long ms, long seq) {
    if (!cursor.find(ms, seq)) {
      return false;
    }
    blocks.delete(cursor);
    blocks.recordDeleted(ms, seq);
    if (blocks.compareTo(StreamBlocks.FIRST_ID, ms, seq) == 0) {
      blocks.findFirstId(cursor);
    }
    return true;
  }

  /** Deletes the oldest entries until a given number is left; see {@link #trimBelow}. */
  public long trimTo(long length, boolean wholeBlocks, long limit) {
    return keyEntry.exists() ? blocks.trim(false, length, 0, 0, wholeBlocks, limit, cursor) : 0;
  }

  /**
   * Deletes the entries below an ID.
   *
   * @param wholeBlocks whether to delete only whole blocks of entries
   * @param limit how many entries may be deleted, block by block; 0: all
   * @return how many were deleted
   */
  public long trimBelow(long ms, long seq, boolean wholeBlocks, long limit) {
    return keyEntry.exists() ? blocks.trim(true, 0, ms, seq, wholeBlocks, limit, cursor) : 0;
  }

  /** Decides whether an entry may be trimmed; if so, it also handles references to the entry. */
  @FunctionalInterface
  public interface Trimming {
    boolean allows(long ms, long seq);
  }

  /**
   * Deletes the oldest entries that may be deleted, block by block.
   *
   * @param byId whether to delete entries below an ID, instead of those in excess of {@code length}
   * @param limit how many entries may be deleted, block by block; 0: as many as needed
   * @return how many were deleted
   */
  public long trimAllowed(
      boolean byId, long length, long ms, long seq, long limit, Trimming trimming) {
    return keyEntry.exists()
        ? blocks.trimAllowed(byId, length, ms, seq, limit, trimming, cursor)
        : 0;
  }

  /**
   * Moves a stream that has grown large into its own arena, or moves one that has shrunk back into
   * the shared arena.
   */
  public void rehome() {
    settle();
    if (keyEntry.requiresRedis88()) {
      partition.setRequiresRedis88(keyEntry, requiresRedis88());
    }
  }

  /** Whether any of the stream's consumer groups has a consumer. */
  public boolean hasConsumers() {
    return IntStream.range(0, groupCount()).anyMatch(i -> groupAt(i).consumerCount() > 0);
  }

  /**
   * Whether the stream needs Redis 8.8 or later, because it has idempotent IDs or entries released
   * by XNACK.
   */
  public boolean requiresRedis88() {
    boolean requiresRedis88 = producers.exists();
    for (int i = 0; i < groupCount() && !requiresRedis88; i++) {
      requiresRedis88 = groupAt(i).releasedCount() > 0;
    }
    return requiresRedis88;
  }

  // ---- groups

  public int groupCount() {
    return keyEntry.exists() ? groups.size() : 0;
  }

  /**
   * Returns the n-th consumer group in name order. The flyweight is valid until another group is
   * requested.
   */
  public ConsumerGroup groupAt(int rank) {
    return group.at(groups.get(rank));
  }

  /**
   * Returns the consumer group with this name, or null if there is none. The flyweight is valid
   * until another group is requested.
   */
  public @Nullable ConsumerGroup group(ByteBuffer name, int off, int len) {
    int address = keyEntry.exists() ? groups.find(name, off, len) : 0;
    return address == 0 ? null : group.at(address);
  }

  /** Creates a group, whose name must be new, and the stream if necessary. */
  public ConsumerGroup createGroup(
      ByteBuffer name, int off, int len, long ms, long seq, long read) {
    if (!keyEntry.exists()) {
      create();
    }
    group.at(groups.add(-1 - groups.rank(name, off, len), name, off, len));
    group.setLastId(ms, seq);
    group.setEntriesRead(read);
    return group;
  }

  /** Deletes the group with a name; false when there is none. */
  public boolean destroyGroup(ByteBuffer name, int off, int len) {
    int rank = groups.rank(name, off, len);
    if (rank < 0) {
      return false;
    }
    groupAt(rank).free();
    groups.remove(rank);
    return true;
  }

  /**
   * The entries-read count of a consumer group whose last delivered ID is the given one, or {@link
   * ConsumerGroup#UNKNOWN}.
   */
  public long entriesReadAt(long ms, long seq) {
    long added = entriesAdded();
    if (added == 0) {
      return 0;
    }
    int toLast = -compareLast(ms, seq);
    if (toLast == 0 || (size() == 0 && toLast < 0)) {
      return added;
    }
    boolean isBehindGap = (ms | seq) == 0 || compareIds(ms, seq, deletedMs(), deletedSeq()) >= 0;
    int toFirst = compareIds(ms, seq, firstMs(), firstSeq());
    if (toLast > 0 || !isBehindGap || !isWhole() || toFirst > 0) {
      return ConsumerGroup.UNKNOWN;
    }
    return added - size() + (toFirst == 0 ? 1 : 0);
  }

  /** Whether entries have only been deleted from the front. */
  private boolean isWhole() {
    return (deletedMs() | deletedSeq()) == 0
        || compareIds(deletedMs(), deletedSeq(), firstMs(), firstSeq()) < 0;
  }

  /** Whether an entry at or after an ID has been deleted. */
  private boolean hasGapFrom(long ms, long seq) {
    return size() > 0
        && (deletedMs() | deletedSeq()) != 0
        && compareIds(ms, seq, deletedMs(), deletedSeq()) <= 0;
  }

  /**
   * The entries-read count that a consumer group will have after the given new entry is delivered
   * to it.
   */
  public long entriesReadWith(ConsumerGroup group, long ms, long seq) {
    long read = group.entriesRead();
    boolean counts =
        read != ConsumerGroup.UNKNOWN
            && compareIds(group.lastMs(), group.lastSeq(), firstMs(), firstSeq()) >= 0
            && !hasGapFrom(group.lastMs(), group.lastSeq());
    return counts ? read + 1 : entriesReadAt(ms, seq);
  }

  /** How many entries a group has not read yet, or {@link ConsumerGroup#UNKNOWN}. */
  public long lag(ConsumerGroup group) {
    if (entriesAdded() == 0 || size() == 0) {
      return 0;
    }
    long ms = group.lastMs();
    long seq = group.lastSeq();
    if (compareIds(ms, seq, firstMs(), firstSeq()) < 0
        && compareIds(deletedMs(), deletedSeq(), firstMs(), firstSeq()) < 0) {
      return size();
    }
    long read = group.entriesRead();
    if (read == ConsumerGroup.UNKNOWN || hasGapFrom(ms, seq)) {
      read = entriesReadAt(ms, seq);
    }
    return read == ConsumerGroup.UNKNOWN ? read : entriesAdded() - read;
  }

  /** Whether the entry is still pending in a group, or has not been delivered to it yet. */
  public boolean isReferenced(long ms, long seq) {
    for (int i = groupCount() - 1; i >= 0; i--) {
      ConsumerGroup one = groupAt(i);
      if (compareIds(ms, seq, one.lastMs(), one.lastSeq()) > 0 || one.findPending(ms, seq)) {
        return true;
      }
    }
    return false;
  }

  /** Removes a pending entry from all groups; false when no group had it. */
  public boolean removeReferences(long ms, long seq) {
    boolean any = false;
    for (int i = groupCount() - 1; i >= 0; i--) {
      ConsumerGroup one = groupAt(i);
      if (one.findPending(ms, seq)) {
        one.removePending();
        any = true;
      }
    }
    return any;
  }

  // ---- the whole stream

  /**
   * Passes copies of the stream's blocks to a callback, in order. Deleted entries keep only their
   * IDs.
   */
  public void exportBlocks(Consumer<byte[]> to) {
    blocks.export(to);
  }

  /**
   * Appends a block from {@link #exportBlocks}, which is not checked, and returns where it ends.
   * The stream's IDs stay as they are.
   */
  public int importBlock(ByteBuffer a, int at) {
    settle();
    return blocks.importBlock(a, at);
  }

  @Override
  public void copyTo(OverflowBlocks to) {
    blocks.copyTo(to);
    NameTable copies = new NameTable(to, ConsumerGroup.NAME).at(0, GROUPS);
    ConsumerGroup copy = new ConsumerGroup(to);
    for (int i = 0; i < groups.size(); i++) {
      ConsumerGroup one = groupAt(i);
      copy.at(copies.add(i, one.nameBytes(), one.nameOffset(), one.nameLength()));
      one.copyTo(copy);
    }
    producers.copyTo(new StreamProducers(to, PRODUCERS));
  }

  @Override
  public void freeParts() {
    new StreamBlocks(overflow).free();
    new StreamProducers(overflow, PRODUCERS).free();
    NameTable table = new NameTable(overflow, ConsumerGroup.NAME).at(0, GROUPS);
    ConsumerGroup one = new ConsumerGroup(overflow);
    while (table.size() > 0) {
      int last = table.size() - 1;
      one.at(table.get(last)).free();
      table.remove(last);
    }
  }

  @Override
  public boolean relocateParts(DefragCursor from) {
    return from.each(
        3,
        section ->
            switch (section) {
              case 0 -> blocks.relocate(from);
              case 1 -> producers.relocate(from);
              default ->
                  from.each(groups.size(), i -> group.at(groups.relocate(i, from)).relocate(from));
            });
  }
}
