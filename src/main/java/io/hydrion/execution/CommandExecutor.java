package io.hydrion.execution;

import io.hydrion.execution.change.PostCommandTasks;
import io.hydrion.execution.session.BlockedClient;
import io.hydrion.execution.session.ClientWait;
import io.hydrion.execution.session.DatabaseKey;
import io.hydrion.execution.session.PendingReplies;
import io.hydrion.execution.session.ReplyBarrier;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.Transaction;
import io.hydrion.execution.state.Pause;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.memory.SlabAllocator;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTable;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.security.audit.LogTags;
import io.hydrion.store.LockWaiter;
import io.hydrion.store.ShardBusyException;
import io.hydrion.store.ShardLocks;
import io.hydrion.store.Stores;
import io.hydrion.store.tier.TierException;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.Set;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The one place where commands run and keys change. Thread-safe. */
public final class CommandExecutor {
  /*
   * Every command goes through these steps, in this order:
   *
   *   1. Lock the shards of its keys, or all shards if it may use other keys. If a short wait is
   *      not enough, ShardBusyException makes the caller suspend the command. After any wait, the
   *      clock is read again.
   *   2. Check under the locks that it may still run: a pause may have begun or a slot moved.
   *   3. Run the handler; time and count it.
   *   4. Append its effects to the journal, which thus has them in the order of the changes.
   *   5. Tell the KeyListeners what has changed, record what the client may cache, queue its events
   *      and messages for their subscribers, and unlock.
   *   6. Serve clients blocked on keys that have become ready.
   *   7. Reply, once the reply has passed its ReplyBarrier: the append log has the changes that it
   *      depends on, and so do replicas, if they have to confirm them.
   *
   * A command that has waited in its connection is checked again by the Dispatcher. One that has
   * waited elsewhere is checked again by `readmit`.
   *
   * The methods differ as follows:
   *
   *   run       a client's command. A single shard's lock is kept for the next command.
   *             GET and MGET are first tried without locks (OptimisticReader).
   *   runNested a command nested in another (EXEC, scripts): under its locks, in its record.
   *             The outer command unlocks, and does the rest.
   *   serve     the command of a blocked client, run again because a key has become ready.
   *   finish    a command whose client has waited for background work.
   *   offload   a command that may take long, on a thread of its own.
   *   replay    a command of an append log: steps 1, 3 and 5 only.
   *   begin     changes without a command: expiry, eviction, tiering, removal of a slot.
   */
  private static final Logger LOG = LoggerFactory.getLogger(CommandExecutor.class);

  /** The delay before retrying a blocked command that is paused. */
  private static final long HELD_MILLIS = 10;

  /** The outcome of a client's command. */
  public enum Outcome {
    /** The command has run and replied, or its client is blocked or postponed. */
    DONE,
    /**
     * The command has not run, because the server's restrictions or flags have changed since it was
     * checked.
     */
    CHECK_AGAIN,
    /**
     * The command has not run, because the keys from {@link StoreRules#takeWanted} must first be
     * loaded from the disk tier.
     */
    NEEDS_DISK
  }

  private final ServerContext context;
  private final ServerFlags serverFlags;
  private final HandlerRunner runner;
  private final SlabAllocator slabs;
  private final Stores stores;
  private final ShardLocks shardLocks;
  private final CommandHandler[] handlers;
  private final BiFunction<CommandSpec, CommandHandler, CommandHandler> decorator;
  private final Blocking blocking;
  private final BackgroundWork background;
  private final LongCommands longCommands;
  private final WorkerPool workers;
  private final Pause pause;
  private final LocalExpiries localExpiries;
  private volatile @Nullable CommandInterceptor interceptor;

