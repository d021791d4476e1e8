package io.hydrion.module.table.gpu;

import static java.math.BigInteger.valueOf;

import io.hydrion.module.table.data.Casts;
import io.hydrion.module.table.data.Decimals;
import io.hydrion.module.table.data.Doubles;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Type.Kind;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.Call;
import io.hydrion.module.table.expression.Expression.Cast;
import io.hydrion.module.table.expression.Expression.Literal;
import io.hydrion.module.table.expression.Function;
import io.hydrion.module.table.gpu.DevicePlan.Failure;
import io.hydrion.module.table.gpu.PtxCode.Register;
import java.math.BigInteger;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.function.BinaryOperator;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Emits arithmetic and casts, with exactly the CPU's results. An operation is checked for overflow
 * only if the bounds of its operands do not rule that out.
 */
final class NumberCode {
  private final Pass pass;
  private final PtxCode code;

  NumberCode(Pass pass) {
    this.pass = pass;
    code = pass.code;
  }

  KernelValue constant(long number) {
    return KernelValue.number(pass.kernel.constant(number), null, number, number);
  }

  KernelValue constant(double number) {
    long order = Doubles.order(number);
    return KernelValue.number(
        pass.kernel.constant(Double.doubleToLongBits(number)), null, order, order);
  }

  Register immediate(double number) {
    return pass.kernel.immediate(Double.doubleToLongBits(number));
  }

  /** Converts a double as {@link Doubles#order} does. */
  static KernelValue order(Pass pass, KernelValue value) {
    PtxCode code = pass.code;
    return order(pass, value, code.b64("add.rn.f64", value.register(), pass.kernel.immediate(0)));
  }

  /** Converts a double as {@link Doubles#totalOrder(double)} does. */
  static KernelValue totalOrder(Pass pass, KernelValue value) {
    KernelValue order = order(pass, value, pass.code.b64("mov.b64", value.register()));
    // Bounds take -0 for 0.
    return KernelValue.number(
        order.register(), order.isNull(), order.low() == 0 ? -1 : order.low(), order.high());
  }

  private static KernelValue order(Pass pass, KernelValue value, Register bits) {
    PtxCode code = pass.code;
    code.when(code.test("nan.f64", bits, bits))
        .emit("mov.b64", bits, Double.doubleToLongBits(Double.NaN));
    return flip(code, value.in(bits));
  }

  /** Turns a result of {@link #order} back into a value of a type. */
  static KernelValue fromOrder(Pass pass, KernelValue order, Type type) {
    return type.isFloat() ? flip(pass.code, order) : order;
  }

  private static KernelValue flip(PtxCode code, KernelValue value) {
    Register flipped = code.b64("shr.u64", code.b64("shr.s64", value.register(), 63), 1);
    return value.in(code.b64("xor.b64", value.register(), flipped));
  }

  // ---- casts

  /** Compiles a cast, or returns null if kernels have no code for it. */
  @Nullable KernelValue cast(Cast cast, RowScope scope) throws UnsupportedException {
    Type from = cast.value().type();
    Type to = cast.type();
    boolean isDouble = to.isFloat() && to.kind() != Kind.F32;
    if (from.equals(to) || Casts.isWidening(from, to) || (from.isFloat() && isDouble)) {
      return scope.value(cast.value());
    }
    if (RowScope.isText(cast) || RowScope.isText(cast.value())) {
      return null;
    }
    KernelValue value = scope.value(cast.value());
    if (from.isTime()) {
      return new TimeCode(pass).cast(value, to);
    }
    if (to.kind() == Kind.BOOL) {
      String test = from.isFloat() ? "neu.f64" : "ne.s64";
      return KernelValue.truth(code.test(test, value.register(), immediate(0)), value.isNull());
    }
    if (to.kind() == Kind.F32) {
      return toFloat(from.isFloat() ? value : toDouble(value, from.scale()));
    }
    if (from.isFloat()) {
      return to.isInteger() ? toInteger(value, to) : null;
    }
    if (isDouble) {
      return toDouble(value, from.scale());
    }
    int more = to.scale() - from.scale();
    return more > 0
        ? integers(Function.MULTIPLY, value, constant(Decimals.power(more)), to)
        : fit(divideRounding(Function.ROUND, value, Decimals.power(-more)), to);
  }

