package io.hydrion.store;

import io.hydrion.config.value.StoreOptions.Engine;
import io.hydrion.memory.Heap;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.store.ColdKeys.Demotion;
import io.hydrion.store.arena.DefragStep;
import io.hydrion.store.tier.TierException;
import it.unimi.dsi.fastutil.ints.IntArrayList;
import it.unimi.dsi.fastutil.longs.LongArrayList;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Chooses the values of a {@link Partition} that move to disk. Guarded by the shard's lock. */
final class Demoter {
  private static final int KEY_LENGTH_MAX = 64 * 1024;
  private static final long VALUE_BYTES_MAX = 1L << 30;

  /**
   * The minimum length of a value that is moved to disk and replaced by a stub. Shorter values
   * would save almost no memory.
   */
  private static final int STUBBED_MIN = 32;

  private static final int SAMPLES = 16;
  private static final int DEMOTED_PER_SAMPLE = 2;

  /**
   * How long a large collection stays in memory after its last use, since it may be receiving a
   * series of changes.
   */
  private static final long LARGE_STAYS_MILLIS = 1000;

  private final ColdKeys cold;
  private final Partition partition;
  private final Shard shard;
  private final int slotMask;

  /**
   * An index of the keys whose values are in memory and could move to disk. Sampling the main index
   * would rarely find them when most values are already on disk. Null until needed.
   */
  private @Nullable KeyIndex stubbable;

  private int stubbableCount;
  private int stubbedMin = STUBBED_MIN;

  private int largeHash;
  private long largeUsedMillis;

  Demoter(ColdKeys cold, Partition partition, Shard shard) {
    this.cold = cold;
    this.partition = partition;
    this.shard = shard;
    slotMask = shard.slots() - 1;
  }

  void list(Entry entry) {
    if (stubbable != null
        && !entry.isCold()
        && entry.keyLength <= KEY_LENGTH_MAX
        && (entry.isLinked() || entry.isObject() || entry.valueLength >= stubbedMin)) {
      stubbable.insert(entry.slot & slotMask, entry.element());
      stubbableCount++;
    }
  }

  void unlist(int slot, long element) {
    int position =
        stubbable == null || element == 0 ? -1 : stubbable.positionOf(slot & slotMask, element);
    if (stubbable != null && position >= 0) {
      stubbable.remove(slot & slotMask, position);
      stubbableCount--;
    }
  }

  void relocated(int slot, long old, long element) {
    int position = stubbable == null ? -1 : stubbable.positionOf(slot & slotMask, old);
    if (stubbable != null && position >= 0) {
      stubbable.replace(slot & slotMask, position, element);
    }
  }

  void relocateTables(int slot, DefragStep step) {
    if (stubbable != null) {
      stubbable.relocate(slot, step);
    }
  }

  void used(Entry entry, long nowMillis) {
    if (entry.isLinked() && partition.isLarge(entry)) {
      largeHash = entry.hash;
      largeUsedMillis = nowMillis;
    }
  }

  /** The number of records that could free memory by moving to disk. */
  int demotable(Engine engine) {
    return engine == Engine.DISK || stubbable == null ? partition.inMemory(false) : stubbableCount;
  }

  private KeyIndex candidates(Engine engine) {
    if (engine == Engine.DISK) {
      return partition.keys();
    } else if (stubbable == null) {
      stubbable = new KeyIndex(partition.arena(), slotMask + 1);
      Entry entry = new Entry();
      for (int i = 0; i <= slotMask; i++) {
        int slot = shard.firstSlot() + i;
        partition.keys().forEach(i, element -> list(partition.load(entry, slot, element)));
      }
    }
    return stubbable;
  }

  private record Candidate(int slot, long element, long score) {}

  /**
   * Samples a few records and moves the coldest to disk.
   *
   * @return whether any record was moved
   * @throws TierException if the disk cannot be written
   */
  boolean demoteSome(Demotion how) {
    Entry entry = new Entry();
    if (!cold.entries().isWritable() && cold.findAnyClean(entry)) {
      // Evict a value that is already on disk, so that reads cannot fill the memory.
      return demote(entry, how);
    }
    SampledKey key = new SampledKey(entry);
    List<Candidate> sample = new ArrayList<>();
    forSample(
        how.engine(),
        SAMPLES,
        entry,
        each ->
            sample.add(
                new Candidate(
                    each.slot,
                    each.element(),
                    key.score(how.policy(), partition, how.nowMillis()))));
    sample.sort(Comparator.comparingLong(Candidate::score).reversed());
    int wanted = sample.size() < SAMPLES ? 1 : DEMOTED_PER_SAMPLE;
    int done = 0;
    for (int i = 0; i < sample.size() && done < wanted; i++) {
      Candidate best = sample.get(i);
      done +=
          partition.scanner().findAgain(entry, best.slot, best.element) && demote(entry, how)
              ? 1
              : 0;
    }
    return done > 0;
  }

  /** Visits a sample of the records that could move to disk. The visitor may change them. */
  private void forSample(Engine engine, int count, Entry entry, PartitionScanner.Visitor visitor) {
    IntArrayList slots = new IntArrayList();
    LongArrayList elements = new LongArrayList();
    KeyIndex index = candidates(engine);
    index.sample(Math.min(count, demotable(engine)), slots, elements);
    for (int i = 0; i < elements.size(); i++) {
      if (partition
          .scanner()
          .findAgain(entry, shard.firstSlot() + slots.getInt(i), elements.getLong(i))) {
        visitor.visit(entry);
      }
    }
  }

  /** Moves all eligible values to disk, however short, and returns the number left in memory. */
  int demoteAll(Demotion how) {
    stubbedMin = 0;
    forSample(how.engine(), Integer.MAX_VALUE, new Entry(), each -> demote(each, how));
    return demotable(how.engine());
  }

  private boolean demote(Entry entry, Demotion how) {
    long bytes = partition.valueMemory(entry);
    boolean isLarge = !entry.isString() && partition.isLarge(entry);
    boolean isInUse =
        entry.hash == largeHash && how.nowMillis() - largeUsedMillis < LARGE_STAYS_MILLIS;
    if (entry.keyLength > KEY_LENGTH_MAX
        || bytes > VALUE_BYTES_MAX
        || (isLarge && (isInUse || !how.takesLarge()))) {
      return false;
    }
    try {
      if (cold.bodyLength(entry) < 0
          && bytes > ColdEntries.PIECE
          && !entry.isString()
          && !Heap.fits(3 * bytes)) {
        return false;
      }
      cold.moveToDisk(entry, how);
      return true;
    } catch (NoMemoryException full) {
      return false;
    }
  }
}
