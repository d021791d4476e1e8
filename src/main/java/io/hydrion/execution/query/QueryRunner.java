package io.hydrion.execution.query;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import io.hydrion.execution.AtomicTimeLimit;
import io.hydrion.execution.CommandHandler;
import io.hydrion.execution.Request;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.query.RunningQuery.Place;
import io.hydrion.execution.session.ClientWait;
import io.hydrion.execution.session.Session;
import io.hydrion.memory.Budget;
import io.hydrion.memory.BudgetException;
import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.memory.Reservation;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.store.Keyspace;
import io.hydrion.util.Uninterruptibles;
import io.hydrion.util.time.Clock;
import java.util.Collection;
import java.util.Map;
import java.util.StringJoiner;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;

/**
 * Runs the commands that may compute for long: searches, aggregations, vector and time series
 * queries, and SQL. A query has a {@link Budget}, and ends when that is used up, or when its client
 * leaves or is killed. Thread-safe.
 */
public final class QueryRunner implements AutoCloseable {
  /** A query may use this much memory before it asks for work-memory. */
  private static final int UNRESERVED_MAX = 32 * 1024;

  /**
   * The memory that a background query holds without reserving it: the above, and the stack of its
   * thread. It is charged as a whole, because nothing else bounds the number of such queries.
   */
  private static final int BACKGROUND_BYTES = UNRESERVED_MAX + 8 * 1024;

  /**
   * This many queries are exempt from that charge, so that they can run in the background even when
   * others have used up work-memory.
   */
  private static final int BACKGROUND_EXEMPT = 32;

  /** The maximum number of parallel queries that run at once. Further queries wait for a thread. */
  public static final int PARALLEL_QUERIES_MAX = 256;

  private static final int HELPERS_QUEUED_MAX = 1024;
  private static final int IDLE_SECONDS = 10;

  /** The approximate maximum length of the command text shown when running queries are listed. */
  private static final int TEXT_MAX = 1024;

  /** Computes a reply, and writes it row by row. It changes no key. */
  @FunctionalInterface
  public interface Task {
    void run(RunningQuery query, RespWriter out);
  }

  /** Completes a command, under the locks of its keys, with what its task has computed. */
  @FunctionalInterface
  public interface Finish<T> {
    void run(Request request, RespWriter out, T result);
  }

  /**
   * Thrown by a query task to have a handler run the command again, for example after its index was
   * replaced.
   */
  public static final class Restart extends RuntimeException {
    private static final long serialVersionUID = 1;

    private final transient CommandHandler handler;

    public Restart(CommandHandler handler) {
      super(null, null, false, false);
      this.handler = handler;
    }
  }

  /** How a query runs in the background. */
  public enum Mode {
    /** Runs on a virtual thread, so that any number of queries can wait for other nodes. */
    SERIAL,
    /** Runs on a platform thread, from which the query may use {@link #helpers} and native code. */
    PARALLEL,
    /** As {@link #PARALLEL}, for a write, which is completed even if its client leaves. */
    PARALLEL_WRITE
  }

  private final ServerContext server;
  private final int cores = Runtime.getRuntime().availableProcessors();
  private final QueryScheduler scheduler;
  private final Cursors cursors;
  private final Semaphore parallelPermits = new Semaphore(PARALLEL_QUERIES_MAX, true);
  private final ExecutorService parallelThreads;
  private final ThreadPoolExecutor helpers;
  private final AtomicInteger admitted = new AtomicInteger();
  private final AtomicLong lastId = new AtomicLong();
  private final Map<Long, BackgroundQuery> background = new ConcurrentSkipListMap<>();

  public QueryRunner(ServerContext server) {
    this.server = server;
    // Use the system clock, not the server's replaceable one, because time slices share out real
    // CPU time.
    scheduler =
        new QueryScheduler(
            Math.max(2, cores), Clock.system(), server.budget().work(), this::holdsLocks);
    cursors = new Cursors(server.clock(), server.timers(), server.budget().work());
    ThreadFactory threads = Thread.ofPlatform().daemon().name("hydrion-query-", 0).factory();
    parallelThreads = Executors.newCachedThreadPool(threads);
    helpers =
        new ThreadPoolExecutor(
            cores,
            cores,
            IDLE_SECONDS,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(HELPERS_QUEUED_MAX),
            threads);
    helpers.allowCoreThreadTimeOut(true);
  }

  private boolean holdsLocks() {
    Keyspace keyspace = server.keyspace();
    for (int i = 0; i < keyspace.shardCount(); i++) {
      if (keyspace.shard(i).isHeld()) {
        return true;
      }
    }
    return false;
  }

