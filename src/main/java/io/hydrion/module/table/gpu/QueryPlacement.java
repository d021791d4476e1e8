package io.hydrion.module.table.gpu;

import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.cpu.CpuEngine;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.cpu.Result;
import io.hydrion.module.table.cpu.Speculation;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.expression.Rewriter;
import io.hydrion.module.table.gpu.GpuEngine.Choice;
import io.hydrion.module.table.gpu.GpuStatus.Cause;
import io.hydrion.module.table.plan.Estimates;
import io.hydrion.module.table.plan.Explain;
import io.hydrion.module.table.plan.Field;
import io.hydrion.module.table.plan.Optimizer;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.Plan.Aggregate;
import io.hydrion.module.table.plan.Plan.Filter;
import io.hydrion.module.table.plan.Plan.Join;
import io.hydrion.module.table.plan.Plan.Limit;
import io.hydrion.module.table.plan.Plan.Project;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.module.table.plan.Plan.Shared;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Divides one query between the GPU and the CPU. The GPU gets the whole plan if it can compute it.
 * Otherwise the CPU runs the top operator, and its inputs are placed in the same way.
 */
final class QueryPlacement {
  /** What happens to the parts of the plan that the GPU gets. */
  enum Mode {
    RUN,
    /** They run, and their steps are timed. */
    ANALYZE,
    /** Their kernels are compiled and their columns uploaded, for a later query. */
    PREPARE,
    /** They are only checked. Nothing runs, on either device. */
    EXPLAIN
  }

  /** The minimum table size for AUTO. The CPU is done with fewer rows about as soon as the GPU. */
  static final long ROWS_MIN = 1_000_000;

  /** AUTO copies rows back from the device only if they are at most one in so many. */
  private static final int SELECTIVITY_MIN = 8;

  private static final int FEW_PROBES = 1000;
  private static final int MANY_MATCHES = 10_000;

  private final SharedDevice device;
  private final Query query;
  private final Choice choice;
  private final Mode mode;
  private final Speculation speculation;
  private final Plan root;
  private final Estimates estimates = new Estimates();
  private final Map<Object, Integer> uses;

  /** The parts of the plan that have been placed, and what the CPU runs instead of each. */
  private final Map<Plan, Plan> placed = new IdentityHashMap<>();

  /** The device of each operator whose parent may have another one. */
  private final Map<Plan, String> devices = new IdentityHashMap<>();

  private final List<String> report = new ArrayList<>();

  /** The first reason why the CPU has got something that the GPU was offered. */
  private @Nullable UnsupportedException refusal;

  /** Why the CPU runs the rest, if the GPU has refused nothing. */
  private String idleReason = "the CPU is faster for this plan";

  private @Nullable Result whole;
  private boolean usesGpu;
  private boolean isCold;

  QueryPlacement(SharedDevice device, Plan plan, Query query, Choice choice, Mode mode) {
    this.device = device;
    this.query = query;
    this.choice = choice;
    this.mode = mode;
    speculation = new Speculation(Optimizer.optimize(plan, estimates));
    root = speculation.plan();
    uses = Shared.uses(root);
    devices.put(root, "CPU");
  }

  static boolean isForDevice(Table table) {
    return table.isPinned() || table.liveRows() >= ROWS_MIN;
  }

  /** Returns what turns the rows of the plan that is placed into those of the query. */
  Speculation speculation() {
    return speculation;
  }

  /** Hands the GPU its parts, and returns the plan that is left for the CPU. */
  Plan start() {
    return place(root, false);
  }

  /** Computes the rows of the plan that {@link #start} has left. */
  Result finish(Plan rest) {
    return whole != null ? whole : CpuEngine.execute(rest, query);
  }

  boolean usesGpu() {
    return usesGpu;
  }

  /** Returns whether the CPU has got a part that the GPU could run once it is prepared. */
  boolean isCold() {
    return isCold;
  }

  @Nullable UnsupportedException refusal() {
    return refusal;
  }

  String reason() {
    return refusal == null ? idleReason : refusal.getMessage();
  }

  /** Returns the plan with the device of each operator, and the steps that were timed. */
  String describe() {
    return Explain.explain(root, devices::get) + String.join("", report);
  }

  /** Names the GPU if it has a part, and says why the CPU has one. */
  String summary() {
    String gpu = "GPU (" + device.name() + ")";
    return !devices.containsValue("CPU")
        ? gpu
        : (usesGpu ? gpu + " and " : "") + "CPU: " + reason();
  }

  // ---- the choice