  /**
   * @param decorator wraps every command handler, including those that finish a command after
   *     background work
   */
  public CommandExecutor(
      ServerContext context, BiFunction<CommandSpec, CommandHandler, CommandHandler> decorator) {
    pause = context.pause();
    this.decorator = decorator;
    slabs = context.keyspace().slabs();
    stores = context.keyspace().stores();
    shardLocks = context.keyspace().locks();
    localExpiries = new LocalExpiries(context.keyspace());
    this.context = context;
    serverFlags = context.flags();
    runner = new HandlerRunner(context, this);
    handlers = new CommandHandler[CommandTable.CAPACITY];
    blocking = new Blocking(context, this);
    workers = new WorkerPool(context);
    background = new BackgroundWork(context, this, workers);
    longCommands = new LongCommands(context, this, workers);
  }

  /** Registers the handlers of a command and of its subcommands. */
  public void define(CommandDefinition row) {
    handlers[row.command().id()] = decorator.apply(row.command(), row.handler());
    row.subcommands().forEach(this::define);
  }

  CommandHandler handler(CommandSpec command) {
    return handlers[command.id()];
  }

  /** Makes a writing thread help to free memory if needed; see {@link DirectReclaim#assist}. */
  public void assistReclaim(Worker worker, int bytes) {
    context.reclaim().get().assist(worker, bytes);
  }

  public WorkerPool workers() {
    return workers;
  }

  public Blocking blocking() {
    return blocking;
  }

  public LocalExpiries localExpiries() {
    return localExpiries;
  }

  public BackgroundWork background() {
    return background;
  }

  /** Whether a command is running on a thread of its own, or waiting to do so. */
  public boolean hasLongCommands() {
    return longCommands.hasBatches();
  }

  /** Calls {@link Worker#forgetValues} on the pooled workers, which belong to no thread. */
  public void forgetValues() {
    workers.forgetValues();
  }

  /** Ends the threads that run commands for waiting clients. */
  public void close() {
    background.close();
    longCommands.close();
  }

  @Nullable CommandInterceptor interceptor() {
    return interceptor;
  }

  /** Sets the interceptor that checks every command under its locks, or removes it if null. */
  public void setInterceptor(@Nullable CommandInterceptor value) {
    serverFlags.enableCommandHooks();
    interceptor = value;
  }

  /**
   * Asks the interceptor about a client's command before all other checks.
   *
   * @return the error to reply; null when it may run
   * @throws ShardBusyException if the command's shards stay locked
   */
  public @Nullable String refusal(Worker worker, Request request) {
    CommandInterceptor current = interceptor;
    if (current == null || request.session().isPrimary()) {
      return null;
    }
    worker.locks().holdAll(namedShards(worker, request));
    try {
      return current.refuse(request);
    } finally {
      worker.locks().release();
    }
  }

  /** Writes the reply of a blocked client whose wait ends with an error. */
  void interrupt(BlockedClient waiter, String error, RespWriter out) {
    CommandInterceptor current = interceptor;
    if (current == null) {
      out.error(error);
    } else {
      current.interrupt(waiter, error, out);
    }
  }

  /** Lets another server run a command that the interceptor has refused; false when none can. */
  public boolean forward(Request request, String refusal) {
    CommandInterceptor current = interceptor;
    Worker worker = request.worker();
    boolean isPassedOn;
    if (current != null && worker.isOffloaded() && !worker.isNested()) {
      worker.forwardedReply = current.forwardOffloaded(request, refusal);
      isPassedOn = worker.forwardedReply != null;
    } else {
      isPassedOn =
          current != null && request.suspension().mayOffload() && current.forward(request, refusal);
    }
    boolean runsAgain = request.session().isPostponed();
    if (isPassedOn && !runsAgain && request.command().has(CommandFlags.LOCKS_QUEUED)) {
      Transactions.discard(context, request.session());
    }
    return isPassedOn;
  }

  /** Whether another server can run a command that the interceptor has refused. */
  public boolean mayForward(Request request, String refusal) {
    CommandInterceptor current = interceptor;
    return current != null
        && request.suspension().mayOffload()
        && current.mayForward(request, refusal);
  }

  // ---- client commands

