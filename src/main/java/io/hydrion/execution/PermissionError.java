package io.hydrion.execution;

import io.hydrion.protocol.CommandError;
import io.hydrion.security.acl.Denial;

/**
 * Ends a running command that its user's ACL rules forbid. Only {@link Authorization} creates one.
 * The denial is recorded when the error becomes the command's reply. So any thread may throw it,
 * and a listing may catch it to leave something out.
 */
final class PermissionError extends CommandError {
  private static final long serialVersionUID = 1;

  final Denial.Reason reason;

  /** The refused command, key or key pattern, with one character per byte. */
  final String object;

  PermissionError(String reply, Denial.Reason reason, String object) {
    super(reply);
    this.reason = reason;
    this.object = object;
  }
}