  /** Creates the budget of a query. Its clock runs from now, and it has no timeout yet. */
  public Budget newBudget() {
    Budget budget =
        new Budget(
            server.budget().work().reservation(Part.QUERIES), UNRESERVED_MAX, server.clock());
    budget.startClock();
    return budget;
  }

  public Cursors cursors() {
    return cursors;
  }

  /**
   * Returns the executor for a parallel query's helper tasks. It may reject a task or start it
   * late.
   */
  public Executor helpers() {
    return task -> helpers.execute(() -> scheduler.run(task));
  }

  /** The queries that run in the background, the oldest first. */
  public Collection<BackgroundQuery> inBackground() {
    return background.values();
  }

  // ---- queries that only read

  /** Runs a query with a new budget and no cleanup action, and replies. */
  public void reply(Request request, RespWriter out, long inlineSteps, Task task) {
    reply(request, out, newBudget(), inlineSteps, task, () -> {});
  }

  /**
   * Runs a query and replies. The query starts on the calling thread, since most take less time
   * than a thread handoff. If it turns out to be long, it restarts in the background.
   *
   * @param inlineSteps how many steps it may {@linkplain Budget#spend spend} on the calling thread;
   *     0 skips that attempt, so the task runs only once
   * @param last always runs when the query has ended
   */
  public void reply(
      Request request, RespWriter out, Budget budget, long inlineSteps, Task task, Runnable last) {
    assert request.command().has(CommandTrait.QUERY);
    boolean isHandedOver = false;
    try {
      if (!request.suspension().mayBlock()) {
        runNested(request, out, budget, task);
      } else if (inlineSteps == 0 || !tryInline(request, out, budget, inlineSteps, task)) {
        replyLater(request, out, budget, Mode.SERIAL, task, last);
        isHandedOver = true;
      }
    } catch (Restart restart) {
      restart.handler.handle(request, out);
    } finally {
      if (!isHandedOver) {
        last.run();
      }
    }
  }

  private boolean tryInline(Request request, RespWriter out, Budget budget, long steps, Task task) {
    budget.limitSteps(steps);
    try {
      runHere(new RunningQuery(budget, Place.EVENT_LOOP, request.session()), out, task);
      return true;
    } catch (BudgetException e) {
      if (e.reason() != BudgetException.Reason.STEPS) {
        throw e;
      }
      budget.limitSteps(Long.MAX_VALUE);
      return false;
    }
  }

  private static void runHere(RunningQuery query, RespWriter out, Task task) {
    try {
      query.run(task, out);
    } finally {
      query.release();
    }
  }

  /** Runs a query inside a transaction or script, within the time limit that they share. */
  private static void runNested(Request request, RespWriter out, Budget budget, Task task) {
    AtomicTimeLimit limit = new AtomicTimeLimit(request.worker(), budget, 0);
    budget.setSupervisor(limit::check);
    // In a script, this is the script's internal session, so a departure does not cancel the query.
    Session session = request.session();
    ClientWait wait = session.currentWait();
    Runnable restore =
        wait == null ? () -> {} : wait.continueAs(ClientWait.Reason.QUERY, budget::cancel);
    try {
      runHere(new RunningQuery(budget, Place.NESTED, session), out, task);
    } finally {
      limit.end();
      restore.run();
    }
  }

  /** Runs a query in the background while its client waits, and replies. */
  public void replyLater(
      Request request, RespWriter out, Budget budget, Mode mode, Task task, Runnable last) {
    RespWriter reply = new RespWriter();
    reply.setResp3(out.isResp3());
    await(
        request,
        budget,
        mode,
        query -> {
          query.run(task, reply);
          return reply;
        },
        (again, to, written) -> to.moveFrom(written),
        last);
  }

  // ---- background queries

  /**
   * Lets the client wait while a task runs without locks, and then completes its command. The
   * budget's memory is released in between. The handler must not reply.
   *
   * @param last runs in any case, when the command has been completed or refused
   */
  public <T> void await(
      Request request,
      Budget budget,
      Mode mode,
      Function<RunningQuery, T> task,
      Finish<T> finish,
      Runnable last) {
    RunningQuery query = new RunningQuery(budget, Place.BACKGROUND, request.session());
    Reservation overhead = server.budget().work().reservation(Part.QUERIES);
    try {
      request.memory().reserveToWait();
      if (admitted.get() >= BACKGROUND_EXEMPT) {
        overhead.grow(BACKGROUND_BYTES);
      }
    } catch (NoMemoryException e) {
      query.release();
      throw e;
    }
    admitted.incrementAndGet();
    BackgroundQuery listed = new BackgroundQuery(request, budget, mode);
    CompletableFuture<T> result = new CompletableFuture<>();
    Runnable compute =
        () -> {
          try {
            result.complete(task.apply(query));
          } catch (RuntimeException | Error e) {
            result.completeExceptionally(e);
          }
        };
    budget.setSupervisor(listed);
    Runnable run = () -> listed.run(compute, result);
    CommandHandler then =
        (again, out) -> {
          query.release();
          complete(again, out, result, finish);
        };
    Runnable end =
        () -> {
          query.release();
          overhead.close();
          admitted.decrementAndGet();
          scheduler.end(listed.usage);
          last.run();
        };
    if (mode == Mode.PARALLEL_WRITE) {
      request.suspension().awaitToWrite(run, then, end);
    } else {
      request.suspension().awaitQuery(run, then, end, budget::cancel);
    }
  }

