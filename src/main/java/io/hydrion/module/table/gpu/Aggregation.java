package io.hydrion.module.table.gpu;

import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Decimals;
import io.hydrion.module.table.data.Doubles;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.IsNull;
import io.hydrion.module.table.gpu.Program.Digit;
import io.hydrion.module.table.gpu.Program.Operation;
import io.hydrion.module.table.gpu.Program.Value;
import io.hydrion.module.table.plan.AggregateCall;
import io.hydrion.module.table.plan.Plan.Aggregate;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Runs a GROUP BY on the GPU. Each group has 64-bit accumulators, called cells, that kernels
 * update: first its row count, then the values that the aggregates need.
 */
final class Aggregation {
  /**
   * Group key ranges up to this size index the result slots directly, without hashing. Larger
   * ranges do so too if most keys are likely to occur.
   */
  private static final long DIRECT_MAX = 1 << 12;

  /** A table for hashed keys begins with at most this many slots, and grows when it is full. */
  static final long FIRST_SLOTS = 1 << 18;

  private static final int GROWTH = 8;

  private static final int SLOTS_PER_COPY = 1 << 14;

  /** Writes an aggregate's result for the group whose accumulators begin at offset {@code at}. */
  private interface Finish {
    void write(long[] cells, int at, ColumnBuilder to) throws UnsupportedException;
  }

  private final Aggregate plan;
  private final Pipeline pipeline;
  private final Program program;
  private final List<Operation> cells = new ArrayList<>();
  private final Map<Cell, Integer> places = new HashMap<>();
  private final Map<Expression, Value> values = new HashMap<>();
  private @Nullable Expression loaded;
  private final List<Finish> results = new ArrayList<>();
  private final List<Digit> digits;

  Aggregation(Aggregate plan, Pipeline pipeline) throws UnsupportedException {
    this.plan = plan;
    this.pipeline = pipeline;
    if (plan.names().isEmpty() || plan.names().size() > Schema.COLUMNS_MAX) {
      throw new UnsupportedException("a group of %d columns", plan.names().size());
    }
    program = new Program(pipeline, pipeline.rows());
    pipeline.compile(program);
    digits = program.groupKey(plan.keys().stream().map(pipeline::resolve).toList());
    if (!digits.isEmpty()) {
      program.emit(Operation.GROUP, 0, 0);
    }
    program.emit(Operation.CONSTANT, 0, 1);
    add(Operation.COUNT);
    for (AggregateCall call : plan.calls()) {
      results.add(compile(call));
    }
  }

  // ---- per-group accumulators (cells)

  /**
   * The definition of a per-group accumulator. Aggregates that need the same accumulator share it.
   */
  private record Cell(Operation operation, Expression of, @Nullable Operation before) {}

  /**
   * Emits GPU instructions that compute an expression, unless it is the most recently computed one.
   */
  private Value load(Expression e) throws UnsupportedException {
    Value value = values.get(e);
    if (value == null || !e.equals(loaded)) {
      value = program.compile(e);
      values.put(e, value);
      loaded = e;
    }
    return value;
  }

  /**
   * Returns an expression's compile-time properties, such as its bounds and nullability, compiling
   * it if necessary.
   */
  private Value value(Expression e) throws UnsupportedException {
    Value known = values.get(e);
    return known == null ? load(e) : known;
  }

  /**
   * Allocates a per-group accumulator, and emits the instruction that updates it with the most
   * recently computed value.
   */
  private int add(Operation operation) throws UnsupportedException {
    if (cells.size() == Pass.CELLS_MAX) {
      throw new UnsupportedException("more than %d results", Pass.CELLS_MAX);
    }
    program.emit(operation, cells.size(), 0);
    cells.add(operation);
    return cells.size() - 1;
  }

  /**
   * Returns the index of the per-group accumulator for an expression and operation, creating it if
   * necessary.
   *
   * @param before an operation to apply to the value first, or null
   */
  private int cell(Operation operation, Expression e, @Nullable Operation before)
      throws UnsupportedException {
    Cell cell = new Cell(operation, e, before);
    Integer known = places.get(cell);
    if (known == null) {
      load(e);
      if (before != null) {
        program.emit(before, 0, 0);
      }
      known = add(operation);
      places.put(cell, known);
      if (before != null || operation == Operation.COUNT) {
        loaded = null;
      }
    }
    return known;
  }

  /** Returns the index of the per-group accumulator that counts an expression's non-NULL values. */
  private int count(Expression e) throws UnsupportedException {
    return value(e).isNullable() ? cell(Operation.COUNT, e, null) : 0;
  }

  // ---- aggregates

  private Finish compile(AggregateCall call) throws UnsupportedException {
    if (call.argument() == null) {
      return (all, at, to) -> to.append(all[at]);
    }
    Expression argument = pipeline.resolve(call.argument());
    AggregateCall.Kind kind = call.kind();
    if (kind == AggregateCall.Kind.MIN || kind == AggregateCall.Kind.MAX) {
      return extreme(argument, kind == AggregateCall.Kind.MIN);
    }
    if (call.distinct()) {
      throw new UnsupportedException("%s of different values", kind);
    }
    boolean isAverage = kind == AggregateCall.Kind.AVG;
    return switch (kind) {
      case COUNT -> {
        int present =
            isText(argument)
                ? cell(Operation.SUM, new IsNull(argument), Operation.NOT)
                : count(argument);
        yield (all, at, to) -> to.append(all[at + present]);
      }
      case SUM, AVG ->
          argument.type().isFloat() ? sumDoubles(argument, isAverage) : sum(argument, isAverage);
      default -> throw new UnsupportedException("%s", kind);
    };
  }

