package io.hydrion.module.table.service;

import io.hydrion.execution.Request;
import io.hydrion.execution.query.QueryRunner;
import io.hydrion.execution.query.QueryRunner.Mode;
import io.hydrion.memory.Budget;
import io.hydrion.memory.WorkMemory;
import io.hydrion.module.ModuleContext;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.gpu.GpuEngine;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.util.time.Clock;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/** Passes the queries of tables to the {@link QueryRunner}, and owns the GPU. Thread-safe. */
public final class TableService implements AutoCloseable {
  final QueryRunner runner;
  private final Clock clock;
  private final int threads = Runtime.getRuntime().availableProcessors();
  private final WorkMemory work;
  private final GpuEngine gpu;

  public TableService(ModuleContext context) {
    runner = context.queries();
    work = context.server().budget().work();
    clock = context.server().clock();
    gpu = new GpuEngine(clock);
  }

  /** How much more queries could take now, in bytes. */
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
    return new Query(runner.helpers(), threads, budget, clock);
  }

  /** The same on the caller's thread alone, for so little memory that it needs no reservation. */
  Query smallQuery(long timeoutMillis, long bytesMax) {
    long nanos = TimeUnit.MILLISECONDS.toNanos(timeoutMillis);
    return new Query(Runnable::run, 1, bytesMax, nanos, clock);
  }

  /** Lets the client wait for a task that writes its reply. */
  void reply(Request request, RespWriter out, Budget budget, QueryRunner.Task task) {
    QueryRunner.Task refusing = (query, to) -> TableAccess.refusing(() -> task.run(query, to));
    runner.replyLater(request, out, budget, Mode.PARALLEL, refusing, () -> {});
  }

  /** Lets the client wait for a task, and then completes the command with its result. */
  <T> void await(Request request, Query query, Supplier<T> task, QueryRunner.Finish<T> finish) {
    // Only queries have movable keys. One with INTO may run as long as any other.
    boolean isChange =
        request.hasFlag(CommandFlags.WRITE) && !request.hasFlag(CommandFlags.MOVABLEKEYS);
    await(request, query, isChange ? Mode.PARALLEL_WRITE : Mode.PARALLEL, task, finish);
  }

  <T> void await(
      Request request, Query query, Mode mode, Supplier<T> task, QueryRunner.Finish<T> finish) {
    runner.await(
        request,
        query.budget(),
        mode,
        running -> TableAccess.computing(task),
        (again, out, result) -> TableAccess.refusing(() -> finish.run(again, out, result)),
        () -> {});
  }

  /** Releases the GPU. Queries have been cancelled before, with the commands that wait for them. */
  @Override
  public void close() {
    gpu.close();
  }
}
