package io.hydrion.execution;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.execution.session.ClientWait;
import io.hydrion.execution.session.QueuedCommand;
import io.hydrion.execution.session.ReplyBarrier;
import io.hydrion.execution.session.Session;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.store.LockWaiter;
import io.hydrion.store.ShardBusyException;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs commands that may take long, such as MIGRATE and scripts with loops, on threads of their
 * own. Their clients wait meanwhile; all others are served as usual. Thread-safe.
 */
public final class LongCommands {
  /*
   * Commands that may access undeclared keys lock all shards, so they run one at a time and share a
   * single thread. Several threads would only wake each other up, which costs more than most
   * scripts. A batch that has to wait for a lock or a pause gives its thread back meanwhile.
   */
  /**
   * The number of long commands that may run at once; the rest are queued. Each client runs at most
   * one at a time.
   */
  private static final int THREADS = Math.max(4, Runtime.getRuntime().availableProcessors());

  private static final long IDLE_SECONDS = 10;
  private static final long CLOSE_SECONDS_MAX = 1;

  /** The maximum number of commands in one client's batch. */
  private static final int COMMANDS_MAX = 64;

  /**
   * How long a reply may be delayed so that it is sent together with the client's following
   * replies.
   */
  private static final long REPLY_DELAY_NANOS = 200_000;

  /**
   * Replies above this size are sent separately instead of being concatenated, which saves two
   * copies.
   */
  private static final int JOINED_MAX = 64 * 1024;

  private final ServerContext context;
  private final CommandExecutor executor;
  private final ThreadPoolExecutor threads = threads("hydrion-long-", THREADS);
  private final ThreadPoolExecutor undeclaredKeysThread = threads("hydrion-undeclared-", 1);
  private final WorkerPool workers;
  private final AtomicInteger batches = new AtomicInteger();

  LongCommands(ServerContext context, CommandExecutor executor, WorkerPool workers) {
    this.context = context;
    this.executor = executor;
    this.workers = workers;
  }

  private static ThreadPoolExecutor threads(String name, int max) {
    ThreadPoolExecutor pool =
        new ThreadPoolExecutor(
            max,
            max,
            IDLE_SECONDS,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(),
            Thread.ofPlatform().name(name, 0).daemon().factory(),
            // Discarding rejected tasks is safe, because the pool rejects tasks only after
            // shutdown.
            new ThreadPoolExecutor.DiscardPolicy());
    pool.allowCoreThreadTimeOut(true);
    return pool;
  }

  /**
   * A batch of one client's commands that run in order on another thread while the client waits.
   * Batching amortizes the thread handoff, which costs more than a short script.
   */
  public final class Batch {
    private final Session session;
    private final ClientWait wait;
    private final boolean usesUndeclaredKeys;
    private final Runnable task = () -> run(this);

    /** Whether the batch waits without a thread. Whoever clears this owns the batch. */
    @GuardedBy("this")
    private boolean isParked;

    private final List<QueuedCommand> commands = new ArrayList<>();

    /** The server's count of BUSY periods when the batch was queued. */
    private final long busyPeriods = context.flags().busyPeriods();

    /**
     * Whether the server became BUSY before the batch had begun. Redis would have refused its
     * commands, and they may well be further calls of the runaway script.
     */
    private boolean isRefused;

    /** The index of the next command to run. */
    private int next;

    /** The waiter of the next command, if that has missed a lock. */
    private @Nullable LockWaiter waiter;

    // The replies that have not been sent yet, and what they have to wait for.
    private final ByteArrayOutputStream replies = new ByteArrayOutputStream();
    private ReplyBarrier barrier = ReplyBarrier.NONE;

    private Batch(Session session, boolean usesUndeclaredKeys, QueuedCommand first) {
      this.session = session;
      this.usesUndeclaredKeys = usesUndeclaredKeys;
      wait = session.suspend(ClientWait.Reason.OFFLOADED, this::cancel);
      commands.add(first);
    }

    /**
     * Adds a validated command to this batch. Returns false if it has to wait for the client's next
     * batch.
     */
    boolean add(Request request) {
      boolean fits =
          commands.size() < COMMANDS_MAX
              && request.hasFlag(CommandFlags.UNDECLARED_KEYS) == usesUndeclaredKeys;
      try {
        return fits && commands.add(request.queue());
      } catch (NoMemoryException e) {
        return false;
      }
    }

    /** Hands the commands, and with them the session, over to another thread. */
    public void start() {
      session.waiting().lend();
      batches.incrementAndGet();
      session.memory().setOffloadedBytes(commands.stream().mapToLong(QueuedCommand::memory).sum());
      context.clientMemory().update(session);
      park(ClientWait.Reason.OFFLOADED, this::submit);
    }

    private ThreadPoolExecutor pool() {
      return usesUndeclaredKeys ? undeclaredKeysThread : threads;
    }

    private void submit() {
      pool().execute(task);
    }

    /** Gives up the calling thread, after arranging for the batch to be submitted. */
    private synchronized void park(ClientWait.Reason reason, Runnable arrange) {
      isParked = true;
      arrange.run();
      wait.continueAs(reason, this::cancel);
    }

    private synchronized boolean unpark() {
      boolean wasParked = isParked;
      isParked = false;
      return wasParked;
    }

    /** Ends the batch of a client that has left, unless a thread is running it. */
    private void cancel() {
      if (unpark()) {
        pool().remove(task);
        context.pause().forget(session);
        end();
      }
    }

