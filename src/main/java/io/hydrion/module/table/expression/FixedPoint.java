package io.hydrion.module.table.expression;

import io.hydrion.module.table.data.Comparison;
import io.hydrion.module.table.data.Decimals;
import io.hydrion.module.table.data.Numerics;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression.Branch;
import io.hydrion.module.table.expression.Expression.Call;
import io.hydrion.module.table.expression.Expression.Case;
import io.hydrion.module.table.expression.Expression.Cast;
import io.hydrion.module.table.expression.Expression.Compare;
import io.hydrion.module.table.expression.Expression.In;
import io.hydrion.module.table.expression.Expression.IsNull;
import io.hydrion.module.table.expression.Expression.Literal;
import io.hydrion.module.table.expression.Expression.RowCall;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.math.RoundingMode;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A NUMERIC expression that is computed in 64 bits. It has exactly the NUMERIC's values, or else it
 * fails as out of range.
 *
 * @param value an integer or a DECIMAL
 * @param scale the scale that each value has as a NUMERIC. It is a constant unless a CASE or a
 *     UNION mixes scales, and never exceeds that of the value's type.
 */
public record FixedPoint(Expression value, Expression scale) {
  /** Returns the scale of a NUMERIC, or 0 if it is not finite. */
  public static final RowFunction SCALE =
      new RowFunction(
          "SCALE",
          Type.I64,
          List.of(Type.NUMERIC),
          a -> a.numeric(0) instanceof BigDecimal number ? (long) number.scale() : 0L);

  /** The maximum size, in nodes, of a scale, which repeats the conditions of each CASE. */
  private static final int SCALE_SIZE_MAX = 500;

  /** Takes the scale of the value's type. */
  public FixedPoint(Expression value) {
    this(value, Expressions.literal(value.type().scale()));
  }

  /** Recognizes a short constant and the results of {@link #asNumeric}; otherwise returns null. */
  public static @Nullable FixedPoint of(Expression e) {
    if (!e.type().isNumeric()) {
      return null;
    } else if (e instanceof Literal constant) {
      return constant.value() == null
          ? new FixedPoint(new Literal(Type.fixedPoint(0), null))
          : of(finite(constant));
    } else if (e instanceof Call call && call.function() == Function.WITH_SCALE) {
      FixedPoint padded = of(call.arguments().getFirst());
      return padded == null ? null : new FixedPoint(padded.value, call.arguments().getLast());
    }
    Expression value = Expressions.withoutCastToNumeric(e);
    return value.type().isNumeric() ? null : new FixedPoint(value);
  }

  static @Nullable FixedPoint of(@Nullable BigDecimal number) {
    return number == null
            || number.scale() > Type.MAX_PRECISION
            || number.unscaledValue().bitLength() >= Long.SIZE
        ? null
        : new FixedPoint(
            new Literal(Type.fixedPoint(number.scale()), number.unscaledValue().longValue()));
  }

  /** Returns the forms of several expressions, or null unless each has one. */
  public static @Nullable List<FixedPoint> ofAll(List<Expression> all) {
    List<FixedPoint> forms = all.stream().flatMap(e -> Stream.ofNullable(of(e))).toList();
    return forms.size() == all.size() ? forms : null;
  }

  /** Returns the value of a finite NUMERIC constant, or null for any other expression. */
  static @Nullable BigDecimal finite(Expression e) {
    return e instanceof Literal constant
            && constant.type().isNumeric()
            && constant.value() instanceof byte[] bytes
            && Numerics.decode(bytes) instanceof BigDecimal number
        ? number
        : null;
  }

  public Expression asNumeric() {
    Expression padded = new Cast(value, Type.NUMERIC);
    return hasOneScale()
        ? padded
        : new Call(Function.WITH_SCALE, List.of(padded, scale), Type.NUMERIC);
  }

  /** Returns the number of digits that the value has after its point. */
  public int digits() {
    return value.type().scale();
  }

  public static int digits(List<FixedPoint> all) {
    return all.stream().mapToInt(FixedPoint::digits).max().orElse(0);
  }

