package io.hydrion.protocol.spec;

/** What the audit log records about a command. No argument that could be secret is recorded. */
public enum AuditPolicy {
  /**
   * The command is not recorded in the audit log. Administrative commands declare this if
   * monitoring tools or replicas send them all the time.
   */
  NONE,

  /**
   * The command's name and outcome are recorded in the audit log. This is the default for
   * administrative commands. Other commands declare it if they change the server as a whole.
   */
  COMMAND,

  /**
   * The audit log records the command, its outcome and the names of the configuration directives in
   * its name-value arguments.
   */
  WITH_DIRECTIVES,

  /** As {@link #WITH_DIRECTIVES}, for a command whose arguments are only names. */
  WITH_DIRECTIVE_NAMES,

  /**
   * The audit log records the command, its outcome and, on success, the user name that follows the
   * subcommand, as in ACL SETUSER.
   */
  WITH_USER,

  /**
   * The audit log records the command, its outcome and, unless it fails, the store name in its
   * first argument.
   */
  WITH_STORE
}