    private void end() {
      endLockWait();
      commands.clear();
      batches.decrementAndGet();
      session.memory().setOffloadedBytes(0);
      session.waiting().giveBack();
      wait.resume();
    }

    private void addReply(Worker worker, OwnedBytes reply) {
      if (reply.length() > JOINED_MAX) {
        sendReplies();
        wait.reply(reply, worker.takeBarrier());
        return;
      }
      barrier = barrier.followedBy(worker.takeBarrier(), replies.size());
      replies.write(reply.array(), 0, reply.length());
      reply.release();
    }

    private void sendReplies() {
      wait.reply(OwnedBytes.wrap(replies.toByteArray()), barrier);
      replies.reset();
      barrier = ReplyBarrier.NONE;
    }

    /** Submits the rest of the batch again when its next command may get its locks. */
    private void awaitLock(ShardBusyException miss) {
      sendReplies();
      LockWaiter current = waiter == null ? new LockWaiter() : waiter;
      waiter = current;
      park(ClientWait.Reason.OFFLOADED, () -> current.whenFree(miss, this::submit));
      if (context.flags().isBusy()) {
        context.keyspace().locks().wakeWaiters(); // the server has become BUSY meanwhile
      }
    }

    /** Submits the rest of the batch again when the pause may be over. */
    private void awaitUnpause(PausedException paused) {
      sendReplies();
      endLockWait();
      park(paused.reason, () -> context.pause().postpone(session, paused.round, this::submit));
    }

    /** Submits the rest of the batch again when another server has answered its last command. */
    private void awaitReply(CompletableFuture<OwnedBytes> forwarded) {
      Consumer<OwnedBytes> then =
          reply -> {
            wait.reply(reply, ReplyBarrier.NONE);
            submit();
          };
      park(ClientWait.Reason.FORWARDED, () -> forwarded.thenAccept(then));
    }

    private void endLockWait() {
      if (waiter != null) {
        waiter.close();
        waiter = null;
      }
    }
  }

  /**
   * Starts a batch with a validated command and suspends its client. No lock is held.
   *
   * @return null when there is no memory for a copy of the command
   */
  @Nullable Batch begin(Request request) {
    try {
      QueuedCommand first = request.queue();
      if (request.hasFlag(CommandFlags.PUBSUB)) {
        // A transaction may subscribe, and no message must overtake the confirmation in its reply.
        request.session().output().holdMessages();
      }
      return new Batch(request.session(), request.hasFlag(CommandFlags.UNDECLARED_KEYS), first);
    } catch (NoMemoryException e) {
      return null;
    }
  }

  boolean hasBatches() {
    return batches.get() > 0;
  }

  private void run(Batch batch) {
    if (!batch.unpark()) {
      return; // it has been cancelled
    }
    batch.wait.continueAs(ClientWait.Reason.OFFLOADED, batch::cancel);
    Worker worker = workers.take();
    try {
      runAll(worker, batch);
      batch.sendReplies();
    } catch (ShardBusyException busy) {
      workers.release(worker);
      batch.awaitLock(busy);
      return;
    } catch (PausedException paused) {
      workers.release(worker);
      batch.awaitUnpause(paused);
      return;
    } catch (RuntimeException e) {
      // Close the connection after an internal error, or the client would wait forever for its
      // reply.
      batch.session.output().close(true);
      batch.end();
      throw e;
    }
    CompletableFuture<OwnedBytes> forwarded = worker.forwardedReply;
    worker.forwardedReply = null;
    workers.release(worker);
    if (forwarded == null) {
      batch.end();
    } else {
      batch.awaitReply(forwarded);
    }
  }

  private void runAll(Worker worker, Batch batch) {
    long began = context.clock().nanos();
    batch.isRefused = batch.next == 0 && batch.busyPeriods != context.flags().busyPeriods();
    while (batch.next < batch.commands.size()
        && worker.forwardedReply == null
        && !batch.session.isClosing()
        && !threads.isShutdown()) {
      runNext(worker, batch);
      batch.next++;
      batch.endLockWait();
      long now = context.clock().nanos();
      // Send the replies and serve blocked clients now, so that they are not delayed until the next
      // command ends.
      if (now - began > REPLY_DELAY_NANOS || !worker.changes().isEmpty()) {
        batch.sendReplies();
        began = now;
        executor.settle(worker);
      }
    }
  }

  private void runNext(Worker worker, Batch batch) {
    Session session = batch.session;
    worker.beginOffloaded(session);
    worker.out().setResp3(session.isResp3());
    Request request = worker.request();
    request.point(batch.commands.get(batch.next), session);
    try {
      if (context.keyspace().stores().isUsed()) {
        worker.storeRules().prefetch(request);
      }
      batch.addReply(
          worker,
          batch.isRefused
              ? executor.refuseOffloaded(worker, request, context.flags().busyError())
              : executor.offload(worker, request, batch.waiter));
      if (worker.hasHeldMessages()) {
        // The client's own messages follow the reply. Both are queued while the locks are held.
        batch.sendReplies();
        worker.writeHeldMessages();
      }
    } finally {
      session.activity().add(worker.usageInBatch());
      worker.end();
    }
  }

  /** Ends the threads; commands that have not begun do not run. */
  void close() {
    threads.shutdown();
    undeclaredKeysThread.shutdown();
    try {
      threads.awaitTermination(CLOSE_SECONDS_MAX, TimeUnit.SECONDS);
      undeclaredKeysThread.awaitTermination(CLOSE_SECONDS_MAX, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