  private KernelValue toDouble(KernelValue value, int scale) {
    Register whole = code.b64("cvt.rn.f64.s64", value.register());
    Register result = whole;
    if (scale > 0) {
      Register unit = constant((double) Decimals.power(scale)).register();
      result = code.b64("div.rn.f64", whole, unit);
      if (!(Decimals.isExactAsDouble(value.low()) && Decimals.isExactAsDouble(value.high()))) {
        // The conversion has rounded. Adding the exact remainder makes this a single rounding.
        Register lost = code.b64("sub.s64", value.register(), code.b64("cvt.rzi.s64.f64", whole));
        Register rest = code.b64("fma.rn.f64", code.b64("neg.f64", result), unit, whole);
        code.emit("add.rn.f64", rest, rest, code.b64("cvt.rn.f64.s64", lost));
        code.emit("add.rn.f64", result, result, code.b64("div.rn.f64", rest, unit));
      }
    }
    if (value.isEmpty()) {
      return value.in(result);
    }
    return KernelValue.number(
        result,
        value.isNull(),
        Doubles.order(Decimals.toDouble(value.low(), scale)),
        Doubles.order(Decimals.toDouble(value.high(), scale)));
  }

  private KernelValue toFloat(KernelValue value) {
    Register rounded = code.b64("cvt.f64.f32", code.b32("cvt.rn.f32.f64", value.register()));
    Register overflows = code.except(isInfinite(rounded), isInfinite(value.register()));
    Register underflows = code.except(isZero(rounded), isZero(value.register()));
    pass.failIf(code.predicate("or.pred", overflows, underflows), value.isNull(), Failure.RANGE);
    return KernelValue.anyDouble(rounded, value.isNull());
  }

  private Register isZero(Register number) {
    return code.test("eq.f64", number, immediate(0));
  }

  Register isInfinite(Register number) {
    return code.test("eq.f64", code.b64("abs.f64", number), immediate(Double.POSITIVE_INFINITY));
  }

  /** Emits whether a double is neither infinite nor NaN. */
  Register isFinite(Register number) {
    return code.test("lt.f64", code.b64("abs.f64", number), immediate(Double.POSITIVE_INFINITY));
  }

  /** Returns whether the bounds of a double rule out the infinities and NaN. */
  static boolean isFinite(KernelValue value) {
    return value.low() > Doubles.order(Double.NEGATIVE_INFINITY)
        && value.high() < Doubles.order(Double.POSITIVE_INFINITY);
  }

  /**
   * Emits the check that an operation on finite doubles has a finite result.
   *
   * @param isProduct whether the result may also underflow; see {@link Doubles#checkedProduct}
   */
  private KernelValue checked(
      Register result,
      KernelValue left,
      KernelValue right,
      @Nullable Register isNull,
      boolean isProduct) {
    Register fails = isInfinite(result);
    if (isProduct) {
      Register underflows = isZero(result);
      for (KernelValue operand : List.of(left, right)) {
        underflows =
            mayBe(operand, 0) ? code.except(underflows, isZero(operand.register())) : underflows;
      }
      fails = code.predicate("or.pred", fails, underflows);
    }
    for (KernelValue operand : List.of(left, right)) {
      fails = isFinite(operand) ? fails : code.except(fails, isInfinite(operand.register()));
    }
    pass.failIf(fails, isNull, Failure.RANGE);
    return KernelValue.anyDouble(result, isNull);
  }

  /** Rounds halves to the even integer. */
  private KernelValue toInteger(KernelValue value, Type to) {
    Register whole = code.b64("cvt.rni.f64.f64", value.register());
    Register isOutside =
        code.predicate(
            "or.pred",
            code.test("lt.f64", whole, immediate(-0x1p63)),
            code.test("geu.f64", whole, immediate(0x1p63)));
    pass.failIf(isOutside, value.isNull(), Failure.RANGE);
    Register result = code.b64("cvt.rzi.s64.f64", whole);
    return fit(KernelValue.number(result, value.isNull(), Long.MIN_VALUE, Long.MAX_VALUE), to);
  }

