package io.hydrion.execution.session;

/**
 * What a client has switched on for its connection. Part of a {@link Session}; any thread reads it.
 */
public final class ClientModes {
  /** CLIENT NO-EVICT: its connection is not closed for its memory. */
  public volatile boolean isNoEvict;

  /** CLIENT NO-TOUCH: its commands do not mark keys as used. */
  public volatile boolean isNoTouch;

  /** CLIENT IMPORT-SOURCE: it copies keys from another server. */
  public volatile boolean isImportSource;

  /** It has sent MONITOR. */
  public volatile boolean isMonitor;

  boolean isPristine() {
    return !isMonitor && !isNoEvict && !isNoTouch;
  }
}
