package io.hydrion.execution;

import io.hydrion.execution.metrics.WorkerStats;
import io.hydrion.execution.session.BlockedClient;
import io.hydrion.execution.session.BlockedClients;
import io.hydrion.execution.session.ClientWait;
import io.hydrion.execution.session.DatabaseKey;
import io.hydrion.execution.session.ReplyBarrier;
import io.hydrion.execution.session.Session;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.store.DeferrableTask;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import io.hydrion.store.ShardBusyException;
import io.hydrion.util.Scheduler;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Clients blocked on keys (BLPOP and similar), on a condition (WAIT), or on a signal (EVENT.READ).
 * Thread-safe.
 */
public final class Blocking {
  /*
   * A blocking command that finds nothing queues its client with each of its keys while it still
   * holds their locks, so no push can slip in between. The thread that makes such a key ready
   * retries the waiting commands after its own, oldest first and under their locks, for as long as
   * the key exists: a command that finds nothing may be waiting for another type than the next one.
   * The reply goes to the waiting client's own thread, which then resumes its queued commands.
   *
   * A wait is ended by a served command, the timer (or CLIENT UNBLOCK), its condition, and the
   * client's departure. The first to set `isDone` wins. A retry holds the waiter's monitor, so that a command
   * is never served after its client has given up, and ending a wait needs no shard lock. If a retry
   * finds a shard locked for long, the timer thread serves the key once the shard is free.
   *
   * A client that waits for a signal is never retried. The signal ends its wait, and its command
   * continues as background work.
   *
   * One task handles all timeouts: it runs at the earliest deadline, but at least ten times a
   * second, since the clock may be set.
   *
   * Waking the client's own thread to retry would take two thread switches, and a later command
   * could overtake it.
   */
  private static final long CHECK_MILLIS_MAX = 100;

  private final ServerContext context;
  private final CommandExecutor executor;
  private final Scheduler timers;
  private final Keyspace keyspace;
  private final BlockedClients waiters;
  private final AtomicLong order = new AtomicLong();

  /** The conditions that clients wait for. An entry lasts exactly as long as its wait. */
  private final Map<BlockedClient, BooleanSupplier> conditions = new ConcurrentHashMap<>();

  /** When to retry the commands that wait for a key although nobody has changed it. */
  private final Map<DatabaseKey, Long> attempts = new ConcurrentHashMap<>();

  /**
   * The ready keys that the timer thread is going to serve, because a shard was locked. Keys that
   * last became ready together share one set of unserved waiters, which only that thread uses.
   */
  private final Map<DatabaseKey, Set<BlockedClient>> deferred = new ConcurrentHashMap<>();

  /**
   * The worker for timed retries of blocked commands. The timer thread creates it on first use and
   * owns it.
   */
  private @Nullable Worker retrying;

  /**
   * The statistics that count blocked commands ended with an error, for threads that have no
   * statistics of their own.
   */
  private @Nullable WorkerStats refusals;

  private @Nullable Future<?> nextCheck;
  private long nextCheckMillis;

  Blocking(ServerContext context, CommandExecutor executor) {
    timers = context.timers();
    this.context = context;
    this.executor = executor;
    keyspace = context.keyspace();
    waiters = context.waiters();
  }

  /** Blocks the client of a command, whose locks are held. */
  void begin(Request request, Suspension.Wait wait) {
    long timeoutMillis = wait.timeoutMillis();
    long deadline = timeoutMillis == 0 ? Long.MAX_VALUE : request.now() + timeoutMillis;
    if (deadline < 0) {
      deadline = Long.MAX_VALUE;
    }
    Session session = request.session();
    // A command that blocks after background work already has a wait.
    ClientWait begun =
        request.suspension().isRetry()
            ? Objects.requireNonNull(session.currentWait())
            : session.suspend(ClientWait.Reason.BLOCKED, ClientWait.NOTHING_TO_CANCEL);
    BlockedClient waiter =
        new BlockedClient(
            session,
            begun,
            wait.command(),
            wait.keys(),
            request.locks().shardSet(),
            deadline,
            wait.timeoutReply(),
            order.getAndIncrement());
    Suspension.Signal signal = wait.signal();
    if (signal != null) {
      waiter.cancelSignal = signal.work().last();
    }

    BooleanSupplier condition = wait.condition();
    synchronized (waiter) {
      session.waiting().setWaiter(waiter);
      session.waiting().setBackgroundThread(null);
      waiters.add(waiter);
      if (condition != null) {
        conditions.put(waiter, condition);
      }
      begun.continueAs(ClientWait.Reason.BLOCKED, () -> end(waiter, out -> {}, false));
    }
    if (waiter.memory() > BlockedClient.UNCOUNTED_MAX) {
      context.clientMemory().update(session);
    }
    if (deadline != Long.MAX_VALUE) {
      scheduleCheck();
    }
    if (signal != null) {
      signal.future().whenComplete((result, failure) -> resume(waiter, signal.work()));
    } else if (condition != null && condition.getAsBoolean()) {
      timeOut(waiter); // it has become true since the handler looked
    }
  }

