package io.hydrion.execution.dispatch;

import io.hydrion.execution.BackgroundWork;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.CommandExecutor;
import io.hydrion.execution.LongCommands;
import io.hydrion.execution.Request;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.Transactions;
import io.hydrion.execution.Worker;
import io.hydrion.execution.WorkerPool;
import io.hydrion.execution.eviction.Eviction;
import io.hydrion.execution.eviction.Reclaimer;
import io.hydrion.execution.session.ClientWait;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.Sessions;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.execution.tier.Tiering;
import io.hydrion.execution.tracking.Tracker;
import io.hydrion.protocol.CommandBatch;
import io.hydrion.protocol.RespDecoder;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.security.audit.LogTags;
import io.hydrion.store.ShardBusyException;
import org.jspecify.annotations.Nullable;

/**
 * Checks and runs the commands from one socket read, in order, on the thread that read them.
 * Thread-safe.
 */
public final class Dispatcher {

  /**
   * Reads larger than this update the client's memory accounting immediately. Smaller ones are left
   * to the periodic check of all clients.
   */
  private static final int COUNTED_FROM = 8 << 10;

  private final ServerContext context;
  private final CommandExecutor executor;
  private final ServerFlags serverFlags;
  private final Eviction eviction;
  private final Sessions sessions;
  private final Reclaimer reclaimer;
  private final Tiering tiering;
  private final CommandPreconditions preconditions;

  public Dispatcher(
      ServerContext context,
      CommandExecutor executor,
      Transactions transactions,
      Eviction eviction,
      Reclaimer reclaimer,
      Tiering tiering) {
    sessions = context.sessions();
    this.context = context;
    this.executor = executor;
    this.eviction = eviction;
    this.reclaimer = reclaimer;
    this.tiering = tiering;
    serverFlags = context.flags();
    preconditions =
        new CommandPreconditions(context, executor, transactions, eviction, new Throttle(context));
  }

  /** The workers for threads that have none of their own. */
  public WorkerPool workers() {
    return executor.workers();
  }

  /**
   * Runs the commands in a range of bytes and leaves their replies in the worker's writer.
   *
   * @return the offset of the first byte to keep: an incomplete command, or, when the session has
   *     been suspended or closed, or its time slice is over, the commands still to run
   */
  public int process(Session session, Worker worker, byte[] a, int from, int end) {
    CommandBatch batch = worker.batch();
    RespDecoder decoder = session.decoder();
    RespWriter out = worker.out();
    out.setResp3(session.isResp3());
    if (!session.isAuthenticated()) {
      boolean needsLogin = context.users().needLogin();
      decoder.setAuthenticated(!needsLogin);
      if (!needsLogin) {
        // Lift the limits for unauthenticated clients, because the server no longer requires a
        // password.
        session.auth().endPendingLogin();
      }
    }
    worker.begin(session, end - from, a.length - end);
    // As in Redis, evict keys over the memory limit before any command, not just before writes.
    eviction.evictToLimit(worker);
    int at = from;
    long drained = out.drained();
    long changes = worker.stats().dirty;
    LogTags.Holder logTags = worker.logTags();
    LogTags.Source outer = logTags.swap(session);
    try {
      while (at < end) {
        boolean isAlone = decoder.hasDetached();
        int most = session.isAuthenticated() && !isAlone ? session.batchSize() : 1;
        int next = decode(session, worker, a, at, end, most);
        int count = batch.count();
        if (count > 1) {
          worker.appender().beginStaging();
        }
        for (int i = 0; i < count; i++) {
          run(session, worker, a, i);
          if (worker.longBatch() != null) {
            i = startLongBatch(session, worker, a, i);
          }
          if (isAlone && !session.isPostponed()) {
            worker.request().forgetDetached();
            decoder.releaseDetached();
          }
          if (!session.isRunnable() || worker.isTimeSliceOver()) {
            i = startPipeline(session, worker, a, i);
            // The rest of the batch will be decoded again, so the next one gets shorter. That is
            // not so for a wait for the disk, which loads the keys of the whole batch.
            if ((i + 1 < count || count == session.batchSize())
                && session.isSuspended()
                && !session.awaits(ClientWait.Reason.DISK)) {
              session.setBatchSize(2 * (i + 1));
            }
            decoder.restore(a);
            decoder.reset();
            int start = i == 0 ? at : batch.end(i - 1);
            return session.isPostponed() ? start : batch.end(i);
          }
        }
        at = next;
        String error = decoder.error();
        if (error != null) {
          out.error("ERR " + error);
          session.closeAfterReply();
          return end;
        }
        if (count < most && !decoder.endedEarly()) {
          break;
        } else if (count == session.batchSize()) {
          session.setBatchSize(2 * count);
        }
      }
    } finally {
      logTags.swap(outer);
      if (worker.request().session() == session
          && session.activity().lastCommand() != worker.running()
          && !session.awaits(ClientWait.Reason.DISK)) {
        session.activity().setLastCommand(worker.running());
      }
      if (sessions.isReplyBufferResizing()) {
        session
            .buffers()
            .recordReplies(
                out.drained() - drained + out.length(),
                worker.nowMillis(),
                sessions.replyPeakResetMillis());
      }
      session.activity().commands += worker.commandsInBatch();
      worker.end();
      session.activity().nanos += worker.nanosInBatch();
      session.activity().errors += worker.errorsInBatch();
      // A client that has waited for a lock keeps its reservations for its whole time slice.
      if ((session.restrictions() & Session.AWAITED_LOCK) != 0
          && !session.awaits(ClientWait.Reason.LOCK)) {
        session.waiting().endLockWait();
      }
      ClientWait wait = session.currentWait();
      if (wait != null) {
        wait.begin();
      }
      if (end - from > COUNTED_FROM) {
        // Update the client's memory usage after a large read, because the client may still hold
        // part of that input.
        context.clientMemory().update(session);
      }
      if (worker.stats().dirty != changes) {
        reclaimer.assist(worker, end - from);
      }
    }
    return at;
  }

