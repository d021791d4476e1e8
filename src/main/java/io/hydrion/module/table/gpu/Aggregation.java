package io.hydrion.module.table.gpu;

import static java.math.BigInteger.valueOf;

import io.hydrion.module.table.data.Decimals;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.Input;
import io.hydrion.module.table.gpu.Accumulators.Operation;
import io.hydrion.module.table.gpu.DevicePlan.Failure;
import io.hydrion.module.table.gpu.PtxCode.Label;
import io.hydrion.module.table.gpu.PtxCode.Register;
import io.hydrion.module.table.plan.AggregateCall;
import io.hydrion.module.table.plan.AggregateCall.Kind;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Compiles a GROUP BY. Its groups stay in their {@link GroupTable}, which is the source of the next
 * pipeline; that turns the accumulators into the aggregates.
 */
final class Aggregation {
  private static final Set<Kind> EXTREMES = EnumSet.of(Kind.MIN, Kind.MAX, Kind.SINGLE);

  /** Emits the code that computes an aggregate from its group's entry. */
  private interface Finish {
    ColumnValue emit(Pass pass, Register entry) throws UnsupportedException;
  }

  private final Pipeline input;
  private final Pass pass;
  private final PtxCode code;

  /** The records that the pass scans, and the number of the current one; null without records. */
  private final @Nullable Records rows;

  private final @Nullable Register row;

  private final GroupTable table;
  private final Accumulators cells;
  private final List<PipelineOutput> outputs = new ArrayList<>();

  /** For each argument of a DISTINCT aggregate, whether its group has had the value before. */
  private final Map<Expression, Register> repeats = new HashMap<>();

  /** The pass that sums the deviations from the means, if there is a variance. */
  private @Nullable Pass second;

  private @Nullable Accumulators deviations;

  private Aggregation(Pipeline input, Pass pass, List<Expression> keys, @Nullable Records rows)
      throws UnsupportedException {
    this.input = input;
    this.pass = pass;
    this.rows = rows;
    code = pass.code;
    row = row(pass);
    GroupKey key = new GroupKey(pass, keys, rows);
    table = new GroupTable(pass, key);
    cells = new Accumulators(pass, table, key.emit(pass, row));
    outputs.add(table);
  }

  private @Nullable Register row(Pass of) {
    return rows == null ? null : Objects.requireNonNull(of.numbering).index();
  }

  /** Adds the steps that group a pipeline's rows, and returns the pipeline of the groups. */
  static Pipeline compile(Pipeline input, List<Expression> keys, List<AggregateCall> calls)
      throws UnsupportedException {
    Pass pass = input.emit("groupRows");
    if (!refersToRows(pass, keys, calls)) {
      return new Aggregation(input, pass, keys, null).finish(calls);
    }
    List<Expression> stored = new ArrayList<>(keys);
    calls.forEach(call -> stored.addAll(call.arguments()));
    List<ColumnValue> values = new ArrayList<>();
    for (Expression e : stored) {
      values.add(pass.columns.key(e));
    }
    Records rows = Records.store("rows", pass, values);
    List<Expression> storedKeys =
        keys.stream().<Expression>map(e -> new Input(stored.indexOf(e), e.type())).toList();
    return new Aggregation(rows.scan(), rows.scan().emit("groupRows"), storedKeys, rows)
        .finish(
            calls.stream()
                .map(call -> call.map(e -> new Input(stored.indexOf(e), e.type())))
                .toList());
  }

  /** Returns whether a key or an extreme does not fit into a word, so that rows must be stored. */
  private static boolean refersToRows(Pass pass, List<Expression> keys, List<AggregateCall> calls)
      throws UnsupportedException {
    boolean refers = !new GroupKey(pass, keys, null).isPacked();
    for (AggregateCall call : calls) {
      if (EXTREMES.contains(call.kind())) {
        refers |= isSpan(pass, call.required());
      } else if (call.distinct()) {
        refers |= !new GroupKey(pass, with(keys, call.required()), null).isPacked();
      }
    }
    return refers;
  }

  private static boolean isSpan(Pass pass, Expression e) throws UnsupportedException {
    return !(pass.columns.key(e) instanceof KernelValue value) || value.isSpan();
  }

  private static List<Expression> with(List<Expression> keys, Expression last) {
    List<Expression> all = new ArrayList<>(keys);
    all.add(last);
    return all;
  }

