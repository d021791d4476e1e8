package io.hydrion.store.stream;

import io.hydrion.store.AggregateValue;
import io.hydrion.store.OverflowBlocks;
import io.hydrion.store.arena.DefragCursor;
import io.hydrion.store.index.IdTree;
import io.hydrion.store.index.NameTable;
import io.hydrion.util.Buffers;
import java.nio.ByteBuffer;

/**
 * The idempotent IDs with which producers have marked a stream's entries, so that none is added
 * twice. They are kept by producer, for a limited time and up to a limited number. A flyweight that
 * belongs to a stream.
 */
public final class StreamProducers {
  /*
   * A block, whose address is in the stream's root (0: there is none):
   *   4 bytes   for how many seconds an ID is kept
   *   4 bytes   how many IDs are kept per producer
   *   8 bytes   how many IDs have ever been added
   *   8 bytes   how many duplicate entries have been detected
   *   4 bytes   address of the table of producers
   *   4 bytes   unused
   *
   * The block of a producer: the name's length (4), the address of the table of its IDs (4), the
   * header of the tree from entry IDs to the addresses of its IDs (16), the name. The block of an
   * ID: its length (4), unused (4), the ID of the entry (16), the ID itself.
   */
  private static final int DURATION = 0;
  private static final int SIZE_MAX = 4;
  private static final int ADDED = 8;
  private static final int DUPLICATES = 16;
  private static final int TABLE = 24;
  private static final int BLOCK_BYTES = 32;

  private static final int IDS = 4;
  private static final int QUEUE = 8;
  private static final int PRODUCER_NAME = QUEUE + IdTree.HEAD_BYTES;

  private static final int ENTRY_ID = 8;
  private static final int ID_NAME = ENTRY_ID + 16;

  /** Receives the idempotent ID of an entry. */
  @FunctionalInterface
  public interface Visitor {
    void visit(ByteBuffer id, int off, int len, long ms, long seq);
  }

  /**
   * A producer's idempotent ID to add, with the retention settings to use if the stream has none
   * yet.
   */
  public record NewId(byte[] producer, byte[] id, int seconds, int sizeMax) {}

  private final OverflowBlocks overflow;
  private final int field;
  private final NameTable producers;
  private final NameTable ids;
  private final IdTree queue;

  /**
   * @param field the offset in the stream's root at which the address of the producer data is
   *     stored
   */
  StreamProducers(OverflowBlocks overflow, int field) {
    this.overflow = overflow;
    this.field = field;
    producers = new NameTable(overflow, PRODUCER_NAME);
    ids = new NameTable(overflow, ID_NAME);
    queue = new IdTree(overflow, 4);
  }

  private int block() {
    return overflow.getInt(field);
  }

  /** Whether the stream has ever had idempotent IDs or settings for them. */
  public boolean exists() {
    return block() != 0;
  }

  private long getLong(int at) {
    int block = block();
    return Buffers.getLong(overflow.chunk(block), overflow.offset(block) + at);
  }

  private void putLong(int at, long value) {
    int block = block();
    Buffers.putLong(overflow.chunk(block), overflow.offset(block) + at, value);
  }

  private int getInt(int at) {
    int block = block();
    return Buffers.getInt(overflow.chunk(block), overflow.offset(block) + at);
  }

  /** How long an idempotent ID is retained, in seconds. */
  public int duration() {
    return getInt(DURATION);
  }

  /** The maximum number of idempotent IDs retained per producer. */
  public int sizeMax() {
    return getInt(SIZE_MAX);
  }

  /** The total number of idempotent IDs ever added to the stream. */
  public long added() {
    return getLong(ADDED);
  }

  /** How many duplicate entries have been detected. */
  public long duplicates() {
    return getLong(DUPLICATES);
  }

  public void setCounts(long added, long duplicates) {
    putLong(ADDED, added);
    putLong(DUPLICATES, duplicates);
  }

