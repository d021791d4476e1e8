package io.hydrion.module.search.service;

import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import io.hydrion.util.Slots;
import java.nio.ByteBuffer;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Scans a database and indexes the keys that a search index covers. The scan runs in short steps,
 * which any thread may perform. Its position within a shard is guarded by that shard's lock. Keys
 * written during the scan are indexed by their writers, and indexing a key twice is cheap.
 */
final class IndexScan {
  /**
   * The work units per scan step, which takes about 300 µs. Each hash bucket and each key counts as
   * one unit.
   */
  private static final int STEP = 2048;

  private static final int DOCUMENT_WORK = 64;
  private static final int BYTES_PER_WORK = 8;

  private final Keyspace keyspace;
  private final LiveIndex live;
  private final int readyFields;

  /** The shards that background threads are working on, one bit each. */
  private final AtomicLong claimed = new AtomicLong();

  /**
   * The scan's progress in each shard: the number of hash slots completed, and the cursor within
   * the next slot.
   */
  private final AtomicIntegerArray slots;

  private final long[] cursors;
  private final AtomicInteger slotsDone = new AtomicInteger();

  IndexScan(Keyspace keyspace, LiveIndex live, int readyFields) {
    this.readyFields = readyFields;
    this.keyspace = keyspace;
    this.live = live;
    slots = new AtomicIntegerArray(keyspace.shardCount());
    cursors = new long[keyspace.shardCount()];
  }

  /**
   * Returns the number of leading schema fields that were already fully indexed before this scan,
   * or 0 for a new index.
   */
  int readyFields() {
    return readyFields;
  }

  /** Returns the completed fraction of the scan, from 0 to 1. */
  double progress() {
    return (double) slotsDone.get() / Slots.COUNT;
  }

  /** Returns a shard that is not fully scanned yet, or null if the scan is complete. */
  @Nullable Shard nextShard() {
    long shards = unfinishedShards();
    return shards == 0 ? null : keyspace.shard(Long.numberOfTrailingZeros(shards));
  }

  /** Returns a bit mask of the shards that are not fully scanned yet. */
  long unfinishedShards() {
    long shards = 0;
    for (int i = 0; i < slots.length(); i++) {
      shards |= slots.get(i) < keyspace.shard(i).slots() ? 1L << i : 0;
    }
    return shards;
  }

  /**
   * Claims an unfinished shard until {@link #release}, or returns null if none is available. Claims
   * are exclusive because two scan threads alternating on one shard would starve its clients of the
   * lock.
   */
  @Nullable Shard claim() {
    for (long rest = unfinishedShards(); rest != 0; rest &= rest - 1) {
      long bit = Long.lowestOneBit(rest);
      if ((claimed.getAndUpdate(shards -> shards | bit) & bit) == 0) {
        return keyspace.shard(Long.numberOfTrailingZeros(bit));
      }
    }
    return null;
  }

  void release(Shard shard) {
    claimed.getAndUpdate(shards -> shards & ~(1L << shard.index()));
  }

  /**
   * Scans the next batch of keys in a shard, and returns the work units used. The caller holds the
   * shard's lock.
   */
  long step(Shard shard, long now) {
    int index = shard.index();
    Partition partition = shard.partition(live.database());
    long[] work = {0};
    int done = slots.get(index);
    Entry entry = new Entry();
    while (done < shard.slots() && work[0] < STEP) {
      int slot = shard.firstSlot() + done;
      long cursor = 0;
      if (partition != null && partition.slotSize(slot) > 0) {
        cursor =
            partition
                .scanner()
                .scanOnce(
                    slot,
                    cursors[index],
                    entry,
                    key -> work[0] += visit(partition, key, now),
                    () -> ++work[0] < STEP);
      }
      cursors[index] = cursor;
      done += cursor == 0 ? 1 : 0;
    }
    slotsDone.addAndGet(done - slots.get(index));
    slots.set(index, done);
    return work[0];
  }

  private long visit(Partition partition, Entry key, long now) {
    if (key.isString()
        || !live.covers(ByteBuffer.wrap(key.keyBytes()), key.keyOffset(), key.keyLength())) {
      return 1;
    }
    long work = DOCUMENT_WORK + partition.bytesOf(key) / BYTES_PER_WORK;
    live.update(key.copyKey(), shardOf(key), now);
    return work;
  }

  private Shard shardOf(Entry key) {
    return keyspace.shardOfSlot(key.slot());
  }
}
