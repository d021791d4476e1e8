package io.hydrion.execution.session;

/** What a {@link Session} needs to know of its client-side caching. */
public interface TrackingState {
  /**
   * Called on the client's thread once the reply that it was waiting for has been queued for
   * sending.
   */
  void resume();

  /**
   * Called on any thread before a message is queued for the client, so that earlier invalidations
   * are queued ahead of it.
   */
  void beforeMessage();

  /** Returns the memory used by the client's BCAST prefixes, in bytes. */
  long prefixBytes();
}