  private static <T> void complete(
      Request request, RespWriter out, Future<T> result, Finish<T> finish) {
    if (result.state() == Future.State.SUCCESS) {
      finish.run(request, out, result.resultNow());
      return;
    }
    switch (result.exceptionNow()) {
      case Restart restart -> restart.handler.handle(request, out);
      case RuntimeException failure -> throw failure;
      // Only an embedded server survives an OutOfMemoryError; a standalone process exits.
      case OutOfMemoryError full -> throw NoMemoryException.forWork(0);
      case Throwable failure -> throw new IllegalStateException(failure);
    }
  }

  /** A query that a client waits for. */
  public final class BackgroundQuery implements Budget.Supervisor {
    private final long id = lastId.incrementAndGet();
    private final QueryScheduler.Usage usage = new QueryScheduler.Usage();
    private final Budget budget;
    private final Mode mode;
    private final Session session;
    private final String user;
    private final int database;
    private final String command;
    private volatile boolean hasThread;

    private BackgroundQuery(Request request, Budget budget, Mode mode) {
      this.budget = budget;
      this.mode = mode;
      session = request.session();
      user = session.auth().user();
      database = request.db().index();
      StringJoiner text = new StringJoiner(" ");
      for (int i = 0; i < request.argc() && text.length() < TEXT_MAX; i++) {
        text.add(request.text(i, TEXT_MAX - text.length()));
      }
      command = text.toString();
    }

    /**
     * Runs a task that does not throw. If the task cannot be started, {@code result} is completed
     * with the exception.
     */
    private void run(Runnable task, CompletableFuture<?> result) {
      background.put(id, this);
      try {
        if (mode == Mode.SERIAL) {
          hasThread = true;
          scheduler.run(task);
        } else {
          runOnPlatformThread(task);
        }
      } catch (BudgetException e) {
        result.completeExceptionally(e);
      } finally {
        background.remove(id);
      }
    }

    private void runOnPlatformThread(Runnable task) {
      try {
        while (!parallelPermits.tryAcquire(QueryScheduler.POLL_NANOS, NANOSECONDS)) {
          checkWanted();
        }
        hasThread = true;
        CountDownLatch done = new CountDownLatch(1);
        try {
          parallelThreads.execute(
              () -> {
                scheduler.run(task);
                done.countDown();
              });
          awaitEnd(done);
        } finally {
          parallelPermits.release();
        }
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw BudgetException.cancelled();
      }
    }

    /**
     * Waits for the task to end. An interrupt cancels the task but still waits, because the task
     * uses its memory until it notices the cancellation.
     */
    private void awaitEnd(CountDownLatch done) throws InterruptedException {
      try {
        done.await();
      } catch (InterruptedException e) {
        budget.cancel();
        Uninterruptibles.run(done::await);
        throw e;
      }
    }

    private void cancelIfInterrupted() {
      if (Thread.currentThread().isInterrupted()) {
        budget.cancel();
      }
    }

    private void checkWanted() {
      cancelIfInterrupted();
      budget.checkDeadline();
    }

    @Override
    public void check() {
      cancelIfInterrupted();
      scheduler.yieldIfDue(usage, this::checkWanted);
    }

    @Override
    public void beforeGrowth(long bytes) {
      scheduler.awaitMemory(usage, budget.bytes(), bytes, this::checkWanted);
    }

    public long id() {
      return id;
    }

    public Budget budget() {
      return budget;
    }

    public long clientId() {
      return session.id();
    }

    public String user() {
      return user;
    }

    public int database() {
      return database;
    }

    /** Returns the query's command text, truncated if it is long. */
    public String command() {
      return command;
    }

    /** Whether the query is waiting for a thread, a time slice or memory. */
    public boolean isQueued() {
      return !hasThread || usage.isQueued();
    }
  }

  /**
   * Shuts down the query threads. The queries have already been cancelled, along with their waiting
   * commands.
   */
  @Override
  public void close() {
    parallelThreads.shutdown();
    helpers.shutdownNow();
    cursors.closeAll();
  }
}
