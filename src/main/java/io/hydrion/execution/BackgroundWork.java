package io.hydrion.execution;

import static io.hydrion.execution.session.ClientWait.NOTHING_TO_CANCEL;
import static java.util.Objects.requireNonNull;

import io.hydrion.execution.session.BlockedClient;
import io.hydrion.execution.session.ClientWait;
import io.hydrion.execution.session.QueuedCommand;
import io.hydrion.execution.session.ReplyBarrier;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.Usage;
import io.hydrion.execution.session.WaitState;
import io.hydrion.memory.BufferPool;
import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.memory.Reservation;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.security.acl.User;
import io.hydrion.security.audit.LogTags;
import io.hydrion.store.LockWaiter;
import io.hydrion.store.ShardBusyException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs slow work that a command needs before it can finish, without holding locks, such as a query.
 * The client waits meanwhile. Thread-safe.
 */
public final class BackgroundWork {
  private static final Logger LOG = LoggerFactory.getLogger(BackgroundWork.class);

  /*
   * Each piece of work has a virtual thread. It does the work and then finishes the client's
   * command with its own worker, under the locks of the command's keys, which others may have
   * changed meanwhile. If the command then needs more work, the same thread continues. Such a
   * client is not blocked in Redis's sense: CLIENT UNBLOCK and timeouts do not apply. If it
   * leaves, a query is cancelled, and other work still completes, as in Redis. Only CLIENT KILL and
   * shutdown interrupt the thread.
   *
   * Pipelined calls whose work can overlap share a thread. It begins the work of all of them, and
   * only then finishes one after the other.
   */
  private static final long CLOSE_MILLIS_MAX = 1000;

  /** The estimated heap size of a waiting virtual thread. */
  private static final int THREAD_BYTES = 2048;

  /** The most memory for the commands that join a pipeline. */
  private static final int JOINED_BYTES_MAX = 2 << 20;

  /** The estimated heap size of a joined command's work and reply. */
  private static final int JOB_BYTES = 512;

  private final ServerContext context;
  private final CommandExecutor executor;
  private final WorkerPool workers;
  private final Set<Thread> running = ConcurrentHashMap.newKeySet();
  private volatile boolean closed;

  /** A command that waits for background work. */
  private static final class Job {
    final QueuedCommand command;
    final boolean isRetained;
    final long shards;
    final long redacted;

    /** The work still to do, or null. */
    Suspension.@Nullable Work work;

    boolean hasRunTask;
    @Nullable Throwable failure;
    @Nullable OwnedBytes reply;
    ReplyBarrier barrier = ReplyBarrier.NONE;

    Job(
        QueuedCommand command,
        boolean isRetained,
        long shards,
        long redacted,
        Suspension.Work work) {
      this.command = command;
      this.isRetained = isRetained;
      this.shards = shards;
      this.redacted = redacted;
      this.work = work;
    }
  }

  /**
   * The commands of one wait of a client: usually only one. Once started, it belongs to the thread
   * that does their work.
   */
  public final class Pipeline {
    private final Session session;
    private final ClientWait clientWait;
    private final long beganNanos = context.clock().nanos();
    private final Reservation memory = context.budget().work().reservation(Part.WAITING);
    private final List<Job> jobs = new ArrayList<>(1);
    private int replies;

    private Pipeline(Session session, ClientWait clientWait, Job first, long bytes) {
      this.session = session;
      this.clientWait = clientWait;
      jobs.add(first);
      memory.add(bytes);
    }

    /**
     * Adds the client's next command, which no restriction of the server or the client concerns but
     * its permissions. Returns false if it has to run later, in the ordinary way.
     */
    public boolean add(Request request) {
      Worker worker = request.worker();
      CommandSpec command = request.command();
      long bytes = JOB_BYTES + 2L * request.byteCount();
      User user = session.auth().effectiveUser();
      try {
        if (memory.bytes() + bytes > JOINED_BYTES_MAX
            || (user != null
                && user.isLimited()
                && user.check(command, request, session.database()) != null)
            || executor.refusal(worker, request) != null
            || !memory.tryGrow(bytes)) {
          return false;
        }
        Suspension.Work handle =
            new Suspension.Work(
                () -> {},
                executor.handler(command),
                () -> {},
                Suspension.Continuation.REPLIES,
                null);
        jobs.add(new Job(request.queue(), false, request.locks().shardSet(), 0, handle));
      } catch (ShardBusyException | NoMemoryException e) {
        return false;
      }
      worker.stats().commands++;
      worker.timer().waits(command, false);
      return true;
    }