  private static boolean isText(Expression e) {
    return e.type().storage() == Type.Storage.BYTES;
  }

  private Finish extreme(Expression argument, boolean isLeast) throws UnsupportedException {
    if (isText(argument)) {
      throw new UnsupportedException("%s of texts", isLeast ? "MIN" : "MAX");
    }
    boolean isFloat = argument.type().isFloat();
    int best =
        cell(
            isLeast ? Operation.LEAST : Operation.GREATEST,
            argument,
            isFloat ? Operation.TO_ORDER : null);
    int present = count(argument);
    return (all, at, to) -> {
      if (all[at + present] == 0) {
        to.appendNull();
      } else if (isFloat) {
        to.append(Doubles.value(all[at + best]));
      } else {
        to.append(all[at + best]);
      }
    };
  }

  private Finish sumDoubles(Expression argument, boolean isAverage) throws UnsupportedException {
    int sum = cell(Operation.SUM_DOUBLE, argument, null);
    int present = count(argument);
    return (all, at, to) -> {
      long n = all[at + present];
      double total = Double.longBitsToDouble(all[at + sum]);
      if (n == 0) {
        to.appendNull();
      } else {
        to.append(isAverage ? total / n : total);
      }
    };
  }

  /**
   * Compiles an integer SUM or AVG. If the sum may exceed 64 bits, the high and low halves of the
   * values are summed separately.
   */
  private Finish sum(Expression argument, boolean isAverage) throws UnsupportedException {
    Value value = value(argument);
    BigInteger most =
        value.isEmpty()
            ? BigInteger.ZERO
            : BigInteger.valueOf(value.low()).abs().max(BigInteger.valueOf(value.high()).abs());
    boolean isNarrow =
        most.multiply(BigInteger.valueOf(pipeline.rowsMax())).bitLength() < Long.SIZE;
    int sum = cell(Operation.SUM, argument, isNarrow ? null : Operation.LOW_HALF);
    int upper = isNarrow ? -1 : cell(Operation.SUM, argument, Operation.HIGH_HALF);
    int present = count(argument);
    Type type = argument.type();
    double unit = Decimals.power(type.scale());
    return (all, at, to) -> {
      long n = all[at + present];
      BigInteger total = BigInteger.valueOf(all[at + sum]);
      if (upper >= 0) {
        total = total.add(BigInteger.valueOf(all[at + upper]).shiftLeft(32));
      }
      if (n == 0) {
        to.appendNull();
      } else if (isAverage) {
        to.append(total.doubleValue() / n / unit);
      } else if (total.bitLength() < Long.SIZE && resultOf(type).holds(total.longValue())) {
        to.append(total.longValue());
      } else {
        // Fall back to the CPU engine, which reports the sum's overflow to the client.
        throw new UnsupportedException("a sum that is out of range");
      }
    };
  }

  private static Type resultOf(Type type) {
    return type.kind() == Type.Kind.DECIMAL
        ? Type.decimal(Type.MAX_PRECISION, type.scale())
        : Type.I64;
  }

  /** Runs the aggregation on the GPU, and returns the groups as a table. */
  Table run(Device device, DeviceMemory memory, Query query)
      throws DeviceException, UnsupportedException {
    long keys = 1;
    for (Digit digit : digits) {
      keys = Program.product(keys, digit.size());
    }
    Pass pass = new Pass(device, memory, pipeline, program, query);
    boolean isHashed = keys > Math.max(DIRECT_MAX, 2 * pipeline.rows());
    long most = Pass.slots(2 * Math.min(keys, Math.max(1, pass.rowsMax())));
    long slots = isHashed ? Math.min(most, FIRST_SLOTS) : keys;
    Pass.Groups groups = pass.group(cells, slots, isHashed);
    while (groups == null) {
      query.check();
      if (slots >= most) {
        throw new UnsupportedException("keys that collide too often");
      }
      slots = Math.min(most, GROWTH * slots);
      groups = pass.group(cells, slots, isHashed);
    }
    return read(groups, device, query);
  }

  private Table read(Pass.Groups groups, Device device, Query query)
      throws DeviceException, UnsupportedException {
    ResultTableBuilder to = new ResultTableBuilder(plan.fields(), query.budget());
    int width = cells.size();
    for (long from = 0; from < groups.slots(); from += SLOTS_PER_COPY) {
      query.check();
      int n = (int) Math.min(SLOTS_PER_COPY, groups.slots() - from);
      long[] all = new long[n * width];
      device.download(groups.cells() + 8 * from * width, all);
      long[] keys = new long[groups.keys() == 0 ? 0 : n];
      if (keys.length > 0) {
        device.download(groups.keys() + 8 * from, keys);
      }
      for (int i = 0; i < n; i++) {
        // Without GROUP BY keys, there is one group even if there are no rows.
        if (all[i * width] > 0 || digits.isEmpty()) {
          writeKey(keys.length > 0 ? keys[i] : from + i, to);
          for (int j = 0; j < results.size(); j++) {
            results.get(j).write(all, i * width, to.column(digits.size() + j));
          }
          to.endRow();
        }
      }
    }
    return to.build();
  }

  private void writeKey(long key, ResultTableBuilder to) {
    long rest = key;
    for (int i = 0; i < digits.size(); i++) {
      Digit digit = digits.get(i);
      long value = rest % digit.size();
      rest /= digit.size();
      ColumnBuilder column = to.column(i);
      if (value == digit.size() - 1) {
        column.appendNull();
      } else if (digit.texts() != null) {
        column.appendValue(Objects.requireNonNull(digit.texts()).pool().get((int) value));
      } else if (digit.type().isFloat()) {
        column.append(Doubles.value(digit.low() + value));
      } else {
        column.append(digit.low() + value);
      }
    }
  }
}
