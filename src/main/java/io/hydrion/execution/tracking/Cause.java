package io.hydrion.execution.tracking;

import java.util.concurrent.CompletionStage;

/**
 * Where a change of keys comes from.
 *
 * @param writer the {@link Tracker#writerId} of the client that has made it; 0: none
 */
public record Cause(Kind kind, long writer, AfterCommand afterCommand) {
  /** Sends invalidations immediately. Used for changes that no command makes. */
  public static final AfterCommand NOW = Sending::start;

  /** Sends a client's invalidations. */
  @FunctionalInterface
  public interface Sending {
    /**
     * Starts sending a client's queued invalidations. The stage completes when the client's thread
     * has sent all that are not being held back.
     */
    CompletionStage<?> start();
  }

  /** Defers sending invalidations until the current command has ended and written its reply. */
  @FunctionalInterface
  public interface AfterCommand {
    void execute(Sending sending);
  }

  /**
   * The origin of a change. It determines which clients are notified, so that a cluster client is
   * notified only once.
   */
  public enum Kind {
    /** The change originates on this server. */
    LOCAL,
    /**
     * The change concerns only this server's copy of the keys, such as a write replicated from its
     * primary.
     */
    COPY,
    /** Another node has reported the change. */
    REMOTE,
    /** The keys have moved to another node, or this node can no longer observe their changes. */
    TOPOLOGY
  }

  /** A change that no command on this server makes. */
  public static Cause of(Kind kind) {
    return new Cause(kind, 0, NOW);
  }
}