  /**
   * Runs the request's command, which has passed the checks.
   *
   * @param restrictions the restrictions in force when it was checked
   * @throws ShardBusyException if the command has not run, because it has to wait for a lock
   */
  public Outcome run(Worker worker, Request request, int restrictions) {
    CommandSpec command = request.command();
    HeldLocks locks = worker.locks();
    worker.timer().calling(command);
    if (command.has(CommandFlags.OPTIMISTIC_READ)
        && runner.tryReadOptimistically(worker, request, restrictions)) {
      return Outcome.DONE;
    } else if (!command.hasOneKey()) {
      return runUnderMany(worker, request, restrictions);
    }
    int shard = request.locks().shardOfKey(1);
    yieldToWaiters(request, 1L << shard);
    locks.hold(shard);
    if (command.has(CommandFlags.FOLLOWS_LINKS) && request.locks().mayFollowDistantLinks()) {
      return runUnderMany(worker, request, restrictions);
    }
    if (serverFlags.restrictions() != restrictions) {
      locks.release();
      return Outcome.CHECK_AGAIN;
    } else if (stores.isUsed() && worker.storeRules().needsDisk(request)) {
      locks.release();
      return Outcome.NEEDS_DISK;
    }
    runner.invoke(worker, request, handlers[command.id()], worker.out());
    if (!worker.changes().isEmpty()) {
      locks.release();
      settle(worker);
    }
    return Outcome.DONE;
  }

  private Outcome runUnderMany(Worker worker, Request request, int restrictions) {
    if (worker.offloads(request) && request.suspension().mayOffload()) {
      return beginLongBatch(worker, request);
    }
    HeldLocks locks = worker.locks();
    long shards = shards(worker, request);
    yieldToWaiters(request, shards);
    request.locks().lockAll(shards);
    try {
      if (serverFlags.restrictions() != restrictions || hasBecomeLong(request)) {
        return Outcome.CHECK_AGAIN;
      } else if (stores.isUsed() && worker.storeRules().needsDisk(request)) {
        return Outcome.NEEDS_DISK;
      }
      runner.invoke(worker, request, handlers[request.command().id()], worker.out());
    } finally {
      locks.release();
    }
    settle(worker);
    return request.suspension().wantsThread() ? beginLongBatch(worker, request) : Outcome.DONE;
  }

  /** Lets those go first who have waited longer for the command's locks. */
  private void yieldToWaiters(Request request, long shards) {
    if (!request.isReplaying()) {
      boolean isQuick = request.command().isConstantTime();
      shardLocks.yieldToWaiters(shards, isQuick, request.session().waiting().lockWaiter());
    }
  }

  private Outcome beginLongBatch(Worker worker, Request request) {
    String refusal = refusal(worker, request);
    if (refusal == null) {
      LongCommands.Batch longBatch = longCommands.begin(request);
      if (longBatch == null) {
        worker.out().error(NoMemoryException.WORK_ERROR);
      }
      worker.setLongBatch(longBatch);
    } else {
      runner.refuse(request, refusal, worker.out());
    }
    return Outcome.DONE;
  }

  private static boolean hasBecomeLong(Request request) {
    CommandSpec command = request.command();
    return command.has(CommandTrait.REPLACEABLE_CODE)
        && request.suspension().mayOffload()
        && (command.flags(request) & CommandFlags.LONG) != 0;
  }

  /**
   * Adds a client's next command to its pending batch of long-running commands, if it is of the
   * same kind.
   *
   * @param request a command that needs no further checks except those made under its locks
   */
  public boolean joinLongBatch(Worker worker, Request request) {
    LongCommands.Batch longBatch = worker.longBatch();
    try {
      return longBatch != null
          && request.hasFlag(CommandFlags.LONG)
          && refusal(worker, request) == null
          && longBatch.add(request);
    } catch (ShardBusyException busy) {
      return false;
    }
  }

