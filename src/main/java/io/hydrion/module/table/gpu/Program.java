package io.hydrion.module.table.gpu;

import io.hydrion.module.table.data.Casts;
import io.hydrion.module.table.data.Comparison;
import io.hydrion.module.table.data.Decimals;
import io.hydrion.module.table.data.Doubles;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Type.Kind;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.And;
import io.hydrion.module.table.expression.Expression.Branch;
import io.hydrion.module.table.expression.Expression.Call;
import io.hydrion.module.table.expression.Expression.Case;
import io.hydrion.module.table.expression.Expression.Cast;
import io.hydrion.module.table.expression.Expression.Compare;
import io.hydrion.module.table.expression.Expression.In;
import io.hydrion.module.table.expression.Expression.Input;
import io.hydrion.module.table.expression.Expression.IsNull;
import io.hydrion.module.table.expression.Expression.Literal;
import io.hydrion.module.table.expression.Expression.Not;
import io.hydrion.module.table.expression.Expression.Or;
import io.hydrion.module.table.expression.Function;
import io.hydrion.module.table.gpu.PtxCode.Register;
import io.hydrion.module.table.gpu.PtxCode.Width;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongBinaryOperator;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * Compiles expressions into the code that a kernel runs for each row. The code of an expression
 * never skips a part of it, so a result stays valid for the rest of the row and is computed once.
 *
 * <p>The kernel cannot report errors for individual values, so an expression is accepted only if
 * its columns' bounds prove that no step can overflow its type. A division by zero only sets a
 * flag, after which the CPU runs the query.
 */
final class Program {
  /** Emits the code that reads the current row's columns. */
  interface Sources {
    /** Reads a column of numbers. */
    KernelValue read(Input column) throws UnsupportedException;

    /** Reads an expression's result from a {@link Lookup}. */
    KernelValue lookUp(Expression e) throws UnsupportedException;

    /** Returns the address of a word that the kernel must raise above 0 if it divides by zero. */
    Register divisionFlag();
  }

  private final Kernel kernel;
  private final PtxCode code;
  private final Sources sources;
  private final Map<Expression, KernelValue> known = new HashMap<>();

  /** Within a CASE, the predicate for the rows that do not need the part being compiled. */
  private @Nullable Register isUnused;

  /** The number of checks for a zero divisor so far that leave out such rows. */
  private int partialChecks;

  Program(Kernel kernel, PtxCode code, Sources sources) {
    this.kernel = kernel;
    this.code = code;
    this.sources = sources;
  }

  /** Compiles an expression to 64 bits: an integer, a double or a string's code. */
  KernelValue number(Expression e) throws UnsupportedException {
    KernelValue value = compile(e);
    return value.register().width() == Width.PREDICATE
        ? value.in(code.b64("selp.b64", 1, 0, value.register()))
        : value;
  }

  /** Compiles a condition to a predicate. */
  KernelValue truth(Expression e) throws UnsupportedException {
    KernelValue value = compile(e);
    return value.register().width() == Width.PREDICATE
        ? value
        : value.in(code.predicate("setp.ne.s64", value.register(), 0));
  }

  /** Compiles an expression, converting a floating-point result as {@link Doubles#order} does. */
  KernelValue order(Expression e) throws UnsupportedException {
    KernelValue value = number(e);
    if (!e.type().isFloat()) {
      return value;
    }
    Register bits = code.b64("add.rn.f64", value.register(), zero());
    code.when(code.predicate("setp.nan.f64", bits, bits))
        .emit("mov.b64", bits, Double.doubleToLongBits(Double.NaN));
    Register flipped = code.b64("shr.u64", code.b64("shr.s64", bits, 63), 1);
    return value.in(code.b64("xor.b64", bits, flipped));
  }

  private Register zero() {
    return kernel.start.b64("mov.b64", 0);
  }

  private KernelValue compile(Expression e) throws UnsupportedException {
    KernelValue value = known.get(e);
    if (value == null) {
      int checks = partialChecks;
      value = readsTexts(e) ? sources.lookUp(e) : compute(e);
      kernel.checkSize();
      // Constants that happen to be equal get separate arguments, or they would change the kernel.
      // A division in a CASE must be checked again wherever else it is used.
      if (!(e instanceof Literal) && checks == partialChecks) {
        known.put(e, value);
      }
    }
    return value;
  }

