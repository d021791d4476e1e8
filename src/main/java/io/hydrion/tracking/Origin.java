package io.hydrion.tracking;

import java.util.concurrent.Executor;

/**
 * Where a change of keys comes from.
 *
 * @param writer the {@link Tracker#writerId} of the client that has made it; 0: none
 * @param afterCommand runs a task once the command has ended and its reply is on its way
 */
public record Origin(Kind kind, long writer, Executor afterCommand) {
  /** Runs tasks at once, for changes without a command. */
  public static final Executor NOW = Runnable::run;

  /** Decides who hears of a change, so that a client of a cluster hears of it once. */
  public enum Kind {
    /** It begins on this server. */
    LOCAL,
    /** It concerns only this server's copy of the keys, such as a change by its primary. */
    COPY,
    /** Another node has reported it. */
    REMOTE,
    /** Keys have another owner, or this node can no longer tell whether they change. */
    TOPOLOGY
  }

  /** A change that no command on this server makes. */
  public static Origin of(Kind kind) {
    return new Origin(kind, 0, NOW);
  }
}
