package io.hydrion.module.event.segment;

import io.hydrion.util.SeededHash;

/**
 * A 128-bit hash that identifies a stream, or an event id within a stream. The store keeps the seed
 * secret, so nobody can craft colliding names; accidental collisions are negligible.
 */
public record Digest(long high, long low) implements Comparable<Digest> {
  /**
   * The number of low bits that are always zero in an {@link #idHash}, so that other data can be
   * packed into them.
   */
  public static final int SPARE_BITS = 18;

  private static final long SNAPSHOT = 0x9e3779b97f4a7c15L;
  private static final long TOMBSTONE = 0xc2b2ae3d27d4eb4fL;
  private static final long GENERATION = 0x165667b19e3779f9L;
  private static final long RETENTION = 0x27d4eb2f165667c5L;
  private static final long GROUP = 0x85ebca77c2b2ae63L;

  public static Digest of(byte[] a, int off, int len, Digest seed) {
    return new Digest(
        SeededHash.of(a, off, len, seed.high), SeededHash.of(a, off, len, seed.low ^ SNAPSHOT));
  }

  /** The digest that identifies this stream's snapshots. */
  public Digest ofSnapshots() {
    return new Digest(high ^ SNAPSHOT, low);
  }

  /** The digest under which the index has this stream's tombstone. */
  public Digest ofTombstone() {
    return new Digest(high ^ TOMBSTONE, low);
  }

  /**
   * Returns the index key of the entry that records where this event stream's current generation
   * begins.
   */
  public Digest ofGenerations() {
    return new Digest(high ^ GENERATION, low);
  }

  /**
   * Returns the index key for the generation of this event stream that begins at the given event
   * log position. The first generation begins at 0, and each reset starts a new one.
   */
  public Digest ofGeneration(long first) {
    return first == 0 ? this : new Digest(high ^ first * GENERATION, low ^ first);
  }

  /** Returns the index key under which one field of this event stream's retention is stored. */
  public Digest ofRetention(int field) {
    return new Digest(high ^ (field + 1) * RETENTION, low);
  }

  /** Returns the index key under which one field of this consumer group's log is stored. */
  public Digest ofGroup(int field) {
    return new Digest(high ^ (field + 1) * GROUP, low);
  }

  /**
   * Returns the hash by which event IDs are sorted in the index: this digest's upper 64 bits, with
   * the lowest {@link #SPARE_BITS} cleared.
   */
  public long idHash() {
    return idHash(high);
  }

  public static long idHash(long high) {
    return high & -1L << SPARE_BITS;
  }

  /**
   * Compares two digests. It is hand-written because it runs for each event, and a record's
   * generated equals is slower.
   */
  @Override
  public boolean equals(Object other) {
    return other instanceof Digest that && high == that.high && low == that.low;
  }

  @Override
  public int hashCode() {
    return (int) (high ^ high >>> 32);
  }

  @Override
  public int compareTo(Digest other) {
    int order = Long.compare(high, other.high);
    return order != 0 ? order : Long.compare(low, other.low);
  }
}
