package io.hydrion.script.lua.jit;

import io.hydrion.script.lua.Syntax;
import io.hydrion.script.lua.Syntax.Block;
import io.hydrion.script.lua.Syntax.Expression;
import io.hydrion.script.lua.Syntax.Operator;
import io.hydrion.script.lua.Syntax.Statement;
import io.hydrion.script.lua.Syntax.Variable;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Finds the local variables of a Lua function that only ever hold numbers, so that compiled code
 * can keep them unboxed. It starts by assuming that all are numeric, and removes those that are
 * assigned anything else until it reaches a fixed point.
 */
final class NumericVariables {
  /** Variables that may be numeric. */
  private final Map<Variable, Boolean> numeric = new HashMap<>();

  private boolean isChanged;

  NumericVariables(Syntax.Function function) {
    function.parameters.forEach(this::drop);
    if (function.arg != null) {
      drop(function.arg);
    }
    do {
      isChanged = false;
      visit(function.body);
    } while (isChanged);
  }

  boolean contains(Variable variable) {
    return numeric.getOrDefault(variable, false);
  }

  /** Whether an expression is guaranteed to evaluate to a number. */
  boolean isNumber(Expression e) {
    return switch (e) {
      case Syntax.Constant c -> c.value() instanceof Double;
      case Syntax.Local l -> numeric.getOrDefault(l.variable(), !l.variable().captured);
      case Syntax.Single s -> isNumber(s.expression());
      case Syntax.Unary u -> u.operator() == Operator.MINUS && isNumber(u.operand());
      case Syntax.Binary b when b.spine() > Syntax.SPINE_MAX -> false;
      case Syntax.Binary b ->
          switch (b.operator()) {
            case ADD, SUB, MUL, DIV, MOD, POW -> isNumber(b.left()) && isNumber(b.right());
            case EQ, NE, LT, LE, GT, GE, CONCAT, NOT, MINUS, LENGTH -> false;
          };
      default -> false;
    };
  }

  private void drop(Variable variable) {
    if (numeric.getOrDefault(variable, true)) {
      numeric.put(variable, false);
      isChanged = true;
    }
  }

  private void assign(Variable variable, @Nullable Expression value) {
    if (variable.captured || value == null || !isNumber(value)) {
      drop(variable);
    } else {
      numeric.putIfAbsent(variable, true);
    }
  }

  private void visit(@Nullable Block block) {
    if (block != null) {
      block.statements().forEach(this::visit);
    }
  }

  private void visit(Statement statement) {
    switch (statement) {
      case Syntax.LocalDeclaration s -> {
        for (int i = 0; i < s.variables().size(); i++) {
          assign(s.variables().get(i), valueAt(s.values(), i));
        }
      }
      case Syntax.LocalFunction s -> drop(s.variable());
      case Syntax.Assignment s -> {
        for (int i = 0; i < s.targets().size(); i++) {
          if (s.targets().get(i) instanceof Syntax.Local local) {
            assign(local.variable(), valueAt(s.values(), i));
          }
        }
      }
      case Syntax.Do s -> visit(s.body());
      case Syntax.While s -> visit(s.body());
      case Syntax.Repeat s -> visit(s.body());
      case Syntax.If s -> {
        s.blocks().forEach(this::visit);
        visit(s.otherwise());
      }
      case Syntax.NumericFor s -> {
        assign(s.variable(), new Syntax.Constant(0.0));
        visit(s.body());
      }
      case Syntax.GenericFor s -> {
        s.variables().forEach(this::drop);
        visit(s.body());
      }
      case Syntax.CallStatement s -> {}
      case Syntax.Return s -> {}
      case Syntax.Break s -> {}
    }
  }

  /** Returns the expression at an index of an expression list, or null if the list is shorter. */
  private static @Nullable Expression valueAt(List<Expression> values, int index) {
    return index < values.size() ? values.get(index) : null;
  }
}