  private Pipeline finish(List<AggregateCall> calls) throws UnsupportedException {
    // A key's word has no sign of zero, so a float key that may be -0 is also kept as an extreme.
    Map<Integer, Finish> floatKeys = new HashMap<>();
    for (int i = 0; i < table.key.columns.size() && table.key.isPacked(); i++) {
      Expression key = table.key.columns.get(i);
      if (key.type().isFloat() && NumberCode.mayBe(pass.columns.value(key), 0)) {
        floatKeys.put(i, extreme(key, false));
      }
    }
    List<Finish> results = new ArrayList<>();
    for (AggregateCall call : calls) {
      results.add(compile(call));
    }
    cells.update();
    if (deviations != null) {
      deviations.update();
    }
    DevicePlan plan = pass.plan;
    plan.add(
        new DeviceStep.Passes(
            "groups", second == null ? List.of(pass) : List.of(pass, second), outputs));
    return name -> {
      Pass groups = new Pass(plan, name);
      Register entry = table.scan(groups);
      Register word = groups.code.load(8, PtxCode.at(entry, 0), null);
      List<RowScope.Column> columns = new ArrayList<>(table.key.decode(groups, word));
      floatKeys.forEach((i, key) -> columns.set(i, () -> key.emit(groups, entry)));
      results.forEach(result -> columns.add(() -> result.emit(groups, entry)));
      groups.columns = new RowScope(groups, columns);
      return groups;
    };
  }

  // ---- aggregates

  private Finish compile(AggregateCall call) throws UnsupportedException {
    Expression argument = call.argument();
    Kind kind = call.kind();
    if (argument == null) {
      return count(null);
    }
    return switch (kind) {
      case COUNT -> count(isLeftOut(call));
      case SUM, AVG -> argument.type().isFloat() ? sumDoubles(call) : sum(call);
      case MIN, MAX -> extreme(argument, kind == Kind.MIN);
      case SINGLE -> single(argument);
      case VAR_SAMP, VAR_POP -> variance(call);
      default -> throw new UnsupportedException("%s", kind);
    };
  }

  /** Emits whether the row does not count for an aggregate: its value is NULL or a repetition. */
  private @Nullable Register isLeftOut(AggregateCall call) throws UnsupportedException {
    Expression argument = call.required();
    if (!call.distinct()) {
      return pass.columns.unread(argument).isNull();
    }
    Register isLeftOut = repeats.get(argument);
    if (isLeftOut == null) {
      GroupKey key = new GroupKey(pass, with(table.key.columns, argument), rows);
      GroupTable seen = new GroupTable(pass, key);
      outputs.add(seen);
      Register isNew = seen.claim(pass, key.emit(pass, row)).isNew();
      isLeftOut = code.not(code.except(isNew, pass.columns.unread(argument).isNull()));
      repeats.put(argument, isLeftOut);
    }
    return isLeftOut;
  }

  private static Register word(Pass groups, Register entry, int offset) {
    return groups.code.load(8, PtxCode.at(entry, offset), null);
  }

  private Finish count(@Nullable Register isLeftOut) throws UnsupportedException {
    int count = cells.count(isLeftOut);
    return (groups, entry) -> KernelValue.number(word(groups, entry, count), null, 0, pass.rowsMax);
  }

  /** Returns the offset of the count of an aggregate's values, or -1 if there always is one. */
  private int countIfNeeded(@Nullable Register isLeftOut, boolean isNeeded)
      throws UnsupportedException {
    return isNeeded || isLeftOut != null || table.key.columns.isEmpty()
        ? cells.count(isLeftOut)
        : -1;
  }

  private static @Nullable Register isNone(Pass groups, Register entry, int count) {
    return count < 0 ? null : groups.code.test("eq.s64", word(groups, entry, count), 0);
  }

  private static Register countAsDouble(Pass groups, Register entry, int count) {
    return groups.code.b64("cvt.rn.f64.s64", word(groups, entry, count));
  }

  /** Compiles MIN or MAX. Flipping bits makes the wanted value the largest unsigned number. */
  private Finish extreme(Expression argument, boolean isLeast) throws UnsupportedException {
    if (isSpan(pass, argument)) {
      return extremeText(argument, isLeast);
    }
    KernelValue plain = pass.columns.value(argument);
    KernelValue value = argument.type().isFloat() ? NumberCode.totalOrder(pass, plain) : plain;
    long flipped = isLeast ? Long.MAX_VALUE : Long.MIN_VALUE;
    Register unsigned = code.b64("xor.b64", value.register(), flipped);
    int best = cells.add(Operation.MAX_UNSIGNED, unsigned, value.isNull());
    int count = countIfNeeded(value.isNull(), false);
    return (groups, entry) -> {
      // A full table can leave an entry without any value, which would be outside the bounds.
      Register found = groups.code.b64("xor.b64", word(groups, entry, best), flipped);
      Register bound = groups.kernel.constant(isLeast ? value.high() : value.low());
      KernelValue order = value.in(groups.code.b64(isLeast ? "min.s64" : "max.s64", found, bound));
      return NumberCode.fromOrder(
          groups, order.withNull(isNone(groups, entry, count)), argument.type());
    };
  }

