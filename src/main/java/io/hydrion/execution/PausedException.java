package io.hydrion.execution;

import io.hydrion.execution.session.ClientWait;

/**
 * Thrown when a command that has left its connection finds clients paused, or its slot being handed
 * over. The caller releases all that the command holds, and tries again in the pause's next round.
 */
final class PausedException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** The {@link io.hydrion.execution.state.Pause#round} in which the command was held back. */
  final long round;

  /** Whether the command waits for a pause, or for the handover of its slot. */
  final ClientWait.Reason reason;

  PausedException(long round, ClientWait.Reason reason) {
    super("the command is paused", null, false, false);
    this.round = round;
    this.reason = reason;
  }
}
