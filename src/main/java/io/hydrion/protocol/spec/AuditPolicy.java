package io.hydrion.protocol.spec;

/** What the audit log records about a command. No argument that could be secret is recorded. */
public enum AuditPolicy {
  /**
   * The command is not recorded. Administrative commands declare this if monitoring tools or
   * replicas send them all the time.
   */
  NONE,

  /**
   * The command's name and outcome are recorded. This is the default for administrative commands.
   * Other commands declare it if they change the server as a whole.
   */
  COMMAND,

  /** The record also names the directives in the name-value pairs after the subcommand. */
  WITH_DIRECTIVES,

  /** The record also names the user after the subcommand, if the command succeeds. */
  WITH_USER,

  /** The record also names the store in the first argument, unless the command fails. */
  WITH_STORE
}
