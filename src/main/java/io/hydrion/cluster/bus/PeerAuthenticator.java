package io.hydrion.cluster.bus;

import org.jspecify.annotations.Nullable;

/** Decides which peers may use the cluster bus. It is consulted for each new connection. */
@FunctionalInterface
public interface PeerAuthenticator {
  /*
   * A secret is optional, because existing Redis Cluster configurations have none. Current members
   * are exempt from ip-allow and ip-deny: a list that omits a voter would go unnoticed until the
   * next election, and then stop all slots.
   *
   * A restored copy has the secret, the IDs and the Raft log of its original. Only cluster-name
   * tells the two apart, so it is part of the keys of the proofs.
   */

  /**
   * Returns the secret that the peer must prove it knows.
   *
   * @param isLocal whether the peer is on this machine
   * @return null to reject the peer
   */
  @Nullable String secret(boolean isLocal);

  /** A second secret that is also offered and accepted during secret rotation, or null. */
  default @Nullable String alternateSecret() {
    return null;
  }

  /**
   * Whether a connection from {@code host:port}, which is not a known member's address, may attempt
   * to authenticate.
   */
  default boolean admits(String address) {
    return true;
  }

  /**
   * How long to delay a handshake with {@code host:port} because of its earlier authentication
   * failures.
   */
  default long delayMillis(String address) {
    return 0;
  }

  /** Records a failed authentication attempt from {@code host:port}. */
  default void failed(String address) {}
}
