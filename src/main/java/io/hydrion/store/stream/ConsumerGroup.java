package io.hydrion.store.stream;

import io.hydrion.store.AggregateValue;
import io.hydrion.store.OverflowBlocks;
import io.hydrion.store.arena.DefragCursor;
import io.hydrion.store.index.IdTree;
import io.hydrion.store.index.NameTable;
import io.hydrion.util.Buffers;
import it.unimi.dsi.fastutil.ints.Int2IntOpenHashMap;
import java.nio.ByteBuffer;

/**
 * A consumer group of a stream: its last delivered ID, its consumers, and the pending entries,
 * which have been delivered to them but not acknowledged. A flyweight, pointed at a group by {@link
 * StreamValue}. A consumer is identified by the address of its block, which is valid until the
 * stream is changed in another way or its lock is released.
 */
public final class ConsumerGroup {
  /*
   * The block of a group: the name's length (4), the address of the table of its consumers (4), the
   * last delivered ID (16), the number of entries read or -1 if unknown (8), the header of the tree
   * of all pending entries (16), that of the tree of their times (16), whether that tree exists
   * (4), unused (4), the name.
   *
   * The block of a consumer: the name's length (4), unused (4), when it was last seen (8), when it
   * was last active (8), the header of the tree of its pending entries, without values (16), the
   * name.
   *
   * The value of a pending entry: its consumer (4), 0 if XNACK has released it; when it was last
   * delivered (8); its delivery count (8).
   *
   * The tree of times orders the pending entries by their last delivery, then by a number that
   * grows with their IDs: the next free one, starting at keyOf(id). Its value is the ID (16). Only
   * XREADGROUP's CLAIM needs this tree, so it is built on first use.
   */
  private static final int CONSUMERS = 4;
  private static final int LAST_ID = 8;
  private static final int READ = 24;
  private static final int PENDING = 32;
  private static final int TIMES = PENDING + IdTree.HEAD_BYTES;
  private static final int HAS_TIMES = TIMES + IdTree.HEAD_BYTES;
  static final int NAME = HAS_TIMES + 8;

  /** About what an entry of the index by delivery time takes. */
  private static final int TIME_BYTES = 48;

  private static final int SEEN = 8;
  private static final int ACTIVE = 16;
  private static final int OWN = 24;
  private static final int CONSUMER_NAME = OWN + IdTree.HEAD_BYTES;

  private static final int DELIVERED = 4;
  private static final int DELIVERIES = 12;
  private static final int PENDING_BYTES = 20;

  /**
   * Defragmentation does not move a consumer with more pending entries than this, because each of
   * them stores the consumer's address.
   */
  private static final int RELOCATED_PENDING_MAX = 4096;

  /** The value of {@link #entriesRead} when it is unknown. */
  public static final long UNKNOWN = -1;

  private final OverflowBlocks overflow;
  private final NameTable consumers;
  private final IdTree pending;
  private final IdTree own;
  private final IdTree times;
  private int block;

  ConsumerGroup(OverflowBlocks overflow) {
    this.overflow = overflow;
    consumers = new NameTable(overflow, CONSUMER_NAME);
    pending = new IdTree(overflow, PENDING_BYTES);
    own = new IdTree(overflow, 0);
    times = new IdTree(overflow, 16);
  }

  /** Points this flyweight at the consumer group stored at an address. */
  ConsumerGroup at(int address) {
    block = address;
    consumers.at(address, CONSUMERS);
    pending.at(address, PENDING);
    times.at(address, TIMES);
    return this;
  }

  private long getLong(int ofBlock, int field) {
    return Buffers.getLong(overflow.chunk(ofBlock), overflow.offset(ofBlock) + field);
  }

  private void putLong(int ofBlock, int field, long value) {
    Buffers.putLong(overflow.chunk(ofBlock), overflow.offset(ofBlock) + field, value);
  }

  /** The buffer that contains the group's name. */
  public ByteBuffer nameBytes() {
    return overflow.chunk(block);
  }

  public int nameOffset() {
    return overflow.offset(block) + NAME;
  }

  public int nameLength() {
    return consumers.nameLength(block);
  }

