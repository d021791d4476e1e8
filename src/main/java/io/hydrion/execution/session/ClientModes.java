package io.hydrion.execution.session;

/**
 * What a client has switched on for its connection. Part of a {@link Session}; any thread reads it.
 */
public final class ClientModes {
  /** CLIENT NO-EVICT: the client is exempt from maxmemory-clients eviction. */
  public volatile boolean isNoEvict;

  /** CLIENT NO-TOUCH: the client's commands do not update the LRU/LFU data of keys. */
  public volatile boolean isNoTouch;

  /** CLIENT IMPORT-SOURCE: the client copies keys from another server. */
  public volatile boolean isImportSource;

  /** Whether the client is in MONITOR mode. */
  public volatile boolean isMonitor;
}