  // ---- functions

  /** Compiles a function of numbers, or returns null if kernels have no code for it. */
  @Nullable KernelValue call(Call call, RowScope scope) throws UnsupportedException {
    Expression first = call.arguments().getFirst();
    Expression last = call.arguments().getLast();
    Function function = call.function();
    if (first.type().isFloat()) {
      return ofDoubles(function, first, last, scope);
    }
    Type type = call.type();
    return switch (function) {
      case ADD, SUBTRACT, MULTIPLY, QUOTIENT, MODULO ->
          integers(function, scope.value(first), scope.value(last), type);
      case NEGATE -> integers(Function.SUBTRACT, constant(0L), scope.value(first), type);
      case ABS -> abs(scope.value(first), type);
      case SINGLE_ROW -> {
        KernelValue count = scope.value(first);
        pass.failIf(code.test("gt.s64", count.register(), 1), count.isNull(), Failure.CARDINALITY);
        yield KernelValue.truth(code.test("eq.s64", count.register(), 1), count.isNull());
      }
      case SIGN -> {
        KernelValue value = scope.value(first);
        Register sign = code.b64("max.s64", code.b64("min.s64", value.register(), 1), -1);
        yield KernelValue.number(sign, value.isNull(), -1, 1);
      }
      case FLOOR, CEIL, ROUND -> {
        boolean keepsUnits =
            function != Function.ROUND
                || (last instanceof Literal digits && digits.value() instanceof Long n && n >= 0);
        long unit = Decimals.power(first.type().scale()) / Decimals.power(type.scale());
        yield keepsUnits && unit > 0 ? divideRounding(function, scope.value(first), unit) : null;
      }
      default -> null;
    };
  }

  /** The suffix "rn" keeps the driver from fusing operations, which would round differently. */
  private @Nullable KernelValue ofDoubles(
      Function function, Expression first, Expression last, RowScope scope)
      throws UnsupportedException {
    if (function == Function.OR_ZERO) {
      // The kernel still reports an underflow, which leaves the query to the CPU.
      return switch (first) {
        case Call call -> call(call, scope);
        case Cast cast -> cast(cast, scope);
        default -> scope.value(first);
      };
    }
    if (function == Function.SQRT) {
      return squareRoot(scope.value(first));
    }
    if (function == Function.POWER && last instanceof Literal exponent) {
      return power(scope.value(first), exponent.value());
    }
    String opcode =
        switch (function) {
          case ADD -> "add.rn.f64";
          case SUBTRACT -> "sub.rn.f64";
          case MULTIPLY -> "mul.rn.f64";
          case DIVIDE, CHECKED_DIVIDE -> "div.rn.f64";
          case NEGATE -> "neg.f64";
          case ABS -> "abs.f64";
          case ROUND_EVEN -> "cvt.rni.f64.f64";
          case FLOOR -> "cvt.rmi.f64.f64";
          case CEIL -> "cvt.rpi.f64.f64";
          default -> null;
        };
    if (opcode == null) {
      return null;
    }
    KernelValue left = scope.value(first);
    if (!List.of("add", "sub", "mul", "div").contains(opcode.substring(0, 3))) {
      return KernelValue.anyDouble(code.b64(opcode, left.register()), left.isNull());
    }
    KernelValue right = scope.value(last);
    Register isNull = code.either(left.isNull(), right.isNull());
    Register hasNoResult = isNull;
    if (function == Function.CHECKED_DIVIDE && mayBe(right, 0)) {
      Register isZero = isZero(right.register());
      Register isNan = code.test("nan.f64", left.register(), left.register());
      pass.failIf(code.except(isZero, isNan), isNull, Failure.DIVISION);
      hasNoResult = code.either(isNull, isZero);
    }
    boolean isProduct = function != Function.ADD && function != Function.SUBTRACT;
    return checked(
            code.b64(opcode, left.register(), right.register()),
            left,
            right,
            hasNoResult,
            isProduct)
        .withNull(isNull);
  }

