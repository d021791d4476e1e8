package io.hydrion.execution.session;

/** What a {@link Session} needs to know of its client-side caching. */
public interface TrackingState {
  /** The reply that the client has waited for is on its way. Called by the client's thread. */
  void resume();

  /** The memory of its prefixes, in bytes. */
  long prefixBytes();
}
