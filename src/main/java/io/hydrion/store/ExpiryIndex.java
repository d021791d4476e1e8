package io.hydrion.store;

import io.hydrion.store.arena.Arena;
import io.hydrion.store.arena.DefragStep;
import it.unimi.dsi.fastutil.ints.Int2LongMap;
import it.unimi.dsi.fastutil.ints.Int2LongOpenHashMap;
import it.unimi.dsi.fastutil.longs.LongArrayList;
import java.util.Arrays;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The keys of a partition that have a deadline: an index of their own, and for each slot the
 * earliest possible deadline. Not thread-safe: the shard's lock guards it; its statistics may be
 * read without it.
 */
final class ExpiryIndex {
  /*
   * A slot with something due must be scanned to find it, and one with many keys or a large hash
   * nearly always has. So each slot has a token bucket for scanning in vain: for the keys and fields
   * that a scan visits, less the bytes that it frees. A rare expiry is found at once, a wave is
   * removed at full speed, and only a trickle among very many others waits.
   */
  private static final long BURST_SCANS = 500_000;

  /** A slot whose scan wastes less than this never rests. */
  private static final int WASTE_FREE = 200;

  /** The time at which a scan ignores the slots' limits. */
  static final long UNPACED = Long.MAX_VALUE;

  private final int slotMask;
  private final int scansPerMilli;

  /** The index of the expiring keys. Null until the first key is added. */
  private @Nullable KeyIndex index;

  /**
   * For each slot, a lower bound on the expiry times of its keys. Used only if {@link #index} is
   * not null.
   */
  private long[] soonest = {};

  private int size;

  // Where the last scan stopped.
  private int slot;
  private long cursor;
  private long min = Partition.NEVER;
  private long wastedWork;

  /** The monotonic time from which a slot may be scanned again. Most slots have none. */
  private final Int2LongMap restsUntil = new Int2LongOpenHashMap(0);

  private ExpiryIndex(int slots, int scansPerMilli) {
    slotMask = slots - 1;
    this.scansPerMilli = scansPerMilli;
    restsUntil.defaultReturnValue(Long.MIN_VALUE);
  }

  /** Each key that a scan visits costs two cache misses, so the rate is low. */
  static ExpiryIndex ofKeys(int slots) {
    return new ExpiryIndex(slots, 5);
  }

  static ExpiryIndex ofFields(int slots) {
    return new ExpiryIndex(slots, 50);
  }

  /** The number of keys in the expiry index. */
  int size() {
    return size;
  }

  /** The bytes that the index's hash tables occupy in the arena. */
  long tableBytes() {
    KeyIndex there = index;
    return there == null ? 0 : there.tableBytes();
  }

  /** The index memory per key in the given slot, in bytes. */
  long shareBytes(int ofSlot) {
    return index == null ? 0 : index.shareBytes(ofSlot);
  }

  /** Returns the underlying index, for sampling random keys. It must contain at least one key. */
  KeyIndex index() {
    KeyIndex there = index;
    if (there == null) {
      throw new IllegalStateException();
    }
    return there;
  }

  /** Adds an element that is not present yet. */
  void add(Arena arena, int toSlot, long element, long at) {
    KeyIndex to = index;
    if (to == null) {
      to = new KeyIndex(arena, slotMask + 1);
      soonest = new long[slotMask + 1];
      Arrays.fill(soonest, Partition.NEVER);
      index = to;
    }
    to.insert(toSlot, element);
    size++;
    lowerDeadline(toSlot, at);
  }

  /**
   * Lowers a slot's earliest expiry time to {@code at} if that is sooner. Does not add a key to the
   * index.
   */
  void lowerDeadline(int ofSlot, long at) {
    if (at < soonest[ofSlot]) {
      soonest[ofSlot] = at;
    }
  }

  void remove(int fromSlot, long element) {
    KeyIndex from = index();
    from.remove(fromSlot, from.positionOf(fromSlot, element));
    size--;
  }

  /** Updates the index element of a record that has moved to another address. */
  void replace(int ofSlot, long old, long element) {
    index().replace(ofSlot, index().positionOf(ofSlot, old), element);
  }

  void relocate(int ofSlot, DefragStep step) {
    if (index != null) {
      index.relocate(ofSlot, step);
    }
  }

  /** Receives elements whose deadline has passed; may change the partition. */
  @FunctionalInterface
  interface Due {
    /** Handles an expired element. Returns the amount of work done, at least 1. */
    int fallsDue(int slot, long element);
  }

  /**
   * Continues where the last scan stopped, until all slots have been scanned once or about {@code
   * most} work has been done.
   *
   * @param paceMillis the monotonic time, or {@link #UNPACED}
   * @param memory returns the bytes that the partition holds
   * @param time returns an element's deadline
   * @return the work done; less than {@code most} when all slots have been scanned
   */
  int walk(
      long now, long paceMillis, int most, LongSupplier memory, LongUnaryOperator time, Due due) {
    int done = 0;
    LongArrayList elements = new LongArrayList();
    // Collects the expired elements, and tracks the earliest deadline among the others.
    LongConsumer sieve =
        element -> {
          long at = time.applyAsLong(element);
          wastedWork++;
          if (at <= now) {
            elements.add(element);
          } else if (at < min) {
            min = at;
          }
        };
    // If this scan resumes in the middle of a slot, visit that slot again at the end, because keys
    // in its first part may have expired since the previous call.
    int last = cursor == 0 ? slotMask : slotMask + 1;
    for (int steps = 0; steps <= last && done < most && index != null; ) {
      int at = slot;
      if (index.size(at) == 0
          || (cursor == 0 && (soonest[at] > now || restsUntil.get(at) > paceMillis))) {
        nextSlot();
        steps++;
        continue;
      }
      if (cursor == 0) {
        soonest[at] = Partition.NEVER;
        min = Partition.NEVER;
        wastedWork = 0;
      }
      elements.clear();
      cursor = index.scan(at, cursor, sieve);
      done++;
      if (cursor == 0) {
        lowerDeadline(at, min);
        nextSlot();
        steps++;
      }
      for (int i = 0; i < elements.size(); i++) {
        long before = memory.getAsLong();
        int work = due.fallsDue(at, elements.getLong(i));
        done += work;
        wastedWork += work - (before - memory.getAsLong());
      }
      if (cursor == 0 && wastedWork >= WASTE_FREE && paceMillis != UNPACED) {
        long from = Math.max(restsUntil.get(at), paceMillis - BURST_SCANS / scansPerMilli);
        restsUntil.put(at, from + wastedWork / scansPerMilli);
      }
    }
    return done;
  }

  private void nextSlot() {
    slot = (slot + 1) & slotMask;
    cursor = 0;
  }
}