    /** Hands the commands, and with them the session, over to a thread. */
    public void start() {
      Thread thread = Thread.ofVirtual().name("hydrion-background").unstarted(() -> run(this));
      WaitState waiting = session.waiting();
      waiting.setBackgroundThread(thread);
      waiting.lend();
      waiting.setWaiter(null);
      running.add(thread);
      thread.start();
      if (closed) {
        thread.interrupt();
      }
    }
  }

  BackgroundWork(ServerContext context, CommandExecutor executor, WorkerPool workers) {
    this.context = context;
    this.executor = executor;
    this.workers = workers;
  }

  /** Returns how many clients are waiting for background work. */
  public int size() {
    return running.size();
  }

  /** Starts the work that a command needs; its locks are held. */
  void begin(Request request, Suspension.Work work) {
    Session session = request.session();
    QueuedCommand retained = request.suspension().retained();
    QueuedCommand command;
    try {
      command = retained != null ? retained : request.queue();
    } catch (NoMemoryException e) {
      LOG.warn("Closing client {}: no memory for its waiting command", session.address());
      work.last().run();
      // Disconnect instead of replying with an error, because the command's background work may
      // already have begun.
      session.closeAfterReply();
      return;
    }
    Pipeline pipeline =
        new Pipeline(
            session,
            session.suspend(ClientWait.Reason.OFFLOADED, NOTHING_TO_CANCEL),
            new Job(
                command, retained != null, request.locks().shardSet(), request.redacted(), work),
            // Keep the memory that the handler reserved until the background work ends.
            THREAD_BYTES + Math.max(command.memory(), request.memory().takeHandedOver()));
    if (work.outcome() != null && request.suspension().mayOffload() && !session.isPrimary()) {
      request.suspension().setUnstarted(pipeline); // the dispatcher adds the following commands
    } else {
      pipeline.start();
    }
  }

  /** Continues the command of a client that was blocked until a signal. */
  void resume(BlockedClient waiter, Suspension.Work work) {
    Job job = new Job(waiter.command, true, waiter.shardSet, 0, work);
    new Pipeline(waiter.session, waiter.wait, job, waiter.command.memory()).start();
  }

  private void run(Pipeline pipeline) {
    // The previous logging context need not be restored, because this thread ends with the jobs.
    LogTags.swap(pipeline.session);
    try {
      List<Job> jobs = pipeline.jobs;
      for (int i = 1; i < jobs.size(); i++) {
        runOnce(pipeline, jobs.get(i)); // the handler of a joined command
      }
      for (Job job : jobs) {
        runTask(pipeline, job);
      }
      for (Job job : jobs) {
        while (job.work != null) {
          runOnce(pipeline, job);
        }
        // Do not recycle a command buffer that was shared with the background task, because an
        // abandoned task may still be reading it.
        if (!job.isRetained) {
          BufferPool.release(job.command.bytes());
        }
      }
    } catch (RejectedExecutionException e) {
      // The client's I/O thread has shut down.
    } catch (IllegalStateException e) {
      if (!closed) { // expected if the server closed during a client pause
        throw e;
      }
    } finally {
      pipeline.memory.close();
      pipeline.session.waiting().giveBack();
      running.remove(Thread.currentThread());
    }
  }

  /** Runs the task of a job's work, unless it has run already. */
  private static void runTask(Pipeline pipeline, Job job) {
    Suspension.Work work = job.work;
    if (work == null || job.hasRunTask) {
      return;
    }
    job.hasRunTask = true;
    Runnable cancel = work.cancel();
    pipeline.clientWait.continueAs(
        cancel == null ? ClientWait.Reason.OFFLOADED : ClientWait.Reason.QUERY,
        cancel == null ? NOTHING_TO_CANCEL : cancel);
    try {
      work.task().run();
    } catch (RuntimeException | Error e) {
      job.failure = e;
    }
  }