  // ---- ending a wait

  /** Continues the command of a client whose signal has come, unless its wait has already ended. */
  private void resume(BlockedClient waiter, Suspension.Work work) {
    // The monitor makes a client that disconnects find either its wait or its background work.
    synchronized (waiter) {
      if (remove(waiter)) {
        executor.background().resume(waiter, work);
      }
    }
  }

  /** Ends the waits whose conditions hold. */
  public void checkConditions() {
    conditions.forEach(
        (waiter, condition) -> {
          if (condition.getAsBoolean()) {
            timeOut(waiter);
          }
        });
  }

  /** Retries the commands that wait for a key at the given time, or earlier. */
  void tryAgainAt(DatabaseKey key, long millis) {
    attempts.merge(key, millis, Math::min);
    scheduleCheck();
  }

  private void tryAgain(DatabaseKey key) {
    Set<BlockedClient> unserved = Objects.requireNonNull(deferred.remove(key));
    try {
      withTimerWorker(worker -> serveWaiters(worker, key, unserved));
    } catch (ShardBusyException busy) {
      if (deferred.putIfAbsent(key, unserved) == null) {
        throw busy;
      }
    }
  }

  private void retryAtTimeout(BlockedClient waiter) {
    waiter.hasTimedOut = true;
    Runnable retry = () -> withTimerWorker(worker -> serveWaiter(worker, waiter));
    timers.after(0, new DeferrableTask(timers, retry));
  }

  private void withTimerWorker(Consumer<Worker> task) {
    Worker worker = retrying;
    if (worker == null) {
      worker = new Worker(context);
      retrying = worker;
    }
    worker.readClock();
    try {
      task.accept(worker);
    } finally {
      executor.settle(worker);
      worker.forgetValues();
    }
  }

  /** Makes the timer thread retry the commands that wait for a key, once their shards are free. */
  private void tryAgainSoon(DatabaseKey key, Set<BlockedClient> unserved) {
    if (deferred.put(key, unserved) == null) {
      timers.after(0, new DeferrableTask(timers, () -> tryAgain(key)));
    }
  }

  /** Schedules the next check of the clock for the earliest deadline, or earlier. */
  private synchronized void scheduleCheck() {
    long first = waiters.firstDeadlineMillis();
    for (long attempt : attempts.values()) {
      first = Math.min(first, attempt);
    }
    if (first == Long.MAX_VALUE) {
      return;
    }
    long now = context.clock().millis();
    long soonest = Math.min(first, now + CHECK_MILLIS_MAX);
    if (nextCheck != null) {
      if (nextCheckMillis <= soonest) {
        return;
      }
      nextCheck.cancel(false);
    }
    nextCheckMillis = soonest;
    nextCheck = timers.after(Math.max(1, soonest - now), this::endTimedOut);
  }

  /** Ends the waits that have timed out. */
  private void endTimedOut() {
    synchronized (this) {
      nextCheck = null;
    }
    try {
      long now = context.clock().millis();
      for (BlockedClient waiter : waiters.timed()) {
        if (waiter.deadlineMillis > now) {
          break;
        }
        waiters.timed().remove(waiter);
        if (waiter.command.command().has(CommandTrait.RETRIED_AT_TIMEOUT)) {
          retryAtTimeout(waiter);
        } else {
          timeOut(waiter);
        }
      }
      Set<BlockedClient> unserved = new HashSet<>();
      for (Map.Entry<DatabaseKey, Long> attempt : attempts.entrySet()) {
        if (attempt.getValue() <= now && attempts.remove(attempt.getKey(), attempt.getValue())) {
          tryAgainSoon(attempt.getKey(), unserved);
        }
      }
    } finally {
      scheduleCheck();
    }
  }

  /**
   * Unblocks a client (CLIENT UNBLOCK), as if it had timed out or with an error.
   *
   * @return false when the client is not blocked
   */
  public boolean unblock(Worker worker, Session session, boolean withError) {
    BlockedClient waiter = session.waiting().waiter();
    if (waiter == null) {
      return false;
    }
    if (!withError) {
      return timeOut(waiter);
    }
    boolean ended =
        end(waiter, out -> out.error("UNBLOCKED client unblocked via CLIENT UNBLOCK"), false);
    if (ended) {
      worker.stats().failed[waiter.command.command().id()]++;
    }
    return ended;
  }