  /**
   * Sets how long idempotent IDs are retained and how many per producer, allocating the producer
   * data if necessary.
   */
  public void configure(int seconds, int most) {
    if (block() == 0) {
      int made = overflow.allocate(BLOCK_BYTES);
      ByteBuffer a = overflow.chunk(made);
      int at = overflow.offset(made);
      Buffers.fill(a, at, at + BLOCK_BYTES, (byte) 0);
      overflow.putInt(field, made);
      overflow.markRequiresRedis88();
    }
    int block = block();
    Buffers.putInt(overflow.chunk(block), overflow.offset(block) + DURATION, seconds);
    Buffers.putInt(overflow.chunk(block), overflow.offset(block) + SIZE_MAX, most);
  }

  // ---- IDs

  private NameTable producers() {
    return producers.at(block(), TABLE);
  }

  public int producerCount() {
    return exists() ? producers().size() : 0;
  }

  /** Counts a producer's idempotent IDs whose stream entries have a timestamp after {@code ms}. */
  public long idCountAfter(int rank, long ms) {
    long count = 0;
    queue.at(producers().get(rank), QUEUE);
    for (boolean more = queue.ceiling(ms + 1, 0); more; more = queue.next()) {
      count++;
    }
    return count;
  }

  /** Returns the address of the producer with this name, or 0 if there is none. */
  private int producer(ByteBuffer name, int off, int len) {
    return exists() ? producers().find(name, off, len) : 0;
  }

  /** The address of an idempotent ID of a producer, or 0. */
  public int find(ByteBuffer of, int ofAt, int ofLen, byte[] id, int at, int len) {
    int producer = producer(of, ofAt, ofLen);
    return producer == 0 ? 0 : ids.at(producer, IDS).find(ByteBuffer.wrap(id), at, len);
  }

  /**
   * The milliseconds part of the stream entry ID for an idempotent ID returned by {@link #find}.
   */
  public long ms(int found) {
    return Buffers.getLong(overflow.chunk(found), overflow.offset(found) + ENTRY_ID);
  }

  public long seq(int found) {
    return Buffers.getLong(overflow.chunk(found), overflow.offset(found) + ENTRY_ID + 8);
  }

  public void countDuplicate() {
    putLong(DUPLICATES, duplicates() + 1);
  }

  /** Stores the idempotent ID of a new entry. The first one brings the stream's settings. */
  public void add(NewId next, long ms, long seq) {
    if (!exists()) {
      configure(next.seconds, next.sizeMax);
    }
    ByteBuffer producer = ByteBuffer.wrap(next.producer);
    add(producer, 0, next.producer.length, ByteBuffer.wrap(next.id), 0, next.id.length, ms, seq);
  }

  /**
   * Stores a producer's idempotent ID for an entry. The ID must be new. It replaces another one of
   * the producer for that entry. If there are too many IDs, the oldest is removed.
   */
  public void add(
      ByteBuffer of, int ofAt, int ofLen, ByteBuffer id, int at, int len, long ms, long seq) {
    int producer = producer(of, ofAt, ofLen);
    if (producer == 0) {
      producer = producers().add(-1 - producers().rank(of, ofAt, ofLen), of, ofAt, ofLen);
    }
    int marked = ids.at(producer, IDS).add(-1 - ids.rank(id, at, len), id, at, len);
    if (!queue.at(producer, QUEUE).insert(ms, seq)) {
      removeId(producer, Buffers.getInt(queue.bytes(), queue.value()));
    }
    Buffers.putInt(queue.bytes(), queue.value(), marked);
    Buffers.putLong(overflow.chunk(marked), overflow.offset(marked) + ENTRY_ID, ms);
    Buffers.putLong(overflow.chunk(marked), overflow.offset(marked) + ENTRY_ID + 8, seq);
    putLong(ADDED, added() + 1);
    if (queue.size() > sizeMax()) {
      removeOldest(producer);
    }
  }

  private void removeOldest(int producer) {
    boolean found = queue.at(producer, QUEUE).first();
    assert found;
    int marked = Buffers.getInt(queue.bytes(), queue.value());
    queue.remove();
    removeId(producer, marked);
  }

  private void removeId(int producer, int marked) {
    ByteBuffer a = overflow.chunk(marked);
    int name = overflow.offset(marked) + ID_NAME;
    ids.at(producer, IDS).remove(ids.rank(a, name, ids.nameLength(marked)));
  }