  private KernelValue compute(Expression e) throws UnsupportedException {
    return switch (e) {
      case Input input -> sources.read(input);
      case Literal literal -> constant(literal);
      case Compare compare -> compare(compare);
      case And and -> junction(and.terms(), false);
      case Or or -> junction(or.terms(), true);
      case Not not -> {
        KernelValue value = truth(not.term());
        yield KernelValue.truth(not(value.register()), value.isNull());
      }
      case IsNull isNull -> KernelValue.truth(orFalse(compile(isNull.value()).isNull()), null);
      case In in ->
          junction(
              in.list().stream()
                  .<Expression>map(one -> new Compare(Comparison.EQUAL, in.value(), one))
                  .toList(),
              true);
      case Case choice -> choose(choice);
      case Cast cast -> cast(cast);
      case Call call -> call(call);
      case Expression.RowCall call -> sources.lookUp(call);
    };
  }

  /** Whether an expression is a string or is computed directly from one. */
  private static boolean readsTexts(Expression e) {
    return isText(e)
        || switch (e) {
          case Compare compare -> isText(compare.left());
          case IsNull isNull -> isText(isNull.value());
          case In in -> isText(in.value());
          case Cast cast -> isText(cast.value());
          case Call call -> call.arguments().stream().anyMatch(Program::isText);
          case Expression.RowCall call -> call.arguments().stream().anyMatch(Program::isText);
          case Input input -> false;
          case Literal literal -> false;
          case And and -> false;
          case Or or -> false;
          case Not not -> false;
          case Case choice -> false;
        };
  }

  static boolean isText(Expression e) {
    return e.type().storage() == Type.Storage.BYTES;
  }

  private KernelValue constant(Literal literal) {
    if (literal.value() == null) {
      Register isNull = kernel.start.predicate("mov.pred", 1);
      return new KernelValue(zero(), isNull, Long.MAX_VALUE, Long.MIN_VALUE, null);
    }
    if (literal.value() instanceof Double number) {
      long order = Doubles.order(number);
      return new KernelValue(
          kernel.constant(Double.doubleToLongBits(number)), null, order, order, null);
    }
    return constant((long) literal.value());
  }

  private KernelValue constant(long number) {
    return new KernelValue(kernel.constant(number), null, number, number, null);
  }

  // ---- conditions

  private Register not(Register predicate) {
    return code.predicate("not.pred", predicate);
  }

  private Register orFalse(@Nullable Register predicate) {
    return predicate == null ? kernel.start.predicate("mov.pred", 0) : predicate;
  }

  private @Nullable Register either(@Nullable Register a, @Nullable Register b) {
    return a == null ? b : b == null ? a : code.predicate("or.pred", a, b);
  }

  /** Returns a predicate that is true where another one is, unless its value is NULL. */
  private Register surely(Register predicate, @Nullable Register isNull) {
    return isNull == null ? predicate : code.predicate("and.pred", predicate, not(isNull));
  }

  private KernelValue compare(Compare c) throws UnsupportedException {
    String test =
        switch (c.comparison()) {
          case EQUAL -> "eq";
          case NOT_EQUAL -> "ne";
          case LESS -> "lt";
          case LESS_OR_EQUAL -> "le";
          case GREATER -> "gt";
          case GREATER_OR_EQUAL -> "ge";
        };
    // NaN is larger than any other number, so a comparison with such a constant needs no
    // conversion: it only has to say whether it holds for NaN, which is what the suffix "u" does.
    boolean isDirect =
        c.right() instanceof Literal constant
            && constant.value() instanceof Double number
            && !number.isNaN();
    KernelValue left = isDirect ? number(c.left()) : order(c.left());
    KernelValue right = isDirect ? number(c.right()) : order(c.right());
    String type = !isDirect ? ".s64" : c.comparison().holds(1) ? "u.f64" : ".f64";
    return KernelValue.truth(
        code.predicate("setp." + test + type, left.register(), right.register()),
        either(left.isNull(), right.isNull()));
  }

  /** Compiles AND or OR. One term that is false for AND, or true for OR, outweighs any NULL. */
  private KernelValue junction(List<Expression> terms, boolean isOr) throws UnsupportedException {
    Register isDecided = null;
    Register anyNull = null;
    for (Expression term : terms) {
      KernelValue value = truth(term);
      Register decides = isOr ? value.register() : not(value.register());
      isDecided = either(isDecided, surely(decides, value.isNull()));
      anyNull = either(anyNull, value.isNull());
    }
    Register decided = orFalse(isDecided);
    return KernelValue.truth(
        isOr ? decided : not(decided), anyNull == null ? null : surely(anyNull, decided));
  }

