package io.hydrion.cluster.bus;

import org.jspecify.annotations.Nullable;

/** Decides who counts as a node. It is asked for each new connection. */
@FunctionalInterface
public interface PeerAuthenticator {
  /**
   * What the other end must prove to know.
   *
   * @param isLocal whether it is on this machine
   * @return null: it is refused
   */
  @Nullable String secret(boolean isLocal);

  /** What a connecting node may prove instead, while the secret is being changed; or null. */
  default @Nullable String alternateSecret() {
    return null;
  }

  /** Whether a connection from {@code host:port}, where no member is, may try its proof. */
  default boolean admits(String address) {
    return true;
  }

  /** How long a connection from {@code host:port} has to wait, after failures from there. */
  default long delayMillis(String address) {
    return 0;
  }

  /** Records that a connection from {@code host:port} has sent a wrong proof. */
  default void failed(String address) {}
}
