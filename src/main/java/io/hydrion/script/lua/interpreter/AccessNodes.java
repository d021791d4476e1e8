package io.hydrion.script.lua.interpreter;

import io.hydrion.script.lua.Cell;
import io.hydrion.script.lua.Code;
import io.hydrion.script.lua.LuaClosure;
import io.hydrion.script.lua.LuaFunction;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.Prototype;
import io.hydrion.script.lua.Site;
import io.hydrion.script.lua.Syntax;
import io.hydrion.script.lua.TableBuilder;
import org.jspecify.annotations.Nullable;

/** Expressions that read something: constants, variables, fields. */
final class AccessNodes {
  private AccessNodes() {}

  static ExpressionNode constant(@Nullable Object value) {
    return new ExpressionNode() {
      @Override
      @Nullable Object eval(@Nullable Object[] slots, LuaClosure closure) {
        return value;
      }
    };
  }

  static ExpressionNode local(int slot) {
    return new ExpressionNode() {
      @Override
      @Nullable Object eval(@Nullable Object[] slots, LuaClosure closure) {
        return slots[slot];
      }
    };
  }

  /** A local variable that inner functions use too. */
  static ExpressionNode captured(int slot) {
    return new ExpressionNode() {
      @Override
      @Nullable Object eval(@Nullable Object[] slots, LuaClosure closure) {
        return cell(slots, slot).value;
      }
    };
  }

  static Cell cell(@Nullable Object[] slots, int slot) {
    Cell cell = (Cell) slots[slot];
    assert cell != null;
    return cell;
  }

  static final class Upvalue extends ExpressionNode {
    private final int index;

    Upvalue(int index) {
      this.index = index;
    }

    @Override
    @Nullable Object eval(@Nullable Object[] slots, LuaClosure closure) {
      return closure.upvalues[index].value;
    }
  }

  static ExpressionNode global(LuaString name, Site site) {
    return new ExpressionNode() {
      @Override
      @Nullable Object eval(@Nullable Object[] slots, LuaClosure closure) {
        Object value = closure.environment.get(name);
        return value != null ? value : site.index(closure.state, closure.environment, name);
      }
    };
  }

  /** Creates the node for the field access {@code object.name}. */
  static ExpressionNode field(ExpressionNode object, LuaString name, Site site) {
    return new ExpressionNode() {
      @Override
      @Nullable Object eval(@Nullable Object[] slots, LuaClosure closure) {
        return site.get(closure.state, object.eval(slots, closure), name);
      }
    };
  }

  /** Creates the node for the index expression {@code object[key]}. */
  static ExpressionNode index(ExpressionNode object, ExpressionNode key, Site site) {
    return new ExpressionNode() {
      @Override
      @Nullable Object eval(@Nullable Object[] slots, LuaClosure closure) {
        Object o = object.eval(slots, closure);
        return site.get(closure.state, o, key.eval(slots, closure));
      }
    };
  }

  /** The node for Lua's vararg expression {@code ...}. */
  static final class Varargs extends ExpressionNode {
    @Override
    @Nullable Object eval(@Nullable Object[] slots, LuaClosure closure) {
      return LuaFunction.first(slots[slots.length - 1]);
    }

    @Override
    @Nullable Object evalAll(@Nullable Object[] slots, LuaClosure closure) {
      Object all = slots[slots.length - 1];
      assert all != null;
      return Code.copy((Object[]) all);
    }
  }

  /**
   * Creates the node for a parenthesized expression, which truncates multiple results to one value.
   */
  static ExpressionNode single(ExpressionNode expression) {
    return new ExpressionNode() {
      @Override
      @Nullable Object eval(@Nullable Object[] slots, LuaClosure closure) {
        return expression.eval(slots, closure);
      }
    };
  }

  /**
   * Creates a node that evaluates a long chain, such as {@code a.b.c} or {@code a + b + c},
   * iteratively. Each step reads the previous result from a temporary slot, so the stack does not
   * grow with the chain.
   */
  static ExpressionNode chain(ExpressionNode[] links, int slot) {
    return new ExpressionNode() {
      @Override
      @Nullable Object eval(@Nullable Object[] slots, LuaClosure closure) {
        return LuaFunction.first(evalAll(slots, closure));
      }

      @Override
      @Nullable Object evalAll(@Nullable Object[] slots, LuaClosure closure) {
        int last = links.length - 1;
        for (int i = 0; i < last; i++) {
          slots[slot] = links[i].eval(slots, closure);
        }
        return links[last].evalAll(slots, closure);
      }
    };
  }

  /**
   * Creates a node that evaluates an expression and saves the value in a temporary slot for a later
   * operation.
   */
  static ExpressionNode store(ExpressionNode value, int slot) {
    return new ExpressionNode() {
      @Override
      @Nullable Object eval(@Nullable Object[] slots, LuaClosure closure) {
        Object v = value.eval(slots, closure);
        slots[slot] = v;
        return v;
      }
    };
  }

  /**
   * Creates a node that first evaluates some operands into temporary slots, and then runs the
   * operation.
   */
  static ExpressionNode delayed(ExpressionNode[] first, ExpressionNode operation) {
    return new ExpressionNode() {
      @Override
      @Nullable Object eval(@Nullable Object[] slots, LuaClosure closure) {
        for (ExpressionNode node : first) {
          node.eval(slots, closure);
        }
        return operation.eval(slots, closure);
      }
    };
  }

  /** The table of the running function's global variables. */
  static final class Environment extends ExpressionNode {
    @Override
    Object eval(@Nullable Object[] slots, LuaClosure closure) {
      return closure.environment;
    }
  }

  /** Creates the node for a {@code function … end} expression, which makes a closure. */
  static ExpressionNode closure(Prototype prototype) {
    return new ExpressionNode() {
      @Override
      @Nullable Object eval(@Nullable Object[] slots, LuaClosure closure) {
        var sources = prototype.function.upvalues;
        Cell[] cells = new Cell[sources.size()];
        for (int i = 0; i < cells.length; i++) {
          Syntax.Upvalue source = sources.get(i);
          Syntax.Variable local = source.local();
          cells[i] = local != null ? cell(slots, local.slot) : closure.upvalues[source.index()];
        }
        return closure.state.newClosure(prototype, cells, closure.environment);
      }
    };
  }

  /** The node for a Lua table constructor, {@code {…}}. */
  static final class Constructor extends ExpressionNode {
    private final @Nullable ExpressionNode[] keys;
    private final ExpressionNode[] values;
    private final int elements;
    private final int fields;
    private final Site site;

    /**
     * Creates a table constructor node. A null key marks a positional element, and {@code elements}
     * is the number of those.
     */
    Constructor(
        @Nullable ExpressionNode[] keys,
        ExpressionNode[] values,
        int elements,
        int fields,
        Site site) {
      this.keys = keys;
      this.values = values;
      this.elements = TableBuilder.roundUp(elements);
      this.fields = TableBuilder.roundUp(fields);
      this.site = site;
    }

    @Override
    Object eval(@Nullable Object[] slots, LuaClosure closure) {
      if (values.length == 0) {
        return closure.state.newTable();
      }
      TableBuilder table = new TableBuilder(closure.state, site, elements, fields);
      int last = values.length - 1;
      for (int i = 0; i <= last; i++) {
        table.item();
        ExpressionNode key = keys[i];
        if (key != null) {
          Object k = key.eval(slots, closure);
          table.field(k, values[i].eval(slots, closure));
        } else if (i < last) {
          table.element(values[i].eval(slots, closure));
        } else {
          return table.finish(values[i].evalAll(slots, closure));
        }
      }
      return table.finish();
    }
  }
}
