package io.hydrion.script.lua.interpreter;

import io.hydrion.script.lua.Cell;
import io.hydrion.script.lua.LuaArguments;
import io.hydrion.script.lua.LuaClosure;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.Signal;
import io.hydrion.script.lua.Site;
import io.hydrion.script.lua.Syntax;
import org.jspecify.annotations.Nullable;

/** Declarations, assignments, returns and branches; loops are in {@link LoopNodes}. */
final class StatementNodes {
  private StatementNodes() {}

  /** Sets a local variable, or declares one, that no inner function uses. */
  static StatementNode setLocal(int slot, ExpressionNode value) {
    return new StatementNode() {
      @Override
      Object run(@Nullable Object[] slots, LuaClosure closure) {
        slots[slot] = value.eval(slots, closure);
        return Signal.DONE;
      }
    };
  }

  /** Declares a captured local variable. Each execution creates a new one. */
  static StatementNode declareCaptured(int slot, ExpressionNode value) {
    return new StatementNode() {
      @Override
      Object run(@Nullable Object[] slots, LuaClosure closure) {
        slots[slot] = new Cell(value.eval(slots, closure));
        return Signal.DONE;
      }
    };
  }

  /**
   * Creates the node for {@code local function}, which declares the variable first so that the
   * function can call itself.
   */
  static StatementNode declareFunction(int slot, ExpressionNode function) {
    return new StatementNode() {
      @Override
      Object run(@Nullable Object[] slots, LuaClosure closure) {
        Cell cell = new Cell(null);
        slots[slot] = cell;
        cell.value = function.eval(slots, closure);
        return Signal.DONE;
      }
    };
  }

  /** Declares several variables, or one with several values. */
  static StatementNode declareAll(Syntax.Variable[] variables, ExpressionNode[] values) {
    return new StatementNode() {
      @Override
      Object run(@Nullable Object[] slots, LuaClosure closure) {
        @Nullable Object[] all = ExpressionNode.evalList(values, slots, closure);
        for (int i = 0; i < variables.length; i++) {
          Object value = LuaArguments.get(all, i);
          slots[variables[i].slot] = variables[i].captured ? new Cell(value) : value;
        }
        return Signal.DONE;
      }
    };
  }

  // ---- assignments

  static StatementNode setCaptured(int slot, ExpressionNode value) {
    return new StatementNode() {
      @Override
      Object run(@Nullable Object[] slots, LuaClosure closure) {
        Object v = value.eval(slots, closure);
        AccessNodes.cell(slots, slot).value = v;
        return Signal.DONE;
      }
    };
  }

  static StatementNode setUpvalue(int index, ExpressionNode value) {
    return new StatementNode() {
      @Override
      Object run(@Nullable Object[] slots, LuaClosure closure) {
        Object v = value.eval(slots, closure);
        closure.upvalues[index].value = v;
        return Signal.DONE;
      }
    };
  }

  static StatementNode setGlobal(LuaString name, ExpressionNode value, Site site) {
    return new StatementNode() {
      @Override
      Object run(@Nullable Object[] slots, LuaClosure closure) {
        site.setIndex(closure.state, closure.environment, name, value.eval(slots, closure));
        return Signal.DONE;
      }
    };
  }

  /** Creates the node for the assignment {@code object[key] = value}. */
  static StatementNode setIndex(
      ExpressionNode object, ExpressionNode key, ExpressionNode value, Site site) {
    return new StatementNode() {
      @Override
      Object run(@Nullable Object[] slots, LuaClosure closure) {
        Object o = object.eval(slots, closure);
        Object k = key.eval(slots, closure);
        site.set(closure.state, o, k, value.eval(slots, closure));
        return Signal.DONE;
      }
    };
  }

  /**
   * Creates a node that first evaluates some parts of an assignment into temporary slots, and then
   * runs the assignment.
   */
  static StatementNode delayed(ExpressionNode[] first, StatementNode assignment) {
    return new StatementNode() {
      @Override
      @Nullable Object run(@Nullable Object[] slots, LuaClosure closure) {
        for (ExpressionNode node : first) {
          node.eval(slots, closure);
        }
        return assignment.run(slots, closure);
      }
    };
  }

