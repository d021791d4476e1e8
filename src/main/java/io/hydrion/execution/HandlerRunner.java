package io.hydrion.execution;

import io.hydrion.config.value.KeyspaceEvents;
import io.hydrion.execution.metrics.CommandTimer;
import io.hydrion.execution.metrics.HotKeys;
import io.hydrion.execution.metrics.KeySample;
import io.hydrion.execution.metrics.Telemetry;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.execution.tracking.Tracker;
import io.hydrion.execution.tracking.Tracking;
import io.hydrion.memory.BudgetException;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.Replies;
import io.hydrion.protocol.ReplyTooLargeException;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.store.LockWaiter;
import io.hydrion.store.ShardBusyException;
import io.hydrion.store.Stores;
import io.hydrion.store.tier.TierException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a command's handler under its locks, then logs its effects and reports its key changes
 * (steps 3 to 5 of {@link CommandExecutor}). Thread-safe.
 */
final class HandlerRunner {
  private static final Logger LOG = LoggerFactory.getLogger(CommandExecutor.class);

  private final ServerContext context;
  private final CommandExecutor executor;
  private final ServerFlags serverFlags;
  private final Telemetry telemetry;
  private final Stores stores;
  private final Tracking tracking;

  HandlerRunner(ServerContext context, CommandExecutor executor) {
    this.context = context;
    this.executor = executor;
    serverFlags = context.flags();
    telemetry = context.telemetry();
    stores = context.keyspace().stores();
    tracking = context.tracking();
  }

  /**
   * Runs a handler whose locks are held, logs its effects, counts and times it.
   *
   * @throws EvictionNeededException only if {@link Worker#mayEvictAndRetry} is set
   */
  void invoke(Worker worker, Request request, CommandHandler handler, RespWriter out) {
    CommandSpec command = request.command();
    long written = out.drained() + out.length();
    out.forgetErrors();
    long began = worker.timer().lastNanos();
    Effects effects = worker.effects();
    effects.begin();
    long changes = worker.stats().dirty;
    long errors = out.errors();
    boolean hasRun = handle(request, handler, out, effects);
    if (serverFlags.hasCommandHooks()) {
      worker.hasWritten |=
          worker.stats().dirty != changes
              || (hasRun && out.errors() == errors && mayWrite(request));
      commitWithHooks(request, out, written, changes, hasRun);
    } else {
      assert !needsHooks(worker) || serverFlags.hasCommandHooks() : "enableCommandHooks is missing";
      recordIfChanged(worker, request, changes);
      commit(worker);
    }
    boolean failed = out.takeErrors();
    boolean isRetry = request.suspension().isRetry();
    if (request.suspension().wantsThread()) {
      return; // the command is counted when it runs again
    } else if (!isRetry) {
      worker.stats().commands++;
    }
    if (request.suspension().waits()) {
      worker.timer().waits(command, isRetry);
      beginWaiting(worker, request);
      return;
    }
    if (failed) {
      worker.stats().failed[command.id()]++;
    }
    time(worker, request, began, Math.max(0, out.drained() + out.length() - written), hasRun);
  }

  /** Whether a call is a write, or runs a script that is not declared as read-only. */
  private static boolean mayWrite(Request request) {
    return request.hasFlag(
        request.command().runsScript() ? CommandFlags.CHANGES : CommandFlags.WRITE);
  }

  /**
   * Records the command itself as its effect, if it has changed data and supplied no other effects.
   */
  private static void recordIfChanged(Worker worker, Request request, long changes) {
    Effects effects = worker.effects();
    if (effects.isKept()
        && worker.stats().dirty != changes
        && request.command().has(CommandFlags.CHANGES)) {
      effects.changed(request);
    }
  }

  /** Appends the command's effects to the journal, and tells the key listeners. */
  private static void commit(Worker worker) {
    Effects effects = worker.effects();
    if (effects.isKept() && !worker.isNested()) {
      effects.append();
    }
    worker.keyChanges().deliver();
  }