  /** The milliseconds part of the group's last delivered ID. */
  public long lastMs() {
    return getLong(block, LAST_ID);
  }

  public long lastSeq() {
    return getLong(block, LAST_ID + 8);
  }

  public void setLastId(long ms, long seq) {
    putLong(block, LAST_ID, ms);
    putLong(block, LAST_ID + 8, seq);
  }

  /** How many of the entries ever added have been read, or {@link #UNKNOWN}. */
  public long entriesRead() {
    return getLong(block, READ);
  }

  public void setEntriesRead(long n) {
    putLong(block, READ, n);
  }

  // ---- consumers

  public int consumerCount() {
    return consumers.size();
  }

  /** Returns the address of the n-th consumer in name order. */
  public int consumerAt(int rank) {
    return consumers.get(rank);
  }

  /** Returns the address of the consumer with this name, or 0 if there is none. */
  public int consumer(ByteBuffer name, int off, int len) {
    return consumers.find(name, off, len);
  }

  /** Creates a consumer, whose name must be new. */
  public int createConsumer(ByteBuffer name, int off, int len, long now) {
    int consumer = consumers.add(-1 - consumers.rank(name, off, len), name, off, len);
    setSeen(consumer, now);
    setActive(consumer, -1);
    overflow.markConsumers();
    return consumer;
  }

  /** Deletes a consumer and its pending entries. */
  public void deleteConsumer(int consumer) {
    int rank =
        consumers.rank(
            consumerNameBytes(consumer),
            consumerNameOffset(consumer),
            consumerNameLength(consumer));
    own.at(consumer, OWN);
    for (boolean more = own.first(); more; more = own.next()) {
      if (pending.find(own.ms(), own.seq())) {
        forgetTime();
        pending.remove();
      }
    }
    own.clear();
    consumers.remove(rank);
  }

  public ByteBuffer consumerNameBytes(int consumer) {
    return overflow.chunk(consumer);
  }

  public int consumerNameOffset(int consumer) {
    return overflow.offset(consumer) + CONSUMER_NAME;
  }

  public int consumerNameLength(int consumer) {
    return consumers.nameLength(consumer);
  }

  /** When the consumer last made a request, in ms since the epoch. */
  public long seen(int consumer) {
    return getLong(consumer, SEEN);
  }

  public void setSeen(int consumer, long at) {
    putLong(consumer, SEEN, at);
  }

  /** When entries were last delivered to the consumer, in ms since the epoch; -1: never. */
  public long active(int consumer) {
    return getLong(consumer, ACTIVE);
  }

  public void setActive(int consumer, long at) {
    putLong(consumer, ACTIVE, at);
  }

  /** The number of a consumer's pending entries. */
  public long pendingOf(int consumer) {
    return own.at(consumer, OWN).size();
  }

  // ---- pending entries

  /** The number of pending entries. */
  public long pendingCount() {
    return pending.size();
  }

  /** Looks up a pending entry and makes it the current one. */
  public boolean findPending(long ms, long seq) {
    return pending.find(ms, seq);
  }

  /** Finds the first pending entry at or after an ID. */
  public boolean firstPending(long ms, long seq) {
    return pending.ceiling(ms, seq);
  }

  public boolean lastPending() {
    return pending.last();
  }

  /** Moves to the next pending entry; stays at the current one when there is none. */
  public boolean nextPending() {
    return pending.next();
  }

  /**
   * Like {@link #firstPending}, but considers only one consumer's entries. The entry found becomes
   * the group's current pending entry.
   */
  public boolean firstPendingOf(int consumer, long ms, long seq) {
    return own.at(consumer, OWN).ceiling(ms, seq) && pending.find(own.ms(), own.seq());
  }

  /** Moves to the next pending entry of the consumer passed to {@link #firstPendingOf}. */
  public boolean nextPendingOfConsumer() {
    return own.next() && pending.find(own.ms(), own.seq());
  }

  public long pendingMs() {
    return pending.ms();
  }

  public long pendingSeq() {
    return pending.seq();
  }

  /** The consumer of the current pending entry; 0 when it has been released. */
  public int pendingConsumer() {
    return Buffers.getInt(pending.bytes(), pending.value());
  }

