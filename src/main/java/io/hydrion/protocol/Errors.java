package io.hydrion.protocol;

import io.hydrion.memory.NoMemoryException;

/** Error replies shared by several commands, in Redis's words. */
public final class Errors {
  public static final String SYNTAX = "ERR syntax error";
  public static final String INTERRUPTED = "ERR the command was interrupted";
  public static final String NOT_INTEGER = "ERR value is not an integer or out of range";
  public static final String NOT_INT =
      "ERR value is out of range, value must between -2147483648 and 2147483647";
  public static final String NOT_ABSOLUTE =
      "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807";
  public static final String NOT_POSITIVE = "ERR value is out of range, must be positive";
  public static final String TIMEOUT_NOT_INTEGER = "ERR timeout is not an integer or out of range";
  public static final String TIMEOUT_NOT_FLOAT = "ERR timeout is not a float or out of range";
  public static final String TIMEOUT_NEGATIVE = "ERR timeout is negative";
  public static final String TIMEOUT_TOO_LARGE = "ERR timeout is out of range";
  public static final String NOT_FLOAT = "ERR value is not a valid float";
  public static final String WRONG_TYPE =
      "WRONGTYPE Operation against a key holding the wrong kind of value";
  public static final String NO_SUCH_KEY = "ERR no such key";
  public static final String OUT_OF_MEMORY =
      "OOM command not allowed when used memory > 'maxmemory'.";
  public static final String NO_AUTH = "NOAUTH Authentication required.";
  public static final String READ_ONLY = "READONLY You can't write against a read only replica.";
  public static final String STALE =
      "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.";
  public static final String NO_REPLICAS = "NOREPLICAS Not enough good replicas to write.";
  public static final String CANNOT_SAVE =
      "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to"
          + " disk. Commands that may modify the data set are disabled, because this instance is"
          + " configured to report errors during writes if RDB snapshotting fails"
          + " (stop-writes-on-bgsave-error option). Please check the Redis logs for details about"
          + " the RDB error.";
  public static final String LOADING = "LOADING Redis is loading the dataset in memory";
  public static final String CLUSTER_DOWN = "CLUSTERDOWN The cluster is down";
  public static final String SLOT_NOT_SERVED = "CLUSTERDOWN Hash slot not served";
  public static final String CROSS_SLOT = "CROSSSLOT Keys in request don't hash to the same slot";
  public static final String STORE_DROPPED = "ERR the selected store has been dropped";
  public static final String DB_INDEX = "ERR DB index is out of range";
  public static final String SAME_OBJECT = "ERR source and destination objects are the same";
  public static final String STRING_TOO_LONG =
      "ERR string exceeds maximum allowed size (proto-max-bulk-len)";
  public static final String OVERFLOW = "ERR increment or decrement would overflow";
  public static final String EXEC_ABORT =
      "EXECABORT Transaction discarded because of previous errors.";

  private Errors() {}

  /**
   * Returns whether an error reply is an OOM error. A replayed or replicated command can fail with
   * one even though it succeeded originally.
   */
  public static boolean isOutOfMemory(String error) {
    return error.startsWith("OOM ");
  }

  /**
   * Returns the error reply for a command that ran out of memory. It names the setting to raise.
   */
  public static String of(NoMemoryException failure) {
    String error = failure.workError();
    return error != null ? error : OUT_OF_MEMORY;
  }

  public static String wrongArity(String command) {
    return "ERR wrong number of arguments for '" + command + "' command";
  }

  public static String invalidExpire(String command) {
    return "ERR invalid expire time in '" + command + "' command";
  }

  public static final String CLUSTER_DISABLED = "ERR This instance has cluster support disabled";
  public static final String BAD_SLOT = "ERR Invalid or out of range slot";

  /** Returns the reply to an EXEC that is refused with the given error. */
  public static String execAborted(String error) {
    return "EXECABORT Transaction discarded because of: "
        + (error.startsWith("ERR ") ? error.substring(4) : error);
  }
}
