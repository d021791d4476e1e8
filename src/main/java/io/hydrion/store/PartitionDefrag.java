package io.hydrion.store;

import io.hydrion.memory.Fragmentation.Effort;
import io.hydrion.store.arena.Arena;
import io.hydrion.store.arena.DefragCursor;
import io.hydrion.store.arena.DefragStep;
import it.unimi.dsi.fastutil.longs.LongArrayList;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * One pass over the keys of a partition, which moves index tables, records and the blocks of values
 * out of sparse chunks. It runs in steps under the shard's lock.
 */
final class PartitionDefrag {
  /**
   * A slot with up to this many keys, none with blocks of its own, is visited at once. Reading its
   * table in order is much faster than a resumable scan.
   */
  private static final int WHOLE_SLOT_KEYS_MAX = 256;

  private final Partition partition;
  private final Shard shard;
  private final Effort effort;
  private final boolean evacuatesShared;

  /** Tests whether defragmenting a large value's dedicated arena is postponed to a later round. */
  private final Predicate<Arena> isPostponed;

  private final Entry entry = new Entry();
  private final LongArrayList bucket = new LongArrayList();

  /**
   * The keys from the most recently scanned index bucket whose values have dedicated arenas that
   * need defragmentation.
   */
  private final Queue<byte[]> largeKeys = new ArrayDeque<>();

  /**
   * The dedicated arena being defragmented, which belongs to the first key in {@link #largeKeys},
   * or null if none has been started.
   */
  private @Nullable Arena large;

  private @Nullable DefragCursor largeCursor;
  private int slot;
  private long cursor;

  private PartitionDefrag(
      Shard shard,
      Partition partition,
      Effort effort,
      boolean shared,
      Predicate<Arena> isPostponed) {
    this.isPostponed = isPostponed;
    this.shard = shard;
    this.partition = partition;
    this.effort = effort;
    evacuatesShared = shared;
  }

  /** Begins a defragmentation pass, or returns null if the partition needs none. */
  static @Nullable PartitionDefrag begin(
      Shard shard, Partition partition, Effort effort, boolean skipsChangingValues) {
    partition.ownArenas().forEach(Arena::sampleSize);
    Predicate<Arena> isPostponed = own -> skipsChangingValues && own.isResizing();
    Arena arena = partition.arena();
    boolean shared = arena.isFragmented(effort) && arena.beginEvacuation(effort);
    return shared
            || partition
                    .ownArenas()
                    .sum(own -> !isPostponed.test(own) && own.isFragmented(effort) ? 1 : 0)
                > 0
        ? new PartitionDefrag(shard, partition, effort, shared, isPostponed)
        : null;
  }

  /** Continues the defragmentation pass, and returns true when it has finished. */
  boolean advance(DefragStep step) {
    assert shard.isHeld();
    if (partition.isDropped()) {
      return true;
    }
    while (partition.arena().closeChosen(step) && !step.isOver()) {
      if (!largeKeys.isEmpty()) {
        advanceLarge(step);
      } else if (slot < shard.slots()) {
        visitBucket(step);
      } else {
        if (evacuatesShared) {
          partition.arena().endEvacuation();
        }
        return true;
      }
    }
    entry.clear();
    return false;
  }

  private void visitBucket(DefragStep step) {
    boolean hasLinked = partition.writer().hasLinked(slot);
    if (partition.slotSize(slot) == 0 || !(evacuatesShared || hasLinked)) {
      slot++;
      cursor = 0;
      return;
    }
    if (cursor == 0) {
      partition.writer().relocateTables(slot, step);
    }
    bucket.clear();
    if (cursor == 0 && !hasLinked && partition.slotSize(slot) <= WHOLE_SLOT_KEYS_MAX) {
      partition.keys().forEach(slot, bucket::add);
    } else {
      cursor = partition.keys().scan(slot, cursor, bucket::add);
    }
    step.spend(1 + bucket.size() / 2);
    for (int i = 0; i < bucket.size(); i++) {
      long element = bucket.getLong(i);
      long hits = step.hits;
      // Load a key's record only if defragmentation may have to move the record or its value's
      // blocks, which is rare.
      if (hasLinked || partition.arena().isEvacuating(KeyIndex.address(element))) {
        partition.loadWithPosition(entry, shard.firstSlot() + slot, element);
        visitKey(step);
      }
      if (step.hits > hits) {
        step.keyHits++;
      } else {
        step.keyMisses++;
      }
    }
    if (cursor == 0) {
      slot++;
    }
  }

  private void visitKey(DefragStep step) {
    partition.writer().relocateRecord(entry, step);
    if (!entry.isLinked()) {
      return;
    }
    Arena blocks = partition.arenaOf(entry);
    if (blocks != partition.arena()) {
      byte[] key = blocks.isFragmented(effort) ? entry.tryCopyKey() : null;
      if (key != null) {
        largeKeys.add(key);
      }
    } else if (evacuatesShared) {
      AggregateValue.of(partition, entry).relocateParts(new DefragCursor(step, false));
    }
  }

  /**
   * Continues defragmenting a large value, which may have been changed, replaced or renamed since
   * the last step.
   */
  private void advanceLarge(DefragStep step) {
    byte[] key = largeKeys.element();
    boolean isLinked =
        partition.findInMemory(entry.key(key, 0, key.length, partition.seed())) && entry.isLinked();
    Arena blocks = isLinked ? partition.arenaOf(entry) : partition.arena();
    boolean isMovable =
        blocks != partition.arena() && !blocks.isReadInPlace() && !isPostponed.test(blocks);
    if (large == null && isMovable && blocks.beginEvacuation(effort)) {
      large = blocks;
      largeCursor = new DefragCursor(step, true);
    }
    // Continue defragmenting the arena only if it still belongs to this key. Otherwise the
    // operation that detached the arena has already ended its defragmentation.
    if (blocks == large && largeCursor != null) {
      if (isMovable
          && !(blocks.closeChosen(step)
              && AggregateValue.of(partition, entry).relocateParts(largeCursor))) {
        return;
      }
      blocks.endEvacuation();
    }
    large = null;
    largeKeys.remove();
  }
}
