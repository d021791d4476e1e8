package io.hydrion.module.search.aggregate;

import io.hydrion.module.search.aggregate.Formula.Frame;
import io.hydrion.module.search.aggregate.Formula.Node;
import io.hydrion.protocol.CommandError;
import io.hydrion.util.text.Printable;

/**
 * The binary operators of expressions. They are matched in declaration order, so no symbol may be a
 * prefix of a later one.
 */
enum FormulaOperator {
  OR("||", 0),
  AND("&&", 1),
  EQUAL("==", 2),
  NOT_EQUAL("!=", 2),
  AT_MOST("<=", 2),
  AT_LEAST(">=", 2),
  LESS("<", 2),
  GREATER(">", 2),
  PLUS("+", 3),
  MINUS("-", 3),
  TIMES("*", 4),
  DIVIDE("/", 4),
  MODULO("%", 4),
  POWER("^", 5);

  final String symbol;

  /** The operator's precedence. A higher value binds more tightly. */
  final int precedence;

  FormulaOperator(String symbol, int precedence) {
    this.symbol = symbol;
    this.precedence = precedence;
  }

  /**
   * Applies this operator. AND and OR short-circuit, evaluating the right operand only if needed.
   */
  Datum apply(Datum left, Node right, Frame frame) {
    return switch (this) {
      case OR -> Datum.of(left.isTrue() || right.evaluate(frame).isTrue());
      case AND -> Datum.of(left.isTrue() && right.evaluate(frame).isTrue());
      case EQUAL, NOT_EQUAL, AT_MOST, AT_LEAST, LESS, GREATER ->
          Datum.of(holds(left, right.evaluate(frame), frame.isLenient()));
      case PLUS -> Datum.of(number(left) + number(right.evaluate(frame)));
      case MINUS -> Datum.of(number(left) - number(right.evaluate(frame)));
      case TIMES -> Datum.of(number(left) * number(right.evaluate(frame)));
      case DIVIDE -> Datum.of(number(left) / number(right.evaluate(frame)));
      case MODULO -> Datum.of(number(left) % number(right.evaluate(frame)));
      case POWER -> Datum.of(Math.pow(number(left), number(right.evaluate(frame))));
    };
  }

  static double number(Datum operand) {
    Datum value = operand.zeroIfEmpty();
    if (!value.isNumeric()) {
      throw new CommandError("Could not convert value to a number");
    }
    return value.toNumber();
  }

  private boolean holds(Datum a, Datum b, boolean isLenient) {
    if (isLenient && (a instanceof Datum.None || b instanceof Datum.None)) {
      return false;
    }
    Datum x = beside(a, b);
    Datum y = beside(b, a);
    if (this == EQUAL || this == NOT_EQUAL) {
      return x.equals(y) == (this == EQUAL);
    } else if (isNaN(x) || isNaN(y)) {
      return false;
    }
    int order = Datum.compare(x, y);
    return order == 0
        ? this == AT_MOST || this == AT_LEAST
        : (order < 0) == (this == AT_MOST || this == LESS);
  }

  private static boolean isNaN(Datum value) {
    return value instanceof Datum.Real real && Double.isNaN(real.value());
  }

  /** Converts a string operand to a number if it is being compared with a number. */
  private Datum beside(Datum value, Datum other) {
    if (!(value instanceof Datum.Text && other instanceof Datum.Real)) {
      return value;
    } else if (value.zeroIfEmpty().isNumeric()) {
      return Datum.of(number(value));
    } else if (this == EQUAL || this == NOT_EQUAL) {
      return value;
    }
    throw new CommandError(
        "Error converting string '" + Printable.abbreviate(value.toString(), 200) + "' to number");
  }
}
