package io.hydrion.lua.interpreter;

import io.hydrion.lua.Cell;
import io.hydrion.lua.LuaArguments;
import io.hydrion.lua.LuaClosure;
import io.hydrion.lua.LuaString;
import io.hydrion.lua.Signal;
import io.hydrion.lua.Site;
import io.hydrion.lua.Syntax;
import org.jspecify.annotations.Nullable;

/** Declarations, assignments, returns and branches; loops are in {@link LoopNodes}. */
final class StatementNodes {
  private StatementNodes() {}

  /** Sets a local variable, or declares one, that no inner function uses. */
  static final class SetLocal extends StatementNode {
    private final int slot;
    private final ExpressionNode value;

    SetLocal(int slot, ExpressionNode value) {
      this.slot = slot;
      this.value = value;
    }

    @Override
    Object run(@Nullable Object[] slots, LuaClosure closure) {
      slots[slot] = value.eval(slots, closure);
      return Signal.DONE;
    }
  }

  /** Declares a captured local variable. Each execution creates a new one. */
  static final class DeclareCaptured extends StatementNode {
    private final int slot;
    private final ExpressionNode value;

    DeclareCaptured(int slot, ExpressionNode value) {
      this.slot = slot;
      this.value = value;
    }

    @Override
    Object run(@Nullable Object[] slots, LuaClosure closure) {
      slots[slot] = new Cell(value.eval(slots, closure));
      return Signal.DONE;
    }
  }

  /** {@code local function}: the function sees its own variable. */
  static final class DeclareFunction extends StatementNode {
    private final int slot;
    private final ExpressionNode function;

    DeclareFunction(int slot, ExpressionNode function) {
      this.slot = slot;
      this.function = function;
    }

    @Override
    Object run(@Nullable Object[] slots, LuaClosure closure) {
      Cell cell = new Cell(null);
      slots[slot] = cell;
      cell.value = function.eval(slots, closure);
      return Signal.DONE;
    }
  }

  /** Declares several variables, or one with several values. */
  static final class DeclareAll extends StatementNode {
    private final Syntax.Variable[] variables;
    private final ExpressionNode[] values;

    DeclareAll(Syntax.Variable[] variables, ExpressionNode[] values) {
      this.variables = variables;
      this.values = values;
    }

    @Override
    Object run(@Nullable Object[] slots, LuaClosure closure) {
      @Nullable Object[] all = ExpressionNode.evalList(values, slots, closure);
      for (int i = 0; i < variables.length; i++) {
        Object value = LuaArguments.get(all, i);
        slots[variables[i].slot] = variables[i].captured ? new Cell(value) : value;
      }
      return Signal.DONE;
    }
  }

  // ---- assignments

  static final class SetCaptured extends StatementNode {
    private final int slot;
    private final ExpressionNode value;

    SetCaptured(int slot, ExpressionNode value) {
      this.slot = slot;
      this.value = value;
    }

    @Override
    Object run(@Nullable Object[] slots, LuaClosure closure) {
      Object v = value.eval(slots, closure);
      AccessNodes.cell(slots, slot).value = v;
      return Signal.DONE;
    }
  }

  static final class SetUpvalue extends StatementNode {
    private final int index;
    private final ExpressionNode value;

    SetUpvalue(int index, ExpressionNode value) {
      this.index = index;
      this.value = value;
    }

    @Override
    Object run(@Nullable Object[] slots, LuaClosure closure) {
      Object v = value.eval(slots, closure);
      closure.upvalues[index].value = v;
      return Signal.DONE;
    }
  }

  static final class SetGlobal extends StatementNode {
    private final LuaString name;
    private final ExpressionNode value;
    private final Site site;

    SetGlobal(LuaString name, ExpressionNode value, Site site) {
      this.name = name;
      this.value = value;
      this.site = site;
    }

    @Override
    Object run(@Nullable Object[] slots, LuaClosure closure) {
      site.setIndex(closure.state, closure.environment, name, value.eval(slots, closure));
      return Signal.DONE;
    }
  }

