package io.hydrion.protocol.spec;

/** What the core has to know of a command beyond its flags. COMMAND does not show it. */
public enum CommandTrait {
  /** It changes the state of its connection, so a node does not forward it over a pooled one. */
  BINDS_CONNECTION,

  /**
   * Its keys name data beside the keyspace, which all databases share. Clients cannot cache its
   * replies, and what it has done in the background stays done if the slot moves.
   */
  EXTERNAL_STATE,

  /** It names no key, but changes the selected database. */
  USES_DATABASE,

  /** It reads the definitions of stores, which a node gets from its cluster. */
  READS_STORES,

  /** It frees disk space, and needs neither log nor snapshot, so it runs when those fail. */
  FREES_DISK,

  /** It is read-only, but changes idle times or cursors, so HTTP's GET must not run it. */
  HAS_SIDE_EFFECTS,

  /**
   * It reports on the server, and monitoring tools poll it. INFO.HISTORY counts it apart from the
   * load. It is checked, logged and counted everywhere else like any other command.
   */
  MONITORING,

  /**
   * It may compute for long, as a query. A transaction or script that has it runs on a thread of
   * its own, so that the event loop goes on serving other clients.
   */
  QUERY,

  /** The code that it runs may be replaced while it waits for its locks, and may then take long. */
  REPLACEABLE_CODE,

  /** It also exists on {@code sentinel-port}. */
  SENTINEL,

  /** It exists only on {@code sentinel-port}, and so do its subcommands. */
  SENTINEL_ONLY,

  /**
   * Clients use it to choose a Sentinel or to find the primary, so a node without a lease refuses
   * it on {@code sentinel-port}.
   */
  SENTINEL_DISCOVERY,

  /** It replies with an element for each key. A cluster gathers those from any slots. */
  GATHERS_KEYS,

  /** It writes its keys all or none. A cluster splits it only with cluster-split-commands. */
  SPLITS_ON_REQUEST
}
