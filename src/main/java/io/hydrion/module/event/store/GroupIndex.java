package io.hydrion.module.event.store;

import io.hydrion.module.event.index.EventIndex;
import io.hydrion.module.event.segment.Digest;
import io.hydrion.module.event.segment.EventRecord;
import java.io.IOException;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongSupplier;
import java.util.function.ObjLongConsumer;

/**
 * Finds the records of consumer groups. For each {@link GroupLog}, the index holds two numbers like
 * tombstones, so it does not grow with a group's traffic. Thread-safe.
 */
final class GroupIndex {
  private static final int END = 0;
  private static final int BASE = 1;

  /** The number of backups and full syncs that are reading the event log. */
  final AtomicInteger copies = new AtomicInteger();

  /**
   * The positions of damaged records that are known to be those of groups, so that no event is lost
   * there. Loading a group adds at most two.
   */
  final Set<Long> damaged = ConcurrentHashMap.newKeySet();

  private final EventIndex index;
  private final LongSupplier logEnd;

  GroupIndex(EventIndex index, LongSupplier logEnd) {
    this.index = index;
    this.logEnd = logEnd;
  }

  /** Passes the index entries for a group's record to the consumer. */
  static void add(
      EventIndex index, Digest group, long position, long version, ObjLongConsumer<Digest> to) {
    to.accept(endKey(index.seed()), position + 1);
    to.accept(endKey(group), position + 1);
    if (version == 0) {
      to.accept(group.ofGroup(BASE), position + 1);
    }
  }

  static Digest endKey(Digest group) {
    return group.ofGroup(END);
  }

  /** Whether the store has ever had a consumer group. */
  boolean isUsed() throws IOException {
    return end(index.seed()) > 0;
  }

  /** The position after a group's last record; 0 if it has none. */
  long end(Digest group) throws IOException {
    return index.deletedBefore(endKey(group));
  }

  /** The position of a group's last base record; -1 if it has none. */
  long base(Digest group) throws IOException {
    return index.deletedBefore(group.ofGroup(BASE)) - 1;
  }

  /** Whether a later base record replaces a record, here and in every copy that is being made. */
  boolean isObsolete(EventRecord record) throws IOException {
    long base = base(record.stream(index.seed()));
    // The order matters: a copy that begins after the last test includes the base record.
    return record.position() < base && base < logEnd.getAsLong() && copies.get() == 0;
  }
}
