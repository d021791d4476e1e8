package io.hydrion.execution.tracking;

import java.util.concurrent.CompletionStage;

/**
 * Where a change of keys comes from.
 *
 * @param writer the {@link Tracker#writerId} of the client that has made it; 0: none
 */
public record Cause(Kind kind, long writer, AfterCommand afterCommand) {
  /** Sends at once, for changes without a command. */
  public static final AfterCommand NOW = Sending::start;

  /** Sends a client's invalidations. */
  @FunctionalInterface
  public interface Sending {
    /** Completes when the client's thread has sent what it can. */
    CompletionStage<?> start();
  }

  /** Starts a sending once the command has ended, and has written its reply. */
  @FunctionalInterface
  public interface AfterCommand {
    void execute(Sending sending);
  }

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
  public static Cause of(Kind kind) {
    return new Cause(kind, 0, NOW);
  }
}
