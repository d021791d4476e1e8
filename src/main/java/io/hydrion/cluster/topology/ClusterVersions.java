package io.hydrion.cluster.topology;

/**
 * The cluster versions that a node can work with, from the oldest to the newest. A cluster version
 * says which messages, changes and fields all nodes understand; see {@link Topology#version}.
 */
public record ClusterVersions(int oldest, int newest) {
  /** What a cluster has until it is upgraded. */
  public static final int FIRST = 1;

  public static final ClusterVersions OF_THIS_BUILD = new ClusterVersions(FIRST, FIRST);

  public ClusterVersions {
    if (oldest < FIRST || newest < oldest) {
      throw new IllegalArgumentException("not a range of versions: " + oldest + " to " + newest);
    }
  }

  public boolean contains(int version) {
    return oldest <= version && version <= newest;
  }

  public boolean overlaps(ClusterVersions other) {
    return oldest <= other.newest && other.oldest <= newest;
  }

  /** Such as {@code cluster versions 1 to 2}. */
  public String describe() {
    return oldest == newest
        ? "cluster version " + oldest
        : "cluster versions " + oldest + " to " + newest;
  }

  /**
   * Tells an operator why a node with these versions cannot work with something, and what helps.
   */
  public String mismatch(String what, ClusterVersions theirs) {
    return "%s needs %s, but this node needs %s. Upgrade the older one, one release at a time."
        .formatted(what, theirs.describe(), describe());
  }
}