  /**
   * Places a part of the plan.
   *
   * @param isLimited whether the CPU would stop after its first rows
   */
  private Plan place(Plan plan, boolean isLimited) {
    Plan rest = placed.get(plan);
    if (rest == null) {
      query.check();
      rest = isOffered(plan, isLimited) ? offload(plan, plan) : null;
      rest = rest != null ? rest : placeInputs(plan, isLimited);
      placed.put(plan, rest);
    }
    return rest;
  }

  private Plan placeInputs(Plan plan, boolean isLimited) {
    List<Plan> inputs = new ArrayList<>();
    for (Plan input : plan.inputs()) {
      boolean streams = !holdsRows(plan) && !(plan instanceof Join && !inputs.isEmpty());
      boolean stopsEarly = plan instanceof Limit || (isLimited && streams);
      BitSet used = input instanceof Scan ? usedColumns(plan) : null;
      Plan some = used != null && isOffered(input, stopsEarly) ? offloadColumns(input, used) : null;
      inputs.add(some != null ? some : used != null ? input : place(input, stopsEarly));
    }
    return plan.withInputs(inputs);
  }

  /** Returns whether an operator reads all its input before it yields a row. */
  private static boolean holdsRows(Plan plan) {
    return plan instanceof Aggregate
        || plan instanceof Plan.Distinct
        || plan instanceof Plan.Sort
        || plan instanceof Plan.Window;
  }

  @SuppressWarnings("ReferenceEquality")
  private boolean isOffered(Plan plan, boolean isLimited) {
    boolean isRoot = plan == root;
    if (!isRoot && !(ResultTable.canHold(plan) && hasAllUses(plan))) {
      return false;
    }
    List<Plan> nodes = plan.nodes();
    long rows = choice == Choice.GPU ? 0 : rowsForDevice(nodes);
    if (choice == Choice.AUTO && (rows < 0 || nodes.stream().anyMatch(this::hasLongChains))) {
      return false;
    }
    if (groupsOrSorts(plan) || (choice == Choice.GPU && isRoot)) {
      return true;
    }
    if (nodes.stream().noneMatch(QueryPlacement::selects)) {
      return false;
    }
    return choice == Choice.GPU
        || (!isLimited
            && !(plan instanceof Limit)
            && (nodes.stream()
                    .anyMatch(node -> node instanceof Scan scan && scan.table().isPinned())
                || estimates.rows(plan) * SELECTIVITY_MIN <= rows));
  }

  /** Returns whether a part has every use of its shared subplans, which must be computed once. */
  private boolean hasAllUses(Plan plan) {
    return uses.isEmpty() || uses.entrySet().containsAll(Shared.uses(plan).entrySet());
  }

  /**
   * Returns whether a join would keep few threads busy for long: one visits all matches of a row.
   */
  private boolean hasLongChains(Plan node) {
    if (!(node instanceof Join join)) {
      return false;
    }
    double probes = estimates.rows(join.left());
    return probes < FEW_PROBES && estimates.rows(join) > MANY_MATCHES * Math.max(1, probes);
  }

  private static boolean groupsOrSorts(Plan plan) {
    return holdsRows(plan) || (!plan.inputs().isEmpty() && groupsOrSorts(plan.inputs().getFirst()));
  }

  private static boolean selects(Plan node) {
    return node instanceof Join
        || node instanceof Filter
        || (node instanceof Scan scan && !scan.filter().equals(Expressions.TRUE));
  }

  /**
   * Returns how many rows are read of the first table that is still large when its indexes and the
   * bounds of its row groups have been used; -1 if there is none.
   */
  private long rowsForDevice(List<Plan> nodes) {
    for (Plan node : nodes) {
      if (node instanceof Scan scan && isForDevice(scan.table())) {
        long rows = CpuEngine.rowsToScan(scan);
        if (rows >= Math.min(ROWS_MIN, scan.table().liveRows() / 2)) {
          return rows;
        }
        idleReason = "it reads only " + rows + " of the rows of " + scan.name();
      }
    }
    return -1;
  }

  /** Returns the columns that an operator reads of a scan, which has all; null if unknown. */
  private static @Nullable BitSet usedColumns(Plan plan) {
    List<Expression> expressions = new ArrayList<>();
    switch (plan) {
      case Project project -> expressions.addAll(project.expressions());
      case Aggregate aggregate -> {
        expressions.addAll(aggregate.keys());
        aggregate.calls().forEach(call -> expressions.addAll(call.arguments()));
      }
      default -> {
        return null;
      }
    }
    BitSet used = new BitSet();
    expressions.forEach(e -> Rewriter.inputs(e).forEach((int column) -> used.set(column)));
    return used;
  }

