package io.hydrion.protocol.spec;

/** Internal properties of a command beyond its flags. COMMAND does not show them. */
public enum CommandTrait {
  // ---- data

  /** The command switches the connection to the database that its first argument names. */
  SELECTS_DATABASE,

  /** The command names no key, but modifies the contents of the selected database. */
  USES_DATABASE,

  /**
   * The command's keys name data outside the keyspace, which all databases share. Clients cannot
   * cache its replies, and its background work is not undone if the slot migrates.
   */
  EXTERNAL_STATE,

  /** The command marks its keys as used even if the client has CLIENT NO-TOUCH on. */
  OVERRIDES_NO_TOUCH,

  // ---- admission and execution

  /**
   * The command can increase memory use without bound although, as in Redis, it lacks the DENYOOM
   * flag. Examples are RENAME and XREADGROUP.
   */
  GROWS_WITHOUT_DENYOOM,

  /**
   * The command frees disk space and needs neither the AOF nor a snapshot, so it is allowed even
   * when persistence has failed.
   */
  FREES_DISK,

  /**
   * Clients use the command to check the server's health, so it fails while changes cannot be
   * persisted, and on the primary of a replication group that is cut off.
   */
  HEALTH_CHECK,

  /**
   * The command is exempt from rate limits, as administrative commands are. Refusing it would
   * change the meaning of later pipelined commands (SELECT, MULTI) or break monitoring (PING,
   * INFO).
   */
  NOT_RATE_LIMITED,

  /**
   * The command reports server status and is polled by monitoring tools. INFO.HISTORY counts it
   * separately from the workload. Everywhere else it is checked, logged and counted like any other
   * command.
   */
  MONITORING,

  /**
   * The command is a query that may run for a long time. A transaction or script that contains it
   * runs on its own thread, so that the event loop keeps serving other clients.
   */
  QUERY,

  /**
   * The command runs a stored function, as FCALL does. The function may be replaced while the
   * command waits for its locks, so whether it is long-running must be checked again afterwards.
   */
  REPLACEABLE_CODE,

  /** After SCRIPT DEBUG, Redis would run the command's script in its debugger. */
  DEBUGGABLE,

  /** The blocking command runs once more at its timeout, to reply with what is available then. */
  RETRIED_AT_TIMEOUT,

  // ---- HTTP

  /**
   * The command is read-only, but changes idle times or cursors, or runs a query on tables, so an
   * HTTP GET must not run it, and the server never repeats it.
   */
  HAS_SIDE_EFFECTS,

  /**
   * An HTTP GET may run the command although it lacks the read-only flag, which only commands that
   * read keys have.
   */
  SAFE_FOR_HTTP_GET,

  // ---- clusters

  /**
   * The command changes connection state, so a cluster node does not forward it over a pooled
   * connection.
   */
  BINDS_CONNECTION,

  /** The command reads the definitions of named stores, which a node receives from its cluster. */
  READS_STORES,

  /** The command reads the function libraries, which a replica receives from its primary. */
  READS_FUNCTIONS,

  /**
   * CLUSTER CALL may run the command on another node. The command must leave no state on the pooled
   * connection, which other clients use next.
   */
  REMOTELY_CALLABLE,

  /**
   * A node adds the command to those that it forwards for a client, so that client's user needs no
   * permission for it.
   */
  SENT_BY_PROXY,

  // ---- Sentinel

  /** The command is also available on {@code sentinel-port}. */
  SENTINEL,

  /** The command and its subcommands are available only on {@code sentinel-port}. */
  SENTINEL_ONLY,

  /**
   * Clients use the command to choose a Sentinel or to find the primary, so a node without a lease
   * refuses it on {@code sentinel-port}.
   */
  SENTINEL_DISCOVERY
}
