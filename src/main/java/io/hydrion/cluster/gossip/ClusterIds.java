package io.hydrion.cluster.gossip;

import java.util.UUID;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The ids of clusters, which are UUIDs. A recovery keeps the first half and increases the second,
 * so any two ids tell whether one cluster has replaced the other.
 */
public final class ClusterIds {
  /** Larger than its random part, so that two recoveries outrank one. */
  private static final long STEP = 1L << 48;

  private ClusterIds() {}

  /** The id for a cluster that replaces another. Two rivals get different ones. */
  public static String successor(String id, RandomGenerator random) {
    UUID old = UUID.fromString(id);
    long next = old.getLeastSignificantBits() + STEP + random.nextLong(STEP >> 8);
    return new UUID(old.getMostSignificantBits(), next).toString();
  }

  /** Whether a cluster has replaced another, or has won against it as a rival. */
  public static boolean replaces(@Nullable String id, @Nullable String other) {
    UUID one = parse(id);
    UUID two = parse(other);
    return one != null
        && two != null
        && one.getMostSignificantBits() == two.getMostSignificantBits()
        && one.getLeastSignificantBits() - two.getLeastSignificantBits() > 0; // it may wrap around
  }

  /** Whether two ids name the same cluster, before or after recoveries. */
  public static boolean areRelated(String id, @Nullable String other) {
    return id.equals(other) || replaces(id, other) || replaces(other, id);
  }

  private static @Nullable UUID parse(@Nullable String id) {
    try {
      return id == null ? null : UUID.fromString(id);
    } catch (IllegalArgumentException e) {
      return null; // another node may send anything
    }
  }
}
