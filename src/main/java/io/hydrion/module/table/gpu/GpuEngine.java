package io.hydrion.module.table.gpu;

import io.hydrion.memory.Budget;
import io.hydrion.memory.BudgetException;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.cpu.CpuEngine;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.cpu.Result;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.encoding.Longs;
import io.hydrion.module.table.encoding.Packer;
import io.hydrion.module.table.gpu.GpuStatus.State;
import io.hydrion.module.table.gpu.QueryPlacement.Mode;
import io.hydrion.module.table.gpu.SharedDevice.Task;
import io.hydrion.module.table.plan.Explain;
import io.hydrion.module.table.plan.Optimizer;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.util.time.Clock;
import java.lang.ref.SoftReference;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;

/**
 * Executes plans on a GPU if there is one, and leaves to the CPU engine what that cannot do. The
 * device is detected and tested when a query could first use it. Thread-safe.
 */
public final class GpuEngine implements AutoCloseable {
  /** Selects whether a query runs on the GPU or the CPU. */
  public enum Choice {
    /**
     * Uses the GPU if a table is large or pinned. A query that would have to wait for the compiler
     * or for uploads runs on the CPU, while the GPU is prepared for the next one.
     */
    AUTO,
    /** Requires the GPU, and fails if no part of the query can run there. */
    GPU,
    CPU
  }

  /** The most queries that wait to be prepared. Others get their chance when they come again. */
  private static final int PREPARATIONS_MAX = 64;

  /** How long one may take. A later one goes on from the kernels and columns that are done. */
  private static final long PREPARATION_NANOS_MAX = TimeUnit.MINUTES.toNanos(1);

  private final Clock clock;
  private final HostMemory memory;
  private final SharedDevice device;
  private final Fallbacks fallbacks;
  private final LongAdder queries = new LongAdder();
  private final ThreadPoolExecutor background =
      new ThreadPoolExecutor(
          0,
          1,
          1,
          TimeUnit.SECONDS,
          new ArrayBlockingQueue<>(PREPARATIONS_MAX),
          Thread.ofPlatform().name("hydrion-gpu").daemon().factory(),
          new ThreadPoolExecutor.DiscardPolicy());

  public GpuEngine(Clock clock, HostMemory memory) {
    this.clock = clock;
    this.memory = memory;
    device = new SharedDevice(clock, memory);
    fallbacks = new Fallbacks(clock);
  }

  /** Creates an engine outside a server. */
  public GpuEngine(Clock clock) {
    this(clock, HostMemory.UNLIMITED);
  }

  public GpuStatus status() {
    return device.status(queries.sum(), fallbacks.counts());
  }

  /**
   * Computes a plan's rows.
   *
   * @throws TableException as {@link CpuEngine#execute} does, and when {@link Choice#GPU} is
   *     requested but not possible
   */
  public Result execute(Plan plan, Query query, Choice choice) {
    if (!isWanted(plan, choice)) {
      return CpuEngine.execute(plan, query);
    }
    QueryPlacement placement = new QueryPlacement(device, plan, query, choice, Mode.RUN);
    return new Result(plan.fields(), run(placement, plan, query, choice).pages());
  }

  private Result run(QueryPlacement placement, Plan plan, Query query, Choice choice) {
    return placement.speculation().run(query, () -> attempt(placement, plan, choice));
  }

  private Result attempt(QueryPlacement placement, Plan plan, Choice choice) {
    Plan rest = placement.start();
    if (placement.usesGpu()) {
      queries.increment();
    } else if (choice == Choice.GPU) {
      throw TableException.invalid("DEVICE GPU: %s", placement.reason());
    }
    // Running on the CPU does not count as a fallback if the machine has no GPU, or may have none.
    UnsupportedException why = placement.refusal();
    if (why != null && device.isPresent()) {
      fallbacks.add(why);
    }
    Result rows = placement.finish(rest);
    if (placement.isCold()) {
      // A plan that waits must not keep its tables on a full heap.
      SoftReference<Plan> waiting = new SoftReference<>(plan);
      background.execute(() -> Optional.ofNullable(waiting.get()).ifPresent(this::prepare));
    }
    return rows;
  }