  private KernelValue choose(Case choice) throws UnsupportedException {
    Register outer = isUnused;
    List<Register> conditions = new ArrayList<>();
    List<KernelValue> values = new ArrayList<>();
    for (Branch branch : choice.branches()) {
      KernelValue condition = truth(branch.condition());
      Register holds = surely(condition.register(), condition.isNull());
      Register isDecided = isUnused;
      isUnused = either(isDecided, not(holds));
      conditions.add(holds);
      values.add(number(branch.value()));
      isUnused = either(isDecided, holds);
    }
    KernelValue result = number(choice.otherwise());
    isUnused = outer;
    while (!values.isEmpty()) {
      Register isChosen = conditions.removeLast();
      KernelValue value = values.removeLast();
      Register isNull =
          either(
              value.isNull() == null ? null : code.predicate("and.pred", value.isNull(), isChosen),
              result.isNull() == null ? null : surely(result.isNull(), isChosen));
      result =
          new KernelValue(
              code.b64("selp.b64", value.register(), result.register(), isChosen),
              isNull,
              Math.min(value.low(), result.low()),
              Math.max(value.high(), result.high()),
              null);
    }
    return result;
  }

  // ---- numbers

  private KernelValue cast(Cast cast) throws UnsupportedException {
    Type from = cast.value().type();
    Type to = cast.type();
    if (Casts.isWidening(from, to)) {
      return number(cast.value());
    }
    if (from.isFloat() || from.isTime()) {
      return sources.lookUp(cast);
    }
    if (to.kind() == Kind.F64 || to.kind() == Kind.NUMERIC) {
      return toDouble(number(cast.value()), Decimals.power(from.scale()));
    }
    if ((to.isInteger() || to.kind() == Kind.DECIMAL) && to.scale() >= from.scale()) {
      KernelValue value = number(cast.value());
      return to.scale() == from.scale()
          ? checked(value, to)
          : integers(
              Function.MULTIPLY, value, constant(Decimals.power(to.scale() - from.scale())), to);
    }
    return sources.lookUp(cast);
  }

  private KernelValue toDouble(KernelValue value, long unit) throws UnsupportedException {
    Register bits = code.b64("cvt.rn.f64.s64", value.register());
    if (unit > 1) {
      code.emit("div.rn.f64", bits, bits, kernel.constant(Double.doubleToLongBits((double) unit)));
    }
    if (value.isEmpty()) {
      return value.in(bits);
    }
    if (unit > 1
        && !(Decimals.isExactAsDouble(value.low()) && Decimals.isExactAsDouble(value.high()))) {
      throw new UnsupportedException("a float from a decimal of more than 15 digits");
    }
    long low = Doubles.order((double) value.low() / (double) unit);
    long high = Doubles.order((double) value.high() / (double) unit);
    return new KernelValue(bits, value.isNull(), low, high, null);
  }

  private KernelValue call(Call call) throws UnsupportedException {
    Function function = call.function();
    List<Expression> arguments = call.arguments();
    boolean isFloat = call.type().isFloat();
    return switch (function) {
      case ADD, SUBTRACT, MULTIPLY, DIVIDE, CHECKED_DIVIDE, QUOTIENT, MODULO -> {
        if (isFloat && (function == Function.QUOTIENT || function == Function.MODULO)) {
          yield sources.lookUp(call);
        }
        KernelValue left = number(arguments.get(0));
        KernelValue right = number(arguments.get(1));
        yield isFloat
            ? doubles(function, left, right)
            : integers(function, left, right, call.type());
      }
      case NEGATE, ABS ->
          changeSign(function == Function.ABS, number(arguments.get(0)), call.type());
      case ROUND_EVEN -> {
        KernelValue value = number(arguments.getFirst());
        yield KernelValue.anyDouble(code.b64("cvt.rni.f64.f64", value.register()), value.isNull());
      }
      default -> sources.lookUp(call);
    };
  }

  private KernelValue changeSign(boolean isAbs, KernelValue value, Type type)
      throws UnsupportedException {
    String opcode = isAbs ? "abs" : "neg";
    if (type.isFloat()) {
      return KernelValue.anyDouble(code.b64(opcode + ".f64", value.register()), value.isNull());
    }
    Register result = code.b64(opcode + ".s64", value.register());
    if (value.isEmpty()) {
      return value.in(result);
    }
    if (value.low() == Long.MIN_VALUE) {
      throw outOfRange(type);
    }
    long low = isAbs ? 0 : -value.high();
    long high = isAbs ? Math.max(-value.low(), value.high()) : -value.low();
    return checked(new KernelValue(result, value.isNull(), low, high, null), type);
  }

