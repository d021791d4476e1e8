package io.hydrion.execution.session;

/**
 * What a client or a user has used of the server.
 *
 * @param nanos how long its commands have run
 */
public record Usage(long commands, long nanos, long inputBytes, long outputBytes, long errors) {
  public static final Usage NONE = new Usage(0, 0, 0, 0, 0);

  public boolean isEmpty() {
    return (commands | nanos | inputBytes | outputBytes | errors) == 0;
  }

  public Usage plus(Usage other) {
    return new Usage(
        commands + other.commands,
        nanos + other.nanos,
        inputBytes + other.inputBytes,
        outputBytes + other.outputBytes,
        errors + other.errors);
  }

  /** Returns by how much each count exceeds the other's, or 0 where it does not. */
  Usage beyond(Usage other) {
    return new Usage(
        Math.max(0, commands - other.commands),
        Math.max(0, nanos - other.nanos),
        Math.max(0, inputBytes - other.inputBytes),
        Math.max(0, outputBytes - other.outputBytes),
        Math.max(0, errors - other.errors));
  }
}
