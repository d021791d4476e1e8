package io.hydrion.execution.dispatch;

import io.hydrion.execution.CommandExecutor;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.Transactions;
import io.hydrion.execution.session.ClusterState;
import io.hydrion.execution.session.Departure;
import io.hydrion.execution.session.Session;
import java.util.function.Consumer;

/** Removes what the parts of a server hold for a client when it leaves. Thread-safe. */
public final class ClientLifecycle {
  private final ServerContext context;
  private final CommandExecutor executor;
  private final Transactions transactions;
  private final Consumer<Session> resetModules;
  private final Consumer<Session> forgetReplica;

  public ClientLifecycle(
      ServerContext context,
      CommandExecutor executor,
      Transactions transactions,
      Consumer<Session> resetModules,
      Consumer<Session> forgetReplica) {
    this.context = context;
    this.executor = executor;
    this.transactions = transactions;
    this.resetModules = resetModules;
    this.forgetReplica = forgetReplica;
  }

  /**
   * Removes a client whose connection has ended. If another thread is still running a command for
   * it, that thread cleans up the session afterwards.
   */
  public void disconnected(Session session) {
    context.sessions().remove(session);

    endDeliveries(session);
    if (session.waiting().deferCleanup(() -> disconnected(session))) {
      return;
    }
    session.waiting().endLockWait();
    context.telemetry().users().ended(session);
    context.tracking().forget(session);
    transactions.forget(session);
    forgetReplica.accept(session);
    context.clientMemory().forget(session);
    ClusterState.Forwarding forwarding = session.cluster().forwarding();
    if (forwarding != null) {
      forwarding.close();
    }
  }

  private void endDeliveries(Session session) {
    session.leave(Departure.CLOSE);
    context.pubSub().forget(session);
    resetModules.accept(session);
    context.telemetry().monitors().remove(session);
  }

  /** Closes a client's connection at once, whatever it is doing (CLIENT KILL). */
  public void kill(Session session) {
    kill(session, false);
  }

  /**
   * Closes a client's connection. If {@code gently}, first sends the reply to its running command.
   */
  void kill(Session session, boolean gently) {
    context.sessions().remove(session);
    endDeliveries(session);
    executor.background().interrupt(session);
    session.output().close(gently);
  }
}