  /**
   * Expires a producer's idempotent IDs up to the given time. Each call also expires those of one
   * other producer, round-robin, so that inactive producers are cleaned up too.
   */
  public void expire(ByteBuffer of, int ofAt, int ofLen, long untilMs) {
    int count = producerCount();
    if (count == 0) {
      return;
    }
    int rank = producers().rank(of, ofAt, ofLen);
    int other = (int) Math.floorMod(added(), (long) count);
    if (rank >= 0) {
      expire(rank, untilMs);
    }
    if (other != rank && other < producerCount()) {
      expire(other, untilMs);
    }
  }

  private void expire(int rank, long untilMs) {
    int producer = producers().get(rank);
    while (queue.at(producer, QUEUE).first() && Long.compareUnsigned(queue.ms(), untilMs) <= 0) {
      removeOldest(producer);
    }
    if (queue.at(producer, QUEUE).size() == 0) {
      producers().remove(rank);
    }
  }

  /** Removes a producer's idempotent ID, if present, along with all its older IDs. */
  public void forget(ByteBuffer of, int ofAt, int ofLen, byte[] id) {
    while (find(of, ofAt, ofLen, id, 0, id.length) != 0) {
      removeOldest(producer(of, ofAt, ofLen));
    }
  }

  /** Removes all idempotent IDs, but keeps the statistics. */
  public void clear() {
    for (int i = producerCount() - 1; i >= 0; i--) {
      int producer = producers().get(i);
      while (queue.at(producer, QUEUE).size() > 0) {
        removeOldest(producer);
      }
      producers().remove(i);
    }
  }

  // ---- all producers

  /** The buffer that contains the name of the n-th producer in name order. */
  public ByteBuffer nameBytes(int rank) {
    return overflow.chunk(producers().get(rank));
  }

  public int nameOffset(int rank) {
    return overflow.offset(producers().get(rank)) + PRODUCER_NAME;
  }

  public int nameLength(int rank) {
    return producers().nameLength(producers().get(rank));
  }

  /** How many IDs of a producer are stored. */
  public long idCount(int rank) {
    return queue.at(producers().get(rank), QUEUE).size();
  }

  /** Passes the IDs of a producer to the visitor, oldest first. */
  public void forEach(int rank, Visitor visitor) {
    queue.at(producers().get(rank), QUEUE);
    for (boolean more = queue.first(); more; more = queue.next()) {
      int marked = Buffers.getInt(queue.bytes(), queue.value());
      ByteBuffer a = overflow.chunk(marked);
      int name = overflow.offset(marked) + ID_NAME;
      visitor.visit(a, name, ids.nameLength(marked), queue.ms(), queue.seq());
    }
  }

  /** Copies the idempotent IDs, settings and statistics to a stream under construction. */
  void copyTo(StreamProducers to) {
    if (!exists()) {
      return;
    }
    to.configure(duration(), sizeMax());
    for (int i = 0; i < producerCount(); i++) {
      ByteBuffer name = ByteBuffer.wrap(Buffers.copy(nameBytes(i), nameOffset(i), nameLength(i)));
      forEach(i, (a, at, n, ms, seq) -> to.add(name, 0, name.capacity(), a, at, n, ms, seq));
    }
    to.setCounts(added(), duplicates());
  }

  /** Frees all blocks. */
  void free() {
    if (exists()) {
      clear();
      overflow.free(block(), BLOCK_BYTES);
      overflow.putInt(field, 0);
    }
  }

  /**
   * Defragments the producers and their idempotent IDs. See {@link AggregateValue#relocateParts}.
   */
  boolean relocate(DefragCursor cursor) {
    if (exists()) {
      overflow.putInt(field, overflow.relocate(block(), BLOCK_BYTES, cursor));
    }
    return cursor.each(
        producerCount(),
        rank -> {
          int producer = producers().relocate(rank, cursor);
          ids.at(producer, IDS);
          return queue.at(producer, QUEUE).relocate(cursor, () -> relocateId(cursor));
        });
  }

  private void relocateId(DefragCursor cursor) {
    int marked = Buffers.getInt(queue.bytes(), queue.value());
    int rank =
        ids.rank(overflow.chunk(marked), overflow.offset(marked) + ID_NAME, ids.nameLength(marked));
    Buffers.putInt(queue.bytes(), queue.value(), ids.relocate(rank, cursor));
  }
}