  /** Does one piece of work and finishes the command, which may then need more. */
  private void runOnce(Pipeline pipeline, Job job) {
    Suspension.Work work = requireNonNull(job.work);
    runTask(pipeline, job);
    Throwable failure = job.failure;
    CompletableFuture<?> outcome = work.outcome();
    CommandHandler then = work.then();
    if (failure != null) {
      then =
          (request, out) -> {
            // Rethrow the background task's failure in a handler, so that it is logged and the
            // client gets an internal error.
            throw new IllegalStateException(failure);
          };
    } else if (outcome != null && !outcome.isDone()) {
      outcome.handle((result, error) -> true).join();
    }
    try (LockWaiter waiter = new LockWaiter()) {
      while (true) {
        long busyPeriods = context.flags().busyPeriods();
        try {
          finish(pipeline, job, then, work.continuation());
          return;
        } catch (ShardBusyException busy) {
          waiter.await(busy, () -> context.flags().busyPeriods() != busyPeriods);
        } catch (PausedException paused) {
          waiter.close();
          if (work.continuation() == Suspension.Continuation.STARTS_OVER) {
            pipeline.clientWait.continueAs(paused.reason, NOTHING_TO_CANCEL);
          }
          context.pause().awaitNextRound(paused.round);
          pipeline.clientWait.continueAs(ClientWait.Reason.OFFLOADED, NOTHING_TO_CANCEL);
        }
      }
    } finally {
      work.last().run();
    }
  }

  private void finish(
      Pipeline pipeline, Job job, CommandHandler then, Suspension.Continuation continuation) {
    Worker worker = workers.take(); // a worker is too large for each waiting job to keep one
    try {
      finish(worker, pipeline, job, then, continuation);
    } finally {
      workers.release(worker);
    }
  }

  private void finish(
      Worker worker,
      Pipeline pipeline,
      Job job,
      CommandHandler then,
      Suspension.Continuation continuation) {
    Session session = pipeline.session;
    Request request = worker.request();
    worker.begin(pipeline.beganNanos);
    try {
      worker.out().setResp3(session.isResp3());
      request.point(job.command, session);
      request.suspension().setRetry();
      request.setRedacted(job.redacted);
      job.reply = executor.finish(worker, request, job.shards, then, continuation);
      job.work = job.reply == null ? request.suspension().work() : null;
      job.hasRunTask = false;
      job.failure = null;
    } finally {
      worker.end();
    }
    if (job.reply != null) {
      // A query computes in the background. Other work mostly waits, as for a disk or a node.
      long nanos = job.command.command().has(CommandTrait.QUERY) ? worker.nanosInBatch() : 0;
      session.activity().add(new Usage(0, nanos, 0, 0, worker.errorsInBatch()));
      job.barrier = worker.takeBarrier();
      if (++pipeline.replies == pipeline.jobs.size()) {
        sendReplies(pipeline);
      }
    }
    executor.settle(worker);
  }

  private void sendReplies(Pipeline pipeline) {
    // Release the reserved memory before replying, so that it is available for the client's next
    // command.
    pipeline.memory.close();
    pipeline.session.waiting().setBackgroundThread(null);
    Job last = pipeline.jobs.getLast();
    for (Job job : pipeline.jobs.subList(0, pipeline.jobs.size() - 1)) {
      pipeline.clientWait.reply(requireNonNull(job.reply), job.barrier);
    }
    pipeline.clientWait.finish(requireNonNull(last.reply), last.barrier);
    context.clientMemory().update(pipeline.session);
  }

  /** Interrupts the work that a client waits for, which makes the pending I/O fail. */
  public void interrupt(Session session) {
    Thread thread = session.waiting().backgroundThread();
    if (thread != null) {
      thread.interrupt();
    }
  }

  /** Interrupts all work and waits for it to end, for a limited time. */
  void close() {
    closed = true;
    running.forEach(Thread::interrupt);
    long end = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(CLOSE_MILLIS_MAX);
    for (Thread thread : running) {
      long left = Math.max(1, end - System.nanoTime());
      try {
        thread.join(Duration.ofNanos(left));
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return;
      }
    }
  }
}
