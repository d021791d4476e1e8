package io.hydrion.cluster.topology;

/**
 * The cluster versions that a node can work with, from the oldest to the newest. A cluster version
 * says which messages, changes and fields all nodes understand; see {@link Topology#version}.
 */
public record ClusterVersions(int oldest, int newest) {
  /** The version of a cluster that has never been upgraded. */
  public static final int FIRST = 1;

  /**
   * The version from which:
   *
   * <ul>
   *   <li>the topology lists the function libraries;
   *   <li>a shared setting is more than a bare value, and heartbeats carry a node's settings;
   *   <li>a node drops its earlier copy of the event streams that it takes;
   *   <li>all nodes read version 2 of the table format, know the option STRICT for loading a table,
   *       and can watch keys for a query.
   * </ul>
   */
  public static final int SECOND = 2;

  public static final ClusterVersions OF_THIS_BUILD = new ClusterVersions(FIRST, SECOND);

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
