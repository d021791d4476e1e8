package io.hydrion.cluster.gossip;

import java.util.HexFormat;
import java.util.UUID;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The ids of clusters, which are UUIDs. The first half is random, and the second half names the
 * founder. A recovery keeps the first half and increases the second, so any two ids tell whether
 * one cluster has replaced the other.
 */
public final class ClusterIds {
  /**
   * The amount that a recovery adds to the cluster ID. It exceeds the random increment, so an ID
   * after two recoveries is always higher than after one.
   */
  private static final long STEP = 1L << 48;

  private ClusterIds() {}

  /** Returns the ID for a new cluster, given the ID of the node that founds it. */
  public static String create(String founder, RandomGenerator random) {
    return new UUID(random.nextLong(), HexFormat.fromHexDigitsToLong(founder, 0, 16)).toString();
  }

  /** Whether a node has founded a cluster. A cluster that comes from a recovery has no founder. */
  static boolean isFoundedBy(@Nullable String id, String node) {
    UUID parsed = parse(id);
    return parsed != null
        && node.startsWith(HexFormat.of().toHexDigits(parsed.getLeastSignificantBits()));
  }

  /** Returns the ID for a cluster that replaces another. Competing recoveries get different IDs. */
  public static String successor(String id, RandomGenerator random) {
    UUID old = UUID.fromString(id);
    long next = old.getLeastSignificantBits() + STEP + random.nextLong(STEP >> 8);
    return new UUID(old.getMostSignificantBits(), next).toString();
  }

  /**
   * Whether cluster {@code id} supersedes {@code other}, as its replacement or as the winner of
   * competing recoveries.
   */
  public static boolean replaces(@Nullable String id, @Nullable String other) {
    UUID one = parse(id);
    UUID two = parse(other);
    return one != null
        && two != null
        && one.getMostSignificantBits() == two.getMostSignificantBits()
        // Compare the IDs by subtraction, which stays correct if the value wraps around.
        && one.getLeastSignificantBits() - two.getLeastSignificantBits() > 0;
  }

  /** Whether two ids name the same cluster, before or after recoveries. */
  public static boolean areRelated(String id, @Nullable String other) {
    return id.equals(other) || replaces(id, other) || replaces(other, id);
  }

  private static @Nullable UUID parse(@Nullable String id) {
    try {
      return id == null ? null : UUID.fromString(id);
    } catch (IllegalArgumentException e) {
      return null; // an ID received from another node may be malformed
    }
  }
}
