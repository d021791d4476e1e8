package io.hydrion.script.lua.interpreter;

import io.hydrion.script.lua.Cell;
import io.hydrion.script.lua.Iteration;
import io.hydrion.script.lua.LuaClosure;
import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.Signal;
import io.hydrion.script.lua.Site;
import io.hydrion.script.lua.Syntax;
import org.jspecify.annotations.Nullable;

/** Loops. Each iteration checks whether the program was interrupted. */
final class LoopNodes {
  private LoopNodes() {}

  static StatementNode whileLoop(ExpressionNode condition, StatementNode[] body, Site site) {
    return new StatementNode() {
      @Override
      @Nullable Object run(@Nullable Object[] slots, LuaClosure closure) {
        int iterations = 0;
        while (condition.test(slots, closure)) {
          Object outcome = run(body, slots, closure);
          if (outcome != Signal.DONE) {
            return leave(outcome);
          }
          site.checkInterrupt(closure.state);
          iterations++;
        }
        closure.prototype.countInvocations(iterations);
        return Signal.DONE;
      }
    };
  }

  /**
   * Converts the result of a loop body for the enclosing block: a {@code break} becomes normal
   * completion, and anything else propagates.
   */
  private static @Nullable Object leave(@Nullable Object outcome) {
    return outcome == Signal.BREAK ? Signal.DONE : outcome;
  }

  static StatementNode repeat(StatementNode[] body, ExpressionNode condition, Site site) {
    return new StatementNode() {
      @Override
      @Nullable Object run(@Nullable Object[] slots, LuaClosure closure) {
        int iterations = 0;
        do {
          Object outcome = run(body, slots, closure);
          if (outcome != Signal.DONE) {
            return leave(outcome);
          }
          site.checkInterrupt(closure.state);
          iterations++;
        } while (!condition.test(slots, closure));
        closure.prototype.countInvocations(iterations);
        return Signal.DONE;
      }
    };
  }

  static StatementNode numericFor(
      Syntax.Variable variable,
      ExpressionNode start,
      ExpressionNode limit,
      @Nullable ExpressionNode step,
      StatementNode[] body,
      Site site) {
    return new StatementNode() {
      @Override
      @Nullable Object run(@Nullable Object[] slots, LuaClosure closure) {
        Object from = start.eval(slots, closure);
        Object to = limit.eval(slots, closure);
        Object by = step == null ? (Double) 1.0 : step.eval(slots, closure);
        double i = site.loopNumber(from, "initial value");
        double end = site.loopNumber(to, "limit");
        double increment = site.loopNumber(by, "step");
        int slot = variable.slot;
        boolean isCaptured = variable.captured;
        int iterations = 0;
        for (i = i - increment + increment; increment > 0 ? i <= end : end <= i; i += increment) {
          slots[slot] = isCaptured ? new Cell(i) : (Object) i;
          Object outcome = run(body, slots, closure);
          if (outcome != Signal.DONE) {
            return leave(outcome);
          }
          site.checkInterrupt(closure.state);
          iterations++;
        }
        closure.prototype.countInvocations(iterations);
        return Signal.DONE;
      }
    };
  }

  static StatementNode genericFor(
      Syntax.Variable[] variables, ExpressionNode[] values, StatementNode[] body, Site site) {
    return new StatementNode() {
      @Override
      @Nullable Object run(@Nullable Object[] slots, LuaClosure closure) {
        LuaState state = closure.state;
        Iteration loop =
            new Iteration(state, site, ExpressionNode.evalList(values, slots, closure));
        int iterations = 0;
        while (loop.next()) {
          declare(variables[0], loop.first, slots);
          if (variables.length > 1) {
            declare(variables[1], loop.second, slots);
          }
          for (int i = 2; i < variables.length; i++) {
            declare(variables[i], loop.get(i), slots);
          }
          Object outcome = run(body, slots, closure);
          if (outcome != Signal.DONE) {
            return leave(outcome);
          }
          site.checkInterrupt(state);
          iterations++;
        }
        closure.prototype.countInvocations(iterations);
        return Signal.DONE;
      }

      private static void declare(
          Syntax.Variable variable, @Nullable Object value, @Nullable Object[] slots) {
        slots[variable.slot] = variable.captured ? new Cell(value) : value;
      }
    };
  }
}
