package io.hydrion.config.value;

/** Who may use a protected feature. */
public enum ProtectedAction {
  NO,
  YES,
  LOCAL;

  /**
   * Whether a client may use the protected feature. Clients on loopback or a Unix socket are local.
   */
  public boolean allows(boolean localClient) {
    return this == YES || (this == LOCAL && localClient);
  }
}