  /**
   * Commits a command on a server that {@linkplain ServerFlags#hasCommandHooks has command hooks}.
   *
   * @param written the number of reply bytes that had been written before the command
   * @param changes the worker's count of changes before the command
   * @param hasRun false if the interceptor refused the command
   */
  private void commitWithHooks(
      Request request, RespWriter out, long written, long changes, boolean hasRun) {
    Worker worker = request.worker();
    if (worker.appender().hasSource() && !worker.isNested()) {
      worker.appender().passSource();
    }
    recordIfChanged(worker, request, changes);
    if (stores.isUsed()) {
      worker.storeRules().finish(request);
    }
    commit(worker);
    if (tracking.isActive() && hasRun) {
      track(request);
    }
    if (stores.isUsed()) {
      worker.storeRules().demote(request);
    }
    if (serverFlags.isWritableReplica()
        && worker.stats().dirty != changes
        && !request.session().isPrimary()) {
      executor.localExpiries().track(request);
    }
    awaitLogIfRead(request);
    if (!worker.isNested()) {
      hold(worker, request.session(), out, written);
    }
  }

  /**
   * Whether a feature with a command hook is in use. Assertions compare this with the server's
   * flag.
   */
  private boolean needsHooks(Worker worker) {
    return executor.interceptor() != null
        || stores.isUsed()
        || tracking.isActive()
        || worker.appender().hasSource()
        || serverFlags.isWritableReplica()
        || serverFlags.mayHold(true);
  }

  private void time(Worker worker, Request request, long began, long replied, boolean hasRun) {
    long elapsed =
        worker
            .timer()
            .called(
                request.command(),
                request.byteCount() + replied,
                began,
                request.suspension().isRetry());
    if (elapsed != CommandTimer.IN_RUN) {
      observe(worker, request, elapsed, replied, hasRun);
    }
  }

  /**
   * Runs a read of strings without locks, counts and times it.
   *
   * @return false if it has not run, and needs its locks and its handler
   */
  boolean tryReadOptimistically(Worker worker, Request request, int restrictions) {
    if (!isPlainRead(request)) {
      return false;
    }
    RespWriter out = worker.out();
    int length = out.length();
    worker.locks().release();
    if (!worker.optimisticReader().begin(request)
        || serverFlags.restrictions() != restrictions
        || !isAllowed(request)
        || !worker.optimisticReader().read(request, out)) {
      return false;
    }
    awaitLogIfRead(request);
    worker.stats().commands++;
    time(worker, request, worker.timer().lastNanos(), out.length() - length, true);
    return true;
  }

  /**
   * Whether a read may skip locking, which requires that synchronous replication, named stores,
   * key-miss events and client tracking do not apply to it.
   */
  private boolean isPlainRead(Request request) {
    return !serverFlags.mayHold(false)
        && !stores.isUsed()
        && (serverFlags.notifiedClasses() & KeyspaceEvents.KEY_MISS) == 0
        && Tracker.of(request.session()) == null;
  }

  /**
   * Repeats the checks for a lock-free read at the point where a normal read would have taken its
   * locks.
   */
  private boolean isAllowed(Request request) {
    CommandInterceptor interceptor = executor.interceptor();
    return isPlainRead(request)
        && (interceptor == null || interceptor.allowsOptimisticRead(request));
  }

  /** Records the keys that the client may cache from the reply. */
  private void track(Request request) {
    if (!request.suspension().waits() || request.suspension().work() != null) {
      tracking.ran(request.client(), request.command(), request);
    } else if (request.suspension().waitForKeys() != null) {
      tracking.blocks(request.client(), request.command(), request);
    }
  }

  /**
   * Makes a reply wait for replicas if it can show a write that they have not confirmed: its
   * command has written data, or has read some. This is the one rule for all commands. A read waits
   * for all changes so far, since nothing records which of them it has seen.
   */
  private void hold(Worker worker, Session session, RespWriter out, long written) {
    boolean isChange = worker.hasWritten;
    // A read that began on a primary waits, and then fails, even if the node has been demoted
    // since.
    boolean waits =
        (isChange && serverFlags.mayHold(true) && serverFlags.holds(session, true))
            || (worker.hasReadAsPrimary && serverFlags.needsAll(session, false));
    worker.hasWritten = false;
    worker.hasReadAsPrimary = false;
    if (waits && !session.isPrimary() && out.drained() + out.length() > written) {
      worker.holdReply(out, written, isChange, serverFlags.needsAll(session, isChange));
    }
  }

