package io.hydrion.store;

import io.hydrion.store.policy.EvictionPolicy;
import org.jspecify.annotations.Nullable;

/** A flyweight that presents an entry to an eviction policy. */
public final class SampledKey implements EvictionPolicy.Key {
  private final Entry entry;
  private @Nullable Partition partition;

  public SampledKey(Entry entry) {
    this.entry = entry;
  }

  /** Returns the eviction score of the key that the entry points at. */
  public long score(EvictionPolicy policy, Partition in, long nowMillis) {
    if (partition != in) {
      partition = in;
    }
    return policy.score(this, nowMillis);
  }

  /** Clears this flyweight's references, so that it keeps no unused memory alive. */
  public void clear() {
    entry.clear();
    partition = null;
  }

  @Override
  public int hash() {
    return entry.hash();
  }

  @Override
  public int bits() {
    return entry.access();
  }

  @Override
  public long expireAt() {
    return entry.expireAt();
  }

  @Override
  public long bytes() {
    if (entry.isCold()) {
      return entry.blockBytes() + ColdRecord.bodyLength(entry);
    }
    return partition == null ? 1 : entry.blockBytes() + partition.bytesOutside(entry);
  }
}