  /** The shards that a command locks in order to run. */
  private long shards(Worker worker, Request request) {
    return request.hasFlag(CommandFlags.UNDECLARED_KEYS)
        ? context.keyspace().allShards()
        : namedShards(worker, request);
  }

  /** The shards of a command's keys; for EXEC those of the queued commands and watched keys. */
  private long namedShards(Worker worker, Request request) {
    Transaction transaction = request.session().transaction();
    return transaction != null && request.command().has(CommandFlags.LOCKS_QUEUED)
        ? Transactions.shards(worker, request.session(), transaction)
        : request.locks().shardSet();
  }

  /**
   * Runs a command nested in EXEC or a script, sharing the outer command's locks and journal
   * record.
   *
   * @param request the nested command, from {@link Worker#beginNested}
   */
  public void runNested(Worker worker, Request request, RespWriter out) {
    request.locks().checkHeld(request.locks().shardSet());
    if (request.command().has(CommandFlags.DENYOOM) && !worker.isReplaying()) {
      context.reclaim().get().assistNested(request);
    }
    invokeEvicting(worker, request, out);
    worker.effects().endNested();
  }

  /**
   * Runs a nested command. The size of a result such as SUNIONSTORE's is known only once it is
   * built, when its transaction or script has begun. So a cache evicts until the result fits.
   */
  private void invokeEvicting(Worker worker, Request request, RespWriter out) {
    for (long evicted = 0; ; ) {
      worker.mayEvictAndRetry = evicted >= 0;
      try {
        invoke(worker, request, out);
        return;
      } catch (EvictionNeededException shortage) {
        evicted = request.memory().reclaimMore(shortage.bytes, evicted);
      } finally {
        worker.mayEvictAndRetry = false;
      }
    }
  }

  private void invoke(Worker worker, Request request, RespWriter out) {
    worker.timer().calling(request.command());
    runner.invoke(worker, request, handlers[request.command().id()], out);
  }

  /**
   * Does what remains after a command or another change: sends the client its own messages, runs
   * the command's tasks, and serves blocked clients. Called with no lock held.
   */
  public void settle(Worker worker) {
    PostCommandTasks changes = worker.changes();
    worker.writeHeldMessages();
    while (!changes.isEmpty()) {
      changes.takeTasks().forEach(Runnable::run);
      Set<DatabaseKey> keys = changes.takeReady();
      if (keys.isEmpty()) {
        return;
      }
      blocking.serve(worker, keys);
      worker.writeHeldMessages();
    }
  }

  // ---- commands of waiting clients

  /**
   * Runs the command of a blocked client again because one of its keys may be ready.
   *
   * @return the reply; null when the client keeps waiting, or no longer waits
   * @throws ShardBusyException if the command's shards stay locked
   */
  @Nullable OwnedBytes serve(Worker worker, BlockedClient waiter) {
    Request request = worker.servingRequest();
    try {
      request.point(waiter.command, waiter.session);
      request.suspension().setRetry();
      request.locks().lockAll(waiter.shardSet);
      synchronized (waiter) {
        return waiter.isDone ? null : retry(worker, request, waiter);
      }
    } finally {
      request.clear();
      worker.locks().release();
    }
  }

  private @Nullable OwnedBytes retry(Worker worker, Request request, BlockedClient waiter) {
    RespWriter out = worker.servingOut();
    try {
      out.setResp3(waiter.session.isResp3());
      String refusal = readmit(request, false);
      worker.timer().restart();
      if (refusal == null) {
        invoke(worker, request, out);
      } else {
        interrupt(waiter, refusal, out);
      }
      return request.suspension().waits() || !blocking.finish(waiter)
          ? null
          : takeReply(request, out);
    } catch (PausedException paused) {
      long soon = context.clock().millis() + HELD_MILLIS;
      waiter.keys.forEach(key -> blocking.tryAgainAt(key, soon));
      return null;
    } finally {
      out.clear();
    }
  }

