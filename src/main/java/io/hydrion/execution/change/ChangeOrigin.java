package io.hydrion.execution.change;

import io.hydrion.execution.session.InternalSession;
import io.hydrion.execution.session.Session;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/** Who makes a change. Valid only while a listener is being told of it. */
public interface ChangeOrigin {
  /** The client whose command runs, also within its script; the internal session if none does. */
  Session client();

  /** Whether the change has been made before: it comes from a log, or from the primary. */
  boolean isReplaying();

  /** Whether other changes may belong to it, as in a transaction, a script or a RENAME. */
  boolean isCompound();

  /** When the command began, in ms since the epoch. */
  long nowMillis();

  /**
   * Starts a short task of another thread once the locks are released. It precedes the command's
   * keyspace notifications, and the reply waits for it.
   */
  void beforeReply(Supplier<? extends CompletionStage<?>> task);

  /** The server itself, outside any command. */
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
    public void beforeReply(Supplier<? extends CompletionStage<?>> task) {
      task.get();
    }
  }
}
