package io.hydrion.execution;

/**
 * Thrown when a command that has left its connection finds clients paused, or its slot being handed
 * over. The caller releases all that the command holds, and tries again in the pause's next round.
 */
final class PausedException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** The {@link io.hydrion.execution.state.Pause#round} in which the command was held back. */
  final long round;

  PausedException(long round) {
    super("the command is paused", null, false, false);
    this.round = round;
  }
}
