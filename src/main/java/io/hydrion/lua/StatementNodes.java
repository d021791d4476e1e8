package io.hydrion.lua;

import org.jspecify.annotations.Nullable;

/** Declarations, assignments, returns and branches; loops are in {@link LoopNodes}. */
final class StatementNodes {
  private StatementNodes() {}

  /** Sets a local variable, or declares one, that no inner function uses. */
  static final class SetLocal extends Action {
    private final int slot;
    private final Node value;

    SetLocal(int slot, Node value) {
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
  static final class DeclareCaptured extends Action {
    private final int slot;
    private final Node value;

    DeclareCaptured(int slot, Node value) {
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
  static final class DeclareFunction extends Action {
    private final int slot;
    private final Node function;

    DeclareFunction(int slot, Node function) {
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
  static final class DeclareAll extends Action {
    private final Syntax.Variable[] variables;
    private final Node[] values;

    DeclareAll(Syntax.Variable[] variables, Node[] values) {
      this.variables = variables;
      this.values = values;
    }

    @Override
    Object run(@Nullable Object[] slots, LuaClosure closure) {
      @Nullable Object[] all = Node.evalList(values, slots, closure);
      for (int i = 0; i < variables.length; i++) {
        Object value = Arguments.get(all, i);
        slots[variables[i].slot] = variables[i].captured ? new Cell(value) : value;
      }
      return Signal.DONE;
    }
  }

  // ---- assignments

  static final class SetCaptured extends Action {
    private final int slot;
    private final Node value;

    SetCaptured(int slot, Node value) {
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

  static final class SetUpvalue extends Action {
    private final int index;
    private final Node value;

    SetUpvalue(int index, Node value) {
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

  static final class SetGlobal extends Action {
    private final LuaString name;
    private final Node value;
    private final Site site;

    SetGlobal(LuaString name, Node value, Site site) {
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
  static final class SetIndex extends Action {
    private final Node object;
    private final Node key;
    private final Node value;
    private final Site site;

    SetIndex(Node object, Node key, Node value, Site site) {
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
  static final class Delayed extends Action {
    private final Node[] first;
    private final Action assignment;

    Delayed(Node[] first, Action assignment) {
      this.first = first;
      this.assignment = assignment;
    }

    @Override
    @Nullable Object run(@Nullable Object[] slots, LuaClosure closure) {
      for (Node node : first) {
        node.eval(slots, closure);
      }
      return assignment.run(slots, closure);
    }
  }

  /** An assignment target: a local variable, an upvalue, or a field of an object. */
  record Target(int slot, boolean isCaptured, int upvalue, @Nullable Field field) {
    record Field(Node object, Node key, Site site) {}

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
  static final class SetAll extends Action {
    private final Target[] targets;
    private final Node[] values;

    SetAll(Target[] targets, Node[] values) {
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
      @Nullable Object[] all = Node.evalList(values, slots, closure);
      for (int i = targets.length - 1; i >= 0; i--) {
        Target.Field field = targets[i].field;
        Object value = Arguments.get(all, i);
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
  static final class Evaluate extends Action {
    private final Node call;

    Evaluate(Node call) {
      this.call = call;
    }

    @Override
    Object run(@Nullable Object[] slots, LuaClosure closure) {
      call.evalAll(slots, closure);
      return Signal.DONE;
    }
  }

  // ---- control

  static final class Do extends Action {
    private final Action[] body;

    Do(Action[] body) {
      this.body = body;
    }

    @Override
    @Nullable Object run(@Nullable Object[] slots, LuaClosure closure) {
      return run(body, slots, closure);
    }
  }

  static final class If extends Action {
    private final Node[] conditions;
    private final Action[][] blocks;
    private final Action[] otherwise;

    If(Node[] conditions, Action[][] blocks, Action[] otherwise) {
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

  static final class Break extends Action {
    @Override
    Object run(@Nullable Object[] slots, LuaClosure closure) {
      return Signal.BREAK;
    }
  }

  /** Returns one value, or all those of a call or of {@code ...}. */
  static final class Return extends Action {
    private final Node value;

    Return(Node value) {
      this.value = value;
    }

    @Override
    @Nullable Object run(@Nullable Object[] slots, LuaClosure closure) {
      return value.evalAll(slots, closure);
    }
  }

  /** Returns nothing or several values. */
  static final class ReturnAll extends Action {
    private final Node[] values;

    ReturnAll(Node[] values) {
      this.values = values;
    }

    @Override
    Object run(@Nullable Object[] slots, LuaClosure closure) {
      return Node.evalList(values, slots, closure);
    }
  }
}
