package io.hydrion.execution.change;

import io.hydrion.execution.session.InternalSession;
import io.hydrion.execution.session.Session;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/** Describes who made a key change. Valid only during the listener callback. */
public interface ChangeOrigin {
  /**
   * Returns the client whose command or script made the change, or the internal session if no
   * client did.
   */
  Session client();

  /** Whether the change is being replayed from the append log or from the primary. */
  boolean isReplaying();

  /**
   * Whether this change may be one of several made atomically, as in a transaction, a script or a
   * RENAME.
   */
  boolean isCompound();

  /**
   * A number that all changes of one {@linkplain #isCompound compound} write have in common. It is
   * never negative. The next such write on the same thread usually has another one.
   */
  long compoundNumber();

  /** When the command began, in ms since the epoch. */
  long nowMillis();

  /**
   * Starts a short asynchronous task once the command's locks are released, before its keyspace
   * notifications. The reply waits for the task to complete.
   */
  void beforeReply(Supplier<? extends CompletionStage<?>> task);

  /** The origin of changes that the server makes itself, outside any command. */
  record Loader(long nowMillis) implements ChangeOrigin {
    @Override
    public Session client() {
      return InternalSession.SESSION;
    }

    @Override
    public boolean isReplaying() {
      return false;
    }

    @Override
    public boolean isCompound() {
      return true;
    }

    @Override
    public long compoundNumber() {
      return 0;
    }

    @Override
    @SuppressWarnings("ReturnValueIgnored") // there is no reply that could wait for the task
    public void beforeReply(Supplier<? extends CompletionStage<?>> task) {
      task.get();
    }
  }
}