  /** When the current pending entry was last delivered, in ms since the epoch. */
  public long delivered() {
    return Buffers.getLong(pending.bytes(), pending.value() + DELIVERED);
  }

  /** How often the current pending entry has been delivered. */
  public long deliveries() {
    return Buffers.getLong(pending.bytes(), pending.value() + DELIVERIES);
  }

  /** Increments a delivery count, except for the maximum, which is permanent (XNACK's FATAL). */
  public static long incrementDeliveries(long deliveries) {
    return deliveries == Long.MAX_VALUE ? deliveries : deliveries + 1;
  }

  /** Sets when the current pending entry was last delivered, and how often. */
  public void setDelivery(long at, long deliveryCount) {
    forgetTime();
    Buffers.putLong(pending.bytes(), pending.value() + DELIVERED, at);
    Buffers.putLong(pending.bytes(), pending.value() + DELIVERIES, deliveryCount);
    indexTime();
  }

  /**
   * Releases the current pending entry, so that any consumer may claim it; it stays the current
   * one.
   */
  public void release(long deliveryCount) {
    long ms = pending.ms();
    long seq = pending.seq();
    if (pendingConsumer() != 0) {
      removeFrom(pendingConsumer(), ms, seq);
      pending.find(ms, seq);
      Buffers.putInt(pending.bytes(), pending.value(), 0);
    }
    setDelivery(0, deliveryCount);
    overflow.markRequiresRedis88();
  }

  /** Adds a pending entry without a consumer. */
  public void addReleased(long ms, long seq, long deliveryCount) {
    pending.insert(ms, seq);
    Buffers.putInt(pending.bytes(), pending.value(), 0);
    Buffers.putLong(pending.bytes(), pending.value() + DELIVERED, 0);
    Buffers.putLong(pending.bytes(), pending.value() + DELIVERIES, deliveryCount);
    indexTime();
    overflow.markRequiresRedis88();
  }

  /** The number of pending entries without a consumer. */
  public long releasedCount() {
    long owned = 0;
    for (int i = 0; i < consumerCount(); i++) {
      owned += pendingOf(consumerAt(i));
    }
    return pendingCount() - owned;
  }

  // ---- pending entries by the time of their last delivery

  private boolean hasTimes() {
    return Buffers.getInt(overflow.chunk(block), overflow.offset(block) + HAS_TIMES) != 0;
  }

  private void setHasTimes(boolean value) {
    Buffers.putInt(overflow.chunk(block), overflow.offset(block) + HAS_TIMES, value ? 1 : 0);
  }

  private static long keyOf(long ms, long seq) {
    return (ms << 20) + seq;
  }

  /**
   * Finds the group's pending entry that was delivered longest ago, starting with entries that have
   * no consumer. {@link #waitingMs} and related methods refer to it until the next change.
   */
  public boolean firstWaiting() {
    if (!hasTimes()) {
      overflow.slabs().requireRoom(TIME_BYTES * pending.size());
      setHasTimes(true);
      for (boolean more = pending.first(); more; more = pending.next()) {
        indexTime();
      }
    }
    return times.first();
  }

  public boolean nextWaiting() {
    return times.next();
  }

  public long waitingMs() {
    return Buffers.getLong(times.bytes(), times.value());
  }

  public long waitingSeq() {
    return Buffers.getLong(times.bytes(), times.value() + 8);
  }

  /**
   * When the selected pending entry was last delivered, in ms since the epoch, or 0 if it has no
   * consumer.
   */
  public long waitingSince() {
    return times.ms();
  }

  /** Adds the current pending entry to the index by delivery time, without moving the cursor. */
  private void indexTime() {
    if (!hasTimes()) {
      return;
    }
    long ms = pending.ms();
    long seq = pending.seq();
    long key = keyOf(ms, seq);
    long at = delivered();
    while (times.find(at, key)) {
      key++;
    }
    times.insert(at, key);
    Buffers.putLong(times.bytes(), times.value(), ms);
    Buffers.putLong(times.bytes(), times.value() + 8, seq);
    pending.find(ms, seq);
  }

