package io.hydrion.cluster.topology;

/**
 * The cluster versions that a node can work with, from the oldest to the newest. A cluster version
 * says which messages, changes and fields all nodes understand; see {@link Topology#version}.
 */
public record ClusterVersions(int oldest, int newest) {
  /** The version of a cluster that has never been upgraded. */
  public static final int FIRST = 1;

  public static final ClusterVersions OF_THIS_BUILD = new ClusterVersions(FIRST, 2);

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

  /** Describes the range for messages, for example {@code cluster versions 1 to 2}. */
  public String describe() {
    return oldest == newest
        ? "cluster version " + oldest
        : "cluster versions " + oldest + " to " + newest;
  }

  /** Returns a message for operators that explains a cluster version mismatch and how to fix it. */
  public String mismatch(String what, ClusterVersions theirs) {
    return "%s needs %s, but this node needs %s. Upgrade the older one, one release at a time."
        .formatted(what, theirs.describe(), describe());
  }
}
