package io.hydrion.execution;

import io.hydrion.execution.session.BlockedClient;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.protocol.RespWriter;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Checks every command after its locks are taken and before it runs, including queued, nested and
 * served ones. What it allows stays allowed until the command has run, since moving a slot or
 * revoking a permission needs the same locks. Thread-safe.
 */
@FunctionalInterface
public interface CommandInterceptor {
  /** State captured when a script or transaction begins, used to check its nested commands. */
  interface Admission {}

  /**
   * Whether this read's whole reply must stay buffered, however large, because {@link #replied} may
   * replace it.
   */
  default boolean mayReplaceReply(Request request) {
    return false;
  }

  /**
   * Called after a command sent by another node has written its reply, which starts at offset
   * {@code from}.
   */
  default void replied(Request request, RespWriter out, int from) {}

  /** Whether this server is a primary, so that a failover can take back what it shows. */
  default boolean isPrimary() {
    return false;
  }

  /** Writes the reply of a blocked client whose wait ends with an error. */
  default void interrupt(BlockedClient waiter, String error, RespWriter out) {
    out.error(error);
  }

  /** The error to reply in place of running a command; null when it may run. */
  @Nullable String refuse(Request request);

  /**
   * Whether {@link #refuse} would certainly allow a read whose arguments are all keys. No lock is
   * held, so this must not look them up.
   */
  default boolean allowsOptimisticRead(Request request) {
    return false;
  }

  /**
   * Lets another server run a refused command of a client, which is suspended until the reply has
   * come; or postpones the command. Must not block, since locks may be held.
   *
   * @param refusal what {@link #refuse} has returned
   * @return false when nobody else can run it either: the client gets the error
   */
  default boolean forward(Request request, String refusal) {
    return false;
  }

  /**
   * Like {@link #forward}, for a command that has left its connection to run on a thread of its
   * own.
   *
   * @return its reply; null when the client gets the error
   */
  default @Nullable CompletableFuture<OwnedBytes> forwardOffloaded(
      Request request, String refusal) {
    return null;
  }

  /** Whether a command has to wait for a moment, until it is clear which server can run it. */
  default boolean isHeld(Request request) {
    return false;
  }

  /** Whether {@link #forward} would take the command, or the transaction that it is queued in. */
  default boolean mayForward(Request request, String refusal) {
    return false;
  }
}