  /**
   * Removes the current pending entry from the index by delivery time, without moving the cursor.
   */
  private void forgetTime() {
    if (!hasTimes()) {
      return;
    }
    long ms = pending.ms();
    long seq = pending.seq();
    boolean found = times.ceiling(delivered(), keyOf(ms, seq));
    while (found && (waitingMs() != ms || waitingSeq() != seq)) {
      found = times.next();
    }
    assert found;
    times.remove();
  }

  /** Adds a pending entry for a consumer, replacing any other consumer's. */
  public void addPending(long ms, long seq, int consumer, long at, long deliveryCount) {
    if (!pending.insert(ms, seq)) {
      assign(consumer);
      setDelivery(at, deliveryCount);
      return;
    }
    Buffers.putInt(pending.bytes(), pending.value(), consumer);
    Buffers.putLong(pending.bytes(), pending.value() + DELIVERED, at);
    Buffers.putLong(pending.bytes(), pending.value() + DELIVERIES, deliveryCount);
    own.at(consumer, OWN).insert(ms, seq);
    indexTime();
  }

  /** Assigns the current pending entry, which stays the current one, to a consumer. */
  public void assign(int consumer) {
    int old = pendingConsumer();
    if (old == consumer) {
      return;
    }
    long ms = pending.ms();
    long seq = pending.seq();
    own.at(consumer, OWN).insert(ms, seq);
    if (old != 0) {
      removeFrom(old, ms, seq);
    }
    pending.find(ms, seq);
    Buffers.putInt(pending.bytes(), pending.value(), consumer);
  }

  private void removeFrom(int consumer, long ms, long seq) {
    boolean found = own.at(consumer, OWN).find(ms, seq);
    assert found;
    own.remove();
  }

  /** Removes the current pending entry. */
  public void removePending() {
    forgetTime();
    if (pendingConsumer() != 0) {
      removeFrom(pendingConsumer(), pending.ms(), pending.seq());
    }
    pending.remove();
  }

  // ---- the whole group

  /** Copies everything but the name to another group, which must be empty. */
  void copyTo(ConsumerGroup to) {
    to.setLastId(lastMs(), lastSeq());
    to.setEntriesRead(entriesRead());
    Int2IntOpenHashMap copies = new Int2IntOpenHashMap();
    for (int i = 0; i < consumerCount(); i++) {
      int consumer = consumerAt(i);
      int copy =
          to.consumers.add(
              i,
              consumerNameBytes(consumer),
              consumerNameOffset(consumer),
              consumerNameLength(consumer));
      to.setSeen(copy, seen(consumer));
      to.setActive(copy, active(consumer));
      copies.put(consumer, copy);
    }
    for (boolean more = pending.first(); more; more = pending.next()) {
      if (pendingConsumer() == 0) {
        to.addReleased(pending.ms(), pending.seq(), deliveries());
        continue;
      }
      to.addPending(
          pending.ms(), pending.seq(), copies.get(pendingConsumer()), delivered(), deliveries());
    }
  }

  /** Frees the group's consumers and pending entries, but not the group's own block. */
  void free() {
    pending.clear();
    times.clear();
    while (consumerCount() > 0) {
      int last = consumerCount() - 1;
      own.at(consumers.get(last), OWN).clear();
      consumers.remove(last);
    }
  }

  /**
   * Defragments the group's consumers and pending entries, but not the group's own block. See
   * {@link AggregateValue#relocateParts}.
   */
  boolean relocate(DefragCursor cursor) {
    return cursor.each(
        2 + consumerCount(),
        section ->
            switch (section) {
              case 0 -> pending.relocate(cursor);
              case 1 -> times.relocate(cursor);
              default -> relocateConsumer(section - 2, cursor);
            });
  }

  private boolean relocateConsumer(int rank, DefragCursor cursor) {
    int old = consumers.get(rank);
    int consumer = pendingOf(old) > RELOCATED_PENDING_MAX ? old : consumers.relocate(rank, cursor);
    if (consumer != old) {
      for (boolean more = firstPendingOf(consumer, 0, 0); more; more = nextPendingOfConsumer()) {
        Buffers.putInt(pending.bytes(), pending.value(), consumer);
        cursor.step.spend(1);
      }
    }
    return own.at(consumer, OWN).relocate(cursor);
  }
}
