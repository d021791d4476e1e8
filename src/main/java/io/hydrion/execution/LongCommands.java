package io.hydrion.execution;

import io.hydrion.execution.session.PendingReplies;
import io.hydrion.execution.session.QueuedCommand;
import io.hydrion.execution.session.Session;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.util.Bytes;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Runs commands that may take long, above all scripts with loops, on threads of their own. Their
 * clients wait meanwhile; all others are served as usual. Thread-safe.
 */
public final class LongCommands {
  /*
   * Commands that may access undeclared keys run one at a time anyway (see ShardLocks), so they get
   * a single dedicated thread. Several threads would only wake each other up, which costs more than
   * most scripts.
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
  private final ExecutorService threads = threads("hydrion-long-", THREADS);
  private final ExecutorService undeclaredKeysThread = threads("hydrion-undeclared-", 1);
  private final WorkerPool workers;

  LongCommands(ServerContext context, CommandExecutor executor, WorkerPool workers) {
    this.context = context;
    this.executor = executor;
    this.workers = workers;
  }

  private static ExecutorService threads(String name, int max) {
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
    private final boolean usesUndeclaredKeys;
    private final List<QueuedCommand> commands = new ArrayList<>();

    private Batch(Session session, boolean usesUndeclaredKeys) {
      this.session = session;
      this.usesUndeclaredKeys = usesUndeclaredKeys;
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

    public void start() {
      (usesUndeclaredKeys ? undeclaredKeysThread : threads).execute(() -> run(this));
    }
  }

  /**
   * Starts a batch with a validated command and blocks its client. No lock is held.
   *
   * @return null when there is no memory for a copy of the command
   */
  @Nullable Batch begin(Request request) {
    Batch batch = new Batch(request.session(), request.hasFlag(CommandFlags.UNDECLARED_KEYS));
    if (!batch.add(request)) {
      return null;
    }
    request.session().setHalt(Session.Halt.BLOCKED);
    return batch;
  }

  private void run(Batch batch) {
    try {
      runAll(batch);
    } catch (RuntimeException e) {
      // Close the connection after an internal error, or the client would wait forever for its
      // reply.
      batch.session.output().close(true);
      throw e;
    }
  }

  private void runAll(Batch batch) {
    Session session = batch.session;
    Worker worker = workers.take();
    ByteArrayOutputStream replies = new ByteArrayOutputStream();
    long position = 0;
    PendingReplies pending = null;
    long began = context.clock().nanos();
    for (QueuedCommand command : batch.commands) {
      if (session.isClosing() || threads.isShutdown()) {
        break;
      }
      OwnedBytes reply = run(worker, session, command);
      if (reply.length() > JOINED_MAX) {
        Blocking.reply(session, OwnedBytes.wrap(replies.toByteArray()), position, pending);
        replies.reset();
        pending = null;
        Blocking.reply(
            session, reply, worker.appender().takePosition(), worker.takePendingReplies());
        reply = OwnedBytes.wrap(Bytes.EMPTY);
      }
      position = Math.max(position, worker.appender().takePosition());
      pending = PendingReplies.join(pending, worker.takePendingReplies(), replies.size());
      replies.write(reply.array(), 0, reply.length());
      reply.release();
      long now = context.clock().nanos();
      // Send replies and notifications now, so that they are not delayed until the next command
      // ends.
      if (now - began > REPLY_DELAY_NANOS || !worker.changes().isEmpty()) {
        Blocking.reply(session, OwnedBytes.wrap(replies.toByteArray()), position, pending);
        replies.reset();
        position = 0;
        pending = null;
        began = now;
        executor.settle(worker);
      }
    }
    Blocking.release(session, replies.toByteArray(), position, pending);
    workers.release(worker);
  }

  private OwnedBytes run(Worker worker, Session session, QueuedCommand command) {
    worker.begin(context.clock().nanos());
    try {
      worker.out().setResp3(session.isResp3());
      Request request = worker.request();
      request.point(command, session);
      return executor.offload(worker, request);
    } finally {
      session.activity().addCommands(worker.commandsInBatch());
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
