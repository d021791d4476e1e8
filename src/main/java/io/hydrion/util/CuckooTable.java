package io.hydrion.util;

/**
 * Buckets of fingerprints, in which each fingerprint has two possible buckets (Fan et al., "Cuckoo
 * Filter: Practically Better Than Bloom", CoNEXT '14). A free slot holds 0. Subclasses decide the
 * layout and the hashes.
 */
public abstract class CuckooTable {
  /** The first of the two candidate buckets for a hash. */
  protected abstract long bucket(long hash);

  /** The other bucket of a fingerprint, given one of its two. */
  protected abstract long other(long bucket, int fingerprint);

  /** The first slot of a bucket that holds a fingerprint; -1: none. */
  protected abstract int find(long bucket, int fingerprint);

  /** Stores a fingerprint in a bucket's slot, and returns the previous fingerprint. */
  protected abstract int swap(long bucket, int slot, int fingerprint);

  /**
   * Chooses the bucket slot whose fingerprint is kicked out in a step of {@link #displace}. The
   * result must be the same for the same arguments.
   */
  protected abstract int victim(long hash, int kick);

  public final boolean contains(long hash, int fingerprint) {
    long first = bucket(hash);
    return find(first, fingerprint) >= 0 || find(other(first, fingerprint), fingerprint) >= 0;
  }

  /** Adds a fingerprint if one of its buckets has a free slot. */
  public final boolean offer(long hash, int fingerprint) {
    long first = bucket(hash);
    return replace(first, 0, fingerprint) || replace(other(first, fingerprint), 0, fingerprint);
  }

  /** Removes a fingerprint once, if it is there. */
  public final boolean remove(long hash, int fingerprint) {
    long first = bucket(hash);
    return replace(first, fingerprint, 0) || replace(other(first, fingerprint), fingerprint, 0);
  }

  private boolean replace(long bucket, int old, int fingerprint) {
    int slot = find(bucket, old);
    return slot >= 0 && swap(bucket, slot, fingerprint) == old;
  }

  /**
   * Adds a fingerprint whose buckets are full, by moving others to their other buckets.
   *
   * @return how many have moved; 0 if {@code kicksMax} were not enough, and nothing has changed
   */
  public final int displace(long hash, int fingerprint, int kicksMax) {
    long bucket = bucket(hash);
    int homeless = fingerprint;
    for (int kick = 0; kick < kicksMax; kick++) {
      homeless = swap(bucket, victim(hash, kick), homeless);
      bucket = other(bucket, homeless);
      if (replace(bucket, 0, homeless)) {
        return kick + 1;
      }
    }
    for (int kick = kicksMax - 1; kick >= 0; kick--) {
      bucket = other(bucket, homeless);
      homeless = swap(bucket, victim(hash, kick), homeless);
    }
    return 0;
  }
}