  /** Ends the wait of a client, if it is blocked, with an error. */
  public void refuse(Session session, String error) {
    BlockedClient waiter = session.waiting().waiter();
    if (waiter != null) {
      refuse(waiter, error);
    }
  }

  /** Ends a wait with an error, unless it has already ended. */
  public void refuse(BlockedClient waiter, String error) {
    if (end(waiter, out -> executor.interrupt(waiter, error, out), false)) {
      countFailure(waiter);
    }
  }

  private synchronized void countFailure(BlockedClient waiter) {
    if (refusals == null) {
      refusals = context.telemetry().counters().newStats();
    }
    refusals.failed[waiter.command.command().id()]++;
  }

  /**
   * Ends a wait as if it had timed out, and returns false if it has already ended. The reply says
   * that the keys are empty, so it has the barrier of a read.
   */
  public boolean timeOut(BlockedClient waiter) {
    return end(waiter, waiter.timeoutReply, waiter.command.command().revealsData());
  }

  private boolean end(BlockedClient waiter, Consumer<RespWriter> reply, boolean revealsData) {
    if (!takeOver(waiter)) {
      return false;
    }
    RespWriter out = new RespWriter();
    out.setErrorListener(context.telemetry().errors()::count);
    out.setResp3(waiter.session.isResp3());
    reply.accept(out);
    ReplyBarrier barrier =
        revealsData ? executor.barrier(waiter.session, false, out.length()) : ReplyBarrier.NONE;
    waiter.wait.finish(OwnedBytes.wrap(out.toBytes()), barrier);
    return true;
  }

  /** Ends a wait unless it has already ended. */
  boolean finish(BlockedClient waiter) {
    boolean hasEnded = remove(waiter);
    Runnable cancel = waiter.cancelSignal;
    if (hasEnded && cancel != null) {
      cancel.run();
    }
    return hasEnded;
  }

  private boolean remove(BlockedClient waiter) {
    synchronized (waiter) {
      if (waiter.isDone) {
        return false;
      }
      waiter.isDone = true;
      waiters.remove(waiter);
      conditions.remove(waiter);
      return true;
    }
  }

  /**
   * Stops serving a blocked client here, and leaves the end of its wait to the caller.
   *
   * @return false if the wait has already ended
   */
  public boolean takeOver(BlockedClient waiter) {
    boolean isTaken = finish(waiter);
    if (isTaken) {
      waiter.session.waiting().setWaiter(null);
    }
    return isTaken;
  }

  // ---- serving

  /** Runs the commands that wait for each key, oldest first, until the key is used up. */
  void serve(Worker worker, Set<DatabaseKey> keys) {
    Set<BlockedClient> unserved = new HashSet<>();
    Set<BlockedClient> unservedByTimer = new HashSet<>();
    for (DatabaseKey key : keys) {
      try {
        serveWaiters(worker, key, unserved);
      } catch (ShardBusyException busy) {
        tryAgainSoon(key, unservedByTimer);
      }
    }
  }

  /**
   * @param unserved the waiters that have found nothing since a command was last served. A retry
   *     looks at all of a waiter's keys, so these are not retried for a further one.
   */
  private void serveWaiters(Worker worker, DatabaseKey key, Set<BlockedClient> unserved) {
    byte[] bytes = key.key().bytes();
    Entry entry = new Entry().key(bytes, 0, bytes.length, keyspace.seed());
    Shard shard = keyspace.shardOfSlot(entry.slot());
    boolean there = exists(shard, key, entry);
    for (BlockedClient waiter : waiters.of(key)) {
      if (waiter.cancelSignal != null || unserved.contains(waiter)) {
        continue;
      }
      if (serveWaiter(worker, waiter)) {
        unserved.clear();
      } else {
        unserved.add(waiter);
        if (there && !exists(shard, key, entry)) {
          return;
        }
      }
    }
  }

  /** Retries a blocked command, and returns whether it has replied. */
  private boolean serveWaiter(Worker worker, BlockedClient waiter) {
    OwnedBytes reply = executor.serve(worker, waiter);
    if (reply != null) {
      waiter.session.waiting().setWaiter(null);
      waiter.wait.finish(reply, worker.takeServedBarrier());
    }
    return reply != null;
  }

  private boolean exists(Shard shard, DatabaseKey key, Entry entry) {
    keyspace.locks().lockBriefly(1L << shard.index());
    try {
      Partition partition = shard.partition(key.database());
      return partition != null && partition.find(entry);
    } finally {
      shard.unlock();
    }
  }
}
