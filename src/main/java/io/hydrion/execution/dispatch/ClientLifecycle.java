package io.hydrion.execution.dispatch;

import io.hydrion.execution.CommandExecutor;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.Transactions;
import io.hydrion.execution.session.ClusterState;
import io.hydrion.execution.session.Departure;
import io.hydrion.execution.session.Session;
import java.util.function.Consumer;

/** Removes what the parts of a server hold for a client when it leaves or is reset. Thread-safe. */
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

  /**
   * Undoes what commands have changed about a client, except its login. RESET does that, and so
   * does the end of each HTTP request. Call it on the client's thread.
   */
  public void reset(Session session) {
    // These two take a lock that all clients share.
    if (session.modes().isMonitor) {
      context.telemetry().monitors().remove(session);
    }
    if (session.tracking() != null) {
      context.tracking().disable(session);
    }
    transactions.discard(session);
    context.pubSub().forget(session);
    resetModules.accept(session);
    session.selectDatabase(0);
    session.setResp3(false);
    session.labels().setName("");
    session.modes().isNoEvict = false;
    session.modes().isNoTouch = false;
    session.modes().isImportSource = false;
    context.clientMemory().setRestoring(session, false);
    session.cluster().setReadsFromReplicas(false);
    session.cluster().setAcks(ClusterState.Acks.DEFAULT);
    session.fieldsets().clear();
    session.setExpectsDebugger(false);
    session.replies().replyOn();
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