  private void prepare(Plan plan) {
    Budget budget = memory.budgets().get();
    budget.startClock();
    budget.setTimeoutNanos(PREPARATION_NANOS_MAX);
    budget.setSupervisor(
        () -> {
          if (background.isShutdown()) {
            budget.cancel();
          }
        });
    try {
      Query query = new Query(Runnable::run, 1, budget, clock);
      new QueryPlacement(device, plan, query, Choice.AUTO, Mode.PREPARE).start();
    } catch (TableException | NoMemoryException | BudgetException ignored) {
      // The query has run on the CPU, and has told its client of any error of its own.
    } finally {
      budget.releaseAll();
    }
  }

  /**
   * Returns a plan as text, with the device of each operator. The last line names the GPU, and says
   * why anything runs on the CPU.
   *
   * @param analyzes whether to run the plan, and to add times and sizes
   */
  public String explain(Plan plan, Query query, Choice choice, boolean analyzes) {
    long began = clock.nanos();
    if (!isWanted(plan, choice)) {
      String total = analyzes ? total(CpuEngine.execute(plan, query), began) : "";
      String reason =
          choice == Choice.CPU
              ? "CPU, as wanted"
              : device.state() == State.ABSENT
                  ? "CPU: " + device.refusal().getMessage()
                  : "CPU: no table has " + QueryPlacement.ROWS_MIN + " rows";
      return Explain.explain(Optimizer.optimize(plan), node -> "CPU") + total + reason + "\n";
    }
    QueryPlacement placement =
        new QueryPlacement(device, plan, query, choice, analyzes ? Mode.ANALYZE : Mode.EXPLAIN);
    if (!analyzes) {
      placement.start();
    }
    String total = analyzes ? total(run(placement, plan, query, choice), began) : "";
    return placement.describe() + total + placement.summary() + "\n";
  }

  private String total(Result result, long beganNanos) {
    double millis = (clock.nanos() - beganNanos) / 1e6;
    return String.format(Locale.ROOT, "Total: %.3f ms, %d rows\n", millis, result.rows());
  }

  /**
   * Returns an integer packer that runs on the GPU. As with {@link Choice#GPU}, its methods fail if
   * the GPU cannot be used.
   */
  public Packer packer(Query query) {
    return new Packer() {
      @Override
      public Longs pack(long[] values, boolean isDelta, long start) {
        return require(query, run -> new Packing(run, isDelta, start).pack(values));
      }

      @Override
      public long[] unpack(Longs packed, boolean isDelta, long start) {
        return require(query, run -> new Packing(run, isDelta, start).unpack(packed));
      }
    };
  }

  private <T> T require(Query query, Task<T> task) {
    try {
      device.open(query, true);
      return device.run(query, true, task);
    } catch (UnsupportedException e) {
      throw TableException.invalid("DEVICE GPU: %s", e.getMessage());
    }
  }

  private boolean isWanted(Plan plan, Choice choice) {
    return choice == Choice.GPU
        || (choice == Choice.AUTO
            && device.state() != State.ABSENT
            && plan.nodes().stream()
                .anyMatch(
                    node -> node instanceof Scan scan && QueryPlacement.isForDevice(scan.table())));
  }

  boolean isHeldByLongKernel() {
    return device.isHeldByLongKernel();
  }

  /** Waits until the GPU has been prepared for the queries so far. */
  void awaitPreparations() throws InterruptedException, ExecutionException {
    background.submit(() -> {}).get();
  }

  /** Releases the device. Queries must have ended. */
  @Override
  public void close() {
    background.getQueue().clear();
    background.close();
    device.close();
  }
}
