package io.hydrion.lua.interpreter;

import io.hydrion.lua.LuaClosure;
import io.hydrion.lua.Metamethod;
import io.hydrion.lua.Site;
import io.hydrion.lua.Values;
import org.jspecify.annotations.Nullable;

/** Expressions with an operator. String coercion, metamethods and errors are left to the site. */
final class OperatorNodes {
  private OperatorNodes() {}

  static final class Add extends ExpressionNode {
    private final ExpressionNode left;
    private final ExpressionNode right;
    private final Site site;

    Add(ExpressionNode left, ExpressionNode right, Site site) {
      this.left = left;
      this.right = right;
      this.site = site;
    }

    @Override
    @Nullable Object eval(@Nullable Object[] slots, LuaClosure closure) {
      Object a = left.eval(slots, closure);
      Object b = right.eval(slots, closure);
      return a instanceof Double x && b instanceof Double y
          ? (Double) (x + y)
          : site.arithmetic(closure.state, Metamethod.ADD, a, b);
    }
  }

  static final class Subtract extends ExpressionNode {
    private final ExpressionNode left;
    private final ExpressionNode right;
    private final Site site;

    Subtract(ExpressionNode left, ExpressionNode right, Site site) {
      this.left = left;
      this.right = right;
      this.site = site;
    }

    @Override
    @Nullable Object eval(@Nullable Object[] slots, LuaClosure closure) {
      Object a = left.eval(slots, closure);
      Object b = right.eval(slots, closure);
      return a instanceof Double x && b instanceof Double y
          ? (Double) (x - y)
          : site.arithmetic(closure.state, Metamethod.SUB, a, b);
    }
  }

  static final class Multiply extends ExpressionNode {
    private final ExpressionNode left;
    private final ExpressionNode right;
    private final Site site;

    Multiply(ExpressionNode left, ExpressionNode right, Site site) {
      this.left = left;
      this.right = right;
      this.site = site;
    }

    @Override
    @Nullable Object eval(@Nullable Object[] slots, LuaClosure closure) {
      Object a = left.eval(slots, closure);
      Object b = right.eval(slots, closure);
      return a instanceof Double x && b instanceof Double y
          ? (Double) (x * y)
          : site.arithmetic(closure.state, Metamethod.MUL, a, b);
    }
  }

  static final class Divide extends ExpressionNode {
    private final ExpressionNode left;
    private final ExpressionNode right;
    private final Site site;

    Divide(ExpressionNode left, ExpressionNode right, Site site) {
      this.left = left;
      this.right = right;
      this.site = site;
    }

    @Override
    @Nullable Object eval(@Nullable Object[] slots, LuaClosure closure) {
      Object a = left.eval(slots, closure);
      Object b = right.eval(slots, closure);
      return a instanceof Double x && b instanceof Double y
          ? (Double) (x / y)
          : site.arithmetic(closure.state, Metamethod.DIV, a, b);
    }
  }

  static final class Modulo extends ExpressionNode {
    private final ExpressionNode left;
    private final ExpressionNode right;
    private final Site site;

    Modulo(ExpressionNode left, ExpressionNode right, Site site) {
      this.left = left;
      this.right = right;
      this.site = site;
    }

    @Override
    @Nullable Object eval(@Nullable Object[] slots, LuaClosure closure) {
      Object a = left.eval(slots, closure);
      Object b = right.eval(slots, closure);
      return a instanceof Double x && b instanceof Double y
          ? (Double) Site.modulo(x, y)
          : site.arithmetic(closure.state, Metamethod.MOD, a, b);
    }
  }

  static final class Power extends ExpressionNode {
    private final ExpressionNode left;
    private final ExpressionNode right;
    private final Site site;

    Power(ExpressionNode left, ExpressionNode right, Site site) {
      this.left = left;
      this.right = right;
      this.site = site;
    }

    @Override
    @Nullable Object eval(@Nullable Object[] slots, LuaClosure closure) {
      Object a = left.eval(slots, closure);
      Object b = right.eval(slots, closure);
      return a instanceof Double x && b instanceof Double y
          ? (Double) Math.pow(x, y)
          : site.arithmetic(closure.state, Metamethod.POW, a, b);
    }
  }

  /** Adds a numeric constant. */
  static final class AddConstant extends ExpressionNode {
    private final ExpressionNode left;
    private final double right;
    private final Site site;

    AddConstant(ExpressionNode left, double right, Site site) {
      this.left = left;
      this.right = right;
      this.site = site;
    }

    @Override
    @Nullable Object eval(@Nullable Object[] slots, LuaClosure closure) {
      Object a = left.eval(slots, closure);
      return a instanceof Double x
          ? (Double) (x + right)
          : site.arithmetic(closure.state, Metamethod.ADD, a, right);
    }
  }

  /** Subtracts a numeric constant. */
  static final class SubtractConstant extends ExpressionNode {
    private final ExpressionNode left;
    private final double right;
    private final Site site;

    SubtractConstant(ExpressionNode left, double right, Site site) {
      this.left = left;
      this.right = right;
      this.site = site;
    }

    @Override
    @Nullable Object eval(@Nullable Object[] slots, LuaClosure closure) {
      Object a = left.eval(slots, closure);
      return a instanceof Double x
          ? (Double) (x - right)
          : site.arithmetic(closure.state, Metamethod.SUB, a, right);
    }
  }

  static final class Minus extends ExpressionNode {
    private final ExpressionNode operand;
    private final Site site;

    Minus(ExpressionNode operand, Site site) {
      this.operand = operand;
      this.site = site;
    }

    @Override
    @Nullable Object eval(@Nullable Object[] slots, LuaClosure closure) {
      Object a = operand.eval(slots, closure);
      return a instanceof Double x
          ? (Double) (-x)
          : site.arithmetic(closure.state, Metamethod.UNM, a, a);
    }
  }

