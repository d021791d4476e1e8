package io.hydrion.store;

import io.hydrion.store.tier.CuckooFilter;
import io.hydrion.store.tier.TierException;
import io.hydrion.store.tier.TierKey;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;

/**
 * The keys of a {@link Partition} that are only on disk. Memory has just their counts, and their
 * fingerprints in a cuckoo filter. Guarded by the shard's lock; the counts may be read without it.
 */
public final class AbsentKeys {
  final BlessedCounts blessed;
  private final Partition partition;
  private final ColdEntries entries;
  private final CuckooFilter filter = new CuckooFilter();
  private final int firstSlot;
  private final int slotMask;
  private final int[] bySlot;
  private int count;
  private int expiring;
  private int fieldExpiring;
  private int requiringRedis88;

  AbsentKeys(Partition partition, Shard shard, ColdEntries entries) {
    this.partition = partition;
    this.entries = entries;
    firstSlot = shard.firstSlot();
    slotMask = shard.slots() - 1;
    bySlot = new int[shard.slots()];
    blessed = new BlessedCounts(shard.slots());
  }

  public int count() {
    return count;
  }

  int inSlot(int slot) {
    return bySlot[slot & slotMask];
  }

  int expiring() {
    return expiring;
  }

  int fieldExpiring() {
    return fieldExpiring;
  }

  int requiringRedis88() {
    return requiringRedis88;
  }

  public CuckooFilter filter() {
    return filter;
  }

  long heapBytes() {
    return filter.bytes() + (long) Integer.BYTES * bySlot.length;
  }

  void add(Entry stub) {
    filter.add(entries.keyOf(stub).digest());
    record(stub, 1);
  }

  void remove(Entry stub) {
    filter.remove(entries.keyOf(stub).digest());
    record(stub, -1);
  }

  private void record(Entry stub, int sign) {
    count += sign;
    bySlot[stub.slot & slotMask] += sign;
    blessed.count(stub, sign);
    expiring += stub.hasExpiry() ? sign : 0;
    fieldExpiring += stub.hasFieldExpiry() ? sign : 0;
    requiringRedis88 += stub.requiresRedis88() ? sign : 0;
    long size = ColdRecord.size(stub);
    long none = SizeHistogram.NONE;
    partition.sizes().change(stub.type(), sign > 0 ? none : size, sign > 0 ? size : none);
  }

  /**
   * Whether a key that is not in memory may be on disk. Checks only the filter, without disk I/O.
   */
  public boolean mayContain(Entry entry) {
    return inSlot(entry.slot) > 0 && filter.mayContain(entries.keyOf(entry).digest());
  }

  /** Visits the keys of a slot whose position in SCAN order is in the given range. */
  void scan(int slot, long from, long below, Predicate<Entry> visitor) {
    Entry probe = new Entry();
    entries.scan(
        slot * TierKey.ORDERS + from,
        slot * TierKey.ORDERS + below,
        stub ->
            partition.findInMemory(
                    probe.key(stub.keyBytes(), stub.keyOffset, stub.keyLength, slot, stub.hash))
                || visitor.test(stub));
  }

  /** Points an entry at the stub of a random key. At least one key must exist. */
  void random(Entry entry, RandomGenerator random) {
    int local = 0;
    for (int rank = random.nextInt(count); rank >= bySlot[local]; local++) {
      rank -= bySlot[local];
    }
    entry.absent();
    Predicate<Entry> first =
        stub -> {
          entry.load(stub.chunk, 0, stub.element());
          return false;
        };
    entry.slot = firstSlot + local;
    scan(entry.slot, random.nextLong(TierKey.ORDERS), TierKey.ORDERS, first);
    if (!entry.exists()) {
      scan(entry.slot, 0, TierKey.ORDERS, first);
    }
    if (!entry.exists()) {
      throw TierException.damaged("a key is missing");
    }
  }

  /**
   * Picks a random {@linkplain TierKey#place place} for a sample. Among blessed keys, it moves on
   * to a slot that has other keys too.
   */
  long sampleStart(int size, RandomGenerator random) {
    int local = random.nextInt(bySlot.length);
    long order = random.nextLong(TierKey.ORDERS);
    if (blessed.total(false) > 0) {
      for (int left = slotMask; left > 0 && bySlot[local] == blessed.inSlot(local, false); left--) {
        local = (local + 1) & slotMask;
      }
      order = bySlot[local] <= size ? 0 : order;
    }
    return (firstSlot + local) * TierKey.ORDERS + order;
  }
}