  /** Compiles MIN or MAX of spans. The entry has the number of the best record so far, plus one. */
  private Finish extremeText(Expression argument, boolean isLeast) throws UnsupportedException {
    Records records = Objects.requireNonNull(rows);
    KernelValue value = pass.columns.span(argument);
    int offset = table.addWord();
    Object word = PtxCode.at(cells.entry().address(), offset);
    Label done = code.label();
    Label swap = code.label();
    code.when(code.opaque(code.orFalse(value.isNull()))).jump(done);
    Register best = code.b64("ld.volatile.global.u64", word);
    Label again = code.here();
    code.jumpIf("eq.s64", best, 0, swap);
    KernelValue other = records.linked(pass, best, null).span(argument);
    code.jumpIf(isLeast ? "ge.s64" : "le.s64", new TextCode(pass).compare(value, other), 0, done);
    code.place(swap);
    Register own = code.b64("add.s64", Objects.requireNonNull(row), 1);
    Register old = code.b64("atom.global.cas.b64", word, best, own);
    code.jumpIf("eq.s64", old, best, done);
    code.emit("mov.b64", best, old);
    code.jump(again);
    code.place(done);
    return (groups, entry) -> {
      Register link = word(groups, entry, offset);
      Register isNone = groups.code.test("eq.s64", link, 0);
      return records.linked(groups, link, isNone).unread(argument);
    };
  }

  private Finish single(Expression argument) throws UnsupportedException {
    Finish value = extreme(argument, true);
    int count = cells.count(null);
    return (groups, entry) -> {
      groups.failIf(
          groups.code.test("gt.s64", word(groups, entry, count), 1), null, Failure.CARDINALITY);
      return value.emit(groups, entry);
    };
  }

  private Finish sumDoubles(AggregateCall call) throws UnsupportedException {
    Register isLeftOut = isLeftOut(call);
    KernelValue value = pass.columns.value(call.required());
    int sum = cells.add(Operation.SUM_DOUBLES, value.register(), isLeftOut);
    int notFinite =
        NumberCode.isFinite(value)
            ? -1
            : cells.count(code.either(isLeftOut, new NumberCode(pass).isFinite(value.register())));
    int count = countIfNeeded(isLeftOut, call.kind() == Kind.AVG);
    return (groups, entry) -> {
      Register total = word(groups, entry, sum);
      Register overflows = groups.code.not(new NumberCode(groups).isFinite(total));
      groups.failIf(
          notFinite < 0
              ? overflows
              : groups.code.predicate(
                  "and.pred",
                  overflows,
                  groups.code.test("eq.s64", word(groups, entry, notFinite), 0)),
          null,
          Failure.RANGE);
      if (call.kind() == Kind.AVG) {
        total = groups.code.b64("div.rn.f64", total, countAsDouble(groups, entry, count));
      }
      return KernelValue.anyDouble(total, isNone(groups, entry, count));
    };
  }