  private void observe(
      Worker worker, Request request, long elapsedNanos, long replyBytes, boolean hasRun) {
    CommandSpec command = request.command();
    if (!command.isConstantTime()) {
      worker.readClock();
    }
    telemetry.ran(command, request, request.session(), worker.nowMillis(), elapsedNanos);
    long requestBytes = worker.isNested() ? 0 : request.respLength();
    telemetry.recordSizes(
        command, request, request.session(), worker.nowMillis(), requestBytes, replyBytes);
    // Commands called by a script are counted as part of the script's cost, and forwarded ones on
    // the node that runs them.
    if (hasRun && !worker.isCalledByScript()) {
      countKeys(request, elapsedNanos, replyBytes);
    }
    if (!request.suspension().isRetry()) {
      telemetry.feedMonitors(worker, command, request, request.session(), request.db().index());
    }
  }

  private void countKeys(Request request, long elapsedNanos, long replyBytes) {
    HotKeys hotKeys = telemetry.hotKeys();
    if (hotKeys.isActive()) {
      hotKeys.ran(request.command(), request, elapsedNanos, request.respLength() + replyBytes);
    }
    KeySample sample = hotKeys.sample();
    if (sample != null && !request.session().isPrimary()) {
      sample.ran(request.command(), request, request.db().index(), elapsedNanos);
    }
  }

  /** Blocks the client of a command that has not replied; its locks are held. */
  private void beginWaiting(Worker worker, Request request) {
    request.suspension().takeAttempts().forEach(executor.blocking()::tryAgainAt);
    boolean isRetry = request.suspension().isRetry();
    if (!isRetry) {
      telemetry.feedMonitors(
          worker, request.command(), request, request.session(), request.db().index());
    }
    Suspension.Wait wait = request.suspension().waitForKeys();
    Suspension.Work work = request.suspension().work();
    if (wait != null) {
      executor.blocking().begin(request, wait);
    } else if (work != null && !isRetry) { // a background job runs its further work itself
      executor.background().begin(request, work);
    }
  }

  /**
   * Runs a handler. Even if it fails, the client gets a reply and the journal record stays
   * replayable.
   *
   * @return false if the interceptor refused the command, so that the reply reveals no data
   */
  private boolean handle(Request request, CommandHandler handler, RespWriter out, Effects effects) {
    long changes = request.worker().stats().dirty;
    int length = out.length();
    long drained = out.drained();
    Session session = request.session();
    try {
      if (serverFlags.hasCommandHooks()) {
        return callWithHooks(request, handler, out);
      }
      call(request, handler, out);
    } catch (NoMemoryException e) {
      effects.dropUnfinished();
      if (request.command().has(CommandFlags.WRITE)) {
        if (request.worker().stats().dirty != changes) {
          effects.failedHalfWay();
        } else if (request.worker().mayEvictAndRetry
            && out.drained() == drained
            && request.memory().isShortOfFreeMemory(e)) {
          out.truncate(length);
          throw new EvictionNeededException(e.bytes());
        }
      }
      replaceReply(session, out, length, drained, Errors.of(e));
    } catch (ShardBusyException busy) {
      assert out.drained() == drained;
      out.truncate(length);
      if (request.suspension().isRetry()) {
        throw busy; // the command is in the background already, and waits there without a worker
      } else if (context.budget().work().excess() > 0) {
        out.error(NoMemoryException.WORK_ERROR); // waiting takes a copy of the command
      } else {
        runAgainInBackground(request, handler, busy);
      }
    } catch (PermissionError e) {
      replaceReply(session, out, length, drained, e.getMessage());
      Authorization.recordDenial(request, e);
    } catch (CommandError | BudgetException e) {
      replaceReply(session, out, length, drained, String.valueOf(e.getMessage()));
    } catch (TierException e) {
      effects.dropUnfinished();
      replaceReply(session, out, length, drained, String.valueOf(e.getMessage()));
    } catch (ReplyTooLargeException e) {
      effects.dropUnfinished();
      out.truncate(out.drained() == drained ? length : 0);
      boolean hasDoneNothing =
          out.drained() == drained
              && (request.command().has(CommandFlags.READONLY)
                  || (request.command().has(CommandFlags.WRITE)
                      && request.worker().stats().dirty == changes));
      if (hasDoneNothing || request.worker().isCalledByScript()) {
        out.error(NoMemoryException.WORK_ERROR);
      } else {
        session.closeAfterReply();
      }
    } catch (RuntimeException | AssertionError | StackOverflowError e) {
      LOG.error("command {} failed", request.command().fullName(), e);
      effects.dropUnfinished();
      String text =
          "ERR internal error in '" + request.command().fullName() + "', see the server's log";
      replaceReply(session, out, length, drained, text);
    } finally {
      request.finish();
    }
    return true;
  }

