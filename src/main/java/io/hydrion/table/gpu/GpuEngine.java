package io.hydrion.table.gpu;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.table.Table;
import io.hydrion.table.cpu.CpuEngine;
import io.hydrion.table.cpu.Query;
import io.hydrion.table.cpu.Result;
import io.hydrion.table.data.TableException;
import io.hydrion.table.encoding.Longs;
import io.hydrion.table.encoding.Packer;
import io.hydrion.table.plan.Field;
import io.hydrion.table.plan.Optimizer;
import io.hydrion.table.plan.Plan;
import io.hydrion.table.plan.Plan.Aggregate;
import io.hydrion.table.plan.Plan.Distinct;
import io.hydrion.table.plan.Plan.Filter;
import io.hydrion.table.plan.Plan.Join;
import io.hydrion.table.plan.Plan.Limit;
import io.hydrion.table.plan.Plan.Project;
import io.hydrion.table.plan.Plan.Scan;
import io.hydrion.table.plan.Plan.Sort;
import io.hydrion.table.plan.Plan.Union;
import io.hydrion.table.plan.Plan.Window;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Executes plans with a GPU if one is available. The GPU computes aggregations and sorts of large
 * tables. Its result replaces that part of the plan, and the CPU engine does the rest. The device
 * is detected when a query could first use it. Thread-safe.
 */
public final class GpuEngine implements AutoCloseable {
  /** Where a query should run. */
  public enum Choice {
    /** On the device when a table is large or pinned, and the device is free. */
    AUTO,
    /** Fails if the query can't run on the device. */
    GPU,
    CPU
  }

  /** Smaller tables are faster on the CPU: a launch alone takes as long as this many rows. */
  private static final long ROWS_MIN = 1_000_000;

  private static final long WAIT_MS = 10;

  private final ReentrantLock lock = new ReentrantLock(true);

  @GuardedBy("lock")
  private @Nullable Device device;

  @GuardedBy("lock")
  private @Nullable DeviceMemory memory;

  /** Why there is no device, once it has been looked for. */
  private volatile @Nullable String missing;

