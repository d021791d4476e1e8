package io.hydrion.cluster.topology;

/** A change that the topology does not allow. The message is that of CLUSTER's error reply. */
public final class ChangeRefusedException extends Exception {
  private static final long serialVersionUID = 1L;

  public ChangeRefusedException(String message) {
    super(message, null, false, false);
  }
}