  /** Compiles the powers that Java computes with one rounding. */
  private @Nullable KernelValue power(KernelValue base, @Nullable Object exponent) {
    Register x = base.register();
    if (Objects.equals(exponent, 2.0)) {
      return checked(code.b64("mul.rn.f64", x, x), base, base, base.isNull(), true);
    }
    // Adding zero turns -0 into 0.
    return Objects.equals(exponent, 0.5)
        ? squareRoot(base.in(code.b64("add.rn.f64", x, immediate(0))))
        : null;
  }

  private KernelValue squareRoot(KernelValue value) {
    pass.failIf(code.test("lt.f64", value.register(), immediate(0)), value.isNull(), Failure.RANGE);
    return KernelValue.anyDouble(code.b64("sqrt.rn.f64", value.register()), value.isNull());
  }

  static boolean mayBe(KernelValue value, long number) {
    return value.low() <= number && value.high() >= number;
  }

  /** Emits an operation on two integers or unscaled decimals. */
  KernelValue integers(Function function, KernelValue left, KernelValue right, Type type) {
    Register a = left.register();
    Register b = right.register();
    Register isNull = code.either(left.isNull(), right.isNull());
    if (left.isEmpty() || right.isEmpty()) {
      return (left.isEmpty() ? left : right).withNull(isNull);
    }
    return switch (function) {
      case ADD -> {
        Register sum = code.b64("add.s64", a, b);
        yield fit(sum, isNull, corners(BigInteger::add, left, right), () -> wraps(a, b, sum), type);
      }
      case SUBTRACT -> {
        Register rest = code.b64("sub.s64", a, b);
        List<BigInteger> bounds = corners(BigInteger::subtract, left, right);
        yield fit(rest, isNull, bounds, () -> wraps(rest, b, a), type);
      }
      case MULTIPLY -> {
        Register product = code.b64("mul.lo.s64", a, b);
        Supplier<Register> wraps =
            () ->
                code.test("ne.s64", code.b64("mul.hi.s64", a, b), code.b64("shr.s64", product, 63));
        yield fit(product, isNull, corners(BigInteger::multiply, left, right), wraps, type);
      }
      default -> divide(function == Function.MODULO, left, right, isNull, type);
    };
  }

  /** Emits whether a sum has wrapped around: its sign then differs from those of both terms. */
  private Register wraps(Register a, Register b, Register sum) {
    Register both = code.b64("and.b64", code.b64("xor.b64", a, sum), code.b64("xor.b64", b, sum));
    return code.test("lt.s64", both, 0);
  }

  /** Returns the results of an operation at the bounds of its operands, which are its extremes. */
  private static List<BigInteger> corners(
      BinaryOperator<BigInteger> exact, KernelValue left, KernelValue right) {
    return List.of(
        exact.apply(valueOf(left.low()), valueOf(right.low())),
        exact.apply(valueOf(left.low()), valueOf(right.high())),
        exact.apply(valueOf(left.high()), valueOf(right.low())),
        exact.apply(valueOf(left.high()), valueOf(right.high())));
  }

  /** Emits a division that truncates, or its remainder, which has the sign of the dividend. */
  private KernelValue divide(
      boolean isRemainder,
      KernelValue left,
      KernelValue right,
      @Nullable Register isNull,
      Type type) {
    Register a = left.register();
    Register b = right.register();
    Register result = code.b64(isRemainder ? "rem.s64" : "div.s64", a, b);
    if (mayBe(right, 0)) {
      Register isZero = code.test("eq.s64", b, 0);
      pass.failIf(isZero, isNull, Failure.DIVISION);
      result = code.select(isZero, 0, result);
    }
    long low = Math.min(0, left.low());
    long high = Math.max(0, left.high());
    if (isRemainder) {
      long below = Math.max(0, Math.max(~right.low(), Math.max(1, right.high()) - 1));
      return KernelValue.number(result, isNull, Math.max(low, -below), Math.min(high, below));
    }
    if (right.low() >= 0) {
      long least = Math.max(1, right.low());
      return fit(KernelValue.number(result, isNull, low / least, high / least), type);
    }
    BigInteger most = valueOf(low).negate().max(valueOf(high));
    Supplier<Register> wraps =
        () ->
            code.predicate(
                "and.pred", code.test("eq.s64", a, Long.MIN_VALUE), code.test("eq.s64", b, -1));
    return fit(result, isNull, List.of(most.negate(), most), wraps, type);
  }