  /** {@code object[key] = value}. */
  static final class SetIndex extends StatementNode {
    private final ExpressionNode object;
    private final ExpressionNode key;
    private final ExpressionNode value;
    private final Site site;

    SetIndex(ExpressionNode object, ExpressionNode key, ExpressionNode value, Site site) {
      this.object = object;
      this.key = key;
      this.value = value;
      this.site = site;
    }

    @Override
    Object run(@Nullable Object[] slots, LuaClosure closure) {
      Object o = object.eval(slots, closure);
      Object k = key.eval(slots, closure);
      site.set(closure.state, o, k, value.eval(slots, closure));
      return Signal.DONE;
    }
  }

  /** An assignment of which some parts must be evaluated first, each into its slot. */
  static final class Delayed extends StatementNode {
    private final ExpressionNode[] first;
    private final StatementNode assignment;

    Delayed(ExpressionNode[] first, StatementNode assignment) {
      this.first = first;
      this.assignment = assignment;
    }

    @Override
    @Nullable Object run(@Nullable Object[] slots, LuaClosure closure) {
      for (ExpressionNode node : first) {
        node.eval(slots, closure);
      }
      return assignment.run(slots, closure);
    }
  }

  /** An assignment target: a local variable, an upvalue, or a field of an object. */
  record Target(int slot, boolean isCaptured, int upvalue, @Nullable Field field) {
    record Field(ExpressionNode object, ExpressionNode key, Site site) {}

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
  static final class SetAll extends StatementNode {
    private final Target[] targets;
    private final ExpressionNode[] values;

    SetAll(Target[] targets, ExpressionNode[] values) {
      this.targets = targets;
      this.values = values;
    }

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
          field.site.setIndex(closure.state, places[2 * i], places[2 * i + 1], value);
        }
      }
      return Signal.DONE;
    }
  }

  /** A call as a statement. */
  static final class Evaluate extends StatementNode {
    private final ExpressionNode call;

    Evaluate(ExpressionNode call) {
      this.call = call;
    }

    @Override
    Object run(@Nullable Object[] slots, LuaClosure closure) {
      call.evalAll(slots, closure);
      return Signal.DONE;
    }
  }

  // ---- control

  static final class Do extends StatementNode {
    private final StatementNode[] body;

    Do(StatementNode[] body) {
      this.body = body;
    }

    @Override
    @Nullable Object run(@Nullable Object[] slots, LuaClosure closure) {
      return run(body, slots, closure);
    }
  }

  static final class If extends StatementNode {
    private final ExpressionNode[] conditions;
    private final StatementNode[][] blocks;
    private final StatementNode[] otherwise;

    If(ExpressionNode[] conditions, StatementNode[][] blocks, StatementNode[] otherwise) {
      this.conditions = conditions;
      this.blocks = blocks;
      this.otherwise = otherwise;
    }

    @Override
    @Nullable Object run(@Nullable Object[] slots, LuaClosure closure) {
      for (int i = 0; i < conditions.length; i++) {
        if (conditions[i].test(slots, closure)) {
          return run(blocks[i], slots, closure);
        }
      }
      return run(otherwise, slots, closure);
    }
  }

  static final class Break extends StatementNode {
    @Override
    Object run(@Nullable Object[] slots, LuaClosure closure) {
      return Signal.BREAK;
    }
  }

  /** Returns one value, or all those of a call or of {@code ...}. */
  static final class Return extends StatementNode {
    private final ExpressionNode value;

    Return(ExpressionNode value) {
      this.value = value;
    }

    @Override
    @Nullable Object run(@Nullable Object[] slots, LuaClosure closure) {
      return value.evalAll(slots, closure);
    }
  }

  /** Returns nothing or several values. */
  static final class ReturnAll extends StatementNode {
    private final ExpressionNode[] values;

    ReturnAll(ExpressionNode[] values) {
      this.values = values;
    }

    @Override
    Object run(@Nullable Object[] slots, LuaClosure closure) {
      return ExpressionNode.evalList(values, slots, closure);
    }
  }
}
