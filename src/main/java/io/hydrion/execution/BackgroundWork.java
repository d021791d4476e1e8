package io.hydrion.execution;

import static io.hydrion.execution.session.ClientWait.NOTHING_TO_CANCEL;

import io.hydrion.execution.session.BlockedClient;
import io.hydrion.execution.session.ClientWait;
import io.hydrion.execution.session.QueuedCommand;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.Usage;
import io.hydrion.execution.session.WaitState;
import io.hydrion.memory.BufferPool;
import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.memory.Reservation;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.security.audit.LogTags;
import io.hydrion.store.LockWaiter;
import io.hydrion.store.ShardBusyException;
import java.time.Duration;
import java.util.Set;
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
   */
  private static final long CLOSE_MILLIS_MAX = 1000;

  /** The estimated heap size of a waiting virtual thread. */
  private static final int THREAD_BYTES = 2048;

  private final ServerContext context;
  private final CommandExecutor executor;
  private final WorkerPool workers;
  private final Set<Thread> running = ConcurrentHashMap.newKeySet();
  private volatile boolean closed;

  /** A command that waits for background work. Belongs to the thread that does the work. */
  private record Job(
      Session session,
      ClientWait clientWait,
      QueuedCommand command,
      boolean isRetained,
      long shards,
      long redacted,
      long beganNanos,
      Reservation memory) {}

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
    Job job =
        new Job(
            session,
            session.suspend(ClientWait.Reason.OFFLOADED, NOTHING_TO_CANCEL),
            command,
            retained != null,
            request.locks().shardSet(),
            request.redacted(),
            context.clock().nanos(),
            context.budget().work().reservation(Part.WAITING));
    // Keep the memory that the handler reserved until the background work ends.
    job.memory.add(THREAD_BYTES + Math.max(command.memory(), request.memory().takeHandedOver()));

    start(job, work);
  }

  /** Continues the command of a client that was blocked until a signal. */
  void resume(BlockedClient waiter, Suspension.Work work) {
    Reservation memory = context.budget().work().reservation(Part.WAITING);
    memory.add(waiter.command.memory());
    start(
        new Job(
            waiter.session,
            waiter.wait,
            waiter.command,
            true,
            waiter.shardSet,
            0,
            context.clock().nanos(),
            memory),
        work);
  }

  private void start(Job job, Suspension.Work work) {
    Thread thread = Thread.ofVirtual().name("hydrion-background").unstarted(() -> run(job, work));
    WaitState waiting = job.session.waiting();
    waiting.setBackgroundThread(thread);
    waiting.lend();
    waiting.setWaiter(null);
    running.add(thread);
    thread.start();
    if (closed) {
      thread.interrupt();
    }
  }

  private void run(Job job, Suspension.Work first) {
    // The previous logging context need not be restored, because this thread ends with the job.
    LogTags.swap(job.session);
    try {
      for (Suspension.Work work = first; work != null; ) {
        work = runOnce(job, work);
      }
      // Do not recycle a command buffer that was shared with the background task, because an
      // abandoned task may still be reading it.
      if (!job.isRetained) {
        BufferPool.release(job.command.bytes());
      }
    } catch (RejectedExecutionException e) {
      // The client's I/O thread has shut down.
    } catch (IllegalStateException e) {
      if (!closed) { // expected if the server closed during a client pause
        throw e;
      }
    } finally {
      job.memory.close();
      job.session.waiting().giveBack();
      running.remove(Thread.currentThread());
    }
  }

  /** Does one piece of work and finishes the command; returns the work still to do, or null. */
  private Suspension.@Nullable Work runOnce(Job job, Suspension.Work work) {
    Runnable cancel = work.cancel();
    job.clientWait.continueAs(
        cancel == null ? ClientWait.Reason.OFFLOADED : ClientWait.Reason.QUERY,
        cancel == null ? NOTHING_TO_CANCEL : cancel);
    CommandHandler then = work.then();
    try {
      work.task().run();
    } catch (RuntimeException | Error e) {
      then =
          (request, out) -> {
            // Rethrow the background task's failure in a handler, so that it is logged and the
            // client gets an internal error.
            throw new IllegalStateException(e);
          };
    }
    try (LockWaiter waiter = new LockWaiter()) {
      while (true) {
        long busyPeriods = context.flags().busyPeriods();
        try {
          return finish(job, then, work.continuation());
        } catch (ShardBusyException busy) {
          waiter.await(busy, () -> context.flags().busyPeriods() != busyPeriods);
        } catch (PausedException paused) {
          waiter.close();
          if (work.continuation() == Suspension.Continuation.STARTS_OVER) {
            job.clientWait.continueAs(paused.reason, NOTHING_TO_CANCEL);
          }
          context.pause().awaitNextRound(paused.round);
          job.clientWait.continueAs(ClientWait.Reason.OFFLOADED, NOTHING_TO_CANCEL);
        }
      }
    } finally {
      work.last().run();
    }
  }

  private Suspension.@Nullable Work finish(
      Job job, CommandHandler then, Suspension.Continuation continuation) {
    Worker worker = workers.take(); // a worker is too large for each waiting job to keep one
    try {
      return finish(worker, job, then, continuation);
    } finally {
      workers.release(worker);
    }
  }

  private Suspension.@Nullable Work finish(
      Worker worker, Job job, CommandHandler then, Suspension.Continuation continuation) {
    Request request = worker.request();
    OwnedBytes reply;
    Suspension.Work more;
    worker.begin(job.beganNanos);
    try {
      worker.out().setResp3(job.session.isResp3());
      request.point(job.command, job.session);
      request.suspension().setRetry();
      request.setRedacted(job.redacted);
      reply = executor.finish(worker, request, job.shards, then, continuation);
      more = request.suspension().work();
    } finally {
      worker.end();
    }
    if (reply != null) {
      // A query computes in the background. Other work mostly waits, as for a disk or a node.
      long nanos = job.command.command().has(CommandTrait.QUERY) ? worker.nanosInBatch() : 0;
      job.session.activity().add(new Usage(0, nanos, 0, 0, worker.errorsInBatch()));
      // Release the command's reserved memory before replying, so that it is available for the
      // client's next command.
      job.memory.close();
      job.session.waiting().setBackgroundThread(null);
      job.clientWait.finish(reply, worker.takeBarrier());
      context.clientMemory().update(job.session);
    }
    executor.settle(worker);
    return reply == null ? more : null;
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