  private KernelValue abs(KernelValue value, Type type) {
    if (value.isEmpty()) {
      return value;
    }
    Register result = code.b64("abs.s64", value.register());
    List<BigInteger> bounds =
        List.of(BigInteger.ZERO, valueOf(value.low()).abs(), valueOf(value.high()).abs());
    return fit(
        result,
        value.isNull(),
        bounds,
        () -> code.test("eq.s64", value.register(), Long.MIN_VALUE),
        type);
  }

  /** Divides a decimal by a power of ten, and rounds as FLOOR, CEIL or ROUND does. */
  private KernelValue divideRounding(Function function, KernelValue any, long unit) {
    if (unit == 1 || any.isEmpty()) {
      return any;
    }
    // With all 64 bits in use, adding the bias could wrap around.
    KernelValue value = fit(any, Type.decimal(Type.MAX_PRECISION, 0));
    long ifNegative =
        function == Function.FLOOR ? 1 - unit : function == Function.CEIL ? 0 : -unit / 2;
    long otherwise =
        function == Function.FLOOR ? 0 : function == Function.CEIL ? unit - 1 : unit / 2;
    Register bias = code.select(code.test("lt.s64", value.register(), 0), ifNegative, otherwise);
    Register result = code.b64("div.s64", code.b64("add.s64", value.register(), bias), unit);
    return KernelValue.number(
        result, value.isNull(), value.low() / unit - 1, value.high() / unit + 1);
  }

  // ---- ranges

  /** Emits the check that a type holds an integer, unless its bounds prove that. */
  KernelValue fit(KernelValue value, Type type) {
    return value.isEmpty() ? value : fit(value, null, type);
  }

  /**
   * Emits the check that a type holds a result that may have wrapped around.
   *
   * @param bounds includes the smallest and the largest exact result
   * @param wraps emits whether the exact result needs more than 64 bits
   */
  KernelValue fit(
      Register result,
      @Nullable Register isNull,
      List<BigInteger> bounds,
      Supplier<Register> wraps,
      Type type) {
    BigInteger low = Collections.min(bounds);
    BigInteger high = Collections.max(bounds);
    boolean mayWrap = low.bitLength() >= Long.SIZE || high.bitLength() >= Long.SIZE;
    KernelValue value = KernelValue.number(result, isNull, saturate(low), saturate(high));
    return fit(value, mayWrap ? wraps.get() : null, type);
  }

  private static long saturate(BigInteger value) {
    return value.max(valueOf(Long.MIN_VALUE)).min(valueOf(Long.MAX_VALUE)).longValue();
  }

  private KernelValue fit(KernelValue value, @Nullable Register wraps, Type type) {
    Register fails = wraps;
    if (value.low() < type.min()) {
      fails = code.either(fails, code.test("lt.s64", value.register(), type.min()));
    }
    if (value.high() > type.max()) {
      fails = code.either(fails, code.test("gt.s64", value.register(), type.max()));
    }
    if (fails == null) {
      return value;
    }
    pass.failIf(fails, value.isNull(), Failure.RANGE);
    long low = Math.clamp(value.low(), type.min(), type.max());
    long high = Math.clamp(value.high(), type.min(), type.max());
    Register safe = code.select(fails, pass.kernel.constant(low), value.register());
    return KernelValue.number(safe, value.isNull(), low, high);
  }
}
