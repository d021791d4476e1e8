package io.hydrion.security.acl;

import io.hydrion.util.Bytes;

/**
 * Why a user may not run a command.
 *
 * @param argument the position of the key, channel or database that is refused; 0 for the command
 *     itself
 */
public record Denial(Reason reason, int argument) {
  /** The reason for an ACL denial. When several apply, the one declared last is reported. */
  public enum Reason {
    COMMAND,
    DATABASE,
    KEY,
    AUTH,
    CHANNEL;

    /** The reason as the audit log has it. */
    public String auditName() {
      return "acl-" + Bytes.lower(name());
    }
  }

  static final Denial COMMAND = new Denial(Reason.COMMAND, 0);

  /**
   * The denial for a user who lacks access to the selected database, or to all databases when a
   * command needs them all.
   */
  public static final Denial DATABASE = new Denial(Reason.DATABASE, 0);

  /** Whether this denial takes precedence over another one. */
  boolean precedes(Denial other) {
    int order = reason.compareTo(other.reason);
    return order > 0 || (order == 0 && argument > other.argument);
  }

  /**
   * Returns the error message without its code prefix.
   *
   * @param object the refused key, channel or database; empty: it is not shown
   */
  public String describe(String user, String command, String object) {
    return switch (reason) {
      case COMMAND -> "User " + user + " has no permissions to run the '" + command + "' command";
      case DATABASE ->
          object.isEmpty()
              ? "No permissions to access database"
              : "User " + user + " has no permissions to access database " + object;
      case KEY, CHANNEL -> {
        String what = reason == Reason.KEY ? "key" : "channel";
        yield object.isEmpty()
            ? "No permissions to access a " + what
            : "User " + user + " has no permissions to access the '" + object + "' " + what;
      }
      case AUTH -> throw new IllegalStateException("no command is refused for this");
    };
  }
}