  /**
   * Fills the worker's batch with up to {@code most} commands, and prefetches their keys.
   *
   * @return the offset after the last of them
   */
  private static int decode(Session session, Worker worker, byte[] a, int from, int end, int most) {
    CommandBatch batch = worker.batch();
    RespDecoder decoder = session.decoder();
    int scanned = decoder.reuse(a, from, end, batch); // the InputBatch may have done both
    if (scanned >= 0) {
      worker.prefetch().moveToFront(scanned);
      return end;
    }
    batch.clear();
    int next = decoder.decode(a, from, end, batch, most);
    if (batch.count() > 0 && decoder.hasDetached()) {
      worker.prefetch().findFirst(batch, a);
    } else if (batch.count() > 0) {
      worker.prefetch().prepare(batch, session.database(), a);
    }
    return next;
  }

  private void run(Session session, Worker worker, byte[] a, int i) {
    CommandSpec command = worker.prefetch().command(i);
    Request request = point(session, worker, a, i, command);
    if (command != null && isUnrestricted(session, command, request)) {
      CommandExecutor.Outcome outcome = runUnchecked(worker, request);
      if (outcome == CommandExecutor.Outcome.DONE) {
        return;
      } else if (outcome == CommandExecutor.Outcome.NEEDS_DISK) {
        awaitDisk(session, worker, a, i);
        return;
      }
    }
    RespWriter out = worker.out();
    Tracker before = Tracker.of(session);
    if (before != null) {
      before.beginCommand(worker);
    }
    out.setMuted(session.replies().beginReply());
    try {
      runChecked(session, worker, a, i, command);
    } catch (ShardBusyException busy) {
      awaitLock(session, worker, busy);
    }
    Throttle.end(session);
    session.replies().endReply();
    out.setMuted(false);
    Tracker tracker = Tracker.of(session);
    if (tracker != null) {
      tracker.endCommand(worker, command);
    }
  }

  private CommandExecutor.Outcome runUnchecked(Worker worker, Request request) {
    try {
      return executor.run(worker, request, 0);
    } catch (ShardBusyException busy) {
      return CommandExecutor.Outcome.CHECK_AGAIN;
    }
  }

  /**
   * Suspends a command that has missed a lock, so that its thread can serve other clients. As in
   * Redis, the command is refused instead once a script has run for too long.
   */
  private void awaitLock(Session session, Worker worker, ShardBusyException miss) {
    if (serverFlags.isBusy()) {
      preconditions.reject(session, worker, worker.request().command(), serverFlags.busyError());
      return;
    }
    if (worker.commandsInBatch() > 0) {
      session.waiting().endLockWait(); // the client has had its turn, so it goes to the back
    }
    session.waiting().awaitLock(miss);
    if (serverFlags.isBusy()) {
      context.keyspace().locks().wakeWaiters(); // the server has become BUSY meanwhile
    }
  }