  /**
   * Finishes the command of a client that has waited for background work.
   *
   * @param shards the shards of its keys
   * @return the reply; null when more work has to be done first
   * @throws ShardBusyException if the command has not been finished, because it has to wait for a
   *     lock
   * @throws PausedException if it has to wait for the end of a pause
   */
  @Nullable OwnedBytes finish(
      Worker worker,
      Request request,
      long shards,
      CommandHandler then,
      Suspension.Continuation continuation) {
    try {
      boolean onlyReplies = continuation == Suspension.Continuation.REPLIES;
      boolean locksAll = !onlyReplies && request.hasFlag(CommandFlags.UNDECLARED_KEYS);
      request.locks().lockAll(locksAll ? context.keyspace().allShards() : shards);
      String error =
          onlyReplies ? null : readmit(request, continuation == Suspension.Continuation.WRITES);
      CommandHandler handler =
          error != null
              ? (again, reply) -> reply.error(error)
              : decorator.apply(request.command(), then);
      RespWriter out = worker.out();
      worker.timer().calling(request.command());
      runner.invoke(worker, request, handler, out);
      return request.suspension().waits() ? null : takeReply(request, out);
    } finally {
      worker.locks().release();
    }
  }

  /**
   * Runs a command on a thread of its own while only its client waits, and returns its reply. The
   * locks are still held afterwards.
   *
   * @param waiter the command's place among the waiters for locks, or null if it has not waited
   * @throws ShardBusyException if the command has not run, because it has to wait for a lock
   * @throws PausedException if it has to wait for the end of a pause
   */
  OwnedBytes offload(Worker worker, Request request, @Nullable LockWaiter waiter) {
    LogTags.Source outer = LogTags.swap(request.session());
    try {
      String refusal = lockOffloaded(worker, request, waiter);
      // A primary that has been demoted meanwhile redirects the command, like any replica.
      CommandInterceptor current = interceptor;
      String redirection =
          current != null && Errors.READ_ONLY.equals(refusal) ? current.refuse(request) : null;
      if (redirection != null) {
        runner.refuse(request, redirection, worker.out());
        return takeReply(request, worker.out());
      } else if (refusal != null) {
        return refuseOffloaded(worker, request, refusal);
      }
      worker.timer().restart();
      invoke(worker, request, worker.out());
      worker.publishChanges();
      return takeReply(request, worker.out());
    } finally {
      LogTags.swap(outer);
    }
  }

  /** Returns an error in place of an offloaded command's reply. An EXEC ends its transaction. */
  OwnedBytes refuseOffloaded(Worker worker, Request request, String error) {
    boolean isExec = request.command().has(CommandFlags.LOCKS_QUEUED);
    worker.stats().rejected[request.command().id()]++;
    runner.refuse(request, isExec ? Errors.execAborted(error) : error, worker.out());
    return takeReply(request, worker.out());
  }

  /** Locks the shards of an offloaded command. Returns an error if it may no longer run. */
  private @Nullable String lockOffloaded(
      Worker worker, Request request, @Nullable LockWaiter waiter) {
    long shards = shards(worker, request);
    try {
      shardLocks.yieldToWaiters(shards, false, waiter);
      request.locks().lockAll(shards);
    } catch (ShardBusyException busy) {
      if (serverFlags.isBusy()) {
        return serverFlags.busyError();
      }
      throw busy;
    }
    return readmit(request, false);
  }

  /**
   * Detaches the reply from the writer. Closes the client if there is no memory to copy the reply.
   */
  private static OwnedBytes takeReply(Request request, RespWriter out) {
    OwnedBytes reply = out.tryDetach();
    if (reply == null) {
      LOG.warn("Closing client {}: no memory for its reply", request.session().address());
      request.session().output().close(true);
      out.clear();
      reply = OwnedBytes.wrap(Bytes.EMPTY);
    }
    return reply;
  }