  /**
   * Starts a handler over on a thread that may block, because it has missed a lock that it takes by
   * itself. Starting over on the event loop could repeat a long scan without end.
   */
  private void runAgainInBackground(
      Request request, CommandHandler handler, ShardBusyException miss) {
    LockWaiter waiter = new LockWaiter();

    request
        .suspension()
        .awaitToStartOver(
            () -> waiter.await(miss, serverFlags::isBusy),
            (again, out) -> {
              if (serverFlags.isBusy()) {
                throw new CommandError(serverFlags.busyError());
              }
              handler.handle(again, out);
            },
            waiter::close);
  }

  private void call(Request request, CommandHandler handler, RespWriter out) {
    int length = out.length();
    long drained = out.drained();
    request.memory().admit();
    if (request.command().has(CommandFlags.WRITE)) {
      write(request, handler, out);
    } else {
      handler.handle(request, out);
    }
    assert out.drained() != drained
        || Replies.areWhole(out.bytes(), length, out.length(), mayReplyOften(request.command()));
  }

  /**
   * Calls a handler after the checks of the cluster's interceptor and of named stores.
   *
   * @return false if the interceptor refused the command
   */
  private boolean callWithHooks(Request request, CommandHandler handler, RespWriter out) {
    CommandInterceptor interceptor = executor.interceptor();
    String refusal = interceptor == null ? null : interceptor.refuse(request);
    if (refusal != null) {
      refuse(request, refusal, out);
      return false;
    }
    if (interceptor != null
        && serverFlags.holdsReplies()
        && revealsData(request)
        && interceptor.isPrimary()) {
      request.worker().hasReadAsPrimary = true;
    }
    awaitLogIfRead(request); // the beginning of a long reply is sent while the handler runs
    if (stores.isUsed()) {
      request.worker().storeRules().begin(request);
    }
    int length = out.length();
    long drained = out.drained();
    if (interceptor != null
        && request.session().peer() == Session.Peer.NODE
        && !request.command().has(CommandFlags.WRITE)
        && interceptor.mayReplaceReply(request)) {
      out.withoutSink(() -> call(request, handler, out));
    } else {
      call(request, handler, out);
    }
    if (interceptor != null
        && request.session().peer() == Session.Peer.NODE
        && out.drained() == drained) {
      interceptor.replied(request, out, length);
    }
    return true;
  }

  /** Makes a reply that can show other clients' writes wait until the append log has them. */
  private void awaitLogIfRead(Request request) {
    if (serverFlags.readsAwaitLog() && revealsData(request)) {
      request.worker().appender().awaitAll();
    }
  }

  /** EXEC itself reveals data only if it fails because a watched key has changed. */
  private static boolean revealsData(Request request) {
    CommandSpec command = request.command();
    return command.revealsData()
        || (command.has(CommandFlags.LOCKS_QUEUED) && request.session().watched().isDirty());
  }

  /**
   * Runs a write command to completion even if there is no memory for its reply, because a partial
   * write could not be logged.
   */
  private static void write(Request request, CommandHandler handler, RespWriter out) {
    boolean hasOverflowed;
    out.deferOverflow();
    try {
      handler.handle(request, out);
    } finally {
      hasOverflowed = out.endDeferral();
    }
    if (hasOverflowed) {
      throw new ReplyTooLargeException();
    }
  }

  void refuse(Request request, String refusal, RespWriter out) {
    if (!executor.forward(request, refusal)) {
      if (request.command().has(CommandFlags.LOCKS_QUEUED)) {
        Transactions.discard(context, request.session());
      }
      out.error(refusal);
    }
  }

  /**
   * Whether a command may send several replies: (P|S)SUBSCRIBE and similar do, one per channel,
   * within EXEC too.
   */
  private static boolean mayReplyOften(CommandSpec command) {
    return command.has(CommandFlags.PUBSUB) || command.has(CommandFlags.LOCKS_QUEUED);
  }

  /** Replaces what a handler has written by an error, unless part of it has already been sent. */
  private static void replaceReply(
      Session session, RespWriter out, int length, long drained, String error) {
    if (out.drained() == drained) {
      out.truncate(length);
    } else {
      session.closeAfterReply();
    }
    out.error(error);
  }
}