  // ---- the GPU's parts

  /** Offloads a scan for some of its columns. The others are NULL in the plan that is returned. */
  private @Nullable Plan offloadColumns(Plan scan, BitSet used) {
    List<Expression> kept = used.stream().<Expression>mapToObj(scan::column).toList();
    List<String> names = scan.fields().stream().map(Field::name).toList();
    Plan rows =
        kept.isEmpty()
            ? null
            : offload(scan, new Project(scan, kept, used.stream().mapToObj(names::get).toList()));
    if (rows == null) {
      return null;
    }
    List<Expression> all = new ArrayList<>();
    for (Expression column : scan.columns()) {
      int at = kept.indexOf(column);
      all.add(at >= 0 ? rows.column(at) : new Expression.Literal(column.type(), null));
    }
    return new Project(rows, all, names);
  }

  /**
   * Gives a plan to the GPU.
   *
   * @param node the part of the query's plan that it stands for
   * @return what the CPU runs instead, or null if it may try the plan's inputs
   */
  @SuppressWarnings("ReferenceEquality")
  private @Nullable Plan offload(Plan node, Plan plan) {
    long heapBytes = query.budget().bytes();
    boolean usedGpu = usesGpu;
    boolean isCompiled = false;
    try {
      boolean mayWait = choice == Choice.GPU || mode == Mode.PREPARE || mode == Mode.EXPLAIN;
      device.open(query, mayWait);
      DevicePlan steps = new DevicePlan(query.budget(), mayWait);
      ResultRows compiled = PlanCompiler.compile(plan, this::onCpu, estimates, steps);
      isCompiled = true;
      Result rows = device.run(query, mayWait, run -> run(new PlanRunner(run, compiled), plan));
      usesGpu = true;
      devices.put(node, "GPU");
      whole = node == root ? rows : null;
      return node == root ? plan : ResultTable.scan(rows);
    } catch (UnsupportedException e) {
      refuse(e);
      if (!isCompiled && e.fallback() == Cause.UNSUPPORTED) {
        return null;
      }
    } catch (NoMemoryException e) {
      if (choice == Choice.GPU) {
        throw e;
      }
      refuse(new UnsupportedException(Cause.MEMORY, "the heap is too full for the device's rows"));
    }
    // The CPU starts this part over, with all the memory that it would have had without a GPU.
    usesGpu = usedGpu;
    plan.nodes().forEach(placed::remove);
    plan.nodes().stream().filter(part -> part != root).forEach(devices::remove);
    query.budget().release(query.budget().bytes() - heapBytes);
    return plan;
  }

  private Result run(PlanRunner runner, Plan plan) throws DeviceException, UnsupportedException {
    if (choice == Choice.AUTO && !runner.fits()) {
      // Uploading them for each query would take longer than the CPU needs.
      throw new UnsupportedException(Cause.MEMORY, "the columns do not fit on the device together");
    }
    if (mode == Mode.PREPARE) {
      runner.prepare();
    }
    if (mode == Mode.PREPARE || mode == Mode.EXPLAIN) {
      return new Result(plan.fields(), List.of());
    }
    if (choice == Choice.AUTO && !runner.isPrepared()) {
      throw UnsupportedException.cold();
    }
    Result rows = runner.execute(mode == Mode.ANALYZE);
    if (mode == Mode.ANALYZE) {
      runner.report().forEach(line -> report.add(line + "\n"));
    }
    return rows;
  }

  private void refuse(UnsupportedException why) {
    isCold |= why.fallback() == Cause.COLD;
    refusal = refusal == null ? why : refusal;
  }

  /** Computes a join's build side outside the GPU's part, which then reads it as a table. */
  private Plan onCpu(Plan buildSide, UnsupportedException reason) throws UnsupportedException {
    if (!ResultTable.canHold(buildSide) || !hasAllUses(buildSide)) {
      throw reason;
    }
    refuse(reason);
    if (!devices.containsKey(buildSide)) {
      devices.put(buildSide, "CPU");
      Plan rest = placeInputs(buildSide, false);
      Result rows =
          mode == Mode.EXPLAIN
              ? new Result(buildSide.fields(), List.of())
              : CpuEngine.execute(mode == Mode.PREPARE ? buildSide : rest, query);
      placed.put(buildSide, ResultTable.scan(rows));
    }
    return place(buildSide, false);
  }
}
