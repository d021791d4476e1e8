package io.hydrion.module.table.gpu;

import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Decimals;
import io.hydrion.module.table.data.Doubles;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.IsNull;
import io.hydrion.module.table.gpu.Accumulators.Operation;
import io.hydrion.module.table.gpu.PtxCode.Register;
import io.hydrion.module.table.plan.AggregateCall;
import io.hydrion.module.table.plan.Plan.Aggregate;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Runs a GROUP BY on the GPU. Each group has {@link Accumulators}: first its row count, then the
 * values that the aggregates need.
 */
final class Aggregation {
  /**
   * Up to this many possible keys index an array of groups, without hashing. So do more, up to
   * {@link #DENSE_MAX}, if most of them are likely to occur.
   */
  private static final long DIRECT_MAX = 1 << 12;

  private static final long DENSE_MAX = 1 << 24;

  private static final int GROUPS_PER_COPY = 1 << 14;

  /** Writes an aggregate's result for the group whose accumulators begin at offset {@code at}. */
  private interface Finish {
    void write(long[] cells, int at, ColumnBuilder to) throws UnsupportedException;
  }

  private final Aggregate plan;
  private final Pipeline pipeline;
  private final Pass pass;
  private final PtxCode code;
  private final Accumulators cells;
  private final Register one;
  private final List<Finish> results = new ArrayList<>();

  /** The columns of the key. A digit is a value's distance from its lower bound; NULL is last. */
  private final List<KernelValue> digits = new ArrayList<>();

  private final boolean isHashed;

  /** The number of possible keys, which is unsigned. */
  private long keys = 1;

  Aggregation(Aggregate plan, Pipeline pipeline) throws UnsupportedException {
    this.plan = plan;
    this.pipeline = pipeline;
    if (plan.names().isEmpty() || plan.names().size() > Schema.COLUMNS_MAX) {
      throw new UnsupportedException("a group of %d columns", plan.names().size());
    }
    pass = new Pass("groupRows", pipeline);
    code = pass.loop.body;
    cells = new Accumulators(pass.loop);
    one = pass.kernel.start.b64("mov.b64", 1);
    Register key = null;
    for (Expression column : plan.keys()) {
      key = addDigit(key, pass.program.order(pipeline.resolve(column)));
    }
    count(null);
    for (AggregateCall call : plan.calls()) {
      results.add(compile(call));
    }
    isHashed = !Keys.areAtMost(keys, Math.clamp(2 * pipeline.rows(), DIRECT_MAX, DENSE_MAX));
    if (isHashed) {
      Register stored = code.b64("add.s64", Objects.requireNonNull(key), 1);
      cells.update(GroupTable.claim(pass.kernel, code, stored, 1 + cells.count()), 8);
    } else {
      cells.updateArray(pass.kernel.argument("groups"), key, keys);
    }
    pass.kernel.checkSize();
  }

  private Register addDigit(@Nullable Register lower, KernelValue value)
      throws UnsupportedException {
    Kernel kernel = pass.kernel;
    Register digit = code.b64("sub.s64", value.register(), kernel.constant(value.low()));
    if (value.isNull() != null) {
      code.when(value.isNull()).emit("mov.b64", digit, kernel.constant(value.range() + 1));
    }
    if (lower != null) {
      code.emit("mad.lo.s64", digit, digit, kernel.constant(keys), lower);
    }
    keys = Keys.withDigit(keys, value.range(), value.isNull() != null);
    digits.add(value);
    return digit;
  }

  // ---- aggregates