  /** Whether the last work that was given to the device did not fit into its memory. */
  private volatile boolean wasOutOfMemory;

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
    Attempt attempt = new Attempt(query, choice, false);
    Plan rest = attempt.replace(Optimizer.optimize(plan));
    if (choice == Choice.GPU && attempt.done.isEmpty()) {
      throw TableException.invalid("DEVICE GPU: %s", attempt.reason());
    }
    return new Result(plan.fields(), CpuEngine.execute(rest, query).pages());
  }

  /** Explains where a plan would run, and why. */
  public String explain(Plan plan, Query query, Choice choice) {
    if (choice == Choice.CPU) {
      return "CPU, as wanted";
    }
    if (!isWanted(plan, choice)) {
      String none = missing;
      return "CPU: " + (none == null ? "no table has " + ROWS_MIN + " rows" : none);
    }
    Attempt attempt = new Attempt(query, choice, true);
    Plan unused = attempt.replace(Optimizer.optimize(plan));
    if (attempt.done.isEmpty()) {
      return "CPU: " + attempt.reason();
    }
    return String.join(", ", attempt.done)
        + (wasOutOfMemory
            ? "; the last query ran out of device memory, in which case AUTO uses the CPU"
            : "");
  }

  /** Packs and unpacks integers on the device. Its methods fail as {@link Choice#GPU} does. */
  public Packer packer(Query query) {
    return new Packer() {
      @Override
      public Longs pack(long[] values, boolean isDelta, long start) {
        return require(query, (gpu, room) -> new Packing(gpu, room, isDelta, start).pack(values));
      }

      @Override
      public long[] unpack(Longs packed, boolean isDelta, long start) {
        return require(query, (gpu, room) -> new Packing(gpu, room, isDelta, start).unpack(packed));
      }
    };
  }

  private <T> T require(Query query, Task<T> task) {
    try {
      return onDevice(query, Choice.GPU, task);
    } catch (UnsupportedException e) {
      throw TableException.invalid("DEVICE GPU: %s", String.valueOf(e.getMessage()));
    }
  }

  private boolean isWanted(Plan plan, Choice choice) {
    return choice == Choice.GPU
        || (choice == Choice.AUTO && missing == null && hasTableForDevice(plan));
  }

  private static boolean hasTableForDevice(Plan plan) {
    return plan instanceof Scan scan
        ? isForDevice(scan.table())
        : plan.inputs().stream().anyMatch(GpuEngine::hasTableForDevice);
  }

  private static boolean isForDevice(Table table) {
    return table.isPinned() || table.snapshot().rows() >= ROWS_MIN;
  }

  /** Something that is done with the device. */
  private interface Task<T> {
    T run(Device device, DeviceMemory memory) throws DeviceException, UnsupportedException;
  }

  /** Runs a task when no other query has the device. */
  private <T> T onDevice(Query query, Choice choice, Task<T> task) throws UnsupportedException {
    acquire(query, choice);
    try {
      open();
      try {
        return task.run(device(), memory());
      } catch (DeviceException e) {
        if (!e.isMemory()) {
          throw e;
        }
        // Evicting the columns cached by other queries may free enough memory.
        memory().clear();
        return task.run(device(), memory());
      } finally {
        if (memory != null) {
          memory.endQuery();
        }
      }
    } catch (DeviceException e) {
      wasOutOfMemory = e.isMemory();
      throw new UnsupportedException("%s", e.isMemory() ? String.valueOf(e.getMessage()) : lose(e));
    } finally {
      lock.unlock();
    }
  }

  private void acquire(Query query, Choice choice) throws UnsupportedException {
    try {
      while (!lock.tryLock(choice == Choice.GPU ? WAIT_MS : 0, TimeUnit.MILLISECONDS)) {
        if (choice != Choice.GPU) {
          throw new UnsupportedException("the device is busy");
        }
        query.check();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      query.cancel();
      query.check();
    }
  }

  @GuardedBy("lock")
  private void open() throws DeviceException, UnsupportedException {
    String none = missing;
    if (none != null) {
      throw new UnsupportedException("%s", none);
    }
    if (device == null) {
      device = Driver.open();
      memory = new DeviceMemory(device);
    }
  }

  @GuardedBy("lock")
  private Device device() {
    return Objects.requireNonNull(device);
  }

  @GuardedBy("lock")
  private DeviceMemory memory() {
    return Objects.requireNonNull(memory);
  }

  /** A device that fails is not used again: after some errors nothing on it can be relied on. */
  @GuardedBy("lock")
  private String lose(DeviceException e) {
    String why = "no GPU: " + e.getMessage();
    missing = why;
    Device lost = device;
    device = null;
    memory = null;
    if (lost != null) {
      lost.close();
    }
    return why;
  }

  /** Releases the device. Queries must have ended. */
  @Override
  public void close() {
    lock.lock();
    try {
      missing = "no GPU: the engine is closed";
      if (device != null) {
        memory().clear();
        device.close();
        device = null;
      }
    } catch (DeviceException e) {
      String unused = lose(e); // which closes it too
    } finally {
      lock.unlock();
    }
  }

  /** An attempt to run parts of a plan on the device, and its result. */
  private final class Attempt {
    private final Query query;
    private final Choice choice;
    private final boolean isDryRun;
    private final List<String> done = new ArrayList<>();
    private final List<String> refused = new ArrayList<>();

    /**
     * @param isDryRun whether the parts are only prepared, as if the build sides of joins had no
     *     rows
     */
    Attempt(Query query, Choice choice, boolean isDryRun) {
      this.query = query;
      this.choice = choice;
      this.isDryRun = isDryRun;
    }

    private void succeeded(Device on, String part) {
      done.add("GPU (" + on.name() + "): " + part);
      if (!isDryRun) {
        wasOutOfMemory = false;
      }
    }

    String reason() {
      return refused.isEmpty() ? "no table is grouped or sorted" : refused.getFirst();
    }

    /** Replaces the parts of a plan that the device computes with their results. */
    Plan replace(Plan plan) {
      return switch (plan) {
        case Filter filter -> new Filter(replace(filter.input()), filter.condition());
        case Project project ->
            new Project(replace(project.input()), project.expressions(), project.names());
        case Join join ->
            new Join(
                replace(join.left()),
                replace(join.right()),
                join.kind(),
                join.leftKeys(),
                join.rightKeys(),
                join.condition());
        case Aggregate aggregate -> {
          Plan groups = group(aggregate);
          yield groups != null
              ? groups
              : new Aggregate(
                  replace(aggregate.input()),
                  aggregate.keys(),
                  aggregate.calls(),
                  aggregate.names());
        }
        case Distinct distinct -> {
          List<String> names = distinct.fields().stream().map(Field::name).toList();
          Plan input = distinct.input();
          Plan groups = group(new Aggregate(input, input.columns(), List.of(), names));
          yield groups != null ? groups : new Distinct(replace(input));
        }
        case Window window ->
            new Window(
                replace(window.input()),
                window.partition(),
                window.order(),
                window.calls(),
                window.names());
        case Sort sort -> {
          Plan sorted = sort(sort, 0, Long.MAX_VALUE);
          yield sorted != null ? sorted : sortOnCpu(sort);
        }
        case Limit limit when limit.input() instanceof Sort sort -> {
          Plan sorted = sort(sort, limit.offset(), limit.count());
          yield sorted != null ? sorted : new Limit(sortOnCpu(sort), limit.offset(), limit.count());
        }
        case Limit limit -> new Limit(replace(limit.input()), limit.offset(), limit.count());
        case Union union -> new Union(union.inputs().stream().map(this::replace).toList());
        default -> plan;
      };
    }

    private @Nullable Plan group(Aggregate plan) {
      try {
        if (!isDryRun && Pipeline.hasJoin(plan.input())) {
          // Detect unsupported plans before computing the build sides.
          Aggregation unused = new Aggregation(plan, pipeline(plan.input(), true));
        }
        Aggregation groups = new Aggregation(plan, pipeline(plan.input(), isDryRun));
        return onDevice(
            query,
            choice,
            (device, memory) -> {
              Plan found = isDryRun ? plan : new Scan("groups", groups.run(device, memory, query));
              succeeded(device, "groups of " + scanned(plan.input()));
              return found;
            });
      } catch (UnsupportedException e) {
        refused.add(e.getMessage());
        return null;
      }
    }

    private Plan sortOnCpu(Sort sort) {
      return new Sort(replace(sort.input()), sort.keys());
    }

    private @Nullable Plan sort(Sort sort, long offset, long count) {
      if (!Pipeline.isPipeline(sort.input())) {
        return null; // What lies below has the more useful reason.
      }
      try {
        if (Pipeline.hasJoin(sort.input())) {
          throw new UnsupportedException("a sort of joined rows");
        }
        SortedRows rows = new SortedRows(sort, pipeline(sort.input(), isDryRun));
        int[] numbers =
            onDevice(
                query,
                choice,
                (device, memory) -> {
                  int[] found =
                      isDryRun ? new int[0] : rows.run(device, memory, offset, count, query);
                  succeeded(device, "sort of " + scanned(sort.input()));
                  return found;
                });
        return isDryRun ? sort : rows.fetch(numbers, query);
      } catch (UnsupportedException e) {
        refused.add(e.getMessage());
        return null;
      }
    }

    /**
     * @param isEmpty whether the build sides of joins are taken to have no rows
     */
    private Pipeline pipeline(Plan plan, boolean isEmpty) throws UnsupportedException {
      Scan scan = Pipeline.scan(plan);
      if (choice == Choice.AUTO && !isForDevice(scan.table())) {
        throw new UnsupportedException("'%s' has less than %d rows", scan.name(), ROWS_MIN);
      }
      Pipeline.Executor builds =
          isEmpty
              ? right -> new Result(right.fields(), List.of())
              : right -> CpuEngine.execute(right, query);
      return Pipeline.of(plan, builds, query.memory());
    }

    private static String scanned(Plan plan) throws UnsupportedException {
      return Pipeline.scan(plan).name()
          + (Pipeline.hasJoin(plan) ? ", unless a join finds more than one row" : "");
    }
  }
}