  /** An assignment target: a local variable, an upvalue, or a field of an object. */
  record Target(int slot, boolean isCaptured, int upvalue, @Nullable Field field) {
    /**
     * A table field as an assignment target. The "late" flags mark a table or key in a local
     * variable that must be read again after the right-hand side is evaluated.
     */
    record Field(
        ExpressionNode object,
        boolean isObjectLate,
        ExpressionNode key,
        boolean isKeyLate,
        Site site) {}

    void assign(@Nullable Object[] slots, LuaClosure closure, @Nullable Object value) {
      if (upvalue >= 0) {
        closure.upvalues[upvalue].value = value;
      } else if (isCaptured) {
        AccessNodes.cell(slots, slot).value = value;
      } else {
        slots[slot] = value;
      }
    }
  }

  /**
   * {@code a, b = x, y}: objects and keys are evaluated first, then the values; the last target is
   * assigned to first.
   */
  static StatementNode setAll(Target[] targets, ExpressionNode[] values) {
    return new StatementNode() {
      @Override
      Object run(@Nullable Object[] slots, LuaClosure closure) {
        @Nullable Object[] places = new Object[2 * targets.length];
        for (int i = 0; i < targets.length; i++) {
          Target.Field field = targets[i].field;
          if (field != null) {
            places[2 * i] = field.object.eval(slots, closure);
            places[2 * i + 1] = field.key.eval(slots, closure);
          }
        }
        @Nullable Object[] all = ExpressionNode.evalList(values, slots, closure);
        for (int i = targets.length - 1; i >= 0; i--) {
          Target.Field field = targets[i].field;
          Object value = LuaArguments.get(all, i);
          if (field == null) {
            targets[i].assign(slots, closure, value);
          } else {
            Object object = field.isObjectLate ? field.object.eval(slots, closure) : places[2 * i];
            Object key = field.isKeyLate ? field.key.eval(slots, closure) : places[2 * i + 1];
            field.site.setIndex(closure.state, object, key, value);
          }
        }
        return Signal.DONE;
      }
    };
  }

  /** A call as a statement. */
  static StatementNode evaluate(ExpressionNode call) {
    return new StatementNode() {
      @Override
      Object run(@Nullable Object[] slots, LuaClosure closure) {
        call.evalAll(slots, closure);
        return Signal.DONE;
      }
    };
  }

  // ---- control flow

  static StatementNode block(StatementNode[] body) {
    return new StatementNode() {
      @Override
      @Nullable Object run(@Nullable Object[] slots, LuaClosure closure) {
        return run(body, slots, closure);
      }
    };
  }

  static StatementNode ifThen(
      ExpressionNode[] conditions, StatementNode[][] blocks, StatementNode[] otherwise) {
    return new StatementNode() {
      @Override
      @Nullable Object run(@Nullable Object[] slots, LuaClosure closure) {
        for (int i = 0; i < conditions.length; i++) {
          if (conditions[i].test(slots, closure)) {
            return run(blocks[i], slots, closure);
          }
        }
        return run(otherwise, slots, closure);
      }
    };
  }

  static final class Break extends StatementNode {
    @Override
    Object run(@Nullable Object[] slots, LuaClosure closure) {
      return Signal.BREAK;
    }
  }

  /**
   * Creates the node for a {@code return} with one expression. A call or {@code ...} returns all
   * its values.
   */
  static StatementNode returnOne(ExpressionNode value) {
    return new StatementNode() {
      @Override
      @Nullable Object run(@Nullable Object[] slots, LuaClosure closure) {
        return value.evalAll(slots, closure);
      }
    };
  }

  /** Creates the node for a {@code return} with zero or several expressions. */
  static StatementNode returnAll(ExpressionNode[] values) {
    return new StatementNode() {
      @Override
      Object run(@Nullable Object[] slots, LuaClosure closure) {
        return ExpressionNode.evalList(values, slots, closure);
      }
    };
  }
}