  /**
   * Starts the long command that the client waits for, together with those that follow it in the
   * batch.
   *
   * @param i the position of the long command in the batch
   * @return the position of the last command that belongs to it
   */
  private int startLongBatch(Session session, Worker worker, byte[] a, int i) {
    int last = i;
    while (last + 1 < worker.batch().count() && joinsLongBatch(session, worker, a, last + 1)) {
      last++;
    }
    LongCommands.Batch longBatch = worker.longBatch();
    worker.setLongBatch(null);
    if (longBatch != null) {
      longBatch.start();
    }
    return last;
  }

  private boolean joinsLongBatch(Session session, Worker worker, byte[] a, int i) {
    CommandSpec command = worker.prefetch().command(i);
    return command != null
        && isUnrestricted(session, command, point(session, worker, a, i, command))
        && executor.joinLongBatch(worker, worker.request());
  }

  /**
   * Starts the background work that the client waits for, if the following calls of the same
   * command may join it.
   *
   * @return the position of the last command that the client waits for
   */
  private int startPipeline(Session session, Worker worker, byte[] a, int i) {
    BackgroundWork.Pipeline pipeline = worker.request().suspension().takeUnstarted();
    if (pipeline == null) {
      return i;
    }
    CommandSpec command = worker.request().command();
    int last = i;
    while (last + 1 < worker.batch().count()
        && worker.prefetch().command(last + 1) == command
        && isUnrestricted(
            session, command, point(session, worker, a, last + 1, command), Session.LIMITED)
        && pipeline.add(worker.request())) {
      last++;
    }
    pipeline.start();
    return last;
  }

  /**
   * Postpones a command until its keys are loaded from disk, and prefetches the keys of the rest of
   * its batch.
   */
  private void awaitDisk(Session session, Worker worker, byte[] a, int i) {
    for (int next = i + 1; next < worker.batch().count(); next++) {
      CommandSpec command = worker.prefetch().command(next);
      if (command == null || command.has(CommandTrait.SELECTS_DATABASE)) {
        break;
      } else if (command.accepts(worker.batch().argc(next))) {
        worker.storeRules().wantAhead(point(session, worker, a, next, command));
      }
    }
    tiering.postpone(session, worker.storeRules().takeWanted());
  }

  /** Whether a command needs none of the preconditions. */
  private boolean isUnrestricted(Session session, CommandSpec command, Request request) {
    return isUnrestricted(session, command, request, 0);
  }

  /**
   * @param waived the restrictions of the session that the caller checks itself
   */
  private boolean isUnrestricted(
      Session session, CommandSpec command, Request request, int waived) {
    return ((session.restrictions() & ~waived)
                | serverFlags.restrictions()
                | command.restrictions())
            == 0
        && command.accepts(request.argc())
        && !session.decoder().hasDropped()
        && request.byteCount() <= CommandPreconditions.LARGE_BYTES
        && ((command.flags() & CommandPreconditions.MAY_GROW) == 0
            || eviction.isWithinLimit(session.database(), request.byteCount()));
  }

  private static Request point(
      Session session, Worker worker, byte[] a, int i, @Nullable CommandSpec command) {
    CommandBatch batch = worker.batch();
    Request request = worker.request();
    request.point(
        session,
        command == null ? CommandDefinition.NONE : command,
        a,
        batch.offsets(),
        batch.lengths(),
        batch.first(i),
        batch.argc(i));
    if (session.decoder().hasDetached()) {
      request.pointDetached(session.decoder());
    } else {
      request.pointHashes(worker.prefetch().slots(), worker.prefetch().hashes());
    }
    return request;
  }

  /**
   * Runs a command that has to pass all checks, and repeats them if restrictions change before it
   * runs.
   */
  private void runChecked(
      Session session, Worker worker, byte[] a, int i, @Nullable CommandSpec command) {
    while (true) {
      Request request = point(session, worker, a, i, command);
      int restrictions = serverFlags.restrictions();
      CommandSpec passed = preconditions.pass(session, worker, request, command);
      if (passed == null) {
        return;
      }
      switch (executor.run(worker, request, restrictions)) {
        case DONE -> {
          return;
        }

        case NEEDS_DISK -> {
          awaitDisk(session, worker, a, i);
          return;
        }
        case CHECK_AGAIN -> {}
      }
    }
  }
}