  /** Returns the scale, or NULL where the value is NULL. */
  public Expression scaleOrNull() {
    Branch isKnown = new Branch(Expressions.not(Expressions.isNull(value)), scale);
    return Expressions.choose(List.of(isKnown), null);
  }

  public boolean hasOneScale() {
    return scale.equals(Expressions.literal(digits()));
  }

  /** Whether some forms all have the same constant scale, unless they are NULL. */
  public static boolean haveOneScale(List<FixedPoint> all) {
    Expression scale = Expressions.literal(digits(all));
    return all.stream()
        .allMatch(one -> one.scale.equals(scale) || Expressions.isNullLiteral(one.value));
  }

  /** Returns the value with some digits after its point, which are at least its own. */
  public Expression at(int digits) {
    Type type = Type.fixedPoint(digits);
    Expression cast = value.type().equals(type) ? value : new Cast(value, type);
    return value instanceof Literal ? Rewriter.fold(cast) : cast;
  }

  // ---- rewriting

  /** Rewrites the parts of an expression that can be computed in 64 bits. */
  public static Expression narrow(Expression e) {
    return Rewriter.rewrite(e, part -> Objects.requireNonNullElse(narrowPart(part), part));
  }

  private static @Nullable Expression narrowPart(Expression e) {
    return switch (e) {
      case Compare compare when compare.left().type().isNumeric() -> compare(compare);
      case In in when in.value().type().isNumeric() -> in(in);
      case IsNull test -> {
        FixedPoint tested = of(test.value());
        yield tested == null ? null : new IsNull(tested.value);
      }
      case Cast cast -> {
        FixedPoint from = of(cast.value());
        yield from == null || (cast.type().isString() && !from.hasOneScale())
            ? null
            : cast.type().equals(Type.NUMERIC) ? cast.value() : new Cast(from.value, cast.type());
      }
      case RowCall call when call.function().equals(SCALE) -> {
        FixedPoint form = of(call.arguments().getFirst());
        yield form == null ? null : form.scaleOrNull();
      }
      case Case choice when e.type().equals(Type.NUMERIC) -> asNumeric(choose(choice));
      case Call call when e.type().equals(Type.NUMERIC) -> asNumeric(call(call));
      default -> null;
    };
  }

  private static @Nullable Expression asNumeric(@Nullable FixedPoint form) {
    return form == null || Rewriter.size(form.scale) > SCALE_SIZE_MAX ? null : form.asNumeric();
  }

  private static @Nullable FixedPoint choose(Case choice) {
    List<Expression> outcomes = new ArrayList<>();
    choice.branches().forEach(branch -> outcomes.add(branch.value()));
    outcomes.add(choice.otherwise());
    List<FixedPoint> all = ofAll(outcomes);
    if (all == null) {
      return null;
    }
    int digits = digits(all);
    Expression value = withOutcomes(choice, all.stream().map(one -> one.at(digits)).toList());
    return haveOneScale(all)
        ? new FixedPoint(value)
        : new FixedPoint(value, withOutcomes(choice, all.stream().map(FixedPoint::scale).toList()));
  }

  private static Expression withOutcomes(Case choice, List<Expression> outcomes) {
    List<Branch> branches = new ArrayList<>();
    for (Branch branch : choice.branches()) {
      branches.add(new Branch(branch.condition(), outcomes.get(branches.size())));
    }
    return new Case(List.copyOf(branches), outcomes.getLast());
  }

  private static @Nullable FixedPoint call(Call call) {
    Function function = call.function();
    FixedPoint x = of(call.arguments().getFirst());
    if (x == null) {
      return function == Function.FLOOR ? Quotients.floor(call.arguments().getFirst()) : null;
    }
    Expression last = call.arguments().getLast();
    FixedPoint y = of(last);
    return switch (function) {
      case ADD, SUBTRACT, MODULO -> y == null ? null : x.combine(function, y);
      case MULTIPLY -> y == null ? null : x.times(y);
      case NEGATE, ABS -> new FixedPoint(raw(function, x.digits(), x.value), x.scale);
      case SIGN, FLOOR, CEIL -> new FixedPoint(raw(function, 0, x.value));
      case ROUND, TRUNC ->
          last instanceof Literal digits && digits.value() instanceof Long n
              ? x.round(function, n)
              : null;
      default -> null;
    };
  }

