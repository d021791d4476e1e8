package io.hydrion.store;

import io.hydrion.store.tier.TierException;
import io.hydrion.store.tier.TierKey;
import java.util.ArrayList;
import java.util.List;

/**
 * Finds the expired keys of a {@link Partition} that are only on disk, by the expiry index there.
 * The public methods take the shard's lock.
 */
public final class ColdExpiry {
  private static final int DUE_BYTES_MAX = 1 << 20;

  private final Shard shard;
  private final ColdEntries entries;

  /** A lower bound on the expiry times of the keys that are only on disk. */
  private long soonest = Partition.NEVER;

  ColdExpiry(Shard shard, ColdEntries entries) {
    this.shard = shard;
    this.entries = entries;
  }

  /** Notes a key that has left memory. The caller holds the shard's lock. */
  void add(Entry stub) {
    soonest = Math.min(soonest, ColdEntries.dueAt(stub));
  }

  /**
   * Returns the names of some keys on disk that have expired or have expired fields. Each is
   * returned only once, so the caller must look it up to expire it. Damaged keys are skipped. The
   * caller must hold no lock.
   */
  public List<byte[]> takeDue(long nowMillis, int most) {
    List<byte[]> names = new ArrayList<>();
    long from = takeSoonest(nowMillis);
    if (from > nowMillis) {
      return names;
    }
    // If the scan for expired keys throws unexpectedly, the next scan starts from the same expiry
    // time.
    long next = from;
    long[] reached = {from};
    long[] bytes = {0};
    long[] stoppedAt = {Partition.NEVER};
    try {
      entries.scanDeadlines(
          from,
          deadline -> {
            reached[0] = TierKey.timeOf(deadline);
            if (reached[0] > nowMillis || names.size() == most || bytes[0] >= DUE_BYTES_MAX) {
              stoppedAt[0] = reached[0];
              return false;
            }
            bytes[0] += addName(TierKey.ofDeadline(deadline), names);
            return true;
          });
      next = stoppedAt[0];
    } catch (TierException e) {
      // The expiry index on disk is damaged. Skip ahead to get past the damage.
      next = Math.min(nowMillis, reached[0] + (nowMillis - reached[0]) / 16) + 1;
    } finally {
      expectDueAt(next);
    }
    return names;
  }

  /**
   * Reads a key's name from disk and adds it to the list. Returns the name's length, or 0 if it
   * cannot be read.
   */
  private int addName(TierKey key, List<byte[]> names) {
    try {
      Entry stub = entries.read(key);
      if (stub != null) {
        names.add(stub.copyKey());
        return names.getLast().length;
      }
    } catch (TierException e) {
      // The disk tier reports the failure. One damaged key must not keep the others from expiring.
    }
    return 0;
  }

  private long takeSoonest(long nowMillis) {
    shard.lock();
    try {
      long was = soonest;
      soonest = was > nowMillis ? was : Partition.NEVER;
      return was;
    } finally {
      shard.unlock();
    }
  }

  /** Makes {@link #takeDue} rescan the keys that expire at or after this time. */
  public void expectDueAt(long millis) {
    shard.lock();
    try {
      soonest = Math.min(soonest, millis);
    } finally {
      shard.unlock();
    }
  }
}
