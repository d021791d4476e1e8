package io.hydrion.cluster.topology;

import java.util.HexFormat;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A server of the cluster. Its id identifies it; addresses may change.
 *
 * @param id 40 hexadecimal digits
 * @param primary the id of the node that it replicates; null for a primary
 * @param isInSync whether a replica keeps up with its primary; see {@link #isFailoverCandidate}
 * @param hasFailed whether the cluster has agreed that it does not answer, or that it may not serve
 *     its slots after a restart
 * @param configEpoch the epoch of its latest claim to its slots
 * @param departureOffset for a replica that is no longer in sync: its primary's replication offset
 *     when it fell out of sync. A primary that restarts with less has lost writes that this node
 *     may have.
 */
public record Node(
    String id,
    NodeInfo info,
    @Nullable String primary,
    boolean isInSync,
    boolean hasFailed,
    long configEpoch,
    long departureOffset) {
  private static final int ID_BYTES = 20;

  public static String randomId(RandomGenerator random) {
    byte[] id = new byte[ID_BYTES];
    random.nextBytes(id);
    return HexFormat.of().formatHex(id);
  }

  public boolean isPrimary() {
    return primary == null;
  }

  /**
   * Whether this replica may take over by itself. Its primary waits for it, so it has all
   * acknowledged writes.
   */
  public boolean isFailoverCandidate() {
    return isInSync && !info.refusesFailover();
  }

  /**
   * This node's bus address with an ID prefix, so that no other node at that address accepts the
   * messages.
   */
  public String busAddress() {
    return info.busAddress(id);
  }

  Node withoutAddress() {
    return new Node(
        id, info.withoutAddress(), primary, isInSync, hasFailed, configEpoch, departureOffset);
  }

  Node withFailed(boolean failed) {
    return new Node(id, info, primary, isInSync, failed, configEpoch, departureOffset);
  }

  Node rejoined(NodeInfo next) {
    // A replica whose priority is raised from 0 may lack writes, because none has waited for it. It
    // may also have all of them, until its primary's next report sets the departure offset.
    return isInSync && info.refusesFailover() && !next.refusesFailover()
        ? new Node(id, next, primary, false, false, configEpoch, Long.MAX_VALUE)
        : new Node(id, next, primary, isInSync, false, configEpoch, departureOffset);
  }

  Node asReplica(String of, boolean inSync) {
    return new Node(id, info, of, inSync, hasFailed, configEpoch, 0);
  }

  /**
   * Returns a copy of this node as an out-of-sync replica of the given primary, whose replication
   * offset is {@code offset}.
   */
  Node outOfSync(String of, long offset) {
    long departure = isInSync || isPrimary() ? offset : Math.min(departureOffset, offset);
    return new Node(id, info, of, false, hasFailed, configEpoch, departure);
  }

  Node asPrimary(long epoch) {
    return new Node(id, info, null, false, hasFailed, epoch, 0);
  }
}