  /** Returns the index of the accumulator that counts the rows where a predicate is false. */
  private int count(@Nullable Register isNull) throws UnsupportedException {
    return cells.add(Operation.SUM, one, isNull);
  }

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
            count(
                Program.isText(argument)
                    ? pass.program.truth(new IsNull(argument)).register()
                    : pass.program.number(argument).isNull());
        yield (all, at, to) -> to.append(all[at + present]);
      }
      case SUM, AVG ->
          argument.type().isFloat() ? sumDoubles(argument, isAverage) : sum(argument, isAverage);
      default -> throw new UnsupportedException("%s", kind);
    };
  }

  /** Compiles MIN or MAX. Flipping bits makes the wanted value the largest unsigned number. */
  private Finish extreme(Expression argument, boolean isLeast) throws UnsupportedException {
    if (Program.isText(argument)) {
      throw new UnsupportedException("%s of texts", isLeast ? "MIN" : "MAX");
    }
    KernelValue value = pass.program.order(argument);
    long flipped = isLeast ? Long.MAX_VALUE : Long.MIN_VALUE;
    Register unsigned = code.b64("xor.b64", value.register(), flipped);
    int best = cells.add(Operation.MAX_UNSIGNED, unsigned, value.isNull());
    int present = count(value.isNull());
    return (all, at, to) -> {
      if (all[at + present] == 0) {
        to.appendNull();
      } else {
        appendOrder(all[at + best] ^ flipped, to);
      }
    };
  }

  private static void appendOrder(long order, ColumnBuilder to) {
    if (to.type().isFloat()) {
      to.append(Doubles.value(order));
    } else {
      to.append(order);
    }
  }

  private Finish sumDoubles(Expression argument, boolean isAverage) throws UnsupportedException {
    KernelValue value = pass.program.number(argument);
    int sum = cells.add(Operation.SUM_DOUBLES, value.register(), value.isNull());
    int present = count(value.isNull());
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
    KernelValue value = pass.program.number(argument);
    BigInteger most =
        value.isEmpty()
            ? BigInteger.ZERO
            : BigInteger.valueOf(value.low()).abs().max(BigInteger.valueOf(value.high()).abs());
    boolean isNarrow =
        most.multiply(BigInteger.valueOf(pipeline.rowsMax())).bitLength() < Long.SIZE;
    if (!isNarrow && pipeline.rowsMax() > Integer.MAX_VALUE) {
      throw new UnsupportedException("a sum of too many large numbers");
    }
    Register bits = value.register();
    Register lowHalf = isNarrow ? bits : code.b64("and.b64", bits, 0xffff_ffffL);
    int sum = cells.add(Operation.SUM, lowHalf, value.isNull());
    int upper =
        isNarrow ? -1 : cells.add(Operation.SUM, code.b64("shr.s64", bits, 32), value.isNull());
    int present = count(value.isNull());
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
        // The sum is rounded in the same steps as on the CPU.
        long low = total.longValue();
        long carries = total.subtract(BigInteger.valueOf(low)).shiftRight(Long.SIZE).longValue();
        to.append((carries * 0x1p64 + low) / n / unit);
      } else if (total.bitLength() < Long.SIZE && to.type().holds(total.longValue())) {
        to.append(total.longValue());
      } else {
        // Fall back to the CPU engine, which reports the sum's overflow to the client.
        throw new UnsupportedException("a sum that is out of range");
      }
    };
  }

  // ---- running

  /** Runs the aggregation on the GPU, and returns the groups as a table. */
  Table run(Launcher launcher) throws DeviceException, UnsupportedException {
    Records groups = isHashed ? runHashed(launcher) : runDirect(launcher);
    ResultTableBuilder to = new ResultTableBuilder(plan.fields(), launcher.query().budget());
    for (long from = 0; from < groups.size(); from += GROUPS_PER_COPY) {
      int n = (int) Math.min(GROUPS_PER_COPY, groups.size() - from);
      long[] all = groups.download(launcher, from, n);
      for (int i = 0; i < n; i++) {
        int at = i * groups.width() + (isHashed ? 1 : 0);
        // Without GROUP BY keys, there is one group even if there are no rows.
        if (all[at] > 0 || digits.isEmpty()) {
          writeKey(isHashed ? all[at - 1] - 1 : from + i, to);
          for (int j = 0; j < results.size(); j++) {
            results.get(j).write(all, at, to.column(digits.size() + j));
          }
          to.endRow();
        }
      }
    }
    return to.build();
  }

  private Records runDirect(Launcher launcher) throws DeviceException, UnsupportedException {
    long groups = launcher.memory().zeroed(8 * keys * cells.count());
    pass.kernel.set("groups", groups);
    pass.run(launcher);
    return new Records(groups, cells.count(), keys);
  }

  private Records runHashed(Launcher launcher) throws DeviceException, UnsupportedException {
    int width = 1 + cells.count();
    GroupTable table = new GroupTable(launcher, width);
    long groupsMax = Keys.areAtMost(keys, pipeline.rowsMax()) ? keys : pipeline.rowsMax();
    pass.run(
        launcher,
        launcher.rowsMax(GroupTable.bytesPerGroup(width)),
        rows -> {
          table.reserve(Math.min(groupsMax, table.size() + rows), pass.kernel);
          launcher.launch(pass.kernel, rows);
        });
    return table.gather();
  }

  private void writeKey(long key, ResultTableBuilder to) {
    long rest = key;
    for (int i = 0; i < digits.size(); i++) {
      KernelValue column = digits.get(i);
      long radix = column.range() + (column.isNull() == null ? 1 : 2);
      long digit = Long.remainderUnsigned(rest, radix);
      rest = Long.divideUnsigned(rest, radix);
      if (digit == column.range() + 1) {
        to.column(i).appendNull();
      } else if (column.texts() != null) {
        to.column(i).appendValue(column.texts().pool().get((int) (column.low() + digit)));
      } else {
        appendOrder(column.low() + digit, to.column(i));
      }
    }
  }
}