  /**
   * Checks a command again that has waited outside its connection. Its locks are held, so a slow
   * script on other shards is no reason to refuse it.
   *
   * @param hasBegun whether it has had effects, so that it keeps its permissions and outlives its
   *     client
   * @return the error to reply, or null if it may run
   * @throws PausedException if it has to wait for the end of a pause
   */
  private @Nullable String readmit(Request request, boolean hasBegun) {
    Session session = request.session();
    if (!hasBegun && session.isClosing()) {
      return Errors.INTERRUPTED;
    }
    long round = pause.round();
    CommandInterceptor current = interceptor;
    if (pause.holdsBack(request.flags())) {
      throw new PausedException(round, ClientWait.Reason.PAUSE);
    } else if (current != null && current.isHeld(request)) {
      throw new PausedException(round, ClientWait.Reason.CLUSTER);
    }
    String denial = hasBegun ? null : Authorization.refuse(session, request);
    int waived = ServerFlags.BUSY | (hasBegun ? ServerFlags.LACKS_REPLICAS : 0);
    return denial != null
        ? denial
        : serverFlags.refusal(request.command(), request.flags(), waived);
  }

  /**
   * Returns the barrier of a reply that depends on data, but that no handler has written.
   *
   * @param isChange whether the reply reports a change, as opposed to a read
   * @param length the length of the reply in bytes
   */
  public ReplyBarrier barrier(Session session, boolean isChange, int length) {
    PendingReplies replicas = null;
    if (serverFlags.mayHold(isChange) && serverFlags.holds(session, isChange)) {
      replicas = new PendingReplies();
      replicas.add(
          0,
          length,
          context.journal().changedOffset(),
          isChange,
          serverFlags.needsAll(session, isChange));
    }
    return ReplyBarrier.of(
        serverFlags.readsAwaitLog() ? context.journal().logPosition() : 0, replicas);
  }

  // ---- other callers

  /**
   * Replays a command of an append log, only for its effects on keys.
   *
   * @throws NoMemoryException when there is no memory for them
   */
  public void replay(Worker worker, Request request) throws IOException {
    assert worker.isReplaying();
    long changes = worker.stats().dirty;
    try {
      replayOnce(worker, request);
    } catch (NoMemoryException e) {
      // The keys that were evicted for a large value have left their memory in small pieces.
      if (worker.stats().dirty != changes) {
        throw e;
      }
      context.reclaim().get().defragment(worker);
      replayOnce(worker, request);
    }
  }

  private void replayOnce(Worker worker, Request request) throws IOException {
    // The files of a reopened store already have its keys, but not its definitions.
    if (stores.isReopened(request.db().index()) && !request.command().keySpecs().isEmpty()) {
      return;
    }
    context.reclaim().get().assist(worker, request.byteCount());
    worker.locks().awaitAll(shards(worker, request));
    try {
      if (stores.isUsed()) {
        worker.storeRules().begin(request);
      }
      if (slabs.isFull() && request.command().has(CommandFlags.DENYOOM)) {
        throw NoMemoryException.forData(request.byteCount());
      }
      handlers[request.command().id()].handle(request, worker.out());
      if (stores.isUsed()) {
        worker.storeRules().finish(request);
        worker.storeRules().demote(request);
      }
    } catch (TierException e) {
      throw new IOException(e.getMessage(), e);
    } catch (CommandError e) {
      worker.out().error(e.getMessage());
    } finally {
      request.finish();
      worker.locks().release();
      worker.changes().clear();
    }
  }

  /**
   * Locks a shard for changes that no command makes, such as expiry. The caller must then call
   * {@link #end}, and {@link #settle} once no lock is held.
   *
   * @throws ShardBusyException on an event loop or timer, if the shard stays locked
   */
  public void begin(Worker worker, int shard) {
    worker.locks().awaitAll(1L << shard);
    worker.effects().begin();
  }

  /** Logs each change since {@link #begin} as a separate journal record, and unlocks the shard. */
  public void end(Worker worker) {
    try {
      worker.effects().appendEach();
    } finally {
      worker.locks().release();
    }
  }
}