  static final class Length extends ExpressionNode {
    private final ExpressionNode operand;
    private final Site site;

    Length(ExpressionNode operand, Site site) {
      this.operand = operand;
      this.site = site;
    }

    @Override
    @Nullable Object eval(@Nullable Object[] slots, LuaClosure closure) {
      return site.length(closure.state, operand.eval(slots, closure));
    }
  }

  /** {@code a .. b .. c}: all operands are joined at once. */
  static final class Concat extends ExpressionNode {
    private final ExpressionNode[] operands;
    private final Site site;

    Concat(ExpressionNode[] operands, Site site) {
      this.operands = operands;
      this.site = site;
    }

    @Override
    @Nullable Object eval(@Nullable Object[] slots, LuaClosure closure) {
      @Nullable Object[] values = new Object[operands.length];
      for (int i = 0; i < values.length; i++) {
        values[i] = operands[i].eval(slots, closure);
      }
      return site.concat(closure.state, values);
    }
  }

  /** An expression whose value is a boolean. */
  abstract static class Condition extends ExpressionNode {
    @Override
    final Object eval(@Nullable Object[] slots, LuaClosure closure) {
      return test(slots, closure) ? Boolean.TRUE : Boolean.FALSE;
    }

    @Override
    abstract boolean test(@Nullable Object[] slots, LuaClosure closure);
  }

  static final class Not extends Condition {
    private final ExpressionNode operand;

    Not(ExpressionNode operand) {
      this.operand = operand;
    }

    @Override
    boolean test(@Nullable Object[] slots, LuaClosure closure) {
      return !operand.test(slots, closure);
    }
  }

  static final class Equal extends Condition {
    private final ExpressionNode left;
    private final ExpressionNode right;
    private final Site site;

    Equal(ExpressionNode left, ExpressionNode right, Site site) {
      this.left = left;
      this.right = right;
      this.site = site;
    }

    @Override
    boolean test(@Nullable Object[] slots, LuaClosure closure) {
      Object a = left.eval(slots, closure);
      Object b = right.eval(slots, closure);
      return site.equal(closure.state, a, b);
    }
  }

  static final class LessThan extends Condition {
    private final ExpressionNode left;
    private final ExpressionNode right;
    private final Site site;

    LessThan(ExpressionNode left, ExpressionNode right, Site site) {
      this.left = left;
      this.right = right;
      this.site = site;
    }

    @Override
    boolean test(@Nullable Object[] slots, LuaClosure closure) {
      Object a = left.eval(slots, closure);
      Object b = right.eval(slots, closure);
      return (a instanceof Double x && b instanceof Double y)
          ? x < y
          : site.lessThan(closure.state, a, b);
    }
  }

  static final class LessOrEqual extends Condition {
    private final ExpressionNode left;
    private final ExpressionNode right;
    private final Site site;

    LessOrEqual(ExpressionNode left, ExpressionNode right, Site site) {
      this.left = left;
      this.right = right;
      this.site = site;
    }

    @Override
    boolean test(@Nullable Object[] slots, LuaClosure closure) {
      Object a = left.eval(slots, closure);
      Object b = right.eval(slots, closure);
      return (a instanceof Double x && b instanceof Double y)
          ? x <= y
          : site.lessOrEqual(closure.state, a, b);
    }
  }

  static final class GreaterThan extends Condition {
    private final ExpressionNode left;
    private final ExpressionNode right;
    private final Site site;

    GreaterThan(ExpressionNode left, ExpressionNode right, Site site) {
      this.left = left;
      this.right = right;
      this.site = site;
    }

    @Override
    boolean test(@Nullable Object[] slots, LuaClosure closure) {
      Object a = left.eval(slots, closure);
      Object b = right.eval(slots, closure);
      return (a instanceof Double x && b instanceof Double y)
          ? x > y
          : site.lessThan(closure.state, b, a);
    }
  }

  static final class GreaterOrEqual extends Condition {
    private final ExpressionNode left;
    private final ExpressionNode right;
    private final Site site;

    GreaterOrEqual(ExpressionNode left, ExpressionNode right, Site site) {
      this.left = left;
      this.right = right;
      this.site = site;
    }

    @Override
    boolean test(@Nullable Object[] slots, LuaClosure closure) {
      Object a = left.eval(slots, closure);
      Object b = right.eval(slots, closure);
      return (a instanceof Double x && b instanceof Double y)
          ? x >= y
          : site.lessOrEqual(closure.state, b, a);
    }
  }

  static final class And extends ExpressionNode {
    private final ExpressionNode left;
    private final ExpressionNode right;

    And(ExpressionNode left, ExpressionNode right) {
      this.left = left;
      this.right = right;
    }

    @Override
    @Nullable Object eval(@Nullable Object[] slots, LuaClosure closure) {
      Object a = left.eval(slots, closure);
      return !Values.isTrue(a) ? a : right.eval(slots, closure);
    }

    @Override
    boolean test(@Nullable Object[] slots, LuaClosure closure) {
      return left.test(slots, closure) && right.test(slots, closure);
    }
  }

  static final class Or extends ExpressionNode {
    private final ExpressionNode left;
    private final ExpressionNode right;

    Or(ExpressionNode left, ExpressionNode right) {
      this.left = left;
      this.right = right;
    }

    @Override
    @Nullable Object eval(@Nullable Object[] slots, LuaClosure closure) {
      Object a = left.eval(slots, closure);
      return Values.isTrue(a) ? a : right.eval(slots, closure);
    }

    @Override
    boolean test(@Nullable Object[] slots, LuaClosure closure) {
      return left.test(slots, closure) || right.test(slots, closure);
    }
  }
}