  /** The suffix "rn" keeps the driver from fusing operations, which would round differently. */
  private KernelValue doubles(Function function, KernelValue left, KernelValue right) {
    Register isNull = either(left.isNull(), right.isNull());
    String opcode =
        switch (function) {
          case ADD -> "add.rn.f64";
          case SUBTRACT -> "sub.rn.f64";
          case MULTIPLY -> "mul.rn.f64";
          default -> "div.rn.f64";
        };
    if (function == Function.CHECKED_DIVIDE && mayBeZero(right)) {
      flagIf(code.predicate("setp.eq.f64", right.register(), zero()), isNull);
    }
    return KernelValue.anyDouble(code.b64(opcode, left.register(), right.register()), isNull);
  }

  private void flagIf(Register isZero, @Nullable Register isNull) {
    partialChecks += isUnused == null ? 0 : 1;
    code.unless(code.opaque(not(surely(isZero, either(isNull, isUnused)))))
        .emit("red.global.max.u64", PtxCode.at(sources.divisionFlag(), 0), 1);
  }

  private static boolean mayBeZero(KernelValue value) {
    return value.low() <= 0 && value.high() >= 0;
  }

  private KernelValue integers(Function function, KernelValue left, KernelValue right, Type type)
      throws UnsupportedException {
    if (left.isEmpty() || right.isEmpty()) {
      return left.isEmpty() ? left : right;
    }
    try {
      return checked(
          switch (function) {
            case ADD -> monotonic("add.s64", Math::addExact, left, right);
            case SUBTRACT -> monotonic("sub.s64", Math::subtractExact, left, right);
            case MULTIPLY -> monotonic("mul.lo.s64", Math::multiplyExact, left, right);
            default -> divide(function == Function.MODULO, left, right);
          },
          type);
    } catch (ArithmeticException e) {
      throw outOfRange(type);
    }
  }

  /** Emits an operation whose extremes are at the bounds of its operands. */
  private KernelValue monotonic(
      String opcode, LongBinaryOperator exact, KernelValue left, KernelValue right) {
    var results =
        LongStream.of(
                exact.applyAsLong(left.low(), right.low()),
                exact.applyAsLong(left.low(), right.high()),
                exact.applyAsLong(left.high(), right.low()),
                exact.applyAsLong(left.high(), right.high()))
            .summaryStatistics();
    return new KernelValue(
        code.b64(opcode, left.register(), right.register()),
        either(left.isNull(), right.isNull()),
        results.getMin(),
        results.getMax(),
        null);
  }

  /** Emits a division that truncates, or its remainder, which has the sign of the dividend. */
  private KernelValue divide(boolean isRemainder, KernelValue left, KernelValue right) {
    Register isNull = either(left.isNull(), right.isNull());
    Register isZero = null;
    if (mayBeZero(right)) {
      isZero = code.predicate("setp.eq.s64", right.register(), 0);
      flagIf(isZero, isNull);
    }
    long low = Math.min(0, left.low());
    long high = Math.max(0, left.high());
    // With a negative divisor, the dividend must have an opposite: the smallest long has none.
    long most = right.low() < 0 ? Math.max(Math.negateExact(low), high) : 0;
    if (isRemainder) {
      long below = Math.max(0, Math.max(~right.low(), Math.max(1, right.high()) - 1));
      low = Math.max(low, -below);
      high = Math.min(high, below);
    } else if (right.low() < 0) {
      low = -most;
      high = most;
    } else {
      low /= Math.max(1, right.low());
      high /= Math.max(1, right.low());
    }
    Register result =
        code.b64(isRemainder ? "rem.s64" : "div.s64", left.register(), right.register());
    if (isZero != null) {
      // The query will be given up, but until then the result must stay within its bounds.
      code.when(isZero).emit("mov.b64", result, 0);
    }
    return new KernelValue(result, isNull, low, high, null);
  }

  private static KernelValue checked(KernelValue value, Type type) throws UnsupportedException {
    if (!value.isEmpty() && !(type.holds(value.low()) && type.holds(value.high()))) {
      throw outOfRange(type);
    }
    return value;
  }

  private static UnsupportedException outOfRange(Type type) {
    return new UnsupportedException("a number that may be out of range for %s", type);
  }
}
