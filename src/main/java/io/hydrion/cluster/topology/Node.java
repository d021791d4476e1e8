package io.hydrion.cluster.topology;

import java.util.HexFormat;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A server of the cluster. Its id identifies it; addresses may change.
 *
 * @param id 40 hexadecimal digits
 * @param primary the id of the node that it replicates; null for a primary
 * @param isInSync whether a replica has all acknowledged writes, so that it may become the primary
 * @param hasFailed whether the cluster has agreed that it does not answer
 * @param configEpoch the epoch of its latest claim to its slots
 */
public record Node(
    String id,
    NodeInfo info,
    @Nullable String primary,
    boolean isInSync,
    boolean hasFailed,
    long configEpoch) {
  private static final int ID_BYTES = 20;

  public static String randomId(RandomGenerator random) {
    byte[] id = new byte[ID_BYTES];
    random.nextBytes(id);
    return HexFormat.of().formatHex(id);
  }

  public boolean isPrimary() {
    return primary == null;
  }

  Node withFailed(boolean failed) {
    return new Node(id, info, primary, isInSync, failed, configEpoch);
  }

  Node asReplica(String of, boolean inSync) {
    return new Node(id, info, of, inSync, hasFailed, configEpoch);
  }

  Node asPrimary(long epoch) {
    return new Node(id, info, null, false, hasFailed, epoch);
  }
}
