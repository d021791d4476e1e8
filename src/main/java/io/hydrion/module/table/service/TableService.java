package io.hydrion.module.table.service;

import io.hydrion.command.CatalogChanges;
import io.hydrion.execution.Request;
import io.hydrion.execution.query.QueryRunner;
import io.hydrion.execution.query.QueryRunner.Mode;
import io.hydrion.memory.Budget;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.WorkMemory;
import io.hydrion.module.ModuleContext;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.gpu.GpuEngine;
import io.hydrion.module.table.gpu.HostMemory;
import io.hydrion.module.table.postgres.TransactionTicket;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.util.time.Clock;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;

/** Passes the queries of tables to the {@link QueryRunner}, and owns the GPU. Thread-safe. */
public final class TableService implements AutoCloseable {
  /**
   * The memory limit for a query that runs inline on the event loop. A query that needs more runs
   * in the background, however few rows it has.
   */
  private static final long INLINE_BYTES_MAX = 256 * 1024;

  final QueryRunner runner;
  final LiveSources sources;
  final Views views;
  final SqlTransactions transactions;
  final StoredTables stored;
  final CatalogChanges catalog;
  final RandomGenerator random;
  private final Clock clock;
  private final int threads = Runtime.getRuntime().availableProcessors();
  private final WorkMemory work;
  private final GpuEngine gpu;

  public TableService(ModuleContext context) {
    runner = context.queries();
    sources = new LiveSources(context);
    views = Views.of(context);
    transactions = new SqlTransactions(runner);
    catalog = context.catalogChanges();
    stored = new StoredTables(transactions, catalog, context::clusterVersion);
    MemoryBudget memory = context.data().budget();
    work = memory.work();
    clock = context.environment().clock();
    random = context.environment().random();
    gpu = new GpuEngine(clock, HostMemory.of(runner::newBudget, memory));
  }

  /**
   * Returns what a command works on: an SQL transaction, or else the keyspace.
   *
   * @param ticketAt the index of the argument with the transaction's ticket, or 0 if there is none
   */
  Workspace workspace(Request request, int ticketAt) {
    if (ticketAt == 0) {
      return stored;
    }
    TransactionTicket ticket = TableArguments.ticket(request, ticketAt);
    return new PrivateTables(stored, transactions.require(request, ticket), ticket);
  }

  /** Returns the memory currently available to queries, in bytes. */
  long availableBytes() {
    return work.available();
  }

  /** The engine that executes queries; it looks for a GPU when a query could first use one. */
  public GpuEngine gpu() {
    return gpu;
  }

  /** Creates a query whose timeout starts now. */
  Query query(long timeoutMillis) {
    Budget budget = runner.newBudget();
    budget.setTimeoutNanos(TimeUnit.MILLISECONDS.toNanos(timeoutMillis));
    return new Query(runner.helpers(), threads, budget, clock).seededBy(random);
  }

  /**
   * Creates a query that runs only on the calling thread, with a memory limit so small that it
   * needs no reservation.
   */
  Query smallQuery(long timeoutMillis) {
    long nanos = TimeUnit.MILLISECONDS.toNanos(timeoutMillis);
    return new Query(Runnable::run, 1, INLINE_BYTES_MAX, nanos, clock).seededBy(random);
  }

  /** Suspends the client while a background task runs and writes the reply. */
  void reply(Request request, RespWriter out, Budget budget, QueryRunner.Task task) {
    QueryRunner.Task refusing = (query, to) -> TableAccess.refusing(() -> task.run(query, to));
    runner.replyLater(request, out, budget, Mode.PARALLEL, refusing, () -> {});
  }

  /**
   * Suspends the client while a background task runs, and then completes the command with the
   * task's result. A write completes even if its client leaves.
   */
  <T> void await(Request request, Query query, Supplier<T> task, QueryRunner.Finish<T> finish) {
    await(request, query, task, finish, () -> {});
  }

  /** The same, with an action that runs in any case, when the task no longer does. */
  <T> void await(
      Request request, Query query, Supplier<T> task, QueryRunner.Finish<T> finish, Runnable last) {
    try {
      runner.await(
          request,
          query.budget(),
          request.hasFlag(CommandFlags.WRITE) ? Mode.PARALLEL_WRITE : Mode.PARALLEL,
          running -> TableAccess.computing(task),
          (again, out, result) -> TableAccess.refusing(() -> finish.run(again, out, result)),
          last);
    } catch (RuntimeException refused) {
      last.run();
      throw refused;
    }
  }

  /**
   * Releases the GPU. By now, all queries and the commands waiting for them have been cancelled.
   */
  @Override
  public void close() {
    gpu.close();
  }
}