  /**
   * Compiles an integer SUM or AVG. If the sum may exceed 64 bits, the high and low halves of the
   * values are summed separately, which is exact for up to 2^31 rows in a group.
   */
  private Finish sum(AggregateCall call) throws UnsupportedException {
    KernelValue value = pass.columns.value(call.required());
    Register isLeftOut = isLeftOut(call);
    BigInteger low = valueOf(value.isEmpty() ? 0 : Math.min(0, value.low()));
    BigInteger high = valueOf(value.isEmpty() ? 0 : Math.max(0, value.high()));
    BigInteger most = low.negate().max(high);
    boolean isLimited =
        pass.rowsMax > Integer.MAX_VALUE
            && most.multiply(valueOf(pass.rowsMax)).bitLength() >= Long.SIZE;
    BigInteger rowsMax = valueOf(isLimited ? Integer.MAX_VALUE : pass.rowsMax);
    boolean isSplit = most.multiply(rowsMax).bitLength() >= Long.SIZE;
    Register bits = value.register();
    int lower =
        cells.add(
            Operation.SUM, isSplit ? code.b64("and.b64", bits, 0xffff_ffffL) : bits, isLeftOut);
    int upper = isSplit ? cells.add(Operation.SUM, code.b64("shr.s64", bits, 32), isLeftOut) : -1;
    int count = countIfNeeded(isLeftOut, isLimited || call.kind() == Kind.AVG);
    List<BigInteger> bounds = List.of(low.multiply(rowsMax), high.multiply(rowsMax));
    return (groups, entry) -> {
      PtxCode at = groups.code;
      Register total = word(groups, entry, lower);
      Register carries = groups.kernel.immediate(0);
      if (isLimited) {
        Register hasTooMany = at.test("gt.s64", word(groups, entry, count), Integer.MAX_VALUE);
        groups.failIf(hasTooMany, null, Failure.RANGE);
        total = at.select(hasTooMany, 0, total);
      }
      if (isSplit) {
        Register halves =
            at.b64("add.s64", word(groups, entry, upper), at.b64("shr.u64", total, 32));
        total =
            at.b64("or.b64", at.b64("shl.b64", halves, 32), at.b64("and.b64", total, 0xffff_ffffL));
        carries = at.b64("shr.s64", at.b64("add.s64", halves, 1L << 31), 32);
      }
      Register isNone = isNone(groups, entry, count);
      Register wrapped = carries;
      return call.kind() == Kind.AVG
          ? average(groups, total, carries, countAsDouble(groups, entry, count), call)
              .withNull(isNone)
          : new NumberCode(groups)
              .fit(total, isNone, bounds, () -> at.test("ne.s64", wrapped, 0), call.type());
    };
  }

  /** Emits the average of a sum of 128 bits, which is rounded in the same steps as on the CPU. */
  private static KernelValue average(
      Pass groups, Register total, Register carries, Register count, AggregateCall call) {
    PtxCode at = groups.code;
    NumberCode numbers = new NumberCode(groups);
    Register upper =
        at.b64("mul.rn.f64", at.b64("cvt.rn.f64.s64", carries), numbers.immediate(0x1p64));
    Register sum = at.b64("add.rn.f64", upper, at.b64("cvt.rn.f64.s64", total));
    Type type = call.required().type();
    Register unit = numbers.constant((double) Decimals.power(type.scale())).register();
    return KernelValue.anyDouble(
        at.b64("div.rn.f64", at.b64("div.rn.f64", sum, count), unit), null);
  }

  /**
   * Compiles a variance. A second pass sums the deviations from the mean, and their squares, which
   * stays accurate when the mean is large (the corrected two-pass algorithm).
   */
  private Finish variance(AggregateCall call) throws UnsupportedException {
    if (call.distinct()) {
      throw new UnsupportedException("%s of different values", call.kind());
    }
    KernelValue value = pass.columns.value(call.required());
    int sum = cells.add(Operation.SUM_DOUBLES, value.register(), value.isNull());
    int count = cells.count(value.isNull());
    if (second == null || deviations == null) {
      second = input.emit("sumDeviations");
      deviations = new Accumulators(second, table, table.key.emit(second, row(second)));
    }
    PtxCode again = second.code;
    KernelValue same = second.columns.value(call.required());
    Register own = deviations.entry().address();
    Register rowCount =
        again.b64("cvt.rn.f64.s64", again.b64("ld.global.u64", PtxCode.at(own, count)));
    Register mean =
        again.b64("div.rn.f64", again.b64("ld.global.u64", PtxCode.at(own, sum)), rowCount);
    Register distance = again.b64("sub.rn.f64", same.register(), mean);
    int drift = deviations.add(Operation.SUM_DOUBLES, distance, same.isNull());
    int squares =
        deviations.add(
            Operation.SUM_DOUBLES, again.b64("mul.rn.f64", distance, distance), same.isNull());
    int lost = call.kind() == Kind.VAR_SAMP ? 1 : 0;
    return (groups, entry) -> {
      PtxCode at = groups.code;
      Register zero = groups.kernel.immediate(0);
      for (int total : List.of(sum, squares)) {
        groups.failIf(
            new NumberCode(groups).isInfinite(word(groups, entry, total)), null, Failure.RANGE);
      }
      Register error = word(groups, entry, drift);
      Register excess =
          at.b64(
              "div.rn.f64",
              at.b64("mul.rn.f64", error, error),
              countAsDouble(groups, entry, count));
      Register total = at.b64("sub.rn.f64", word(groups, entry, squares), excess);
      Register divisor = at.b64("sub.s64", word(groups, entry, count), lost);
      Register positive = at.select(at.test("lt.f64", total, zero), zero, total);
      Register result = at.b64("div.rn.f64", positive, at.b64("cvt.rn.f64.s64", divisor));
      return KernelValue.anyDouble(result, at.test("le.s64", divisor, 0));
    };
  }
}