  /** Calls a function of unscaled values. */
  static Expression raw(Function function, int digits, Expression... arguments) {
    return new Call(function, List.of(arguments), Type.fixedPoint(digits));
  }

  private FixedPoint combine(Function function, FixedPoint other) {
    int digits = Math.max(digits(), other.digits());
    Expression result = raw(function, digits, at(digits), other.at(digits));
    if (Stream.of(this, other).anyMatch(one -> one.hasOneScale() && one.digits() == digits)) {
      return new FixedPoint(result);
    }
    Expression isLarger = new Compare(Comparison.GREATER, scale, other.scale);
    return new FixedPoint(result, new Case(List.of(new Branch(isLarger, scale)), other.scale));
  }

  /** Returns the product, or null if it has too many digits after the point. */
  public @Nullable FixedPoint times(FixedPoint other) {
    int digits = digits() + other.digits();
    if (digits > Type.MAX_PRECISION) {
      return null;
    }
    Expression product = raw(Function.MULTIPLY, digits, value, other.value);
    return hasOneScale() && other.hasOneScale()
        ? new FixedPoint(product)
        : new FixedPoint(product, Expressions.call(Function.ADD, scale, other.scale));
  }

  private @Nullable FixedPoint round(Function function, long places) {
    if (places < 0 || places > Type.MAX_PRECISION) {
      return null;
    } else if (places >= digits()) {
      return new FixedPoint(at((int) places));
    }
    Expression unit = Expressions.literal(Decimals.power(digits() - (int) places));
    return new FixedPoint(
        function == Function.TRUNC
            ? raw(Function.QUOTIENT, (int) places, value, unit)
            : raw(Function.ROUND, (int) places, value, Expressions.literal(places)));
  }

  // ---- conditions

  private static @Nullable Expression compare(Compare c) {
    FixedPoint left = of(c.left());
    FixedPoint right = of(c.right());
    if (left == null) {
      return right == null ? null : Quotients.compare(c.comparison().mirrored(), right, c.left());
    }
    BigDecimal constant = finite(c.right());
    Literal bound =
        constant == null
            ? null
            : left.inOwnType(
                constant,
                switch (c.comparison()) {
                  case GREATER, LESS_OR_EQUAL -> RoundingMode.FLOOR;
                  case LESS, GREATER_OR_EQUAL -> RoundingMode.CEILING;
                  case EQUAL, NOT_EQUAL -> null;
                });
    if (bound != null) {
      return new Compare(c.comparison(), left.value, bound);
    } else if (right == null) {
      return Quotients.compare(c.comparison(), left, c.right());
    }
    int digits = Math.max(left.digits(), right.digits());
    return new Compare(c.comparison(), left.at(digits), right.at(digits));
  }

  /**
   * Converts a constant to the value's type. Returns null if it does not fit, or must be rounded
   * without a mode.
   */
  private @Nullable Literal inOwnType(BigDecimal constant, @Nullable RoundingMode mode) {
    BigDecimal rounded = constant.setScale(digits(), mode == null ? RoundingMode.DOWN : mode);
    BigInteger unscaled = rounded.unscaledValue();
    return (mode != null || rounded.compareTo(constant) == 0)
            && unscaled.bitLength() < Long.SIZE
            && value.type().holds(unscaled.longValue())
        ? new Literal(value.type(), unscaled.longValue())
        : null;
  }

  /** Leaves out the constants that the value cannot equal. */
  private static @Nullable Expression in(In in) {
    FixedPoint tested = of(in.value());
    if (tested == null) {
      return null;
    }
    List<Literal> list = new ArrayList<>();
    for (Literal one : in.list()) {
      BigDecimal constant = finite(one);
      Literal own = constant == null ? null : tested.inOwnType(constant, null);
      if (own != null || one.value() == null) {
        list.add(own != null ? own : new Literal(tested.value.type(), null));
      }
    }
    return list.isEmpty() ? null : new In(tested.value, list);
  }
}
