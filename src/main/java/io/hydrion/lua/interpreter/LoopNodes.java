package io.hydrion.lua.interpreter;

import io.hydrion.lua.Cell;
import io.hydrion.lua.Iteration;
import io.hydrion.lua.LuaClosure;
import io.hydrion.lua.LuaState;
import io.hydrion.lua.Signal;
import io.hydrion.lua.Site;
import io.hydrion.lua.Syntax;
import org.jspecify.annotations.Nullable;

/** Loops. Each iteration checks whether the program was interrupted. */
final class LoopNodes {
  private LoopNodes() {}

  static final class While extends StatementNode {
    private final ExpressionNode condition;
    private final StatementNode[] body;
    private final Site site;

    While(ExpressionNode condition, StatementNode[] body, Site site) {
      this.condition = condition;
      this.body = body;
      this.site = site;
    }

    @Override
    @Nullable Object run(@Nullable Object[] slots, LuaClosure closure) {
      int turns = 0;
      while (condition.test(slots, closure)) {
        Object outcome = run(body, slots, closure);
        if (outcome != Signal.DONE) {
          return leave(outcome);
        }
        site.checkInterrupt(closure.state);
        turns++;
      }
      closure.prototype.countInvocations(turns);
      return Signal.DONE;
    }
  }

  /** The outcome that an exited loop passes to its enclosing block. */
  private static @Nullable Object leave(@Nullable Object outcome) {
    return outcome == Signal.BREAK ? Signal.DONE : outcome;
  }

  static final class Repeat extends StatementNode {
    private final StatementNode[] body;
    private final ExpressionNode condition;
    private final Site site;

    Repeat(StatementNode[] body, ExpressionNode condition, Site site) {
      this.body = body;
      this.condition = condition;
      this.site = site;
    }

    @Override
    @Nullable Object run(@Nullable Object[] slots, LuaClosure closure) {
      int turns = 0;
      do {
        Object outcome = run(body, slots, closure);
        if (outcome != Signal.DONE) {
          return leave(outcome);
        }
        site.checkInterrupt(closure.state);
        turns++;
      } while (!condition.test(slots, closure));
      closure.prototype.countInvocations(turns);
      return Signal.DONE;
    }
  }

  static final class NumericFor extends StatementNode {
    private final Syntax.Variable variable;
    private final ExpressionNode start;
    private final ExpressionNode limit;
    private final @Nullable ExpressionNode step;
    private final StatementNode[] body;
    private final Site site;

    NumericFor(
        Syntax.Variable variable,
        ExpressionNode start,
        ExpressionNode limit,
        @Nullable ExpressionNode step,
        StatementNode[] body,
        Site site) {
      this.variable = variable;
      this.start = start;
      this.limit = limit;
      this.step = step;
      this.body = body;
      this.site = site;
    }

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
      int turns = 0;
      for (i = i - increment + increment; increment > 0 ? i <= end : end <= i; i += increment) {
        slots[slot] = isCaptured ? new Cell(i) : (Object) i;
        Object outcome = run(body, slots, closure);
        if (outcome != Signal.DONE) {
          return leave(outcome);
        }
        site.checkInterrupt(closure.state);
        turns++;
      }
      closure.prototype.countInvocations(turns);
      return Signal.DONE;
    }
  }

  static final class GenericFor extends StatementNode {
    private final Syntax.Variable[] variables;
    private final ExpressionNode[] values;
    private final StatementNode[] body;
    private final Site site;

    GenericFor(
        Syntax.Variable[] variables, ExpressionNode[] values, StatementNode[] body, Site site) {
      this.variables = variables;
      this.values = values;
      this.body = body;
      this.site = site;
    }

    @Override
    @Nullable Object run(@Nullable Object[] slots, LuaClosure closure) {
      LuaState state = closure.state;
      Iteration loop = new Iteration(state, site, ExpressionNode.evalList(values, slots, closure));
      int turns = 0;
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
        turns++;
      }
      closure.prototype.countInvocations(turns);
      return Signal.DONE;
    }

    private static void declare(
        Syntax.Variable variable, @Nullable Object value, @Nullable Object[] slots) {
      slots[variable.slot] = variable.captured ? new Cell(value) : value;
    }
  }
}
